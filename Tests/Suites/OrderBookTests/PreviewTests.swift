import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// A preview predicts exactly what the book then does, and changes no state.
@Suite(.takesTurns) struct PreviewTests {
  private static let market = Dot(origin: OriginIndex(0), sequence: 1)
  private static let rules = [BookRules.shares, .budgets(.standard), .version6(.standard), .newest]

  private static func venue(under rules: BookRules) -> Venue {
    var venue = Venue()
    venue.apply(.instrument(Instrument(symbol: Symbol("A")!)))
    venue.apply(.adoptRules(rules))
    return venue
  }

  private static func order(at stamp: Stamp, _ random: inout SeededGenerator) -> Order {
    var order = Order(
      instrument: market, account: AccountID(random.below(2)), side: random.below(2) == 0 ? .buy : .sell,
      priceTicks: 98 + Int64(random.below(5)), quantityLots: 1 + Int64(random.below(3)),
      clientOrderID: ClientOrderID(1 + random.below(200)), clientTimeMilliseconds: stamp.milliseconds)
    switch random.below(6) {
    case 0: order.postOnly = true
    case 1: (order.timeInForce, order.expiry) = (.goodTillDate, Stamp(milliseconds: stamp.milliseconds + 15_000))
    case 2: (order.type, order.stopPriceTicks, order.timeInForce) = (.stopLimit, 100, .immediateOrCancel)
    case 3: (order.type, order.priceTicks, order.protection) = (.stop, 0, Protection(trailingBasisPoints: 100))
    default: break
    }
    return order
  }

  @Test(arguments: rules) func itAgreesWithTheBookAndLeavesNoTrace(under rules: BookRules) {
    var venue = Self.venue(under: rules)
    var random = SeededGenerator(seed: 1)
    var placed = [Self.market]
    var seen: Set<String> = []
    for step in 0..<1_500 {
      let stray = Self.order(at: venue.stamp, &random)
      if step % 5 == 0 { venue.apply(.cancel(Cancel(account: stray.account, target: .client(stray.clientOrderID)))) }
      venue.stamp = Stamp(milliseconds: venue.stamp.milliseconds + (step % 300 == 0 ? 700_000 : 4_000))
      let (order, old) = (Self.order(at: venue.stamp, &random), placed[max(0, placed.count - random.pick(1...4))])
      let (before, stamp) = (venue.engine.bookHash(), venue.stamp)
      let verdict = venue.engine.preview(order, replacing: old, at: stamp)
      let after = venue.engine.bookHash()

      var real = OrderVerdict()
      if venue.apply(.cancel(Cancel(account: order.account, target: .dot(old)))) == nil { real.cancelled = [old] }
      venue.apply(.order(order))
      let dot = venue.newest
      for case .rejected(dot, let cause, let other) in venue.events { (real.rejectCause, real.other) = (cause, other) }
      for case .cancelled(dot, let cause, _) in venue.events where cause == .tombstone || !real.cancelled.isEmpty {
        real.cancelCause = cause
      }
      #expect(before == after && verdict == real, "step \(step): \(order)")
      seen.insert(real.rejectCause?.description ?? real.cancelCause?.description ?? "accepted")
      placed.append(dot)
    }
    #expect(
      seen.isSuperset(of: ["accepted", "duplicateID", "repeated", "wouldTrade", "tombstone", "immediateOrCancel"]))
  }

  /// The preview and the order look at each ask once, and at none beyond the order's budget.
  @Test func itJudgesTheFundsOfAMarketBuyByAllItsFills() throws {
    var venue = Venue()
    let (base, quote) = (Asset("A")!, Asset("USD")!)
    venue.apply(
      .instrument(Instrument(symbol: Symbol("A")!, tick: .one, lot: .one, funding: Funding(base: base, quote: quote))))
    venue.apply(.adoptRules(.version7(StepBudget(slicedSteps: 100, stepsMax: 1_000))))
    for (account, asset, amount) in [(UInt64(1), base, "2000"), (2, quote, "999")] {
      let id = TransferID("d\(account)")!
      venue.apply(
        .transfer(Transfer(.deposit, try Amount(decimal: amount), asset, account: AccountID(account), id: id)))
    }
    var order = Order(instrument: Self.market, account: AccountID(1), side: .sell, priceTicks: 1, quantityLots: 1)
    for _ in 0..<2_000 { venue.apply(.order(order)) }
    (order.account, order.side, order.type, order.priceTicks) = (AccountID(2), .buy, .market, 0)
    for (lots, expected) in [(Int64(999), RejectCause?.none), (1_000, .insufficientFunds), (2_000, .insufficientFunds)]
    {
      order.quantityLots = lots
      let (start, stamp) = (venue.engine.work, venue.stamp)
      let verdict = venue.engine.preview(order, replacing: .none, at: stamp)
      let work = venue.engine.work - start
      #expect(verdict.rejectCause == expected && work < 1_010, "\(lots) lots")
    }
  }

  @Test(arguments: rules, [TimeInForce.goodTillCancel, .fillOrKill])
  func aDeepSweepIsCutShortAndPasses(under rules: BookRules, timeInForce: TimeInForce) {
    var venue = Self.venue(under: rules)
    var order = Order(instrument: Self.market, account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 1)
    for _ in 0..<5_000 { venue.apply(.order(order)) }
    let old = venue.newest
    order.side = .sell
    venue.apply(.order(order))
    (order.type, order.stopPriceTicks, order.quantityLots, order.timeInForce) = (.stopLimit, 100, 4_000, timeInForce)
    let (hash, start, stamp) = (venue.engine.recomputedBookHash(), venue.engine.work, venue.stamp)
    let verdict = venue.engine.preview(order, replacing: old, at: stamp)
    let (work, after) = (venue.engine.work - start, venue.engine.recomputedBookHash())
    #expect(verdict.rejectCause == nil && verdict.cancelCause == nil && verdict.cancelled == [old])
    #expect(work < 4 * MatchingEngine.previewStepsMax && after == hash)
  }
}
