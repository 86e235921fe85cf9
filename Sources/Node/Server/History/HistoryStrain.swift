import NIOCore

/// Detects that the history thread lacks the processor time to keep up with the final entries.
struct HistoryStrain {
  /// An entry waits up to 250 ms for its run to begin, and the run of a thread that keeps up is far shorter.
  private static let waitMax = TimeAmount.milliseconds(400)
  /// If fewer entries wait, the cause is not the load, but a snapshot or other upkeep.
  private static let entriesMin = 4_096
  /// A long wait shows only near the end of a run, so the result must last until the next run ends.
  private static let memory = TimeAmount.milliseconds(600)

  private var oldestEntry = NIODeadline.distantFuture
  private var behindUntil = NIODeadline.distantPast

  /// - Parameter since: all entries that were final before this time are written.
  mutating func noteWaking(forEntriesSince since: NIODeadline) { oldestEntry = since }

  /// Notes that the thread is still busy, while this many final entries wait.
  mutating func noteBusy(entries: Int, at now: NIODeadline) {
    if entries >= Self.entriesMin, oldestEntry <= now - Self.waitMax { behindUntil = now + Self.memory }
  }

  func isFallingBehind(at now: NIODeadline) -> Bool { now < behindUntil }
}
