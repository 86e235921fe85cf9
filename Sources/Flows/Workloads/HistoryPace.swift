import RialtoClient

/// A rate controller that finds the highest throughput at which all nodes keep their history tables up to date. It uses
/// no socket and reads no clock.
///
/// Each node allows its throughput, the rate at which it writes its history tables. It allows more while its backlog is
/// short, and less while its backlog is long. The slowest node sets the rate. A node is ignored while it does not
/// answer, has nothing to write, or finds its history tables locked.
///
/// Throughput follows the rate, so on its own it rises slowly, and stays low after a disturbance. A node therefore
/// allows at least a share of its capacity: the entries that it writes per second of writing. Times are microseconds
/// of one monotonic clock.
package struct HistoryPace: Sendable {
  /// The largest lag of any node's history tables.
  package struct Lag: Codable, Hashable, Sendable {
    var entries: UInt64 = 0
    /// How long a final entry waited. It counts as waiting until a reading shows it in the history tables.
    package var milliseconds: UInt64 = 0
  }

  private struct Node {
    var reading: NodeProgress
    var readAt: Int64
    /// How many entries were final at which time, from the last reading whose entries are all written.
    var marks: [(time: Int64, entries: UInt64)]
    /// The first reading after the latest run, a transaction on the history tables.
    var lastRun: (seenAt: Int64, writtenEntries: UInt64)
    /// The entries of the recent runs, and the time that these runs took.
    var runs = (entries: 0.0, seconds: 0.0)
    var writtenPerSecond: Double
    var busySeconds = 0.0
    var allowedPerSecond: Double?
    var waitedSeconds = 0.0

    init(_ reading: NodeProgress, perSecond: Double, now: Int64) {
      (self.reading, readAt, writtenPerSecond) = (reading, now, perSecond)
      (marks, lastRun) = ([(now, reading.finalEntries)], (now, reading.writtenEntries))
    }

    var brakedPerSecond: Double? {
      guard let allowed = allowedPerSecond.map({ max(perSecondMin, $0) }) else { return nil }
      guard waitedSeconds < stalledSeconds else { return allowed }
      let share = (brakingSeconds.upperBound - waitedSeconds) / (brakingSeconds.upperBound - brakingSeconds.lowerBound)
      return max(brakedPerSecondMin, allowed * min(1, share))
    }

    /// - Parameters:
    ///   - perSecond: the flow's current rate.
    ///   - share: the part of its capacity that the node allows at least.
    /// - Returns: the age, in milliseconds, of the oldest entry that the previous reading did not show as written.
    mutating func record(_ next: NodeProgress, perSecond: Double, share: Double, now: Int64) -> UInt64 {
      if marks.count == marksMax { marks.removeLast() }
      marks.append((now, next.finalEntries))
      let waited = longestWait(now)
      let (before, seconds) = (exchange(&reading, with: next), Double(now - exchange(&readAt, with: now)) / 1e6)
      waitedSeconds = Double(longestWait(now)) / 1_000
      // A run takes all entries that wait. So the oldest one that is left has waited since that run began.
      if next.behindEntries < before.behindEntries { noteRun(secondsMax: max(waitedSeconds, seconds)) }
      let isWriting = !next.isLocked && next.finalEntries > before.writtenEntries
      if isWriting { noteWritten(Double(next.writtenEntries) - Double(before.writtenEntries), in: seconds) }
      allowedPerSecond = isWriting ? rate(after: allowedPerSecond ?? perSecond, share: share, seconds: seconds) : nil
      return waited
    }

    private mutating func noteWritten(_ entries: Double, in seconds: Double) {
      busySeconds += seconds
      let span = max(seconds, averageSeconds.lowerBound, min(averageSeconds.upperBound, busySeconds / 8))
      writtenPerSecond += (max(0, entries) - writtenPerSecond * seconds) / span
    }

    private mutating func noteRun(secondsMax: Double) {
      let last = exchange(&lastRun, with: (readAt, reading.writtenEntries))
      let entries = max(0, Double(reading.writtenEntries) - Double(last.writtenEntries))
      runs.entries = runs.entries * earlierRunsWeight + entries
      runs.seconds = runs.seconds * earlierRunsWeight + min(secondsMax, Double(readAt - last.seenAt) / 1e6)
    }

    private func rate(after before: Double, share: Double, seconds: Double) -> Double {
      func corrected(_ speed: Double) -> Double {
        speed + (speed * backlogSeconds - Double(reading.behindEntries)) / correctionSeconds
      }
      let least = runs.seconds > 0 ? share * runs.entries / runs.seconds : firstPerSecond
      let wanted = max(0, corrected(writtenPerSecond), min(least, corrected(least)))
      let smoothed = before + (wanted - before) * min(1, seconds / smoothingSeconds)
      return min(smoothed, max(before, perSecondMin) * (1 + seconds / doublingSeconds))
    }

    /// The age, in milliseconds, of the oldest entry that the reading does not show in the history tables.
    private mutating func longestWait(_ now: Int64) -> UInt64 {
      let written = reading.writtenEntries
      marks.removeFirst(marks.lastIndex { $0.entries <= written } ?? 0)
      guard marks.count > 1 else { return 0 }
      let (before, after) = (marks[0], marks[1])
      let share =
        written > before.entries ? Double(written - before.entries) / Double(after.entries - before.entries) : 0
      return UInt64((Double(now - before.time) - share * Double(after.time - before.time)) / 1_000)
    }
  }

  static let firstPerSecond = 30_000.0
  /// Tables that stall for an unknown reason slow a flow down, but never stop it.
  static let perSecondMin = 1_000.0
  /// The target backlog, and the time in which to reach it. With a longer backlog, the history tables are written in
  /// longer runs, which are cheaper. This backlog stays within a second even if writing suddenly loses a third of its
  /// speed.
  private static let backlogSeconds = 0.36
  private static let correctionSeconds = 0.4
  /// As a wait crosses this range, the flow nearly stops: even a thousand single orders a second would take much of the
  /// processors from a slow run. A wait of `stalledSeconds` has another cause.
  private static let brakingSeconds = 0.45...0.53
  private static let stalledSeconds = 2.0
  static let brakedPerSecondMin = 100.0
  /// The throughput is an average over an eighth of the busy time, within these bounds: quick at first, then steady.
  private static let averageSeconds = 0.3...1.2
  /// The capacity is a moving average over the last few runs.
  private static let earlierRunsWeight = 0.6
  /// The rate grows by at most its own size in this time, as in TCP's slow start.
  private static let doublingSeconds = 0.3
  /// The backlog drops whenever a run is written to the history tables. The rate is smoothed over more than one run.
  private static let smoothingSeconds = 0.3
  private static let silentMicroseconds: Int64 = 1_000_000
  /// A sender that was delayed catches up by at most this much time.
  private static let burstSecondsMax = 0.02
  private static let waitMicrosecondsMax: Int64 = 10_000
  private static let marksMax = 256

  private(set) var perSecond = firstPerSecond
  /// Nil until a node has answered twice.
  private(set) var worst: Lag?
  private var nodes: [Int: Node] = [:]
  /// When the next operation is due.
  private var due = -Double.infinity

  /// The capacity at a low rate is out of reach, because more orders leave less processor time to the history threads.
  /// The more nodes share a machine, the less of it remains.
  private var capacityShare: Double { 0.75 * min(1, 3 / Double(nodes.count)) }

  // MARK: Sending

  /// How many operations are due.
  func allowance(now: Int64) -> Int {
    let late = Double(now) - nextDue(now)
    return late < 0 ? 0 : Int(late * perSecond / 1e6) + 1
  }

  /// How long until an operation is due, or the rate may have changed.
  func wait(now: Int64) -> Int64 { min(Self.waitMicrosecondsMax, max(0, Int64(nextDue(now).rounded(.up)) - now)) }

  /// - Parameter count: may exceed the allowance; the next operation is then due later.
  mutating func sent(_ count: Int, now: Int64) { due = nextDue(now) + Double(count) * 1e6 / perSecond }

  private func nextDue(_ now: Int64) -> Double { max(due, Double(now) - Self.burstSecondsMax * 1e6) }

  // MARK: Reading

  /// - Parameter reading: nil if the node is down.
  mutating func record(_ reading: NodeProgress?, from index: Int, now: Int64) {
    if let reading, var node = nodes[index], now > node.readAt, reading.finalEntries >= node.reading.finalEntries {
      let waited = node.record(reading, perSecond: perSecond, share: capacityShare, now: now)
      worst = Lag(
        entries: max(worst?.entries ?? 0, reading.behindEntries), milliseconds: max(worst?.milliseconds ?? 0, waited))
      nodes[index] = node
    } else {
      nodes[index] = reading.map { Node($0, perSecond: perSecond, now: now) }
    }
    let before = perSecond
    let rates = nodes.values.filter { now - $0.readAt < Self.silentMicroseconds }.compactMap(\.brakedPerSecond)
    // Without any word, a low rate would stay for ever.
    perSecond = rates.min() ?? max(perSecond, Self.firstPerSecond)
    // A frame that was sent ahead at a low rate must not delay sending at a higher rate.
    if due > Double(now) { due = Double(now) + (due - Double(now)) * before / perSecond }
  }
}
