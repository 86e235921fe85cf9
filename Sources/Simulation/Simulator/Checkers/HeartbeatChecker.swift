import Gossip
import Primitives
import Replica

/// Checks that a member's acks and promises are true and durable. The checker's name is `word`.
///
/// - A member acks only entries that are on its disk.
/// - A writer's promise covers only entries that are on its disk, and never exceeds the ceiling that it has stored
///   there.
/// - After a promise, the writer accepts no command with a timestamp at or below that promise.
/// - A member sends no promises or acks in a view after it has answered a ballot to change that view.
/// - When an entry becomes final, a quorum of the view has it on disk. A disk that was corrupted or lost counts as
///   having it.
struct HeartbeatChecker: Checker {
  let name = "word"
  let hearsMessages = true
  private struct Claims {
    /// As whom it spoke last.
    var origin: OriginIndex?
    /// Its highest promise as that, and the end of the log that it covers.
    var beat: (promise: Stamp, sequence: UInt64)?
    /// How many acknowledged entries were compared.
    var compared = 0
    /// In this view it has promised to say no more.
    var wedged: UInt64?
  }

  private var claims: [Claims]

  init(nodes: Int) { claims = Array(repeating: Claims(), count: nodes) }

  mutating func step(_ node: SimulatedNode, _ world: Simulation) -> String? {
    let acknowledged = world.acknowledged[node.index]
    let compared = claims[node.index].compared
    guard compared < acknowledged.count else { return nil }
    claims[node.index].compared = acknowledged.count
    guard let beat = claims[node.index].beat else { return nil }
    for entry in acknowledged[compared...] where entry.dot.origin == claims[node.index].origin {
      guard entry.dot.sequence > beat.sequence, entry.stamp <= beat.promise else { continue }
      return "\(entry.dot) has the timestamp \(entry.stamp), after \(node.name) has promised \(beat.promise)"
    }
    return nil
  }

  mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? {
    if case .view(let signed) = message, case .promise(let view, _, _, _) = signed.message {
      claims[node.index].wedged = view
    }
    guard let own = MemberClaims(message, from: node, world) else { return nil }
    for ack in own.acks where ack.head.sequence > node.disk.end(of: ack.origin) {
      return "\(node.name) acks \(ack.head.sequence) entries of \(ack.origin) and has "
        + "\(node.disk.end(of: ack.origin)) on disk"
    }
    if own.view == claims[node.index].wedged, !own.beats.isEmpty || !own.acks.isEmpty {
      return "\(node.name) beats or acks in view \(own.view), after it has promised to change it"
    }
    guard let beat = own.beats.last else { return nil }
    guard let origin = own.speaker else { return "\(node.name) sends a beat without an origin" }
    if beat.sequence > node.disk.end(of: origin) {
      return "\(node.name) acknowledges \(beat.sequence) entries of its log and has "
        + "\(node.disk.end(of: origin)) on disk"
    }
    if claims[node.index].origin != origin {
      claims[node.index].origin = origin
      claims[node.index].beat = nil
    }
    if beat.promise > claims[node.index].beat?.promise ?? .zero { claims[node.index].beat = beat }
    let ceiling: UInt64 = node.disk.number(RecordKey.clockCeiling) ?? 0
    guard beat.promise.value > ceiling else { return nil }
    return "\(node.name) promises \(beat.promise), above its durable ceiling \(Stamp(ceiling))"
  }

  /// Final means that a majority of the view has it on disk; a disk that was damaged had it.
  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    guard let view = node.process?.replica.viewValue else { return nil }
    let holders = view.members.count { member in
      let holder = world.nodes[world.machine(of: member.origin) ?? 0]
      return holder.hasLostData || holder.hasDamage || holder.disk.end(of: item.dot.origin) >= item.dot.sequence
    }
    if holders < view.view.majority {
      return "\(item.dot) is final at \(node.name), on \(holders) disks of \(view.members.count)"
    }
    return nil
  }
}
