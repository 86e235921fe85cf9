import Gossip
import Membership
import OrderBook
import Primitives

/// A node's progress in upgrading to the newest protocol version.
///
/// First a view change adopts the version. Then a log entry switches the book to it.
struct RulesUpgrade: Sendable {
  /// Newer rules than the view's that all nodes know, and since when.
  fileprivate var common: (rules: Rules, sinceMicroseconds: UInt64)?
  /// When this node started, or last had a link to a node that knows no newer rules than the view's.
  fileprivate var doubtMicroseconds: UInt64?
  /// Since when this writer could have logged the entry in this view, and whether it has.
  fileprivate var dueMicroseconds: UInt64?
  fileprivate var hasLogged = false
  /// The newest protocol version that both the view and the final book follow. Versions before `shares` need no entry.
  fileprivate(set) var adopted = Rules.assumed
  /// A new cluster takes no orders until it has adopted the rules, or cannot soon. Once cleared, it stays so.
  fileprivate(set) var delaysStart: Bool
  fileprivate var delayedSinceMicroseconds: UInt64?

  init(delaysStart: Bool) { self.delaysStart = delaysStart }

  /// Only a new view can void an entry, so a writer logs at most one in each.
  mutating func enterView() { (common, dueMicroseconds, hasLogged) = (nil, nil, false) }
}

/// Which rules the other nodes know, and the rise to newer ones.
/// - Source: `docs/internals/views.md`.
extension Replica {
  /// A version that has no answer is sent again after this.
  private static let versionMicroseconds: UInt64 = 200_000
  /// A peer that has named none after this has an older program.
  private static let olderProgramMicroseconds: UInt64 = 1_000_000
  /// No view lists observers. A running observer redials within this time.
  static let redialMicroseconds = Dialer.backoffMicrosecondsMax * 3 / 2 + 200_000
  /// Each writer waits this much longer than the one after it, so that one entry is usually enough.
  private static let adoptionStaggerMicroseconds: UInt64 = 500_000
  /// Bounds the delay of a start, in case no member ever has links to all others.
  private static let startDelayMicrosecondsMax: UInt64 = 4_000_000

  /// The newest rules whose `EngineCommand.adoptRules` is final.
  package var adoptedRules: Rules { upgrade.adopted }

  /// The newest rules that a peer's program knows; nil while it has said nothing.
  public func rules(of peer: PeerIndex) -> Rules? { peers.rules(of: peer) }

  /// Whether the book has a limit of client order ids, for which its file gets a mark.
  package var hasSetIDLimit: Bool { orderedLog.engine.hasSetIDLimit }

  // MARK: Versions

  /// Tells a peer this node's version, until it answers.
  mutating func tellVersion(to peer: PeerIndex) {
    let micros = now.monotonicMicroseconds
    guard configuration.rulesMax > .first else { return }
    if peers.isVersionDue(peer, nowMicroseconds: micros, pause: Self.versionMicroseconds) {
      send(.version(configuration.programVersion), to: peer)
    }
    let linkedBefore = micros - min(micros, Self.olderProgramMicroseconds)
    if peers.takeOlderProgram(peer, than: view.rules, linkedBefore: linkedBefore) { notify(.olderProgram(peer)) }
  }

  mutating func receive(version rules: Rules, from peer: PeerIndex) {
    guard configuration.rulesMax > .first else { return }
    peers.hear(peer, knows: rules, isAnswer: false)
    gossip.recordVersion(of: peer, supports: min(rules, configuration.rulesMax))
    send(.recall(recall(of: peer)), to: peer)
    if hasRetiredLogs { tellVector(to: peer) }
  }

  // MARK: The view

  /// Notes which rules every member and every linked node knows. A member that is away may have any program.
  mutating func watchVersions(_ micros: UInt64) {
    guard view.rules < configuration.rulesMax else { return }
    let named = gossip.connectedPeers.map { peers.rules(of: $0)?.ofView }
    if upgrade.doubtMicroseconds == nil || named.contains(view.rules) { upgrade.doubtMicroseconds = micros }
    let rules = named.reduce(configuration.rulesMax) { min($0, $1 ?? .first) }
    if rules <= view.rules || view.members.contains(where: { isAway($0) }) {
      upgrade.common = nil
    } else if upgrade.common?.rules != rules {
      upgrade.common = (rules, micros)
    }
  }

  private func isAway(_ member: OriginIndex) -> Bool { member != me && peer(of: member) == nil }

  /// The protocol version for the next view, once all nodes have supported it for `wait`; nil keeps the current one.
  func rulesToPropose(_ micros: UInt64, after wait: UInt64) -> Rules? {
    guard view.rules < configuration.rulesMax else { return nil }
    // A restored log may have the entry already. No older program can read that log, so none is waited for.
    let restored = seam(.rise, hasRestoredRules ? bookRules() : view.rules, with: configuration.rulesMax)
    if restored > view.rules { return restored }
    guard let (rules, since) = upgrade.common, let doubt = upgrade.doubtMicroseconds else { return nil }
    let start = isNewCluster && orderedLog.tentative == 0 ? since : max(since, doubt + Self.redialMicroseconds)
    return micros - min(micros, wait) >= start ? rules : nil
  }

  private var isNewCluster: Bool { orderedLog.finalEntries == 0 }
  private var hasRestoredRules: Bool { view.members.count == 1 && bookRules() > max(view.rules, .assumed) }

  /// The newest protocol version that the book has adopted by this timestamp.
  private func bookRules(through stamp: Stamp = Stamp(.max)) -> Rules {
    if let since = orderedLog.engine.version7Since, since <= stamp { return .version7 }
    if let since = orderedLog.engine.version6Since, since <= stamp { return .version6 }
    if let since = orderedLog.engine.budgetsSince, since <= stamp { return .budgets }
    if let since = orderedLog.engine.sharesSince, since <= stamp { return .shares }
    return .assumed
  }

  /// Whether protocol version 4 should be adopted shortly. An absent writer arrives or is dropped within seconds.
  var expectsShares: Bool {
    if view.rules >= .shares || hasRestoredRules { return true }
    return configuration.rulesMax >= .shares && views.tieBreaker == nil
      && !view.members.contains { isAway($0) && !view.isWriter($0) }
      && gossip.connectedPeers.allSatisfy { peers.rules(of: $0) ?? .shares >= .shares }
  }

  // MARK: The entry

  mutating func tickAdoption() {
    guard upgrade.adopted < configuration.rulesMax, mayLog else { return }
    let micros = now.monotonicMicroseconds
    if upgrade.delaysStart, view.rules < .shares, !hasRestoredRules {
      let since = upgrade.delayedSinceMicroseconds ?? micros
      upgrade.delayedSinceMicroseconds = since
      let hasProspect = upgrade.common != nil || views.isWedged || micros < since + Self.startDelayMicrosecondsMax
      upgrade.delaysStart = isNewCluster && expectsShares && hasProspect
    }
    let rules = seam(.adoption, view.rules, with: configuration.rulesMax)
    if rules > max(upgrade.adopted, bookRules()) { logAdoption(of: rules, micros) }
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
    // It gets a batch of its own, because released clients cannot check the signature of that batch.
    sealOpenBatch()
    let budget = configuration.stepBudget
    let adopted: BookRules =
      switch rules {
      case .version7: .version7(budget)
      case .version6: .version6(budget)
      case .budgets: .budgets(budget)
      default: .shares
      }
    _ = log(.adoptRules(adopted), at: clock.proposal())
    sealOpenBatch()
  }

  mutating func noteAdoption() {
    let rules = min(view.rules, bookRules(through: newestFinalStamp))
    if rules > upgrade.adopted { (upgrade.adopted, upgrade.delaysStart) = (rules, false) }
  }
}
