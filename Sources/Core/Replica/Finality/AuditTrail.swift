import DequeModule
import EventLog
import Membership
import OrderBook
import Primitives

/// The checkpoints and fills derived from final entries, and the members' attestations of them.
struct AuditTrail: ~Copyable {
  var checkpoints: CheckpointKeeper
  /// Set between the turns of a checkpoint that takes several.
  var closing: ClosingCheckpoint?
  var fills = FillLedger()
  var publisher = Publisher()
  /// The second of the wrong fill that was reported last.
  private var noticedFillSecond: UInt64?
  /// The most recently reported checkpoint that a proposed view contradicts.
  private var noticedCheckpoint: UInt64?

  init(cluster: Hash256) { checkpoints = CheckpointKeeper(cluster: cluster) }

  var newestAttested: Checkpoint? {
    guard checkpoints.newestAttested > 0, case .kept(let checkpoint) = checkpoints.list.find(checkpoints.newestAttested)
    else { return nil }
    return checkpoint
  }

  /// The newest checkpoints, for a view to name one of them.
  var recentReports: [CheckpointReport] {
    checkpoints.list.recent(ViewLimits.checkpointsMax).map { CheckpointReport(number: $0.number, hash: $0.hash) }
  }

  /// Whether to report a wrong fill. At most one is reported for each second, because a faulty node produces many.
  mutating func isNews(fillOf stamp: Stamp) -> Bool { exchange(&noticedFillSecond, with: stamp.second) != stamp.second }

  mutating func isNews(checkpoint number: UInt64) -> Bool { exchange(&noticedCheckpoint, with: number) != number }

  /// The checkpoints were rebuilt.
  mutating func forgetNotices() { noticedCheckpoint = nil }
}

/// Tracks the entries that this node must publish: checkpoint attestations, and the fills of the origins for which it
/// is responsible (see `FillLedger`).
///
/// Both kinds are entries in this node's own log, and follow the same rules as clients' entries. Both are attestations:
/// readers compare them, but no book depends on them. After a restart, an entry that is already in the log is not
/// written again when its cause becomes final a second time.
///
/// In a large view, writers publish round robin, because every member must store and ack every batch.
struct Publisher: Sendable {
  /// The pause between two batches that hold nothing else. A batch of client commands takes pending entries along.
  static let restMicroseconds: UInt64 = 250_000
  /// In a large cluster members take turns, or all would write at once when a checkpoint is closed, and all would keep
  /// what all wrote. This long is a turn, and this long at most a round, well below `FillLedger.missingMilliseconds`.
  static let turnMilliseconds: UInt64 = 200
  static let roundMillisecondsMax: UInt64 = 5_000
  /// With this many unpublished fills, the publisher no longer waits.
  static let restEntriesMax = 256

  /// Closed checkpoints that this node may still have to attest, oldest first.
  private(set) var pending: Deque<CheckpointAttestation> = []
  /// The newest checkpoint that the own log attests.
  private(set) var attestedThrough: UInt64 = 0
  /// When it may write a batch of its own again.
  private(set) var restsUntilMicroseconds: UInt64 = 0

  mutating func mustAttest(_ checkpoint: Checkpoint) {
    guard checkpoint.number > attestedThrough else { return }
    pending.append(checkpoint.attestation)
    if pending.count > Limits.unattestedCheckpointsMax { pending.removeFirst() }
  }

  /// A batch has come into the own log, now or before a restart.
  mutating func published(_ batch: Batch, _ ledger: inout FillLedger) {
    batch.entries.withPacked { entries, count in
      for index in 0..<count {
        if entries[index].isFill {
          ledger.published(FillAttestation(entries + index))
        } else if entries[index].otherPlace != nil, case .checkpoint(let attestation) = batch.entries[index].payload {
          attestedThrough = max(attestedThrough, attestation.number)
          while let first = pending.first, first.number <= attestedThrough { pending.removeFirst() }
        }
      }
    }
  }

  /// Another log is the own one from here on; what the last one attested may be void.
  /// - Parameters:
  ///   - newest: the newest checkpoint that members attest.
  ///   - attestedThrough: what the own log is known to attest.
  mutating func restart(_ newest: Checkpoint?, attestedThrough: UInt64 = 0) {
    self.attestedThrough = attestedThrough
    if let newest, pending.last?.number != newest.number { mustAttest(newest) }
  }

  /// The checkpoints were rebuilt: attestations that were pending are void.
  /// - Parameters:
  ///   - attested: those that members attest, oldest first.
  ///   - attestedThrough: the newest one of which the own log says what is so.
  mutating func restart(_ attested: some Sequence<Checkpoint>, attestedThrough: UInt64) {
    pending.removeAll()
    self.attestedThrough = attestedThrough
    for checkpoint in attested { mustAttest(checkpoint) }
  }

  mutating func wrote(nowMicroseconds: UInt64) { restsUntilMicroseconds = nowMicroseconds + Self.restMicroseconds }

  /// Whether a client's batch has taken attestations along in the last half round, and orders still flow. The next one
  /// will probably do so, too.
  func maySkipTurn(among members: Int, _ now: LogicalTime) -> Bool {
    guard let newest = pending.last, newest.number + 1 >= now.wallMilliseconds / 1_000 else { return false }
    let round = min(Self.turnMilliseconds * UInt64(members), Self.roundMillisecondsMax)
    return now.monotonicMicroseconds < restsUntilMicroseconds + round * 1_000 / 2
  }

  /// Whether it is this member's turn to write a batch that nobody waits for.
  static func isTurn(of index: Int, among members: Int, wallMilliseconds: UInt64) -> Bool {
    let turn = max(1, min(turnMilliseconds, roundMillisecondsMax / UInt64(members)))
    return wallMilliseconds / turn % UInt64(members) == UInt64(index)
  }
}

/// Publishing attestations and fills.
extension Replica {
  /// Whether this node publishes the fills whose takers are of `origin`: its own; and those of an origin that is no
  /// writer, if it is the first of the writers.
  func isPublisher(of origin: OriginIndex) -> Bool {
    if view.isWriter(origin) { return origin == me }
    return view.writers.first == me
  }

  var tentativeRoom: Int {
    Int(clamping: UInt64(configuration.tentativeEntriesMax)) - Int(clamping: orderedLog.tentative)
  }

  /// How much this node has to publish.
  /// - Complexity: O(homes whose fills wait).
  var unpublished: Int {
    var count = audit.publisher.pending.count
    guard audit.fills.waiting > 0 else { return count }
    for origin in audit.fills.waitingHomes {
      let fills = audit.fills.unpublished(origin)
      if fills > 0, isPublisher(of: origin) { count += fills }
    }
    return count
  }

  func isTurnToPublish(inMilliseconds ahead: UInt64 = 0) -> Bool {
    guard !hasFewMembers else { return true }
    guard let me, let index = view.writers.firstIndex(of: me) else { return false }
    return Publisher.isTurn(of: index, among: view.writers.count, wallMilliseconds: now.wallMilliseconds + ahead)
      && !(audit.publisher.maySkipTurn(among: view.writers.count, now) && unpublished == audit.publisher.pending.count)
  }

  /// Puts what is due into the open batch; what does not fit waits for the next turn. It never takes more than one
  /// batch, one of its own if that is full, and one that nobody else needs only now and then.
  mutating func publish() {
    let count = unpublished
    // The next view, or one that was missed, may close this log: an entry past its base would cost an origin.
    guard count > 0, isReady, views.mayVote, !views.isWedged, !views.isBehind else { return }
    let isDue =
      count >= Publisher.restEntriesMax
      || now.monotonicMicroseconds >= audit.publisher.restsUntilMicroseconds && isTurnToPublish()
    // A home's publisher may have changed with the view, and what the last one published is known once it is final.
    guard isDue || !own.open.isEmpty, isBaseFinal else { return }
    // This many attestations get their own batch. A batch shared with clients' commands would never have room for all.
    if count >= Limits.publishedPerTurnMax, own.openCount > 0 { sealOpenBatch() }
    var left = min(Limits.publishedPerTurnMax, tentativeRoom - own.openCount)
    guard left > 0 else { return }
    if own.open.isEmpty { own.open.reserve(min(count, left)) }
    for attestation in audit.publisher.pending.prefix(left) {
      var said = seam(.attestation, attestation, with: me as Any)
      if health.damage.liesNext { said.bookHash.word0 ^= 1 << 60 }
      guard write({ $0.append(Entry(stamp: $1, payload: .checkpoint(said))) }) else { return }
      health.damage.liesNext = false
      left -= 1
    }
    for origin in audit.fills.waitingHomes where left > 0 {
      guard audit.fills.unpublished(origin) > 0, isPublisher(of: origin) else { continue }
      for fill in audit.fills.unpublished(origin, atMost: left) {
        guard write({ $0.append(fill, stamp: $1) }) else { return }
        left -= 1
      }
    }
  }

  /// Puts one entry into the open batch.
  /// - Returns: false if it does not fit.
  @inline(__always) private mutating func write(_ append: (inout BatchBuilder, Stamp) -> Void) -> Bool {
    let stamp = clock.proposal()
    guard own.open.canTake(stamp: stamp) else { return false }
    clock.merge(stamp)
    append(&own.open, stamp)
    audit.publisher.wrote(nowMicroseconds: now.monotonicMicroseconds)
    return true
  }

  mutating func notePublished(_ batch: Batch) {
    if batch.entries.attestations > 0 { audit.publisher.published(batch, &audit.fills) }
  }
}
