import EventLog
import OrderBook
import Primitives

/// Everything that a run of final entries adds to the audit tables.
///
/// Most orders are placed, rest, trade and end within one run. Each gets one row to insert or one to update, however
/// many events concern it.
struct AuditTally {
  /// The orders that the run places, and older ones that it changes.
  private(set) var orders: ContiguousArray<(state: OrderState, isNew: Bool)> = []
  private(set) var fills: ContiguousArray<(fill: Fill, stamp: Stamp)> = []
  private(set) var instruments: [Int] = []
  private(set) var rejections: [(item: Int, reason: RejectReason, target: Dot)] = []
  /// Items whose transfer, change or cancel-after took effect.
  private(set) var done: [Int] = []
  /// Places in `orders` of those that name a quote value.
  private(set) var quoteOrders: [Int] = []
  /// The older orders as they were before the run, by their place in `orders`.
  private(set) var former: [(place: Int, priceTicks: Int64, openLots: Int64)] = []
  private(set) var placed: UInt64 = 0
  private var places: [Dot: Int] = [:]

  /// - Parameters:
  ///   - first: the first item that is new to the tables.
  ///   - stored: an older order as the tables have it; nil if they lack it.
  init(_ run: AppliedRun, from first: Int, stored: (Dot) throws(StoreError) -> OrderState?) throws(StoreError) {
    let count = run.items.count - first
    orders.reserveCapacity(count)
    fills.reserveCapacity(count / 2)
    places.reserveCapacity(count)
    for index in first..<run.items.count {
      let cause = run.items[index].cause
      var isOrder = false
      if case .command(.order(let order)) = run.items[index].entry.payload {
        isOrder = true
        placed += 1
        places[cause.entry] = orders.count
        if order.quoteValue != 0 { quoteOrders.append(orders.count) }
        orders.append((OrderState(order, cause.entry, cause.stamp), true))
      }
      for event in run.events(at: index) {
        switch event {
        case .rejected(cause.entry, let reason, let order) where !isOrder: rejections.append((index, reason, order))
        case .instrumentDefined: instruments.append(index)
        case .done: done.append(index)
        case .filled(let fill):
          fills.append((fill, cause.stamp))
          try apply(event, to: fill.maker, cause, stored)
          try apply(event, to: fill.taker, cause, stored)
        case .accepted, .waiting, .triggered, .rested, .refreshed, .cancelled, .expired, .reduced, .amended, .rejected,
          .sized:
          if let order = event.subjects.first { try apply(event, to: order, cause, stored) }
        }
      }
    }
  }

  /// The owner of an order that the run has changed; nil if the tables lack it.
  func account(of order: Dot) -> AccountID? { places[order].map { orders[$0].state.order.account } }

  private mutating func apply(
    _ event: OrderEvent, to dot: Dot, _ cause: OrderState.Cause, _ stored: (Dot) throws(StoreError) -> OrderState?
  ) throws(StoreError) {
    if let place = places[dot] { return orders[place].state.apply(event, by: cause) }
    guard var state = try stored(dot) else { return }
    former.append((orders.count, state.order.priceTicks, state.openLots))
    state.apply(event, by: cause)
    places[dot] = orders.count
    orders.append((state, false))
  }
}
