import Glibc
import Journal
import NIOCore
import Runtime
import Storage

/// Takes one commit at a time to the journal's files on the sync thread, and times it.
package final class JournalSyncer {
  private typealias Outcome = (error: StoreError?, ended: NIODeadline)

  let thread = SyncThread()
  /// An injected fault: each sync takes this much longer.
  package var delayMilliseconds: UInt64 = 0
  /// Called on the thread when a commit ends for which the loop has stopped waiting.
  var onLateEnd: @Sendable () -> Void = {}
  private(set) var times = CommitTimes()
  private var underWay: (write: JournalWrite, job: SyncThread.Job<Outcome>, began: NIODeadline)?

  var isBusy: Bool { underWay != nil }

  /// Whether the present commit or the last one has taken far longer than a healthy disk needs.
  package var isSlow: Bool { max(busyMilliseconds, times.lastMicroseconds / 1_000) >= SyncThread.stalledMilliseconds }

  /// How long the commit that is under way has lasted; 0 if there is none.
  package var busyMilliseconds: UInt64 {
    underWay.map { UInt64((NIODeadline.now() - $0.began).nanoseconds / 1_000_000) } ?? 0
  }

  /// How long to wait for a commit that has just begun. After a slow one, waiting would only block the loop.
  var patienceMilliseconds: Int {
    times.lastMicroseconds > DiskProgress.patienceMicroseconds ? 0 : Int(DiskProgress.patienceMicroseconds / 1_000)
  }

  func begin(_ write: JournalWrite) {
    precondition(underWay == nil, "each commit is durable before the next one is written")
    let began = NIODeadline.now()
    let job = thread.start { [delayMilliseconds] () -> Outcome in
      if delayMilliseconds > 0 { usleep(UInt32(delayMilliseconds * 1_000)) }
      do throws(StoreError) { try write.run() } catch { return (error, .now()) }
      return (nil, .now())
    }
    underWay = (write, job, began)
  }

  /// - Parameter milliseconds: how long to wait; nil for as long as it takes.
  /// - Returns: the write, once, when it is durable.
  func finish(waiting milliseconds: Int?) throws(StoreError) -> JournalWrite? {
    guard let (write, job, began) = underWay,
      let outcome = thread.wait(for: job, milliseconds: milliseconds, whenLate: { [onLateEnd] _ in onLateEnd() })
    else { return nil }
    underWay = nil
    if let error = outcome.error { throw error }
    times.add(microseconds: UInt64((outcome.ended - began).nanoseconds / 1_000))
    return write
  }
}
