import Foundation
import TestSupport
import Testing

@Suite("rialto client-ids", .endsIfItHangs)
struct ClientIDsCommandTests {
  @discardableResult
  private static func run(_ line: String, _ cluster: BackgroundCluster, code: Int32 = 0) async throws -> CommandOutcome
  {
    let run = try await shell("RIALTO_CLUSTER=\"$1\" \"$0\" \(line)", [cluster.path])
    #expect(run.code == code, "\(line): \(run)")
    return run
  }

  @Test func showsAndSetsTheLimit() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      #expect(try await Self.run("client-ids", cluster).output.contains("last ten minutes (0 of at most 1,000,000)"))
      for wrong in ["999", "10000001"] {
        let run = try await Self.run("client-ids --max \(wrong)", cluster, code: 2)
        #expect(run.errors.contains("from 1,000 to 10,000,000"))
      }
      let set = try await Self.run("client-ids --max 1000 --json", cluster).json()
      #expect(set["client_order_ids_max"] as? Int == 1_000 && set["client_order_id_seconds"] as? Int == 600)
      let node = try cluster.address("n1")
      #expect(try await Self.run("log \(node)", cluster).output.contains("remember at most 1,000 client order ids"))

      try await Self.run("flow random --count 4000 --to \(node)", cluster)
      #expect(try await Self.run("status", cluster).output.contains("not ten minutes (1,000 of at most 1,000)"))
    }
  }
}
