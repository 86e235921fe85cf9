import NIOCore
import Resources

/// Remembers the ClOrdIDs that this gateway's reports have used, but that the book never stores or soon drops: the ids
/// of cancels and of refused requests, and the ids that a replace has superseded. Belongs to the gateway's event loop.
final class FIXOrderNames {
  static let perAccountMax = 10_000

  struct Use {
    let order: Dot
    /// The cluster's time.
    let milliseconds: UInt64
    /// How often the id is in its account's queue.
    fileprivate var places = 1
  }

  /// The request that has closed an order.
  struct Ending {
    let id: ClientOrderID
    /// It asked for no more than was filled. The book calls that order cancelled, and FIX calls it filled.
    let isReplace: Bool
  }

  private struct Names {
    var uses: [ClientOrderID: Use] = [:]
    var endings: [Dot: Ending] = [:]
    /// Oldest first.
    var queue = CircularBuffer<(id: ClientOrderID, order: Dot)>()

    /// - Returns: how much the queue has grown.
    mutating func add(_ id: ClientOrderID, for order: Dot, _ milliseconds: UInt64) -> Int {
      let old = uses[id]
      // Every session of the account reports the same replace.
      if old?.order == order { return 0 }
      uses[id] = Use(order: order, milliseconds: milliseconds, places: (old?.places ?? 0) + 1)
      queue.append((id, order))
      guard queue.count > FIXOrderNames.perAccountMax else { return 1 }
      dropOldest()
      return 0
    }

    mutating func dropOldest() {
      let (id, order) = queue.removeFirst()
      if endings[order]?.id == id { endings[order] = nil }
      if uses[id]?.places == 1 { uses[id] = nil } else { uses[id]?.places -= 1 }
    }

    /// Collections never shrink by themselves, so it copies them.
    func newest(_ count: Int) -> Names {
      guard queue.count > count else { return self }
      var rest = self
      while rest.queue.count > count { rest.dropOldest() }
      return Names(
        uses: rest.uses.filter { _ in true }, endings: rest.endings.filter { _ in true },
        queue: CircularBuffer(Array(rest.queue)))
    }
  }

  private let totalMax: Int
  private var accounts: [AccountID: Names] = [:]
  private var total = 0

  /// - Parameter totalMax: beyond this total, half as many are kept, divided equally among the accounts.
  init(totalMax: Int = ControlGroup.own.fit(100_000, unitBytes: 320, parts: 16)) { self.totalMax = totalMax }

  func use(of id: ClientOrderID?, by account: AccountID) -> Use? { id.flatMap { accounts[account]?.uses[$0] } }
  func ending(of order: AccountOrder) -> Ending? { accounts[order.detail.account]?.endings[order.dot] }

  func add(_ id: ClientOrderID, for order: Dot, of account: AccountID, atMilliseconds now: UInt64) {
    total += accounts[account, default: Names()].add(id, for: order, now)
    guard total > totalMax else { return }
    let share = totalMax / 2 / accounts.count
    accounts = share == 0 ? [:] : accounts.mapValues { $0.newest(share) }
    total = accounts.values.reduce(0) { $0 + $1.queue.count }
  }

  func add(_ ending: Ending, of order: AccountOrder) {
    accounts[order.detail.account, default: Names()].endings[order.dot] = ending
    add(ending.id, for: order.dot, of: order.detail.account, atMilliseconds: order.changed.milliseconds)
  }
}

extension AccountOrder {
  /// The order as FIX sees it.
  /// - Source: FIX 4.4, volume 4, Order State Change Matrices: a replace to CumQty or less.
  func ended(by ending: FIXOrderNames.Ending?) -> AccountOrder {
    guard let ending, ending.isReplace else { return self }
    var order = self
    (order.detail.clientOrderID, order.detail.quantityLots) = (ending.id, detail.filledLots)
    (order.detail.status, order.detail.reason) = (.filled, 0)
    return order
  }
}
