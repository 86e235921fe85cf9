import NIOCore
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Server

private struct ScriptedNode: ReadProgress {
  var bookState = BookState.whole
  var positions: [ReadStage: UInt64] = [:]
  var leads: [ReadStage: UInt64] = [:]
  var stuck: Set<ReadStage> = []

  func reached(_ stage: ReadStage) -> UInt64 { positions[stage] ?? 0 }
  func newest(_ stage: ReadStage) -> UInt64 { reached(stage) + (leads[stage] ?? 0) }
  func isStuck(_ stage: ReadStage) -> Bool { stuck.contains(stage) }
}

private typealias Gate = ReadGate<Int>

/// Sends random reads through a read gate while its stages advance, stall and rewind, and checks each of the gate's
/// verdicts.
private struct GateRun {
  struct Read {
    let account: AccountID?
    var needs: ReadNeeds
    let deadline: NIODeadline
    /// Nil while the gate does not hold it.
    var place: Gate.Verdict?
    var wanted: UInt64 = 0
    var isWhole = true
  }

  var random: SeededGenerator
  var gate = Gate()
  var node = ScriptedNode()
  var now = NIODeadline.uptimeNanoseconds(0)
  var open: [Int: Read] = [:]
  var woken: [Gate.Ticket] = []
  var running: [(worker: ReadWorker, account: AccountID?)] = []
  var outcomes: Set<String> = []

  mutating func draw(_ bound: Int) -> Int { Int.random(in: 0..<bound, using: &random) }
  mutating func pick<Value>(_ values: [Value]) -> Value { values[draw(values.count)] }

  mutating func step(_ number: Int) throws {
    let stage = pick(ReadStage.allCases)
    switch draw(20) {
    case 0..<6: try ask(number)
    case 6..<9: node.positions[stage] = node.reached(stage) + UInt64(draw(4))
    case 9: (node.positions[stage], node.leads[stage]) = (max(node.reached(stage), 2) - 2, UInt64(draw(3)))
    case 10: (node.stuck, node.bookState) = ([stage], pick([.whole, .whole] + BookState.allCases))
    case 11: now = now + .milliseconds(Int64(draw(20)))
    case 12, 13: try wake()
    case 14, 15: for ticket in exchange(&woken, with: []) { try enter(ticket) }
    case 16, 17: _ = try begin(pick(ReadWorker.allCases))
    case 18: if !running.isEmpty { finish(draw(running.count)) }
    default:
      gate.abandon { $0 % 16 == number % 16 }
      open = open.filter { if case .waits? = $1.place { $0 % 16 != number % 16 } else { true } }
    }
  }

  mutating func ask(_ number: Int) throws {
    var needs = ReadNeeds(book: pick(BookState.allCases), toleratesLag: draw(4) == 0)
    needs.patience = pick([nil, .zero, .milliseconds(10), .milliseconds(60)])
    needs.worker = pick([nil, .bulkRows, pick(ReadWorker.allCases)])
    for _ in 0..<draw(4) {
      let stage = pick(ReadStage.allCases)
      needs.steps.append(.init(stage, pick([nil, node.reached(stage) + UInt64(draw(3))])))
    }
    let account = pick([nil, AccountID(1), AccountID(2)])
    open[number] = Read(account: account, needs: needs, deadline: needs.patience.map { now + $0 } ?? .distantFuture)
    try enter(Gate.Ticket(number, of: account, needs, at: now))
  }

  mutating func enter(_ ticket: Gate.Ticket) throws {
    var read = try #require(open[ticket.read], "a read ends only once")
    let unmet = read.needs.steps.indices.first {
      let step = read.needs.steps[$0]
      read.wanted = step.position ?? node.newest(step.stage)
      read.needs.steps[$0].position = read.wanted
      return node.reached(step.stage) < read.wanted
    }.map { read.needs.steps[$0].stage }
    let mayWait = unmet.map { now < read.deadline && !node.isStuck($0) } ?? false
    let (hasBook, mayPass) = (node.bookState >= read.needs.book, unmet == nil || read.needs.toleratesLag && !mayWait)
    let verdict = gate.enter(ticket, node, at: now)
    let isRight =
      switch verdict {
      case .admitted(let isWhole): hasBook && mayPass && isWhole == (unmet == nil) && read.needs.worker == nil
      case .queued(let worker): hasBook && mayPass && worker == read.needs.worker
      case .waits(let stage): hasBook && mayWait && stage == unmet
      case .refused(.book): !hasBook
      case .refused(.behind(let stage, let wanted)): !mayPass && !mayWait && stage == unmet && wanted == read.wanted
      case .refused(.busy(let worker)): mayPass && gate.count(at: worker) >= 64
      case .refused(.crowded): false
      }
    try #require(isRight, "\(verdict) for \(read) at \(node)")
    outcomes.insert(String("\(verdict)".prefix { $0 != "(" }))
    (read.place, read.isWhole) = (verdict, unmet == nil)
    switch verdict {
    case .waits, .queued: open[ticket.read] = read
    case .admitted, .refused: open[ticket.read] = nil
    }
  }

  mutating func wake() throws {
    let expected = open.filter { _, read in
      guard case .waits(let stage)? = read.place else { return false }
      return node.reached(stage) >= read.wanted || read.deadline <= now
    }
    let due = gate.takeDue(node, at: now).map(\.ticket)
    try #require(due.map(\.read).sorted() == expected.keys.sorted())
    for ticket in due { open[ticket.read]?.place = nil }
    woken += due
  }

  /// - Returns: whether a read has begun.
  mutating func begin(_ worker: ReadWorker) throws -> Bool {
    let ready = open.filter { _, read in
      read.place == .queued(worker)
        && running.count { $0.worker == worker && $0.account == read.account } < worker.runningMax
    }
    guard let (ticket, verdict) = gate.next(at: worker, node) else {
      try #require(ready.isEmpty, "a worker with room is idle")
      return false
    }
    let read = try #require(ready[ticket.read])
    let hasBook = node.bookState >= read.needs.book
    try #require(verdict == (hasBook ? .admitted(isWhole: read.isWhole) : .refused(.book(node.bookState))))
    open[ticket.read] = nil
    running.append((worker, read.account))
    return true
  }

  mutating func finish(_ index: Int) {
    let (worker, account) = running.remove(at: index)
    gate.finish(at: worker, of: account)
  }

  /// Lets the node catch up, and the workers end all their reads.
  mutating func heal() throws {
    node = ScriptedNode(positions: Dictionary(uniqueKeysWithValues: ReadStage.allCases.map { ($0, 1 << 40) }))
    try wake()
    for ticket in exchange(&woken, with: []) { try enter(ticket) }
    while !running.isEmpty { finish(0) }
    for worker in ReadWorker.allCases { while try begin(worker) { finish(0) } }
  }
}

@Suite(.takesTurns) struct ReadGateTests {
  private let start = NIODeadline.uptimeNanoseconds(0)

  private func enter(_ gate: inout Gate, _ read: Int, of account: UInt64, _ needs: ReadNeeds) -> Gate.Verdict {
    gate.enter(Gate.Ticket(read, of: AccountID(account), needs, at: start), ScriptedNode(), at: start)
  }

  @Test(arguments: UInt64(1)...24) func everyVerdictIsJustifiedAndNoReadIsLost(seed: UInt64) throws {
    var run = GateRun(random: SeededGenerator(seed: seed))
    for number in 0..<1_500 { try run.step(number) }
    try run.heal()
    #expect(run.open.isEmpty && run.gate.isEmpty)
    #expect(run.outcomes == ["admitted", "refused", "waits", "queued"])
  }

  @Test(arguments: UInt64(1)...8) func accountsTakeTurnsAndKeepTheirOrder(seed: UInt64) {
    var (gate, random) = (Gate(), SeededGenerator(seed: seed))
    let accounts: [UInt64] = (0..<60).map { _ in [1, 1, 1, 2, 2, 3].randomElement(using: &random) ?? 0 }
    for (read, account) in accounts.enumerated() {
      _ = enter(&gate, read, of: account, ReadNeeds(book: .whole, worker: .listRows))
    }
    // For each read, how many earlier ones its account has.
    var rounds: [Int] = []
    while let (ticket, _) = gate.next(at: .listRows, ScriptedNode()) {
      rounds.append(accounts[..<ticket.read].count { $0 == accounts[ticket.read] })
      gate.finish(at: .listRows, of: ticket.account)
    }
    #expect(rounds.count == accounts.count && rounds == rounds.sorted())
  }

  @Test func aFullQueueRefusesOnlyItsFiller() {
    var gate = Gate()
    let (stamp, rows) = (ReadNeeds(book: .whole, steps: [.init(.final, 1)]), ReadNeeds(book: .whole, worker: .listRows))
    let waiting = [1, 2].map { account in (0..<5_000).count { enter(&gate, $0, of: account, stamp) == .waits(.final) } }
    let queued = [1, 2].map { account in (0..<70).count { enter(&gate, $0, of: account, rows) == .queued(.listRows) } }
    #expect(waiting == [4_096, 64] && queued == [64, 4])
    let refusals = [stamp, rows].map { enter(&gate, 0, of: 1, $0) }
    #expect(refusals == [.refused(.crowded(.final)), .refused(.busy(.listRows))])
  }
}
