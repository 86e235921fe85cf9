import EventLog
import Gossip
import Membership
import Primitives

/// Batches received from other logs, which are examined when the turn ends.
struct IncomingBatches: Sendable {
  /// A log that grew in this turn: its state before, and who sent the newest batch.
  struct Growth: Sendable {
    var origin: OriginIndex
    var headBefore: Head
    var stampBefore: Stamp
    var source: BatchSource
    var batches: [Batch]

    /// The peer, if it has sent batches of its own.
    var author: PeerIndex? { source.origin == origin ? source.peer : nil }
  }

  private(set) var grown: [Growth] = []
  var duplicates: UInt64 = 0
  var spare = Spare<Growth>()

  mutating func take(_ batch: Batch, after head: Head, _ stamp: Stamp, from source: BatchSource) {
    if let place = grown.firstIndex(where: { $0.origin == batch.origin }) {
      grown[place].batches.append(batch)
      grown[place].source = source
    } else {
      grown.append(
        Growth(origin: batch.origin, headBefore: head, stampBefore: stamp, source: source, batches: [batch]))
    }
  }

  mutating func takeGrown() -> [Growth] { grown.isEmpty ? [] : exchange(&grown, with: spare.take()) }
}

/// Batches of other origins, from the link that brought them into the log.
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
    // Void: its author was sealed before it wrote this.
    if let end = orderedLog[origin].end, header.lastSequence > end { return }
    let held = orderedLog[origin].held.sequence
    if header.lastSequence <= held {
      incoming.duplicates += 1
      return gossip.receiveDuplicate(origin, through: header.lastSequence, from: peer)
    }
    // A later view may have reopened the log in the turn that cut it. That commit would cut this batch off again, so
    // repair fetches it afterwards.
    guard !commits.cuts.contains(origin), takesForked(header) else { return }
    let source = BatchSource(peer: peer, origin: peers.origin(of: peer))
    if header.firstSequence > held + 1 {
      orderedLog[origin].keepOrphan(sealed, first: header.firstSequence, last: header.lastSequence, from: source)
      // The sender has everything before it, too.
      let range = LogRange(origin: origin, from: header.firstSequence, through: header.lastSequence)
      return gossip.offered([range], by: peer)
    }
    guard header.firstSequence == held + 1 else { return noticeFork(origin, header.lastSequence, from: peer) }
    guard extend(origin, with: sealed, from: source) else { return }
    while let orphan = orderedLog[origin].takeOrphan() {
      guard extend(origin, with: orphan.batch, from: orphan.source) else { return }
    }
  }

  /// Decodes a batch that continues an origin's log, and adds it until the end of the turn.
  private mutating func extend(_ origin: OriginIndex, with sealed: SealedBatch, from source: BatchSource) -> Bool {
    // Only values are read here: a copy of the log would make the append below copy its batches.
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
    incoming.take(batch, after: held, heldStamp, from: source)
    orderedLog.append(batch)
    return true
  }

  private mutating func refuseBatch(_ origin: OriginIndex?, from peer: PeerIndex, _ error: CodecError) {
    notify(.badBatch(origin: origin, from: peer, error))
    effects.append(.disconnect(peer, reason: "malformed batch: \(error)"))
  }

  /// Whether the author has signed bytes that cannot be decoded here.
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

  /// End of a turn: the newest signature of an origin speaks for the whole chain before it, so one check an origin and
  /// turn is enough. Nothing is stored, acked, applied or passed on without it.
  mutating func accept(_ grown: [IncomingBatches.Growth], _ actions: inout [GossipAction]) {
    for growth in grown {
      var batches = growth.batches
      if !isSigned(batches[batches.count - 1]) {
        // Batches from two logs of one author may have arrived in one turn.
        batches.removeSubrange((batches.firstIndex { !isSigned($0) } ?? 0)...)
        let last = batches.last
        orderedLog[growth.origin].truncate(
          to: last?.head ?? growth.headBefore, stamp: last?.lastStamp ?? growth.stampBefore)
        // The next batches may continue a different branch of this author's log. If a view rests on that branch, drop
        // the one held here.
        if batches.isEmpty, awaitsMore(of: growth.origin), dropBranch(of: growth.origin) { continue }
        if !searchFork(of: growth.origin, with: growth.source.peer, isOnProbation: true) {
          refuse(growth.source.peer, badSignatureOf: growth.origin, reason: "batch with a bad signature")
        }
      }
      for batch in batches {
        append(batch)
        arrivals.note(batch, from: growth.source.origin, clock.ownMilliseconds)
        gossip.offer(batch, from: growth.source.peer, &actions)
      }
    }
  }

  func isSigned(_ batch: Batch) -> Bool {
    isValid(batch.signature, view: batch.view, origin: batch.origin, head: batch.head)
  }

  /// Makes the entries visible that are not quarantined, and rolls back those that they overtake.
  mutating func reveal() {
    var lowest: OrderKey?
    for index in orderedLog.live {
      let origin = OriginIndex(UInt32(index))
      let before = orderedLog[origin].visible
      // This node's own stamps are believed here even when its clock has jumped back since.
      let newest = orderedLog[origin].reveal(nowMilliseconds: origin == me ? .max : now.wallMilliseconds)
      watchQuarantine(origin)
      guard let newest else { continue }
      // A stamp that is believed only because a view rests on it must not pull this clock ahead.
      if origin == me || !clock.isTooFarAhead(newest) { clock.merge(newest) }
      acknowledge(origin)
      if before == orderedLog[origin].applied, let key = orderedLog[origin].nextKey {
        lowest = min(lowest ?? key, key)
      }
    }
    if let lowest { rollBack(below: lowest) }
  }

  // MARK: Quarantine

  /// Something of an origin has become visible, or nothing has: does anything of it wait for its time?
  mutating func watchQuarantine(_ origin: OriginIndex) {
    guard orderedLog[origin].hasQuarantined else {
      if orderedLog[origin].quarantine.sinceMicroseconds != nil { orderedLog[origin].quarantine.isOver() }
      return
    }
    guard orderedLog[origin].quarantine.waits(nowMicroseconds: now.monotonicMicroseconds) else { return }
    let stamp = orderedLog[origin].heldStamp.milliseconds
    notify(
      .quarantined(
        origin: origin, through: orderedLog[origin].held.sequence,
        aheadMilliseconds: stamp &- min(now.wallMilliseconds, stamp)))
  }

  /// Members whose stamps have been too far ahead for so long that they are proposed for sealing.
  ///
  /// Never when half of the others look so, or when others have to correct this node's clock: then it is this clock
  /// that is wrong. Nor when what this node has followed so far would not be believed either: then most clocks have
  /// gone back. A member proposes the later the higher its rank, so mostly one does.
  func unbelieved(rank: Int) -> [OriginIndex] {
    let micros = now.monotonicMicroseconds
    let patience = Quarantine.patienceMicroseconds + UInt64(rank) * Self.proposalStaggerMicroseconds
    let ahead = view.members.filter { orderedLog[$0].quarantine.hasLasted(patience, nowMicroseconds: micros) }
    let waiting = view.members.count { orderedLog[$0].quarantine.sinceMicroseconds != nil }
    guard !ahead.isEmpty, 2 * waiting < view.members.count, clock.ownMilliseconds == now.wallMilliseconds,
      !clock.isTooFarAhead(clock.last)
    else { return [] }
    return ahead
  }
}

/// Batches that one origin has stamped too far ahead of this node's time to be believed yet.
struct Quarantine: Sendable {
  /// An episode is over when nothing has waited for this long; until then it is told once.
  static let episodeMicroseconds: UInt64 = 10_000_000
  /// A member that stamps ahead for longer is proposed for sealing.
  static let patienceMicroseconds: UInt64 = 1_000_000

  /// Since when something waits without a break; nil while nothing does.
  private(set) var sinceMicroseconds: UInt64?
  private var lastMicroseconds: UInt64?

  /// - Returns: whether this begins an episode.
  mutating func waits(nowMicroseconds now: UInt64) -> Bool {
    let isNew = lastMicroseconds.map { now >= $0 + Self.episodeMicroseconds } ?? true
    sinceMicroseconds = sinceMicroseconds ?? now
    lastMicroseconds = now
    return isNew
  }

  mutating func isOver() { sinceMicroseconds = nil }

  func hasLasted(_ span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    sinceMicroseconds.map { now >= $0 + span } ?? false
  }
}
