import Foundation
import TestSupport
import Testing

@Suite("rialto client-ids", .takesTurns, .endsIfItHangs)
struct ClientIDsCommandTests {
  @Test func showsAndSetsTheLimit() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      #expect(try await cluster.command("client-ids").output.contains("last ten minutes (0 of at most 1,000,000)"))
      for wrong in ["999", "10000001"] {
        let run = try await cluster.command("client-ids --max \(wrong)", code: 2)
        #expect(run.errors.contains("from 1,000 to 10,000,000"))
      }
      let set = try await cluster.command("client-ids --max 1000 --json").json()
      #expect(set["client_order_ids_max"] as? Int == 1_000 && set["client_order_id_seconds"] as? Int == 600)
      let node = try cluster.address("n1")
      #expect(try await cluster.command("log \(node)").output.contains("remember at most 1,000 client order ids"))

      try await cluster.command("flow random --count 4000 --to \(node)")
      #expect(try await cluster.command("status").output.contains("not ten minutes (1,000 of at most 1,000)"))
    }
  }
}
