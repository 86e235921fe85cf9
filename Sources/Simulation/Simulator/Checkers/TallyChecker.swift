import Gossip
import Membership

/// Checks that a tally contains only promises and acks that their members really sent in the tally's view.
///
/// `HeartbeatChecker` checks that those promises and acks were true when they were sent.
struct TallyChecker: Checker {
  let name = "tally"
  let hearsMessages: Bool
  private static let membersMin = 7

  /// All promises and acks that members have sent in one view. Used only for lookups, never iterated.
  private struct Sent {
    var beats: Set<WriterBeat> = []
    var acks: [Ack: MemberSet] = [:]
  }

  private var sentByView: [UInt64: Sent] = [:]
  /// A message goes to many peers in a row, and one look is enough.
  private var last: (node: Int, message: PeerMessage)?

  init(nodes: Int) { hearsMessages = nodes >= Self.membersMin }

  mutating func sent(_ message: PeerMessage, _ node: SimulatedNode, _ world: Simulation) -> String? {
    if let last, last.node == node.index, last.message == message { return nil }
    last = (node.index, message)
    if case .word(let word) = message {
      note(MemberClaims(word.heartbeat), world)
    } else if let claims = MemberClaims(message, from: node, world) {
      note(claims, world)
    }
    guard case .tally(let tally) = message else { return nil }
    return flaw(of: tally, world).map { "the tally of \(node.name) in view \(tally.view) \($0)" }
  }

  private mutating func note(_ claims: MemberClaims, _ world: Simulation) {
    guard let speaker = claims.speaker,
      let index = world.views.values[claims.view]?.members.firstIndex(where: { $0.origin == speaker })
    else { return }
    for (promise, sequence) in claims.beats {
      sentByView[claims.view, default: Sent()].beats.insert(
        WriterBeat(writer: speaker, promise: promise, sequence: sequence))
    }
    for ack in claims.acks {
      sentByView[claims.view, default: Sent()].acks[ack, default: []].formUnion(MemberSet(position: index))
    }
  }

  private func flaw(of tally: Tally, _ world: Simulation) -> String? {
    guard let value = world.views.values[tally.view], value.rules >= .shares else {
      return "may reach programs that cannot read it"
    }
    let sent = sentByView[tally.view] ?? Sent()
    for beat in tally.beats where !sent.beats.contains(beat) {
      return "has a promise of \(beat.promise) after \(beat.writer)-\(beat.sequence), which that writer has not sent"
    }
    for shared in tally.acks {
      let unproven = shared.members.subtracting(sent.acks[shared.ack] ?? [])
      if unproven.isEmpty { continue }
      return "has an ack of \(shared.ack.origin)-\(shared.ack.head.sequence), which the member at place "
        + "\(unproven.rawValue.trailingZeroBitCount) has not sent"
    }
    return nil
  }
}
