import CommandSupport
import Formats
import RialtoClient

/// Formats the fills of an order, with their fees and rebates if the instrument is funded.
struct FillsText {
  private struct Charge {
    var fee: Amount
    /// Nil while the fill is tentative: the taker's fee rate may reduce the rebate, and only a final trade reports
    /// that.
    var rebate: Amount?
  }

  private let fills: [OrderFill]
  private let side: Side
  private let instrument: Instrument?
  /// One for each fill; nil if the instrument has no fees, or the node has not sent the fee rates.
  private var charges: [Charge]?

  init(_ fills: [OrderFill], side: Side, instrument: Instrument?) {
    (self.fills, self.side, self.instrument) = (fills, side, instrument)
    if fills.isEmpty { charges = [] }
  }

  /// A final fill has its own rate. A tentative one has the account's present rate, or else the instrument's.
  /// - Parameter order: nil if no fill is final.
  mutating func lookUpRates(of order: Dot?, in market: Dot, at client: RialtoClient) async {
    guard !fills.isEmpty, let instrument, let funding = instrument.funding else { return }
    do throws(ClientError) {
      let final = try await finalRates(of: order, in: market, at: client)
      if final.count == HistoryWindow.countMax, fills.count > final.count {
        return Output.note("fees are not shown for an order of more than \(final.count.grouped) fills")
      }
      var own = AccountTerms()
      if final.count < fills.count {
        own = try await client.conditions(of: client.account, in: market, level: .tentative).usage.terms
      }
      let fees = funding.fees(under: own)
      charges = fills.enumerated().map { [side] place, fill in
        let (isFinal, ticks, lots) = (place < final.count, fill.priceTicks, fill.quantityLots)
        let rate = isFinal ? final[place] : fill.isMaker ? fees.maker : fees.taker
        let fee = rate.commission(for: side, priceTicks: ticks, quantityLots: lots, in: instrument)?.amount ?? .zero
        let rebate = rate.rebate(for: side, priceTicks: ticks, quantityLots: lots, in: instrument)?.amount ?? .zero
        return Charge(fee: fee, rebate: isFinal || !rate.isNegative ? rebate : nil)
      }
    } catch {
      Output.note("fees are not shown: \(error)")
    }
  }

  private func finalRates(
    of order: Dot?, in market: Dot, at client: RialtoClient
  ) async throws(ClientError) -> [FeeRate] {
    guard let order else { return [] }
    var trades = try await client.finalOrder(.dot(order))?.trades ?? []
    if trades.count < fills.count {
      let window = HistoryWindow(first: 1, count: HistoryWindow.countMax)
      trades = try await client.finalTrades(of: market, order: order, window)
    }
    return trades.map(\.feeRate)
  }

  /// The order pays its fees in the asset that it receives, and gets its rebates in the other one.
  private var assets: (fee: Asset, rebate: Asset)? {
    instrument?.funding.map { side == .buy ? ($0.base, $0.quote) : ($0.quote, $0.base) }
  }

  private var total: Charge? {
    guard let charges else { return nil }
    func sum(_ amounts: [Amount]) -> Amount { Amount(units: amounts.reduce(0) { $0 &+ $1.units }) }
    let rebates = charges.compactMap(\.rebate)
    return Charge(fee: sum(charges.map(\.fee)), rebate: rebates.count == charges.count ? sum(rebates) : nil)
  }

  /// `0.002 BTC`; nil without fills or fees.
  var totalText: String? { fills.isEmpty ? nil : fee(of: total) }
  /// Nil without a rebate.
  var rebateText: String? { rebate(of: total) }

  private func fee(of charge: Charge?) -> String? {
    guard let charge, let assets else { return nil }
    return "\(charge.fee) \(assets.fee)"
  }

  private func rebate(of charge: Charge?) -> String? {
    guard let charge, let assets, charge.rebate != .zero else { return nil }
    return charge.rebate.map { "\($0) \(assets.rebate)" } ?? "not known until final"
  }

  func lines(namesRoles: Bool) -> [String] {
    fills.enumerated().map { place, fill in
      let role = namesRoles ? " as \(fill.isMaker ? "maker" : "taker")" : ""
      let fee = fee(of: charges?[place]).map { ", fee \($0)" } ?? ""
      let rebate = rebate(of: charges?[place]).map { ", rebate \($0)" } ?? ""
      return "  \(instrument.quantity(fill.quantityLots)) at \(instrument.price(fill.priceTicks)) "
        + "with \(fill.counterparty)\(role)\(fee)\(rebate)"
    }
  }

  /// - Parameter filledLots: of the order. Its fee and rebate are known only if these fills add up to that.
  func add(to line: inout JSONLine, filledLots: Int64) {
    let lines = fills.enumerated().map { place, fill -> JSONLine in
      var line = JSONLine([
        "price": instrument.price(fill.priceTicks), "quantity": instrument.quantity(fill.quantityLots),
        "counterparty": fill.counterparty.description, "maker": fill.isMaker,
      ])
      guard assets != nil else { return line }
      line.add("fee", charges?[place].fee.description)
      line.add("rebate", charges?[place].rebate?.description)
      return line
    }
    line.add("fills", lines)
    guard let assets else { return }
    let whole = fills.reduce(0) { $0 &+ $1.quantityLots } == filledLots ? total : nil
    line.add("fee", whole?.fee.description)
    line.add("fee_asset", assets.fee.description)
    line.add("rebate", whole?.rebate?.description)
    line.add("rebate_asset", assets.rebate.description)
  }
}
