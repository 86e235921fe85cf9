import Foundation
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import ClusterCommands
@testable import CommandSupport
@testable import Directories
@testable import TraderCommands
@testable import Workloads

/// A local cluster on a laptop: its nodes restart, its commands are suspended, the machine sleeps, and its directory is
/// deleted.
@Suite(.takesTurns, .endsIfItHangs) struct LocalClusterTests {
  private static func start(_ line: String, in cluster: BackgroundCluster) throws -> RialtoProcess {
    try RialtoProcess([cluster.path], shell: "RIALTO_CLUSTER=\"$1\" exec \"$0\" \(line)")
  }

  private static func connect(_ name: String, in cluster: BackgroundCluster) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: try cluster.address(name), account: AccountID(1), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds)
  }

  private static func pause(_ pid: Int32) async throws {
    kill(pid, SIGSTOP)
    try await eventually("process \(pid) is paused") { ProcessTable.isStopped(pid) }
  }

  // MARK: Restarts

  @Test func aNodeKeepsItsPortsUnlessOneIsTaken() async throws {
    try await BackgroundCluster.with { cluster in
      func places() throws -> [String?] { try cluster.directory.running().flatMap { [$0.address, $0.http, $0.fix] } }
      try await cluster.command("cluster up --nodes 1 --fix")
      let first = try places()
      #expect(first.compactMap(\.self).count == 3)
      for line in ["cluster kill n1", "cluster restart n1", "cluster down", "cluster up"] {
        try await cluster.command(line)
      }
      #expect(try places() == first)

      let taken = try ReservedPort()
      try cluster.directory.change { $0.nodePorts = ["n1": taken.address.port] }
      try await cluster.command("cluster restart n1")
      let moved = try places()
      #expect(try cluster.address("n1") != taken.address && moved[1...] == first[1...])
      try await cluster.command("cluster restart n1")
      #expect(try places() == moved)
    }
  }

  @Test func aFlowReturnsToARestartedNodeAndKnowsAllOutcomes() async throws {
    try await BackgroundCluster.with(nodes: 3) { cluster in
      let flow = try Self.start("flow random --rate 50 --seconds 600 --wait-final 60s --json", in: cluster)
      try await flow.prints("1 s")
      try await cluster.command("cluster kill n2")
      try await flow.prints("n2 takes no orders")
      try await cluster.command("cluster restart n2")
      try await flow.prints("n2 takes orders again")
      flow.signal(SIGINT)
      let result = try await flow.outcome().json()
      #expect(result["final"] as? Bool == true && result["troubles"] as? [String] == [], "\(flow.printed)")
    }
  }

  @Test func rejectionsOfOrdersAndCancelsAreFoundInTheHistory() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      try await cluster.command("instrument define BTC-USD --wait-final 60s")
      let client = try await Self.connect("n1", in: cluster)
      let (market, account) = (try #require(try await client.instruments().first).dot, client.account)
      let order = Order(
        instrument: market, account: account, side: .buy, priceTicks: 5, quantityLots: 1,
        clientOrderID: ClientOrderID(7), clientTimeMilliseconds: try await client.clock().nowMilliseconds)
      let cancel = EngineCommand.cancel(Cancel(account: account, target: .client(ClientOrderID(7)), targetStamp: .zero))
      let empty = Order(instrument: market, account: account, side: .buy, priceTicks: 5, quantityLots: 0)
      var entries: [Acceptance] = []
      for case .accepted(let entry) in try await client.submit([.order(order), cancel, cancel, .order(empty)]) {
        entries.append(entry)
      }
      try #require(entries.count == 4)
      try await client.waitUntilFinal(entries[3], timeoutMilliseconds: 60_000)
      #expect(try await RejectionLookup.reasons(of: entries, at: client) == [.notOpen, .invalidQuantity])
    }
  }

  @Test func theWaitForANewNodeOutlastsItsReload() async throws {
    let queries = Atomic(0)
    let script: ScriptedNode.Script = { request, connection in
      guard case .query(let number, _) = request else { return }
      let status = NodeStatus(
        name: "new", nodeID: "", clusterID: "", origin: 1, view: 1, entries: 0, orders: 0, fills: 0, applied: 0,
        tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
        uptimeSeconds: 0, version: "")
      switch queries.add(1, ordering: .relaxed).oldValue {
      case 0: connection.send(.goodbye("this node is reloading from disk; reconnect"))
      case 1: connection.close()
      default: if let answer = QueryAnswer.status(status) { connection.send(.answer(request: number, answer)) }
      }
    }
    let node = try await ScriptedNode.start(script: script)
    let wait = StatusWait(seconds: Int(Patience.seconds)) {
      try await RialtoClient.connect(to: node.address, account: AccountID(1))
    }
    let (client, status) = try await wait.until { $0.origin != nil }
    #expect(status?.name == "new" && client.isConnected)
    await node.stop()
    await #expect(throws: ClientError.self) { try await wait.until { _ in true } }
  }

  // MARK: Finding the cluster

  @Test func flowLogAndGatewayFindTheCluster() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      #expect(try await cluster.command("flow random --count 5 --wait-final 60s --json").json()["taken"] as? Int == 5)
      for line in ["log", "log n1"] { #expect(try await cluster.command(line).output.contains("BTC-USD")) }
      let gateway = try Self.start("gateway --insecure --http 127.0.0.1:0 --json", in: cluster)
      try await gateway.prints("\"pid\"")
      let http = try #require(try gateway.output.jsonLines().first?["http"] as? String)
      try await eventually("the gateway lists the cluster's instrument") {
        try await shell("curl -s --noproxy '*' http://\(http)/api/v3/exchangeInfo").output.contains("BTCUSD")
      }
      try await cluster.command("cluster down")
      #expect(try await cluster.command("log n1").output.contains("BTC-USD"), "it reads a stopped node's files")
      for line in ["flow random", "log", "gateway --insecure --http 127.0.0.1:0"] {
        #expect(try await cluster.command(line, code: 2).errors.contains("no node of"))
      }
    }
  }

  // MARK: Pauses

  @Test func theAwakeClockOmitsOnlyLongGaps() {
    var readings = AwakeClock.Readings()
    let awake = [100, 1_100, 3_601_100, 3_601_200].map { readings.awake(at: .milliseconds($0)) }
    #expect(awake == [100, 1_100, 1_100, 1_200].map { Duration.milliseconds($0) })
    #expect(readings.paused == .seconds(3_600))
  }

  @Test func aSuspendedFlowDoesNotMakeUpForThePause() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let flow = try Self.start("flow random --rate 20 --seconds 3 --wait-final 60s --json", in: cluster)
      try await flow.prints("1 s")
      flow.signal(SIGSTOP)
      // The pause itself, in which 120 operations would become due.
      try await Task.sleep(for: .seconds(6))
      flow.signal(SIGCONT)
      let taken = try #require(try await flow.outcome().json()["taken"] as? Int)
      #expect((1..<120).contains(taken), "\(flow.printed)")
    }
  }

  /// Once the file `$WOKEN` exists, the clocks that run during a sleep are an hour ahead.
  private static let sleepLibrary = """
    #define _GNU_SOURCE
    #include <stdlib.h>
    #include <sys/syscall.h>
    #include <time.h>
    #include <unistd.h>
    int clock_gettime(clockid_t clock, struct timespec *time) {
      int result = syscall(SYS_clock_gettime, clock, time);
      if ((clock == CLOCK_REALTIME || clock == CLOCK_BOOTTIME) && !access(getenv("WOKEN"), F_OK)) time->tv_sec += 3600;
      return result;
    }
    """

  /// Otherwise it would reject orders for their time until it hears its peers.
  @Test(.enabled(if: Program.onPath("cc") != nil, "needs cc"))
  func aNodeKnowsTheTimeAsSoonAsTheMachineWakes() async throws {
    let place = try TemporaryDirectory()
    try await BackgroundCluster.with { cluster in
      let script = """
        cd "$1" && cc -shared -fPIC -o sleep.so -x c - <<< "$3" &&
        WOKEN=$1/woken LD_PRELOAD=$1/sleep.so "$0" cluster up --no-http --dir "$2"
        """
      let up = try await shell(script, [place.path, cluster.path, Self.sleepLibrary])
      try #require(up.code == 0, "\(up)")
      let client = try await Self.connect("n1", in: cluster)
      try await eventually("n1 has heard its peers") { try await client.briefStatus().ready }
      try await cluster.command("instrument define BTC-USD --wait-final 60s --to n1")
      for name in ["n2", "n3"] { try await cluster.command("cluster kill \(name)") }
      let woken = NodeClock.machineMilliseconds + 3_600_000
      try Data().write(to: URL(fileURLWithPath: place.path + "/woken"))
      #expect(try await client.briefStatus().clockMilliseconds > woken - Limits.stampAheadMillisecondsMax)
      try await cluster.command("cluster kill n1")
    }
  }

  // MARK: A directory that was deleted and made again

  @Test func theOldNodeStopsAndLeavesTheNewOneAlone() async throws {
    try await BackgroundCluster.with(nodes: 1) { cluster in
      let old = try #require(cluster.directory.node("n1").process)
      defer { try? old.signal(SIGKILL) }
      // Paused, it cannot see the moment without a directory.
      try await Self.pause(old.pid)
      try FileManager.default.removeItem(atPath: cluster.path)
      try await cluster.command("cluster up --nodes 1")
      let new = try cluster.directory.running()
      try old.signal(SIGCONT)
      try await eventually("the old node has stopped") { !old.isAlive }
      #expect(try new.count == 1 && cluster.directory.running() == new)
      try await cluster.command("instrument define BTC-USD --wait-final 60s")
    }
  }

  @Test func aRunNeitherUsesNorStopsTheNewCluster() async throws {
    try await BackgroundCluster.with { cluster in
      let run = try cluster.start("run", "--nodes", "1", "--rate", "20", "--seconds", "600")
      try await run.prints("entries")
      let old = try #require(cluster.directory.node("n1").process)
      defer { try? old.signal(SIGKILL) }
      for pid in [run.pid, old.pid] { try await Self.pause(pid) }
      try FileManager.default.removeItem(atPath: cluster.path)
      try await cluster.command("cluster up --nodes 1")
      try old.signal(SIGCONT)
      run.signal(SIGCONT)
      try await run.prints("n1 takes no orders")
      run.signal(SIGINT)
      _ = try await run.outcome()
      #expect(try await Self.connect("n1", in: cluster).briefStatus().orders == 0)
    }
  }
}
