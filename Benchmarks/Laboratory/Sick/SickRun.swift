import Commands
import Foundation
import Load
import PeerSystems
import Primitives
import RialtoClient
import Server

/// One fault on a new cluster.
struct SickRun {
  /// Requests a second, to both healthy nodes together.
  static let rate = 200
  private static let warmUpMilliseconds = 500
  private static let healthyMilliseconds = 1_500
  private static let pollMilliseconds = 50
  private static let healthy = ["n1", "n2"]
  private static let victim = "n3"

  let plan: BenchCommand.Sick
  let cluster: LocalCluster
  let watch: ClusterWatch

  /// Lets the load run on the healthy cluster.
  /// - Returns: the time that counts.
  private static func healthyWindow() async throws -> Range<UInt64> {
    try await Task.sleep(for: .milliseconds(warmUpMilliseconds))
    return try await window { try await Task.sleep(for: .milliseconds(healthyMilliseconds)) }
  }

  private static func window(of work: () async throws -> Void) async throws -> Range<UInt64> {
    let start = Timing.wallMicroseconds()
    try await work()
    return start..<Timing.wallMicroseconds()
  }

  // MARK: Rialto

  func measure(_ run: SickReport.Run) async throws -> SickReport.Run {
    var run = run
    try await watch.waitForMembers()
    if run.fault == .slowDisk, let refusal = try await refusalOfSlowSyncs() {
      run.obstacle = refusal
      return run
    }
    let load = SteadyLoad()
    try await load.start(Self.healthy.map(cluster.address), cluster.instrument().dot, Self.rate, seed: plan.seed)
    let windows: (healthy: Range<UInt64>, sick: Range<UInt64>, returning: Range<UInt64>)
    do {
      windows = try await disturb(&run)
    } catch {
      await load.stop(waits: false)
      throw error
    }
    await load.stop(waitsForFinal: true)
    let times = load.times
    run.take(times, healthy: windows.healthy, sick: windows.sick)
    run.returnMicroseconds = windows.returning.upperBound - windows.returning.lowerBound
    run.returnGapMicroseconds = times.gaps(in: windows.returning).max()
    run.unanswered = times.unanswered(in: 0..<UInt64.max)
    run.mishaps += try await watch.disagreement()
    run.tablesBehind = await watch.tablesBehind
    run.lost = try await lost(load.finalOrders)
    return run
  }

  private func disturb(_ run: inout SickReport.Run) async throws -> (Range<UInt64>, Range<UInt64>, Range<UInt64>) {
    let fault = run.fault
    let healthy = try await Self.healthyWindow()
    // The fault of a node that a false alarm has dropped would cost nothing.
    try await watch.waitForMembers(everyMilliseconds: Self.pollMilliseconds)
    let before = try await watch.statuses(Self.healthy)
    run.healthyWritersDropped = before.compactMap(\.status.writersDropped).max()
    let sick = try await Self.window {
      try await inject(fault, isOn: true)
      try await fault.last(seconds: plan.seconds) { cluster.signal(Self.victim, $0) }
    }
    run.writersDropped = ClusterWatch.writersDropped(from: before, to: try await watch.statuses(Self.healthy))
    let returning = try await Self.window {
      do {
        try await heal(fault)
        try await watch.waitForMembers(everyMilliseconds: Self.pollMilliseconds)
      } catch let failure as BenchFailure {
        run.mishaps.append(failure.description)
      }
    }
    return (healthy, sick, returning)
  }

  /// Begins or ends a fault that the nodes inflict on themselves.
  private func inject(_ fault: Sickness, isOn: Bool) async throws {
    switch fault {
    case .cutIn: try await cut(Self.victim, from: isOn ? Self.healthy : [])
    case .cutOut: for name in Self.healthy { try await cut(name, from: isOn ? [Self.victim] : []) }
    case .slowDisk:
      try await tell(Self.victim) { try await $0.slowSyncs(milliseconds: isOn ? Sickness.syncMilliseconds : 0) }
    case .term, .kill, .stop, .stutter: break
    }
  }

  private func cut(_ name: String, from senders: [String]) async throws {
    let cuts = try senders.map {
      CutLink(node: try KeyFile.load(cluster.directory.node($0).keyPath).publicKey.nodeID, direction: .inbound)
    }
    try await tell(name) { try await $0.inject(.links(cuts)) }
  }

  private func tell(_ name: String, _ request: (RialtoClient) async throws -> Void) async throws {
    let client = try await cluster.connect(name, account: BenchCluster.account)
    defer { Task { await client.close() } }
    try await request(client)
  }

  /// - Returns: nil if the nodes' program has that fault.
  private func refusalOfSlowSyncs() async throws -> String? {
    do {
      try await inject(.slowDisk, isOn: false)
      return nil
    } catch ClientError.requestRefused, ClientError.goodbye {
      return "this version of rialto cannot be told to sync slowly"
    }
  }

  private func heal(_ fault: Sickness) async throws {
    switch fault {
    case .term, .kill:
      try await BenchCluster.wait(for: "the end of \(Self.victim)", everyMilliseconds: Self.pollMilliseconds) {
        cluster.process(Self.victim)?.isRunning != true
      }
      await watch.forget(Self.victim)
      try await cluster.restart(Self.victim)
    case .stop, .stutter: cluster.signal(Self.victim, SIGCONT)
    case .cutIn, .cutOut, .slowDisk: try await inject(fault, isOn: false)
    }
  }

  /// Looks up every final order on every node.
  /// - Returns: how many of them some node lacks, or has with other content.
  private func lost(_ orders: [SteadyLoad.FinalOrder]) async throws -> Int {
    var lost: Set<Dot> = []
    for name in cluster.names {
      try await tell(name) { client in
        for order in orders where try await !Self.holds(client, order) { lost.insert(order.dot) }
      }
    }
    return lost.count
  }

  private static func holds(_ client: RialtoClient, _ order: SteadyLoad.FinalOrder) async throws -> Bool {
    var isHeld = false
    try await BenchCluster.wait(for: "an answer about order \(order.dot)", everyMilliseconds: pollMilliseconds) {
      do {
        isHeld = order.matches(try await client.order(.dot(order.dot), level: .final))
      } catch ClientError.requestRefused(let refusal) {
        return !refusal.code.isPassing
      }
      return true
    }
    return isHeld
  }

  // MARK: etcd

  static func measure(_ run: SickReport.Run, _ etcd: EtcdCluster, seconds: Int) async throws -> SickReport.Run {
    try await etcd.start()
    let victim = run.victim == .etcdLeader ? etcd.leader : (etcd.leader + 1) % EtcdCluster.memberCount
    let clients = try (0..<EtcdCluster.memberCount).filter { $0 != victim }.map(etcd.client)
    let load = EtcdLoad()
    async let times = load.run(clients, rate: rate)
    let healthy = try await healthyWindow()
    let sick = try await window { try await run.fault.last(seconds: seconds) { etcd.signal(victim, $0) } }
    load.stop()
    var result = run
    result.take(try await times, healthy: healthy, sick: sick)
    return result
  }
}
