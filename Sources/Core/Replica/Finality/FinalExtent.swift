import EventLog
import Gossip
import OrderBook
import Primitives

/// How far a node's final history reaches. Nodes compare extents to detect lost history.
///
/// Normally all nodes have the same final entries up to any timestamp. That no longer holds if the disks of a majority
/// are reverted to older copies: the majority then finalises a period without the entries that it has lost.
/// - Source: `docs/internals/views.md`, rule 40.
package struct FinalExtent: Equatable, Sendable, ByteRecord, ByteMessage {
  /// Above what a `CheckpointList` keeps.
  private static let secondsMax = 1_024

  /// Every entry up to here is final.
  package var through: Stamp
  /// The timestamp of the newest final entry.
  package var newest: Stamp
  /// The last final entry of each log.
  package var logs: ActiveLogs
  /// The numbers of the kept checkpoints, and of the open one; ascending.
  var seconds: [UInt64]

  /// Whether this history has passed the end of another one, and lacks some of its entries.
  package func omits(_ other: FinalExtent) -> Bool {
    guard other.newest > .zero, through >= other.newest else { return false }
    if other.logs.ends.contains(where: { end in logs[end.origin].map { $0 < end.sequence } ?? false }) { return true }
    // New entries may have taken the sequences of the forgotten ones, but not their time.
    let second = Checkpoint.number(closing: other.newest)
    return !seconds.contains(second) && CheckpointList.thinned((seconds + [second]).sorted()).contains(second)
  }

  /// The gap in this history that has the other's newest entry: from their last common second until this one resumes.
  ///
  /// Every survivor of one set-back has its newest entry in the same gap, whatever a restart makes it forget.
  package func incident(shownBy other: FinalExtent, of survivor: OriginIndex) -> Incident {
    let second = Checkpoint.number(closing: other.newest)
    let common = seconds.last { $0 < second && other.seconds.contains($0) }
    let resumed = seconds.first { $0 > second }
    return Incident(
      since: common.map { Checkpoint.lastStamp($0 - 1) } ?? .zero, evidence: other.newest,
      through: resumed.map { Checkpoint.lastStamp($0 - 1) } ?? through, survivor: survivor)
  }
}

extension FinalExtent {
  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    through = try field(\.through)
    newest = try field(\.newest)
    logs = try field(\.logs)
    seconds = try field.list(\.seconds, "seconds", max: Self.secondsMax)
    try field.require(zip(seconds, seconds.dropFirst()).allSatisfy { $0 < $1 }, "seconds")
  }
}

extension Replica {
  /// The final book has every entry up to here. Finality is known before its entries are taken.
  var takenThrough: Stamp { min(finalThrough, orderedLog.oldestTentative.map { Stamp($0.value - 1) } ?? Stamp(.max)) }

  /// Nil while this node doubts its own history.
  package var finalExtent: FinalExtent? {
    guard orderedLog.hasRecovered, health.state == .sound, membership.holdsBase else { return nil }
    let ends = orderedLog.active.map { Dot(origin: OriginIndex(UInt32($0)), sequence: orderedLog.logs[$0].final) }
    let open = audit.checkpoints.interval.number.map { [$0] } ?? []
    return FinalExtent(
      through: takenThrough, newest: newestFinalStamp,
      logs: ActiveLogs(originCount: orderedLog.logs.count, ends: ends), seconds: checkpoints.kept.map(\.number) + open)
  }
}
