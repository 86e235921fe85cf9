import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// A query for an order's outcome has the same answer at every node and through every interface.
@Suite(.takesTurns, .endsIfItHangs) struct OrderFateTests {
  @Test func aRepetitionIsAnsweredWithTheOrderThatItRepeats() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      try await client.accepted(.limit(instrument, .sell, 5, 9))
      let order = EngineCommand.order(
        Order(
          instrument: instrument, account: AccountID(1), side: .buy, priceTicks: 5, quantityLots: 2, postOnly: true,
          clientOrderID: ClientOrderID(7), clientTimeMilliseconds: nowMilliseconds()))
      let first = try await client.accepted(order)
      let again = try await client.accepted(order)
      for isFinal in [false, true] {
        if isFinal { _ = try await [client].rested() }
        for reference in [.dot(first.dot), .dot(again.dot), .client(ClientOrderID(7))] as [OrderReference] {
          let found = try await client.order(reference, level: isFinal ? .final : .tentative)
          #expect(found.dot == first.dot && found.rejectCause == .wouldTrade, "\(reference), final: \(isFinal)")
        }
      }
    }
  }

  /// Orders that had ended before the snapshot are not in it.
  @Test func aNodeThatJoinedFromASnapshotAsksTheOthers() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      let instrument = try await cluster.defineInstrument()
      let first = try await cluster.connect("n1")
      // Nobody else trades at this price.
      let open = try await first.accepted(.limit(instrument, .sell, 5_000, 9))
      let filled = try await first.accepted(.limit(instrument, .buy, 5_000, 2, id: ClientOrderID(7)))
      var seed: UInt64 = 90
      try await eventually("the beginning of the log is dropped") {
        seed += 1
        var flow = TestFlow(instrument, account: 2, seed: seed)
        try await flow.run(50, to: cluster.connect("n1", account: 2))
        return try await first.status().logBase.first ?? 0 > filled.dot.sequence
      }
      // What it has in memory it would still show.
      try await cluster.stop("n1")
      try await cluster.start("n1", snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start(
        "n2", peers: ["n1"], snapshotSeconds: 1, retainedEntries: 0, configure: { $0.fetchesHistory = false })
      let (asked, joined) = (try await cluster.connect("n1"), try await ready("n2", cluster))
      #expect(cluster.log.contains("starting from snapshot"))
      // After a restart the end of the log is tentative again for a moment.
      _ = try await [asked].quiet()

      for reference in [.dot(filled.dot), .client(ClientOrderID(7)), .dot(open.dot)] as [OrderReference] {
        let expected = try await asked.order(reference, level: .final)
        #expect(!expected.fills.isEmpty)
        // On a busy machine it may find nobody to ask in time.
        for level in [.final, .tentative] as [ReadLevel] {
          try await eventually("\(reference) is told alike") {
            (try? await joined.order(reference, level: level)) == expected
          }
        }
      }
      let trades = try await asked.trades(count: 1_000)
      try await eventually("trades are told alike") { try await joined.trades(count: 1_000) == trades }
      // Sent again, it is still the same order.
      let again = try await joined.accepted(.limit(instrument, .buy, 5_000, 2, id: ClientOrderID(7)))
      try await eventually("the repetition is answered with the order") {
        let named = try? await joined.order(.dot(again.dot))
        return named?.dot == filled.dot && named?.status == .filled
      }

      // Without anybody to ask it says so.
      try await cluster.stop("n1")
      let unknown = await #expect(throws: ClientError.self) { try await joined.order(.client(ClientOrderID(7))) }
      let text = "\(try #require(unknown))"
      #expect(text.contains("joined from a snapshot") && text.contains("n1 at 127.0.0.1:"))
    }
  }

  private func ready(_ name: String, _ cluster: TestCluster) async throws -> RialtoClient {
    try await eventually("\(name) takes orders") {
      // Its connections end when it reloads.
      let client = try? await cluster.connect(name)
      return try? await client?.status().ready == true ? client : nil
    }
  }

  @Test func whatAnotherProgramHasChangedIsNotTold() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      var client = try await cluster.connect("n1")
      let order = try await client.accepted(.limit(instrument, .buy, 5, 2))
      _ = try await [client].rested()
      let expected = try await client.order(.dot(order.dot))
      let change = "UPDATE orders SET price = 99, quantity = 1000, status = 3"
      for isStopped in [false, true] {
        if isStopped { try await cluster.stop("n1") }
        let other = try SQLiteConnection(cluster.directory("n1") + "/" + Store.fileName)
        other.wait(milliseconds: CInt(Patience.milliseconds))
        try other.run(change)
        other.close()
        if isStopped { try await cluster.start("n1") }
        client = try await cluster.connect("n1")
        #expect(try await client.order(.dot(order.dot)) == expected, "stopped: \(isStopped)")
        try await eventually("it is restored") {
          cluster.log.count("another program had changed") == (isStopped ? 2 : 1)
        }
      }
    }
  }

  @Test func theReadableViewShowsWhatHasExpiredOnAQuietCluster() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let expiry = Stamp(milliseconds: nowMilliseconds() + 8_000)
      let order = try await client.accepted(
        .order(
          Order(
            instrument: instrument, account: AccountID(1), side: .buy, timeInForce: .goodTillDate, priceTicks: 5,
            quantityLots: 2, expiry: expiry)))
      // It is in the history tables when somebody has asked for it.
      _ = try await client.order(order.dot, is: .expired)
      let path = cluster.directory("n1") + "/" + Store.fileName
      let row = try SQLiteConnection(path).string(
        "SELECT status || ' ' || open || ' ' || quantity FROM orders_readable")
      #expect(row == "expired 0 2")
    }
  }
}
