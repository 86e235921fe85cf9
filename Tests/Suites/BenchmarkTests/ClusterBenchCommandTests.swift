import Formats
import Foundation
import Measuring
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands
@testable import Experiments
@testable import Laboratory
@testable import Load

@Suite("rialto bench sick --idle, join, replicate --single", .takesTurns)
struct ClusterBenchCommandTests {
  private static func object(_ json: JSONLine) throws -> [String: Any] {
    #expect(!json.text.contains("\n"))
    return try #require(try JSONSerialization.jsonObject(with: Data(json.text.utf8)) as? [String: Any])
  }

  // MARK: Arguments

  @Test("arguments that make no sense are refused")
  func arguments() throws {
    #expect(try BenchCommand.Sick.parse(["--idle", "--nodes", "5"]).faults == [.kill, .stop])
    for wrong in [
      ["--idle", "--nodes", "2"], ["--idle", "--nodes", "65"], ["--idle", "--fault", "term"], ["--nodes", "4"],
    ] {
      #expect(throws: (any Error).self, "\(wrong)") { try BenchCommand.Sick.parse(wrong) }
    }
    let join = try BenchCommand.Join.parse(["--entries", "0", "--skip", "storm", "--skip", "lease"])
    #expect(join.entries == 0 && join.skipped == [.storm, .lease] && join.nodes == 5)
    for wrong in [
      ["--nodes", "2"], ["--nodes", "33"], ["--entries", "-1"], ["--rate", "0"], ["--rounds", "0"], ["--storm", "0"],
      ["--skip", "x"],
    ] {
      #expect(throws: (any Error).self, "\(wrong)") { try BenchCommand.Join.parse(wrong) }
    }
    #expect(try BenchCommand.Replicate.parse(["--single", "10", "--secure"]).single == 10)
    #expect(throws: (any Error).self) { try BenchCommand.Replicate.parse(["--single", "0"]) }
  }

  @Test("single orders are timed, and an option of a load gets a warning")
  func single() async throws {
    let outcome = try await rialto("bench", "replicate", "--single", "20", "--secure", "--rate", "5", "--json")
    try #require(outcome.code == 0, "\(outcome)")
    #expect(JSONTree(outcome.output)?["rialto"]["final_p50_us"].integer ?? 0 > 0)
    #expect(outcome.errors.contains("--rate has no effect with --single"), "\(outcome)")
  }

  @Test("the nodes' logs stay after a run that failed")
  func logs() async throws {
    let scratch = try TemporaryDirectory()
    let script = #"""
      cd "$1" || exit 3
      printf '#!/bin/sh\ncase "$* " in *"/n3 "*) exit 3;; esac\nexec "%s" "$@"\n' "$0" > program && chmod +x program
      TMPDIR=$1 "$0" bench replicate --single 1 --program "$1/program"
      """#
    let outcome = try await shell(script, [scratch.path])
    let files = try FileManager.default.contentsOfDirectory(atPath: scratch.path)
    let logs = try scratch.path + "/" + #require(files.first { $0.hasPrefix("rialto-logs") }, "\(outcome)")
    #expect(outcome.code == 2 && outcome.errors.contains("logs are in \(logs)"), "\(outcome)")
    #expect(try !String(contentsOfFile: logs + "/cluster1-n1.log", encoding: .utf8).isEmpty)
  }

  @Test("a node dies at a step of joining only in a cluster to try things with")
  func dieAt() async throws {
    let scratch = try TemporaryDirectory()
    let directory = scratch.path
    let cluster = ClusterDirectory(path: directory)
    try cluster.create(.init(nodes: 1, fanout: 1, seed: 1, logLevel: "error"))
    let arguments = ["--data", directory + "/joiner", "--genesis", cluster.genesisPath, "--die-at", "lease"]
    await #expect(throws: (any Error).self) { try await NodeCommand.parse(arguments).run() }
    #expect(throws: (any Error).self) { try NodeCommand.parse(["--data", "x", "--die-at", "later"]) }
  }

  // MARK: What is made of it

  @Test("percentiles are values that there were")
  func percentiles() {
    let values: [UInt64] = [5, 1, 4, 2, 3, 100]
    #expect(values.median == 3)
    #expect(values.percentile(permille: 990) == 100)
    #expect(values.percentile(permille: 0) == 1)
    #expect((1...100).map { UInt64($0) }.percentile(permille: 990) == 99)
    #expect([UInt64]().median == 0)
  }

  private static func status(_ events: [(NodeEvent.Kind, UInt32?, UInt64)]) -> NodeStatus {
    var status = NodeStatus(
      name: "n", nodeID: "", clusterID: "", origin: 0, view: 1, entries: 0, orders: 0, fills: 0, applied: 0,
      tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
      uptimeSeconds: 0, version: "")
    status.events = events.map { NodeEvent(kind: $0.0, origin: $0.1, view: 1, at: $0.2) }
    return status
  }

  @Test("a round is told from what the others have recorded since the fault, of the victim alone")
  func detection() throws {
    let before: [(NodeEvent.Kind, UInt32?, UInt64)] = [(.suspected, 7, 900), (.removed, 7, 950)]
    let one = Self.status(before + [(.suspected, 3, 1_100), (.suspected, 7, 1_400), (.gaveUp, 7, 1_700)])
    var other = Self.status(before + [(.suspected, 7, 1_300), (.entered, nil, 1_900)])
    other.writerChanges = [WriterChange(member: "n7", writes: false, view: 4, at: 1_901)]
    var round = Detection(victim: "n7")
    round.take([one, other], of: 7, since: 1_000, nodes: 2)
    #expect(round.noticedMicroseconds == 300 && round.givenUpMicroseconds == 700)
    #expect(round.knownMicroseconds == nil, "one of them has not gone on without it")
    var late = Self.status(before + [(.gaveUp, 7, 1_700), (.removed, 4, 2_500)])
    late.writerChanges = [WriterChange(member: "n7", writes: false, view: 4, at: 2_500)]
    round.take([late, other], of: 7, since: 1_000, nodes: 2)
    #expect(round.knownMicroseconds == 1_500 && round.alsoRemoved == [4])

    #expect(round.idleFailures == ["dropped or sealed: 1 healthy member"])
    #expect(Detection(victim: "n7").idleFailures == ["not every node has dropped n7"])

    var report = SickReport(plan: try BenchCommand.Sick.parse(["--idle"]))
    (round.knownMicroseconds, round.noticedMicroseconds) = (1_900_000, 1_600_000)
    report.runs = [round, Detection(victim: "n7")].map { .init(fault: .kill, victim: .rialto, round: 1, detection: $0) }
    #expect(report.goals.map(\.isMet) == [false, true])
    let result = try #require(JSONTree(report.json.text))
    #expect(result["detections"].items.map { $0["known_ms"].integer } == [1_900, nil] && result["runs"].items.isEmpty)
    round.knownMicroseconds = 2_100_000
    report.runs.append(.init(fault: .stop, victim: .rialto, round: 1, detection: round))
    #expect(report.goals.map(\.value) == [1_600, 2_100], "a quick fault hides no slow one")
    #expect(report.lines.allSatisfy { $0.count <= 120 })
  }

  @Test("a member that is dropped as a writer is known to have failed, even without a suspicion")
  func detectionOfDrops() {
    func status(_ changes: [(String, Bool, UInt64)]) -> NodeStatus {
      var status = Self.status([])
      status.writerChanges = changes.map { WriterChange(member: $0.0, writes: $0.1, view: 4, at: $0.2) }
      return status
    }
    let one = status([("n7", false, 900), ("n2", true, 1_005), ("n7", false, 1_010)])
    var round = Detection(victim: "n7")
    round.take([one, status([("n7", false, 900)])], of: 7, since: 1_000, nodes: 2)
    #expect(round.noticedMicroseconds == 10 && round.knownMicroseconds == nil && round.alsoDropped.isEmpty)
    round.take([one, status([("n7", false, 1_030), ("n3", false, 1_030)])], of: 7, since: 1_000, nodes: 2)
    #expect(round.knownMicroseconds == 30 && round.alsoDropped == ["n3"])
  }

  @Test("dropped writers are counted from one answer to the next")
  func droppedWriters() {
    var (old, new) = (Self.status([]), Self.status([]))
    (old.writersDropped, new.writersDropped) = (2, 5)
    var other = new
    other.name = "other"
    #expect(BenchCluster.writersDropped(from: [old, other], to: [new, other]) == 3)
    #expect(BenchCluster.writersDropped(from: [old], to: []) == nil)
  }

  @Test("leases that were not counted as often as somebody joined are a failure; so are orders without an answer")
  func joining() throws {
    var report = JoinReport(plan: try BenchCommand.Join.parse(["--entries", "10", "--rate", "10", "--rounds", "2"]))
    report.rounds = [
      JoinReport.Round(joinedMicroseconds: 300_000, pauseMicroseconds: 40_000, acceptedMicrosecondsMax: 150_000),
      JoinReport.Round(joinedMicroseconds: 500_000),
    ]
    report.leaseWasHeld = true
    report.nextJoinedMicroseconds = 2_200_000
    report.decidedPauseMicroseconds = 900_000
    report.sealedMicroseconds = 600_000
    let leases = JoinReport.LeaseTally(taken: 5, used: 3, lost: 1)
    report.storm = JoinReport.Storm(steps: 1, joined: [5, 6, 7], grants: [3, 3], leases: leases)
    #expect(report.failures.isEmpty)
    #expect(report.goals.map(\.isMet) == [true, false, true, true])
    #expect(report.goals.map(\.value) == [300, 150, 1_900, 900])
    report.storm?.grants = [3, 4]
    #expect(report.failures.count == 1)
    report.storm?.grants = [4, 4]
    report.storm?.joined.insert(8)
    #expect(report.failures.count == 1, "somebody joined without a lease that a majority had granted")
    report.leaseWasHeld = false
    report.unanswered = 1
    #expect(report.failures.count == 3)
    let object = try Self.object(report.json)
    #expect((object["lease"] as? [String: Any])?["delay_ms"] as? Int == 1_900)
    #expect((object["storm"] as? [String: Any])?["grants_total"] as? Int == 4)
    #expect(report.lines.allSatisfy { $0.count <= 120 })
  }

  @Test("who has joined is told by those who saw it, each once")
  func joinsSeen() {
    var one = Self.status([(.added, 4, 900), (.added, 5, 1_100), (.removed, 5, 1_200), (.entered, nil, 1_300)])
    one.events[2].view += 1
    // It has entered no view with member 5.
    let other = Self.status([(.added, 6, 1_400)])
    var storm = JoinReport.Storm()
    storm.see([one, other], since: 1_000)
    storm.see([Self.status([(.added, 6, 1_401), (.added, 7, 1_500)])], since: 1_000)
    #expect(storm.joined == [5, 6, 7])
    // n4 takes a new origin in the view that admits s1.
    var renewal = Self.status([(.removed, 3, 1_600), (.added, 8, 1_600), (.added, 9, 1_600)])
    for (index, name) in ["n4", "n4", "s1"].enumerated() { renewal.events[index].member = name }
    storm.see([renewal], since: 1_000)
    #expect(storm.joined == [5, 6, 7, 9])
  }

  @Test("latencies are compared with the sync and with each other")
  func latency() throws {
    var report = SingleOrderReport(orders: 2, seed: 1)
    report.sync = [50_000, 50_000]
    report.accepted = [100_000, 100_000]
    report.final = [300_000, 900_000]
    report.peers = [
      SingleOrderReport.Peer(name: "nats", title: "NATS", client: "own", writes: [450_000, 800_000], pings: [20_000])
    ]
    report.commits = [120, 340, 230]
    report.syncInPlace = [100_000]
    #expect(report.lines.contains { $0.contains("at the accepting node") && $0.hasSuffix(" 120") })
    #expect(report.lines.contains { $0.contains("fastest other node") && $0.hasSuffix(" 230") })
    #expect(report.goals.map(\.isMet) == [true, false, true])
    let object = try Self.object(report.json)
    #expect((object["rialto"] as? [String: Any])?["final_per_sync"] as? Int == 600)
    let peer = try #require((object["peers"] as? [[String: Any]])?.first)
    #expect(peer["per_rialto_p50"] as? Int == 150 && peer["per_sync"] as? Int == 900)
    #expect(peer["ping_p50_us"] as? Int == 20)
    #expect(report.lines.contains { $0.hasPrefix("nats") && $0.contains("1.50") })
  }
}
