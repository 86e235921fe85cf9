import EventLog
import Gossip
import Primitives

/// The batches of this node's own log: sealed, signed, and handed to the disk and the peers.
extension Replica {
  /// Makes sure that the next entries get into one batch. A log is cut only between batches, so a group is void as
  /// a whole or not at all.
  mutating func makeRoom(forEntries count: Int) {
    let first = clock.proposal()
    let last = Stamp(first.value + UInt64(count) - 1)
    // A batch lies within one second.
    if last.second != first.second { clock.merge(last) }
    if !own.open.canTake(stamp: last, count: count) { sealOpenBatch() }
  }

  /// Hashes and signs the open batch; it is appended and offered when the turn ends.
  mutating func sealOpenBatch() {
    guard !own.open.isEmpty, let me else { return }
    let bytes = seam(.batchBytes, own.open.canonicalBytes(), with: own.open)
    let hash = HashChain.link(previous: orderedLog[me].held.hash, bytes: bytes, sha)
    let head = Head(sequence: own.open.nextSequence - 1, hash: hash)
    let batch = Batch(
      origin: me, firstSequence: own.open.firstSequence, entries: own.open.entries, bytes: bytes, hash: hash,
      view: view.number, signature: sign(head, as: me, view: view.number))
    orderedLog.append(batch)
    own.sealed.append(batch)
    notePublished(batch)
    own.open.beginNext()
    own.openCount = 0
  }

  func sign(_ head: Head, as me: OriginIndex, view: UInt64) -> Signature {
    signatures.sign(
      HashChain.signedHead(
        cluster: configuration.cluster, origin: register.origins[me.int].origin, view: view, head: head))
  }

  /// Own batches leave this node at once if its term allows that, else once their commit is durable.
  mutating func storeOwnBatches() {
    let sealed = own.drainSealed()
    var actions = spareActions.take()
    for batch in sealed {
      append(batch)
      arrivals.recordArrival(batch, from: nil, clock.ownMilliseconds)
      writers.limp.noteOwnBatch(through: batch.lastSequence, nowMicroseconds: now.monotonicMicroseconds)
      gossip.offer(batch, from: nil, &actions)
      if equivocations.equivocatesNext { equivocate(with: batch, &actions) }
    }
    emit(&actions, after: maySendAhead(sealed) ? 0 : commits.next)
  }

  /// Writes the batches sealed in this turn before this node's log ends, without offering them to peers.
  mutating func storeSealed() { for batch in own.drainSealed() { append(batch) } }
}
