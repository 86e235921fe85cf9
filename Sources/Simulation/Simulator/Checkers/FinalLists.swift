import OrderBook
import Primitives

/// The state of each order list that the book has accepted, computed only from final entries and their events.
///
/// This model checks nothing itself. It derives an order's role from the order's position in its list, and not from the
/// engine's `ListRole`.
struct FinalLists {
  struct Member {
    let dot: Dot
    let order: Order
    var openLots: Int64
    var hasTraded = false
    var isFilled = false
    var isTriggered = false
    var isReleased = false
    var cancelCause: CancelCause?
    var isOpen = true
  }

  struct List {
    let dot: Dot
    let entry: ListEntry
    /// In the order of their entries.
    var members: [Member]

    var isOpen: Bool { members.contains(where: \.isOpen) }
    /// Nil for an OCO.
    var working: Member? { entry.kind == .oco ? nil : members.first }
    /// The orders that wait for the working order at first.
    var pending: ArraySlice<Member> { entry.kind == .oco ? [] : members.dropFirst() }
    /// Empty for an OTO.
    var legs: ArraySlice<Member> { entry.kind == .oto ? [] : members.suffix(2) }
  }

  private var lists: [List] = []
  /// Keyed by the id of a list or of one of its orders. Only looked up, never iterated.
  private var indexByDot: [Dot: Int] = [:]
  private(set) var openCount = 0

  /// - Parameter dot: the id of a list, or of one of its orders.
  func list(of dot: Dot) -> List? { indexByDot[dot].map { lists[$0] } }

  /// The lists that an event is about.
  func lists(in event: EngineEvent) -> [List] {
    guard !lists.isEmpty else { return [] }
    return [event.subjects.first, event.subjects.second].compactMap { $0.flatMap(list(of:)) }
  }

  mutating func follow(_ event: EngineEvent, of item: FinalEntry) {
    if event == .done(entry: item.dot), case .list(let entry)? = item.entry.command {
      let members = item.placed.map { Member(dot: $0.dot, order: $0.order, openLots: $0.order.quantityLots) }
      for dot in members.map(\.dot) + [item.dot] { indexByDot[dot] = lists.count }
      lists.append(List(dot: item.dot, entry: entry, members: members))
      openCount += 1
    }
    guard !lists.isEmpty else { return }
    switch event {
    case .filled(let fill):
      for (dot, lots) in [(fill.maker, fill.makerOpenLots), (fill.taker, fill.takerOpenLots)] {
        change(dot) { ($0.hasTraded, $0.openLots, $0.isFilled, $0.isOpen) = (true, lots, lots == 0, lots > 0) }
      }
    case .cancelled(let dot, let cause, _): change(dot) { ($0.cancelCause, $0.isOpen) = (cause, false) }
    case .expired(let dot, _): change(dot) { $0.isOpen = false }
    case .triggered(let dot): change(dot) { $0.isTriggered = true }
    case .released(let dot): change(dot) { $0.isReleased = true }
    case .reduced(let dot, _, let lots), .amended(let dot, _, _, let lots, _), .adjusted(let dot, _, let lots, _):
      change(dot) { $0.openLots = lots }
    case .accepted, .waiting, .tracking, .held, .rested, .refreshed, .rejected, .instrumentDefined, .sized, .done: break
    }
  }

  private mutating func change(_ dot: Dot, _ body: (inout Member) -> Void) {
    guard let index = indexByDot[dot], let position = lists[index].members.firstIndex(where: { $0.dot == dot }) else {
      return
    }
    let wasOpen = lists[index].isOpen
    body(&lists[index].members[position])
    if wasOpen, !lists[index].isOpen { openCount -= 1 }
  }
}
