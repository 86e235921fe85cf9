import EventLog
import Gossip
import NIOCore
import Primitives
import Replica
import Transport
import Wire

/// Compares the extent of this node's final history with that of each peer, to detect disks that were replaced by older
/// copies.
final class ExtentExchange: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let links: PeerLinks
  private let payouts: PayoutLock
  private let lostDisks: LostDisks
  private let parted = PartedPeers()

  init(_ driver: ReplicaDriver, _ disk: NodeDisk, _ links: PeerLinks, _ payouts: PayoutLock, _ lostDisks: LostDisks) {
    (self.driver, self.disk, self.links, self.payouts, self.lostDisks) = (driver, disk, links, payouts, lostDisks)
  }

  /// The peers that lack final entries of this node.
  var setBack: [PublicKey] { parted.setBack }

  /// Whether the peer's history contradicts this node's, so that its frames are ignored.
  func isParted(_ link: Connection) -> Bool { parted.contains(link) }

  /// MUST directly follow the peer's version, so that it precedes the answers to the peer's other messages.
  func send(to peer: PeerIndex) {
    guard payouts.mayTestify, let link = links[peer], let extent = replica.finalExtent else { return }
    link.write(type: PartedPeers.frameType, body: extent.bytes)
    link.flush()
  }

  /// Called every second.
  func resend(at now: NIODeadline) {
    for peer in parted.dueRepeats(among: replica.connectedPeers, at: now) { send(to: peer) }
  }

  func receive(_ frame: Frame, from peer: PeerIndex, over link: Connection) throws(CodecError) {
    let theirs = try frame.decode(FinalExtent.init(from:))
    guard let key = link.established?.publicKey, let origin = replica.origin(of: peer) else { return }
    parted.remove(key)
    compare(PartedPeers.Testimony(key: key, boot: link.tag, origin: origin, extent: theirs), isFresh: true)
  }

  /// Called in every turn, before reads are answered.
  func compareWaiting() {
    guard parted.hasWaiting, parted.hasWaiting(through: replica.finalThrough) else { return }
    for testimony in parted.takeWaiting() { compare(testimony, isFresh: false) }
  }

  /// Whether a later entry has the sequence of one that is final there. The extents alone miss that if both histories
  /// have entries in the last second of the other one.
  private func hasReusedSequence(of theirs: FinalExtent) -> Bool {
    let end = max(theirs.newest, theirs.through)
    // A peer that is only a moment behind has missed no restart.
    guard theirs.newest > .zero, replica.newestFinalStamp.milliseconds > end.milliseconds + 100 else {
      return false
    }
    return theirs.logs.ends.contains { replica.isFinal($0) && storedStamp(of: $0) ?? .zero > end }
  }

  private func storedStamp(of dot: Dot) -> Stamp? {
    guard dot.sequence > disk.base(of: dot.origin)?.head.sequence ?? 0 else { return nil }
    let range = LogRange(origin: dot.origin, from: dot.sequence, through: dot.sequence)
    guard
      let sealed = disk.soundBatches(range, chainStart: replica.chainStart(of: dot.origin), bytesMax: 1)
        .first,
      let batch = try? Batch.decode(sealed, previous: .zero, SHA256()), batch.firstSequence <= dot.sequence
    else { return nil }
    return batch.entries.dropFirst(Int(dot.sequence - batch.firstSequence)).first?.stamp
  }

  private func compare(_ testimony: PartedPeers.Testimony, isFresh: Bool) {
    guard let own = replica.finalExtent else { return parted.wait(with: testimony) }
    let theirs = testimony.extent
    if own.through < theirs.newest { parted.wait(with: testimony) }
    // An extent leaves out retired logs.
    let isCutOff = theirs.logs.ends.contains { replica.end(ofSealed: $0.origin) ?? .max < $0.sequence }
    let isLacking = own.omits(theirs) || own.through >= theirs.newest && (isCutOff || hasReusedSequence(of: theirs))
    let wasSetBack = isFresh && theirs.omits(own)
    guard wasSetBack || isLacking else { return }
    let isFirst = parted.add(testimony.key, boot: testimony.boot, wasSetBack: wasSetBack, at: .now())
    let other = replica.registered(testimony.origin)?.name ?? "a member"
    if wasSetBack {
      logger.error(
        "\(other) has continued from an older copy of its data, which lacks entries that are final here; it is ignored")
    }
    if isLacking {
      logger.error(
        """
        \(other) has final entries that this node's history lacks, and is ignored. Once withdrawals are reconciled, \
        it can rejoin with an empty directory
        """)
      payouts.lockPayouts(for: own.incident(shownBy: theirs, of: testimony.origin))
    }
    for (peer, link) in links.all where isFirst || link.established?.publicKey == testimony.key {
      send(to: peer)
    }
    lostDisks.watch(setBack: parted.setBack, at: .now())
  }
}
