import Gossip
import Membership
import Primitives

/// The addresses at which members can be reached, and which of them this node dials.
struct MemberAddresses: Sendable {
  /// Addresses are resent once in this many digests.
  private static let roundsPerAnnouncement: UInt64 = 16
  private static let correctionsMax = 16
  /// The number of peers to which a node forwards a new address. All nodes do so, and the owner sends it on every link.
  static let fanout = 6

  var book: AddressBook
  var dialer = Dialer()
  /// Addresses of origins that are not known yet.
  private var strangers: [AddressRecord] = []
  /// How often this node has said its address again, since others held an older one for newer.
  private(set) var corrections = 0
  private var rounds: UInt64 = 0

  init(_ configuration: ReplicaConfiguration) {
    book = AddressBook(own: configuration.listenAddress, bootMilliseconds: configuration.bootMilliseconds)
    for address in configuration.seeds { dialer.add(address, notBeforeMicroseconds: 0, isSeed: true) }
  }

  /// Drops the addresses of a sealed origin.
  mutating func forget(_ origin: OriginIndex) {
    let records = book.records(of: origin)
    book.remove(origin)
    for old in records where !book.all.contains(where: { $0.address == old.address }) { dialer.remove(old.address) }
  }

  /// Whether nobody listens at any known address of a member.
  func areRefused(of origin: OriginIndex) -> Bool {
    book.records(of: origin).allSatisfy { dialer.isRefused($0.address) }
  }

  /// A digest is sent. A message may be lost without the connection, so now and then addresses go with it.
  mutating func areDueAgain() -> Bool {
    rounds += 1
    return rounds % Self.roundsPerAnnouncement == 0
  }

  /// Keeps the address of an origin that was admitted by a view that this node does not know yet.
  mutating func keepStranger(_ record: AddressRecord) {
    if strangers.count < Limits.peerAddressesMax, !strangers.contains(record) { strangers.append(record) }
  }

  mutating func takeStrangers() -> [AddressRecord] { exchange(&strangers, with: []) }

  /// Whether others take an earlier start of this node for its latest one, since its clock was ahead then: they would
  /// look for it where it is not.
  func isOutdated(_ record: AddressRecord) -> Bool {
    !book.own.isEmpty && !book.own.contains(record.address) && record.bootMilliseconds >= book.ownMilliseconds
      && record.bootMilliseconds < .max
      // Two processes with one key would correct each other for ever.
      && corrections < Self.correctionsMax
  }

  /// Makes this node's later address records newer than `record`.
  mutating func outdo(_ record: AddressRecord) {
    corrections += 1
    book.outdo(record.bootMilliseconds)
  }
}

extension Replica {
  // MARK: Links

  mutating func linkUp(_ peer: PeerIndex, key: PublicKey, address: String, _ ends: LinkEnds) {
    peers.linkUp(peer, key: key, ends, register, nowMicroseconds: now.monotonicMicroseconds)
    announceVersion(to: peer)
    let origin = peers.origin(of: peer)
    gossip.linkUp(peer, isMember: origin.map { view.contains($0) } ?? false)
    if let origin {
      for known in addresses.book.records(of: origin) {
        addresses.dialer.succeeded(known.address, nowMicroseconds: now.monotonicMicroseconds)
      }
      if gossip.watch.silence(of: origin, nowMicroseconds: now.monotonicMicroseconds) >= Dialer.outageMicroseconds {
        addresses.dialer.retrySoon(nowMicroseconds: now.monotonicMicroseconds, &generator)
      }
      gossip.watch.linkUp(origin, nowMicroseconds: now.monotonicMicroseconds)
      writers.linkUp(origin, nowMicroseconds: now.monotonicMicroseconds)
    }
    if !address.isEmpty {
      addresses.dialer.succeeded(address, nowMicroseconds: now.monotonicMicroseconds)
      addresses.dialer.answered(address, by: key)
    }
    let isMoreKnown = addresses.book.addOwn(ends.here)
    if isMoreKnown, let me { signOwnAddresses(as: me) }
    guard orderedLog.hasRecovered else { return }
    if isMoreKnown, let me {
      for other in gossip.connectedPeers where other != peer {
        sendAddresses(addresses.book.records(of: me), to: other)
      }
    }
    sendAllAddresses(to: peer)
    announceVector(to: peer)
    for proof in equivocations.proofs { send(.proof(proof), to: peer) }
    sendHeartbeats(force: false, isIdle: true)
  }

  mutating func linkDown(_ peer: PeerIndex) {
    let origin = peers.origin(of: peer)
    if let origin { writerLinkClosed(origin, upSinceMicroseconds: peers.linkedMicroseconds(of: peer)) }
    gossip.linkDown(peer)
    peers.linkDown(peer)
    snapshots.forget(peer)
    guard let origin else { return }
    for known in addresses.book.records(of: origin) {
      addresses.dialer.failed(known.address, nowMicroseconds: now.monotonicMicroseconds, &generator)
    }
  }

  // MARK: Dialling

  mutating func dialFailed(_ address: String, isRefused: Bool) {
    addresses.dialer.failed(address, isRefused: isRefused, nowMicroseconds: now.monotonicMicroseconds, &generator)
    guard isRefused, let record = addresses.book.all.first(where: { $0.address == address }) else { return }
    // A member with several addresses may be reached at another one.
    guard addresses.areRefused(of: record.origin), peer(of: record.origin) == nil else { return }
    gossip.watch.refused(record.origin, nowMicroseconds: now.monotonicMicroseconds)
  }

  /// Dials while a member is missing, or nobody at all is connected: members that are not connected, and the seeds, at
  /// which a member may be found that has moved.
  mutating func dialMissingMembers() {
    for address in dueAddresses(now.monotonicMicroseconds) { effects.append(.dial(address)) }
  }

  mutating func dueAddresses(_ micros: UInt64) -> [String] {
    let others = view.members.count - (me == nil ? 0 : 1)
    guard views.isBehind || gossip.connectedMembers < others || gossip.isAlone else { return [] }
    let (dialer, directory, connected) = (addresses.dialer, peers, peers.origins)
    let owners = Dictionary(addresses.book.all.map { ($0.address, $0.origin) }) { _, newer in newer }
    let (members, names, mine) = (view, register, signatures.publicKey)
    // A node that knows nobody that is there tries everybody it has ever heard of: they may know who is.
    let isAlone = gossip.connectedMembers == 0
    // A node that cannot enter the newest view without a snapshot needs a majority of its members to attest one.
    let newest = views.newestKnown.value
    return addresses.dialer.due(nowMicroseconds: micros) { address in
      if let owner = owners[address] {
        guard !connected.contains(owner), names[owner]?.publicKey != mine else { return false }
        return members.contains(owner) || newest.contains(owner) || isAlone
      }
      guard let key = dialer.key(at: address), let peer = directory.peer(with: key) else { return true }
      // Behind a name with several addresses others may be found as well.
      return directory.ends(of: peer).isOneOfSeveral
    }
  }

  // MARK: Telling

  /// - Parameter isSameHost: whether the reader is on this node's host.
  /// - Returns: nil if this node knows of no address that leads the reader there.
  public func address(of origin: OriginIndex, onSameHost isSameHost: Bool = true) -> String? {
    if let known = addresses.book.address(of: origin, onSameHost: isSameHost) { return known }
    // Without a record, the peer's connection shows its address.
    guard let peer = peer(of: origin) else { return nil }
    let shown = peers.ends(of: peer).there
    return shown.isEmpty || !isSameHost && HostReach(address: shown) != .network ? nil : shown
  }

  /// Passes on what the other side can dial from where it is.
  mutating func sendAddresses(_ records: [AddressRecord], to peer: PeerIndex) {
    let isSameHost = peers.ends(of: peer).isSameHost
    let reported = records.filter { $0.leads(onSameHost: isSameHost) }
    if !reported.isEmpty { send(.addresses(reported), to: peer) }
  }

  mutating func sendAllAddresses(to peer: PeerIndex) {
    let reported = addresses.book.records(leadingOnSameHost: peers.ends(of: peer).isSameHost)
    if !reported.isEmpty { send(.addresses(reported), to: peer) }
  }

  /// Puts this node's own addresses into the book, as those of the member that it is.
  mutating func signOwnAddresses(as me: OriginIndex) {
    for address in addresses.book.own {
      addresses.book.insert(
        AddressRecord(
          origin: me, bootMilliseconds: addresses.book.ownMilliseconds, address: address,
          cluster: configuration.cluster,
          signatures: signatures))
    }
    for earlier in addresses.book.all where isSuperseded(earlier.origin) { addresses.forget(earlier.origin) }
  }

  // MARK: Hearing

  mutating func receive(addresses records: [AddressRecord], from peer: PeerIndex?) {
    var news: [AddressRecord] = []
    if let me, let record = records.first(where: { $0.origin == me }) { correct(record) }
    // A loopback address is useful only on its sender's host.
    let isSameHost = peer.map { peers.ends(of: $0).isSameHost } ?? true
    for record in records
    where record.origin != me && addresses.book.isNews(record) && record.leads(onSameHost: isSameHost) {
      guard let origin = register[record.origin] else {
        addresses.keepStranger(record)
        continue
      }
      guard !orderedLog[record.origin].isRetired, !isSuperseded(record.origin) else { continue }
      guard record.isValid(cluster: configuration.cluster, key: origin.publicKey, signatures: signatures) else {
        if let peer { notify(.badAddress(origin: record.origin, from: peer)) }
        continue
      }
      storeAddress(record, of: origin.publicKey)
      news.append(record)
    }
    guard !news.isEmpty else { return }
    var others = gossip.connectedPeers.filter { $0 != peer }
    while others.count > MemberAddresses.fanout { others.remove(at: Int(generator.below(UInt64(others.count)))) }
    for other in others { sendAddresses(news, to: other) }
  }

  /// Whether the book has an address of a later origin of the same node.
  private func isSuperseded(_ origin: OriginIndex) -> Bool {
    addresses.book.all.contains { $0.origin > origin && register[$0.origin]?.publicKey == register[origin]?.publicKey }
  }

  private mutating func storeAddress(_ record: AddressRecord, of key: PublicKey) {
    // Records from an earlier start.
    for old in addresses.book.records(of: record.origin) where old.bootMilliseconds != record.bootMilliseconds {
      if old.address != record.address { addresses.dialer.remove(old.address) }
    }
    // An earlier origin of a node is nowhere.
    for earlier in addresses.book.all where earlier.origin < record.origin && register[earlier.origin]?.publicKey == key
    {
      if earlier.address != record.address { addresses.dialer.remove(earlier.address) }
      addresses.book.remove(earlier.origin)
    }
    addresses.book.insert(record)
    // One after the other: the first one that answers is enough.
    let turn = UInt64(addresses.book.records(of: record.origin).count - 1)
    let courtesy = turn + ((me ?? OriginIndex(UInt32.max)) < record.origin ? 0 : 1)
    addresses.dialer.add(
      record.address, notBeforeMicroseconds: now.monotonicMicroseconds + courtesy * Dialer.courtesyMicroseconds)
  }

  /// It says again where it is, as something newer than that.
  private mutating func correct(_ record: AddressRecord) {
    guard addresses.isOutdated(record),
      record.isValid(cluster: configuration.cluster, key: signatures.publicKey, signatures: signatures)
    else { return }
    addresses.outdo(record)
    signOwnAddresses(as: record.origin)
    for peer in gossip.connectedPeers { sendAddresses(addresses.book.records(of: record.origin), to: peer) }
  }

  mutating func acceptStrangers() {
    let records = addresses.takeStrangers()
    if !records.isEmpty { receive(addresses: records, from: nil) }
  }
}
