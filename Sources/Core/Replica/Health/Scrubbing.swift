import EventLog
import OrderBook
import Primitives

/// The progress of the scrubber, the background self-check of the book in memory.
struct Scrubbing: Sendable {
  /// The factor by which the scrubber speeds up when its result is urgently needed.
  static let hurry: UInt64 = 16
  /// Units of work in one tick. In a large book, 2,000 units take a millisecond.
  static let unitsMin = 8
  static let unitsMax = 3_072
  static let urgentUnitsMax = 8_192
  /// The maximum units of work per pass interval. A larger book takes longer per pass, instead of using more CPU.
  static let unitsPerIntervalMax: UInt64 = 1_000_000
  /// The budget begins at most ten passes a second.
  static let passMicrosecondsMin: UInt64 = 100_000
  private static let checksMax = 16

  /// A moment at which the book was right, provided that `checkpoint` is right.
  ///
  /// A bit can flip behind the cursor, so a clean pass proves only its start. It also skips the items that have
  /// changed since they were hashed. Their damage shows in the checkpoint that hashes them.
  struct Check: Sendable {
    var milliseconds: UInt64
    /// `Scrubbing.reads` at that moment.
    var reads: UInt64
    var checkpoint: UInt64 = 0
  }

  var cursor = ScrubCursor()
  var passEndedMilliseconds: UInt64?
  /// How often clients were answered from the book.
  var reads: UInt64 = 0
  /// The changes of a preview are in no entry. No checkpoint before this one hashes them.
  var previewCheckpoint: UInt64 = 0
  /// The start of the current pass; nil between two passes.
  private var begun: Check?
  private var nextPassMicroseconds: UInt64 = 0
  private var last: (microseconds: UInt64, applications: UInt64)?
  /// Ascending by time and by checkpoint.
  private var checks: [Check] = []

  /// The units for this many microseconds: a little more than a pass needs, as the book may grow meanwhile.
  static func share(of whole: UInt64, in microseconds: UInt64, pass: UInt64) -> UInt64 {
    min(whole, unitsPerIntervalMax) * microseconds * 9 / 8 / pass + 1
  }

  /// The units of work to do now: the budget, or more if a pass would otherwise take longer than `passMicroseconds`.
  ///
  /// Each applied entry costs the budget one unit. So a busy node spends no more than its interval demands.
  /// - Parameter applications: how many entries the replica has applied so far.
  mutating func units(
    of whole: UInt64, passMicroseconds: UInt64, budgetPerSecond: UInt64, applications: UInt64, isUrgent: Bool,
    nowMicroseconds now: UInt64
  ) -> Int {
    let before = exchange(&last, with: (now, applications)) ?? (now, applications)
    let elapsed = min(now - before.microseconds, 1_000_000)
    let budget = budgetPerSecond * elapsed / 1_000_000
    let spare = budget - min(budget, applications &- before.applications)
    let share = max(spare, Self.share(of: whole, in: elapsed, pass: passMicroseconds))
    let units = isUrgent ? min(Int(share * Self.hurry), Self.urgentUnitsMax) : min(Int(share), Self.unitsMax)
    return max(Self.unitsMin, units)
  }

  /// Continues the pass, or begins one if that is due.
  /// - Returns: false if the next pass must wait.
  mutating func enterPass(pauseMicroseconds: UInt64, isUrgent: Bool, _ now: LogicalTime) -> Bool {
    guard begun == nil else { return true }
    guard isUrgent || now.monotonicMicroseconds >= nextPassMicroseconds else { return false }
    begun = Check(milliseconds: now.wallMilliseconds, reads: reads)
    // A late tick does not delay the later passes.
    let due = nextPassMicroseconds + pauseMicroseconds
    let isOnSchedule = nextPassMicroseconds <= now.monotonicMicroseconds && now.monotonicMicroseconds < due
    nextPassMicroseconds = isOnSchedule ? due : now.monotonicMicroseconds + pauseMicroseconds
    return true
  }

  /// - Parameter checkpoint: the one that hashes all changes so far.
  mutating func endCleanPass(checkpoint: UInt64) {
    guard var check = begun.take() else { return }
    check.checkpoint = max(checkpoint, previewCheckpoint)
    while let newest = checks.last, newest.checkpoint >= check.checkpoint { checks.removeLast() }
    if checks.count == Self.checksMax { checks.removeFirst() }
    checks.append(check)
  }

  /// Starts over with a book that was just derived from the log.
  mutating func restart(atMilliseconds milliseconds: UInt64, checkpoint: UInt64) {
    cursor.restart()
    begun = nil
    last = nil
    previewCheckpoint = 0
    checks = [Check(milliseconds: milliseconds, reads: reads, checkpoint: checkpoint)]
  }

  func newestCheck(agreedThrough checkpoint: UInt64) -> Check? { checks.last { $0.checkpoint <= checkpoint } }
}

extension Replica {
  mutating func scrub() {
    guard seam(.scrub, configuration.scrubMicroseconds > 0) else { return }
    let whole = orderedLog.engine.scrubUnits
    var pace = (units: UInt64(whole), microseconds: configuration.scrubMicroseconds)
    if snapshotAwaitsScrub {
      // At least full speed, and fast enough to finish before the next snapshot is due.
      pace.units = Scrubbing.unitsPerIntervalMax
      let inTime = snapshotScrubMicroseconds / (1 + UInt64(whole) / pace.units)
      pace.microseconds = min(pace.microseconds, inTime)
    }
    let isUrgent = health.disputes.mismatch != nil
    let units = health.scrubbing.units(
      of: pace.units, passMicroseconds: pace.microseconds, budgetPerSecond: configuration.scrubUnitsPerSecond,
      applications: orderedLog.counters.applications, isUrgent: isUrgent, nowMicroseconds: now.monotonicMicroseconds)
    let time = LogicalTime(wallMilliseconds: clock.ownMilliseconds, monotonicMicroseconds: now.monotonicMicroseconds)
    let pause = min(Scrubbing.passMicrosecondsMin, pace.microseconds)
    guard health.scrubbing.enterPass(pauseMicroseconds: pause, isUrgent: isUrgent || snapshotAwaitsScrub, time) else {
      return
    }
    guard whole > 0 else {
      // Nothing is there to be damaged.
      health.scrubbing.cursor.skip()
      return endPass()
    }
    let passes = health.scrubbing.cursor.passes
    var damages: [BookDamage] = []
    orderedLog.engine.scrub(&health.scrubbing.cursor, unitsMax: units, &damages)
    if let damage = damages.first {
      reportMismatch(passed: false)
      return becomeUnsound(for: damage)
    }
    if health.scrubbing.cursor.passes > passes { endPass() }
  }

  private mutating func endPass() {
    health.scrubbing.passEndedMilliseconds = now.wallMilliseconds
    health.scrubbing.endCleanPass(checkpoint: checkpointOfNewestChange)
    guard let mismatch = health.disputes.mismatch, health.scrubbing.cursor.passes >= mismatch.afterPasses else {
      return
    }
    reportMismatch(passed: true)
    health.disputes.wrongDigests.append(mismatch)
    health.disputes.wantsCheck = true
  }

  private mutating func reportMismatch(passed: Bool) {
    guard let mismatch = health.disputes.mismatch.take() else { return }
    notify(.bookMismatch(peer: mismatch.peer, mine: mismatch.mine, theirs: mismatch.theirs, selfCheckPassed: passed))
  }

  /// The book was just derived from the log, so the checks and the answers of any earlier book say nothing about it.
  mutating func beginWatchingBook() {
    health.scrubbing.restart(atMilliseconds: clock.ownMilliseconds, checkpoint: checkpointOfNewestChange)
    health.outcomes.restart(afterEntries: finalEntries)
  }

  /// Members attest only the checkpoints that hold commands.
  private var checkpointOfNewestChange: UInt64 {
    guard orderedLog.tail.isEmpty else {
      return Checkpoint.number(closing: orderedLog.tail[orderedLog.tail.count - 1].key.stamp)
    }
    let open = audit.checkpoints.interval.holdsCommands ? audit.checkpoints.interval.number : nil
    return open ?? audit.checkpoints.newestAttested
  }
}
