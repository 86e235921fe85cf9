import EventLog
import OrderBook
import Primitives

/// The accumulated changes that one run of consecutive final entries makes to the history tables.
///
/// Most orders are placed, rest, trade and close within one run. Each order causes a single insert or update, however
/// many events affect it.
struct HistoryTally {
  /// Reads an order of an earlier run from the history tables. It returns nil if they do not have the order.
  typealias StoredOrder = (Dot) throws(StoreError) -> OrderState?

  /// The orders that the run places, and older ones that it changes.
  private(set) var orders: ContiguousArray<(state: OrderState, isNew: Bool)> = []
  private(set) var fills: ContiguousArray<(fill: Fill, stamp: Stamp)> = []
  private(set) var instruments: [(dot: Dot, instrument: Instrument, stamp: Stamp)] = []
  private(set) var rejections: [(item: AppliedRun.Item, reason: RejectCause, target: Dot)] = []
  /// Items whose transfer, change, cancel-after or list took effect.
  private(set) var done: [AppliedRun.Item] = []
  /// Items that are admin entries if they follow the upgrade to protocol version 4.
  private(set) var adminCandidates: [(item: AppliedRun.Item, rejection: RejectCause?)] = []
  /// Places in `orders` of those that name a quote value.
  private(set) var quoteOrders: [Int] = []
  /// Places in `orders` of take-profits, trailing stops and orders of lists.
  private(set) var protectedOrders: [Int] = []
  /// Places in `orders` of older ones that awaited the entry of their list.
  private(set) var formerlyPending: [Int] = []
  /// The older orders as they were before the run, by their place in `orders`.
  private(set) var former: [(place: Int, priceTicks: Int64, activeLots: Int64)] = []
  /// One for each order that gets new client order ids. `orders` does not have these ids.
  private(set) var renames: [(order: Dot, firstStamp: Stamp, lastID: ClientOrderID)] = []
  private var renamePlaces: [Dot: Int] = [:]
  private(set) var placed: UInt64 = 0
  private var places: DotIndexes
  private let blank = OrderState(blank: .none, openLots: 0, filledLots: 0)

  init(_ parts: [RunPart], stored: StoredOrder) throws(StoreError) {
    let count = parts.entryCount
    orders.reserveCapacity(count)
    fills.reserveCapacity(count / 2)
    places = DotIndexes(expecting: count * 2 / 3)
    for part in parts {
      for index in part.items {
        try part.run.withEvents(of: index..<index + 1) { (events) throws(StoreError) in
          try applyEntry(part.run.items[index], events, stored)
        }
      }
    }
  }

  /// The owner of an order that the run has changed; nil if the history tables lack the order.
  func account(of order: Dot) -> AccountID? { places[order].map { orders[$0].state.order.account } }

  /// An order that the run has changed.
  func state(of order: Dot) -> OrderState? { places[order].map { orders[$0].state } }

  private mutating func applyEntry(
    _ item: AppliedRun.Item, _ events: EngineEvents, _ stored: StoredOrder
  ) throws(StoreError) {
    let cause = item.cause
    let index = orders.count
    if item.packed.isOrder {
      orders.append((blank, true))
      orders[index].state.place(item.packed)
    } else if let order = item.order {
      if order.quoteValue != 0 { quoteOrders.append(index) }
      if !order.protection.isNone { protectedOrders.append(index) }
      orders.append((OrderState(order, cause.entry, cause.stamp), true))
    }
    let isOrder = orders.count > index
    if isOrder {
      placed += 1
      places.set(index, for: cause.entry)
    }
    for event in events {
      switch event {
      case .rejected(cause.entry, let reason, let order) where !isOrder: rejections.append((item, reason, order))
      case .instrumentDefined(_, let hasExactFees):
        guard case .command(.instrument(let instrument)) = item.entry.payload else { continue }
        instruments.append((item.dot, instrument.withExactFees(hasExactFees), cause.stamp))
      case .done: done.append(item)
      case .filled(let fill):
        fills.append((fill, cause.stamp))
        try apply(event, to: fill.maker, cause, stored)
        try apply(event, to: fill.taker, cause, stored)
      case .amended(let order, _, _, _, _):
        try apply(event, to: order, cause, stored)
        if item.packed.otherPlace != nil, let amend = item.renaming { rename(order, by: amend, at: cause.stamp) }
      case .accepted, .waiting, .triggered, .rested, .refreshed, .cancelled, .expired, .reduced, .rejected, .sized,
        .tracking, .held, .released, .adjusted:
        if let order = event.subjects.first { try apply(event, to: order, cause, stored) }
      }
    }
    if !isOrder, item.packed.otherPlace != nil, item.entry.isOfAdmin(after: .zero) {
      adminCandidates.append((item, rejections.last.flatMap { $0.item.dot == item.dot ? $0.reason : nil }))
    }
  }

  private mutating func rename(_ order: Dot, by amend: Amend, at stamp: Stamp) {
    if let index = renamePlaces[order] { return renames[index].lastID = amend.newClientOrderID }
    renamePlaces[order] = renames.count
    renames.append((order, stamp, amend.newClientOrderID))
  }

  private mutating func apply(
    _ event: EngineEvent, to dot: Dot, _ cause: OrderState.Cause, _ stored: StoredOrder
  ) throws(StoreError) {
    if let index = places[dot] { return orders[index].state.apply(event, by: cause) }
    guard var state = try stored(dot) else { return }
    former.append((orders.count, state.order.priceTicks, state.activeLots))
    if !state.order.protection.isNone { protectedOrders.append(orders.count) }
    if state.status == .pending { formerlyPending.append(orders.count) }
    state.apply(event, by: cause)
    places.set(orders.count, for: dot)
    orders.append((state, false))
  }
}

extension OrderState {
  /// The open lots that lock funds: a pending or held order has none.
  var activeLots: Int64 { status == .pending || isHeld ? 0 : openLots }
}

/// A slice of a run of final entries. One transaction can write several slices without copying them.
struct RunPart {
  let run: AppliedRun
  let items: Range<Int>
}

extension [RunPart] {
  var entryCount: Int { reduce(0) { $0 + $1.items.count } }
}
