import Primitives

/// Why a snapshot that was due is not on disk. The raw values are labels of a metric.
public enum SnapshotObstacle: String, CaseIterable, Sendable {
  case encoding, scrub, disk, dispute, repair, size

  /// The cause, and what an operator can do if it persists.
  package var text: String {
    switch self {
    case .encoding:
      "snapshots fall due faster than this node encodes them; unless it is catching up, raise --snapshot on all nodes"
    case .scrub: "the only member checks its book for each snapshot, and is not done; raise --snapshot if this persists"
    case .disk: "the disk has not finished writing a snapshot; check the disk, and whether a backup or a lock delays it"
    case .dispute: "a member has a different hash, and it is not known yet who is right; see `rialto diff`"
    case .repair: "the book is being rebuilt; see `rialto findings`"
    case .size:
      "the state exceeds a snapshot's limit of \(Limits.snapshotBytesMax >> 20) MiB; free transfer ids with "
        + "`rialto funds retention 365d`, or cancel resting orders"
    }
  }
}

/// Counts the snapshots that a replica has dropped, and tracks how long it has owed one.
struct SnapshotDelays {
  /// A snapshot is overdue after two snapshot intervals and this time.
  static let graceMicroseconds: UInt64 = 60_000_000

  /// The time at which a snapshot fell due, and the time from which it is overdue.
  struct Deadline {
    let dueMicroseconds: UInt64
    let overdueMicroseconds: UInt64

    init(nowMicroseconds now: UInt64, intervalSeconds: UInt64) {
      dueMicroseconds = now
      overdueMicroseconds = now + 2 * intervalSeconds * 1_000_000 + SnapshotDelays.graceMicroseconds
    }
  }

  private(set) var dropped: [SnapshotObstacle: UInt64] = [:]
  /// The cause of the latest drop since a snapshot was stored.
  private(set) var lastCause: SnapshotObstacle?
  /// The deadline of the first snapshot that became due after the last one was stored.
  private var deadline: Deadline?
  private var isReported = false

  mutating func begin(_ deadline: Deadline) { self.deadline = self.deadline ?? deadline }

  mutating func drop(_ cause: SnapshotObstacle) {
    dropped[cause, default: 0] += 1
    lastCause = cause
    // The node's health shows a repair. After it, an idle cluster owes no snapshot.
    if cause == .repair { restart(with: nil) }
  }

  /// - Parameter next: the deadline of the next snapshot, if that has begun.
  mutating func restart(with next: Deadline?) { (deadline, lastCause, isReported) = (next, nil, false) }

  /// How long ago the overdue snapshot fell due; nil if none is overdue.
  func overdueSeconds(nowMicroseconds now: UInt64) -> UInt64? {
    guard let deadline, now >= deadline.overdueMicroseconds else { return nil }
    return (now - deadline.dueMicroseconds) / 1_000_000
  }

  /// - Returns: true once for each period in which a snapshot is overdue.
  mutating func takeReport(nowMicroseconds now: UInt64) -> Bool {
    overdueSeconds(nowMicroseconds: now) != nil && !exchange(&isReported, with: true)
  }
}

/// A snapshot that should be on disk by now.
public struct OverdueSnapshot: Equatable, Sendable {
  package var seconds: UInt64
  package var cause: SnapshotObstacle

  package var text: String {
    "a snapshot has been due for \(seconds.grouped) s, so restarts take longer and the log grows: \(cause.text)"
  }
}

/// The state of a replica's snapshots, for operators.
package struct SnapshotStatus: Equatable, Sendable {
  /// The size of the newest snapshot on disk, or the limit if a later one has exceeded that.
  package var byteCount: UInt64
  /// The number of the newest snapshot that has begun and is not on disk yet.
  package var inProgress: UInt64?
  /// The snapshots that were dropped or skipped since the replica started.
  package var dropped: [SnapshotObstacle: UInt64]
  package var overdue: OverdueSnapshot?
}
