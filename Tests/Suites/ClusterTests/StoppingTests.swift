import Membership
import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing

/// A node that is stopped stays a member. It leaves the cluster only when it is asked to leave.
@Suite(.takesTurns) struct StoppingTests {
  static let pairs = [["n1", "n2"], ["n1", "n3"], ["n2", "n3"]]

  /// The last one to stop is not needed.
  @Test(arguments: pairs) func anyTwoOfThreeGoOn(back: [String]) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let dot = try await cluster.connect("n2").accepted(.limit(instrument, .buy, 7, 1)).dot
      _ = try await agreement(cluster, cluster.names)
      // A closure inside of #require gets the name of another one here, and takes its place (Swift 6.3).
      let others = cluster.names.filter { !back.contains($0) }
      let last = try #require(others.first)
      try await cluster.stop(back[0])
      try await expectWriters(cluster, cluster.names.filter { $0 != back[0] })
      try await cluster.connect(last).accepted(.limit(instrument, .buy, 6, 1))
      _ = try await agreement(cluster, cluster.names.filter { $0 != back[0] })
      try await cluster.stop(back[1])
      try await cluster.stop(last)

      try await cluster.start(back[0])
      try await cluster.start(back[1], peers: [back[0]])
      try await expectWriters(cluster, back)
      let client = try await cluster.connect(back[0])
      try await client.accepted(.limit(instrument, .sell, 9, 1))
      let end = try await agreement(cluster, back)
      #expect(end.orders == 3 && end.tentative == 0)
      try await client.order(dot, is: .open)
    }
  }

  /// Only one of the three is a writer of the last view, and the other two have missed views and orders.
  @Test func theFirstThreeOfFiveToStopContinueAlone() async throws {
    try await withCluster(5) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      try await expectWriters(cluster, cluster.names)
      for (index, name) in cluster.names.enumerated() {
        if index < 3 {
          try await cluster.connect("n5").accepted(.limit(instrument, .buy, 7, 1))
          _ = try await agreement(cluster, Array(cluster.names[index...]))
        }
        try await cluster.stop(name)
      }
      let back = ["n1", "n2", "n3"]
      for (index, name) in back.enumerated() { try await cluster.start(name, peers: Array(back[..<index])) }
      try await expectWriters(cluster, back)
      try await cluster.connect("n1").accepted(.limit(instrument, .sell, 9, 1))
      #expect(try await agreement(cluster, back).orders == 4)
    }
  }

  @Test func orderlyRestartsUseNoOrigin() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      for name in cluster.names + cluster.names {
        let others = cluster.names.filter { $0 != name }
        try await expectWriters(cluster, cluster.names)
        let order = try await cluster.connect(name).accepted(.limit(instrument, .buy, 7, 1))
        #expect(order.dot.origin == cluster.origin(name))
        try await cluster.stop(name)
        try await expectWriters(cluster, others)
        try await cluster.connect(others[0]).accepted(.limit(instrument, .buy, 6, 1))
        try await cluster.start(name, peers: others)
      }
      try await expectWriters(cluster, cluster.names)
      let end = try await agreement(cluster, cluster.names)
      #expect(end.orders == 12 && end.origins == 3)
      // With a slow disk a restart takes over half a second, and then the others rightly find the node gone.
      #expect(cluster.log.count("no heartbeat for") == cluster.log.count("its address refuses connections"))
    }
  }

  @Test func aStopGivesClientsTheFinalAnswers() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      try await expectWriters(cluster, cluster.names)
      let (updates, accepted) = (UpdateRecorder(), AcceptedOrders())
      let client = try await cluster.connect("n3", onUpdates: updates.record)
      let server = try cluster.server("n3")
      for id in 1...500 as ClosedRange<UInt64> {
        client.submit([.limit(instrument, .buy, 7, 1)]) { _, outcome in
          guard case .accepted(let acceptance) = outcome else { return }
          accepted.add(id, acceptance)
          server.stop()
        }
      }
      #expect(try await cluster.waitUntilStopped("n3") == nil)
      try await eventually("the client is told") { !client.isConnected }
      #expect(accepted.all.allSatisfy { updates.all(of: $0.acceptance.dot).last?.flags.contains(.final) == true })
      #expect(try await agreement(cluster, ["n1", "n2"]).orders == UInt64(accepted.count))
    }
  }

  @Test func whoIsMissingIsNamed() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let address = try cluster.address("n2")
      for name in cluster.names { try await cluster.stop(name) }
      try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      let awaited = try await eventually("n1 names n2") { try await client.status().awaited }
      #expect(awaited.hasPrefix("n2"), "\(awaited), which was at \(address)")
      guard case .refused(let refusal) = try await client.submit([.limit(instrument, .buy, 7, 1)])[0] else {
        Issue.record("an order was taken")
        return
      }
      #expect(refusal.cause == .notReady && refusal.text.contains(awaited))
      try await cluster.start("n2", peers: ["n1"])
      _ = try await eventually("nobody is missing") { try await client.status().awaited == nil ? true : nil }
    }
  }

  @Test func oneLeavesWhenItIsTold() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let third = try await cluster.connect("n3")
      try await third.accepted(.limit(instrument, .buy, 7, 1))
      try await third.leavePatiently()
      #expect(try await cluster.waitUntilStopped("n3") == nil)
      try await expectMembers(cluster, ["n1", "n2"])
      #expect(try await agreement(cluster, ["n1", "n2"]).orders == 1)
    }
  }

  @Test func nobodyLeavesWithoutTheOthers() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      try await cluster.stop("n2")
      try await cluster.stop("n3")
      let client = try await cluster.connect("n1")
      do {
        try await client.leaveCluster()
        Issue.record("it has left")
      } catch ClientError.requestRefused(let refusal) {
        #expect(refusal.cause == .notReady)
      }
      try await cluster.start("n2", peers: ["n1"])
      // It is a member as before, and takes orders.
      _ = try await eventually("n1 takes orders") { try await client.status().ready ? true : nil }
      try await client.accepted(.limit(instrument, .buy, 7, 1))
    }
  }

  @Test func theOnlyMemberDoesNotLeave() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1")
      await #expect(throws: ClientError.self) { try await client.leaveCluster() }
      #expect(try await client.status().origin == 0)
    }
  }
}
