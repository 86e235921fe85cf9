import EventLog
import OrderBook
import Primitives

/// What a run of final entries will make of the audit tables once it is written: for answers meanwhile.
public struct UnwrittenRows {
  private let run: AppliedRun
  private let tally: AuditTally
  private var places: [Dot: Int] = [:]

  /// - Parameter run: goes on where the tables end.
  /// - Complexity: O(events).
  public init(_ run: AppliedRun) {
    self.run = run
    tally = AuditTally(run, from: 0)
    for (place, change) in tally.changes.enumerated() { places[change.dot] = place }
  }

  /// An order as the tables will have it.
  /// - Parameter stored: as they have it now; nil for one that is new to them.
  public func order(_ dot: Dot, stored: AuditOrder?) -> AuditOrder? {
    guard let change = places[dot].map({ tally.changes[$0] }) else { return stored }
    var order = stored
    if let item = change.item, case .command(.order(let placed)) = run.items[item].entry.payload {
      order = AuditOrder(placed, dot, run.items[item].entry.stamp)
    }
    order?.take(change)
    return order
  }

  /// Of several orders with one name, the one that it stands for, as `Store.order(account:clientOrderID:)` has it.
  /// - Parameters:
  ///   - stored: the one that the tables give.
  ///   - hasName: whether an order that is new to them has the name.
  /// - Complexity: O(entries).
  public func order(besides stored: AuditOrder?, where hasName: (Order) -> Bool) -> AuditOrder? {
    var found = stored.flatMap { order($0.dot, stored: $0) }
    for item in run.items {
      guard case .command(.order(let placed)) = item.entry.payload, hasName(placed),
        let later = order(item.dot, stored: nil), later.namesakeRank <= found?.namesakeRank ?? .max
      else { continue }
      found = later
    }
    return found
  }

  /// Fills of an order or an instrument, or all, that the tables do not have yet, in the order of execution.
  /// - Parameter stored: how many fills they have.
  public func fills(after stored: UInt64, where isMeant: (Fill) -> Bool) -> [StoredFill] {
    tally.fills.enumerated().filter { isMeant($0.element.fill) }.map { place, element in
      StoredFill(element.fill, number: stored + UInt64(place) + 1, stamp: element.stamp)
    }
  }
}

extension AuditOrder {
  /// An order of which nothing is known but that it was placed.
  init(_ order: Order, _ dot: Dot, _ stamp: Stamp) {
    self.init(
      dot: dot, stamp: stamp, order: order, status: .pending, openLots: order.quantityLots, filledLots: 0,
      unfilledLots: 0, reducedLots: 0, cancelReason: nil, rejectReason: nil, refersTo: .none, triggeredStamp: .zero,
      changedBy: dot, changedStamp: stamp)
    self.order.clientTimeMilliseconds = 0
  }

  /// As `Store.isNamesake`.
  fileprivate var namesakeRank: Int {
    switch rejectReason {
    case nil, .wouldTrade?: 0
    case .repeated?, .duplicateID?: 2
    default: 1
    }
  }

  /// As the statement that updates its row.
  mutating func take(_ change: OrderChange) {
    if let price = change.priceTicks { order.priceTicks = price }
    if let beyond = change.quantityBeyondFilled { order.quantityLots = filledLots + beyond }
    filledLots += change.filledMore
    openLots = change.openLots
    unfilledLots = change.unfilledLots
    reducedLots += change.reducedMore
    preventedLots = (change.isResized ? 0 : preventedLots) + change.preventedMore
    status = change.status ?? (filledLots > 0 ? .partiallyFilled : .open)
    cancelReason = status == .cancelled ? CancelReason(rawValue: change.reason) : nil
    rejectReason = status == .rejected ? RejectReason(rawValue: change.reason) : nil
    refersTo = change.refersTo
    triggeredStamp = change.triggered ?? triggeredStamp
    changedBy = change.changedBy
    changedStamp = change.changedStamp
  }
}
