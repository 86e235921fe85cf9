import Convergence
import EventLog
import Foundation
import Gossip
import Membership
import Primitives

/// A gossip node that speaks the Maelstrom protocol. It handles `init`, `topology`, `broadcast`, `read` and `echo` from
/// clients, and `gossip` from other nodes. Input and output are lines of JSON. Each broadcast value becomes one entry
/// in its node's log.
///
/// All gossip for a peer within one loop iteration is sent as one message. Source:
/// https://github.com/jepsen-io/maelstrom, doc/protocol.md.
struct MaelstromNode {
  /// Maelstrom's error codes.
  private enum Failure {
    static let notSupported = 10
    static let malformed = 12
    static let preconditionFailed = 22
  }

  private let configuration: GossipConfiguration
  private let seed: UInt64
  private var names: [String] = []
  private var name = ""
  private var node: GossipNode?
  /// Values known here, in the order in which they came, as text.
  private var values: [String] = []
  private var known: Set<Int64> = []
  private var actions: [GossipAction] = []
  private var answers: [String] = []

  init(configuration: GossipConfiguration, seed: UInt64) {
    self.configuration = configuration
    self.seed = seed
  }

  // MARK: Turns

  /// Takes lines that came together; gives the lines to write.
  mutating func receive(_ lines: [String], wallMilliseconds: UInt64, nowMicroseconds: UInt64) -> [String] {
    for line in lines { receive(line, wallMilliseconds, nowMicroseconds) }
    return endTurn()
  }

  /// Runs the timers that are due.
  mutating func tick(nowMicroseconds: UInt64) -> [String] {
    node?.tick(nowMicroseconds: nowMicroseconds, &actions)
    return endTurn()
  }

  private mutating func endTurn() -> [String] {
    note()
    var frames: [(peer: PeerIndex, texts: [String])] = []
    for action in actions {
      guard case .send(let peer, let message) = action else { continue }
      let text = "\"" + Data([message.frameType] + message.body).base64EncodedString() + "\""
      if let index = frames.firstIndex(where: { $0.peer == peer }) {
        frames[index].texts.append(text)
      } else {
        frames.append((peer, [text]))
      }
    }
    actions.removeAll(keepingCapacity: true)
    var lines = answers
    answers.removeAll(keepingCapacity: true)
    for (peer, texts) in frames {
      lines.append(line(to: names[peer.int], "\"type\":\"gossip\",\"frames\":[\(texts.joined(separator: ","))]"))
    }
    return lines
  }

  private mutating func note() {
    for batch in node?.takeAccepted() ?? [] {
      for entry in batch.entries {
        guard case .fill(let fill) = entry.payload, known.insert(fill.quantityLots).inserted else { continue }
        values.append("\(fill.quantityLots)")
      }
    }
  }

  // MARK: Messages

  private mutating func receive(_ line: String, _ wallMilliseconds: UInt64, _ now: UInt64) {
    guard let object = try? JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any],
      let source = object["src"] as? String, let body = object["body"] as? [String: Any],
      let type = body["type"] as? String
    else { return }
    let request = body["msg_id"] as? Int
    switch type {
    case "init": start(body, source, request)
    case "echo": reply(source, request, "echo_ok", "\"echo\":\(Self.text(body["echo"]))")
    case "topology": reply(source, request, "topology_ok")
    case "read": reply(source, request, "read_ok", "\"messages\":[\(values.joined(separator: ","))]")
    case "broadcast": broadcast(body, source, request, wallMilliseconds, now)
    case "gossip": gossip(body, source, now)
    default: fail(source, request, Failure.notSupported, "no message of type \(type) is known")
    }
  }

  private mutating func start(_ body: [String: Any], _ source: String, _ request: Int?) {
    guard let own = body["node_id"] as? String, let all = body["node_ids"] as? [String],
      let position = all.firstIndex(of: own), (1...Limits.membersMax).contains(all.count)
    else { return fail(source, request, Failure.malformed, "init needs node_id among 1 to 128 node_ids") }
    name = own
    names = all
    let members = all.indices.map { OriginIndex(UInt32($0)) }
    let sha = SHA256()
    var node = GossipNode(
      me: members[position], view: View(number: 0, members: members),
      chainStarts: all.map { sha.hash(Array("rialto maelstrom \($0)".utf8)) }, configuration: configuration,
      seed: seed &+ UInt64(position), reader: BatchReader(remembers: false))
    for index in all.indices where index != position { node.linkUp(PeerIndex(UInt32(index)), isMember: true) }
    self.node = node
    reply(source, request, "init_ok")
  }

  private mutating func broadcast(
    _ body: [String: Any], _ source: String, _ request: Int?, _ wallMilliseconds: UInt64, _ now: UInt64
  ) {
    guard node != nil else { return fail(source, request, Failure.preconditionFailed, "init has not come yet") }
    guard let number = body["message"] as? NSNumber, let value = Int64("\(number)") else {
      return fail(source, request, Failure.notSupported, "only integers can be broadcast")
    }
    if !known.contains(value) {
      let payload = Payload.fill(FillAttestation(maker: .none, taker: .none, priceTicks: 0, quantityLots: value))
      node?.publish([payload], wallMilliseconds: wallMilliseconds, nowMicroseconds: now, &actions)
    }
    note()
    reply(source, request, "broadcast_ok")
  }

  private mutating func gossip(_ body: [String: Any], _ source: String, _ now: UInt64) {
    guard let index = names.firstIndex(of: source), let frames = body["frames"] as? [String] else { return }
    for frame in frames {
      guard let bytes = Data(base64Encoded: frame).map({ [UInt8]($0) }), let type = bytes.first else { continue }
      let message = bytes[1...].withUnsafeBytes { raw in try? PeerMessage(frameType: type, body: raw) }
      guard let message else { continue }
      node?.receive(message, from: PeerIndex(UInt32(index)), nowMicroseconds: now, &actions)
    }
  }

  // MARK: Answers

  private static func text(_ value: Any?) -> String {
    guard let value,
      let data = try? JSONSerialization.data(
        withJSONObject: value, options: [.fragmentsAllowed, .withoutEscapingSlashes])
    else { return "null" }
    return String(decoding: data, as: UTF8.self)
  }

  private func line(to destination: String, _ body: String) -> String {
    "{\"src\":\(Self.text(name)),\"dest\":\(Self.text(destination)),\"body\":{\(body)}}"
  }

  private mutating func reply(_ destination: String, _ request: Int?, _ type: String, _ rest: String = "") {
    var body = "\"type\":\"\(type)\""
    if let request { body += ",\"in_reply_to\":\(request)" }
    if !rest.isEmpty { body += "," + rest }
    answers.append(line(to: destination, body))
  }

  private mutating func fail(_ destination: String, _ request: Int?, _ code: Int, _ text: String) {
    reply(destination, request, "error", "\"code\":\(code),\"text\":\(Self.text(text))")
  }
}
