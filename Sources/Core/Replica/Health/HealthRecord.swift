import EventLog
import Gossip
import Membership
import OrderBook
import Primitives

/// A replica's findings about its own health, and the repairs that are in progress.
struct HealthRecord: ~Copyable {
  var state = Health.sound
  var findings: FindingLog
  /// Number of the finding that is being repaired.
  var current: UInt64?
  var scrubbing = Scrubbing()
  var disputes: Disputes
  var books = BookHashes()
  var bookRepair = BookRepair()
  var logRepairs = LogRepairs()
  var outcomes: RecentOutcomes
  var lostData: LostData
  var damage = InjectedDamage()

  /// - Parameter findings: the findings from before a restart, so that no node is accused twice.
  init(findings: FindingLog, outcomeWords: Int) {
    self.findings = findings
    disputes = Disputes(findings)
    outcomes = RecentOutcomes(capacity: outcomeWords)
    lostData = LostData(findings)
  }

  /// Whether the replica applies no entries, because its book is known to be wrong.
  var isStopped: Bool { !state.serves && !bookRepair.isProving }
}

/// Peers' claims that contradict this node's results, kept until it is known which side is wrong.
struct Disputes: Sendable {
  /// A member's attestation that contradicts this node's checkpoint.
  struct Contrary: Sendable {
    var number: UInt64
    var origin: OriginIndex
    var mine: Hash256
    var theirs: Hash256
    /// The entry with the attestation, signed by its author; `.none` if the entry is no longer known.
    var entry: Dot
    var sinceMicroseconds: UInt64?
  }

  /// A peer's digest that reports a different book hash for the same applied entries.
  struct Mismatch: Sendable {
    var peer: PeerIndex
    var origin: OriginIndex?
    var mine: Hash256
    var theirs: Hash256
    /// All entries applied at that time are below this timestamp.
    var stamp: Stamp
    /// Once the scrubber has completed this many passes, it has checked the whole book since then.
    var afterPasses: UInt64
  }

  static let contrariesMax = 256
  /// Other members may attest the same hash a moment later. For this long, only a majority can prove a node wrong.
  static let patienceMicroseconds: UInt64 = 2_000_000
  /// The attestation of a previously accused member is kept for this long, in case other members confirm it.
  static let accusedMicroseconds: UInt64 = 10_000_000
  /// The initial pause between two replays of the local log that peers' claims trigger. It doubles after each replay.
  static let checkPauseMicroseconds: UInt64 = 10_000_000
  static let checkPauseMicrosecondsMax: UInt64 = 3_600_000_000

  var contraries: [Contrary] = []
  var mismatch: Mismatch?
  /// Mismatching digests that a replay of the log will resolve.
  var wrongDigests: [Mismatch] = []
  var accused: [OriginIndex] = []
  /// Nodes whose digest differed once while this replica proved correct; nil for a node without an origin.
  var warned: [OriginIndex?] = []
  var wantsCheck = false
  private(set) var nextCheckMicroseconds: UInt64 = 0
  private var checkPauseMicroseconds = Disputes.checkPauseMicroseconds

  init(_ findings: FindingLog) {
    for finding in findings.findings where finding.cause == .wrongAttestation && finding.state == .accused {
      if let origin = finding.origin, !accused.contains(origin) { accused.append(origin) }
    }
  }

  /// All entries that had been applied when the newest wrong digest arrived are below this timestamp.
  var newestWrongDigest: Stamp? { wrongDigests.map(\.stamp).max() }

  /// Whether a member that has not been proved wrong attests a different hash.
  var isUndecided: Bool { contraries.contains { !accused.contains($0.origin) } }

  mutating func note(_ difference: CheckpointKeeper.Difference, entry: Dot) {
    contraries.append(
      Contrary(
        number: difference.number, origin: difference.origin, mine: difference.mine, theirs: difference.theirs,
        entry: entry))
    if contraries.count > Self.contrariesMax { contraries.removeFirst() }
  }

  mutating func endCheck(nowMicroseconds now: UInt64) {
    nextCheckMicroseconds = now + checkPauseMicroseconds
    checkPauseMicroseconds = min(2 * checkPauseMicroseconds, Self.checkPauseMicrosecondsMax)
  }

  /// Clears the digest disputes, because this replica was wrong and its peers were right.
  mutating func wereRight() {
    mismatch = nil
    wrongDigests.removeAll()
    warned.removeAll()
    wantsCheck = false
  }

  /// An attestation of one checkpoint that more than half of the members share and that contradicts this node.
  /// A member does not count if it has agreed with that checkpoint or a later one since.
  func majority(in view: View, _ checkpoints: borrowing CheckpointKeeper) -> Contrary? {
    for (index, one) in contraries.enumerated().reversed() {
      var members: [OriginIndex] = []
      for other in contraries[...index] where other.number == one.number && other.theirs == one.theirs {
        guard checkpoints.attested(by: other.origin) < other.number else { continue }
        if view.contains(other.origin), !members.contains(other.origin) { members.append(other.origin) }
      }
      if members.count >= view.majority { return one }
    }
    return nil
  }
}

/// A rebuild of the book from the log, which verifies or replaces the current book.
struct BookRepair: ~Copyable {
  static let attemptsMax: UInt64 = 3
  /// The backoff between attempts is this time multiplied by the square of the number of attempts.
  static let attemptPauseMicroseconds: UInt64 = 1_000_000
  /// After the stored log was too short this many times, the replica requests a snapshot from its peers.
  static let lacksMax = 10

  var made: Rebuild?
  /// Nil if the wrong book belonged to an earlier process.
  var inquiry: Inquiry?
  var number: UInt64 = 0
  var isReading = false
  var attempts: UInt64 = 0
  var nextAttemptMicroseconds: UInt64 = 0
  /// How many times the stored log ended before the last final entry.
  var lacks = 0
  /// The newest checkpoint that a majority attested before.
  var lastGood: UInt64 = 0
  /// The damaged book was rolled back to its final entries, so it can be compared.
  var isComparable = false
  /// The book was rebuilt, and still has to be verified.
  var isProving = false
  var isProven = false
  /// The host has yet to rebuild its history tables.
  var awaitsHistory = false
  /// The checkpoint for which a majority must attest this node's hash, and the scrubber pass after which the book is
  /// known to match its own recomputation.
  var provenNumber: UInt64 = 0
  var provenPasses: UInt64 = 0

  /// Starts a repair, which abandons the current book.
  mutating func begin(isComparable: Bool, lastGood: UInt64) {
    made = nil
    isReading = false
    attempts = 0
    lacks = 0
    isProving = false
    nextAttemptMicroseconds = 0
    self.isComparable = isComparable
    self.lastGood = lastGood
  }

  /// The rebuilt book serves nothing until other members attest a checkpoint that it has produced.
  mutating func awaitProof(of checkpoint: UInt64, afterPasses passes: UInt64) {
    isProving = true
    isProven = false
    provenNumber = checkpoint
    provenPasses = passes
  }

  mutating func succeeded() {
    inquiry = nil
    isProving = false
    attempts = 0
  }

  /// - Returns: whether an operator has to intervene.
  mutating func failed(nowMicroseconds now: UInt64) -> Bool {
    made = nil
    isReading = false
    attempts += 1
    nextAttemptMicroseconds = now + attempts * attempts * Self.attemptPauseMicroseconds
    return attempts >= Self.attemptsMax
  }

  /// Delays the next attempt: the data that it needs may arrive a moment later.
  mutating func pause(nowMicroseconds now: UInt64) { nextAttemptMicroseconds = now + Self.attemptPauseMicroseconds }

  func isDue(nowMicroseconds now: UInt64) -> Bool { made == nil && !isReading && now >= nextAttemptMicroseconds }
}

/// Faults that were injected on request, to demonstrate that they are detected.
struct InjectedDamage: Sendable {
  static let pauseMillisecondsMax: UInt64 = 600_000

  var liesNext = false
  var skipsNextFill = false
  var skipped: (entry: Dot, fill: FillAttestation)?
  /// The replica does not repair damage before this time.
  var pausedUntilMicroseconds: UInt64 = 0
}
