import CommandSupport
import Formats
import Inspect
import OperatorCommands
import Reports
import RialtoClient

/// `cluster run --chaos corrupt`: flips a bit in one node's book, awaits the repair, and shows `diff`'s verdict.
///
/// It runs after the flow, where the damaged order cannot trade or be cancelled before `diff` looks.
struct CorruptionDrill {
  /// In any book this seed flips a bit of a filled quantity. Other seeds hit a level's sum, which names no order.
  private static let seed: UInt64 = 49
  private static let secondsMax = 60

  private let flip: String
  /// While the book was wrong.
  private let diff: DiffReport
  /// After the repair; nil if there was none in time.
  private let repaired: ClusterDiff?

  var isGood: Bool { diff.divergence.order != nil && repaired != nil }

  /// Damages the second node, and compares it with the first.
  static func run(_ cluster: LocalCluster) async throws -> CorruptionDrill {
    let waitMilliseconds = UInt64(secondsMax) * 1_000
    let (flip, request, diff) = try await withPair(cluster) { sound, victim in
      // The node would repair itself before `diff` has looked.
      try await victim.client.inject(.pause(milliseconds: waitMilliseconds))
      let flip = try await victim.client.inject(.corrupt(.bitflipBook, seed: seed))
      Output.note("chaos: a bit has flipped in the book of \(victim.label)")
      let comparison = Comparison(sound, victim)
      guard let order = try await comparison.report().divergence.book?.orders.left?.resting else {
        throw CommandError("diff has not found \(flip)", advice: "A huge book hides it: lower --rate or --seconds.")
      }
      // A node keeps the hash of an order until the order changes.
      let amend = Amend(
        account: order.account, target: .dot(order.dot), priceTicks: order.priceTicks, quantityLots: nil,
        forfeitsPriority: true)
      guard case .accepted(let entry) = try await sound.client.submit([Command.amend(amend)])[0] else {
        throw CommandError("\(sound.label) did not accept an amend of order \(order.dot)", advice: "Run this again.")
      }
      for node in [sound, victim] { try await node.client.waitUntilFinal(entry, timeoutMilliseconds: waitMilliseconds) }
      let diff = try await comparison.report()
      try await victim.client.inject(.pause(milliseconds: 0))
      return (flip, ClusterDiff.Request(places: [.node(sound.address)], isWhole: true), diff)
    }
    // A node that rebuilds its book refuses queries, and may end its connections.
    let repaired = try await poll(seconds: secondsMax, everyMilliseconds: 100) { () -> ClusterDiff? in
      let found = try? await ClusterDiff.run(request)
      return found?.verdict.kind == .repaired ? found : nil
    }
    return CorruptionDrill(flip: flip, diff: diff, repaired: repaired)
  }

  private static func withPair<Value>(
    _ cluster: LocalCluster, _ body: (NodeSource, NodeSource) async throws -> Value
  ) async throws -> Value {
    var nodes: [NodeSource] = []
    defer { for client in nodes.map(\.client) { Task { await client.close() } } }
    for name in cluster.names.prefix(2) {
      let client = try await cluster.connect(name, account: ClusterRun.account)
      nodes.append(NodeSource(client: client, address: client.address))
    }
    return try await body(nodes[0], nodes[1])
  }

  var lines: [String] {
    let failure =
      "\(diff.right) has NOT repaired its book in \(Self.secondsMax) s; keep the files with --dir, and read its log"
    return ["then a bit flipped in the memory of \(diff.right):", ""] + diff.lines + [""]
      + (repaired.map { ["$ rialto diff"] + $0.lines } ?? [failure])
  }

  var json: JSONLine {
    JSONLine([
      "node": diff.right, "done": flip, "diff": diff.json, "repaired": repaired != nil,
      "cluster_verdict": repaired?.verdict.json,
    ])
  }
}
