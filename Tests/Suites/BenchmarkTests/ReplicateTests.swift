import Foundation
import Measuring
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Laboratory
@testable import Load
@testable import Workloads

@Suite("rialto bench replicate", .takesTurns)
struct ReplicateTests {
  // MARK: What nodes say

  private static func accepted(_ first: UInt64, _ stamps: ClosedRange<UInt64>) -> Response {
    .accepted([
      AcceptedRun(
        firstRequest: first, firstDot: Dot(origin: OriginIndex(0), sequence: first), stamps: stamps.map { Stamp($0) })
    ])
  }

  private static func refused(_ first: UInt64, _ count: Int) -> Response {
    .refused(RefusedRun(firstRequest: first, count: count, refusal: RequestRefusal(.tailFull, "full")))
  }

  private static func final(_ stamp: UInt64) -> Response { .answer(request: 1_000, .finality(Stamp(stamp))) }

  private static let book = QueryAnswer.book(
    BookAnswer(symbol: Symbol("A")!, applied: .zero, bookHash: .zero, sides: MarketSides()))

  private static func frame(_ first: UInt64, _ count: Int, due: Double, step: Double = 0) -> ReplicateFrame {
    ReplicateFrame(firstRequest: first, count: count, firstDue: due, step: step)
  }

  // MARK: Orders

  @Test("an order is due when the rate says, the first at once; none is left out or counted twice")
  func schedule() {
    let schedule = ReplicateSchedule(start: 1_000, perSecond: 5_000)
    #expect([0, 1_000, 1_001, 1_200, 1_201, 2_000].map(schedule.count) == [0, 0, 1, 1, 2, 5])
    #expect(schedule.due(3) == 1_600)
    let frame = Self.frame(1, 5, due: schedule.due(0), step: schedule.step)
    #expect(frame.places(dueIn: 0..<1_000).isEmpty && frame.places(dueIn: 1_000..<9_000) == 0..<5)
    #expect(frame.places(dueIn: 1_200..<1_600) == 1..<3)
    #expect(frame.part(1..<3) == Self.frame(2, 2, due: 1_200, step: 200))
    #expect(Self.frame(1, 5, due: 7).places(dueIn: 7..<8) == 0..<5)
    #expect(Self.frame(1, 5, due: 7).places(dueIn: 8..<9).isEmpty)
  }

  @Test("latency is of all orders due in the window, throughput of those that become final in it")
  func window() throws {
    var ledger = ReplicateLedger(nodes: 2, window: 1_000..<2_000)
    ledger.sent(Self.frame(1, 2, due: 900, step: 100), to: 0)
    ledger.sent(Self.frame(3, 2, due: 1_500, step: 499), to: 0)
    ledger.sent(Self.frame(1, 1, due: 2_000), to: 1)
    try ledger.record(Self.accepted(1, 10...11), from: 0, now: 1_100)
    try ledger.record(Self.accepted(3, 12...13), from: 0, now: 2_500)
    try ledger.record(Self.accepted(1, 14...14), from: 1, now: 2_500)
    #expect(ledger.outcome.accepted == 5 && ledger.outcome.acceptance.count == 3)
    #expect(ledger.outcome.acceptance.longest == 1_000)

    try ledger.record(Self.final(11), from: 0, now: 1_200)
    ledger.settle(now: 1_200)
    #expect(ledger.outcome.finals == 0, "the other node has not said so")
    try ledger.record(Self.final(12), from: 1, now: 1_300)
    ledger.settle(now: 1_300)
    #expect(ledger.outcome.finals == 2 && ledger.outcome.finality.count == 1)
    #expect(ledger.outcome.finality.longest == 300)

    for node in 0...1 { try ledger.record(Self.final(14), from: node, now: 9_000) }
    ledger.settle(now: 9_000)
    #expect(ledger.isDone && ledger.outcome.finals == 2, "too late for throughput")
    #expect(ledger.outcome.finality.count == 3 && ledger.outcome.finality.longest == 7_500)
    #expect((7_001...7_250).contains(ledger.outcome.finality.percentile(permille: 500).microseconds))
    ledger.giveUp()
    #expect(ledger.outcome.lost == 0 && ledger.outcome.finality.count == 3)
  }

  @Test("answers are told apart by request number: refusals overtake, and a run may be part of a frame or of two")
  func overtaking() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 0..<100)
    for first: UInt64 in [1, 11, 21] { ledger.sent(Self.frame(first, 10, due: Double(first), step: 1), to: 0) }
    try ledger.record(Self.refused(21, 10), from: 0, now: 50)
    try ledger.record(Self.refused(14, 2), from: 0, now: 51)
    #expect(ledger.outcome.refused == 12 && ledger.lanes[0].outstanding == 18 && ledger.lanes[0].refusedAt == 51)
    try ledger.record(Self.accepted(1, 101...113), from: 0, now: 60)
    try ledger.record(Self.accepted(16, 114...118), from: 0, now: 70)
    #expect(ledger.outcome.accepted == 18 && ledger.outcome.acceptance.count == 18)
    #expect(ledger.outcome.acceptance.longest == 59, "the first was due at 1")
    for (first, count) in [(1, 1), (14, 1), (30, 2), (31, 1), (500, 1)] as [(UInt64, Int)] {
      #expect(throws: BenchError.self, "\(first)") { try ledger.record(Self.refused(first, count), from: 0, now: 80) }
    }
    try ledger.record(Self.final(116), from: 0, now: 90)
    ledger.settle(now: 90)
    #expect(ledger.outcome.finals == 16 && ledger.lanes[0].outstanding == 2)
    try ledger.record(Self.final(200), from: 0, now: 95)
    ledger.settle(now: 95)
    #expect(ledger.outcome.finals == 18 && ledger.isDone)
  }

  @Test("an order that is never final counts as long as it was waited for")
  func lost() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 100..<200)
    ledger.sent(Self.frame(1, 4, due: 98, step: 1), to: 0)
    ledger.sent(Self.frame(5, 3, due: 150), to: 0)
    try ledger.record(Self.accepted(1, 1...4), from: 0, now: 110)
    ledger.read(8, due: 160, from: 0)
    #expect(!ledger.isDone)
    ledger.giveUp(unsent: [Self.frame(0, 1_000_000_000, due: 199, step: 0.25)])
    let outcome = ledger.outcome
    #expect(outcome.lost == 1_000_000_007 && outcome.readsFailed == 1)
    // Two were accepted; three were not answered, and four not even sent.
    #expect(outcome.acceptance.count == 2 + 3 + 4 && outcome.finality.count == 2 + 3 + 4)
    #expect(outcome.finality.percentile(permille: 1).microseconds == 60_000_000)
  }

  @Test("a node that does not say in time how far everything is final is asked again")
  func queries() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 0..<100)
    #expect(ledger.stampToAsk(0) == nil)
    ledger.sent(Self.frame(1, 1, due: 1), to: 0)
    try ledger.record(Self.accepted(1, 7...7), from: 0, now: 2)
    #expect(ledger.stampToAsk(0) == Stamp(7))
    ledger.asked(2, Stamp(7), of: 0)
    #expect(ledger.stampToAsk(0) == nil)
    try ledger.record(Self.refused(2, 1), from: 0, now: 3)
    #expect(ledger.stampToAsk(0) == Stamp(7) && ledger.outcome.refused == 0)
    try ledger.record(Self.final(7), from: 0, now: 4)
    #expect(ledger.stampToAsk(0) == nil)
  }

  @Test("a read counts from when it was due, also if it is answered after the window")
  func reads() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 0..<100)
    for (request, due) in [(1, 10), (2, 99), (3, 100), (4, 50)] as [(UInt64, UInt64)] {
      ledger.read(request, due: due, from: 0)
    }
    for request: UInt64 in 1...3 { try ledger.record(.answer(request: request, Self.book), from: 0, now: 500) }
    try ledger.record(Self.refused(4, 1), from: 0, now: 500)
    #expect(ledger.isDone && ledger.outcome.reads.count == 2 && ledger.outcome.reads.longest == 490)
    #expect(ledger.outcome.readsFailed == 1 && ledger.outcome.refused == 0)
  }

  @Test("acceptances that are read out of order become final by their stamps")
  func severalConnections() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 0..<100)
    for first: UInt64 in [1, 3, 5] { ledger.sent(Self.frame(first, 2, due: 1), to: 0) }
    for (first, stamps) in [(3, 30...31), (5, 10...11), (1, 20...21)] as [(UInt64, ClosedRange<UInt64>)] {
      try ledger.record(Self.accepted(first, stamps), from: 0, now: 2)
    }
    for (stamp, finals) in [(9, 0), (20, 3), (29, 4), (31, 6)] as [(UInt64, Int)] {
      try ledger.record(Self.final(stamp), from: 0, now: 3)
      ledger.settle(now: 3)
      #expect(ledger.outcome.finals == finals)
    }
  }

  private static func update(_ sequence: UInt64, _ reason: RejectCause? = nil, isFinal: Bool = true) -> Response {
    .updates([
      OrderUpdate(
        entry: Dot(origin: OriginIndex(0), sequence: sequence), state: reason == nil ? .open : .rejected,
        reason: reason?.rawValue ?? 0, flags: isFinal ? .final : [])
    ])
  }

  @Test("with reports, an order's time ends with its first final one, even if that comes before its acceptance")
  func reports() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 10..<100, hasReports: true)
    var reported = Self.frame(1, 4, due: 9, step: 1)
    reported.isReported = true
    ledger.sent(reported, to: 0)
    ledger.sent(Self.frame(5, 1, due: 10), to: 0, connection: 1)
    try ledger.record(Self.update(2), from: 0, now: 15)
    try ledger.record(Self.update(2), from: 0, now: 16)
    try ledger.record(Self.accepted(1, 1...4), from: 0, now: 20)
    try ledger.record(Self.accepted(5, 5...5), from: 0, connection: 1, now: 20)
    #expect(ledger.outcome.finality.count == 1 && ledger.outcome.finality.longest == 5)
    try ledger.record(Self.update(3, isFinal: false), from: 0, now: 21)
    // The first was due before the window, and the last has a later fill.
    for (sequence, now) in [(1, 90), (3, 30), (3, 80)] as [(UInt64, UInt64)] {
      try ledger.record(Self.update(sequence), from: 0, now: now)
    }
    try ledger.record(Self.final(5), from: 0, now: 95)
    ledger.settle(now: 95)
    #expect(ledger.outcome.finals == 5)
    #expect(ledger.outcome.finality.count == 2 && ledger.outcome.finality.longest == 19)
    ledger.giveUp()
    #expect(ledger.outcome.finality.count == 3 && ledger.outcome.finality.longest == 60_000_000)
  }

  @Test("a cancel may come too late, but a run whose orders the book rejects is a failure")
  func rejections() throws {
    var ledger = ReplicateLedger(nodes: 1, window: 0..<100)
    ledger.sent(Self.frame(1, 1_000, due: 1), to: 0, cancels: 440, amends: 20)
    for reason: RejectCause in [.notOpen, .unknownOrder, .insufficientFunds] {
      for isFinal in [false, true] { try ledger.record(Self.update(1, reason, isFinal: isFinal), from: 0, now: 2) }
    }
    var run = try Self.run(rate: 0, ledger.outcome)
    run.load.finals = 1
    #expect(run.load.tooLate == 2 && run.load.rejected == 1 && run.failures.isEmpty)
    run.load.rejected = 2
    #expect(run.failures == ["at the peak: rejected by the book: 2 orders of 1,000"])
    var plan = try Self.plan()
    plan.workload = .funded
    let report = ReplicateReport(plan: plan, runs: [run])
    #expect(
      report.workload.text.hasPrefix(
        "funded random order flow: 1,000 accounts, random client order ids of 32 characters, 44 % cancels, 2 %"))
    #expect(report.goals.isEmpty)
  }

  // MARK: Report

  @Test("the tables' lag is told in time of the load, and memory by minute")
  func samples() {
    var run = ReplicateReport.Run(rate: 1_000, microseconds: 1_000_000)
    run.load.finals = 1_000
    #expect(run.samples.historyBehindMillisecondsMax == nil && !run.keepsHistory)
    run.samples.all = (0...181).map { second in
      .init(
        milliseconds: second * 1_000, finalEntries: 7_000 + second * 1_100,
        historyBehindEntries: second == 9 ? 1_100 : 5,
        restingOrders: 0, residentBytes: second)
    }
    #expect(run.samples.historyBehindMillisecondsMax == 1_000 && run.keepsHistory)
    #expect(run.samples.byMinute(\.residentBytes) == [59, 119, 181])
    run.load.finals = 970
    #expect(!run.keepsHistory, "the rate was not reached")
    run.load.finals = 1_000
    run.samples.all[100].historyBehindEntries = 1_102
    #expect(!run.keepsHistory)
  }

  static func plan() throws -> BenchCommand.Replicate { try .parse(["--workload", "paired", "--no-latency"]) }

  /// The outcome travels as it does from the process of the load.
  private static func run(rate: Int, _ outcome: ReplicateLedger.Outcome) throws -> ReplicateReport.Run {
    var run = ReplicateReport.Run(rate: rate)
    run.load = try JSONDecoder().decode(ReplicateLedger.Outcome.self, from: JSONEncoder().encode(outcome))
    run.microseconds = 2_000_000
    run.counts = .init()
    return run
  }

  @Test("a run in which nothing became final is a failure, and so is one that misses its rate by over a tenth")
  func failures() throws {
    var outcome = ReplicateLedger.Outcome()
    let nothing = try Self.run(rate: 0, outcome)
    #expect(nothing.failures.count == 1 && nothing.load.finality.count == 0 && nothing.cpuNanosecondsPerOrder == nil)
    let text = ReplicateReport(plan: try Self.plan(), runs: [nothing]).json.text
    let result = try JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
    let object = try #require((result?["runs"] as? [[String: Any]])?.first)
    for name in ["final_us_p50", "accepted_us_p99", "cpu_ns_per_order", "wire_bytes_per_order", "read_us_p50"] {
      #expect(object[name] is NSNull, "\(name)")
    }

    outcome.finals = 180_000
    outcome.finality.record(20, count: 99)
    outcome.finality.record(30)
    var run = try Self.run(rate: 100_000, outcome)
    #expect(run.failures.isEmpty && run.ordersPerSecond == 90_000)
    #expect(run.load.finality.count == 100 && [500, 990, 999, 1_000].map(run.load.finality.value) == [20, 20, 30, 30])
    run.load.finals = 170_000
    #expect(run.failures.count == 1 && run.failures[0].contains("85,000"))
    run.isTrial = true
    #expect(run.failures.isEmpty)
    run.load.refused = 1
    run.load.lost = 2
    run.load.readsFailed = 3
    #expect(run.failures.count == 3)
    for wrong in ["1 2", "{}"] {
      #expect(throws: DecodingError.self) {
        run.load = try BenchChild("orders", executable: "/bin/echo", [wrong]).result()
      }
    }
  }

  private static func answer(
    _ name: String, origin: UInt32?, view: UInt64 = 1, members: [String] = ["n1", "n2"], count: UInt64
  ) -> NodeStatus {
    var status = NodeStatus(
      name: name, nodeID: "", clusterID: "", origin: origin, view: view, entries: count * 2, orders: 0, fills: count,
      applied: 0, tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
      uptimeSeconds: 0, version: "")
    status.members = members
    status.bytesSent = count * 100
    status.undone = count / 10
    return status
  }

  @Test("what nodes have counted is of the whole run, or null if a member was sealed or resets its counters")
  func counts() {
    let names = ["n1", "n2"]
    let before = [Self.answer("n1", origin: 0, count: 10), Self.answer("n2", origin: 1, count: 20)]
    var run = ReplicateReport.Run(rate: 0)
    run.load.finals = 5
    run.load.accepted = 50
    run.auditLag = [0, 0]
    run.note(names, before, [Self.answer("n1", origin: 0, count: 110), Self.answer("n2", origin: 1, count: 120)])
    #expect(run.counts == .init(entries: 200, fills: 100, undone: 20, wireBytes: 20_000))
    #expect(run.wireBytesPerOrder == 400, "by all orders, not by those that were final while it was measured")
    #expect(run.reapplicationsPerThousand == 50 && run.failures.isEmpty)

    // Back already, under another origin; or not yet, and not knowing it.
    for late in [
      Self.answer("n2", origin: 2, view: 3, count: 120), Self.answer("n2", origin: 1, view: 1, count: 120),
    ] {
      let other = Self.answer("n1", origin: 0, view: 3, members: late.view == 3 ? names : ["n1"], count: 110)
      run.note(names, before, [other, late])
      #expect(run.sealed == ["n2"] && run.counts == nil && run.wireBytesPerOrder == nil)
      #expect(run.failures.count == 1 && run.failures[0].contains("n2"))
    }
    run.note(names, before, [Self.answer("n1", origin: 0, count: 110)])
    #expect(run.sealed.isEmpty && run.counts == nil && run.failures.count == 1)
    run.note(names, before, [Self.answer("n1", origin: 0, count: 5), Self.answer("n2", origin: 1, count: 120)])
    #expect(run.counts == nil && run.failures.count == 1)
  }
}
