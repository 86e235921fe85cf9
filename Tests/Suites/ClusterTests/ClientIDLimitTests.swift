import Dispatch
import Membership
import OrderBook
import RialtoClient
import Storage
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns, .endsIfItHangs) struct ClientIDLimitTests {
  @Test func raisingTheMarkDoesNotWaitForTheTables() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1", configure: { $0.rulesMax = .version6 })
      _ = try await cluster.defineInstrument()
      let (began, release) = (DispatchSemaphore(value: 0), DispatchSemaphore(value: 0))
      func mark() throws -> FileMark { try Store.openReadOnly(directory: cluster.directory("n1")).mark() }
      func hasBegun() -> Bool { began.wait(timeout: .now()) == .success }
      let longRun: HistoryThread.Chore = { _ in
        began.signal()
        release.wait()
      }
      do {
        defer { release.signal() }
        try await eventually("the thread takes work") {
          try await server.loop.submit { server.disk.offerUpkeep(longRun) }.get()
        }
        try await eventually("the thread is busy") { hasBegun() }
        try await server.loop.submit { server.disk.raiseMark(to: .version7) }.get()
        #expect(try mark() == .version6)
      }
      try await eventually("the file is marked") { try mark() == .version7 }
    }
  }

  @Test func theLimitOutlivesItsEntryARestartAndAJoin() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1", peers: [], snapshotSeconds: 1, retainedEntries: 0)
      var client = try await cluster.connect("n1")
      let instrument = try await client.openMarket()
      func order(_ id: UInt64) async throws -> EngineCommand {
        .order(
          Order(
            instrument: instrument, account: AccountID(1), side: .buy, timeInForce: .immediateOrCancel, priceTicks: 10,
            quantityLots: 100, clientOrderID: ClientOrderID(id),
            clientTimeMilliseconds: try await client.status().clockMilliseconds))
      }
      var first: [Dot] = []
      for id in 1...UInt64(5) { first.append(try await client.settled(order(id)).dot) }
      let entry = try await client.done(.rememberIDs(atMost: 3)).dot
      let other = try await cluster.connect("n1", account: 2)
      try await eventually("the entry is in no log") {
        try await other.accepted(.cancelAll(CancelAll(account: AccountID(2), instrument: Dot("9-9")!)))
        try await Task.sleep(for: .milliseconds(100))
        return try await client.status().logBase[safely: entry.origin] >= entry.sequence
      }
      try await cluster.stop("n1")
      try await cluster.start("n1", peers: [], snapshotSeconds: 1, retainedEntries: 0)
      try await cluster.start("n2", peers: ["n1"], snapshotSeconds: 1, retainedEntries: 0)
      // Its connections end when it reloads.
      try await eventually("n2 takes orders") { (try? await cluster.connect("n2").status().ready) == true }
      try await expectWriters(cluster, ["n1", "n2"], of: ["n1", "n2"])
      #expect(cluster.log.contains("starting from snapshot"))
      client = try await cluster.connect("n2")

      let status = try await client.status()
      #expect(status.clientOrderIDs == 3 && status.clientOrderIDsMax == 3 && status.clientOrderIDSeconds ?? 600 < 600)
      let (kept, older) = (try await client.settled(order(5)).dot, try await client.settled(order(2)).dot)
      // A repeat is one more name of the first order.
      #expect(try await client.order(kept, is: .cancelled).dot == first[4])
      // The book keeps an account's newest ids beyond the limit.
      #expect(try await client.order(older, is: .cancelled).dot == first[1])
      _ = try await [client, try await cluster.connect("n1")].expectAgreement()
    }
  }
}
