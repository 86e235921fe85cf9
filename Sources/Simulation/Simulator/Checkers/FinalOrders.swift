import OrderBook
import Primitives

/// A model of every accepted order, and of the books that those orders form. It is computed only from final entries and
/// their events, and checks nothing itself.
struct FinalOrders {
  enum Phase { case held, waiting, taking, resting }

  struct Item {
    let dot: Dot
    let order: Order
    /// The orders of its list, in the order of their entries; empty outside a list.
    let listed: [Dot]
    /// 0 without a limit.
    var limitTicks: Int64
    var openLots: Int64
    var filledLots: Int64 = 0
    /// The lots removed by amends and decrements from protocol version 5 on.
    var reducedLots: Int64 = 0
    /// An order that has ended keeps its last phase.
    var phase = Phase.taking
    var isOpen = true
    var cancelCause: CancelCause?

    func allows(_ ticks: Int64) -> Bool {
      limitTicks == 0 || (order.side == .buy ? ticks <= limitTicks : ticks >= limitTicks)
    }
  }

  private(set) var hasRules5 = false
  /// The orders that are open or have ended in this entry, oldest first.
  private var recentDots: [Dot] = []
  /// Looked up only, like the next two.
  private var itemByDot: [Dot: Item] = [:]
  private var termsByInstrument: [Dot: TradingTerms] = [:]
  private var lastTicksByInstrument: [Dot: Int64] = [:]
  /// The order that has made the newest fills of this entry, and the last trade before them.
  private var sweep: (taker: Dot, referenceTicks: Int64?)?

  subscript(dot: Dot) -> Item? { itemByDot[dot] }

  var recent: [Item] { recentDots.compactMap { itemByDot[$0] } }

  /// The orders in `recent` that are on the other side of this order's book.
  func opposites(of item: Item) -> [Item] {
    recent.filter { $0.order.instrument == item.order.instrument && $0.order.side != item.order.side }
  }

  /// The resting orders within the taker's limit, best price first.
  func makers(for taker: Item) -> [Item] {
    opposites(of: taker).filter { $0.isOpen && $0.phase == .resting && taker.allows($0.limitTicks) }
      .sorted { taker.order.side == .buy ? $0.limitTicks < $1.limitTicks : $0.limitTicks > $1.limitTicks }
  }

  /// The prices at which the order that takes now may trade.
  func band(of taker: Item) -> ClosedRange<Int64> {
    let ticks = sweep?.taker == taker.dot ? sweep?.referenceTicks : lastTicksByInstrument[taker.order.instrument]
    let terms = termsByInstrument[taker.order.instrument] ?? TradingTerms()
    return terms.bands.fillPrices(of: taker.order.side, lastTradeTicks: ticks ?? 0)
  }

  func workingOrder(of item: Item) -> Item? { item.phase == .held ? item.listed.first.flatMap { self[$0] } : nil }

  func otherLeg(of item: Item) -> Item? {
    let legs = item.order.protection.listKind == .oto ? [] : Array(item.listed.suffix(2))
    return legs.contains(item.dot) ? legs.first { $0 != item.dot }.flatMap { self[$0] } : nil
  }

  // MARK: Events

  mutating func follow(_ event: EngineEvent, of entry: FinalEntry) {
    switch event {
    case .accepted(let dot):
      guard let order = entry.order(dot) else { return }
      recentDots.append(dot)
      itemByDot[dot] = Item(
        dot: dot, order: order, listed: entry.listed.map(\.dot), limitTicks: order.priceTicks,
        openLots: order.quantityLots)
    case .held(let dot): itemByDot[dot]?.phase = .held
    case .waiting(let dot, _): itemByDot[dot]?.phase = .waiting
    case .released(let dot), .triggered(let dot): itemByDot[dot]?.phase = .taking
    case .rested(let dot, _): itemByDot[dot]?.phase = .resting
    case .filled(let fill): trade(fill)
    case .cancelled(let dot, let cause, _): change(dot) { ($0.isOpen, $0.cancelCause) = (false, cause) }
    case .expired(let dot, _): itemByDot[dot]?.isOpen = false
    case .adjusted(let dot, let ticks, let lots, _): change(dot) { ($0.limitTicks, $0.openLots) = (ticks, lots) }
    case .reduced(let dot, _, let lots): resize(dot, to: lots)
    case .amended(let dot, _, let ticks, let lots, let reduced):
      guard case .amend(let amend)? = entry.entry.command else { return }
      sweep = nil
      resize(dot, to: lots)
      change(dot) {
        if $0.phase == .resting, ticks != $0.limitTicks || reduced < 0 || amend.forfeitsPriority { $0.phase = .taking }
        $0.limitTicks = ticks
      }
    case .done:
      if case .adoptRules(let rules)? = entry.entry.command, rules.budget != nil { hasRules5 = true }
      guard case .change(let change)? = entry.entry.command else { return }
      let terms = termsByInstrument[change.instrument] ?? TradingTerms()
      termsByInstrument[change.instrument] = change.terms.applied(to: terms)
    case .sized, .tracking, .refreshed, .rejected, .instrumentDefined: break
    }
  }

  /// Call it after an entry's last event.
  mutating func finish(_ entry: FinalEntry) {
    sweep = nil
    for event in entry.events {
      for case let dot? in [event.subjects.first, event.subjects.second] where itemByDot[dot]?.isOpen == false {
        if let index = recentDots.lastIndex(of: dot) { recentDots.remove(at: index) }
      }
    }
  }

  private mutating func trade(_ fill: Fill) {
    if sweep?.taker != fill.taker { sweep = (fill.taker, lastTicksByInstrument[fill.instrument]) }
    lastTicksByInstrument[fill.instrument] = fill.priceTicks
    for (dot, lots) in [(fill.maker, fill.makerOpenLots), (fill.taker, fill.takerOpenLots)] {
      change(dot) { ($0.openLots, $0.filledLots, $0.isOpen) = (lots, $0.filledLots + fill.quantityLots, lots > 0) }
    }
  }

  private mutating func resize(_ dot: Dot, to lots: Int64) {
    change(dot) { [hasRules5] in
      if hasRules5, !$0.listed.isEmpty { $0.reducedLots += $0.openLots - lots }
      $0.openLots = lots
    }
  }

  private mutating func change(_ dot: Dot, _ body: (inout Item) -> Void) {
    guard var item = itemByDot[dot] else { return }
    body(&item)
    itemByDot[dot] = item
  }
}
