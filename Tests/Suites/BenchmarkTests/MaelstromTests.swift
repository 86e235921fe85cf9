import Foundation
import Gossip
import TestSupport
import Testing

@testable import Laboratory

@Suite("rialto maelstrom", .takesTurns)
struct MaelstromTests {
  /// Nodes and the lines between them, without delays.
  private final class Network {
    var nodes: [MaelstromNode]
    var toClients: [[String: Any]] = []
    var now: UInt64 = 1_000_000
    var isCut = false
    var messages = 0

    init(_ count: Int, fanout: Int) {
      var configuration = GossipConfiguration()
      configuration.fanout = fanout
      nodes = (0..<count).map { _ in MaelstromNode(configuration: configuration, seed: 7) }
      let names = (0..<count).map { "\"n\($0)\"" }.joined(separator: ",")
      for index in 0..<count {
        tell(index, "{\"type\":\"init\",\"msg_id\":1,\"node_id\":\"n\(index)\",\"node_ids\":[\(names)]}")
      }
    }

    func tell(_ node: Int, _ body: String) {
      let line = "{\"src\":\"c1\",\"dest\":\"n\(node)\",\"body\":\(body)}"
      carry(nodes[node].receive([line], wallMilliseconds: 1_700_000_000_000, nowMicroseconds: now))
    }

    private func carry(_ lines: [String]) {
      var waiting = lines
      while !waiting.isEmpty {
        let line = waiting.removeFirst()
        guard let object = try? JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any],
          let destination = object["dest"] as? String, let body = object["body"] as? [String: Any]
        else {
          Issue.record("no message: \(line)")
          continue
        }
        if destination.hasPrefix("c") { toClients.append(body) }
        guard destination.hasPrefix("n"), let node = Int(destination.dropFirst()) else { continue }
        messages += 1
        if isCut { continue }
        waiting += nodes[node].receive([line], wallMilliseconds: 1_700_000_000_000, nowMicroseconds: now)
      }
    }

    func run(milliseconds: Int) {
      for _ in 0..<milliseconds / 10 {
        now += 10_000
        for index in nodes.indices { carry(nodes[index].tick(nowMicroseconds: now)) }
      }
    }

    func values(_ node: Int) -> [Int] {
      tell(node, "{\"type\":\"read\",\"msg_id\":9}")
      return (toClients.last?["messages"] as? [Int])?.sorted() ?? []
    }
  }

  @Test("init, echo, topology, broadcast and read are answered; what is unknown or malformed is refused")
  func answers() {
    let network = Network(2, fanout: 3)
    #expect(network.toClients.count == 2 && network.toClients.allSatisfy { $0["type"] as? String == "init_ok" })
    network.tell(0, "{\"type\":\"echo\",\"msg_id\":5,\"echo\":\"a \\\"b\\\" / \\u00e9\"}")
    #expect(network.toClients.last?["echo"] as? String == "a \"b\" / é")
    #expect(network.toClients.last?["in_reply_to"] as? Int == 5)
    network.tell(0, "{\"type\":\"topology\",\"msg_id\":6,\"topology\":{}}")
    #expect(network.toClients.last?["type"] as? String == "topology_ok")
    network.tell(0, "{\"type\":\"generate\",\"msg_id\":7}")
    #expect(network.toClients.last?["code"] as? Int == 10)
    network.tell(0, "{\"type\":\"broadcast\",\"msg_id\":8,\"message\":\"text\"}")
    #expect(network.toClients.last?["code"] as? Int == 10)
    network.tell(0, "{\"type\":\"broadcast\",\"msg_id\":8,\"message\":1.5}")
    #expect(network.toClients.last?["code"] as? Int == 10)
    let answered = network.toClients.count
    network.tell(0, "7}")
    #expect(network.toClients.count == answered, "what is no message is dropped")
    var early = MaelstromNode(configuration: GossipConfiguration(), seed: 1)
    let refusal = early.receive(
      ["{\"src\":\"c1\",\"dest\":\"n0\",\"body\":{\"type\":\"broadcast\",\"msg_id\":1,\"message\":4}}"],
      wallMilliseconds: 1, nowMicroseconds: 1)
    #expect(refusal.count == 1 && refusal[0].contains("\"code\":22"))
  }

  @Test("values are everywhere, once each; with everybody in reach at one message a node", arguments: [2, 11])
  func broadcast(_ fanout: Int) {
    let network = Network(12, fanout: fanout)
    let values = [5, 0, -3, 1 << 40]
    for (node, value) in values.enumerated() {
      network.tell(node, "{\"type\":\"broadcast\",\"msg_id\":2,\"message\":\(value)}")
      network.tell(node, "{\"type\":\"broadcast\",\"msg_id\":3,\"message\":\(value)}")
    }
    if fanout == 11 { #expect(network.messages == 4 * 11) }
    network.run(milliseconds: 2_000)
    for node in 0..<12 { #expect(network.values(node) == values.sorted()) }
  }

  @Test("what was said while nobody heard is repaired")
  func repair() {
    let network = Network(5, fanout: 4)
    network.isCut = true
    for node in 0..<5 { network.tell(node, "{\"type\":\"broadcast\",\"msg_id\":2,\"message\":\(node)}") }
    network.run(milliseconds: 1_000)
    for node in 0..<5 { #expect(network.values(node) == [node]) }
    network.isCut = false
    network.run(milliseconds: 3_000)
    for node in 0..<5 { #expect(network.values(node) == [0, 1, 2, 3, 4]) }
  }

  @Test("the settings that the help names are those that .ci/maelstrom judges")
  func settings() throws {
    let script = try Repository.text(of: ".ci/maelstrom")
    let judged = script.matches(of: /(?m)^(?:direct|together)='([^']+)'$/).map { String($0.1) }
    #expect(judged.count == 2)
    let named = MaelstromCommand.configuration.discussion.replacing(/\\\n +/, with: "").split(separator: "\n")
    for settings in judged { #expect(named.contains { $0.hasSuffix("rialto maelstrom \(settings)") }, "\(settings)") }
  }
}
