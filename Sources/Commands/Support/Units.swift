import RialtoClient

/// Prices and quantities as people write them.
///
/// For an unknown instrument they are ticks and lots, and say so: a number alone would pass for a price.
extension Instrument? {
  package func price(_ ticks: Int64) -> String { self?.tick.decimal(ticks) ?? "\(ticks) ticks" }
  package func quantity(_ lots: Int64) -> String { self?.lot.decimal(lots) ?? "\(lots) lots" }
}

extension Instruments {
  /// All that a node knows.
  ///
  /// To be asked for after what is to be shown: a node that is catching up may have learnt of an order and of its
  /// instrument while it was waited for.
  package static func known(to client: RialtoClient) async throws(ClientError) -> [Symbol: Instrument] {
    Dictionary(try await client.instruments().map { ($0.instrument.symbol, $0.instrument) }) { $1 }
  }
}
