import Inspect
import RialtoClient

/// Warns if the exits of a bracket may fail to protect its position, because of their prices or a lack of funds. The
/// book checks neither in advance.
struct ExitReview {
  private let entry: Order
  private let exits: [Order]
  private let listing: Listing

  /// Nil for a list without held orders.
  init?(_ list: OrderList, _ listing: Listing) {
    guard list.kind != .oco else { return nil }
    (entry, exits, self.listing) = (list.orders[0], Array(list.orders.dropFirst()), listing)
  }

  private var instrument: Instrument { listing.instrument }
  /// The asset that the entry receives and the exits pay with.
  private var asset: Asset? { instrument.funding.map { entry.side == .buy ? $0.base : $0.quote } }

  func warnings(at client: RialtoClient) async -> [String] {
    guard let asset else { return priceWarnings }
    do throws(ClientError) {
      let terms = try await client.conditions(of: entry.account, in: listing.dot, level: .tentative).usage.terms
      let free = try await client.funds(level: .tentative).balances.first { $0.asset == asset }?.free ?? .zero
      return priceWarnings + [shortfall(free: free, terms)].compactMap(\.self)
    } catch {
      return priceWarnings + ["cannot check that the account's money will cover the exits: \(error)"]
    }
  }

  /// One for each exit that a trade at the entry's price would trigger or fill.
  var priceWarnings: [String] {
    exits.compactMap { exit in
      let ticks = exit.isStop ? exit.stopPriceTicks : exit.priceTicks
      let belongsBelow = exit.isStopLoss == (exit.side == .sell)
      guard ticks != 0, !exit.protection.isTrailing,
        belongsBelow ? ticks >= entry.priceTicks : ticks <= entry.priceTicks
      else { return nil }
      let option = exit.isStop ? exit.protection.stopWord : "exit-price"
      let effect = exit.postOnly ? "the book may refuse the target" : "it may close the position at once"
      return "--\(option) \(instrument.tick.decimal(ticks)) is not \(belongsBelow ? "below" : "above") the entry's "
        + "price \(instrument.tick.decimal(entry.priceTicks)), so \(effect)"
    }
  }

  /// Nil if the free money and the entry's proceeds cover the exits.
  /// - Parameter free: of the asset that the exits pay with.
  func shortfall(free: Amount, _ terms: AccountTerms) -> String? {
    // A buy without a limit locks nothing, but fills only as far as the money reaches.
    let ticks = exits.map(expectedTicks).max() ?? 0
    let (side, lots) = (exits[0].side, exits[0].quantityLots)
    guard let asset, let proceeds = proceeds(terms), let need = instrument.lock(side, priceTicks: ticks, lots: lots),
      free.units + proceeds < need.units
    else { return nil }
    let have = Amount(units: free.units + proceeds)
    let fitting = Int64(have.units / (need.units / UInt128(lots)))
    let effect =
      fitting > 0 ? "they may shrink to \(instrument.lot.decimal(fitting))" : "the position may be left unprotected"
    return "the exits need \(need) \(asset), but the entry leaves only about \(have) \(asset) free after fees, so "
      + "\(effect). Keep \(Amount(units: need.units - have.units)) \(asset) more free"
  }

  /// An exit's limit, or else the price that would trigger it right after the entry.
  private func expectedTicks(of exit: Order) -> Int64 {
    if exit.priceTicks != 0 { return exit.priceTicks }
    let start = exit.stopPriceTicks != 0 ? exit.stopPriceTicks : entry.priceTicks
    return exit.protection.trailingTicks(exit.side, extremeTicks: start)
  }

  /// The least that the entry receives after its fee, in units of 10^-18.
  private func proceeds(_ terms: AccountTerms) -> UInt128? {
    guard let fees = instrument.funding?.fees(under: terms) else { return nil }
    let rate = entry.postOnly ? fees.maker : max(fees.maker, fees.taker)
    let (ticks, lots) = (entry.priceTicks, entry.quantityLots)
    guard let gross = instrument.lock(entry.side.opposite, priceTicks: ticks, lots: lots),
      let fee = rate.commission(for: entry.side, priceTicks: ticks, quantityLots: lots, in: instrument)
    else { return nil }
    return gross.units - fee.amount.units
  }
}
