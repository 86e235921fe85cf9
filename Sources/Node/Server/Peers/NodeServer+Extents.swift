import EventLog
import Gossip
import NIOCore
import Primitives
import Replica
import Transport
import Wire

extension NodeServer {
  /// MUST directly follow the peer's version, so that it precedes the answers to the peer's other messages.
  func sendExtent(to peer: PeerIndex) {
    guard mayTestify, let link = links[peer], let extent = runtime.replica.finalExtent else { return }
    // Earlier versions end a link at a frame that they do not know. A peer's extent may precede its version.
    guard runtime.replica.rules(of: peer) ?? .first >= .shares || parted.contains(link) else { return }
    link.write(type: PartedPeers.frameType, body: extent.bytes)
    link.flush()
  }

  /// Called every second.
  func repeatExtent(at now: NIODeadline) {
    for peer in parted.dueRepeats(among: runtime.replica.connectedPeers, at: now) { sendExtent(to: peer) }
  }

  func receiveExtent(_ frame: Frame, from peer: PeerIndex, over link: Connection) throws(CodecError) {
    let theirs = try frame.decode(FinalExtent.init(from:))
    guard let key = link.established?.publicKey, let origin = runtime.replica.origin(of: peer) else { return }
    parted.remove(key)
    compare(PartedPeers.Testimony(key: key, boot: link.tag, origin: origin, extent: theirs), isFresh: true)
  }

  /// Called in every turn, before reads are answered.
  func compareWaitingExtents() {
    guard parted.hasWaiting(through: runtime.replica.finalThrough) else { return }
    for testimony in parted.takeWaiting() { compare(testimony, isFresh: false) }
  }

  /// Whether a later entry has the sequence of one that is final there. The extents alone miss that if both histories
  /// have entries in the last second of the other one.
  private func hasReusedSequence(of theirs: FinalExtent) -> Bool {
    let end = max(theirs.newest, theirs.through)
    // A peer that is only a moment behind has missed no restart.
    guard theirs.newest > .zero, runtime.replica.newestFinalStamp.milliseconds > end.milliseconds + 100 else {
      return false
    }
    return theirs.logs.ends.contains { runtime.replica.isFinal($0) && storedStamp(of: $0) ?? .zero > end }
  }

  private func storedStamp(of dot: Dot) -> Stamp? {
    guard dot.sequence > disk.base(of: dot.origin)?.head.sequence ?? 0 else { return nil }
    let range = LogRange(origin: dot.origin, from: dot.sequence, through: dot.sequence)
    guard
      let sealed = disk.soundBatches(range, chainStart: runtime.replica.chainStart(of: dot.origin), bytesMax: 1)
        .first,
      let batch = try? Batch.decode(sealed, previous: .zero, SHA256()), batch.firstSequence <= dot.sequence
    else { return nil }
    return batch.entries.dropFirst(Int(dot.sequence - batch.firstSequence)).first?.stamp
  }

  private func compare(_ testimony: PartedPeers.Testimony, isFresh: Bool) {
    guard let own = runtime.replica.finalExtent else { return parted.wait(with: testimony) }
    let theirs = testimony.extent
    if own.through < theirs.newest { parted.wait(with: testimony) }
    // An extent leaves out retired logs.
    let isCutOff = theirs.logs.ends.contains { runtime.replica.end(ofSealed: $0.origin) ?? .max < $0.sequence }
    let isLacking = own.omits(theirs) || own.through >= theirs.newest && (isCutOff || hasReusedSequence(of: theirs))
    let wasSetBack = isFresh && theirs.omits(own)
    guard wasSetBack || isLacking else { return }
    let isFirst = parted.add(testimony.key, boot: testimony.boot, wasSetBack: wasSetBack, at: .now())
    let other = runtime.replica.registered(testimony.origin)?.name ?? "a member"
    if wasSetBack {
      logger.error("\(other) has continued from an older copy, without entries that are final here; it is ignored")
    }
    if isLacking {
      logger.error(
        """
        \(other) has final entries that this node's history lacks, and is ignored. Once withdrawals are reconciled, \
        it can rejoin with an empty directory
        """)
      lockPayouts(for: own.incident(shownBy: theirs, of: testimony.origin))
    }
    for (peer, link) in links.all where isFirst || link.established?.publicKey == testimony.key {
      sendExtent(to: peer)
    }
    watchForLostDisks(at: .now())
  }
}
