import Glibc
import NIOCore
import Runtime
import Storage

/// Writes one commit at a time to the journal's files on the sync thread, and measures its latency.
final class JournalSyncer {
  private typealias Outcome = (error: StoreError?, ended: NIODeadline)

  /// The data of one commit. The sync thread owns it while the job runs, and the event loop owns it between two jobs.
  private final class Commit: @unchecked Sendable {
    var write: JournalWrite?
    var delayMilliseconds: UInt64 = 0

    func run() -> Outcome {
      if delayMilliseconds > 0 { usleep(UInt32(delayMilliseconds * 1_000)) }
      do throws(StoreError) { try write?.run() } catch { return (error, .now()) }
      return (nil, .now())
    }
  }

  let thread = SyncThread()
  /// An injected fault: each sync takes this much longer.
  var delayMilliseconds: UInt64 = 0
  /// Called on the thread when a commit ends for which the loop has stopped waiting.
  var onLateEnd: @Sendable () -> Void = {}
  private(set) var times = CommitTimes()
  private let commit = Commit()
  private let job: SyncThread.Job<Outcome>
  /// Nil unless a commit is in progress.
  private var began: NIODeadline?

  init() { job = SyncThread.Job { [commit] in commit.run() } }

  var isBusy: Bool { began != nil }

  /// Whether the current commit or the last one has taken far longer than a healthy disk needs.
  var isSlow: Bool { max(busyMilliseconds, times.lastMicroseconds / 1_000) >= SyncThread.stalledMilliseconds }

  /// How long the commit in progress has lasted; 0 if there is none.
  var busyMilliseconds: UInt64 {
    began.map { UInt64((NIODeadline.now() - $0).nanoseconds / 1_000_000) } ?? 0
  }

  /// How long to wait for a commit that has just begun. After a slow one, waiting would only block the loop.
  var patienceMilliseconds: Int {
    times.lastMicroseconds > DiskProgress.patienceMicroseconds ? 0 : Int(DiskProgress.patienceMicroseconds / 1_000)
  }

  func begin(_ write: JournalWrite) {
    precondition(!isBusy, "each commit is durable before the next one is written")
    (commit.write, commit.delayMilliseconds, began) = (write, delayMilliseconds, .now())
    thread.start(job)
  }

  /// - Parameter milliseconds: how long to wait; nil for as long as it takes.
  /// - Returns: the write, once, when it is durable.
  func finish(waiting milliseconds: Int?) throws(StoreError) -> JournalWrite? {
    guard let began,
      let outcome = thread.wait(for: job, milliseconds: milliseconds, whenLate: { [onLateEnd] _ in onLateEnd() })
    else { return nil }
    self.began = nil
    let write = commit.write.take()
    if let error = outcome.error { throw error }
    times.add(microseconds: UInt64((outcome.ended - began).nanoseconds / 1_000))
    return write
  }
}
