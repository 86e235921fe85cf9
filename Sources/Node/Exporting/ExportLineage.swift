import Formats
import Membership
import Primitives
import Storage

/// Gives each row its cursor, and tells whether a cursor belongs to this cluster's history.
///
/// A restore or a set-back loses the newest rows, and other rows then get their numbers. A restore creates a cluster
/// with another tag. A set-back does not, and nodes may never learn of it. So from protocol version 6 on, a tag ends
/// with a checksum of its row's key.
/// - Source: `docs/internals/formats.md#an-exports-cursor`.
package struct ExportLineage: Sendable {
  /// A tag with a checksum keeps this many digits of its cluster's tag. A whole tag has a fixed length.
  private static let clusterDigits = 3

  /// Oldest first. The rows after `after` carry the tag, up to the next restore.
  let restores: [(after: Stamp, tag: String)]
  /// For each known set-back, the timestamp up to which nothing was lost.
  var setBacks: [Stamp] = []
  /// The first cluster's tag. Only rows after the upgrade to protocol version 4 carry it, since an exported row never
  /// changes.
  private var first: (after: Stamp?, tag: String) = (nil, "")
  /// For the same reason, only rows after the upgrade to protocol version 6 have a checksum.
  private var checksumsAfter: Stamp?

  init(restores: [(after: Stamp, tag: String)]) { self.restores = restores }

  package init(_ genesis: Genesis?, setBacks: [Stamp] = []) {
    let ids = genesis.map { ($0.earlierClusterIDs + [$0.clusterID]).dropFirst() } ?? []
    restores = zip(genesis?.restores ?? [], ids).map {
      ($0.completeThrough, String($1.description.prefix(ExportCursor.tagDigits)))
    }
    self.setBacks = setBacks
  }

  mutating func readUpgrades(from store: StoreReader) throws(StoreError) {
    first = (try store.quotasSince(), String(store.identity.cluster.description.prefix(ExportCursor.tagDigits)))
    checksumsAfter = try store.version6Since()
  }

  // MARK: Making cursors

  /// A cursor that names only the cluster, for a row whose key is unknown.
  func cursor(_ number: UInt64, at stamp: Stamp) -> ExportCursor {
    let firstTag = first.after ?? stamp < stamp ? first.tag : ""
    return ExportCursor(number: number, tag: restores.last { $0.after < stamp }?.tag ?? firstTag)
  }

  func cursor(of row: ExportMark, in table: ExportTable) -> ExportCursor {
    var cursor = cursor(row.number, at: row.time)
    guard hasChecksums(at: row.time), !cursor.tag.isEmpty else { return cursor }
    // Programs store cursors, so this function MUST NOT change. The mixing step is that of SplitMix64.
    let cluster = UInt64(cursor.tag, radix: 16) ?? 0
    var sum = cluster
    for word in [Int64(table.rawValue), Int64(clamping: row.number), row.stamp, row.entry, row.dot] {
      sum = (sum ^ UInt64(bitPattern: word)) &+ 0x9E37_79B9_7F4A_7C15
      sum = (sum ^ (sum >> 30)) &* 0xBF58_476D_1CE4_E5B9
      sum = (sum ^ (sum >> 27)) &* 0x94D0_49BB_1331_11EB
      sum ^= sum >> 31
    }
    let checksumMask: UInt64 = (1 << UInt64(4 * (ExportCursor.tagDigits - Self.clusterDigits))) - 1
    // One more digit in front keeps the tag's leading zeros.
    let front: UInt64 = 1 << UInt64(4 * ExportCursor.tagDigits)
    let digits: UInt64 = front | (cluster & ~checksumMask) | (sum & checksumMask)
    cursor.tag = String(String(digits, radix: 16).dropFirst())
    return cursor
  }

  private func hasChecksums(at stamp: Stamp) -> Bool { checksumsAfter ?? stamp < stamp }

  // MARK: Checking cursors

  enum Verdict {
    case valid
    /// The cursor lacks a part of its tag, and is assumed to mean this one.
    case assumed(ExportCursor)
    /// Nothing shows whether the cursor is from before or after the set-back that lost rows after this timestamp.
    case ambiguous(Stamp)
    /// As `ExportAnswer.diverged`.
    case diverged(Stamp?)
  }

  /// Whether the cursor names a cluster that has no part in this history.
  func isStranger(_ cursor: ExportCursor) -> Bool { places(of: cursor).isEmpty }

  /// Checks a cursor against the row that has its number on this node.
  /// - Parameter row: if it is no row's mark, the node lacks the row, which is no newer than the mark.
  func check(_ given: ExportCursor, against row: ExportMark, in table: ExportTable) -> Verdict {
    if given.number == 0 { return .valid }
    let setBack = setBack(before: row.time)
    let doubt = setBack.map(Verdict.ambiguous) ?? .valid
    let isOfOtherCluster = !places(of: given).contains(restores.lastIndex { $0.after < row.time }.map { $0 + 1 } ?? 0)
    if isOfOtherCluster {
      guard let end = end(of: given), end < row.time else { return .diverged(nil) }
      if row.isRow { return .diverged(end) }
    }
    let namesOnlyCluster = given.tag.isEmpty || clusterTags.contains(given.tag)
    guard row.isRow else { return namesOnlyCluster || hasChecksums(at: row.time) ? doubt : .diverged(setBack) }
    let own = cursor(of: row, in: table)
    if given == own { return hasChecksums(at: row.time) ? .valid : doubt }
    return namesOnlyCluster && setBack == nil ? .assumed(own) : .diverged(setBack)
  }

  /// Checks a cursor that is beyond the last row. Only the current cluster can still write that row.
  func divergence(ofFuture given: ExportCursor) -> ExportAnswer? {
    places(of: given).contains(restores.count) ? nil : .diverged(end(of: given))
  }

  /// Where the loss begins in the newest known set-back that may have replaced a row with this timestamp.
  func setBack(before stamp: Stamp) -> Stamp? { setBacks.filter { $0 < stamp }.max() }

  package static func warning(ofSetBack since: Stamp) -> String {
    "the cluster was set back: rows after \(UTCTime.text(seconds: since.second)) may have other cursors now. "
      + "Set aside those that you exported before the set-back, and resume from the last row before that time"
  }

  private var clusterTags: [String] { [first.tag] + restores.map(\.tag) }

  /// The clusters that may have written the cursor, each as the number of restores before it.
  private func places(of cursor: ExportCursor) -> [Int] {
    let tags = clusterTags
    if let place = cursor.tag.isEmpty ? 0 : tags.firstIndex(of: cursor.tag) { return [place] }
    return tags.indices.filter { tags[$0].hasPrefix(cursor.tag.prefix(Self.clusterDigits)) }
  }

  /// The last timestamp that is kept from the cursor's cluster; nil for the current cluster and for unknown clusters.
  private func end(of cursor: ExportCursor) -> Stamp? {
    places(of: cursor).first.flatMap { restores[$0...].map(\.after).min() }
  }
}
