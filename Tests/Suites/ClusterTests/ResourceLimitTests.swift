import EventLog
import Gateway
import NIOCore
import OrderBook
import Primitives
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import Resources
@testable import Server

/// The limits of CPU and memory that a cgroup sets.
@Suite(.takesTurns, .endsIfItHangs) struct ResourceLimitTests {
  private final class Gauge: Sendable {
    private let stored: Atomic<Int>
    init(_ value: Int) { stored = Atomic(value) }
    var value: Int {
      get { stored.load(ordering: .relaxed) }
      set { stored.store(newValue, ordering: .relaxed) }
    }
  }

  private static func use(_ percent: Int, own: Int = 50, after last: MemoryUse.Pressure = .low) -> MemoryUse {
    MemoryUse(limitBytes: 100 << 20, usedBytes: percent << 20, residentBytes: own << 20, after: last)
  }

  @Test func limitsOfBothVersionsAreRead() {
    let files = [
      "/sys/fs/cgroup/a/cpu.max": "150000 100000\n", "/sys/fs/cgroup/a/b/cpu.max": "max 100000\n",
      "/sys/fs/cgroup/a/b/memory.max": "max\n", "/sys/fs/cgroup/a/b/memory.high": "6400\n",
      "/sys/fs/cgroup/cpu/cpu.cfs_quota_us": "-1\n", "/sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
      "/sys/fs/cgroup/cpu/a/cpu.cfs_quota_us": "25000\n", "/sys/fs/cgroup/cpu/a/cpu.cfs_period_us": "100000\n",
      "/sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
    ]
    let second = ControlGroup(membership: "0::/a/b\n") { files[$0] ?? "" }
    #expect(second.milliprocessors == 1_500 && second.processors(of: 8) == 2 && second.processors(of: 1) == 1)
    #expect(second.fit(1_000, unitBytes: 2, parts: 32) == 100 && second.fit(10, parts: 32) == 10)
    let first = ControlGroup(membership: "4:memory:/a\n2:cpu,cpuacct:/a\n0::/\n") { files[$0] ?? "" }
    #expect(first.milliprocessors == 250 && first.memoryLimitBytes == nil && first.fit(1_000, parts: 32) == 1_000)
    for text in ["", "0", "0 0", "-5 -5", "x", "99999999999999999999 1", "\(Int.max) 1"] {
      #expect(ControlGroup(membership: "0::/\n1:cpu:/\nnonsense") { _ in text }.processors(of: 4) > 0)
    }
  }

  @Test func pressureDoesNotFlapAndIgnoresOtherProcesses() {
    #expect([69, 70, 80, 90].map { Self.use($0).pressure } == [.low, .high, .short, .critical])
    #expect([76, 74, 64].map { Self.use($0, after: .short).pressure } == [.short, .high, .low])
    #expect(Self.use(99, own: 5).pressure == .low)
  }

  @Test func aQuotaLeavesTheTablesLessThanAnIdleMachineWould() throws {
    var before = try #require(ProcessorTimes(Array("cpu 0 0 0 0 0 0 0 0".utf8)))
    var after = try #require(ProcessorTimes(Array("cpu 40 0 0 760 0 0 0 0".utf8)))
    #expect(after.spare(since: before) == .seconds(6))
    (before.quota, after.quota) = ((0, 0), (500_000, 390_000))
    #expect(after.spare(since: before) == .milliseconds(10))
  }

  @Test func aBookThatHasShrunkMayGrowAgain() {
    var memory = MemoryGuard()
    let steps = [
      (75, 900), (81, 1_000), (81, 950), (81, 800), (81, 990), (81, 1_000), (81, 0), (91, 0), (60, 0), (81, 0),
    ]
    let refuses = steps.map { percent, orders in
      memory.update(Self.use(percent), restingOrders: orders)
      return memory.refusal != nil
    }
    #expect(refuses == [false, true, true, false, false, true, false, true, false, false])
  }

  @Test func claimsShareTheRoomBelowTheCriticalPressure() {
    var first = MemoryClaim.make(bytes: 6 << 20, Self.use(80))
    #expect(first != nil && MemoryClaim.make(bytes: 6 << 20, Self.use(80)) == nil)
    #expect(MemoryClaim.make(bytes: 1 << 40, nil) != nil && MemoryClaim.make(bytes: 1_000, Self.use(99)) != nil)
    first = nil
    #expect(MemoryClaim.make(bytes: 6 << 20, Self.use(80)) != nil)
  }

  @Test func transfersReserveASecondBookAndAStartQueuesNoStoredEntries() async throws {
    let reserved = Gauge(0)
    try await withCluster(1) { cluster in
      let server = try await cluster.start(
        "n1",
        configure: {
          $0.memoryUse = { MemoryUse(limitBytes: 1_000, usedBytes: 0, residentBytes: 0) }
          $0.reserveMemory = { reserved.value = $0 }
        })
      let client = try await cluster.connect("n1")
      _ = try await client.outcome(of: Transfer(.deposit, 9, of: 1, id: "first"))
      try await eventually("memory is reserved") { reserved.value > 0 }
      let before = reserved.value
      _ = try await client.outcome(of: Transfer(.deposit, 9, of: 1, id: "second"))
      try await eventually("more is reserved") { reserved.value > before }

      try await eventually("the history tables have both") { try await client.status().auditLag == 0 }
      let queued = try await server.loop.submit { () -> Int in
        var run = AppliedRun()
        let entry = Entry(stamp: Stamp(1), payload: .command(.tick))
        run.append(dot: Dot(origin: OriginIndex(0), sequence: 1), entry: entry, events: [EngineEvent]())
        let before = server.history.backlog.count(after: .zero)
        _ = server.history.append(run)
        return server.history.backlog.count(after: .zero) - before
      }.get()
      #expect(queued == 0)
    }
  }

  @Test func aFullNodeRefusesOnlyTheLargeReads() async throws {
    let percent = Gauge(10)
    let use: @Sendable () -> MemoryUse? = { Self.use(percent.value) }
    try await withCluster(2) { cluster in
      try await cluster.start("n1", configure: { $0.memoryUse = use })
      try await cluster.start("n2", peers: ["n1"])
      let instrument = try await cluster.defineInstrument()
      let clients = [try await cluster.connect("n1"), try await cluster.connect("n2")]
      try await clients[0].accepted(.limit(instrument, .buy, 7, 1))
      for _ in 0..<20 {
        _ = try await clients[0].submit(Array(repeating: EngineCommand.limit(instrument, .buy, 7, 1), count: 500))
      }
      _ = try await clients.rested()
      let diff = ["diff", try cluster.address("n1").description, try cluster.address("n2").description]
      try await cluster.withGateway(at: "n1", configure: { $0.memoryUse = use }) { trader in
        #expect(try await trader.ask("GET", "openOrders", "", as: 1).status == 200)
        percent.value = 95
        let list = try await trader.ask("GET", "openOrders", "", as: 1)
        #expect(list.status == 503 && list["msg"].contains("memory limit"), "\(list.status)")
        #expect(try await trader.ask("GET", "openOrders", "", as: 2).status == 200)
      }
      #expect(try await refusalCode { _ = try await clients[0].accountUpdates() } == .busy)
      try await cluster.withGateway(at: "n2", configure: { $0.memoryUse = use }) { trader in
        let refused = try await trader.ask("GET", "account", "", as: 1)
        #expect(refused.status == 503 && refused["msg"].contains("memory limit"), "\(refused)")
        #expect(try await trader.ask("GET", "account", "", as: 2).status == 200)
      }
      // The first copy of the read model is reserved, until it is fetched.
      let (first, second) = (try await cluster.connect("n1"), try await cluster.connect("n1"))
      let piece = Query.readModel(.piece(offset: 0))
      _ = try await first.record(piece)
      #expect(try await refusalCode { _ = try await second.record(piece) } == .busy)
      await first.close()
      _ = try await eventually("the next copy") { try? await second.record(piece) }

      let (quick, deep) = (try await rialto(diff), try await rialto(diff + ["--deep"]))
      #expect(quick.output.contains("only kept hashes"), "\(quick)")
      #expect(deep.code != 0 && deep.output.contains("for a copy of"), "\(deep)")
    }
  }

  @Test func aCustomerCancelsManyOrdersAtAFullGateway() async throws {
    let percent = Gauge(10)
    let use: @Sendable () -> MemoryUse? = { Self.use(percent.value) }
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      func place() async throws {
        for _ in 0..<4 {
          _ = try await client.submit(Array(repeating: EngineCommand.limit(instrument, .buy, 7, 1), count: 500))
        }
        _ = try await [client].rested()
      }
      func configure(_ gateway: inout GatewayConfiguration) {
        (gateway.memoryUse, gateway.isInNode, gateway.fix) = (use, true, gateway.listen)
      }
      try await place()
      try await cluster.withOwnGateway(at: "n1", configure: configure) { gateway, trader in
        let address = try await eventually("a FIX port") { await gateway.fixAddress }
        let fix = try await FIXTrader.loggedOn(to: address)
        await fix.send("q", "11=ID|530=7|60=\(FIXTrader.now)")
        let report = try await eventually("the mass cancel's report") { await fix.messages().first { $0[35] == "r" } }
        #expect(report[533] == "2000", "\(report)")
      }
      try await place()
      try await cluster.withGateway(at: "n1", configure: configure) { trader in
        percent.value = 95
        let reply = try await trader.ask(
          "DELETE", "openOrders", "symbol=\(TestCluster.symbol)&finalWithin=10000", as: 1)
        #expect(reply.status == 504 && reply["msg"].contains("orders are cancelled"), "\(reply.status)")
        #expect(try await client.openOrders().isEmpty)
      }
    }
  }

  @Test(arguments: [false, true]) func aProbeForCancelsPassesNearTheLimit(isInNode: Bool) async throws {
    try await withCluster(2) { cluster in
      try await cluster.start("n1", configure: { $0.memoryUse = { Self.use(95) } })
      try await cluster.start("n2", peers: ["n1"])
      _ = try await cluster.defineInstrument()
      let probes = ProbeServer(reason: "starting")
      let port = try await probes.listen(on: Address(host: "127.0.0.1", port: 0), option: "--metrics")
      func configure(_ configuration: inout GatewayConfiguration) {
        configuration.isInNode = isInNode
        configuration.memoryUse = { Self.use(95) }
      }
      try await cluster.withOwnGateway(at: "n1", configure: configure) { gateway, trader in
        probes.serve(gateway)
        let (path, askers) = ("/rialto/v1/ready", [trader, HTTPTrader(address: port)])
        try await eventually("orders are refused") {
          let refusal = try await trader.place("BUY", 1, at: 5, as: 7)["msg"]
          return refusal.contains(isInNode ? "memory limit" : "gateway is near its memory limit")
        }
        for asker in askers {
          try await eventually("not ready for orders") { try await asker.ask("GET", path)["msg"].contains("memory") }
          try await eventually("ready for cancels") { try await asker.ask("GET", path, "for=cancels").status == 200 }
          let mistyped = try await asker.ask("GET", path, "for=cancel")
          #expect(mistyped.status == 503 && mistyped.warning?.contains("orders or cancels") == true)
        }
        try await cluster.stop("n2")
        for asker in askers {
          try await eventually("no majority") { try await asker.ask("GET", path, "for=cancels").status == 503 }
        }
        await probes.pause("stopping")
      }
      await probes.close()
    }
  }

  @Test func aGatewayPrefersANodeThatTakesCancelsToOneThatOnlyReads() async throws {
    try await withCluster(1) { cluster in
      let member = try await cluster.start("n1", configure: { $0.memoryUse = { Self.use(95) } }).address
      _ = try await cluster.defineInstrument()
      let observer = try await cluster.start("o", peers: ["n1"], follows: true).address
      try await eventually("the observer has the log") { try await cluster.connect("o").status().entries > 0 }
      try await cluster.withGateway(at: "n1", configure: { $0.nodes = [observer, member] }) { trader in
        try await eventually("ready for cancels") {
          try await trader.ask("GET", "/rialto/v1/ready", "for=cancels").status == 200
        }
      }
    }
  }

  @Test func aNodeNearItsLimitRefusesOrdersAndTakesCancels() async throws {
    final class Level: Sendable {
      let percent = Atomic(10)
      let reserved = Atomic(0)
    }
    let level = Level()
    try await withCluster(1) { cluster in
      try await cluster.start(
        "n1",
        configure: {
          $0.memoryUse = { Self.use(level.percent.load(ordering: .relaxed)) }
          $0.reserveMemory = { level.reserved.store($0, ordering: .relaxed) }
        })
      let instrument = try await cluster.defineInstrument()
      let client = try await cluster.connect("n1")
      let order = EngineCommand.limit(instrument, .buy, 7, 1)
      let resting = try await client.accepted(order)
      try await eventually("memory is reserved for the order") { level.reserved.load(ordering: .relaxed) > 0 }
      let deposit = Transfer(.deposit, 9, of: 1, id: "early")
      _ = try await client.outcome(of: deposit)
      level.percent.store(95, ordering: .relaxed)
      try await eventually("it is not ready") { try await client.status().notReadyReason?.contains("memory") == true }
      let codes = try await client.submit([order, .cancel(resting), order]).map { outcome -> RefusalCause? in
        if case .refused(let refusal) = outcome { refusal.cause } else { nil }
      }
      #expect(codes == [.busy, nil, .busy] && cluster.log.contains("takes no new orders"))
      for kind in [Transfer.Kind.deposit, .payment(to: AccountID(2))] {
        #expect(try await refusalCode { _ = try await client.transfer(Transfer(kind, 1, of: 1, id: "late")) } == .busy)
      }
      #expect(try await client.outcome(of: deposit).isRepeat)
      try await client.done(.transfer(Transfer(.withdrawal, 1, of: 1, id: "late")))
      try await client.done(.rememberTransfers(seconds: 0))
      level.percent.store(10, ordering: .relaxed)
      try await eventually("it is ready") { try await client.status().notReadyReason == nil }
      try await client.accepted(order)
    }
  }
}
