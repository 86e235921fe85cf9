import Gossip
import Membership
import OrderBook
import Primitives

/// A node's progress in upgrading to the newest protocol version.
///
/// First a view change adopts the version. Then a log entry switches the book to it.
struct RulesUpgrade: Sendable {
  /// The protocol version that the next view should name, and since when.
  fileprivate var target: (rules: Rules, sinceMicroseconds: UInt64)?
  /// When this node started, or last had a link to a node that knows no newer rules than the view's.
  fileprivate var doubtMicroseconds: UInt64?
  /// When this node first heard a quorum.
  fileprivate var quorumMicroseconds: UInt64?
  /// Since when this writer could have logged the entry in this view, and whether it has.
  fileprivate var dueMicroseconds: UInt64?
  fileprivate var hasLogged = false
  /// The newest protocol version that both the view and the final book follow. Versions before `shares` need no entry.
  fileprivate(set) var adopted = Rules.assumed

  /// Only a new view can void an entry, so a writer logs at most one in each.
  mutating func enterView() { (target, dueMicroseconds, hasLogged) = (nil, nil, false) }
}

/// Which rules the other nodes know, and the rise to newer ones.
/// - Source: `docs/internals/views.md`.
extension Replica {
  /// A version that has no answer is sent again after this.
  private static let versionMicroseconds: UInt64 = 200_000
  /// No view lists observers. A running observer redials within this time.
  static let redialMicroseconds = Dialer.backoffMicrosecondsMax * 3 / 2 + 200_000
  /// Each writer waits this much longer than the one after it, so that one entry is usually enough.
  private static let adoptionStaggerMicroseconds: UInt64 = 500_000
  /// The founders wait this long for each other, in case no member ever has links to all others.
  private static let foundingMicrosecondsMax: UInt64 = 4_000_000

  /// The newest rules whose `EngineCommand.adoptRules` is final.
  package var adoptedRules: Rules { upgrade.adopted }

  /// The newest rules that a peer's program knows; nil while it has said nothing.
  public func rules(of peer: PeerIndex) -> Rules? { peers.rules(of: peer) }

  // MARK: Versions

  /// Tells a peer this node's version, until it answers.
  mutating func announceVersion(to peer: PeerIndex) {
    let micros = now.monotonicMicroseconds
    if peers.isVersionDue(peer, nowMicroseconds: micros, pause: Self.versionMicroseconds) {
      send(.version(configuration.rulesMax), to: peer)
    }
    reportIfOutdated(peer)
  }

  /// Whether a peer has named a version that is too old for this node or for its view. The host then ends the link.
  package func isOutdated(_ peer: PeerIndex) -> Bool {
    peers.rules(of: peer) ?? .newest < max(view.rules, configuration.peerRulesMin)
  }

  private mutating func reportIfOutdated(_ peer: PeerIndex) {
    if isOutdated(peer), peers.markReported(peer) { notify(.olderProgram(peer)) }
  }

  mutating func receive(version rules: Rules, from peer: PeerIndex) {
    peers.hear(peer, knows: rules, isAnswer: false)
    reportIfOutdated(peer)
    send(.recall(recall(of: peer)), to: peer)
  }

  // MARK: The view

  mutating func watchVersions(_ micros: UInt64) {
    guard view.rules < configuration.rulesMax else { return }
    let named = gossip.connectedPeers.map { peers.rules(of: $0) }
    if upgrade.doubtMicroseconds == nil || named.contains(view.rules) { upgrade.doubtMicroseconds = micros }
    if upgrade.quorumMicroseconds == nil, views.hearsMajority { upgrade.quorumMicroseconds = micros }
    let rules = attainableRules(named, micros)
    guard rules > view.rules else { return upgrade.target = nil }
    if upgrade.target?.rules != rules { upgrade.target = (rules, micros) }
  }

  /// The version that the cluster can move to now. A quorum is enough for `Rules.minimum`, since a member that returns
  /// with an older program is refused. A newer version needs every member, and every linked node.
  /// - Parameter named: the version of each linked node, if it has named one.
  private func attainableRules(_ named: [Rules?], _ micros: UInt64) -> Rules {
    let isAnyAway = view.members.contains { isAway($0) }
    if view.rules == .first, isAnyAway { return view.rules }
    let common = isAnyAway ? view.rules : named.reduce(configuration.rulesMax) { min($0, $1 ?? view.rules) }
    guard view.rules < .minimum else { return common }
    // Commands wait for the minimum, so the wait for observers must come after it.
    guard isEmptyCluster else { return .minimum }
    // A new cluster starts with one view change, unless a founder is late.
    let isFounding = view.number == 0 && micros < (upgrade.quorumMicroseconds ?? micros) + Self.foundingMicrosecondsMax
    return isFounding ? common : max(common, .minimum)
  }

  /// A member is present once it has named a version that this node accepts.
  private func isAway(_ member: OriginIndex) -> Bool {
    member != me && peer(of: member).flatMap { peers.rules(of: $0) } ?? .first < .minimum
  }

  /// The members without which the cluster cannot leave protocol version 1.
  package var membersAwaitedForUpgrade: [OriginIndex] {
    view.rules == .first ? view.members.filter { isAway($0) } : []
  }

  /// The protocol version for the next view, once it has been attainable for `wait`; nil keeps the current one.
  func rulesToPropose(_ micros: UInt64, after wait: UInt64) -> Rules? {
    guard view.rules < configuration.rulesMax else { return nil }
    // A restored log may have the entry already. No older program can read that log, so none is waited for.
    let restored = seam(.rise, view.members.count == 1 ? bookRules() : view.rules, with: configuration.rulesMax)
    if restored > view.rules, restored >= .minimum { return restored }
    guard let (rules, since) = upgrade.target, let doubt = upgrade.doubtMicroseconds else { return nil }
    let start = rules == .minimum || isEmptyCluster ? since : max(since, doubt + Self.redialMicroseconds)
    return micros - min(micros, wait) >= start ? rules : nil
  }

  /// Under protocol version 1 nobody is dropped or removed: the members only upgrade the protocol.
  mutating func proposeUpgradeFromFirstRules(_ me: OriginIndex, _ micros: UInt64) {
    guard !views.isWedged, !views.isBehind, micros >= membership.nextProposalMicroseconds,
      let rank = view.members.firstIndex(of: me),
      let rules = rulesToPropose(micros, after: UInt64(rank) * Self.proposalStaggerMicroseconds)
    else { return }
    membership.nextProposalMicroseconds = micros + Self.proposalPauseMicroseconds
    change(.propose(MembershipRequest(rules: rules)))
  }

  private var isEmptyCluster: Bool { orderedLog.finalEntries == 0 && orderedLog.tentative == 0 }

  /// The newest protocol version that the book has adopted by this timestamp.
  private func bookRules(through stamp: Stamp = Stamp(.max)) -> Rules {
    if let since = orderedLog.engine.version8Since, since <= stamp { return .version8 }
    if let since = orderedLog.engine.version7Since, since <= stamp { return .version7 }
    if let since = orderedLog.engine.version6Since, since <= stamp { return .version6 }
    if let since = orderedLog.engine.budgetsSince, since <= stamp { return .budgets }
    if let since = orderedLog.engine.quotasSince, since <= stamp { return .shares }
    return .assumed
  }

  // MARK: The entry

  mutating func tickAdoption() {
    guard upgrade.adopted < configuration.rulesMax, mayLog else { return }
    let rules = seam(.adoption, view.rules, with: configuration.rulesMax)
    if rules >= .minimum, rules > max(upgrade.adopted, bookRules()) {
      logAdoption(of: rules, now.monotonicMicroseconds)
    }
  }

  /// The last writer goes first, so that the first node's log begins with a client's command.
  private mutating func logAdoption(of rules: Rules, _ micros: UInt64) {
    guard !upgrade.hasLogged, let me, let rank = view.writers.firstIndex(of: me),
      views.mayVote, !views.isWedged, !views.isBehind, tentativeRoom > own.openCount
    else { return }
    // Just after a restart the log may have the entry, and the book not yet.
    guard orderedLog.counters.applications > 0 || orderedLog.unapplied == 0 else { return }
    let since = upgrade.dueMicroseconds ?? micros
    upgrade.dueMicroseconds = since
    guard micros >= since + UInt64(view.writers.count - 1 - rank) * Self.adoptionStaggerMicroseconds else { return }
    upgrade.hasLogged = true
    guard let adopted = BookRules(version: rules.rawValue, configuration.stepBudget) else {
      preconditionFailure("the book knows every version that a view may name")
    }
    _ = log(.adoptRules(adopted), at: clock.proposal())
    sealOpenBatch()
  }

  mutating func noteAdoption() {
    upgrade.adopted = max(upgrade.adopted, min(view.rules, bookRules(through: newestFinalStamp)))
  }
}
