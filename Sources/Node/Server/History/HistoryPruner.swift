import Membership
import NIOCore
import Primitives
import Storage

/// Prunes the history that is older than `--keep`. The `HistoryThread` deletes the rows, in passes that consist of
/// small steps.
///
/// The age counts back from the earlier of the node's clock and the final timestamp, so a clock that jumps ahead prunes
/// nothing early. The log is compacted first, and always stays from the older of two snapshots on. So `--keep` must be
/// at least two snapshot intervals.
final class HistoryPruner {
  /// The rows of one table that a step drops: some 20 ms of work.
  private static let rowsAtOnce = 4_000
  /// A pass begins this many times within the age that is kept, so the file holds a sixteenth more at most.
  private static let passesPerAge: UInt64 = 16
  private static let passMillisecondsMax: UInt64 = 10_000

  private let disk: NodeDisk
  private let keepMilliseconds: UInt64?
  private var job: HistoryJob<Bool>?
  private var nextStep = NIODeadline.now()

  init(_ disk: NodeDisk, _ configuration: NodeConfiguration) {
    (self.disk, keepMilliseconds) = (disk, configuration.keepMilliseconds)
  }

  /// History up to the returned timestamp is not kept; zero if all history is kept.
  func cutoff(atMilliseconds now: UInt64) -> Stamp {
    keepMilliseconds.map { Stamp(milliseconds: now - min(now, $0)) } ?? .zero
  }

  var isPruning: Bool { job != nil }

  /// The thread may have been replaced, together with its waiting work.
  func reset() { job = nil }

  /// Begins the next step if it is due.
  /// - Parameter unneeded: for each origin, the last entry that no other member needs; nil if they may need all.
  func tend(through cutoff: Stamp, isNodeIdle: Bool, at now: NIODeadline, unneeded: () -> [UInt64]?) {
    guard let keepMilliseconds else { return }
    if let job {
      guard let (hasMore, took) = job.outcome else { return }
      self.job = nil
      let pass = TimeAmount.milliseconds(Int64(min(keepMilliseconds / Self.passesPerAge, Self.passMillisecondsMax)))
      // While the node accepts orders, at least half of the history thread's time is left for writing new rows.
      nextStep = now + (!hasMore ? pass : isNodeIdle ? .zero : took)
    }
    guard now >= nextStep else { return }
    let unneeded = unneeded() ?? []
    job = HistoryJob(on: disk) { (store) throws(StoreError) in
      try store.history.prune(
        through: cutoff, unneeded: unneeded, keepsVoid: store.reader.isResubmitting, rowsMax: Self.rowsAtOnce)
    }
  }
}

extension StoreReader {
  /// Whether a restart would read void batches, to send their orders again. True also if that cannot be read.
  fileprivate var isResubmitting: Bool {
    do {
      guard let bytes = try record(ViewRecord.Key.resubmission.rawValue),
        case .resubmission(let record) = try ViewRecord(key: .resubmission, stored: bytes)
      else { return false }
      return !record.tails.isEmpty
    } catch {
      return true
    }
  }
}
