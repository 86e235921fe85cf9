import Foundation
import RialtoClient
import TestSupport
import Testing

@testable import Gateway
@testable import Reports

/// Which nodes agree with each other, and how streams and metrics report that.
@Suite(.takesTurns) struct ClusterReportTests {
  static func status(_ name: String, view: UInt64 = 0, members: [String] = ["n1", "n2", "n3"]) -> NodeStatus {
    var status = NodeStatus(
      name: name, nodeID: "", clusterID: "c", origin: 0, view: view, entries: 0, orders: 0, fills: 0, applied: 0,
      tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "now", tradesHash: "", vector: [], peers: [],
      uptimeSeconds: 0, version: "1")
    status.members = members
    status.writers = members
    status.isWriter = true
    return status
  }

  static func checkpoint(_ number: UInt64, history: UInt8 = 0) -> CheckpointHashes {
    let hash = SHA256().hash([history, UInt8(number)])
    return CheckpointHashes(number: number, fills: 0, hash: hash, bookHash: hash, logHash: .zero, fillsHash: .zero)
  }

  /// A node whose newest checkpoint is `newest`.
  static func node(_ name: String, _ newest: UInt64?, history: UInt8 = 0) -> ClusterReport.Node {
    let checkpoints = newest.map { ($0 - 3...$0).map { checkpoint($0, history: history) } } ?? []
    return .init(name: name, state: .up, reading: .init(status: status(name), checkpoints: checkpoints))
  }

  private func verdicts(_ nodes: ClusterReport.Node...) -> [String] {
    ClusterReport(nodes, home: nil, isDemo: false).nodes.map(\.verdict.rawValue)
  }

  @Test func nodesAreComparedAtTheCheckpointThatAllHave() {
    let report = ClusterReport(
      [Self.node("n10", 21), Self.node("n2", 20), Self.node("n1", 21)], home: "n2", isDemo: false)
    #expect(report.agreement.checkpoint == 20 && report.agreement.holds && report.home?.name == "n2")
    #expect(report.nodes.map(\.name) == ["n1", "n2", "n10"])
    #expect(report.nodes.map(\.isMember) == [true, true, false])
    #expect(report.nodes.allSatisfy { $0.bookHash == Self.checkpoint(20).bookHash.description })
  }

  @Test func aNodeThatIsBehindDoesNotHoldTheOthersBack() {
    let report = ClusterReport(
      [Self.node("n1", 30), Self.node("n2", 30), Self.node("n3", 9)], home: nil, isDemo: false)
    #expect(report.agreement.checkpoint == 30 && report.agreement.holds)
    #expect(report.nodes.map(\.verdict) == [.agrees, .agrees, .behind])
    #expect(verdicts(Self.node("n1", 30), Self.node("n2", nil)) == ["agrees", "behind"])
    #expect(verdicts(Self.node("n1", nil), .init(name: "n2", state: .down)) == ["agrees", "unknown"])
  }

  @Test func theMinorityDiffers() {
    #expect(
      verdicts(Self.node("n1", 20, history: 1), Self.node("n2", 20), Self.node("n3", 21)) == [
        "differs", "agrees", "agrees",
      ])
    #expect(verdicts(Self.node("n1", 20, history: 1), Self.node("n2", 20)) == ["differs", "differs"])
    // Being behind hides no difference.
    #expect(verdicts(Self.node("n1", 23), Self.node("n2", 23), Self.node("n3", 20, history: 1)).last == "differs")
    #expect(
      !ClusterReport([Self.node("n1", 20, history: 1), Self.node("n2", 20)], home: nil, isDemo: false).agreement.holds)
  }

  @Test func aNodeThatRebuildsItsBookIsNoAgreement() {
    var ill = Self.node("n2", nil)
    ill.reading?.status.health = "rebuilding"
    let report = ClusterReport([Self.node("n1", 20), ill], home: nil, isDemo: false)
    #expect(!report.agreement.holds && report.nodes[1].bookHash == nil)
  }

  /// Three nodes of which the third is no writer.
  private func report(_ change: (inout NodeStatus) -> Void = { _ in }, answering: Int = 3) -> ClusterReport {
    let nodes = ["n1", "n2", "n3"].prefix(answering).map { name in
      var status = Self.status(name)
      status.writers = ["n1", "n2"]
      (status.isWriter, status.ready, status.uptimeSeconds) = (name != "n3", name != "n3", 60)
      status.peers = status.members.filter { $0 != name }.map {
        PeerStatus(origin: 2, name: $0, address: "", connected: $0 != "n3" || answering == 3)
      }
      change(&status)
      return ClusterReport.Node(name: name, state: .up, reading: .init(status: status))
    }
    return ClusterReport(nodes, home: nil, isDemo: false)
  }

  @Test func aMemberThatIsDownOrDoesNotWriteIsNeverGood() {
    let idle = report()
    #expect(!idle.isGood && idle.nodes.map(\.isWriter) == [true, true, false] && !idle.nodes[2].isMissing)
    #expect(idle.writers?.notWriting == ["n3"] && idle.verdict.reason == .notWriting)
    let down = report(answering: 2)
    #expect(!down.isGood && down.nodes[2].isMissing && down.nodes[2].isMember && down.writers?.notWriting == [])
    #expect(down.verdict.kind == .unreachable && down.verdict.nodes == ["n3"])
    let starting = report { $0.uptimeSeconds = 0 }
    #expect(starting.verdict.reason == .starting && starting.remarks.isEmpty)
  }

  @Test func theLastOriginIsAFaultAndOldRulesAreARemark() {
    func healthy(_ change: (inout NodeStatus) -> Void) -> ClusterReport {
      report {
        ($0.writers, $0.isWriter, $0.ready, $0.origins, $0.originsMax) = ($0.members, true, true, 3, 100)
        change(&$0)
      }
    }
    #expect(healthy { _ in }.isGood && healthy { $0.origins = 79 }.remarks.isEmpty)
    let (many, all) = (healthy { $0.origins = 80 }, healthy { $0.origins = 100 })
    #expect(many.isGood && many.remarks.first?.hasPrefix("80 of 100 origins are used") == true)
    #expect(!all.isGood && all.remarks.first?.hasPrefix("all 100 origins are used") == true)
    let old = healthy { ($0.rules, $0.upgradeAwaits) = (1, ["n2"]) }
    #expect(old.isGood && old.remarks == ["the cluster follows the old rules until the new program runs on n2"])
  }

  @Test func eachChangeIsToldOnce() {
    var changes = NodeChanges()
    var finding = NodeFinding(number: 1, cause: "book_damage", state: "noticed", noticedAt: 1, changedAt: 1, text: "")
    func names(view: UInt64, _ numbers: [UInt64], _ findings: [NodeFinding]) -> [String] {
      changes.detect(Self.status("n1", view: view), numbers.map { Self.checkpoint($0) }, findings).map(\.name)
    }
    #expect(names(view: 0, [4, 5], [finding]) == ["view", "checkpoint"])
    #expect(names(view: 0, [4, 5], [finding]) == [])
    finding.state = "repaired"
    // While a node rebuilds its book, it tells no checkpoints.
    #expect(names(view: 0, [], [finding]) == ["finding"])
    #expect(names(view: 1, [4, 5, 6, 7], [finding]) == ["view", "checkpoint", "checkpoint"])
  }

  @Test func bucketsAddUpAndCountInSeconds() {
    var durations = DurationCounts()
    durations.add(microseconds: 250, times: 2)
    durations.add(microseconds: 251)
    durations.add(microseconds: 60_000_000)
    var metrics = MetricsText()
    metrics.histogram("t", "Time.", durations)
    let lines = metrics.text.split(separator: "\n")
    #expect(lines[2...4] == [#"t_bucket{le="0.0001"} 0"#, #"t_bucket{le="0.00025"} 2"#, #"t_bucket{le="0.0005"} 3"#])
    #expect(lines.suffix(4) == [#"t_bucket{le="10"} 3"#, #"t_bucket{le="+Inf"} 4"#, "t_sum 60.000751", "t_count 4"])
  }

  @Test func correctionsAreMetrics() throws {
    var status = Self.status("n1")
    var delays = DurationCounts()
    delays.add(microseconds: 20_000, times: 2)
    status.condition.tentativeAnswers = 9
    status.condition.correctionDelays = delays
    var metrics = MetricsText()
    metrics.add(try JSONDecoder().decode(NodeStatus.self, from: JSONEncoder().encode(status)))
    for line in ["tentative_answers_total 9", "corrected_answers_total 2", "correction_delay_seconds_sum 0.04"] {
      #expect(metrics.text.contains("\nrialto_\(line)\n"), "\(line)")
    }
  }

  @Test func aNameCannotAddAMetric() {
    var metrics = MetricsText()
    metrics.add(Self.status("a\"} 1\r\nevil\\"))
    #expect(metrics.text.contains(#"rialto_node_info{node="a\"} 1\\r\\nevil\\",cluster_id="#))
  }
}
