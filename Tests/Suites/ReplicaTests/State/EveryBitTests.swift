import EventLog
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Replica

/// Flips every bit of an order, a price or a balance in turn, and then uses the book. The scrubber does not run, so
/// only the checks before each use stand between the damage and a client.
@Suite(.takesTurns) struct EveryBitTests {
  @Test func theParityOfTermsCoversNoPadding() {
    #expect(MemoryLayout<OrderTerms>.size == 80 && MemoryLayout<OrderTerms>.offset(of: \.parity) == 78)
    #expect(MemoryLayout<OrderSlot>.stride == 64 && MemoryLayout<Level>.stride == 32)
  }

  // MARK: One engine

  /// The first use that meets the damage ends a run, so each kind of use must come first once.
  @Test(arguments: FlipMarket.mainTargets + FlipMarket.otherTargets)
  func anEngineAnswersRightlyOrKnowsThatItIsDamaged(target: FlipMarket.Target) {
    let original = Venue()
    let uses = original.useCount
    let truths = (0..<uses).map { Venue(like: original).answers(from: $0) }
    // The main targets meet every use first; the others, whose checks are the same, one in four.
    let step = FlipMarket.mainTargets.contains { $0.description == target.description } ? 1 : 4
    var noticed = 0
    for bit in target.bits {
      for first in stride(from: bit % step, to: uses, by: step) {
        let venue = Venue(like: original)
        target.flip(bit, of: venue.market, in: &venue.engine)
        let answers = venue.answers(from: first)
        guard truths[first].starts(with: answers) else {
          Issue.record("bit \(bit) gives a false answer, from use \(first) on")
          return
        }
        guard venue.engine.isDamaged else { continue }
        noticed += 1
        venue.examineAsARepairDoes()
      }
    }
    #expect(noticed > 0)
  }

  /// `diff` copies the book as it is, and must end no node.
  @Test(arguments: FlipMarket.mainTargets + FlipMarket.otherTargets)
  func aDamagedBookCanBeCopied(target: FlipMarket.Target) {
    let original = Venue()
    for bit in target.bits {
      let venue = Venue(like: original)
      target.flip(bit, of: venue.market, in: &venue.engine)
      for isRaw in [true, false] { _ = BookImage(&venue.engine, isRaw: isRaw) }
      _ = venue.engine.imageBytes(isRaw: true, levels: [], namesMax: .max) + venue.engine.secondBookBytes
      #expect(venue.engine.damage == nil, "bit \(bit)")
    }
  }

  /// An engine with the market, none of whose entries is settled.
  private final class Venue {
    var engine = MatchingEngine()
    private var placed: FlipMarket?
    private var requests: [[EngineCommand]] = []
    private var setUp: [EngineCommand] = []
    private var tape = EventTape()
    private var stamp = Stamp(milliseconds: 1_700_000_000_000)
    private var start: UInt64 = 0

    var market: FlipMarket { placed! }
    var useCount: Int { requests.count + FlipMarket.readCount + 3 }

    /// - Parameter original: its commands spare the time of making them again.
    init(like original: Venue? = nil) {
      _ = apply([.adoptRules(.version7(FlipMarket.budget))])
      start = engine.undoMark
      engine.tracksChangedLevels = true
      if let original {
        _ = apply(original.setUp)
        placed = original.market
      } else {
        placed = FlipMarket(milliseconds: stamp.milliseconds) { commands in
          setUp += commands
          return apply(commands)
        }
      }
      requests = original?.requests ?? market.requests
    }

    private func apply(_ commands: [EngineCommand]) -> Dot {
      let origin = OriginIndex(1)
      for command in commands where !engine.isDamaged {
        stamp = Stamp(stamp.value + 1)
        let dot = Dot(origin: origin, sequence: engine.appliedSequence(origin) + 1)
        engine.apply(command, at: dot, stamp: stamp, into: &tape)
      }
      return Dot(origin: origin, sequence: engine.appliedSequence(origin))
    }

    /// The answers to all uses in turn, up to the first one that meets damage.
    func answers(from first: Int) -> [AnyHashable] {
      var answers: [AnyHashable] = []
      for offset in 0..<useCount {
        let answer = use((first + offset) % useCount)
        if engine.isDamaged { break }
        answers.append(answer)
      }
      return answers
    }

    private func use(_ number: Int) -> AnyHashable {
      tape.removeAll()
      switch number - requests.count - FlipMarket.readCount {
      case 0:
        stamp = Stamp(milliseconds: stamp.milliseconds + 7_200_000)
        _ = apply([.tick])
      case 1: return engine.takeChangedLevels()
      case 2:
        _ = engine.bookHash()
        return engine.savedBytes
      case -FlipMarket.readCount..<0: return market.read(number - requests.count, in: &engine)
      default: _ = apply(requests[number])
      }
      return Array(tape.all)
    }

    /// None of this may stop the process.
    func examineAsARepairDoes() {
      var cursor = ScrubCursor()
      var damages: [BookDamage] = []
      engine.scrubLinks(&cursor, &damages)
      engine.rollback(to: start)
      cursor.restart()
      engine.scrub(&cursor, unitsMax: .max, &damages)
    }
  }

  // MARK: Replicas

  @Test(arguments: [1, 3], FlipMarket.mainTargets)
  func noClientOfANodeGetsAFalseAnswer(nodes: Int, target: FlipMarket.Target) throws {
    var truths: [Int: Trial.Answers] = [:]
    var repairs = 0
    for (index, bit) in target.bits.enumerated() {
      let trial = try Trial(nodes: nodes)
      let first = index % trial.useCount
      let truth = try truths[first] ?? Trial(nodes: nodes).answers(from: first)
      truths[first] = truth
      try #require(truth.outcomes.count > 50)
      target.flip(bit, of: trial.market, in: &trial.victim.replica.orderedLog.engine)
      let answers = try trial.answers(from: first)
      try #require(answers.areAmong(truth), "bit \(bit)")
      // A client whose commands were accepted gets their true outcomes after the repair.
      try #require(trial.victim.refused == [.rebuilding] || answers.outcomes == truth.outcomes, "bit \(bit)")
      repairs += trial.victim.replica.findings.findings.count
    }
    #expect(repairs > 0 && truths.values.contains { $0.fills.values.joined().count > 5 })
  }

  /// A cluster with the market. Its last node serves the clients, and suffers the damage.
  private final class Trial {
    struct Answers {
      /// By round and kind.
      var reads: [[Int]: AnyHashable] = [:]
      /// The events of each final command, which feed history and subscribers.
      var events: [[EngineEvent]] = []
      var fills: [Dot: [OrderFill]] = [:]
      /// The last final report of each command, without its fills.
      var outcomes: [Dot: [Int64]] = [:]

      func areAmong(_ truth: Answers) -> Bool {
        reads.allSatisfy { truth.reads[$0.key] == $0.value } && truth.events.starts(with: events)
          && fills.allSatisfy { truth.fills[$0.key, default: []].starts(with: $0.value) }
          && outcomes.allSatisfy { truth.outcomes[$0.key] == $0.value }
      }
    }

    let cluster: VirtualCluster
    let market: FlipMarket
    private var reads: [[Int]: AnyHashable] = [:]

    var victim: VirtualCluster.Node { cluster.nodes[cluster.nodes.count - 1] }
    var useCount: Int { market.requests.count + FlipMarket.readCount }

    init(nodes: Int) throws {
      let cluster = try VirtualCluster(nodes: nodes, seed: 1, scrubMicroseconds: 0, stepBudget: FlipMarket.budget)
      self.cluster = cluster
      market = FlipMarket(milliseconds: cluster.now(cluster.nodes[0]).wallMilliseconds) { commands in
        cluster.submit(commands, to: 0)
        #expect(cluster.settle())
        return cluster.nodes[0].accepted.last?.dot ?? .none
      }
    }

    /// Either all reads come first or none does. The commands travel together, so they get the same ids in every trial.
    func answers(from first: Int) throws -> Answers {
      let requests = market.requests
      if first >= requests.count { read(from: first - requests.count, round: 0) }
      let commands = requests.indices.flatMap { requests[(first + $0) % requests.count] }
      cluster.submit(commands, to: victim.index, reports: true)
      try awaitRepair()
      if victim.refused.isEmpty { read(from: 0, round: 1) }
      try awaitRepair()
      return answers
    }

    private func awaitRepair() throws {
      try #require(cluster.settle())
      for _ in 0..<500 where victim.replica.healthState != .sound { cluster.run(milliseconds: 20) }
      let findings = cluster.nodes.flatMap { $0.replica.findings.findings }.map { "\($0.cause) \($0.state)" }
      try #require(findings.isEmpty || findings == ["bookDamage repaired"] && victim.replica.findings.total == 1)
      try #require(victim.replica.findings.findings.allSatisfy { $0.settledAnswers == WrongAnswers() })
    }

    private func read(from first: Int, round: Int) {
      for offset in 0..<FlipMarket.readCount where victim.replica.healthState.serves {
        let number = (first + offset) % FlipMarket.readCount
        victim.replica.noteRead()
        let answer = victim.replica.withFinalBook { market.read(number, in: &$0) }
        if victim.replica.healthState.serves { reads[[round, number]] = answer }
      }
    }

    private var answers: Answers {
      var answers = Answers(reads: reads)
      for (index, item) in victim.final.items.enumerated() {
        if case .command = item.entry.payload { answers.events.append(Array(victim.final.events(at: index))) }
      }
      for report in victim.reports {
        answers.fills[report.entry] =
          answers.fills[report.entry, default: []].prefix(report.fillsStanding) + report.newFills
        guard report.isFinal else { continue }
        answers.outcomes[report.entry] = [
          Int64(report.state.rawValue), Int64(report.reason), report.openLots, report.filledLots,
        ]
      }
      return answers
    }
  }
}
