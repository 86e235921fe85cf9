import NIOCore

/// Decides how long a node gathers orders, so that the history thread gets the processor time to keep up.
///
/// Gathering adds to the latency of every order. So it starts short, doubles while runs stay late, and halves while
/// they are on time.
struct HistoryStrain {
  /// An entry waits up to 250 ms for its run to begin, and the run of a thread that keeps up is far shorter.
  private static let waitMax = TimeAmount.milliseconds(400)
  /// If fewer entries wait, the cause is not the load, but a snapshot or other upkeep.
  private static let entriesMin = 4_096
  /// The time between two batches at the highest level. Each lower level has half of it.
  private static let gatheringMax = TimeAmount.milliseconds(25)
  private static let levelMax: Int64 = 4
  /// A longer gathering shows its effect in the next run.
  private static let doubling = TimeAmount.milliseconds(250)
  /// A long wait shows only near the end of a run, so a level must last until the next run ends.
  private static let halving = TimeAmount.milliseconds(600)

  private var oldestEntry = NIODeadline.distantFuture
  /// The level when a run was last seen to be late. Level 0 gathers nothing.
  private var late: (level: Int64, at: NIODeadline)?
  private var nextDoubling = NIODeadline.distantPast

  /// - Parameter since: all entries that were final before this time are written.
  mutating func noteWaking(forEntriesSince since: NIODeadline) { oldestEntry = since }

  /// Notes that the thread is still busy, while this many final entries wait.
  mutating func noteBusy(entries: Int, at now: NIODeadline) {
    guard entries >= Self.entriesMin, oldestEntry <= now - Self.waitMax else { return }
    let doubles = now >= nextDoubling
    if doubles { nextDoubling = now + Self.doubling }
    late = (min(level(at: now) + (doubles ? 1 : 0), Self.levelMax), now)
  }

  /// How long after one batch the next one should leave; zero while the history thread keeps up.
  func gathering(at now: NIODeadline) -> TimeAmount {
    let level = level(at: now)
    return level == 0 ? .zero : .nanoseconds(Self.gatheringMax.nanoseconds >> (Self.levelMax - level))
  }

  private func level(at now: NIODeadline) -> Int64 {
    late.map { max(0, $0.level - (now - $0.at).nanoseconds / Self.halving.nanoseconds) } ?? 0
  }
}
