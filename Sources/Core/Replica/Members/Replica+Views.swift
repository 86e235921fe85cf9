import EventLog
import Gossip
import Membership
import Primitives

/// Carries out the effects of a view change on the log, the book and the disk.
///
/// `ViewChange` decides; here its effects are carried out: heartbeats and acks stop and start, bases are fetched,
/// sealed logs are truncated, records are added to commits.
extension Replica {
  /// Values whose base is being fetched, at once; the oldest gives way.
  static let pendingBasesMax = 16

  /// Gives the view change one input, and does what it wants done.
  mutating func change(_ input: ViewInput) {
    var first: ViewInput? = input
    var inputs: [ViewInput] = []
    var wanted: [ViewEffect] = []
    while let next = first.take() ?? (inputs.isEmpty ? nil : inputs.removeFirst()) {
      views.step(next, nowMicroseconds: now.monotonicMicroseconds, &wanted)
      // Answers wait until all of this is done: what is sent may rest on a commit that is asked for further down.
      for effect in wanted { carryOut(effect, &inputs) }
      wanted = []
    }
  }

  private mutating func carryOut(_ effect: ViewEffect, _ inputs: inout [ViewInput]) {
    switch effect {
    case .persist(let number, let records):
      for record in records { persist(record) }
      commits.isDue = true
      membership.commits.append((number, commits.next))
    case .send(let peer, let message, let persist):
      guard let link = link(to: peer) else { return }
      effects.append(.send(to: link, .view(message), after: membership.commit(of: persist)))
    case .wedged(let number):
      notify(.wedged(view: number))
      inputs.append(.facts(facts))
    case .unwedged: break
    case .needsEntries(let value, let hash): fetchBase(of: value, hash, &inputs)
    case .decided(let decision):
      grow(decision.value.register)
      reopenLogs(for: decision.value)
      stopWriting(ifClosedBy: decision.value)
    case .entering(let decision, _):
      for page in decision.value.archiveRecords(after: views.value) { persist(page.key, page.value) }
      truncate(decision.value)
    case .entered(let view, let me): enter(view, me: me)
    case .sealed(let origin, _): wasSealed(origin, isRenewed: views.recordsAsMember() != nil)
    case .leaseTaken(let ballot):
      membership.tookLease(round: ballot.round)
      lookForLostMember()
    }
  }

  /// The node behind a name of the view change, if there is a link to it.
  private func link(to peer: ViewPeer) -> PeerIndex? {
    switch peer {
    case .node(let key): peers.peer(with: key)
    case .origin(let origin): self.peer(of: origin)
    }
  }

  /// The link to the node that writes, or has written, as this origin.
  func peer(of origin: OriginIndex) -> PeerIndex? { register[origin].flatMap { peers.peer(with: $0.publicKey) } }

  private mutating func persist(_ record: ViewRecord) {
    // The ceiling of the name that this node had before binds it no more, and may be far ahead.
    if case .ceiling(let floor) = record { commits.pendingCeiling = floor }
    persist(record.key.rawValue, record.bytes)
  }

  /// Commits up to this one are durable.
  mutating func becameDurable(_ commit: CommitNumber) {
    guard let persist = membership.becameDurable(commit) else { return }
    change(.durable(persist))
  }

  /// All that was ever acked, and how far promises may have gone.
  var facts: ViewFacts {
    let heads = views.value.listedOrigins.map { orderedLog[$0].everAcked }
    return ViewFacts(
      acks: heads.map { $0.sequence == 0 ? Head(sequence: 0, hash: .zero) : $0 }, ceiling: commits.durableCeiling,
      // Report no checkpoints from a book that this node does not trust.
      checkpoints: !health.state.serves ? [] : audit.recentReports,
      forks: Array(forkReports.prefix(ViewLimits.forksMax)))
  }

  /// Whether heartbeats and acks have stopped: the view is being changed.
  var hasPromisedToChange: Bool { seam(.silence, views.isWedged) }

  // MARK: Origins

  /// Makes room for origins that were admitted since.
  mutating func grow(_ newer: Register) {
    guard newer.count > orderedLog.logs.count else { return }
    register = newer
    for index in orderedLog.logs.count..<newer.count {
      let start = HashChain.start(cluster: configuration.cluster, origin: newer.origins[index].origin, sha)
      orderedLog.add(OriginLog(origin: OriginIndex(UInt32(index)), chainStart: start))
    }
    gossip.grow(origins: newer.count)
    peers.refresh(newer)
  }

  /// Where an origin's log ends, as a view says.
  mutating func noteTruncation(_ origin: OriginIndex, _ value: ViewValue) {
    guard origin.int < value.base.count else { return }
    orderedLog[origin].trust(through: value.base[origin.int].sequence)
    orderedLog[origin].isSealed = value.isSealed(origin)
    end(origin, at: value.truncationPoint(of: origin))
  }

  /// A log that is closed here may have grown in a view since, and the base of a later one has to be fetched.
  private mutating func reopenLogs(for value: ViewValue) {
    // The last view that was cut to may not be entered yet, so its members are not asked.
    for index in orderedLog.active where orderedLog.logs[index].end != nil && !orderedLog.logs[index].isSealed {
      end(OriginIndex(UInt32(index)), at: value.truncationPoint(of: OriginIndex(UInt32(index))))
    }
  }

  /// - Parameter cut: nil if the log may grow.
  private mutating func end(_ origin: OriginIndex, at truncation: UInt64?) {
    guard orderedLog[origin].end != truncation else { return }
    orderedLog[origin].end = truncation
    gossip.endLog(origin, at: truncation ?? .max)
  }

  // MARK: Base

  private mutating func fetchBase(of value: ViewValue, _ hash: Hash256, _ inputs: inout [ViewInput]) {
    if holds(value) { return inputs.append(.holdsBase(valueHash: hash)) }
    learn(value)
    guard !membership.bases.contains(where: { $0.hash == hash }) else { return }
    if membership.bases.count >= Self.pendingBasesMax { membership.bases.removeFirst() }
    membership.bases.append((value, hash))
  }

  private mutating func learn(_ value: ViewValue) {
    for origin in activeOrigins(of: value) where value.base[origin.int].sequence > 0 {
      gossip.learn(origin, exists: value.base[origin.int].sequence, isAnnounced: true)
    }
  }

  /// Whether part of a base is missing. Wedged members no longer announce what they hold, so they have to be asked.
  var awaitsBase: Bool { !membership.bases.isEmpty || !membership.holdsBase }

  /// Whether every entry up to a value's base is on disk here, and no other in its place.
  private mutating func holds(_ value: ViewValue) -> Bool {
    // An origin that a value admits has written nothing yet, and has no place here before the value is decided.
    guard agrees(with: value), value.base.dropFirst(orderedLog.logs.count).allSatisfy({ $0.sequence == 0 }) else {
      return false
    }
    for origin in activeOrigins(of: value) where value.base[origin.int].sequence > 0 {
      let (place, head) = (origin.int, value.base[origin.int])
      guard orderedLog.logs[place].durable >= head.sequence else { return false }
      guard let mine = orderedLog.logs[place].hash(at: head.sequence) else {
        // A base names the end of a batch, and all that is not final is in memory.
        if orderedLog.logs[place].final < head.sequence { return false }
        continue
      }
      if mine == head.hash { continue }
      if !dropBranch(of: origin) { noticeFork(origin, head.sequence, from: nil) }
      return false
    }
    return true
  }

  /// Whether the checkpoint of a value is one of this replica's. A checkpoint that is not closed here yet, or no longer
  /// kept, counts as equal.
  private mutating func agrees(with value: ViewValue) -> Bool {
    // Whose book is not believed has a sound log all the same, and the view rests on that.
    guard health.state.serves, let report = value.checkpoint,
      case .kept(let mine) = audit.checkpoints.list.find(report.number), mine.hash != report.hash
    else { return true }
    // A majority stands behind a decided value, one member behind a proposed one.
    if views.newestKnown.value.hash == value.hash {
      becomeUnsound(.contradicted) { $0.record(report.number, mine: mine.hash, theirs: report.hash) }
      return true
    }
    guard audit.isNews(checkpoint: report.number) else { return false }
    notify(.checkpointContradicted(number: report.number, mine: mine.hash, theirs: report.hash))
    health.disputes.wantsCheck = true
    return false
  }

  /// After the log has been read, checks that it still contains the base of the current view.
  mutating func checkCurrentBase() {
    membership.holdsBase = true
    let base = views.value.base
    for origin in activeOrigins(of: views.value) where orderedLog[origin].durable < base[origin.int].sequence {
      membership.holdsBase = false
      gossip.learn(origin, exists: base[origin.int].sequence, isAnnounced: true)
    }
  }

  /// Whether the book has every entry up to the base of the current view.
  var hasAppliedBase: Bool {
    activeOrigins(of: views.value).allSatisfy { orderedLog[$0].applied >= views.value.base[$0.int].sequence }
  }

  /// Whether every entry up to the base of the current view is final here.
  var isBaseFinal: Bool {
    let base = views.value.base
    return orderedLog.active.allSatisfy { $0 >= base.count || orderedLog.logs[$0].final >= base[$0].sequence }
  }

  /// Looks whether something that was asked for is here now.
  mutating func checkBases() {
    if !membership.holdsBase {
      checkCurrentBase()
      if membership.holdsBase { acknowledgeAll() }
    }
    guard !membership.bases.isEmpty else { return }
    let pending = membership.bases
    membership.bases.removeAll()
    var held: [Hash256] = []
    for base in pending where base.value.number > view.number {
      if holds(base.value) {
        held.append(base.hash)
      } else {
        membership.bases.append(base)
        // Nobody may have been known to have it.
        learn(base.value)
      }
    }
    for hash in held { change(.holdsBase(valueHash: hash)) }
  }

  // MARK: Entering

  /// A view is about to be entered: in the same commit, what lies past the base of a non-writer is cut off.
  private mutating func truncate(_ value: ViewValue) {
    // Settle this turn's batches first: they may be part of what is cut.
    var actions = spareActions.take()
    accept(incoming.drainDeliveries(), &actions)
    emit(&actions)
    // Likewise what this node took as the writer that it no longer is; nobody needs it from here on.
    if membership.former != nil || standby.isClosing { storeSealed() }
    for origin in activeOrigins(of: value) {
      let index = origin.int
      if view.isWriter(origin), value.truncationPoint(of: origin) != nil {
        arrivals.recordEnd(of: origin, view: value.number, openIn: view.number)
      }
      noteTruncation(origin, value)
      guard value.truncationPoint(of: origin) != nil, orderedLog.logs[index].held.sequence > value.base[index].sequence
      else {
        continue
      }
      void(origin, after: value.base[index])
    }
    membership.former = nil
    // It has signed nothing past its base, and a crash cannot change that while its log is closed.
    if standby.isClosing { pauseTerm() }
    // Release the quarantined entries that are part of the base.
    makeEntriesVisible()
  }

  mutating func void(_ origin: OriginIndex, after head: Head) {
    let index = origin.int
    if isOwn(origin), equivocations[origin] != nil, orderedLog.logs[index].final > head.sequence {
      return halt(
        "two logs were signed with this node's key as origin \(origin), and the other members continue the one that is "
          + "not final here. Keep this directory as evidence; to rejoin, start the node in a new directory that has "
          + "only its key")
    }
    guard orderedLog.logs[index].final <= head.sequence else {
      return halt(
        "origin \(origin) was sealed at \(head.sequence), and \(orderedLog.logs[index].final) of its entries are "
          + "final here. If a majority's directories were set back to older copies, stop all nodes, and restore from "
          + "this node's directory: `rialto restore DIR --data NEW`. Otherwise this is a bug: keep the directories of "
          + "all nodes and report it")
    }
    if let key = orderedLog.logs[index].key(after: head.sequence) { rollBack(through: key) }
    let end = head.sequence == 0 ? orderedLog.logs[index].chainStart : head.hash
    let before = orderedLog.logs[index].held.sequence
    let batches = orderedLog.logs[index].voidEntries(after: Head(sequence: head.sequence, hash: end))
    effects.append(.void(origin, after: head.sequence))
    commits.truncate(origin, after: head.sequence)
    if origin == me, seam(.spent, true) { spendOrigin(origin) }
    commits.isDue = true
    commits.close()
    notify(.voided(origin, after: head.sequence, entries: before - head.sequence))
    // If the author has signed two logs, the results sent to its clients are unknown, so neither log is resubmitted.
    if isOwn(origin), equivocations[origin] == nil { wasVoided(batches) }
  }

  private mutating func enter(_ entered: View, me: OriginIndex?) {
    let (before, last) = (self.me, view)
    view = entered
    self.me = me
    standby.isClosing = false
    writers.enter(entered, after: last, wasWriter: before.map(last.isWriter) ?? false)
    for old in last.members where !entered.contains(old) {
      let key = register[old]?.publicKey
      if let new = entered.members.last(where: { register[$0]?.publicKey == key }) { clock.median.renew(old, as: new) }
    }
    upgrade.enterView()
    membership.holdsBase = true
    membership.viewChanges += 1
    membership.bases.removeAll { $0.value.number <= entered.number }
    notify(.entered(entered, me: me))
    enterGossip()
    freezeForked()
    own.lastBeat = nil
    if !hasOriginsToSpare { closeTerm() }
    // Another member's ballot may have won: after a crash of all, each one has a term to renew.
    if own.term.isOver, views.value.origins.last?.origin.incarnation == UInt32(entered.number) {
      membership.nextProposalMicroseconds = 0
    }
    // The pause is for ballots that change nothing.
    if entered.rules > .first,
      entered.writers != last.writers || entered.members != last.members || entered.rules != last.rules
    {
      membership.nextProposalMicroseconds = 0
    }
    if let me, me != before {
      own.confirmation.markJoined()
      ackCheck = AckCheck(isDone: true)
      membership.joined(round: register[me]?.leaseRound ?? 0)
      commits.durableCeiling = views.value.floor
      clock.forgetCeiling()
      clock.dropUnbelieved()
      audit.publisher.restart(audit.newestAttested)
      becomeMember(me)
      for peer in gossip.connectedPeers { sendAddresses(addresses.book.records(of: me), to: peer) }
    }
    if let me, entered.isWriter(me), !last.isWriter(me) || me != before { startWriting() }
    checkAcks()
    acknowledgeAll()
    acceptStrangers()
    // The view is durable, so everything may be sent at once. Finality waits for the first promise.
    heartbeat(force: true)
  }

  /// This node writes as `me` from here on.
  mutating func becomeMember(_ me: OriginIndex) {
    own.begin(me, after: orderedLog[me].held.sequence)
    clock.merge(seam(.floor, views.value.floor))
    signOwnAddresses(as: me)
    gossip.watch.begin(seed: generator.next())
    membership.silent.removeAll()
  }

  /// A decided view is without this node: from here on it takes no orders and says nothing as a member.
  /// - Parameter isRenewed: it has this node as a new origin.
  private mutating func wasSealed(_ origin: OriginIndex, isRenewed: Bool) {
    // The commands of this turn belong to the sealed log, and to its void tail.
    sealOpenBatch()
    membership.former = origin
    equivocations.isLiar = false
    equivocations.equivocatesNext = false
    stopActingAsMember()
    if !membership.isLeaving, !isRenewed { notify(.sealed(origin)) }
    membership.leaveDeadlineMicroseconds = nil
  }

  /// From here on this node says nothing as a member, until it is one again.
  mutating func stopActingAsMember() {
    me = nil
    standby.isClosing = false
    own.lastBeat = nil
    own.confirmation.reset()
    if own.term != .closed { own.term = .plain }
    audit.fills.forgetOwn()
    enterGossip()
  }

  private mutating func enterGossip() {
    let directory = peers
    let members = view
    gossip.enter(members, me: me) { directory.origin(of: $0).map { members.contains($0) } ?? false }
  }
}
