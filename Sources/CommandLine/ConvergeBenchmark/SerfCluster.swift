import Foundation
import Measuring
import Synchronization

/// Serf agents on loopback, which spread user events by gossip. They store nothing, and agree on no order.
final class SerfCluster: PeerServers, @unchecked Sendable {
  /// The values of Serf's default profile, `lan`. An agent has no option for them, and does not report them.
  static let gossipMicroseconds: UInt64 = 200_000
  static let fanout = 3
  /// Serf refuses an event of more than 512 bytes, with its name and framing.
  private static let payloadBytesMax = 450
  /// Gossip has ended this long after the last event. Only the exchange of whole states, every 30 s, would bring more.
  private static let drainMicroseconds: UInt64 = 5_000_000
  private static let waitMillisecondsMax: UInt64 = 100

  private var agents: [BlockingSocket] = []
  private let isCancelled = Atomic(false)

  init(programs: PeerPrograms, directory: String) throws {
    try super.init("serf", programs, directory: directory)
  }

  /// Returns once every agent knows all others, and has finished spreading their joins.
  func start(agents count: Int) async throws {
    let ports = try PeerPrograms.freePorts(2 * count)
    let addresses = ports.map { "127.0.0.1:\($0)" }
    try launch(count) { index, _ in
      [
        program, "agent", "-node=n\(index + 1)", "-bind=\(addresses[index])", "-rpc-addr=\(addresses[count + index])",
        "-profile=lan", "-log-level=warn",
      ]
    }
    agents = try await retry("Serf does not answer") { try ports[count...].map { try BlockingSocket(port: $0) } }
    for agent in agents { try agent.call("handshake", ["Version": .number(1)]) }
    for (index, agent) in agents.enumerated().dropFirst() {
      // Gossip about a join may miss an agent, so each one joins all earlier ones.
      try agent.call("join", ["Existing": .list(addresses[..<index].map(MessagePack.text))])
      _ = try agent.receive()
    }
    try await retry("Serf's agents do not form a cluster") {
      for agent in agents {
        try agent.call("stats")
        let state = try agent.receive()["serf"]
        guard state["members"] == .text("\(count)"), state["intent_queue"] == .text("0") else {
          throw BenchError("joins are still spreading")
        }
      }
    }
    for agent in agents { try agent.call("stream", ["Type": .text("user")]) }
  }

  /// Gives each event to its agent when it is due, without waiting for earlier ones.
  /// - Returns: at `event * agents + agent`, the microseconds until that agent reported the event; nil if it did not.
  func spread(_ events: [(dueMicroseconds: UInt64, agent: Int)], payloadBytes: Int) async throws -> [UInt64?] {
    let payload = String(repeating: "a", count: min(payloadBytes, Self.payloadBytesMax))
    return try await withTaskCancellationHandler {
      try await onThread { try self.spread(events, payload: payload) }
    } onCancel: {
      isCancelled.store(true, ordering: .relaxed)
    }
  }

  private func spread(_ events: [(dueMicroseconds: UInt64, agent: Int)], payload: String) throws -> [UInt64?] {
    var times = [UInt64?](repeating: nil, count: events.count * agents.count)
    var awaited = times.count
    var sent: [UInt64] = []
    var inputs = agents.map { pollfd(fd: $0.descriptor, events: Int16(POLLIN), revents: 0) }
    let begun = Timing.microseconds()
    while awaited > 0 {
      if isCancelled.load(ordering: .relaxed) { throw CancellationError() }
      let next = events.dropFirst(sent.count).first
      let due = next.map { begun + $0.dueMicroseconds } ?? (sent.last ?? begun) + Self.drainMicroseconds
      let now = Timing.microseconds()
      if now >= due {
        guard let next else { break }
        try agents[next.agent].send(
          "event", ["Name": .text("\(sent.count)"), "Payload": .text(payload), "Coalesce": .bool(false)])
        sent.append(now)
      }
      let wait = now >= due ? 0 : min((due - now) / 1_000 + 1, Self.waitMillisecondsMax)
      guard poll(&inputs, nfds_t(agents.count), Int32(wait)) > 0 else { continue }
      for (index, agent) in agents.enumerated() where inputs[index].revents != 0 {
        while agent.hasInput(waitMilliseconds: 0) {
          guard case .text(let name) = try agent.receive()["Name"], let event = Int(name), sent.indices.contains(event),
            times[event * agents.count + index] == nil
          else { continue }
          times[event * agents.count + index] = Timing.microseconds() - sent[event]
          awaited -= 1
        }
      }
    }
    return times
  }
}

/// Serf's RPC. Requests, answers and streamed events are each a header, which a body may follow.
extension BlockingSocket {
  fileprivate func send(_ command: String, _ body: [String: MessagePack]?) throws {
    let header = MessagePack.map(["Command": .text(command), "Seq": .number(1)])
    try write(header.bytes + (body.map { MessagePack.map($0).bytes } ?? []))
  }

  /// The next header or body.
  fileprivate func receive() throws -> MessagePack {
    let value = try MessagePack.read(read)
    if case .text(let error) = value["Error"], !error.isEmpty { throw BenchError("Serf: \(error)") }
    return value
  }

  /// Sends a request, and reads the header of its answer.
  fileprivate func call(_ command: String, _ body: [String: MessagePack]? = nil) throws {
    try send(command, body)
    _ = try receive()
  }
}
