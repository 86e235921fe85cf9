import Membership
import OrderBook
import Primitives
import Replica
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// A node locks payouts when it has evidence that final entries were lost. These tests hand it the evidence, whereas in
/// `SetBackTests` the node finds the evidence itself.
@Suite(.takesTurns, .endsIfItHangs) struct PayoutLockTests {
  private func transfer(_ kind: Transfer.Kind, id: UInt64) -> Transfer {
    Transfer(kind, Amount(units: kind == .deposit ? 9 : 1), Asset("USD")!, account: AccountID(1), id: TransferID(id))
  }

  private func incident(at stamp: UInt64) -> Incident {
    Incident(since: Stamp(stamp - 5), evidence: Stamp(stamp), through: Stamp(stamp + 5), survivor: OriginIndex(0))
  }

  private func lock(_ server: NodeServer, at stamp: UInt64) async throws {
    try await server.loop.submit { server.payouts.lockPayouts(for: incident(at: stamp)) }.get()
  }

  @Test func aTransferIsToldOnlyOnceItsFinalityIsOnDisk() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      func isStored() async throws -> Bool {
        try await server.loop.submit { server.replica.oldestUnstoredTransfer == nil }.get()
      }
      try await client.slowSyncs(milliseconds: 300)
      _ = try await client.transfer(transfer(.deposit, id: 1))
      #expect(try await isStored())
      try await client.accepted(.transfer(transfer(.deposit, id: 2)))
      try await eventually("the history has it") { try await client.transfers().records.count == 2 }
      #expect(try await isStored())
    }
  }

  @Test(arguments: [Rules.shares, .budgets, .newest]) func eachIncidentLocksAllNodesUntilItIsReconciled(
    rules: Rules
  ) async throws {
    try await withCluster(1) { cluster in
      func start(_ name: String, peers: [String], _ rules: Rules) async throws -> NodeServer {
        let server = try await cluster.start(name, peers: peers, configure: { $0.rulesMax = rules })
        try await eventually("\(name) takes orders") { (try? await cluster.connect(name).status().ready) == true }
        return server
      }
      var first = try await start("n1", peers: [], rules)
      _ = try await cluster.connect("n1").transfer(transfer(.deposit, id: 1))
      try await lock(first, at: 100)
      try await cluster.stop("n1")
      first = try await start("n1", peers: [], rules)
      let second = try await start("n2", peers: ["n1"], rules)
      // Under rules 4, n2 stands for an older program.
      let server = rules >= .budgets ? second : first
      let client = try await cluster.connect(server.name)
      func expectLock() async throws {
        try await eventually("it is locked") { try await client.briefStatus().payoutLock != nil }
        await #expect(throws: ClientError.requestRefused(RequestRefusal(.unsupported, Reconciliation.setBackText))) {
          try await client.transfer(transfer(.withdrawal, id: 2))
        }
        await #expect(throws: ClientError.requestRefused(.withheld)) {
          try await client.transfer(id: TransferID(2), owner: nil)
        }
      }
      try await expectLock()
      #expect(try await client.reconcile(timeoutMilliseconds: 60_000))
      try await lock(server, at: 103)
      #expect(try await client.briefStatus().awaitsReconciliation == false)

      try await lock(first, at: 200)
      try await expectLock()
      // As a released command does it.
      #expect(try await client.transfer(Transfer(reconciling: client.clusterID)).record != nil)
      #expect(try await client.transfer(transfer(.withdrawal, id: 2)).rejectCause == nil)
      let logged = try await server.loop.submit {
        server.replica.withBook { $0.incidentRecords.map(\.isReconciliation) }
      }.get()
      #expect(logged == (rules >= .budgets ? [false, true, false, true] : []))
      for stamp: UInt64 in [400, 500] { try await lock(server, at: stamp) }
      #expect(
        try await refusalCode { _ = try await client.transfer(Transfer(reconciling: client.clusterID)) } == .unsupported
      )
      for forged in [EngineCommand.lockPayouts(incident(at: 300)), .reconcile(incident(at: .max - 5))] {
        await #expect(throws: ClientError.self) { try await client.execute(forged) }
      }
    }
  }
}
