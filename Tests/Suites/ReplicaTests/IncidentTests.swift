import OrderBook
import Primitives
import TestSupport
import Testing

@testable import EventLog
@testable import Replica
@testable import RialtoClient
@testable import Runtime

/// A finding says since when the book may have been wrong, and which final answers were.
@Suite(.takesTurns) struct IncidentTests {
  /// A cluster at rest, whose last node is the victim. Its book has one ask, and takes even quantities.
  private struct Market {
    let cluster: VirtualCluster
    let instrument: Dot
    var victim: VirtualCluster.Node { cluster.nodes[cluster.nodes.count - 1] }
    var milliseconds: UInt64 { cluster.now(victim).wallMilliseconds }

    init(nodes: Int = 3, scrubMicroseconds: UInt64 = 1_000_000, budget: UInt64 = 0) throws {
      cluster = try VirtualCluster(
        nodes: nodes, seed: 1, scrubMicroseconds: scrubMicroseconds, scrubUnitsPerSecond: budget)
      instrument = cluster.defineInstrument()
      var change = InstrumentChange(instrument: instrument)
      change.terms.quantityStepLots = 2
      send([.change(change), order(.sell, lots: 10)])
      try #require(cluster.rest())
      cluster.run(milliseconds: 2_500)
    }

    func order(_ side: Side, lots: Int64, price: Int64 = 100) -> EngineCommand {
      let account = AccountID(side == .buy ? 1 : 2)
      return .order(
        Order(instrument: instrument, account: account, side: side, type: .limit, priceTicks: price, quantityLots: lots)
      )
    }

    @discardableResult func send(_ commands: [EngineCommand]) -> [Dot] {
      cluster.submit(commands, to: 0)
      #expect(cluster.settle())
      return cluster.nodes[0].accepted.suffix(commands.count).map(\.dot)
    }

    /// The victim then rejects quantities that are no multiple of three, and repairs nothing before `repair`.
    func flipQuantityStep() {
      cluster.give(.inject(.pause(milliseconds: 60_000)), to: victim.index)
      #expect(victim.replica.flip(.instrument, seed: 1) != nil)
    }

    func repair() throws -> Finding {
      cluster.give(.inject(.pause(milliseconds: 0)), to: victim.index)
      for _ in 0..<500 where victim.replica.findings.findings.last?.state != .repaired { cluster.run(milliseconds: 10) }
      let finding = try #require(victim.replica.findings.findings.last)
      try #require(finding.state == .repaired, "\(finding)")
      return finding
    }
  }

  @Test(arguments: [1, 3], [0, 3_000] as [UInt64]) func namesTakersAndMakers(nodes: Int, sleeps: UInt64) throws {
    let market = try Market(nodes: nodes)
    let maker = try #require(market.cluster.nodes[0].accepted.last?.dot)
    let flipped = market.milliseconds
    market.flipQuantityStep()
    let orders = market.send([market.order(.buy, lots: 6, price: 1), market.order(.buy, lots: 2)])
    market.cluster.run(milliseconds: sleeps)
    let finding = try market.repair()
    let answers = try #require(finding.settledAnswers)
    #expect(answers.orders == [orders[1], maker] && answers.total == 2 && answers.uncertain == nil, "\(finding)")
    #expect((flipped - 2_000...flipped).contains(try #require(finding.cleanMilliseconds)))
    #expect(finding.text().contains("; wrong final answers for order \(orders[1]), order \(maker); repaired"))
  }

  /// The log keeps the majority's wrong attestations, but their authors have agreed since.
  @Test func theRightNodeReturnsOnceTheMajorityHasRepairedItself() throws {
    let market = try Market()
    let cluster = market.cluster
    for index in 1...2 {
      cluster.give(.inject(.pause(milliseconds: 60_000)), to: index)
      #expect(cluster.nodes[index].replica.flip(.instrument, seed: 1) != nil)
    }
    market.send([market.order(.buy, lots: 2)])
    cluster.run(milliseconds: 12_000)
    try #require(cluster.nodes[0].replica.healthState == .unreconciled)
    for index in 1...2 { cluster.give(.inject(.pause(milliseconds: 0)), to: index) }
    cluster.run(milliseconds: 12_000)
    cluster.restart(0)
    cluster.run(milliseconds: 12_000)
    #expect(cluster.nodes.map { $0.replica.healthState } == [.sound, .sound, .sound])
  }

  @Test func namesTransfersByTheirIDs() throws {
    let market = try Market()
    let (asset, id) = try (#require(Asset("USD")), #require(TransferID("d-1")))
    let deposit = EngineCommand.transfer(Transfer(.deposit, Amount(units: 5), asset, account: AccountID(1), id: id))
    market.send([deposit])
    try #require(market.cluster.rest())
    market.cluster.give(.inject(.pause(milliseconds: 60_000)), to: 2)
    #expect(market.victim.replica.flip(.transfer, seed: 1) != nil)
    market.send([deposit])
    let answers = try #require(try market.repair().settledAnswers)
    #expect(answers.transfers == [id] && answers.orders.isEmpty && answers.total == 1)
  }

  @Test(arguments: [false, true]) func onlyUnreadDamageIsHarmless(isRead: Bool) throws {
    let market = try Market()
    for _ in 0..<2 {
      market.victim.replica.noteRead()
      market.cluster.run(milliseconds: 2_500)
      market.flipQuantityStep()
      let (flipped, before) = (market.milliseconds, market.victim.replica.findings.total)
      if isRead { market.victim.replica.noteRead() }
      market.send([market.order(.buy, lots: 6, price: 1)])
      market.cluster.give(.inject(.pause(milliseconds: 0)), to: 2)
      market.cluster.run(milliseconds: 2_000)
      let finding = try market.repair()
      let answers = try #require(finding.settledAnswers)
      #expect(finding.number == before + 1 && answers.total == 0)
      #expect(answers.uncertain?.contains(flipped) == (isRead ? true : nil), "\(finding)")
    }
  }

  @Test func aListOverItsLimitLeavesAPeriod() throws {
    let market = try Market()
    market.flipQuantityStep()
    let orders = market.send(Array(repeating: market.order(.buy, lots: 2, price: 1), count: 70))
    let answered = market.milliseconds
    let answers = try #require(try market.repair().settledAnswers)
    #expect(answers.orders == Array(orders.prefix(WrongAnswers.idsMax)) && answers.total == 70)
    #expect(answers.uncertain?.contains(answered) == true)
  }

  @Test func forgottenOutcomesLeaveAPeriod() throws {
    let market = try Market()
    market.victim.replica.health.outcomes = RecentOutcomes(capacity: 16)
    market.victim.replica.beginWatchingBook()
    market.flipQuantityStep()
    let orders = market.send(Array(repeating: market.order(.buy, lots: 2, price: 1), count: 10))
    let answered = market.milliseconds
    let answers = try #require(try market.repair().settledAnswers)
    #expect(answers.orders == Array(orders.suffix(3)) && answers.uncertain?.contains(answered) == true)
  }

  @Test func aCrashDuringTheRepairLeavesAPeriod() throws {
    let market = try Market()
    market.flipQuantityStep()
    market.send([market.order(.buy, lots: 2)])
    let answered = market.milliseconds
    market.cluster.give(.inject(.pause(milliseconds: 0)), to: 2)
    for _ in 0..<2_000 where market.victim.replica.healthState.serves { market.cluster.run(milliseconds: 1) }
    try #require(market.victim.replica.findings.findings.last?.state == .rebuilding)
    #expect(market.victim.replica.findings.findings.last?.settledAnswers == nil)
    market.cluster.crash(2)
    #expect(try market.repair().settledAnswers?.uncertain?.contains(answered) == true)
  }

  @Test func theBudgetScrubsASmallBookTenTimesASecond() throws {
    let budget = ReplicaConfiguration.scrubUnitsPerSecondDefault
    let market = try Market(nodes: 1, scrubMicroseconds: 10_000_000, budget: budget)
    func passes(inMilliseconds time: UInt64) -> UInt64 {
      let before = market.victim.replica.scrubProgress.passes
      market.cluster.run(milliseconds: time)
      return market.victim.replica.scrubProgress.passes - before
    }
    #expect((19...21).contains(passes(inMilliseconds: 2_000)))
    market.send((0..<1_000).map { market.order(.buy, lots: 2, price: 1 + $0 % 50) })
    try #require(market.cluster.rest())
    #expect((7...11).contains(passes(inMilliseconds: 1_000)))
  }

  @Test func loadUsesUpTheBudgetButNotTheInterval() {
    var scrubbing = Scrubbing()
    func units(of whole: UInt64, applied: UInt64, second: UInt64) -> Int {
      scrubbing.units(
        of: whole, passMicroseconds: 10_000_000, budgetPerSecond: 2_000, applications: applied, isUrgent: false,
        nowMicroseconds: second * 1_000_000)
    }
    _ = units(of: 800, applied: 0, second: 0)
    #expect(units(of: 800, applied: 500, second: 1) == 1_500)
    #expect(units(of: 800, applied: 9_000, second: 2) == 91)
  }

  /// A repair scrubs the log without a pause, twenty times a second.
  @Test func aRepairDoesNotPostponeTheScrubOfTheLog() {
    var pace = ScrubPace()
    for pass in 1...20 as ClosedRange<UInt64> { pace.endPass(pass * 50_000, passMicroseconds: 10_000_000) }
    let due = [2_900_000, 3_000_000].map { pace.isDue($0, isUrgent: false) }
    #expect(due == [false, true])
  }

  @Test(arguments: [1, 3]) func aMissingJournalIsLostData(nodes: Int) throws {
    let market = try Market(nodes: nodes)
    market.cluster.isJournalMissing = true
    market.cluster.crash(nodes - 1)
    market.cluster.run(milliseconds: 4_000)
    let findings = market.victim.replica.findings.findings
    #expect(findings.map(\.cause) == [.lostData] && findings.first?.state == (nodes == 1 ? .outlived : .repaired))
  }

  @Test func aSummaryHasTheTimesAndTheTotalButNoID() {
    var finding = NodeFinding(number: 1, cause: "book_damage", state: "repaired", noticedAt: 9, changedAt: 9, text: "")
    finding.cleanAt = 7
    finding.wrongAnswers = .init(orders: ["0-1"], transfers: ["w"], total: 2, uncertainFrom: 7, uncertainUntil: 9)
    #expect(finding.summary.cleanAt == 7)
    #expect(finding.summary.wrongAnswers == .init(total: 2, uncertainFrom: 7, uncertainUntil: 9))
  }

  /// Rialto 0.7.0 refuses a cause that it does not know, and reads only the first list of the details.
  @Test func theRecordsStayReadableForThePreviousRelease() throws {
    var lost = Finding(number: 1, cause: .lostData, state: .noticed, nowMilliseconds: 9)
    lost.item = "x"
    var wrong = Finding(number: 2, cause: .bookDamage, state: .repaired, nowMilliseconds: 9)
    wrong.cleanMilliseconds = 7
    wrong.doubtAnswers()
    wrong.wrongAnswers?.orders = [Dot(origin: OriginIndex(1), sequence: 2)]
    wrong.wrongAnswers?.total = 1
    var log = FindingLog()
    log.add(lost)
    log.add(wrong)
    var read = try FindingLog(bytes: log.bytes)
    #expect(read.findings.map(\.cause) == [.logDamage, .bookDamage])
    let older: [UInt8] = [2, 1, 9, 1, 120, 0, 0, 2, 9, 0, 0, 0]
    #expect(log.detailsBytes == older + [1, 0, 0, 0, 1, 7, 1, 1, 1, 2, 0, 1, 1, 7, 9])
    try read.readDetails(older)
    #expect(read.findings[0].item == "x" && read.findings[1].wrongAnswers == nil)
    try read.readDetails(log.detailsBytes)
    #expect(read == log)
  }
}
