import EventLog
import Primitives
import Replica

/// The ordered queue of work that waits for the disk: commits, and effects that need all earlier commits to be durable.
///
/// Adjacent commits are merged, so a slow disk catches up with one fsync.
struct DiskQueue {
  /// Beyond this many bytes of batches that are not durable, a node takes in no more of them.
  static let bytesMax = 64 << 20

  enum Job {
    case commit(CommitNumber, DiskWrite)
    case effect(Effect)
  }

  /// The bytes and the final entries that a commit makes durable.
  private struct Milestone {
    let commit: CommitNumber
    var bytes = 0
    var final: FinalPosition?
  }

  /// The contents of the next commit.
  var write = DiskWrite()
  /// The commit that the disk is writing.
  private(set) var inFlight: CommitNumber?
  private var jobs: [Job] = []
  /// One for each commit that is not durable, ascending; the last may be for the next commit.
  private var milestones: [Milestone] = []
  private var newest: CommitNumber = 0
  /// The newest commit that ends a log, until it is durable.
  private var truncation: CommitNumber?
  /// The stored log has every final entry up to here.
  private(set) var storedFinal = FinalPosition()
  /// The newest one that was noted.
  private(set) var finalKey = OrderKey.zero

  var isEmpty: Bool { inFlight == nil && jobs.isEmpty }
  var isFull: Bool { milestones.reduce(0) { $0 + $1.bytes } > Self.bytesMax }
  var hasTruncation: Bool { truncation != nil || !write.ends.isEmpty }

  /// Makes `write` a commit.
  mutating func commit(_ number: CommitNumber) {
    newest = number
    if !write.ends.isEmpty { truncation = number }
    reachMilestone(number)
    var whole = exchange(&write, with: DiskWrite())
    // A commit seals logs after it has written its batches, so no later batch may join one that does.
    if case .commit(_, let earlier)? = jobs.last, earlier.ends.isEmpty {
      whole.batches = earlier.batches + whole.batches
      whole.records = earlier.records + whole.records
      whole.checkpoints = whole.checkpoints ?? earlier.checkpoints
      jobs.removeLast()
    }
    jobs.append(.commit(number, whole))
  }

  mutating func add(_ effect: Effect) { jobs.append(.effect(effect)) }

  mutating func append(_ batch: Batch) {
    write.batches.append(batch)
    reachMilestone(newest + 1)
    milestones[milestones.count - 1].bytes += batch.bytes.count
  }

  /// These entries are final, and each is in `write` or in an earlier commit.
  mutating func note(_ final: FinalPosition) {
    finalKey = final.key
    if milestones.isEmpty { storedFinal = final } else { milestones[milestones.count - 1].final = final }
  }

  private mutating func reachMilestone(_ commit: CommitNumber) {
    if milestones.last?.commit != commit { milestones.append(Milestone(commit: commit)) }
  }

  /// The oldest job, unless the disk is busy. A commit counts as in flight from this call on.
  mutating func next() -> Job? {
    guard inFlight == nil, !jobs.isEmpty else { return nil }
    let job = jobs.removeFirst()
    guard case .commit(let number, var write) = job else { return job }
    inFlight = number
    write.final = (milestones.last { $0.commit <= number && $0.final != nil }?.final ?? storedFinal).key.stamp
    return .commit(number, write)
  }

  /// The commit that was in flight is durable.
  mutating func finish() -> CommitNumber {
    guard let number = inFlight.take() else { preconditionFailure("a commit is in flight") }
    while let first = milestones.first, first.commit <= number {
      storedFinal = first.final ?? storedFinal
      milestones.removeFirst()
    }
    if let truncation, truncation <= number { self.truncation = nil }
    return number
  }
}

/// The position of the newest final entry at a given moment.
package struct FinalPosition: Equatable, Sendable {
  package var key = OrderKey.zero
  package var entries: UInt64 = 0
}
