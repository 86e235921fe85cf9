import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Oracle

/// The random flows exercise every matching rule often enough. Otherwise the other tests would prove less than they
/// seem to.
@Suite(.takesTurns) struct CoverageTests {
  /// How often each case was seen.
  private struct Counts {
    var counts: [String: Int] = [:]
    mutating func see(_ what: String, _ times: Int = 1) { counts[what, default: 0] += times }
  }

  private static let events = [
    "accepted", "waiting", "triggered", "rested", "refreshed", "filled", "cancelled", "expired", "reduced", "amended",
    "rejected", "instrumentDefined", "sized", "done", "tracking", "held", "released", "adjusted",
  ]
  private static let situations = [
    "cascade of 3", "iceberg refreshed 3 times by one order", "fill-or-kill filled",
    "fill-or-kill killed by self-trade prevention", "fill-or-kill killed, for what is hidden comes behind an own order",
    "stop that need not wait", "stop-limit rests", "stop cut off by self-trade prevention",
    "fill-or-kill stop killed", "one trade triggers both sides", "several expire at once", "waiting stop expires",
    "partly filled order expires", "partly filled iceberg cancelled", "waiting stop cancelled",
    "waiting stop cancelled with all", "tombstone of a stop", "amended iceberg keeps its place",
    "amended iceberg loses its place", "amended stop keeps its place", "amended stop loses its place",
    "amended stop-limit has another limit", "amended order trades", "amended order ended", "amended order meets itself",
    "amended below what is filled", "two entries of one stamp",
    "funded fill", "fill with a fee", "quote order on an empty side", "quote order that the book does not use up",
    "stop that runs out of money", "fill-or-kill without the money", "buy starved by a triggered stop",
    "void order after a cancel-after", "deadline passed by an ignored entry", "symbol defined again",
    "exact fee", "rounded fee", "defined with exact fees", "fees made exact", "reduced below the minimum",
    "rebate", "rebate cut to the taker's rate", "rebate of a self-trade", "rebate from a rounded fee",
    "order at its cap", "order in a post-only book", "void order of a frozen account", "waiting stop frozen",
    "fill-or-kill beyond the band", "stop beyond the band", "amend beyond the band",
  ]
  /// No flow is long enough for the last four: `LedgerLimitTests` reach them.
  private static let unreached: [RejectCause] = [
    .unsupported, .tooManyAssets, .tooManyTransfers, .tooManyCancelAfters, .tooManyAccounts,
  ]
  /// `Version6OracleTests` requires these.
  private static let ofReplacements: [RejectCause] = [.wouldTrigger, .alreadyCancelled]
  private static let moneyRejections: [String] = [
    "transfer rejected: invalidTransfer", "transfer rejected: invalidAmount", "transfer rejected: insufficientFunds",
    "transfer rejected: repeated", "transfer rejected: duplicateID", "change rejected: unknownInstrument",
    "change rejected: notTrading", "change rejected: notFunded", "change rejected: invalidAmount",
    "cancel-after rejected: invalidExpiry", "transfer rejected: frozen", "change rejected: invalidTerms",
    "account change rejected: invalidTerms",
  ]
  private static let rejections = RejectCause.allCases.filter {
    !unreached.contains($0) && !ofReplacements.contains($0)
  }
  private static let required: [String] =
    events
    + rejections.map { "rejected: \($0)" }
    + [
      RejectCause.invalidPrice, .invalidQuantity, .invalidDisplay, .unknownOrder, .notOwner, .notOpen, .wouldTrade,
      .notionalOverflow, .insufficientFunds, .belowMinimum, .notTrading, .offPriceStep, .offQuantityStep,
      .outsidePriceBand, .onlyReducible,
    ].map { "amend rejected: \($0)" }
    + moneyRejections
    + CancelCause.allCases.map { "cancelled: \($0)" }
    + SelfTradePrevention.allCases.filter { $0 != .none }.map { "prevented: \($0)" }
    + situations + ProtectionCoverage.required

  @Test(.needsOptimisedCode) func flowsReachEverything() {
    var counts = Counts()
    for profile in FlowProfile.all + [.deep, .deepIcebergs] + FlowProfile.funded + FlowProfile.controlled {
      for seed in 1...UInt64(30) {
        var flow = RandomFlow(seed: seed, profile)
        Self.run(flow.entries(400), &counts)
      }
    }
    for profile in FlowProfile.protective + FlowProfile.budgeted.prefix(1) {
      for seed in 1...UInt64(24) {
        var flow = RandomFlow(seed: seed, profile)
        Self.run(flow.entries(400), &counts)
      }
    }
    // `StopOracleTests` demands each branch of these flows.
    for profile in FlowProfile.endangered {
      var flow = RandomFlow(seed: 1, profile)
      Self.run(flow.entries(400), &counts)
    }
    Self.run(Self.tooManyInstruments, &counts)
    let rare = Self.required.filter { counts.counts[$0, default: 0] < ($0.hasSuffix("tooManyInstruments") ? 1 : 5) }
    let unknown = counts.counts.keys.filter { !Self.required.contains($0) }
    #expect(rare.isEmpty, "seen: \(counts.counts)")
    #expect(unknown.isEmpty)
  }

  /// One more than there may be.
  static var tooManyInstruments: [Entry] {
    (0...UInt64(Limits.instrumentsMax)).map { number in
      Entry(
        command: .instrument(Instrument(symbol: Symbol("S-\(number)")!)),
        dot: Dot(origin: OriginIndex(0), sequence: number + 1), stamp: Stamp(number + 1))
    }
  }

  private static func run(_ entries: [Entry], _ counts: inout Counts) {
    var oracle = Oracle()
    var last = Stamp.zero
    for entry in entries {
      let before = oracle
      let events = oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp)
      for event in events {
        see(event, entry, before, oracle, &counts)
        seeMoney(event, entry, before, &counts)
        seeControls(event, entry, before, &counts)
        if let situation = ProtectionCoverage.situation(event, entry, before) { counts.see(situation) }
      }
      seeTogether(events, before, &counts)
      if entry.stamp == last { counts.see("two entries of one stamp") }
      last = entry.stamp
      if oracle.tally.mostRefreshes >= 3 { counts.see("iceberg refreshed 3 times by one order") }
      if oracle.tally.deepestCascade >= 3 { counts.see("cascade of 3") }
      counts.see("fill-or-kill killed by self-trade prevention", oracle.tally.killedBySelfTrade)
      counts.see("fill-or-kill killed, for what is hidden comes behind an own order", oracle.tally.killedByTurn)
      counts.see("buy starved by a triggered stop", oracle.tally.starvedByTriggered)
      counts.see("void order after a cancel-after", oracle.tally.voidsAfterDeadline)
      counts.see(ProtectionCoverage.triggeredLegEnded, oracle.tally.triggeredLegsEnded)
      for (mode, times) in oracle.tally.selfTrades { counts.see("prevented: \(mode)", times) }
      oracle.tally = Oracle.Tally()
    }
  }

  private static func see(
    _ event: EngineEvent, _ entry: Entry, _ before: Oracle, _ after: Oracle, _ counts: inout Counts
  ) {
    var isAmend = false
    if case .amend = entry.command { isAmend = true }
    switch event {
    case .accepted: counts.see("accepted")
    case .waiting: counts.see("waiting")
    case .triggered(let dot):
      counts.see("triggered")
      if dot == entry.dot { counts.see("stop that need not wait") }
    case .rested(let dot, _):
      counts.see("rested")
      if after.order(dot)?.type == .stopLimit { counts.see("stop-limit rests") }
    case .refreshed: counts.see("refreshed")
    case .filled(let fill):
      counts.see("filled")
      if case .order(let order) = entry.command, order.timeInForce == .fillOrKill, fill.taker == entry.dot {
        counts.see("fill-or-kill filled")
      }
      if isAmend && before.order(fill.taker)?.isWaiting == false { counts.see("amended order trades") }
    case .cancelled(let dot, let reason, let open):
      counts.see("cancelled")
      counts.see("cancelled: \(reason)")
      seeCancelled(dot, reason, open, isAmend, entry, before, &counts)
    case .expired(let dot, _):
      counts.see("expired")
      if let order = before.order(dot), order.isWaiting { counts.see("waiting stop expires") }
      if let order = before.order(dot), order.filledLots > 0 { counts.see("partly filled order expires") }
    case .reduced: counts.see("reduced")
    case .amended(let dot, _, let price, _, _):
      counts.see("amended")
      if let order = before.order(dot) { seeAmended(order, price, after, &counts) }
    case .rejected(let by, let reason, _):
      counts.see("rejected")
      counts.see("rejected: \(reason)")
      if isAmend && by == entry.dot { counts.see("amend rejected: \(reason)") }
    case .instrumentDefined: counts.see("instrumentDefined")
    case .sized: counts.see("sized")
    case .done: counts.see("done")
    case .tracking: counts.see("tracking")
    case .held: counts.see("held")
    case .released: counts.see("released")
    case .adjusted: counts.see("adjusted")
    }
  }

  private static func seeMoney(_ event: EngineEvent, _ entry: Entry, _ before: Oracle, _ counts: inout Counts) {
    switch (event, entry.command) {
    case (.filled(let fill), _):
      if before.books.contains(where: { $0.dot == fill.instrument && $0.instrument.funding != nil }) {
        counts.see("funded fill")
      }
      if fill.fees != .none { counts.see("fill with a fee") }
      if fill.fees.taker != .zero { counts.see(fill.fees.taker.isExact ? "exact fee" : "rounded fee") }
    case (.done, .change(let change)) where change.makesFeesExact:
      if before.books.contains(where: { $0.dot == change.instrument && !$0.instrument.hasExactFees }) {
        counts.see("fees made exact")
      }
    case (.rejected(_, .belowMinimum, _), .amend(let amend)) where amend.priceTicks == nil && !amend.forfeitsPriority:
      counts.see("reduced below the minimum")
    case (.sized(_, 0), _): counts.see("quote order on an empty side")
    case (.cancelled(entry.dot, .market, 1...), .order(let order)) where order.quoteValue != 0:
      counts.see("quote order that the book does not use up")
    case (.cancelled(entry.dot, .insufficientFunds, _), .order(let order)) where order.timeInForce == .fillOrKill:
      counts.see("fill-or-kill without the money")
    case (.cancelled(_, .cancelAfter, _), nil): counts.see("deadline passed by an ignored entry")
    case (.instrumentDefined(_, let hasExactFees), .instrument(let instrument)):
      if hasExactFees { counts.see("defined with exact fees") }
      if before.books.contains(where: { $0.instrument.symbol == instrument.symbol }) {
        counts.see("symbol defined again")
      }
    case (.rejected(entry.dot, let reason, _), .transfer): counts.see("transfer rejected: \(reason)")
    case (.rejected(entry.dot, let reason, _), .change): counts.see("change rejected: \(reason)")
    case (.rejected(entry.dot, let reason, _), .cancelAfter): counts.see("cancel-after rejected: \(reason)")
    default: break
    }
  }

  private static func seeControls(_ event: EngineEvent, _ entry: Entry, _ before: Oracle, _ counts: inout Counts) {
    switch (event, entry.command) {
    case (.filled(let fill), .order(let order)) where fill.fees.maker.isNegative && fill.taker == entry.dot:
      guard let maker = before.order(fill.maker)?.account else { return }
      counts.see(before.terms(of: maker).makerFee == fill.fees.maker ? "rebate" : "rebate cut to the taker's rate")
      if maker == order.account { counts.see("rebate of a self-trade") }
      if !fill.fees.taker.isExact { counts.see("rebate from a rounded fee") }
    case (.rejected(_, .tooManyOrders, _), .order(let order)) where order.type != .stop: counts.see("order at its cap")
    case (.rejected(_, .wouldTrade, _), .order(let order)) where !order.postOnly:
      counts.see("order in a post-only book")
    case (.rejected(entry.dot, let reason, _), .account): counts.see("account change rejected: \(reason)")
    case (.cancelled(_, .frozen, _), .order): counts.see("void order of a frozen account")
    case (.cancelled(entry.dot, .priceBand, _), .order(let order)) where order.timeInForce == .fillOrKill:
      counts.see("fill-or-kill beyond the band")
    case (.cancelled(_, .priceBand, _), .amend): counts.see("amend beyond the band")
    default: break
    }
  }

  private static func seeCancelled(
    _ dot: Dot, _ reason: CancelCause, _ open: Int64, _ isAmend: Bool, _ entry: Entry, _ before: Oracle,
    _ counts: inout Counts
  ) {
    if case .order(let order) = entry.command, reason == .tombstone, order.stopPriceTicks != 0 {
      counts.see("tombstone of a stop")
    }
    guard let order = before.order(dot) else { return }
    if order.isWaiting {
      switch reason {
      case .requested: counts.see("waiting stop cancelled")
      case .cancelAll: counts.see("waiting stop cancelled with all")
      case .fillOrKill: counts.see("fill-or-kill stop killed")
      case .selfTrade: counts.see("stop cut off by self-trade prevention")
      case .frozen: counts.see("waiting stop frozen")
      case .priceBand: counts.see("stop beyond the band")
      case .insufficientFunds: counts.see("stop that runs out of money")
      default: break
      }
    }
    if isAmend && reason == .requested {
      counts.see("amended order ended")
      if order.filledLots > 0 { counts.see("amended below what is filled") }
    }
    if case .amend(let amend) = entry.command, reason == .selfTrade, amend.target == .dot(dot) {
      counts.see("amended order meets itself")
    }
    if reason == .requested && !isAmend && order.displayLots != 0 && order.filledLots > 0 {
      counts.see("partly filled iceberg cancelled")
    }
  }

  private static func seeAmended(_ order: RestingOrder, _ price: Int64, _ after: Oracle, _ counts: inout Counts) {
    let place = after.events.contains(.rested(order: order.dot, openLots: after.order(order.dot)?.openLots ?? 0))
    let waits = after.events.contains(.waiting(order: order.dot, openLots: after.order(order.dot)?.openLots ?? 0))
    if order.isWaiting {
      counts.see(waits ? "amended stop loses its place" : "amended stop keeps its place")
      if price != order.priceTicks { counts.see("amended stop-limit has another limit") }
    } else if order.displayLots != 0 && after.order(order.dot) != nil {
      counts.see(place ? "amended iceberg loses its place" : "amended iceberg keeps its place")
    }
  }

  /// What only several events of one entry show.
  private static func seeTogether(_ events: [EngineEvent], _ before: Oracle, _ counts: inout Counts) {
    let expiries = events.compactMap { event -> Stamp? in
      if case .expired(let dot, _) = event { before.order(dot)?.expiry } else { nil }
    }
    if Set(expiries).count < expiries.count { counts.see("several expire at once") }
    let sides = events.compactMap { event -> Side? in
      if case .triggered(let dot) = event { before.order(dot)?.side } else { nil }
    }
    if Set(sides).count == 2 { counts.see("one trade triggers both sides") }
  }
}
