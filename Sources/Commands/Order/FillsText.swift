import RialtoClient

/// The fills of an order, with their fees if the instrument is funded.
struct FillsText {
  private let fills: [OrderFill]
  private let side: Side
  private let instrument: Instrument?
  /// One for each fill; nil if the instrument has no fees, or the node cannot tell them now.
  private var fees: [Amount]?

  /// For fills at the instrument's present rates.
  init(_ fills: [OrderFill], side: Side, instrument: Instrument?) {
    (self.fills, self.side, self.instrument) = (fills, side, instrument)
    charge(finalRates: [])
  }

  /// Asks for the rates of the fills that are final, since the instrument's may have changed.
  mutating func lookUpRates(of order: Dot, in instrument: Dot, at client: RialtoClient) async {
    guard fees?.isEmpty == false else { return }
    do throws(ClientError) {
      var trades = try await client.finalOrder(.dot(order))?.trades ?? []
      if trades.count < fills.count {
        let window = HistoryWindow(first: 1, count: HistoryWindow.countMax)
        trades = try await client.finalTrades(of: instrument, order: order, window)
      }
      if trades.count == HistoryWindow.countMax, fills.count > trades.count {
        Output.note("fees are not shown for an order of more than \(trades.count.grouped) fills")
        fees = nil
        return
      }
      charge(finalRates: trades.map(\.feeRate))
    } catch {
      Output.note("fees are not shown: \(error)")
      fees = nil
    }
  }

  private mutating func charge(finalRates: [FeeRate]) {
    guard let instrument, let funding = instrument.funding else { return }
    fees = fills.enumerated().map { place, fill in
      let rate = place < finalRates.count ? finalRates[place] : fill.isMaker ? funding.makerFee : funding.takerFee
      return rate.commission(for: side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, in: instrument)?
        .amount ?? .zero
    }
  }

  /// The asset that the order receives, and pays its fees in.
  private var asset: Asset? { instrument?.funding.map { side == .buy ? $0.base : $0.quote } }

  private var total: Amount? { fees.map { Amount(units: $0.reduce(0) { $0 &+ $1.units }) } }

  /// `0.002 BTC`; nil without fills or fees.
  var totalText: String? { fills.isEmpty ? nil : total.flatMap(text) }

  private func text(_ fee: Amount) -> String? { asset.map { "\(fee) \($0)" } }

  func lines(namesRoles: Bool) -> [String] {
    fills.enumerated().map { place, fill in
      let role = namesRoles ? " as \(fill.isMaker ? "maker" : "taker")" : ""
      let fee = fees.flatMap { text($0[place]) }.map { ", fee \($0)" } ?? ""
      return "  \(instrument.quantity(fill.quantityLots)) at \(instrument.price(fill.priceTicks)) "
        + "with \(fill.counterparty)\(role)\(fee)"
    }
  }

  /// - Parameter filledLots: of the order. Its fee is known only if these fills add up to that.
  func add(to line: inout JSONLine, filledLots: Int64) {
    let lines = fills.enumerated().map { place, fill -> JSONLine in
      var line = JSONLine([
        "price": instrument.price(fill.priceTicks), "quantity": instrument.quantity(fill.quantityLots),
        "counterparty": fill.counterparty.description, "maker": fill.isMaker,
      ])
      if asset != nil { line.add("fee", fees?[place].description) }
      return line
    }
    line.add("fills", lines)
    guard let asset else { return }
    line.add("fee", fills.reduce(0) { $0 &+ $1.quantityLots } == filledLots ? total?.description : nil)
    line.add("fee_asset", asset.description)
  }
}
