import CommandSupport
import Formats
import Inspect
import OperatorCommands
import Reports
import RialtoClient

/// What `rialto diff` says about a flipped bit, before and after the repair.
///
/// It needs a cluster at rest, where the damaged order cannot trade or be cancelled before `diff` looks.
struct FlipDiagnosis: Sendable {
  /// In any book this seed flips a bit of a filled quantity. Other seeds hit a level's sum, which names no order.
  static let fault = InjectedFault.corrupt(.bitflipBook, seed: 49)
  private static let secondsMax = 60

  private let flip: String
  /// While the book was wrong.
  private let diff: DiffReport
  private let request: ClusterDiff.Request
  /// After the repair; nil if there was none in time.
  private var repaired: ClusterDiff?

  var isGood: Bool { repaired != nil }

  init(flipping victim: RialtoClient, comparedWith sound: RialtoClient) async throws {
    // The node would repair itself before `diff` has looked.
    try await victim.inject(.pause(milliseconds: UInt64(Self.secondsMax) * 1_000))
    flip = try await victim.inject(Self.fault)
    let comparison = Comparison(
      NodeSource(client: sound, address: sound.address), NodeSource(client: victim, address: victim.address))
    diff = try await comparison.report()
    if diff.divergence.order == nil {
      Output.note("diff has not found the order: a huge book hides it until the node has scrubbed that part")
    }
    request = ClusterDiff.Request(places: [.node(sound.address)], isWhole: true)
    try await victim.inject(.pause(milliseconds: 0))
  }

  func afterRepair() async throws -> FlipDiagnosis {
    var after = self
    // A node that rebuilds its book refuses queries, and may end its connections.
    after.repaired = try await poll(seconds: Self.secondsMax, everyMilliseconds: 100) { () -> ClusterDiff? in
      let found = try? await ClusterDiff.run(request)
      return found?.verdict.kind == .repaired ? found : nil
    }
    return after
  }

  var lines: [String] {
    let failure =
      "\(diff.right) has NOT repaired its book in \(Self.secondsMax) s; keep the files with --dir, and read its log"
    return ["a bit flipped in the memory of \(diff.right):", ""] + diff.lines + [""]
      + (repaired.map { ["$ rialto diff"] + $0.lines } ?? [failure])
  }

  var json: JSONLine {
    JSONLine([
      "node": diff.right, "done": flip, "diff": diff.json, "repaired": repaired != nil,
      "cluster_verdict": repaired?.verdict.json,
    ])
  }
}
