import Measuring
import OrderBook
import Primitives

/// The result of matching one order flow alternately in an instrument without balances and in a funded instrument.
public struct FundedFlowReport: Sendable {
  public let name: String
  public let steps: Int
  /// CPU time of the measured steps, one a repetition.
  public internal(set) var unfundedNanoseconds: [UInt64] = []
  public internal(set) var fundedNanoseconds: [UInt64] = []
  public internal(set) var fills = 0
  /// Every run gave the same fills, and every funded one paid fees and conserved its assets.
  public internal(set) var isCorrect = true
  public internal(set) var bookHash = Hash256.zero

  /// Operations a second, by the median repetition.
  public var unfundedRate: UInt64 { UInt64(steps) * 1_000_000_000 / max(1, unfundedNanoseconds.upperMedian) }
  public var fundedRate: UInt64 { UInt64(steps) * 1_000_000_000 / max(1, fundedNanoseconds.upperMedian) }
  /// Funded throughput as a percentage of unfunded throughput: the median of the pairs.
  public var percent: UInt64 { zip(unfundedNanoseconds, fundedNanoseconds).map { $0 * 100 / max(1, $1) }.upperMedian }
}

/// The costs of a ledger in which each account has had one deposit of each of two assets.
public struct LedgerSizeReport: Sendable {
  public let accounts: Int
  /// Growth of the resident memory, with the hashes; nil if the system does not say.
  public internal(set) var bytesPerAccount: Int?
  /// CPU times.
  public internal(set) var depositNanoseconds: UInt64 = 0
  public internal(set) var firstHashNanoseconds: UInt64 = 0
  /// After `FundsMeasurement.payments` payments between random accounts.
  public internal(set) var nextHashNanoseconds: UInt64 = 0
  public internal(set) var auditNanoseconds: UInt64 = 0
  public internal(set) var writeNanoseconds: UInt64 = 0
  public internal(set) var readNanoseconds: UInt64 = 0
  public internal(set) var snapshotBytes = 0
  /// The audit passed, and the restored snapshot has the same hash.
  public internal(set) var isCorrect = true
  public internal(set) var bookHash = Hash256.zero
}

/// Measures what balances and fees cost the matching engine.
public enum FundsMeasurement {
  public static let payments = 1_000
  /// No modelled flow has more.
  private static let flowAccounts: UInt64 = 1_000

  /// - Precondition: `repetitions > 0`.
  public static func compare(_ flow: EngineFlow, withClientOrderIDs: Bool, repetitions: Int) -> FundedFlowReport {
    var report = FundedFlowReport(
      name: flow.name + (withClientOrderIDs ? " with ids" : ""), steps: flow.measuredSteps)
    for _ in 0..<repetitions {
      let unfunded = run(flow, isFunded: false, withClientOrderIDs)
      let funded = run(flow, isFunded: true, withClientOrderIDs)
      report.unfundedNanoseconds.append(unfunded.nanoseconds)
      report.fundedNanoseconds.append(funded.nanoseconds)
      (report.fills, report.bookHash) = (funded.outcome.fills, funded.hash)
      if funded.outcome != unfunded.outcome || !funded.isConserved { report.isCorrect = false }
    }
    return report
  }

  private static func run(
    _ flow: EngineFlow, isFunded: Bool, _ withClientOrderIDs: Bool
  ) -> (nanoseconds: UInt64, outcome: FlowOutcome, hash: Hash256, isConserved: Bool) {
    var lane = EngineLane(defining: isFunded ? Bank.definition : FlowLog.definition)
    var bank = Bank()
    if isFunded { bank.fund(accounts: flowAccounts, &lane.engine) }
    var reader = OutcomeReader()
    var nanoseconds: UInt64 = 0
    for range in flow.batches {
      for number in range {
        var (command, stamp) = (flow.steps[number].command(number: number), FlowLog.stamp(of: number))
        if withClientOrderIDs, case .order(var order) = command {
          (order.clientOrderID, order.clientTimeMilliseconds) = (ClientOrderID(UInt64(number)), stamp.milliseconds)
          command = .order(order)
        }
        lane.prepare(command, stamp: stamp)
      }
      let start = CPUTime.now()
      lane.applyBatch()
      lane.takeLevelsIfDue(after: range, of: flow)
      if range.lowerBound >= flow.preludeSteps { nanoseconds += CPUTime.now() - start }
      reader.read(lane.tape, hashesEvents: false)
    }
    let outcome = reader.finish(lane.engine)
    let hasFees = outcome.fills == 0 || lane.engine.balances(of: .fees).count == 2
    return (nanoseconds, outcome, lane.engine.bookHash(), hasFees && lane.engine.auditFunds().allSatisfy(\.isConserved))
  }

  /// - Precondition: `2 * accounts + payments <= Limits.transfersMax`; at least two accounts.
  public static func ledger(accounts: Int, seed: UInt64) -> LedgerSizeReport {
    var report = LedgerSizeReport(accounts: accounts)
    var engine = MatchingEngine.ofNewCluster()
    var bank = Bank()
    var random = SeededGenerator(seed: seed)
    let before = try? ProcessFigures()
    report.depositNanoseconds = CPUTime.of { bank.fund(accounts: UInt64(accounts), &engine) } / UInt64(2 * accounts)
    report.firstHashNanoseconds = CPUTime.of { _ = engine.bookHash() }
    if let before, let after = try? ProcessFigures() {
      report.bytesPerAccount = max(0, Int(after.residentBytes) - Int(before.residentBytes)) / accounts
    }
    for _ in 0..<payments {
      let payer = random.below(UInt64(accounts))
      let payee = (payer + 1 + random.below(UInt64(accounts - 1))) % UInt64(accounts)
      bank.send(.payment(to: AccountID(1 + payee)), Amount(units: 1), Bank.quote, account: 1 + payer, &engine)
    }
    report.nextHashNanoseconds = CPUTime.of { report.bookHash = engine.bookHash() }
    report.auditNanoseconds = CPUTime.of { report.isCorrect = engine.auditFunds().allSatisfy(\.isConserved) }
    var writer = PieceWriter(pieceBytes: Limits.snapshotPieceBytes)
    report.writeNanoseconds = CPUTime.of { engine.write(to: &writer) }
    let bytes = Array(writer.finish().joined())
    report.snapshotBytes = bytes.count
    bytes.withUnsafeBytes { raw in
      var reader = ByteReader(raw)
      let start = CPUTime.now()
      var restored = try? MatchingEngine(from: &reader)
      report.readNanoseconds = CPUTime.now() - start
      if restored?.bookHash() != report.bookHash { report.isCorrect = false }
    }
    return report
  }
}

/// Writes the transfers of a benchmark to a separate log. They sort after the flow's instrument definition and before
/// its steps.
private struct Bank: ~Copyable {
  static let base = Asset("BTC")!
  static let quote = Asset("USD")!
  static let definition = EngineCommand.instrument(
    Instrument(
      symbol: Symbol("BENCH")!, tick: Increment(mantissa: 1, scale: 2)!, lot: Increment(mantissa: 1, scale: 5)!,
      funding: Funding(
        base: base, quote: quote, makerFee: FeeRate(billionths: 1_000_000)!, takerFee: FeeRate(billionths: 2_000_000)!))
  )
  /// A million: no flow spends it.
  private static let deposit = Amount(units: 1_000_000_000_000_000_000_000_000)

  private var tape = EventTape()
  private var sequence: UInt64 = 0

  mutating func fund(accounts: UInt64, _ engine: inout MatchingEngine) {
    for account in 1...accounts {
      send(.deposit, Self.deposit, Self.base, account: account, &engine)
      send(.deposit, Self.deposit, Self.quote, account: account, &engine)
    }
  }

  mutating func send(
    _ kind: Transfer.Kind, _ amount: Amount, _ asset: Asset, account: UInt64, _ engine: inout MatchingEngine
  ) {
    sequence += 1
    let transfer = Transfer(kind, amount, asset, account: AccountID(account), id: TransferID(sequence))
    engine.apply(
      .transfer(transfer), at: Dot(origin: OriginIndex(1), sequence: sequence),
      stamp: Stamp(FlowLog.definitionStamp.value + sequence), into: &tape)
    engine.settle(through: engine.undoMark)
    tape.removeAll()
  }
}
