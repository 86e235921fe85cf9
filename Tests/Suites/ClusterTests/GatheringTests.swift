import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns, .endsIfItHangs) struct GatheringTests {
  @Test func gatheredOrdersBecomeFinalAlsoWhenTheirNodeStops() async throws {
    try await withCluster(3) { cluster in
      for (index, name) in cluster.names.enumerated() {
        try await cluster.start(
          name, peers: Array(cluster.names[..<index]), configure: { $0.gatherMicroseconds = 100_000 })
      }
      let instrument = try await cluster.defineInstrument()
      var clients: [RialtoClient] = []
      for index in 0..<8 { clients.append(try await cluster.connect(cluster.names[index % 2])) }
      let server = try cluster.server("n1")
      var sent: [Task<Acceptance, any Error>] = []
      try await eventually("orders wait although the disk is idle") {
        for client in clients { sent.append(Task { try await client.accepted(.limit(instrument, .buy, 5, 1)) }) }
        return try await server.loop.submit { server.batcher.gathersOrders() }.get()
      }
      // Every order has reached its node when the stop begins, and the newest ones still wait.
      try await eventually("n1 has them all") { [count = sent.count / 2] in
        try await server.loop.submit { Int(server.orders.accepted) + server.orders.waitingCommands > count }.get()
      }
      try await cluster.stop("n1")
      for order in sent { _ = try await order.value }
      try await eventually("all are final") { try await clients[1].status().orders == UInt64(sent.count) }
    }
  }
}
