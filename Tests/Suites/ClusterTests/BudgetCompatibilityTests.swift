import EventLog
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Captures
@testable import Inspect
@testable import Server
@testable import Storage

/// Compatibility with release 0.4.0: the features of protocol version 5 are hidden from it, and nothing else is.
@Suite(.takesTurns) struct BudgetCompatibilityTests {
  private let released = Features.client.subtracting([.budgets, .version6, .version7])
  private let adoption = EngineCommand.adoptRules(.budgets(.standard))

  private func sealed(_ commands: EngineCommand...) -> SealedBatch { SealedBatch(unsigned: commands) }

  @Test func aLogReaderGetsTheNearestAdoption() {
    func bytes(_ features: Features) -> [[UInt8]] { sealed(adoption).nearest(for: features, from: 1).map(\.bytes) }
    #expect(bytes(.client) == [sealed(adoption).bytes] && bytes(released) == [sealed(.adoptRules(.shares)).bytes])
    #expect(bytes(.money) == [sealed(.tick).bytes] && bytes([]).isEmpty)
    #expect(sealed(adoption).upgradeAdvice(for: released) != nil)
  }

  @Test func aLaterEntryDoesNotLowerTheMark() throws {
    let batch = try Batch.decode(sealed(adoption, .adoptRules(.shares)), previous: .zero, SHA256())
    #expect(FileMark([batch]) == .budgets && released.backupMarkMax == .shares)
  }

  @Test(arguments: [(CancelCause.tooManySteps, CancelCause.market), (.stopsWaiting, .market), (.priceBand, .priceBand)])
  func onlyNewReasonsChange(cause: CancelCause, nearest: CancelCause) {
    func fate(_ cause: CancelCause) -> Answer {
      .fate(
        OrderOutcome(
          status: .cancelled, reason: cause.rawValue, openLots: 0, filledLots: 0, changedBy: .none, changedStamp: .zero,
          triggeredStamp: .zero, fills: [], fillsTotal: 0, wait: nil))
    }
    #expect(fate(cause).known(to: released) == fate(nearest) && fate(cause).known(to: .client) == fate(cause))
  }

  @Test func aComparisonMarksAQueuedOrderOnlyForNewClients() throws {
    var order = RestingOrder(
      dot: .none, instrument: .none, account: AccountID(1), side: .buy, priceTicks: 1, openLots: 1, filledLots: 0,
      clientOrderID: .none)
    order.protection.isTakeProfit = true
    let plain = Answer.orders([ComparedOrder(order)], isMore: false)
    order.isQueued = true
    let queued = Answer.orders([ComparedOrder(order)], isMore: false)
    #expect(try Answer(bytes: queued.bytes) == queued && queued.known(to: released) == plain)
  }
}

extension SealedBatch {
  /// The first batch of a log.
  init(unsigned commands: [EngineCommand]) {
    var builder = BatchBuilder(origin: OriginIndex(0), firstSequence: 1)
    for (place, command) in commands.enumerated() {
      builder.append(Entry(stamp: Stamp(UInt64(place) + 1), payload: .command(command)))
    }
    self.init(bytes: builder.canonicalBytes(), view: 1, signature: Signature(bytes: Array(repeating: 0, count: 64))!)
  }
}
