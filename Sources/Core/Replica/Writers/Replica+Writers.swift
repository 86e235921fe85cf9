import Gossip
import Membership
import Primitives

/// Why a node proposes to drop a writer.
public enum DropReason: Equatable, Sendable, CustomStringConvertible {
  /// The writer has not answered a batch for this long, although a majority has.
  case late(microseconds: UInt64)
  /// The writer has delayed finality this many times recently.
  case limping(times: Int)
  case linkClosed
  case silent
  case unbelieved
  case stopping

  var isAbsence: Bool { self == .linkClosed || self == .silent }

  public var description: String {
    switch self {
    case .late(let microseconds): "finality has waited for it for \(microseconds / 1_000) ms"
    case .limping(let times): "it keeps pausing: finality has waited for it \(times) times"
    case .linkClosed: "its connection has closed"
    case .silent: "it is unreachable"
    case .unbelieved: "its timestamps are too far ahead"
    case .stopping: "it is stopping"
    }
  }
}

/// Proposes who writes, and which members go.
/// - Source: `docs/internals/views.md`.
extension Replica {
  /// Writers that see the same link close propose one after the other.
  private static let dropStaggerMicroseconds: UInt64 = 10_000

  // MARK: Timing

  /// Notes who has answered the batch that is being timed, and times the next one.
  mutating func timeMembers() {
    guard let me, view.rules >= .writers else { return }
    writers.lag.advance(nowMicroseconds: now.monotonicMicroseconds, committing: commits.oldestInFlight)
    if !gossip.hasFewMembers { timePromises(me) }
    guard isWriter else { return writers.lag.end() }
    guard !views.isWedged else { return writers.lag.interrupt() }
    if let round = writers.lag.round {
      // Most calls find nothing new, and need no copy.
      let isNews = round.awaited.contains { hasAnswered($0, round, of: me) }
      let awaited = isNews ? round.awaited.filter { !hasAnswered($0, round, of: me) } : round.awaited
      writers.lag.note(awaited: awaited, spare: view.members.count - view.majority)
      guard isRoundOver() else { return }
      writers.lag.finish()
    }
    guard orderedLog[me].final < orderedLog[me].held.sequence else { return writers.lag.finish() }
    let (sequence, stamp) = (orderedLog[me].held.sequence, orderedLog[me].heldStamp)
    // A batch that all have answered already would make them seem to take no time.
    guard view.writers.contains(where: { !hasPromised(stamp, $0) }) else { return }
    writers.lag.begin(sequence: sequence, stamp: stamp, backlog: orderedLog.tentative, members: view.members)
  }

  /// A large view has much patience with a single delay, so it also counts the short ones.
  private mutating func timePromises(_ me: OriginIndex) {
    guard isWriter, !views.isWedged else { return writers.limp.interrupt() }
    let (frontier, micros) = (gossip.frontier, now.monotonicMicroseconds)
    writers.limp.notePromises(nowMicroseconds: micros) { frontier.promise(of: $0) }
    writers.limp.noteAcks(nowMicroseconds: micros) { min(frontier.acked(me, by: $0), frontier.majorityAcked(me)) }
    guard !writers.limp.isWaiting, orderedLog.tentative > 0 else { return }
    let newest = view.writers.reduce(Stamp.zero) { max($0, orderedLog[$1].heldStamp) }
    guard newest > frontier.complete else { return }
    writers.limp.beginWait(for: newest, backlog: orderedLog.tentative, nowMicroseconds: micros)
  }

  private func hasPromised(_ stamp: Stamp, _ writer: OriginIndex) -> Bool {
    gossip.frontier.hasPromised(stamp, writer, held: orderedLog[writer].visible)
  }

  private func hasAnswered(_ member: OriginIndex, _ round: LagWatch.Round, of me: OriginIndex) -> Bool {
    guard gossip.frontier.acked(me, by: member) >= round.sequence else { return false }
    // A writer that is busy with its own batches promises only between them.
    return member == me || !view.isWriter(member) || hasPromised(round.stamp, member)
  }

  /// A round lasts until the writers have promised, and the candidates have answered or are late. A candidate has half
  /// the time of a writer, so that it is not dropped again at once.
  private mutating func isRoundOver() -> Bool {
    guard let round = writers.lag.round, let patience else { return false }
    var isOver = !round.awaited.contains { view.isWriter($0) && !hasPromised(round.stamp, $0) }
    for index in writers.candidates.indices where round.awaited.contains(writers.candidates[index].member) {
      if round.elapsedMicroseconds >= patience / 2 {
        writers.candidates[index].sinceMicroseconds = now.monotonicMicroseconds
      } else {
        isOver = false
      }
    }
    return isOver
  }

  private var patience: UInt64? {
    writers.lag.patience(atLeast: leastPatience).map { seam(.patience, $0) }
  }

  /// A writer that the collector does not hear needs time to fall back. And the more writers there are, the longer is
  /// the longest pause of a healthy one.
  private var leastPatience: UInt64 {
    let tallied = gossip.collector == nil ? 0 : min(100_000 + 10_000 * UInt64(view.writers.count), 350_000)
    return max(configuration.writers.dropAfterMicroseconds, tallied)
  }

  /// The members that finality has been waiting for, for longer than a writer may make it wait.
  public func holdingUp(_ clocks: LogicalTime) -> [OriginIndex] {
    guard let oldest = orderedLog.oldestTentative,
      time(clocks).wallMilliseconds > oldest.milliseconds + configuration.writers.dropAfterMicroseconds / 1_000
    else { return [] }
    // Between two views nobody promises: the wait is for those who have a vote and are not heard.
    guard !views.isWedged else { return view.members.filter { !isHeard($0, clocks) } }
    let late = view.writers.filter { !hasPromised(oldest, $0) }
    guard late.isEmpty else { return late }
    let unacked = view.writers.filter { gossip.frontier.majorityAcked($0) < orderedLog[$0].visible }
    return view.members.filter { member in
      unacked.contains { gossip.frontier.acked($0, by: member) < orderedLog[$0].visible }
    }
  }

  // MARK: Links and offers

  mutating func writerLinkClosed(_ origin: OriginIndex, upSinceMicroseconds since: UInt64) {
    writers.candidates.removeAll { $0.member == origin }
    let micros = now.monotonicMicroseconds
    guard view.isWriter(origin), micros >= since + WriterWatch.settledLinkMicroseconds else { return }
    // The end of a link that was silent already is no news: others relay that writer, or it is late anyway.
    guard !gossip.isRelayed(origin) else { return }
    writers.closed.removeAll { $0.writer == origin }
    writers.closed.append((origin, micros))
  }

  mutating func receive(_ offer: OfferToWrite, from peer: PeerIndex) {
    guard offer.view == view.number, let member = peers.origin(of: peer), view.contains(member),
      !view.isWriter(member), equivocations[member] == nil, offer.token == nil || hasOriginsLeft
    else { return }
    writers.hear(offer, of: member, nowMicroseconds: now.monotonicMicroseconds)
  }

  // MARK: Proposing

  /// Asks for the next view, if it should differ from this one.
  mutating func proposeWriters(_ me: OriginIndex, _ micros: UInt64) {
    timeMembers()
    views.believedCeiling = Stamp(
      milliseconds: min(
        now.wallMilliseconds + Limits.stampAheadMillisecondsMax + Commits.ceilingAheadMilliseconds,
        ClockReading.wallMillisecondsMax))
    views.offers = writers.offers(in: view, nowMicroseconds: micros)
    if !views.hearsMajority, clock.median.isSet { writers.cutOffMicroseconds = micros }
    guard views.hearsMajority, views.mayVote, !views.isWedged, !views.isBehind else { return }
    let laggards = seam(.drop, isWriter) ? laggards(me, micros) : []
    writers.limp.forgetVerdicts()
    guard micros >= membership.nextProposalMicroseconds else { return }
    var request = MembershipRequest()
    // If not all can go, those that are gone come first: the late ones may be waiting for them.
    for laggard in laggards.filter({ $0.reason.isAbsence }) + laggards.filter({ !$0.reason.isAbsence }) {
      add(MembershipRequest(drops: [laggard.writer]), to: &request)
    }
    let rank = rank(of: me) { request.drops.contains($0) } ?? view.writers.count
    let stagger = UInt64(rank) * Self.proposalStaggerMicroseconds
    // A member that is leaving would count itself among those that remain.
    let silent = membership.isLeaving ? nil : longSilentMember(micros - min(micros, stagger))
    let gone = view.members.filter { $0 != me && (membership.departed.contains($0) || equivocations[$0] != nil) }
    add(MembershipRequest(removals: silent.map { [$0] } ?? [], expulsions: gone), to: &request)
    if membership.isLeaving, view.members.count > 1, isReadyToLeave(me, micros) {
      add(MembershipRequest(removals: [me]), to: &request)
    } else if isReadyToHandOver {
      add(MembershipRequest(drops: [me]), to: &request)
    }
    if isWriter {
      for offer in writers.offers(in: view, isProven: true, nowMicroseconds: micros - min(micros, stagger)) {
        request.accept(offer, in: views.value)
      }
    }
    if request.isEmpty { request.rules = rulesToPropose(micros, after: stagger) }
    guard !request.isEmpty else { return }
    for laggard in laggards where request.drops.contains(laggard.writer) {
      notify(.dropping(laggard.writer, laggard.reason))
    }
    if request.drops.contains(me) { notify(.dropping(me, .stopping)) }
    if let silent, request.removals.contains(silent) { notify(.removing(silent)) }
    membership.nextProposalMicroseconds = micros + Self.proposalPauseMicroseconds
    change(.propose(request))
  }

  /// A writer's place among those that are not left out; nil if it is not among them.
  private func rank(of writer: OriginIndex, without isLeftOut: (OriginIndex) -> Bool) -> Int? {
    guard let index = view.writers.firstIndex(of: writer), !isLeftOut(writer) else { return nil }
    return view.writers[..<index].count { !isLeftOut($0) }
  }

  private func add(_ more: MembershipRequest, to request: inout MembershipRequest) {
    var larger = request
    larger.merge(more)
    if isFeasible(larger) { request = larger }
  }

  /// Whether a ballot has a prospect: those who stay are heard, and a majority of them can write. One without would
  /// only pause finality.
  func isFeasible(_ request: MembershipRequest) -> Bool {
    guard !request.isEmpty else { return true }
    let heard = view.members.filter { isHeard($0, now) }
    let others = heard.count { !request.expulsions.contains($0) && !request.drops.contains($0) }
    let staying = view.members.filter { !request.leavers.contains($0) }
    return others >= view.majority && staying.count(where: heard.contains) > staying.count / 2
      && views.value.completed(request, with: views.offers) != nil
  }

  /// The other writers that hold finality up, or would if anything were written.
  private mutating func laggards(_ me: OriginIndex, _ micros: UInt64) -> [(writer: OriginIndex, reason: DropReason)] {
    let frontier = gossip.frontier
    writers.starting.removeAll { frontier.promise(of: $0.writer) > .zero }
    for index in writers.starting.indices where writers.starting[index].untilMicroseconds == nil {
      writers.starting[index].untilMicroseconds = micros + WriterWatch.startMicroseconds
    }
    let rank = rank(of: me) { writer in writers.closed.contains { $0.writer == writer } } ?? 0
    let isFirst = writers.closed.contains { micros >= $0.atMicroseconds + UInt64(rank) * Self.dropStaggerMicroseconds }
    let disbelieved = membersTooFarAhead(rank: rank)
    writers.lag.note { frontier.acked(me, by: $0) }
    let isHealing = writers.wasCutOff(inLast: WriterWatch.healingMicroseconds, nowMicroseconds: micros)
    return view.writers.compactMap { writer in
      guard writer != me, !isHealing || addresses.areRefused(of: writer) else { return nil }
      if isFirst, writers.closed.contains(where: { $0.writer == writer }) { return (writer, .linkClosed) }
      if let until = writers.starting.first(where: { $0.writer == writer })?.untilMicroseconds {
        guard micros >= until else { return nil }
        if peer(of: writer) == nil { return (writer, .silent) }
      }
      if membership.silent.contains(where: { $0.member == writer }) { return (writer, .silent) }
      if disbelieved.contains(writer) { return (writer, .unbelieved) }
      if let strikes = writers.limp.strikes(ofLimping: writer) { return (writer, .limping(times: strikes)) }
      let overdue = writers.lag.overdueMicroseconds(writer)
      if overdue >= writers.lag.ackPatience(atLeast: leastPatience) {
        return (writer, .late(microseconds: overdue))
      }
      return lateness(of: writer, micros).map { (writer, .late(microseconds: $0)) }
    }
  }

  /// For how long a writer has owed its promise; nil unless that is too long.
  private func lateness(of writer: OriginIndex, _ micros: UInt64) -> UInt64? {
    guard let round = writers.lag.round, let patience, !hasPromised(round.stamp, writer), !gossip.awaitsNextCollector
    else { return nil }
    let isFar = gossip.isRelayed(writer) || writers.limp.isOftenSlow(writer)
    if round.elapsedMicroseconds >= (isFar ? 2 : 1) * patience { return round.elapsedMicroseconds }
    guard writers.lag.carriedMicroseconds > 0 else { return nil }
    // A writer that fails during the wait for another one must not get all its time again in the next view. Only its
    // silence counts: a writer that is heard may have been waiting, too.
    let waited = writers.lag.carriedMicroseconds + round.elapsedMicroseconds
    let unheard = min(waited, gossip.watch.silence(of: writer, nowMicroseconds: micros))
    return unheard >= max(patience, SilenceWatch.unusualMicroseconds) ? unheard : nil
  }

  /// A member that has been silent for too long at this time, if enough would remain.
  private func longSilentMember(_ micros: UInt64) -> OriginIndex? {
    let patience = configuration.writers.removeAfterMicroseconds
    guard let silent = membership.silent.first(where: { micros - min(micros, $0.sinceMicroseconds) >= patience }),
      view.members.count > configuration.writers.membersMin ?? max(3, views.value.founders)
    else { return nil }
    return silent.member
  }
}
