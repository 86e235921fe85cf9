import EventLog
import Gossip
import Membership
import Primitives

/// Detects and records equivocation: an origin that has signed two conflicting versions of its log.
struct Equivocations: Sendable {
  /// A search for the point at which a peer's copy of a log diverges from this node's copy.
  ///
  /// It fetches the peer's batches one by one, starting at the end of the final entries or slightly earlier.
  struct Search: Sendable {
    static let patienceMicroseconds: UInt64 = 2_000_000
    static let searchesMax = 16
    /// The search also covers this many batches that became final here before the fork was noticed.
    static let finalBatches = 64

    var origin: OriginIndex
    var peer: PeerIndex
    /// The first batch that was not compared yet begins here.
    var from: UInt64
    /// It sent what its author has not signed, as far as this log goes: if it cannot show another log, that was so.
    var isOnProbation: Bool
    var untilMicroseconds: UInt64
  }

  /// One an origin, that of the earliest fork; the newest last.
  var proofs: [Equivocation]
  static let proofsMax = 16
  var searches: [Search] = []
  /// Proof of forks after more than is held here, one an origin: whether they are of the log that is, is known later.
  var early: [Equivocation] = []
  /// Members that hold another log of this node than its disk.
  var contradictors: [OriginIndex] = []
  /// From the own log the next batch goes out in two versions; and one that did is not bothered by what follows.
  var equivocatesNext = false
  var isLiar = false
  /// The own key has signed two logs: once that is on disk, this process ends.
  var endsAfter: CommitNumber?

  init(proofs: [Equivocation]) { self.proofs = proofs }

  /// Keeps a proof of a fork after more than is held here.
  mutating func keepEarly(_ proof: Equivocation) {
    guard early.count < Self.proofsMax, !early.contains(where: { $0.origin == proof.origin }) else { return }
    early.append(proof)
  }

  mutating func keep(_ proof: Equivocation, _ log: borrowing OrderedLog) {
    proofs.removeAll { $0.origin == proof.origin }
    proofs.append(proof)
    searches.removeAll { $0.origin == proof.origin }
    guard proofs.count > Self.proofsMax else { return }
    // Where a log has ended already, the proof has done its work.
    proofs.remove(at: proofs.firstIndex { log[$0.origin].end != nil } ?? 0)
  }

  /// Searches that have taken too long, or whose peers are gone, end here.
  mutating func takeEnded(_ gossip: Gossip, nowMicroseconds now: UInt64) -> [Search] {
    let ended = searches.filter { now >= $0.untilMicroseconds || !gossip.isConnected($0.peer) }
    searches.removeAll { now >= $0.untilMicroseconds || !gossip.isConnected($0.peer) }
    return ended
  }

  /// As `RecordKey.equivocations` holds them: count varint, each.
  var bytes: [UInt8] {
    var writer = ByteWriter(reserving: 1_024)
    proofs.write(to: &writer)
    return writer.bytes
  }

  subscript(origin: OriginIndex) -> Equivocation? { proofs.first { $0.origin == origin } }
}

/// Two signed batches of one author for one place: both are kept as proof and passed on, neither is acknowledged, and
/// the author is proposed for sealing.
///
/// A mismatch starts the search: an ack that names another hash, a batch that does not continue this log, or one
/// for a place that is taken. The peer is asked for its log from where nothing is final on, or a little before; the
/// first batch that differs continues the same head as the own one, and if the author has signed both, that is the
/// proof.
/// - Source: `docs/internals/views.md`, rule 26.
extension Replica {
  /// Proofs that authors have signed two logs: one per author, in ascending order of origin.
  public var forkProofs: [Equivocation] { equivocations.proofs.sorted(on: \.origin) }

  // MARK: Searching

  /// A peer seems to hold another log of an origin.
  /// - Returns: false if there is nothing here that could be compared.
  @discardableResult
  mutating func searchFork(of origin: OriginIndex, with peer: PeerIndex, isOnProbation: Bool) -> Bool {
    if let proof = equivocations[origin] {
      // It cannot know yet.
      send(.proof(proof), to: peer)
      return true
    }
    let log = orderedLog[origin]
    let from = min(log.final, log.end(beforeLast: Equivocations.Search.finalBatches)) + 1
    guard from <= log.held.sequence, orderedLog[origin].end == nil else { return false }
    guard !equivocations.searches.contains(where: { $0.origin == origin && $0.peer == peer }) else { return true }
    guard equivocations.searches.count < Equivocations.Search.searchesMax else { return false }
    equivocations.searches.append(
      Equivocations.Search(
        origin: origin, peer: peer, from: from, isOnProbation: isOnProbation,
        untilMicroseconds: now.monotonicMicroseconds + Equivocations.Search.patienceMicroseconds))
    let range = LogRange(origin: origin, from: from, through: log.held.sequence)
    send(.request(range), to: peer)
    return true
  }

  /// A batch for a place that is taken.
  mutating func compare(_ sealed: SealedBatch, _ header: BatchHeader, from peer: PeerIndex) {
    let origin = header.origin
    guard let (own, before) = orderedLog[origin].batch(from: header.firstSequence) else { return }
    let search = equivocations.searches.firstIndex { $0.origin == origin && $0.peer == peer }
    guard own.bytes != sealed.bytes else {
      if let search, equivocations.searches[search].from == header.firstSequence {
        equivocations.searches[search].from = header.lastSequence + 1
      }
      return
    }
    // Else the logs differ before already; a search goes up to there from below.
    guard isSigned(sealed, origin: origin, previous: before.hash) else { return }
    let proof = Equivocation(
      origin: origin, sequence: header.firstSequence, before: before.hash, own.sealed, sealed, sha)
    // The sender does not know of the fork yet, and the author may need the proof to abandon its own branch.
    learn(proof, from: nil)
  }

  /// The answer to a request has ended, perhaps to one of a search.
  mutating func continueSearch(_ origin: OriginIndex, from peer: PeerIndex) {
    guard let index = equivocations.searches.firstIndex(where: { $0.origin == origin && $0.peer == peer }) else {
      return
    }
    let search = equivocations.searches[index]
    let held = orderedLog[origin].held.sequence
    guard search.from > held else {
      let range = LogRange(origin: origin, from: search.from, through: held)
      return send(.request(range), to: peer)
    }
    equivocations.searches.remove(at: index)
    guard search.isOnProbation else { return }
    // It has the same log, and the author never signed what it sent.
    refuse(peer, badSignatureOf: origin, reason: "batch with a bad signature")
  }

  mutating func tickForks() {
    let ended = equivocations.takeEnded(gossip, nowMicroseconds: now.monotonicMicroseconds)
    for search in ended where search.isOnProbation && gossip.isConnected(search.peer) {
      refuse(search.peer, badSignatureOf: search.origin, reason: "batch with a bad signature")
    }
    if !equivocations.early.isEmpty {
      let due = equivocations.early.filter { orderedLog.logs[$0.origin.int].held.sequence + 1 >= $0.sequence }
      equivocations.early.removeAll { orderedLog.logs[$0.origin.int].held.sequence + 1 >= $0.sequence }
      for proof in due { learn(proof, from: nil) }
    }
    // Where the log ends is decided.
    for finding in health.findings.findings where finding.cause == .equivocation && finding.state == .unreconciled {
      guard let origin = finding.origin, !view.contains(origin) else { continue }
      change(finding.number) { $0.state = .accused }
    }
    guard let fork = views.undecidedFork, equivocations[fork.origin] != nil else { return }
    let number = health.findings.findings.last { $0.cause == .equivocation && $0.origin == fork.origin }?.number
    guard let number, health.findings[number]?.state == .accused else { return }
    // Nothing becomes final before somebody else is heard, or ever: an operator has to know.
    change(number) { $0.state = .unreconciled }
    notify(.forkUndecided(origin: fork.origin, isBroken: fork.isBroken))
  }

  // MARK: Proof

  /// Somebody shows that an author has signed two logs, or this replica has found it out.
  mutating func learn(_ proof: Equivocation, from peer: PeerIndex?) {
    guard let author = register[proof.origin] else { return }
    let known = equivocations[proof.origin]
    if let known, known.sequence <= proof.sequence { return }
    // An author may sign what it likes after what it never wrote: it forks nobody's log.
    let log = orderedLog[proof.origin]
    guard proof.sequence - 1 <= log.held.sequence else { return equivocations.keepEarly(proof) }
    let before = Head(sequence: proof.sequence - 1, hash: proof.before)
    guard proof.sequence == 1 ? proof.before == log.chainStart : log.contains(before) else { return }
    let isProof = proof.isProof(
      cluster: configuration.cluster, author: author.origin, key: author.publicKey, signatures: signatures, sha)
    guard isProof else {
      if let peer { refuse(peer, badSignatureOf: proof.origin, reason: "invalid proof of equivocation") }
      return
    }
    equivocations.keep(proof, orderedLog)
    orderedLog[proof.origin].isForkNoticed = true
    persist(RecordKey.equivocations, equivocations.bytes)
    for other in gossip.connectedPeers where other != peer { send(.proof(proof), to: other) }
    // Report one finding per log: an earlier fork of the same log needs no second one.
    if known == nil {
      var finding = newFinding(.equivocation, .accused)
      let branches = proof.branches(sha)
      let mine = log.batch(from: proof.sequence)?.batch.hash
      finding.origin = proof.origin
      finding.entry = Dot(origin: proof.origin, sequence: proof.sequence)
      finding.mine = mine ?? branches.first
      finding.theirs = finding.mine == branches.first ? branches.second : branches.first
      add(finding)
    }
    if proof.origin == me, !equivocations.isLiar {
      giveUpName()
      equivocations.endsAfter = commits.next
    }
    freezeForked()
    // This node's report of this log changes from now on.
    if views.isWedged { change(.facts(facts)) }
  }

  /// A commit is done: perhaps that after which this process ends.
  mutating func endIfForked(_ number: CommitNumber) {
    guard let last = equivocations.endsAfter, number >= last else { return }
    equivocations.endsAfter = nil
    halt(
      "two different batches were signed with this node's key for one sequence: its disk was restored from an older "
        + "copy, or another process uses the same key. Find out which before you restart it; it then rejoins as a "
        + "new origin")
  }

  /// A node that has signed two logs under its present name asks for another one.
  mutating func giveUpForkedName() {
    if let me, equivocations[me] != nil { giveUpName() }
  }

  /// Nothing of a log that forks is acked beyond what was, and nobody who is known to fork is promised anything.
  mutating func freezeForked() {
    views.forked = equivocations.proofs.map(\.origin).filter { orderedLog[$0].end == nil }
    for origin in views.forked {
      orderedLog[origin].freeze()
      // The log must stay as a PROMISE reported it.
      guard let proof = equivocations[origin], orderedLog[origin].final < proof.sequence,
        let key = orderedLog[origin].key(after: proof.sequence - 1)
      else { continue }
      gossip.capFinal(at: Stamp(key.stamp.value - 1))
    }
  }

  /// This node's branches of forked logs, for a PROMISE.
  var forkReports: [ForkReport] {
    views.forked.compactMap { origin in
      guard let proof = equivocations[origin] else { return nil }
      let log = orderedLog[origin]
      let isFinal = log.final >= proof.sequence
      let before = Head(sequence: proof.sequence - 1, hash: proof.sequence == 1 ? .zero : proof.before)
      guard log.onDisk.sequence >= proof.sequence else {
        return ForkReport(origin: origin, before: before, branch: nil, isFinal: isFinal)
      }
      // A batch that is no longer in memory is final.
      let branch = log.batch(from: proof.sequence)?.batch.hash ?? .zero
      return ForkReport(origin: origin, before: before, branch: branch, isFinal: isFinal)
    }
  }

  /// Whether a batch of a log that forks is taken: as a part of what a view rests on, and else not.
  func takesForked(_ header: BatchHeader) -> Bool {
    guard equivocations[header.origin] != nil, orderedLog[header.origin].end == nil else { return true }
    return membership.bases.contains {
      header.origin.int < $0.value.base.count && header.lastSequence <= $0.value.base[header.origin.int].sequence
    }
  }

  /// Whether a view that is to be entered rests on more of a log than is held here.
  func awaitsMore(of origin: OriginIndex) -> Bool {
    let held = orderedLog[origin].held.sequence
    return membership.bases.contains { origin.int < $0.value.base.count && $0.value.base[origin.int].sequence > held }
  }

  /// A view rests on another branch of a forked log than the one that is held here: that one goes, as far as it is the
  /// author's other story, and the right one is fetched.
  /// - Returns: false if that cannot be.
  mutating func dropBranch(of origin: OriginIndex) -> Bool {
    guard origin != me, let proof = equivocations[origin], orderedLog[origin].final < proof.sequence,
      orderedLog[origin].held.sequence >= proof.sequence
    else { return false }
    if membership.former == origin { storeSealed() }
    void(origin, after: Head(sequence: proof.sequence - 1, hash: proof.before))
    return true
  }

  // MARK: Injected equivocation

  /// Whether there are enough members to expel this one: of two, neither is a majority.
  public var canBeExpelled: Bool { view.members.count > view.majority }

  /// Sends another version of an own batch to every second peer.
  mutating func equivocate(with batch: Batch, _ actions: inout [GossipAction]) {
    guard equivocations.equivocatesNext, canBeExpelled, let me, let other = otherVersion(of: batch, me) else { return }
    let peers = gossip.connectedPeers
    let deceived = peers.indices.filter { $0 % 2 == 1 }.map { peers[$0] }
    guard !deceived.isEmpty else { return }
    equivocations.equivocatesNext = false
    equivocations.isLiar = true
    actions.removeAll { action in
      if case .send(let peer, .batch(let sealed)) = action {
        sealed == batch.sealed && deceived.contains(peer)
      } else {
        false
      }
    }
    for peer in deceived { actions.append(.send(to: peer, .batch(other))) }
    notify(.sentTwice(me, from: batch.firstSequence, through: batch.lastSequence))
  }

  private func otherVersion(of batch: Batch, _ me: OriginIndex) -> SealedBatch? {
    guard let altered = batch.withAlteredOrder({ _ in 0 }) else { return nil }
    let before = orderedLog[me].batch(from: batch.firstSequence)?.before.hash ?? .zero
    let head = Head(sequence: batch.lastSequence, hash: HashChain.link(previous: before, bytes: altered.bytes, sha))
    return SealedBatch(bytes: altered.bytes, view: batch.view, signature: sign(head, as: me, view: batch.view))
  }
}

extension Equivocation {
  /// Reads what `RecordKey.equivocations` holds: count varint, each.
  /// - Throws: `CodecError`.
  public static func read(_ bytes: [UInt8]) throws(CodecError) -> [Equivocation] {
    try bytes.decode { (reader) throws(CodecError) in
      try reader.readList("equivocations", max: Equivocations.proofsMax)
    }
  }
}
