import EventLog
import Gossip
import OrderBook
import Primitives

/// The hashes that nodes exchange to compare their books: of the book itself, and of the entries applied to it.
struct BookHashes: Sendable {
  static let recentMax = 32
  /// From one hash for a digest to the next.
  static let pauseMicroseconds: UInt64 = 100_000
  /// The same in a large view, unless a peer has sent its own hash. There, many members begin comparisons.
  static let longPauseMicroseconds: UInt64 = 500_000

  /// The book hashes of recent applied vectors, newest last.
  private(set) var recent: [(applied: Hash256, book: Hash256)] = []
  private var lastMicroseconds: UInt64 = 0
  private var book: (version: UInt64, hash: Hash256)?
  private var applied: (version: UInt64, hash: Hash256)?
  /// Digests that named another book for the same entries.
  private(set) var mismatches: UInt64 = 0
  /// At which vector each peer had another book, by link: one check for each.
  private var noticed: [Hash256?] = []

  mutating func book(of log: inout OrderedLog) -> Hash256 {
    if let book, book.version == log.version { return book.hash }
    let hash = log.engine.bookHash()
    book = (log.version, hash)
    return hash
  }

  /// Names the applied entries, as `Replica.appliedHash` says.
  mutating func applied(of log: borrowing OrderedLog, _ sha: SHA256) -> Hash256 {
    if let applied, applied.version == log.version { return applied.hash }
    let count = (log.logs.lastIndex { $0.applied > 0 } ?? -1) + 1
    var writer = ByteWriter(reserving: 32 + count * 40)
    writer.write(Array("rialto.applied.1".utf8))
    writer.writeFixed(UInt32(count))
    for index in 0..<count {
      writer.writeFixed(log.logs[index].applied)
      if let branch = log.logs[index].appliedBranch { writer.write(branch) }
    }
    let hash = sha.hash(writer.bytes)
    applied = (log.version, hash)
    return hash
  }

  func known(_ vector: Hash256) -> Hash256? { recent.last { $0.applied == vector }?.book }

  /// Computes and caches the book hash at the current version vector. Returns nil if a hash was just computed at
  /// another vector, or if it would take more than `units` of work.
  mutating func forDigest(
    _ vector: Hash256, of log: inout OrderedLog, canWait: Bool, units: Int, nowMicroseconds now: UInt64
  ) -> Hash256? {
    if let known = known(vector) { return known }
    guard now >= lastMicroseconds + (canWait ? Self.longPauseMicroseconds : Self.pauseMicroseconds) else { return nil }
    lastMicroseconds = now
    guard log.engine.hashSlice(unitsMax: units) else { return nil }
    let hash = book(of: &log)
    recent.append((vector, hash))
    if recent.count > Self.recentMax { recent.removeFirst() }
    return hash
  }

  /// A peer has another book for the same entries.
  /// - Returns: whether that is new at this vector.
  mutating func differs(_ peer: PeerIndex, at vector: Hash256) -> Bool {
    mismatches += 1
    while noticed.count <= peer.int { noticed.append(nil) }
    guard noticed[peer.int] != vector else { return false }
    noticed[peer.int] = vector
    return true
  }

  /// The book is another one: nothing that was worked out before counts any more.
  mutating func forget() {
    recent.removeAll()
    book = nil
  }
}

/// Digests: are two replicas that applied the same entries holding the same book?
extension Replica {
  /// Begins a round with one peer, if it is time.
  mutating func compareWithPeer() {
    guard let peer = gossip.roundPeer(nowMicroseconds: now.monotonicMicroseconds, isUrgent: awaitsBase) else { return }
    send(.digest(digest(isAnswer: false)), to: peer)
    orderedLog.pruneLive(keeping: view.writers)
    if addresses.areDueAgain() { sendAllAddresses(to: peer) }
  }

  /// Two replicas may compare their books only if this hash is equal.
  private mutating func comparedHash() -> Hash256 {
    let hash = views.value.archivePages == 0 ? appliedHash() : appliedHashWithoutArchive()
    return seam(.digest, hash, with: orderedLog.heldVector)
  }

  /// Names the applied entries for a peer in the same view, at a cost that does not grow with the archive.
  ///
  /// `SHA-256("rialto.applied.2" ‖ archive pages u32 ‖ (origin u32 ‖ sequence u64 ‖ [chain hash 32])…)`. It leaves out
  /// archived logs that are applied to their ends, and other logs of which nothing is applied.
  private func appliedHashWithoutArchive() -> Hash256 {
    let value = views.value
    var writer = ByteWriter(reserving: 1_024)
    writer.write(Array("rialto.applied.2".utf8))
    writer.writeFixed(UInt32(value.archivePages))
    for index in orderedLog.active {
      let (origin, applied) = (OriginIndex(UInt32(index)), orderedLog.logs[index].applied)
      guard applied != (value.isArchived(origin) ? value.base[index].sequence : 0) else { continue }
      writer.writeFixed(origin.value)
      writer.writeFixed(applied)
      if let branch = orderedLog.logs[index].appliedBranch { writer.write(branch) }
    }
    return sha.hash(writer.bytes)
  }

  private mutating func digest(isAnswer: Bool) -> Digest {
    let applied = comparedHash()
    let serves = health.state.serves
    let checkpoint = serves ? audit.checkpoints.list.newest : nil
    return Digest(
      view: view.number, finalStamp: gossip.frontier.final, checkpointNumber: checkpoint?.number ?? 0,
      checkpointHash: checkpoint?.hash ?? .zero, appliedHash: applied,
      // Not computed for a digest: under load vectors seldom match, and then nobody would look at it.
      bookHash: serves ? health.books.known(applied) : nil, isAnswer: isAnswer)
  }

  mutating func receive(_ digest: Digest, from peer: PeerIndex) {
    // In another view a log may end elsewhere: books are not compared, but what one side lacks it may ask for.
    guard digest.view == view.number, digest.appliedHash == comparedHash() else {
      // Answer only the digest that started the round, with this node's version vector. The peer then requests the
      // entries that it lacks. This node catches up when it starts a round itself.
      if !digest.isAnswer { announceVector(to: peer) }
      return
    }
    // It has applied exactly as much of this node's log as was applied here.
    if let speaker = peers.speaker(of: peer) { own.confirmation.confirm(speaker) }
    let canWait = !hasFewMembers && digest.bookHash == nil
    guard health.state.serves,
      let mine = health.books.forDigest(
        digest.appliedHash, of: &orderedLog, canWait: canWait, units: configuration.bookUnitsPerSlice,
        nowMicroseconds: now.monotonicMicroseconds)
    else { return }
    if let theirs = digest.bookHash {
      // The same entries must give the same book. The side that disagrees with its own recomputation is wrong.
      if theirs != mine, health.books.differs(peer, at: digest.appliedHash) {
        checkBook(against: peer, mine: mine, theirs: theirs)
      }
    } else if !digest.isAnswer {
      send(.digest(self.digest(isAnswer: true)), to: peer)
    }
  }
}
