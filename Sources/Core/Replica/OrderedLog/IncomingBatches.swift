import EventLog
import Gossip
import Membership
import Primitives

/// The batches that peers delivered in this turn. Their signatures are verified when the turn ends.
struct IncomingBatches: Sendable {
  /// The batches that one log received in this event-loop iteration, and the sender of the newest batch. It also holds
  /// the log's previous end, so that the batches can be removed if a signature is bad.
  struct Delivery: Sendable {
    var origin: OriginIndex
    var headBefore: Head
    var stampBefore: Stamp
    var source: BatchSource
    var batches: [Batch]

    /// The sending peer if it is also the author of these batches. Nil if it only relayed them.
    var author: PeerIndex? { source.origin == origin ? source.peer : nil }
  }

  private(set) var deliveries: [Delivery] = []
  var duplicates: UInt64 = 0
  var spare = Spare<Delivery>()

  mutating func add(_ batch: Batch, after head: Head, _ stamp: Stamp, from source: BatchSource) {
    if let position = deliveries.firstIndex(where: { $0.origin == batch.origin }) {
      deliveries[position].batches.append(batch)
      deliveries[position].source = source
    } else {
      deliveries.append(
        Delivery(origin: batch.origin, headBefore: head, stampBefore: stamp, source: source, batches: [batch]))
    }
  }

  mutating func drainDeliveries() -> [Delivery] { deliveries.isEmpty ? [] : exchange(&deliveries, with: spare.take()) }
}

/// The receive path for batches: decodes them, verifies them, and appends them to their origin's log.
extension Replica {
  mutating func receive(_ sealed: SealedBatch, from peer: PeerIndex) {
    let header: BatchHeader
    do throws(CodecError) {
      header = try BatchHeader(canonicalBytes: sealed.bytes)
    } catch {
      return refuseBatch(nil, from: peer, error)
    }
    let origin = header.origin
    guard orderedLog.isKnown(origin) else { return }
    if takeForRepair(sealed, header) { return }
    if header.firstSequence <= orderedLog[origin].held.sequence { compare(sealed, header, from: peer) }
    if origin == me, !receiveOwn(sealed, header, from: peer) { return }
    // Ignore the batch if a view change has ended its author's log at an earlier entry.
    if let end = orderedLog[origin].end, header.lastSequence > end { return }
    let held = orderedLog[origin].held.sequence
    if header.lastSequence <= held {
      incoming.duplicates += 1
      return gossip.receiveDuplicate(origin, through: header.lastSequence, from: peer)
    }
    // One view change may have truncated this log and another reopened it, both in this event-loop iteration. The
    // truncation is not on disk yet, and would remove this batch too. So ignore the batch; it is requested again later.
    guard !commits.truncations.contains(origin), takesForked(header) else { return }
    let source = BatchSource(peer: peer, origin: peers.origin(of: peer))
    if header.firstSequence > held + 1 {
      orderedLog[origin].bufferOrphan(sealed, first: header.firstSequence, last: header.lastSequence, from: source)
      // A node forwards a batch only once it holds all earlier ones, so the gap can be requested from the sender.
      let range = LogRange(origin: origin, from: header.firstSequence, through: header.lastSequence)
      return gossip.offered([range], by: peer)
    }
    guard header.firstSequence == held + 1 else { return noticeFork(origin, header.lastSequence, from: peer) }
    guard extend(origin, with: sealed, from: source) else { return }
    while let orphan = orderedLog[origin].popOrphan() {
      guard extend(origin, with: orphan.batch, from: orphan.source) else { return }
    }
  }

  /// Decodes a batch that directly follows an origin's log, and appends it provisionally. `accept` verifies its
  /// signature at the end of this event-loop iteration. Returns false if the batch is invalid.
  private mutating func extend(_ origin: OriginIndex, with sealed: SealedBatch, from source: BatchSource) -> Bool {
    // Read single fields only. Holding a copy of the log would make the append below copy all its batches
    // (copy-on-write).
    let held = orderedLog[origin].held
    let heldStamp = orderedLog[origin].heldStamp
    let batch: Batch
    do throws(CodecError) {
      batch = try Batch.decode(sealed, previous: held.hash, sha)
      guard batch.firstStamp > heldStamp else { throw .invalid(field: "batch stamp (not after the log's last)") }
      guard batch.firstStamp > max(orderedLog.finalKey.stamp, audit.checkpoints.closedThrough) else {
        throw .invalid(field: "batch stamp (below what its author promised)")
      }
    } catch {
      if case .unknown = error, isSigned(sealed, origin: origin, previous: held.hash) {
        halt("origin \(origin) writes what this version cannot read (\(error)): upgrade this node")
      }
      refuseBatch(origin, from: source.peer, error)
      return false
    }
    incoming.add(batch, after: held, heldStamp, from: source)
    orderedLog.append(batch)
    return true
  }

  private mutating func refuseBatch(_ origin: OriginIndex?, from peer: PeerIndex, _ error: CodecError) {
    notify(.badBatch(origin: origin, from: peer, error))
    effects.append(.disconnect(peer, reason: "malformed batch: \(error)"))
  }

  /// Whether the origin really signed this batch. Works on the raw bytes, for a batch whose entries this node cannot
  /// decode.
  func isSigned(_ sealed: SealedBatch, origin: OriginIndex, previous: Hash256) -> Bool {
    guard let header = try? BatchHeader(canonicalBytes: sealed.bytes) else { return false }
    let head = Head(sequence: header.lastSequence, hash: HashChain.link(previous: previous, bytes: sealed.bytes, sha))
    return isValid(sealed.signature, view: sealed.view, origin: origin, head: head)
  }

  func isValid(_ signature: Signature, view: UInt64, origin: OriginIndex, head: Head) -> Bool {
    guard let author = register[origin] else { return false }
    let message = HashChain.signedHead(cluster: configuration.cluster, origin: author.origin, view: view, head: head)
    return signatures.isValid(signature, of: message, by: author.publicKey)
  }

  /// Verifies the batches that arrived in this event-loop iteration, then queues the valid ones to be stored and
  /// offered to peers.
  ///
  /// A log is a hash chain, so the signature of its newest batch covers all earlier batches. One signature check per
  /// log and iteration is therefore enough. No batch is stored, acked, applied or forwarded before this check.
  mutating func accept(_ deliveries: [IncomingBatches.Delivery], _ actions: inout [GossipAction]) {
    for delivery in deliveries {
      var batches = delivery.batches
      if !isSigned(batches[batches.count - 1]) {
        // The author may have signed two conflicting logs (a fork), and batches of both may have arrived together. Keep
        // the batches before the first bad signature.
        batches.removeSubrange((batches.firstIndex { !isSigned($0) } ?? 0)...)
        let last = batches.last
        orderedLog[delivery.origin].truncate(
          to: last?.head ?? delivery.headBefore, stamp: last?.lastStamp ?? delivery.stampBefore)
        // If the author forked its log, the rejected batches may belong to the other branch. If the members have agreed
        // on that branch in a view change, discard the branch that this node holds.
        if batches.isEmpty, awaitsMore(of: delivery.origin), dropBranch(of: delivery.origin) { continue }
        if !searchFork(of: delivery.origin, with: delivery.source.peer, isOnProbation: true) {
          refuse(delivery.source.peer, badSignatureOf: delivery.origin, reason: "batch with a bad signature")
        }
      }
      for batch in batches {
        append(batch)
        arrivals.recordArrival(batch, from: delivery.source.origin, clock.ownMilliseconds)
        gossip.offer(batch, from: delivery.source.peer, &actions)
      }
    }
  }

  func isSigned(_ batch: Batch) -> Bool {
    isValid(batch.signature, view: batch.view, origin: batch.origin, head: batch.head)
  }

  /// Releases received entries for execution, except those whose timestamps are too far in the future (quarantined). If
  /// a released entry sorts before entries that are already applied, rolls those entries back.
  mutating func makeEntriesVisible() {
    var lowest: OrderKey?
    for index in orderedLog.live {
      let origin = OriginIndex(UInt32(index))
      let before = orderedLog[origin].visible
      // Never hold back this node's own entries as being from the future, even if its clock has jumped back since it
      // wrote them.
      let newest = orderedLog[origin].makeVisible(nowMilliseconds: origin == me ? .max : now.wallMilliseconds)
      updateQuarantine(origin)
      guard let newest else { continue }
      // An entry with a timestamp far in the future is normally held back, but not if a view change has agreed to keep
      // it. Such a timestamp must not advance the local clock.
      if origin == me || !clock.isTooFarAhead(newest) { clock.merge(newest) }
      acknowledge(origin)
      if before == orderedLog[origin].applied, let key = orderedLog[origin].nextKey {
        lowest = min(lowest ?? key, key)
      }
    }
    if let lowest { rollBack(below: lowest) }
  }

  // MARK: Quarantine

  /// Records whether an origin's entries are being held back (quarantined) because their timestamps are too far in the
  /// future. Notifies the operator when such an episode begins.
  mutating func updateQuarantine(_ origin: OriginIndex) {
    guard orderedLog[origin].hasQuarantined else {
      if orderedLog[origin].quarantine.sinceMicroseconds != nil { orderedLog[origin].quarantine.clear() }
      return
    }
    guard orderedLog[origin].quarantine.recordWaiting(nowMicroseconds: now.monotonicMicroseconds) else { return }
    let stamp = orderedLog[origin].heldStamp.milliseconds
    notify(
      .quarantined(
        origin: origin, through: orderedLog[origin].held.sequence,
        aheadMilliseconds: stamp &- min(now.wallMilliseconds, stamp)))
  }

  /// The members whose timestamps have been too far ahead for so long that this node proposes to drop them.
  ///
  /// Returns no member if the local clock is probably the wrong one: when at least half of the members appear to be
  /// ahead, or when peers have had to correct the local clock. Also returns no member if this node's own latest
  /// timestamp is too far ahead of the current time, which means that most clocks have jumped back. A member of higher
  /// `rank` waits longer, so that usually only one member makes the proposal.
  func membersTooFarAhead(rank: Int) -> [OriginIndex] {
    let micros = now.monotonicMicroseconds
    let timeout = Quarantine.timeoutMicroseconds + UInt64(rank) * Self.proposalStaggerMicroseconds
    let ahead = view.members.filter { orderedLog[$0].quarantine.hasLasted(timeout, nowMicroseconds: micros) }
    let waiting = view.members.count { orderedLog[$0].quarantine.sinceMicroseconds != nil }
    guard !ahead.isEmpty, 2 * waiting < view.members.count, clock.ownMilliseconds == now.wallMilliseconds,
      !clock.isTooFarAhead(clock.last)
    else { return [] }
    return ahead
  }
}

/// Tracks how long an origin's batches have been held back because their timestamps are too far ahead of the local
/// time.
struct Quarantine: Sendable {
  /// Batches with timestamps too far in the future are held back, and each episode of this is reported only once. An
  /// episode ends when no batch has been held back for this long.
  static let episodeMicroseconds: UInt64 = 10_000_000
  /// The minimum time for which a member's batches must be held back for their future timestamps before this node
  /// proposes to drop that member. `membersTooFarAhead` has the other conditions.
  static let timeoutMicroseconds: UInt64 = 1_000_000

  /// Since when batches with future timestamps have been held back without interruption. Nil while no batch is held
  /// back.
  private(set) var sinceMicroseconds: UInt64?
  private var lastMicroseconds: UInt64?

  /// Records that batches are being held back now, because their timestamps are too far in the future.
  /// - Returns: whether this starts a new episode, which means that no batch was held back in the last
  ///   `episodeMicroseconds`.
  mutating func recordWaiting(nowMicroseconds now: UInt64) -> Bool {
    let isNew = lastMicroseconds.map { now >= $0 + Self.episodeMicroseconds } ?? true
    sinceMicroseconds = sinceMicroseconds ?? now
    lastMicroseconds = now
    return isNew
  }

  mutating func clear() { sinceMicroseconds = nil }

  func hasLasted(_ span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    sinceMicroseconds.map { now >= $0 + span } ?? false
  }
}
