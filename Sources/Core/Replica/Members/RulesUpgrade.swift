import Gossip
import Membership
import Primitives

/// Which rules the other nodes know.
/// - Source: `docs/internals/views.md`.
extension Replica {
  /// A version that has no answer is sent again after this.
  private static let versionMicroseconds: UInt64 = 200_000
  /// A peer that has named none after this has an older program.
  private static let olderProgramMicroseconds: UInt64 = 1_000_000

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
    send(.recall(recall(of: peer)), to: peer)
    if hasRetiredLogs { tellVector(to: peer) }
  }
}
