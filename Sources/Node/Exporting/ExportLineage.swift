import Membership
import Primitives

/// Determines which cluster wrote a row: the original cluster, or a successor that a restore created.
package struct ExportLineage: Sendable {
  /// Oldest first. The rows after `after` carry the tag, up to the next restore.
  let restores: [(after: Stamp, tag: String)]
  /// The first cluster's tag. Only rows after the upgrade to protocol version 4 carry it, since an exported row never
  /// changes.
  private var first: (after: Stamp?, tag: String) = (nil, "")

  init(restores: [(after: Stamp, tag: String)]) { self.restores = restores }

  package init(_ genesis: Genesis?) {
    let ids = genesis.map { ($0.earlierClusterIDs + [$0.clusterID]).dropFirst() } ?? []
    restores = zip(genesis?.restores ?? [], ids).map {
      ($0.completeThrough, String($1.description.prefix(ExportCursor.tagDigits)))
    }
  }

  mutating func nameFirstCluster(_ id: Hash256, after adoption: Stamp?) {
    first = (adoption, String(id.description.prefix(ExportCursor.tagDigits)))
  }

  /// Whether the cursor names a cluster that has no part in this history.
  func isStranger(_ cursor: ExportCursor) -> Bool { place(of: cursor) == nil }

  /// How many restores came before the cursor's cluster.
  private func place(of cursor: ExportCursor) -> Int? {
    cursor.tag == first.tag ? 0 : ([""] + restores.map(\.tag)).firstIndex(of: cursor.tag)
  }

  func cursor(_ number: UInt64, at stamp: Stamp) -> ExportCursor {
    let firstTag = first.after ?? stamp < stamp ? first.tag : ""
    return ExportCursor(number: number, tag: restores.last { $0.after < stamp }?.tag ?? firstTag)
  }

  /// Checks a cursor against the timestamp that its row has on this node.
  /// - Parameter isExact: false if the row may be older than that timestamp.
  /// - Returns: nil if the cursor refers to this row.
  func divergence(of given: ExportCursor, at stamp: Stamp, isExact: Bool) -> ExportAnswer? {
    if given.number == 0 || place(of: given) == place(of: cursor(given.number, at: stamp)) { return nil }
    guard let end = end(of: given), end < stamp else { return .diverged(nil) }
    return isExact ? .diverged(end) : nil
  }

  /// Checks a cursor that is beyond the last row. Only the current cluster can still write that row.
  func divergence(ofFuture given: ExportCursor) -> ExportAnswer? {
    place(of: given) == restores.count ? nil : .diverged(end(of: given))
  }

  /// The last timestamp that is kept from the cursor's cluster; nil for the current cluster and for unknown clusters.
  private func end(of cursor: ExportCursor) -> Stamp? {
    guard let place = place(of: cursor) else { return nil }
    return restores[place...].map(\.after).min()
  }
}
