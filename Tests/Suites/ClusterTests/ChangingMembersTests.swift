import OrderBook
import Primitives
import RialtoClient
import Server
import TestSupport
import Testing

/// Members join and leave while a cluster runs.
@Suite(.takesTurns) struct ChangingMembersTests {
  @Test func aNewNodeJoinsWhileTheOthersTrade() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let first = try await cluster.connect("n1")
      for price in 1...50 { try await first.accepted(.limit(instrument, .buy, Int64(price), 1)) }
      let trading = Task {
        var refused = 0
        for price in 51...150 {
          if case .refused = try await first.submit([.limit(instrument, .buy, Int64(price), 1)])[0] { refused += 1 }
        }
        return refused
      }
      try await cluster.start("n4", peers: ["n2"])
      try await expectMembers(cluster, ["n1", "n2", "n3", "n4"])
      #expect(try await trading.value == 0, "nobody was kept from trading")
      let fourth = try await cluster.connect("n4")
      #expect(try await fourth.accepted(.limit(instrument, .sell, 200, 1)).dot.origin == OriginIndex(3))
      let end = try await agreement(cluster, ["n1", "n2", "n3", "n4"])
      // A ballot that takes long may be ended by a view of the same members.
      let changes = end.events.filter { $0.kind == .added || $0.kind == .removed }
      #expect(end.orders == 151 && changes.map(\.member) == ["n4"], "\(changes)")
    }
  }

  @Test func whoLeavesIsNotWaitedFor() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let third = try await cluster.connect("n3")
      let dot = try await third.accepted(.limit(instrument, .buy, 7, 1)).dot
      try await third.leavePatiently()
      try await expectMembers(cluster, ["n1", "n2"])
      #expect(!cluster.log.contains("is unreachable: no heartbeat"), "it said so itself")
      let first = try await cluster.connect("n1")
      try await first.accepted(.limit(instrument, .sell, 9, 1))
      let end = try await agreement(cluster, ["n1", "n2"])
      #expect(end.orders == 2 && end.tentative == 0)
      try await first.order(dot, is: .open)
    }
  }

  @Test func aSilentMemberIsRemovedInTimeAndComesBackAsANewOrigin() async throws {
    try await withCluster(3) { cluster in
      for name in cluster.names {
        try await cluster.start(
          name, peers: name == "n1" ? [] : ["n1"],
          configure: { ($0.writers.removeAfterMicroseconds, $0.writers.membersMin) = (2_000_000, 2) })
      }
      let instrument = try await cluster.defineInstrument()
      let third = try await cluster.connect("n3")
      let dot = try await third.accepted(.limit(instrument, .buy, 7, 1)).dot
      _ = try await agreement(cluster, cluster.names)
      try await cluster.stop("n3")
      try await expectMembers(cluster, ["n1", "n2"])
      let first = try await cluster.connect("n1")
      try await first.accepted(.limit(instrument, .sell, 9, 1))
      try await cluster.start("n3", peers: ["n1"])
      try await expectMembers(cluster, ["n1", "n2", "n3"])
      let again = try await cluster.connect("n3")
      #expect(try await again.accepted(.limit(instrument, .buy, 6, 1)).dot.origin == OriginIndex(3))
      let end = try await agreement(cluster, cluster.names)
      #expect(end.orders == 3 && end.tentative == 0)
      try await again.order(dot, is: .open)
    }
  }

  @Test func whoHasTheJoinMutexIsNamed() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      try await expectMembers(cluster, cluster.names)
      try await cluster.connect("n3").leavePatiently()
      _ = try await cluster.waitUntilStopped("n3")
      try await expectMembers(cluster, ["n1", "n2"])
      let first = try await cluster.connect("n1")
      func launch() throws -> RialtoProcess {
        try cluster.launch("n3", peers: [cluster.address("n1")], more: ["--rejoin", "--demo", "--die-at", "lease"])
      }
      var joiner = try launch()
      let mutex = try await eventually("n3 has the join mutex") {
        let isOver = !joiner.isRunning
        let mutex = try await first.status().joinMutex
        if mutex.holder != nil { return mutex }
        // It had it for two seconds, and nobody looked.
        if isOver { joiner = try launch() }
        return nil
      }
      #expect(mutex.holder == cluster.key("n3").publicKey.nodeID.description)
      #expect(mutex.holderName == "n3")
    }
  }

  @Test func allComeBackAtOnceAsWhoTheyWere() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      try await cluster.connect("n2").accepted(.limit(instrument, .buy, 7, 1))
      let before = try await agreement(cluster, cluster.names)
      for name in cluster.names { try await cluster.stop(name) }
      try await cluster.startAll()
      try await expectMembers(cluster, cluster.names)
      let after = try await agreement(cluster, cluster.names)
      #expect(after.bookHash == before.bookHash && after.orders == before.orders)
    }
  }

  /// One that only follows holds and shows everything, and takes nothing.
  @Test func anObserverFollows() async throws {
    try await withCluster(2) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      try await cluster.start("watcher", peers: ["n1"], follows: true)
      let first = try await cluster.connect("n1")
      for price in 1...20 { try await first.accepted(.limit(instrument, .buy, Int64(price), 1)) }
      let watcher = try await cluster.connect("watcher")
      let end = try await [first, watcher].expectAgreement()
      #expect(end.orders == 20 && end.members == ["n1", "n2"])
      #expect(try await watcher.status().origin == nil)
      guard case .refused(let refusal) = try await watcher.submit([.limit(instrument, .buy, 1, 1)])[0] else {
        Issue.record("a node that is no member took an order")
        return
      }
      #expect(refusal.cause == .notReady)
    }
  }

  /// A void order that cannot take effect any more is rejected at every node, by every name.
  @Test func aVoidOrderIsToldOf() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      let instrument = try await cluster.defineInstrument()
      let third = try await cluster.connect("n3")
      let before = try await third.accepted(.limit(instrument, .buy, 7, 1))
      try await third.waitUntilFinal(before, timeoutMilliseconds: 60_000)
      try await cluster.partition([["n1", "n2"], ["n3"]])
      let id = ClientOrderID("mine")!
      let order = Order(
        instrument: instrument, account: AccountID(1), side: .buy, timeInForce: .immediateOrCancel, priceTicks: 5,
        quantityLots: 1, clientOrderID: id, clientTimeMilliseconds: before.stamp.milliseconds)
      let voided = try await third.accepted(.order(order))
      let void = voided.dot
      let again = try await third.accepted(.limit(instrument, .buy, 6, 1)).dot
      try await expectWriters(cluster, ["n1", "n2"])
      let cutOffView = try await cluster.connect("n1").status().view
      try await cluster.partition([])
      try await expectMembers(cluster, ["n1", "n2", "n3"])
      _ = try await agreement(cluster, cluster.names)
      let own = try await cluster.connect("n3")
      let first = try await cluster.connect("n1")
      for client in [own, first] {
        try await client.order(again, is: .open)
        for name in [OrderReference.dot(void), .client(id)] {
          let detail = try await client.order(name)
          #expect(detail.dot == void && detail.status == .rejected && detail.rejectCause == .sealed && detail.isFinal)
        }
        await #expect(throws: ClientError.void(void), "all up to its stamp is final, and it is not") {
          try await client.waitUntilFinal(voided, timeoutMilliseconds: 60_000)
        }
        try await client.waitUntilFinal(before, timeoutMilliseconds: 60_000)
      }
      let stranger = try await cluster.connect("n3", account: 2)
      for name in [OrderReference.dot(void), .client(id)] {
        // Until the log is sealed, every id beyond its end may still take effect, also one that was never issued.
        try await eventually("the stranger finds no order") {
          try await refusal { _ = try await stranger.order(name) } == "no such order of account 2"
        }
      }
      try await expectExplained(cluster, void: void, again: again, cutOffView: cutOffView)
    }
  }

  @Test func anIDBeyondASealedLogIsNotCalledVoid() async throws {
    try await withCluster(3) { cluster in
      try await cluster.startAll()
      _ = try await cluster.defineInstrument()
      try await cluster.connect("n3").leaveCluster()
      try await cluster.waitForMembers(["n1", "n2"])
      let (mistyped, address) = (Dot(origin: cluster.origin("n3"), sequence: 999_999), try cluster.address("n1"))
      let words = ["explain", "\(mistyped)", "--to", "\(address)"]
      try await eventually("the log is sealed") {
        try await rialto(words).output.hasPrefix("order \(mistyped)   unknown: void, or never issued\n")
      }
      #expect(try await rialto(words + ["--json"]).json()["known_to_exist"] as? Bool == false)
      let client = try await cluster.connect("n1")
      #expect(try await refusal { _ = try await client.order(.dot(mistyped)) }.contains("void or was never issued"))
    }
  }

  /// Any node tells the whole life of what was cut off: what it was, since when it is void, and what became of it.
  private func expectExplained(_ cluster: TestCluster, void: Dot, again: Dot, cutOffView: UInt64) async throws {
    let address = try cluster.address("n1").description
    let rejected = try await rialto("explain", void.description, "--to", address)
    #expect(rejected.code == 0, "\(rejected.errors)")
    let view = try #require(rejected.output.firstMatch(of: #/since view (\d+)/#).flatMap { UInt64($0.1) })
    #expect((1...cutOffView).contains(view), "the view that dropped the node, not the one that readmitted it")
    for part in [
      "order \(void)", "entered        at n3", "signed by n3, checked", "void           since view \(view)",
      "rejected (sealed)",
    ] {
      #expect(rejected.output.contains(part), "\(part) is missing: \(rejected.output)")
    }
    let life = try await rialto("explain", again.description, "--to", address)
    #expect(life.code == 0, "\(life.errors)")
    let now = try #require(life.output.firstMatch(of: #/sent again as (\d+-\d+), which counts/#)?.1, "\(life.output)")
    for part in ["order \(again)", "void           since view \(view)", "order \(now)", "now            open"] {
      #expect(life.output.contains(part), "\(part) is missing: \(life.output)")
    }
    // By its present name it is the same story.
    let same = try await rialto("explain", String(now), "--to", address)
    #expect(same.output == life.output)
    let json = try await rialto("explain", again.description, "--to", address, "--json").json()
    let before = json["before"] as? [String: Any]
    #expect(json["order"] as? String == String(now) && before?["order"] as? String == again.description)
  }

  private func refusal(_ body: () async throws -> Void) async throws -> String {
    do {
      try await body()
    } catch ClientError.requestRefused(let refusal) {
      #expect(refusal.cause == .notFound)
      return refusal.text
    }
    return "found"
  }
}
