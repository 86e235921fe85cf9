import Primitives

/// An incremental merge sort of balances by asset and account. It sorts each run when it is added, and merges the runs
/// while the result is read.
struct BalanceSorter {
  struct Row {
    var units: UInt128
    var account: UInt64
    var asset: UInt32
    var run: UInt32 = 0

    @inline(__always) func isAfter(_ other: Row) -> Bool { (asset, account) > (other.asset, other.account) }
  }

  /// Each run descends. Its lowest row is in `heads` instead, which descend too.
  private var runs: [[Row]] = []
  private var heads: [Row] = []

  mutating func add(_ rows: consuming [Row]) {
    rows.sort { $0.isAfter($1) }
    runs.append(rows)
    advance(run: runs.count - 1)
  }

  /// Removes the lowest row if it is of this asset.
  mutating func take(asset: Int) -> Row? {
    guard let row = heads.last, Int(row.asset) == asset else { return nil }
    heads.removeLast()
    advance(run: Int(row.run))
    return row
  }

  private mutating func advance(run: Int) {
    guard var row = runs[run].popLast() else { return runs[run] = [] }
    row.run = UInt32(run)
    // Accounts mostly open in ascending order.
    if heads.last?.isAfter(row) ?? true { return heads.append(row) }
    heads.insert(row, at: heads.leadingCount { $0.isAfter(row) })
  }
}
