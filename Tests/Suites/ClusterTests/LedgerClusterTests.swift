import TestSupport
import Testing

@testable import RialtoClient

/// Money cannot be spent twice, whatever nodes a client uses.
@Suite(.takesTurns, .endsIfItHangs) struct LedgerClusterTests {
  @Test func oneAccountThroughThreeNodesSpendsItsMoneyOnce() async throws {
    try await withFundedCluster(dollars: 1_000) { _, clients, instrument in
      let withdrawn = try await withThrowingTaskGroup(of: UInt128.self) { group in
        for (node, client) in clients.enumerated() {
          group.addTask {
            var withdrawn: UInt128 = 0
            for round in 0..<5 {
              try await client.accepted(.limit(instrument, .buy, 100, 1))
              let outcome = try await client.outcome(of: Transfer(.withdrawal, 100, of: 1, id: "w\(node)-\(round)"))
              #expect(outcome.rejectCause == nil || outcome.rejectCause == .insufficientFunds)
              if outcome.rejectCause == nil { withdrawn += 100 }
              #expect(try await client.funds().balances.allSatisfy { $0.free + $0.locked <= Amount(whole: 1_000) })
            }
            return withdrawn
          }
        }
        var sum: UInt128 = 0
        for try await part in group { sum += part }
        return sum
      }
      _ = try await clients.quiet()
      for client in clients {
        let locked = UInt128(try await client.openOrders().count) * 100
        #expect(withdrawn + locked == 1_000)
        #expect(try await client.funds().balances == [Balance(1, usd, free: 0, locked: locked)])
      }
    }
  }

  @Test func aDepositThroughThreeNodesCountsOnce() async throws {
    try await withFundedCluster(dollars: 1_000) { _, clients, _ in
      let deposit = Transfer(.deposit, 50, of: 7, id: "d1")
      let tasks = clients.map { client in Task { try await client.outcome(of: deposit) } }
      var outcomes: [TransferOutcome] = []
      for task in tasks { outcomes.append(try await task.value) }
      #expect(outcomes.count { !$0.isRepeat } == 1 && outcomes.allSatisfy { $0.rejectCause == nil })
      #expect(Set(outcomes.map(\.record)).count == 1 && outcomes[0].record?.transfer == deposit)

      let other = try await clients[1].outcome(of: Transfer(.deposit, 51, of: 7, id: "d1"))
      #expect(other == TransferOutcome(record: outcomes[0].record, isRepeat: false, rejection: .duplicateID))
      for client in clients {
        #expect(try await client.funds(of: AccountID(7)).balances == [Balance(7, usd, free: 50)])
        #expect(try await client.transfers(of: AccountID(7)).records.map(\.transfer) == [deposit])
      }
    }
  }

  @Test func bothSidesOfAPartitionCannotSpendTheSameMoney() async throws {
    try await withFundedCluster(dollars: 1_000) { cluster, clients, instrument in
      try await cluster.partition([["n1", "n2"], ["n3"]])
      let (first, third) = (clients[0], clients[2])
      let lost = Transfer(.withdrawal, 400, of: 1, id: "minority")
      let pending = Task { try await third.transfer(lost, timeoutMilliseconds: 120_000) }
      let order = try await third.accepted(.limit(instrument, .buy, 600, 1)).dot
      try await eventually("the minority has spent it all, tentatively") {
        try await third.funds(level: .tentative).balances == [Balance(1, usd, free: 0, locked: 600)]
      }
      let final = try await third.funds(level: .atLeast(.zero, waitMilliseconds: 1))
      #expect(final.balances == [Balance(1, usd, free: 1_000)])
      #expect(try await refusalCode { _ = try await third.transfer(id: lost.id, owner: nil) } == .notReady)
      let end = try await third.transferRetention().remembered
      #expect(try await third.transfers(before: end).records.count == 1)

      try await expectWriters(cluster, ["n1", "n2"])
      #expect(try await first.outcome(of: Transfer(.withdrawal, 900, of: 1, id: "majority")).rejectCause == nil)
      try await cluster.partition([])
      let error = await #expect(throws: ClientError.self) { try await pending.value }
      guard case .void? = error else { throw TimedOut(description: "not void: \(String(describing: error))") }
      #expect(try await first.order(order, is: .rejected).rejectCause == .insufficientFunds)
      let again = try await first.outcome(of: lost)
      #expect(!again.isRepeat && again.rejectCause == .insufficientFunds)
      _ = try await clients.quiet()
      for client in clients { #expect(try await client.funds().balances == [Balance(1, usd, free: 100)]) }
    }
  }

  @Test func cancelAfterFiresInAnIdleCluster() async throws {
    try await withFundedCluster(dollars: 1_000) { _, clients, instrument in
      let order = try await clients[1].settled(.limit(instrument, .buy, 100, 3)).dot
      let long = try await clients[1].done(.cancelAfter(CancelAfter(account: AccountID(1), milliseconds: 3_600_000)))
      #expect(try await clients[1].funds().deadline?.milliseconds == long.stamp.milliseconds + 3_600_000)
      #expect(try await clients[1].status().cancelAfters == 1)
      try await clients[1].done(.cancelAfter(CancelAfter(account: AccountID(1), milliseconds: 100)))
      #expect(try await clients[2].order(order, is: .cancelled).cancelCause == .cancelAfter)
      _ = try await clients.quiet()
      let funds = try await clients[0].funds()
      #expect(funds.balances == [Balance(1, usd, free: 1_000)] && funds.deadline == nil)
    }
  }

  @Test func everyMachineIsReplacedFromSnapshots() async throws {
    try await withCluster(2, salt: 38) { cluster in
      for name in cluster.names {
        try await cluster.start(name, peers: name == "n1" ? [] : ["n1"], snapshotSeconds: 1, retainedEntries: 0)
      }
      let (buyer, seller) = (try await cluster.connect("n1"), try await cluster.connect("n2", account: 2))
      let instrument = try await buyer.openMarket()
      try await buyer.settled(.limit(instrument, .buy, 10, 300))
      try await seller.settled(.limit(instrument, .sell, 10, 100, account: 2))
      _ = try await [buyer, seller].quiet()
      let (history, trades) = (try await buyer.transfers(), try await buyer.finalTrades(of: instrument))
      #expect(trades.map(\.feeRate) == [Instrument.funded.funding?.makerFee])

      var members = cluster.names
      for (old, new) in [("n1", "n3"), ("n2", "n4")] {
        var clients: [RialtoClient] = []
        for name in members { clients.append(try await cluster.connect(name)) }
        try await eventually("the deposits are in no log") {
          try await clients[0].accepted(.cancelAll(CancelAll(account: AccountID(1), instrument: Dot("9-9")!)))
          try await Task.sleep(for: .milliseconds(100))
          for client in clients where try await client.status().logBase[safely: cluster.origin("n1")] < 4 {
            return false
          }
          return true
        }
        // A node that has run since the beginning could still serve the log from memory.
        for name in members where cluster.names.contains(name) {
          try await cluster.stop(name)
          try await cluster.start(name, peers: members.filter { $0 != name }, snapshotSeconds: 1, retainedEntries: 0)
          try await expectWriters(cluster, members, of: members)
        }
        try await cluster.start(new, peers: [old], snapshotSeconds: 1, retainedEntries: 0)
        // Its connections end when it reloads.
        try await eventually("\(new) takes orders") { (try? await cluster.connect(new).status().ready) == true }
        try await expectWriters(cluster, members + [new], of: members + [new])
        try await cluster.connect(old).leavePatiently()
        _ = try await cluster.waitUntilStopped(old)
        members = members.filter { $0 != old } + [new]
        try await expectMembers(cluster, members)
      }
      #expect(cluster.log.count("starting from snapshot") >= 2)

      for name in members {
        let client = try await cluster.connect(name)
        #expect(
          try await client.funds().balances == [Balance(1, btc, free: 99), Balance(1, usd, free: 7_000, locked: 2_000)])
        #expect(
          try await client.funds(of: AccountID(2)).balances == [Balance(2, btc, free: 900), Balance(2, usd, free: 980)])
        #expect(try await client.funds(of: .fees).balances == [Balance(0, btc, free: 1), Balance(0, usd, free: 20)])
        #expect(try await client.transfers() == history)
        #expect(try await client.outcome(of: Transfer(.deposit, 10_000, of: 1, id: "first")).isRepeat)
        #expect(try await client.auditFunds().isConserved)
        try await eventually("\(name) has the fees of old trades") {
          (try? await client.finalTrades(of: instrument)) == trades
        }
      }
    }
  }
}

extension [UInt64] {
  subscript(safely origin: OriginIndex) -> UInt64 { origin.int < count ? self[origin.int] : 0 }
}
