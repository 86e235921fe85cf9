import RialtoClient
import TestSupport
import Testing

@testable import Reports

/// The verdict that follows from the nodes' answers, and its wording.
@Suite(.takesTurns) struct VerdictTests {
  private typealias Node = ClusterReport.Node

  private static func key(_ number: Int) -> PublicKey {
    Ed25519(seed: [UInt8](repeating: UInt8(number), count: 32))!.publicKey
  }

  /// Connected writers under load: no two have the same entries or the same current book.
  /// - Parameter newest: the newest checkpoint of each node.
  private func busy(_ newest: UInt64?..., wrong: Int? = nil) -> [Node] {
    let numbers = Array(1...newest.count)
    return numbers.map { number in
      var node = ClusterReportTests.node("n\(number)", newest[number - 1], history: number == wrong ? 1 : 0)
      var status = ClusterReportTests.status(node.name, members: numbers.map { "n\($0)" })
      (status.nodeID, status.origin) = (Self.key(number).nodeID.description, UInt32(number))
      (status.vector, status.tentative, status.bookHash) = ([UInt64(number)], 1, "book \(number)")
      (status.ready, status.uptimeSeconds, status.clockMilliseconds) = (true, 60, 30_000)
      status.peers = numbers.filter { $0 != number }.map {
        var peer = PeerStatus(origin: UInt32($0), name: "n\($0)", address: "", connected: true)
        peer.publicKey = Self.key($0).description
        return peer
      }
      node.reading?.status = status
      return node
    }
  }

  private func changed(_ nodes: [Node], _ change: (inout NodeStatus) -> Void) -> [Node] {
    nodes.map { node in
      guard var reading = node.reading else { return node }
      change(&reading.status)
      return Node(reading.status.name, at: nil, reading)
    }
  }

  @Test func anObserverThatHearsNoMajorityIsBehind() {
    func kind(staleness: String?) -> ClusterVerdict.Kind {
      let observer = changed(busy(20)) { ($0.isObserver, $0.origin, $0.staleness) = (true, nil, staleness) }
      return ClusterVerdict(observer, isWhole: false).kind
    }
    #expect(kind(staleness: nil) == .good && kind(staleness: "this node hears no majority") == .behind)
  }

  private func idle(_ nodes: [Node], other: String? = nil) -> [Node] {
    changed(nodes) { ($0.vector, $0.tentative, $0.bookHash) = ([], 0, $0.name == other ? "other" : "same") }
  }

  private func cutting(_ name: String, _ nodes: [Node]) -> [Node] {
    changed(nodes) { status in
      for index in status.peers.indices where status.name == name || status.peers[index].name == name {
        status.peers[index].connected = false
      }
    }
  }

  private func finding(_ cause: String, _ state: String, of member: String? = nil) -> NodeFinding {
    var finding = NodeFinding(
      number: 1, cause: cause, state: state, noticedAt: 13_100, changedAt: 13_400, text: "finding 1: words; \(state)")
    (finding.member, finding.origin) = (member, member.flatMap { UInt32($0.dropFirst()) })
    finding.checkpoint = cause == "wrong_attestation" ? 13 : 0
    return finding
  }

  // MARK: Comparing

  @Test func busyNodesAreComparedAtACheckpoint() {
    #expect(ClusterVerdict(busy(21, 20)).lines == ["all agree as of 00:00:20 UTC."])
    #expect(ClusterVerdict(busy(20)).lines == ["one node, nothing to compare."])
    let wrong = ClusterVerdict(busy(21, 20, 21, wrong: 3))
    #expect(!wrong.isGood && wrong.summary == "n3's book is wrong since 00:00:19 UTC or earlier; n1 and n2 agree.")
    let two = ClusterVerdict(busy(21, 20, wrong: 2))
    #expect(two.kind == .wrong && two.nodes == [] && two.step == .compare)
  }

  /// A wrong book can reject an order that the others accept, and the log hash covers that outcome.
  @Test func aDifferentLogHashDoesNotBlameTheLog() {
    var (nodes, checkpoint) = (busy(20, 20, 20), ClusterReportTests.checkpoint(20, history: 1))
    checkpoint.logHash = checkpoint.hash
    nodes[1].reading?.checkpoints = [checkpoint]
    let verdict = ClusterVerdict(nodes)
    #expect(verdict.reason == .book && verdict.summary.hasPrefix("n2's book is wrong"), "\(verdict.lines)")
    #expect(verdict.cause == "unknown: the final entries or their outcomes differ")
  }

  @Test func notComparedIsNeitherAgreementNorDifference() {
    let fresh = ClusterReport(busy(nil, nil), home: nil, isDemo: false)
    #expect(!fresh.agreement.holds && !fresh.agreement.hasFault && fresh.agreement.compared == 0)
    #expect(fresh.verdict.kind == .behind && fresh.verdict.summary == "n1 and n2 were not compared.")
    #expect(ClusterVerdict(busy(30, 9)).agreeing == [] && !ClusterVerdict([]).isGood)
    var some = busy(20, 20, 20)
    some[2].reading?.checkpoints = nil
    #expect(ClusterVerdict(some).summary == "n3 was not compared; n1 and n2 agree.")
  }

  @Test func idleNodesMustHaveTheSameBookNow() {
    #expect(ClusterVerdict(idle(busy(nil, nil))).summary == "all agree.")
    #expect(ClusterVerdict(idle(busy(20, 20, 20), other: "n2")).summary == "n2's book is wrong; n1 and n3 agree.")
  }

  @Test func aTwinOfAWrongNodeIsNotBlamed() {
    let nodes = busy(20, 20, 20, wrong: 2)
    #expect(ClusterVerdict([nodes[0]] + idle([nodes[1], nodes[2]], other: "n2")).nodes == ["n2"])
    // Only two nodes have the same entries, and no checkpoint has the difference yet.
    let five = busy(20, 20, 20, 20, 20)
    let verdict = ClusterVerdict(idle([five[0], five[1]], other: "n2") + five[2...])
    #expect(verdict.kind == .wrong && verdict.nodes == [])
  }

  @Test(arguments: [nil, 3]) func aNodeThatIsFarBehindIsComparedWhereItEnds(_ wrong: Int?) async throws {
    var nodes = busy(30, 30, 9, wrong: wrong)
    let last = try #require(nodes[2].reading)
    for index in 0..<2 {
      let reading = await nodes[index].reading?.reachingBack(to: [last]) { [ClusterReportTests.checkpoint($0)] }
      nodes[index].reading = reading
    }
    let report = ClusterReport(nodes, home: nil, isDemo: false)
    #expect(report.verdict.kind == (wrong == nil ? .behind : .wrong) && report.verdict.nodes == ["n3"])
    #expect(report.agreement.compared == 3)
  }

  @Test func aNodeThatClosesACheckpointAMomentLaterIsNotBehind() {
    var nodes = changed(busy(100, 100, 20)) { $0.finalStamp = Stamp(milliseconds: 99_500).value }
    for index in 0..<2 { nodes[index].reading?.checkpoints = [20, 100].map { ClusterReportTests.checkpoint($0) } }
    let report = ClusterReport(nodes, home: nil, isDemo: false)
    #expect(report.verdict.kind == .good && Set(report.nodes.map(\.bookHash)).count == 1)
  }

  // MARK: Absent nodes

  @Test func membersAreToldApartByTheirKeys() {
    let nodes = changed(busy(20, 20)) {
      ($0.name, $0.peers[0].name) = ("host", "host")
      ($0.members, $0.writers) = (["host", "host"], ["host", "host"])
    }
    #expect(ClusterVerdict(nodes).agreeing.count == 2)
    let verdict = ClusterVerdict([nodes[0]])
    #expect(verdict.reason == .noAddress && verdict.nodes == ["host (\(Self.key(2).nodeID.description.prefix(8)))"])
    #expect(ClusterVerdict([nodes[0]], isWhole: false).isGood)
  }

  @Test(arguments: [.down, .paused, .silent, .refused] as [ClusterVerdict.Reason])
  func anAbsenceHasItsOwnWords(_ reason: ClusterVerdict.Reason) {
    let absent = Node(name: "n3", state: .unreachable, absence: reason)
    let verdict = ClusterVerdict(cutting("n3", busy(20, 20, 20)).prefix(2) + [absent])
    #expect(verdict.kind == .unreachable && verdict.reason == reason && verdict.nodes == ["n3"])
    #expect(verdict.summary.contains("down") == [.down, .silent].contains(reason), "\(verdict.lines)")
  }

  @Test func theTimeOfAnAbsenceHoldsForEveryNodeNamed() {
    let absent = ["n2", "n3"].map { Node(name: $0, state: .unreachable, absence: .down) }
    let drops = [
      WriterChange(member: "n2", writes: false, view: 1, at: 5_000_000),
      WriterChange(member: "n3", writes: false, view: 2, at: 9_000_000),
    ]
    func since(_ changes: [WriterChange]) -> UInt64? {
      let nodes = changed(cutting("n1", busy(20, 20, 20))) { $0.writerChanges = changes }
      return ClusterVerdict([nodes[0]] + absent).since
    }
    #expect(since([drops[0]]) == nil)
    #expect(since(drops) == 9_000)
  }

  @Test func aNodeThatAnswersWithoutLinksIsPartitioned() {
    let three = ClusterVerdict(cutting("n1", busy(20, 20, 20)))
    #expect(three.reason == .network && three.nodes == ["n1"] && three.impact == .tentative)
    #expect(ClusterVerdict(cutting("n1", busy(20, 20))).impact == .noQuorum)
  }

  @Test func nobodyIsToldToStartTheOtherSideOfAnInjectedCut() {
    let nodes = changed(cutting("n3", busy(20, 20, 20))) { $0.cluster.cutFrom = ["n1", "n2"] }
    let report = ClusterReport([nodes[2]], home: nil, isDemo: false, isWhole: false)
    #expect(report.verdict.reason == .injected && report.verdict.nodes == ["n3"])
    #expect(!report.remarks.contains { $0.contains("was not reached") }, "\(report.remarks)")
  }

  @Test func aOneWayCutIsCalledThatAndBlamesNoDisk() {
    let nodes = changed(busy(20, 20, 20)) { status in
      status.cutFrom = status.name == "n3" ? [] : ["n3"]
      status.holdingUp = status.name == "n3" ? ["n1", "n2"] : ["n3"]
    }
    let report = ClusterReport(nodes, home: nil, isDemo: false)
    #expect(report.verdict.summary == "n3 is cut off one way; n1 and n2 agree.")
    #expect(report.verdict.cause == "an injected one-way partition: messages from n3 to n1 and n2 are lost")
    #expect(report.remarks == [] && report.writers?.holdingUp == ["n3"])
    let slow = ClusterReport(changed(busy(20, 20, 20)) { $0.holdingUp = ["n3"] }, home: nil, isDemo: false)
    #expect(slow.remarks.count == 1 && slow.remarks[0].hasPrefix("n3 holds up finality"))
  }

  @Test func theSurvivorOfASetBackIsNotCalledWrong() {
    let nodes = changed(busy(20, 20, 20, wrong: 1)) { $0.payoutLock = $0.name == "n1" ? nil : "entries are lost" }
    #expect(ClusterVerdict(nodes).reason == .payouts)
  }

  // MARK: Incidents

  @Test func aRepairHasTimesAndEndsTheBlame() {
    var (nodes, own) = (busy(20, 20, 20), finding("book_damage", "repaired"))
    var (here, rebuilt) = (Self.side(141), Self.side(115))
    (here.open, rebuilt.open) = ("0.0141", "0.0115")
    (own.differences, own.differencesTotal) = ([.init(order: "1-195", here: here, rebuilt: rebuilt)], 1)
    own.cleanAt = 11_500
    own.wrongAnswers = NodeFinding.WrongAnswers()
    nodes[0].reading?.findings = [finding("wrong_attestation", "accused", of: "n2")]
    nodes[1].reading?.findings = [own]
    let report = ClusterReport(nodes, home: nil, isDemo: false)
    #expect(
      report.verdict.lines == [
        "n2's book was wrong from 00:00:11 to 00:00:14 UTC; n1 and n3 agree.",
        "cause    its memory changed: order 1-195 had 0.0141 open instead of 0.0115", "effect   no answer was wrong",
        "repair   n2 rebuilt its book from its log; nothing to do",
      ])
    #expect(report.isGood && report.findings.allSatisfy { $0.finding.text.hasSuffix("; repaired") })
    let secure = ClusterReport(changed(nodes) { $0.isSecure = true }, home: nil, isDemo: false).shown(to: .anybody)
    #expect(secure.verdict.kind == .repaired && !secure.json.text.contains("1-195"))
    #expect(ClusterVerdict(changed(nodes) { $0.clockMilliseconds = 3_620_000 }).kind == .good)
  }

  private func repair(_ number: UInt64, _ answers: NodeFinding.WrongAnswers? = .init()) -> NodeFinding {
    var repair = finding("book_damage", "repaired")
    repair.number = number
    repair.changedAt += number
    repair.cleanAt = 12_000
    repair.wrongAnswers = answers
    return repair
  }

  private func verdict(of findings: NodeFinding..., in nodes: [Node]? = nil) -> ClusterVerdict {
    var nodes = nodes ?? busy(20, 20, 20)
    nodes[1].reading?.findings = findings
    return ClusterVerdict(nodes)
  }

  @Test func wrongAnswersAreNamedAndLeaveWork() {
    let named = verdict(of: repair(1, .init(orders: ["0-4", "1-9"], transfers: ["w1"], total: 5)))
    #expect(
      named.effect
        == "n2 gave wrong answers about orders 0-4, 1-9, transfer w1 and 2 more (see `rialto findings --json`)")
    let uncertain = verdict(of: repair(1, .init(uncertainFrom: 12_000, uncertainUntil: 13_000)))
    #expect(uncertain.effect == "n2 cannot tell whether its answers from 00:00:12 to 00:00:13 UTC were right")
    let withheld = verdict(of: repair(1, .init(orders: ["0-4"], total: 1)).summary)
    #expect(withheld.effect?.contains("admin key") == true && !withheld.json.text.contains("0-4"))
    for verdict in [named, uncertain, withheld] {
      #expect(verdict.step == .check && verdict.next?.contains("nothing to do") == false, "\(verdict.lines)")
    }
  }

  /// As a node of version 0.7.0 reports it.
  @Test func aFindingWithoutPeriodAndAnswersPromisesNeither() {
    let verdict = verdict(of: finding("book_damage", "repaired"))
    #expect(verdict.summary.hasPrefix("n2's book was wrong from 00:00:13 or earlier to"))
    #expect(verdict.cause?.hasSuffix("noticed at 00:00:13") == true)
    #expect(verdict.effect == "n2 cannot tell whether it gave wrong answers" && verdict.impact == nil)
  }

  @Test func harmlessRepairsDoNotHideOneThatLeftWork() {
    var harmful = repair(1)
    harmful.correctedRowsTotal = 3
    let verdict = verdict(of: harmful, repair(2), repair(3), repair(4), repair(5))
    #expect(verdict.step == .exportAgain && verdict.incidents.map(\.findings[0].number) == [1, 5, 4, 3, 2])
    #expect(verdict.lines.count == 10 && verdict.lines[9].hasPrefix("n2 had 3 more incidents"), "\(verdict.lines)")
  }

  @Test func incidentsAndAPartitionStandSideBySide() {
    var nodes = cutting("n5", busy(20, 20, 20, 20, 20))
    #expect(verdict(of: repair(1), in: nodes).summary == "n5 is cut off; n2's book was wrong; n1, n3 and n4 agree.")
    nodes[3].reading?.findings = [finding("log_damage", "noticed")]
    let verdict = verdict(of: repair(1), in: nodes)
    #expect(verdict.summary == "n4's log is wrong; n5 is cut off; n2's book was wrong; n1 and n3 agree.")
    #expect(verdict.kind == .wrong && verdict.nodes == ["n4"] && verdict.state?.kind == .partitioned)
    #expect(verdict.incidents.map(\.reason) == [.log, .memory] && verdict.lines.count == 13, "\(verdict.lines)")
  }

  @Test func lostDataIsAnIncident() {
    var lost = repair(1)
    lost.cause = "lost_data"
    let verdict = verdict(of: lost)
    #expect(verdict.summary.hasPrefix("n2 was missing data from") && verdict.step == .check)
    #expect(verdict.reason == .log && verdict.incidents.map(\.reason) == [.lostData])
  }

  @Test func aNodeWhoseReplayConfirmsItsBookOutweighsTheMajority() {
    var own = finding("contradicted", "rebuilding")
    own.checkpoint = 13
    own.attempts = 2
    var nodes = busy(20, 20, 20)
    nodes[1].reading?.status.health = "rebuilding"
    let early = verdict(of: own, in: nodes)
    #expect(early.kind == .wrong && early.nodes == [] && early.step == .compare, "\(early.lines)")
    own.state = "unreconciled"
    nodes[1].reading?.findings = [own]
    let report = ClusterReport(nodes, home: nil, isDemo: false)
    #expect(report.verdict.nodes == ["n1", "n3"] && report.verdict.step == .compare && report.verdict.agreeing == [])
    #expect(report.nodes.map(\.condition.words) == ["wrong", "outvoted", "wrong"])
    own.differencesTotal = 1
    #expect(verdict(of: own, in: nodes).nodes == ["n2"])
  }

  private static func side(_ lots: Int64) -> NodeFinding.Side {
    NodeFinding.Side(symbol: "BTC-USD", side: "buy", price: "1.00", openLots: lots, filledLots: 0)
  }

  @Test func blameLastsWhileTheNodeDiffersAndDecidesBetweenTwo() {
    var nodes = busy(20, 20, wrong: 2)
    nodes[0].reading?.findings = [finding("wrong_attestation", "accused", of: "n2")]
    let report = ClusterReport(nodes, home: nil, isDemo: false)
    #expect(report.verdict.kind == .wrong && report.verdict.nodes == ["n2"] && report.verdict.since == 12_000)
    #expect(report.findings.map(\.finding.state) == ["accused"])
  }

  @Test func aForkEndsWhenItsAuthorHasANewOrigin() {
    var nodes = busy(20, 20, 20)
    nodes[0].reading?.findings = [finding("equivocation", "accused", of: "n2")]
    #expect(ClusterVerdict(nodes).kind == .wrong)
    nodes[0].reading?.findings[0].origin = 0
    let verdict = ClusterVerdict(nodes)
    #expect(verdict.kind == .repaired && verdict.reason == .equivocation && verdict.nodes == ["n2"])
    #expect(verdict.next?.hasSuffix("; clients must place the void orders again") == true)
  }

  @Test func anInspectionNamesWhatStatusesCannotShow() {
    var inspection = ClusterVerdict.Inspection()
    inspection.agreeing = ["n1", "n3"]
    #expect(ClusterVerdict([], inspection: inspection).lines == ["all agree."])
    inspection.incidents = [ClusterVerdict.Incident(node: "n2", reason: .log, cause: "a bit")]
    let verdict = ClusterVerdict(busy(20, 20, 20), inspection: inspection)
    #expect(verdict.lines.prefix(2) == ["n2's log is wrong; n1 and n3 agree.", "cause    a bit"])
  }
}
