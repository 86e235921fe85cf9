import EventLog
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

  @Test func aLockStopsSpendingAndLeavesCancelsAndMarketsWithoutMoney() async throws {
    try await withCluster(1) { cluster in
      let server = try await cluster.start("n1")
      let client = try await cluster.connect("n1")
      let funded = try await client.openMarket()
      let plain = try await client.done(.instrument(Instrument(symbol: Symbol("PLAY")!))).dot
      let (bid, free) = (EngineCommand.limit(funded, .buy, 5, 2), EngineCommand.limit(plain, .buy, 5, 2))
      let (named, paid) = (ClientOrderID("named")!, Transfer(.payment(to: AccountID(2)), 1, of: 1, id: "before"))
      let resting = try await client.settled(.limit(funded, .buy, 5, 2, id: named))
      let playing = try await client.settled(free)
      _ = try await client.outcome(of: paid)
      try await lock(server, at: 100)

      func amend(_ target: OrderReference) -> [EngineCommand] {
        [.amend(Amend(account: AccountID(1), target: target, priceTicks: 6, quantityLots: nil))]
      }
      let order = Order(instrument: funded, account: AccountID(1), side: .buy, priceTicks: 4, quantityLots: 1)
      let payment = Transfer(.payment(to: AccountID(2)), 1, of: 1, id: "during")
      let groups: [(commands: [EngineCommand], passes: Bool)] = [
        ([bid], false), ([free], true), (amend(.dot(resting.dot)), false), (amend(.client(named)), false),
        (amend(.dot(playing.dot)), true), ([.transfer(payment)], false), ([.transfer(paid)], true),
        (Replacement(Cancel(account: AccountID(1), target: .dot(resting.dot))).commands(placing: order), false),
        ([.cancel(resting)], true), ([.transfer(transfer(.deposit, id: 1))], true),
      ]
      let locked = RequestRefusal(.unsupported, Reconciliation.spendingText)
      let passed = try await client.submit(groups.flatMap(\.commands)).map { $0 != .refused(locked) }
      #expect(passed == groups.flatMap { group in group.commands.map { _ in group.passes } })
      #expect(try await client.submit(.protecting(funded)) == .refused(locked))
      let byAdmin = Transfer(.payment(to: AccountID(2)), 1, of: 1, id: "repeated-by-admin")
      #expect(try await client.transfer(byAdmin, for: KeyName(label: "operator")).rejectCause == nil)

      #expect(try await client.reconcile(timeoutMilliseconds: 60_000))
      try await client.settled(bid)
      #expect(try await client.outcome(of: payment).isRepeat == false)
    }
  }

  @Test func aVoidOrderOfAFundedMarketDoesNotComeBackDuringALock() async throws {
    try await withFundedCluster(dollars: 100) { cluster, clients, instrument in
      try await cluster.partition([["n1", "n2"], ["n3"]])
      try await expectWriters(cluster, ["n1", "n2"])
      let void = try await clients[2].accepted(.limit(instrument, .buy, 5, 1)).dot
      try await lock(cluster.server("n1"), at: 100)
      try await eventually("the lock is in the book") {
        let server = try cluster.server("n2")
        return try await server.loop.submit { server.replica.withBook { $0.arePayoutsLocked } }.get()
      }
      try await cluster.partition([])
      #expect(try await clients[0].order(void, is: .rejected).rejectCause == .sealed)
    }
  }

  @Test func aPaidOutWithdrawalThatIsForgottenIsNotDebitedAgain() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let client = try await cluster.connect("n1")
      let large = Transfer(.withdrawal, 20, of: 1, id: "retried")
      for sent in [Transfer(.deposit, 29, of: 1, id: "d"), Transfer(.withdrawal, 2, of: 1, id: "old"), large] {
        try await client.done(.transfer(sent))
      }
      try await client.done(.rememberTransfers(seconds: 1))
      try await eventually("all are forgotten") { try await client.transferRetention().forgotten == 3 }
      #expect(try await client.execute(.transfer(large)).rejectCause == .insufficientFunds)
      try await lock(cluster.server("n1"), at: 100)
      try await eventually("n2 is locked") { try await cluster.connect("n2").briefStatus().payoutLock != nil }
      func book(_ amount: String, _ id: String, account: String = "1") async throws -> CommandOutcome {
        let words = ["funds", "withdraw", amount, "USD", "--account", account, "--id", id, "--paid-out", "--to"]
        return try await rialto(words + [cluster.address("n1").description])
      }
      let (again, other, lost) = try await (book("2", "old"), book("3", "old"), book("1", "lost"))
      #expect(again.code == 0 && again.output.contains("a repeat"), "\(again)")
      #expect(other.code == 1 && other.errors.contains("belongs to another transfer"), "\(other)")
      #expect(lost.code == 0, "\(lost)")
      let (retried, mistyped) = try await (book("20", "retried"), book("2", "old", account: "2"))
      #expect(retried.code == 0 && retried.output.contains("a repeat"), "\(retried)")
      #expect(mistyped.code == 1 && mistyped.errors.contains("belongs to another transfer"), "\(mistyped)")
      #expect(try await client.funds().balances == [Balance(1, usd, free: 6)])
    }
  }

  @Test func executingAWithdrawalWaitsUntilAMajorityHasAttestedIt() async throws {
    try await withFundedCluster(dollars: 100) { cluster, clients, _ in
      let outcome = try await clients[0].execute(Command.transfer(transfer(.withdrawal, id: 1)))
      let server = try cluster.server("n1")
      let attested = try await server.loop.submit { server.replica.newestAttestedByMajority }.get()
      #expect(outcome.rejectCause == nil && attested > 0 && outcome.acceptance.stamp <= Checkpoint.lastStamp(attested))
    }
  }

  @Test func eachIncidentLocksAllNodesUntilItIsReconciled() async throws {
    try await withCluster(1) { cluster in
      func start(_ name: String, peers: [String]) async throws -> NodeServer {
        let server = try await cluster.start(name, peers: peers)
        try await eventually("\(name) takes orders") { (try? await cluster.connect(name).status().ready) == true }
        return server
      }
      var first = try await start("n1", peers: [])
      _ = try await cluster.connect("n1").transfer(transfer(.deposit, id: 1))
      try await lock(first, at: 100)
      try await cluster.stop("n1")
      first = try await start("n1", peers: [])
      let server = try await start("n2", peers: ["n1"])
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
      #expect(try await client.reconcile(timeoutMilliseconds: 60_000))
      #expect(try await client.transfer(transfer(.withdrawal, id: 2)).rejectCause == nil)
      let logged = try await server.loop.submit {
        server.replica.withBook { $0.incidentRecords.map(\.isReconciliation) }
      }.get()
      #expect(logged == [false, true, false, true])
      for forged in [EngineCommand.lockPayouts(incident(at: 300)), .reconcile(incident(at: .max - 5))] {
        await #expect(throws: ClientError.self) { try await client.execute(forged) }
      }
    }
  }
}
