import CommandSupport
import RialtoClient

package enum Instruments {
  /// `BTC-USD` to the cent and the satoshi.
  package static let defaultSymbol = "BTC-USD"
  private static let agreementSecondsMax = 10

  /// The instrument called `symbol`, or, without one, the only one there is. Delisted ones do not count.
  static func listing(_ symbol: String?, at client: RialtoClient) async throws -> Listing {
    let wanted = try symbol.map(parseSymbol)
    let all = try await client.listings(level: .tentative)
    let listed = all.filter { $0.status != .delisted }
    let records = listed.map(\.record)
    guard let wanted else {
      if listed.count == 1 { return listed[0] }
      if !listed.isEmpty {
        throw CommandError(
          "there are several instruments; name one", advice: SymbolAdvice.text(for: nil, among: records))
      }
      throw CommandError(
        all.isEmpty ? "no instrument is defined yet" : "all instruments are delisted",
        advice: "define one: rialto instrument define BTC-USD")
    }
    if let listing = listed.first(where: { $0.instrument.symbol == wanted }) { return listing }
    guard all.contains(where: { $0.instrument.symbol == wanted }) else {
      throw SymbolAdvice.error(unknown: wanted, among: records)
    }
    throw CommandError("\(wanted) is delisted", advice: "its symbol is free for `rialto instrument define`")
  }

  /// As `listing`, without the status.
  package static func find(_ symbol: String?, at client: RialtoClient) async throws -> InstrumentRecord {
    try await listing(symbol, at: client).record
  }

  /// Finds the instrument, or defines it through the first node if no node has it. When this returns, all nodes have it
  /// under the same entry id.
  /// - Parameter isImplicit: the user did not ask for a definition, and so is notified if one is made.
  package static func findOrDefine(
    _ instrument: Instrument, at clients: [RialtoClient], isImplicit: Bool = false
  ) async throws -> InstrumentRecord {
    guard let first = clients.first else { throw CommandError("there is no node to ask") }
    if try await listings(of: instrument.symbol, at: clients).allSatisfy({ $0 == nil }) {
      var refusal: RequestRefusal?
      // A node that has just started is ready in a moment.
      _ = try await poll(seconds: 2, everyMilliseconds: 50) {
        refusal = try await define(instrument, at: first)
        return refusal?.code.isPassing == true ? nil : true
      }
      if let refusal {
        throw CommandError("\(first.welcome.nodeName) refused to define \(instrument.symbol): \(refusal)")
      }
      if isImplicit {
        let sizes = "tick \(instrument.tick.decimal(Int64(1))), lot \(instrument.lot.decimal(Int64(1)))"
        let terms = instrument.funding?.terms.joined(separator: ", ") ?? "not funded, so its orders need no money"
        Output.warning("defined \(instrument.symbol), which the cluster did not have: \(sizes), \(terms)")
      }
    }
    // Two clients may define one symbol at once; the first in key order stays, so wait until all name the same.
    let agreed = try await poll(seconds: agreementSecondsMax, everyMilliseconds: 20) { () -> InstrumentRecord? in
      let records = try await listings(of: instrument.symbol, at: clients)
      return records.allSatisfy { $0 == records[0] } ? records[0] : nil
    }
    if let agreed { return agreed }
    throw CommandError(
      "the nodes do not agree on \(instrument.symbol) after \(agreementSecondsMax) s",
      advice: "check that they are connected: rialto status --cluster")
  }

  /// Waits until a funded instrument is final: money will depend on it.
  private static func define(_ instrument: Instrument, at client: RialtoClient) async throws -> RequestRefusal? {
    guard instrument.funding != nil else {
      if case .refused(let refusal)? = try await client.submit([.instrument(instrument)]).first { return refusal }
      return nil
    }
    let reason: RejectCause?
    do { reason = try await client.execute(.instrument(instrument)).rejectCause } catch {
      guard error.isRefusal, case .requestRefused(let refusal) = error else {
        throw CommandError(
          "the definition of \(instrument.symbol) may or may not have taken effect: \(error.cause)",
          advice: "Running the command again is safe.")
      }
      return refusal
    }
    guard let reason, reason != .instrumentExists else { return nil }
    throw reason.explanation(account: client.account) ?? CommandError("\(instrument.symbol) was rejected: \(reason)")
  }

  private static func listings(of symbol: Symbol, at clients: [RialtoClient]) async throws -> [InstrumentRecord?] {
    try await clients.mapAtOnce { try await $0.instruments().first { $0.instrument.symbol == symbol } }
  }

  /// Warns of deposits whose asset may be misspelt. If the node does not answer, the deposit itself will say so.
  static func warnOfUntradedAssets(in transfers: some Sequence<Transfer>, at client: RialtoClient) async {
    let assets = Set(transfers.lazy.filter { $0.kind == .deposit }.map(\.asset))
    guard !assets.isEmpty, let listings = try? await client.listings(level: .tentative) else { return }
    assets.sorted().compactMap(listings.warning(depositing:)).forEach(Output.warning)
  }

  /// The default definition: a tick of 0.01 and a lot of 0.00000001.
  package static func standard(_ symbol: Symbol) throws -> Instrument {
    guard let tick = Increment(mantissa: 1, scale: 2), let lot = Increment(mantissa: 1, scale: 8) else {
      throw CommandError("the standard tick and lot are not valid")
    }
    return Instrument(symbol: symbol, tick: tick, lot: lot)
  }
}

extension Listing {
  var record: InstrumentRecord { InstrumentRecord(dot: dot, instrument: instrument) }
}
