import Gateway
import NIOCore
import OrderBook
import Primitives
import ReadModel
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// A node that has its open orders only from a snapshot, and so lacks their times.
@Suite(.takesTurns, .endsIfItHangs) struct OrderTimeTests {
  @Test func readsGetTheTimesFromAMember() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let (client, server) = (try await cluster.connect("n2"), try cluster.server("n2"))
      let placed = try await client.accepted(.limit(instrument, .buy, 5, 1))
      _ = try await [try await cluster.connect("n1"), client].rested()
      let reads: [() async throws -> Stamp?] = [
        { try await client.openOrders().first?.stamp },
        { try await client.order(.dot(placed.dot)).stamp },
        { try await client.finalOrder(.dot(placed.dot))?.order.detail.stamp },
      ]
      for read in reads {
        try await server.keepOnlyTheBook()
        // On a busy machine the member may be too slow, and the read is refused.
        let stamp = try await eventually("an answer") { try? await read() }
        #expect(stamp == placed.stamp)
      }
    }
  }

  @Test func withoutAMemberReadsAreRefusedAndCancelsWork() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let first = try await client.accepted(.limit(instrument, .buy, 5, 1))
      let second = try await client.accepted(.limit(instrument, .buy, 6, 1))
      _ = try await [client].rested()
      try await server.keepOnlyTheBook()
      #expect(try await refusalCode { _ = try await client.openOrders() } == .notReady)
      #expect(try await refusalCode { _ = try await client.order(.dot(first.dot)) } == .notReady)
      #expect(try await refusalCode { _ = try await client.finalOrder(.dot(first.dot)) } == .notReady)
      #expect(try await refusalCode { _ = try await client.accountUpdates() } == .notReady)
      try await cluster.withOwnGateway(at: "n1", configure: { $0.fix = $0.listen }) { gateway, trader in
        let port = try await eventually("a FIX port") { await gateway.fixAddress }
        let fix = try await FIXTrader.loggedOn(to: port)
        let order = "11=none|37=\(first.dot.orderNumber)|790=ID|55=\(TestCluster.symbol)|54=1"
        for (type, fields) in [("H", order), ("AF", "584=ID|585=7")] {
          let answer = try await fix.ask(type, fields).first ?? [:]
          #expect(answer[35] == "j" && answer[380] == "4" && answer[58]?.contains("another node") == true, "\(answer)")
        }
        let terms = "symbol=\(TestCluster.symbol)&orderId=\(first.dot.orderNumber)"
        for (path, query) in [("openOrders", ""), ("order", terms)] {
          let reply = try await trader.ask("GET", path, query, as: 1)
          #expect(reply.status == 503 && reply["msg"].contains("another node"), "\(reply)")
        }
        #expect(try await trader.ask("GET", "openOrders", "", as: 2).status == 200)
        #expect(try await trader.ask("DELETE", "order", terms, as: 1)["status"] == "CANCELED")
      }
      let address = server.address.description
      let cancelled = try await rialto("order", "cancel", second.dot.description, "--account", "1", "--to", address)
      #expect(cancelled.code == 0, "\(cancelled)")
      let third = try await client.accepted(.limit(instrument, .buy, 7, 1))
      _ = try await [client].rested()
      #expect(try await client.openOrders().map(\.stamp) == [third.stamp])
    }
  }
}

extension NodeServer {
  /// Leaves the read model as a join from a snapshot does.
  fileprivate func keepOnlyTheBook() async throws {
    try await loop.submit { [self] in
      runtime.publishFinal()
      readModel.reset(to: ReadModelState(finalBookOf: &replica), needsSaving: false)
    }.get()
  }
}
