import Membership
import Primitives

/// Says which cluster has written a row: the first one, or one that a restore has founded.
package struct ExportLineage: Sendable {
  /// Oldest first. The rows after `after` carry the tag, up to the next restore.
  let restores: [(after: Stamp, tag: String)]

  init(restores: [(after: Stamp, tag: String)]) { self.restores = restores }

  package init(_ genesis: Genesis?) {
    let ids = genesis.map { ($0.earlierClusterIDs + [$0.clusterID]).dropFirst() } ?? []
    restores = zip(genesis?.restores ?? [], ids).map {
      ($0.completeThrough, String($1.description.prefix(ExportCursor.tagDigits)))
    }
  }

  func cursor(_ number: UInt64, at stamp: Stamp) -> ExportCursor {
    ExportCursor(number: number, tag: restores.last { $0.after < stamp }?.tag ?? "")
  }

  /// Checks a cursor against the stamp that its row has here.
  /// - Parameter isExact: false if the row may be older than the stamp.
  /// - Returns: nil if the cursor names this row.
  func divergence(of given: ExportCursor, at stamp: Stamp, isExact: Bool) -> ExportAnswer? {
    if given.number == 0 || given == cursor(given.number, at: stamp) { return nil }
    guard let end = end(of: given), end < stamp else { return .diverged(nil) }
    return isExact ? .diverged(end) : nil
  }

  /// The same for a cursor beyond the last row. Only the present cluster can still write that row.
  func divergence(ofFuture given: ExportCursor) -> ExportAnswer? {
    given.tag == restores.last?.tag ?? "" ? nil : .diverged(end(of: given))
  }

  /// The last stamp that is kept of the cursor's cluster; nil for the present one and for strangers.
  private func end(of cursor: ExportCursor) -> Stamp? {
    guard let place = ([""] + restores.map(\.tag)).firstIndex(of: cursor.tag) else { return nil }
    return restores[place...].map(\.after).min()
  }
}
