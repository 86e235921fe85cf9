import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// A node with a full disk stops acknowledging writes, but still serves reads.
@Suite(.takesTurns, .endsIfItHangs) struct FullDiskTests {
  /// No page can be added to the node's file any more.
  private func fillDisk(_ server: NodeServer) async throws {
    try await server.loop.submit {
      try server.disk.inject { try $0.file.database.execute("PRAGMA max_page_count = 1") }
    }.get()
  }

  @Test func aNodeWithAFullDiskFallsSilentAndAnswers() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let others = [try await cluster.connect("n1"), try await cluster.connect("n2")]
      let client = try await cluster.connect("n3")
      let first = try await client.accepted(.limit(instrument, .buy, 5, 1, id: ClientOrderID(1)))
      _ = try await (others + [client]).quiet()
      try await fillDisk(try cluster.server("n3"))
      var accepted: UInt64 = 1
      // Until the connection ends without an answer.
      while let outcome = try? await client.submit([
        .limit(instrument, .buy, 5, 1, id: ClientOrderID(accepted + 1))
      ])[0] {
        guard case .accepted = outcome else { break }
        accepted += 1
      }

      // It answers, says why it takes nothing, and says nothing to the others.
      let reader = try await cluster.connect("n3")
      let status = try await reader.status()
      #expect(status.health == NodeStatus.diskFull && !status.ready)
      #expect(cluster.log.contains("free space"))
      #expect(try await reader.order(.dot(first.dot)).dot == first.dot)
      #expect(try await reader.book(symbol: TestCluster.symbol).isFinal)
      #expect(try await reader.trades(count: 10).isEmpty)
      guard case .refused(let refusal) = try await reader.submit([.limit(instrument, .buy, 5, 1)])[0] else {
        Issue.record("an order was taken")
        return
      }
      #expect(refusal.cause == .storage && refusal.text.contains("free space"))
      try await expectWriters(cluster, ["n1", "n2"])
      #expect(try await reader.staleness()?.contains("disk is full") == true)
      let survey = try await rialto("status", "--cluster", "--to", cluster.address("n1").description)
      #expect(survey.code == 1 && survey.output.contains("n3: the disk is full"), "\(survey)")
      #expect(!survey.output.contains("is down"), "\(survey)")
      let later = try await reader.status()
      #expect(
        later.messagesSent == status.messagesSent && later.view == status.view
          && later.peers.allSatisfy { !$0.connected })

      // With room again it is a member again, and whatever it has taken is there.
      #expect(try await cluster.stop("n3") == nil)
      try await cluster.start("n3", peers: ["n1"])
      let restarted = try await cluster.connect("n3")
      try await eventually("the third is a member again") { try await restarted.status().ready }
      for id in 1...accepted {
        _ = try await eventually("order \(id) is known to all") {
          try await others[0].orderIfAny(.client(ClientOrderID(id)))
        }
      }
      _ = try await (others + [restarted]).expectAgreement()
    }
  }
}
