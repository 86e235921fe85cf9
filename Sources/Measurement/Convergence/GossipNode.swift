import EventLog
import Gossip
import Measuring
import Membership
import Primitives

/// A decoding cache for batches, shared by the simulated nodes of one process. The same bytes after the same chain hash
/// are the same batch, so each batch is decoded once.
///
/// A process with only one node needs no cache, and passes `remembers: false`.
public final class BatchReader {
  private let sha = SHA256()
  private let remembers: Bool
  /// By origin and first sequence.
  private var known: [Dot: (previous: Hash256, batch: Batch)] = [:]

  public init(remembers: Bool) { self.remembers = remembers }

  /// - Throws: `CodecError` for bytes that are no batch.
  func batch(_ sealed: SealedBatch, after previous: Hash256) throws(CodecError) -> Batch {
    guard remembers else { return try Batch.decode(sealed, previous: previous, sha) }
    let header = try BatchHeader(canonicalBytes: sealed.bytes)
    let dot = Dot(origin: header.origin, sequence: header.firstSequence)
    if let old = known[dot], old.previous == previous, old.batch.bytes == sealed.bytes { return old.batch }
    let batch = try Batch.decode(sealed, previous: previous, sha)
    known[dot] = (previous, batch)
    return batch
  }

  func hash(_ vector: VersionVector) -> Hash256 { vector.hash(sha) }
}

/// A `GossipNode`'s copy of one origin's log. The whole log stays in memory.
struct NodeLog {
  private(set) var held: Head
  private(set) var heldStamp = Stamp.zero
  private(set) var batches: [Batch] = []
  /// Batches that wait for an earlier one, by first sequence; bounded.
  private var orphans: [(first: UInt64, last: UInt64, batch: SealedBatch, source: PeerIndex)] = []

  init(chainStart: Hash256) { held = Head(sequence: 0, hash: chainStart) }

  mutating func append(_ batch: Batch) {
    precondition(batch.firstSequence == held.sequence + 1 && batch.firstStamp > heldStamp)
    batches.append(batch)
    held = Head(sequence: batch.lastSequence, hash: batch.hash)
    heldStamp = batch.lastStamp
  }

  mutating func keepOrphan(_ batch: SealedBatch, first: UInt64, last: UInt64, from source: PeerIndex) {
    let index = orphans.firstIndex { $0.first >= first } ?? orphans.count
    let isKnown = index < orphans.count && orphans[index].first == first
    if !isKnown { orphans.insert((first, last, batch, source), at: index) }
    if orphans.count > Limits.orphanBatchesPerOriginMax { orphans.removeLast() }
  }

  mutating func takeOrphan() -> (batch: SealedBatch, source: PeerIndex)? {
    while let first = orphans.first, first.last <= held.sequence { orphans.removeFirst() }
    guard let first = orphans.first, first.first == held.sequence + 1 else { return nil }
    orphans.removeFirst()
    return (first.batch, first.source)
  }

  /// The batches that cover `range`, limited to `bytesMax` bytes, but at least one batch.
  func batches(_ range: LogRange, bytesMax: Int) -> ArraySlice<Batch> {
    let low = batches.partitionPoint { $0.lastSequence >= range.from }
    var end = low
    var bytes = 0
    while end < batches.count, batches[end].firstSequence <= range.through {
      bytes += batches[end].bytes.count
      if end > low, bytes > bytesMax { break }
      end += 1
    }
    return batches[low..<end]
  }
}

/// A node that runs only the gossip protocol. It has real logs and batches, but no order book, disk, signatures,
/// heartbeats or views.
///
/// It handles batches, announcements, requests, digests and vectors as `Replica` does, and treats everything that it
/// holds as durable. The caller passes the time in, and sends the messages that are returned.
public struct GossipNode {
  public private(set) var gossip: Gossip
  public let me: OriginIndex?
  private var logs: [NodeLog]
  private let reader: BatchReader
  private var lastStamp = Stamp.zero
  /// Batches taken in since the last `takeAccepted`, own ones included, in order.
  private var accepted: [Batch] = []

  private static let noSignature = Signature(bytes: Array(repeating: 0, count: Signature.byteCount))!

  /// - Parameters:
  ///   - me: the member that it is; nil for a node that only follows.
  ///   - chainStarts: of every origin's log.
  public init(
    me: OriginIndex?, view: View, chainStarts: [Hash256], configuration: GossipConfiguration, seed: UInt64,
    reader: BatchReader
  ) {
    self.me = me
    self.reader = reader
    gossip = Gossip(me: me, view: view, origins: chainStarts.count, configuration: configuration, seed: seed)
    logs = chainStarts.map(NodeLog.init)
  }

  public var vector: VersionVector { VersionVector(logs.map(\.held.sequence)) }
  public func held(_ origin: OriginIndex) -> UInt64 { logs[origin.int].held.sequence }

  public mutating func linkUp(_ peer: PeerIndex, isMember: Bool) {
    gossip.linkUp(peer, isMember: isMember)
  }

  /// The batches accepted since the last call.
  public mutating func takeAccepted() -> [Batch] { exchange(&accepted, with: []) }

  // MARK: Writing

  /// Writes one batch to the own log and offers it.
  /// - Precondition: it is a member, and the payloads fit a batch.
  /// - Returns: the batch.
  @discardableResult
  package mutating func publish(
    _ payloads: [Payload], wallMilliseconds: UInt64, nowMicroseconds now: UInt64, _ actions: inout [GossipAction]
  ) -> Batch {
    guard let me else { preconditionFailure("only members write") }
    var builder = BatchBuilder(origin: me, firstSequence: logs[me.int].held.sequence + 1)
    var stamp = max(Stamp(milliseconds: wallMilliseconds), Stamp(lastStamp.value + 1))
    for payload in payloads {
      builder.append(Entry(stamp: stamp, payload: payload))
      stamp = Stamp(stamp.value + 1)
    }
    let bytes = builder.canonicalBytes()
    let sealed = SealedBatch(bytes: bytes, view: gossip.view.number, signature: Self.noSignature)
    guard let batch = try? reader.batch(sealed, after: logs[me.int].held.hash) else {
      preconditionFailure("a batch that was built can be read")
    }
    lastStamp = batch.lastStamp
    logs[me.int].append(batch)
    accepted.append(batch)
    gossip.offer(batch, from: nil, &actions)
    endTurn(now, &actions)
    return batch
  }

  // MARK: Messages

  /// Takes one message. Drops it if it is malformed or does not fit.
  public mutating func receive(
    _ message: PeerMessage, from peer: PeerIndex, nowMicroseconds now: UInt64, _ actions: inout [GossipAction]
  ) {
    guard gossip.isConnected(peer) else { return }
    switch message {
    case .batch(let sealed): receive(sealed, from: peer, &actions)
    case .announce(let announcement): gossip.receive(announcement, from: peer)
    case .request(let range):
      guard range.origin.int < logs.count else { return }
      var answers: [GossipAction] = []
      gossip.receiveRequest(range, from: peer, held: held(range.origin), &answers)
      for answer in answers { serve(answer, &actions) }
    case .digest(let digest):
      if digest.appliedHash == reader.hash(vector) {
        if !digest.isAnswer { actions.append(.send(to: peer, .digest(self.digest(isAnswer: true)))) }
      } else if !digest.isAnswer {
        actions.append(.send(to: peer, .vector(vector)))
      }
    case .vector(let vector): gossip.receiveVector(vector, from: peer)
    case .served(let origin, let through):
      guard origin.int < logs.count else { return }
      gossip.receiveServed(origin, through: through, from: peer)
    case .prune(let origins): gossip.receivePrune(origins, from: peer)
    case .graft(let origins): gossip.receiveGraft(origins, from: peer)
    case .release: gossip.receiveRelease(from: peer)
    case .heartbeat, .tally, .addresses, .detector, .view, .word, .snapshot, .proof, .version, .recall, .offer,
      .voids,
      .logs, .archive:
      return
    }
    endTurn(now, &actions)
  }

  private mutating func receive(_ sealed: SealedBatch, from peer: PeerIndex, _ actions: inout [GossipAction]) {
    guard let header = try? BatchHeader(canonicalBytes: sealed.bytes), header.origin.int < logs.count else { return }
    let origin = header.origin
    guard header.lastSequence > held(origin), origin != me else {
      gossip.receiveDuplicate(origin, through: header.lastSequence, from: peer)
      return
    }
    guard header.firstSequence <= held(origin) + 1 else {
      logs[origin.int].keepOrphan(sealed, first: header.firstSequence, last: header.lastSequence, from: peer)
      gossip.offered([LogRange(origin: origin, from: header.firstSequence, through: header.lastSequence)], by: peer)
      return
    }
    guard extend(origin, sealed, from: peer, &actions) else { return }
    while let orphan = logs[origin.int].takeOrphan() {
      guard extend(origin, orphan.batch, from: orphan.source, &actions) else { return }
    }
  }

  private mutating func extend(
    _ origin: OriginIndex, _ sealed: SealedBatch, from peer: PeerIndex, _ actions: inout [GossipAction]
  ) -> Bool {
    let held = logs[origin.int].held
    guard let batch = try? reader.batch(sealed, after: held.hash), batch.firstSequence == held.sequence + 1,
      batch.firstStamp > logs[origin.int].heldStamp
    else { return false }
    logs[origin.int].append(batch)
    accepted.append(batch)
    gossip.offer(batch, from: peer, &actions)
    return true
  }

  private func serve(_ action: GossipAction, _ actions: inout [GossipAction]) {
    guard case .serve(let peer, let range) = action else { return actions.append(action) }
    var through = range.from - 1
    for batch in logs[range.origin.int].batches(range, bytesMax: Limits.deltaBytesPerRoundMax) {
      actions.append(.send(to: peer, .batch(batch.sealed)))
      through = batch.lastSequence
    }
    actions.append(.send(to: peer, .served(origin: range.origin, through: through)))
  }

  private func digest(isAnswer: Bool) -> Digest {
    Digest(
      view: gossip.view.number, finalStamp: .zero, appliedHash: reader.hash(vector), bookHash: nil,
      isAnswer: isAnswer)
  }

  // MARK: Timers

  private mutating func endTurn(_ now: UInt64, _ actions: inout [GossipAction]) {
    gossip.repair(nowMicroseconds: now, held: { [logs] in logs[$0.int].held.sequence }, &actions)
    gossip.flush(nowMicroseconds: now, &actions)
  }

  /// Runs the timers that are due: requests, announcements, a round's digest.
  public mutating func tick(nowMicroseconds now: UInt64, _ actions: inout [GossipAction]) {
    endTurn(now, &actions)
    if let peer = gossip.roundPeer(nowMicroseconds: now) {
      actions.append(.send(to: peer, .digest(digest(isAnswer: false))))
    }
  }
}
