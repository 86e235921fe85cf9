import Gossip
import Membership
import Primitives

/// The promises and acks that the sender of a message makes for itself: in its heartbeat, or as the collector in its
/// own tally.
struct MemberClaims {
  let view: UInt64
  let speaker: OriginIndex?
  /// Oldest first.
  let beats: [(promise: Stamp, sequence: UInt64)]
  let acks: [Ack]

  /// - Returns: nil unless the sender speaks for itself.
  init?(_ message: PeerMessage, from node: SimulatedNode, _ world: Simulation) {
    switch message {
    case .heartbeat(let heartbeat): self.init(heartbeat)
    // Others' words are old news when they are passed on; one of them may be who this node was.
    case .word(let word) where word.heartbeat.speaker == node.process?.replica.member: self.init(word.heartbeat)
    case .tally(let tally):
      guard let members = world.views.values[tally.view]?.members,
        let place = members.firstIndex(where: { world.node(of: $0) === node })
      else { return nil }
      self.init(tally, of: members[place].origin, place: place)
    default: return nil
    }
  }

  init(_ heartbeat: Heartbeat) {
    (view, speaker, acks) = (heartbeat.view, heartbeat.speaker, heartbeat.acks)
    beats = heartbeat.beat.map { [($0.promise, $0.head.sequence)] } ?? []
  }

  private init(_ tally: Tally, of collector: OriginIndex, place: Int) {
    (view, speaker) = (tally.view, collector)
    beats = tally.beats.filter { $0.writer == collector }.map { ($0.promise, $0.sequence) }
    acks = tally.acks.filter { $0.members.contains(position: place) }.map(\.ack)
  }
}
