import Inspect
import RialtoClient
import TestSupport
import Testing

@testable import OperatorCommands
@testable import Server

/// The answers of the member n3 while it catches up after a partition.
@Suite(.takesTurns, .endsIfItHangs) struct ReturnFromCutTests {
  private func withMembers(_ body: (TestCluster, _ instrument: Dot) async throws -> Void) async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      try await expectWriters(cluster, cluster.names)
      _ = try await agreement(cluster, cluster.names)
      try await body(cluster, instrument)
    }
  }

  private func cutOff(_ cluster: TestCluster) async throws {
    try await cluster.partition([["n1", "n2"], ["n3"]])
    try await expectWriters(cluster, ["n1", "n2"])
  }

  /// The node knows that the end of its log is void, but its disk does not.
  @Test func aVoidOrderIsNeitherTentativeNorUnknownAtAStalledDisk() async throws {
    try await DiskStage.allCases.concurrently { stage in
      try await withMembers { cluster, instrument in
        let (server, third) = (try cluster.server("n3"), try await cluster.connect("n3"))
        try await cutOff(cluster)
        let id = try #require(ClientOrderID("void"))
        let void = try await third.accepted(.limit(instrument, .buy, 6, 1, id: id)).dot
        try await eventually("the file has the order") {
          if case .batch(.some) = try await third.ask(replica: .batch(void.origin, sequence: void.sequence)) {
            true
          } else {
            false
          }
        }
        try await server.withStalled(stage) {
          try await cluster.partition([])
          try await eventually("the order is void") {
            try await server.loop.submit { !server.replica.holds(void) }.get()
          }
          if stage != .journal {
            try await cluster.connect("n1").order(void, is: .open)
            try await eventually("n3 has the copy") {
              try await third.openOrders(level: .final).count == 1
            }
          }
          try await expectVoid(void, id, at: third, stage)
        }
        try await third.order(void, is: .open)
        try await eventually("explain shows both entries") {
          try await rialto("explain", "\(void)", "--to", "\(third.address)").output.contains("sent again as")
        }
      }
    }
  }

  private func expectVoid(_ void: Dot, _ id: ClientOrderID, at client: RialtoClient, _ stage: DiskStage) async throws {
    async let explained = rialto("explain", "\(void)", "--to", "\(client.address)")
    async let past = try? client.ask(replica: .past(void))
    try await [OrderReference.dot(void), .client(id)].concurrently { reference in
      let code = try await refusalCode {
        let status = try await client.order(reference).status
        #expect(status == .open || status == .pending && stage == .journal, "\(stage): \(reference)")
      }
      #expect(code != .notFound, "\(stage): \(reference)")
    }
    if case .past(let entry)? = await past {
      #expect(entry?.batch != nil && (entry?.again != nil || stage == .journal), "\(stage): \(entry as Any)")
    }
    let story = try await explained
    #expect(story.code == 2 || story.code == 0 && story.output.contains("\nvoid "), "\(stage): \(story)")
  }

  @Test func aResendIsNotNewIfItsFirstCopyHasFilled() async throws {
    try await [true, false].concurrently { isSentDuringCut in
      try await withMembers { cluster, _ in
        try await cluster.withGateway(at: "n1") { first in
          try await cluster.withGateway(at: "n3") { returning in
            let third = try await cluster.connect("n3")
            try await returning.place("BUY", 1, at: 1, as: 7)
            try await first.place("SELL", 1, at: 100, as: 8)
            try await cutOff(cluster)
            let filled = try await first.place("BUY", 1, at: 100, as: 7, "&newClientOrderId=once")
            try #require(filled["status"] == "FILLED")
            // The gateway learns from this order that nothing becomes final.
            let terms = "symbol=\(TestCluster.symbol)&side=BUY&type=LIMIT&timeInForce=GTC&price=2&quantity=1"
            _ = try await returning.ask("POST", "order", terms, as: 7)
            try await eventually("n3 is stale") { try await third.staleness() != nil }
            if !isSentDuringCut { try await cluster.partition([]) }
            async let resent = eventually("the resend is answered") { () -> HTTPTrader.Reply? in
              let reply = try await returning.place("BUY", 1, at: 100, as: 7, "&newClientOrderId=once")
              return reply.status == 200 ? reply : nil
            }
            // A cut that is still there outlasts the two seconds for which a node waits for a majority.
            _ = try await refusalCode {
              _ = try await third.finalStamp(
                level: .atLeast(Stamp(milliseconds: nowMilliseconds()), waitMilliseconds: 2_500))
            }
            try await cluster.partition([])
            let reply = try await resent
            #expect(
              reply["status"] == "FILLED" && reply["orderId"] == filled["orderId"], "\(isSentDuringCut): \(reply)")
          }
        }
      }
    }
  }
}
