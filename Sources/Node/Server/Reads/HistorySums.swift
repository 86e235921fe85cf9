import Resources
import RialtoClient
import Storage
import Synchronization

/// A cache of sums over long runs of history rows, so that a list does not read those rows again for each page.
///
/// Final rows change only in a repair of the history tables, after which the node uses a new cache.
final class HistorySums: Sendable {
  /// The totals of an order's first fills.
  struct Fills {
    var value: UInt128 = 0
    var count: UInt64 = 0
    var lots: Int64 = 0
    /// The number of the newest one.
    var last: UInt64 = 0
  }

  /// The net effect of all movements of an account between two positions.
  private struct Run {
    let after: MovementPosition
    let through: MovementPosition
    let changes: [(asset: Asset, units: UInt128)]
  }

  private struct State {
    var fills: [Dot: SelfRepairing<6, Fills>] = [:]
    /// Ascending, without overlaps.
    var runs: [AccountID: [Run]] = [:]
    /// The sums that were added since it was empty.
    var added = 0

    mutating func makeRoom(for count: Int) {
      if added + count > HistorySums.sumsMax { self = State() }
      added += count
    }
  }

  private static let sumsMax = ControlGroup.own.fit(65_536, unitBytes: 128, parts: 64)
  /// Fewer fills are read each time.
  private static let fillsMin: UInt64 = 32

  private let state = Mutex(State())

  // MARK: Orders

  /// The totals of an order's stored fills. It reads only those that no earlier call has summed.
  func fills(of order: OrderState, in store: StoreReader) throws -> Fills {
    let dot = order.dot
    var sum = state.withLock { $0.fills[dot]?.value } ?? Fills()
    if sum.lots > order.filledLots { sum = Fills() }
    if sum.lots == order.filledLots { return sum }
    try store.forEachFill(of: dot, after: sum.last) { fill in
      sum = Fills(
        value: sum.value + fill.value, count: sum.count + 1, lots: sum.lots &+ fill.quantityLots,
        last: max(sum.last, fill.number))
    }
    guard sum.lots == order.filledLots, sum.count >= Self.fillsMin else { return sum }
    let kept = SelfRepairing<6, Fills>(sum)
    state.withLock { state in
      state.makeRoom(for: state.fills[dot] == nil ? 1 : 0)
      state.fills[dot] = kept
    }
    return sum
  }

  // MARK: Statements

  /// The next page of a range. If the range `takesSums`, known runs appear as one movement for each asset.
  /// - Parameter read: reads the page from the history tables, at most through a position.
  func page(of range: MovementRange, read: (MovementPosition?) throws -> MovementPage) rethrows -> MovementPage {
    guard range.takesSums else {
      let page = try read(nil)
      // A client reads the rows if the sums contradict the ledger, so wrong sums do not last.
      let end = page.next ?? MovementPosition(range.before)
      state.withLock { state in
        _ = state.runs[range.account]?.removeAll { range.after < $0.through && $0.after < end }
      }
      return page
    }
    // More movements may follow at the timestamp of the point.
    let end = min(range.before, range.point.key.stamp)
    let runs: [Run] = state.withLock { $0.runs[range.account] ?? [] }
    let later = runs[runs.leadingCount { $0.through <= range.after }...]
    if let page = Self.sum(later, after: range.after, before: end) { return page }
    // The page stops where a run begins or ends, so that the next one can use the runs.
    let boundary = later.first.map { range.after < $0.after ? $0.after : $0.through }
    let page = try read(boundary.flatMap { $0.stamp < range.before ? $0 : nil })
    if let next = page.next, next.stamp < end { keep(page.movements, of: range, through: next) }
    return page
  }

  /// - Returns: nil unless the first run begins at the position, and ends before the timestamp.
  private static func sum(_ runs: ArraySlice<Run>, after start: MovementPosition, before end: Stamp) -> MovementPage? {
    var (units, reached): ([Asset: UInt128], MovementPosition) = ([:], start)
    for run in runs {
      guard run.after == reached, run.through.stamp < end, units.count + run.changes.count <= MovementPage.countMax
      else { break }
      for change in run.changes { units[change.asset, default: 0] &+= change.units }
      reached = run.through
    }
    guard start < reached else { return nil }
    var page = MovementPage()
    page.next = reached
    for (asset, sum) in units {
      page.movements.append(
        AccountStatement.Movement(reached.stamp, .deposit, asset, Amount(units: sum), isCredit: true))
    }
    return page
  }

  private func keep(_ movements: [AccountStatement.Movement], of range: MovementRange, through last: MovementPosition) {
    var units: [Asset: UInt128] = [:]
    for movement in movements { units[movement.asset, default: 0] &+= movement.change }
    let run = Run(after: range.after, through: last, changes: units.map { (asset: $0.key, units: $0.value) })
    state.withLock { state in
      state.makeRoom(for: 1 + run.changes.count)
      let runs = state.runs[range.account] ?? []
      let index = runs.leadingCount { $0.through <= run.after }
      guard index == runs.count || run.through <= runs[index].after else { return }
      state.runs[range.account, default: []].insert(run, at: index)
    }
  }
}
