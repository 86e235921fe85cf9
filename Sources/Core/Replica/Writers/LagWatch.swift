import Primitives

/// Detects late members by timing how long each takes to answer this writer's own batches, one batch at a time.
///
/// Only this writer's own batches make a full round trip to every member, so all members are measured alike, however
/// far away they are. A member is late only relative to a majority that has answered: if all members are slow, none is
/// late.
/// - Source: `docs/internals/views.md`.
struct LagWatch: Sendable {
  /// A member is late after this factor times the time that a majority needs.
  static let factor: UInt64 = 10
  /// The usual time is the mean of the first rounds, up to this many, and a moving average from then on.
  static let smoothedRoundsMax: UInt64 = 8
  /// A longer time between two looks means that this node itself stood still. It does not count against others. A
  /// longer commit is a stall too, because the others may share this node's disk.
  static let lookMicrosecondsMax: UInt64 = 30_000
  /// Other nodes may stall as this one has. They get this many times its longest recent stall, which halves after each
  /// `stallHalfLifeMicroseconds`.
  static let stallFactor: UInt64 = 4
  static let stallHalfLifeMicroseconds: UInt64 = 1_000_000
  /// And time for each entry that was waiting before the batch.
  static let backlogMicrosecondsPerEntry: UInt64 = 20
  /// The time that a node spends on a word of the book's events once they are final. A fill has ten words.
  static let finalizingNanosecondsPerWord: UInt64 = 250

  /// The batch that is being timed.
  struct Round: Sendable {
    let sequence: UInt64
    let stamp: Stamp
    let backlog: UInt64
    /// Members that have not answered.
    var awaited: [OriginIndex]
    var elapsedMicroseconds: UInt64 = 0
    /// When a majority had answered.
    var majorityMicroseconds: UInt64?
  }

  private(set) var round: Round?
  /// How long the current wait lasted in earlier views, after a majority had answered.
  private(set) var carriedMicroseconds: UInt64 = 0
  /// Members that had not acked a batch when its round ended, and for how long since.
  private var overdue: [(member: OriginIndex, sequence: UInt64, microseconds: UInt64)] = []
  /// How long a majority needs, smoothed. One round may show far less: its batch may have left during the round before.
  private var usualMicroseconds: UInt64 = 0
  private var smoothedRounds: UInt64 = 0
  private var stall: (microseconds: UInt64, at: UInt64) = (0, 0)
  private var lookedMicroseconds: UInt64?
  /// The commit that was in progress at the last look, and when it was first seen.
  private var commit: (number: CommitNumber, since: UInt64)?

  /// - Parameter backlog: entries that are not final.
  mutating func begin(sequence: UInt64, stamp: Stamp, backlog: UInt64, members: [OriginIndex]) {
    round = Round(sequence: sequence, stamp: stamp, backlog: backlog, awaited: members)
  }

  /// Finality waits for nobody in this round any more.
  mutating func finish() {
    carriedMicroseconds = 0
    guard let round = round.take() else { return }
    for member in round.awaited where !overdue.contains(where: { $0.member == member }) {
      overdue.append((member, round.sequence, round.elapsedMicroseconds))
    }
  }

  /// A change of view ends the round, but not the wait.
  mutating func interrupt() {
    if let round = round.take(), let majority = round.majorityMicroseconds {
      carriedMicroseconds += round.elapsedMicroseconds - majority
    }
    overdue.removeAll()
  }

  /// Forgets what was being timed.
  mutating func end() {
    interrupt()
    carriedMicroseconds = 0
  }

  /// - Parameter acked: how much of the own log a member has acked.
  mutating func note(acked: (OriginIndex) -> UInt64) { overdue.removeAll { acked($0.member) >= $0.sequence } }

  /// For how long a member has owed an ack.
  func overdueMicroseconds(_ member: OriginIndex) -> UInt64 { overdue.first { $0.member == member }?.microseconds ?? 0 }

  /// Lets time pass; at least with every tick.
  /// - Parameter committing: this node's oldest commit that is not durable yet.
  mutating func advance(nowMicroseconds now: UInt64, committing: CommitNumber?) {
    let gap = now - (lookedMicroseconds ?? now)
    lookedMicroseconds = now
    if gap <= Self.lookMicrosecondsMax {
      round?.elapsedMicroseconds += gap
      for index in overdue.indices { overdue[index].microseconds += gap }
    }
    noteStall(max(gap, now - (commit?.since ?? now)))
    if commit?.number != committing { commit = committing.map { ($0, now) } }
  }

  private mutating func noteStall(_ microseconds: UInt64) {
    if microseconds > max(Self.lookMicrosecondsMax, recentStall) { stall = (microseconds, lookedMicroseconds ?? 0) }
  }

  /// Notes that this node has applied entries with this many words of events. If there are very many, each member will
  /// stall when it finalises them, some before this node does. That counts like a stall of this node.
  mutating func expectStall(forWords words: UInt64) { noteStall(words * Self.finalizingNanosecondsPerWord / 1_000) }

  /// - Parameter spare: how many members a majority can do without.
  mutating func note(awaited: [OriginIndex], spare: Int) {
    round?.awaited = awaited
    guard let round, round.majorityMicroseconds == nil, awaited.count <= spare else { return }
    self.round?.majorityMicroseconds = round.elapsedMicroseconds
    smoothedRounds = min(smoothedRounds + 1, Self.smoothedRoundsMax)
    usualMicroseconds = ((smoothedRounds - 1) * usualMicroseconds + round.elapsedMicroseconds) / smoothedRounds
  }

  /// The time after which a member is late in the current round; nil until a majority has answered.
  func patience(atLeast least: UInt64) -> UInt64? {
    guard let round, let majority = round.majorityMicroseconds else { return nil }
    let measured = Self.factor * max(majority, usualMicroseconds) + round.backlog * Self.backlogMicrosecondsPerEntry
    return max(least, measured, Self.stallFactor * recentStall)
  }

  /// After how long a writer that promises but does not ack is late. It hears nothing, and makes finality wait for its
  /// clock: that costs little, so it gets longer.
  func ackPatience(atLeast least: UInt64) -> UInt64 {
    Self.factor * max(least, Self.factor * usualMicroseconds, Self.stallFactor * recentStall)
  }

  private var recentStall: UInt64 {
    // A node that was paused for an hour has learnt nothing about the others.
    min(stall.microseconds, Self.stallHalfLifeMicroseconds)
      >> (((lookedMicroseconds ?? stall.at) - stall.at) / Self.stallHalfLifeMicroseconds)
  }
}
