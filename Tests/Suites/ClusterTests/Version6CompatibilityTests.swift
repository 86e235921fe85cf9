import EventLog
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Inspect
@testable import Server
@testable import Storage

/// Compatibility with release 0.5.0: the entries of protocol version 6 are hidden from it, and nothing else is.
@Suite(.takesTurns, .endsIfItHangs) struct Version6CompatibilityTests {
  private let released = Features.client.subtracting([.version6, .version7])
  private let adoption = EngineCommand.adoptRules(.version6(.standard))

  private func sealed(_ commands: EngineCommand...) -> SealedBatch { SealedBatch(unsigned: commands) }

  @Test func aLogReaderGetsTheNearestAdoption() {
    func bytes(_ features: Features) -> [[UInt8]] { sealed(adoption).nearest(for: features, from: 1).map(\.bytes) }
    #expect(bytes(.client) == [sealed(adoption).bytes])
    #expect(bytes(released) == [sealed(.adoptRules(.budgets(.standard))).bytes])
    #expect(bytes(released.subtracting(.budgets)) == [sealed(.adoptRules(.shares)).bytes])
    #expect(bytes(.money) == [sealed(.tick).bytes] && bytes([]).isEmpty)
    #expect(sealed(adoption).upgradeAdvice(for: released) != nil)
  }

  @Test func aLaterEntryDoesNotLowerTheMark() throws {
    let batch = try Batch.decode(sealed(adoption, .adoptRules(.budgets(.standard))), previous: .zero, SHA256())
    #expect(FileMark([batch]) == .version6)
    #expect(released.backupMarkMax == .budgets && Features.client.backupMarkMax == nil)
  }

  /// The new order is a take-profit, so the batch has both prefixes, and 0.5.0 reads the second.
  @Test func aReleasedClientReadsAndVerifiesABatchWithAReplacement() async throws {
    try await withCluster(1) { cluster in
      let (instrument, client) = (try await cluster.startMarket(), try await cluster.connect("n1"))
      let old = try await client.settled(.limit(instrument, .sell, 130, 1))
      let cancel = Cancel(account: client.account, target: .dot(old.dot), targetStamp: old.stamp)
      var order = Order(
        instrument: instrument, account: client.account, side: .sell, type: .stop, priceTicks: 0, quantityLots: 1,
        stopPriceTicks: 120)
      order.protection.isTakeProfit = true
      let new = try await client.replace(cancel, with: order, timeoutMilliseconds: 60_000).order
      let question = Question.batch(new.origin, sequence: new.sequence).bytes
      guard case .batch(let whole?) = try Answer(bytes: try await client.inspect(question)) else {
        throw TimedOut(description: "no batch")
      }
      #expect(try whole.sealed.commands() == Replacement(cancel).commands(placing: order))

      let raw = try await cluster.rawClient(to: "n1")
      raw.send(type: Features.frameType, released.bytes)
      func ask(_ request: UInt64, _ query: ClientQuery) async throws -> NodeMessage? {
        raw.send(.query(request: request, query))
        return try await raw.find("an answer") { frame -> NodeMessage? in
          let message = try? NodeMessage.decode(frame)
          if case .answer? = message { return message }
          if case .refused(let run)? = message { throw run.refusal }
          return nil
        }
      }
      guard case .answer(_, .inspection(let bytes))? = try await ask(1, .inspect(question)),
        case .batch(let known?) = try Answer(bytes: bytes),
        case .answer(_, .log(let logged, _))? = try await ask(
          2, .log(new.origin, from: new.sequence, through: new.sequence))
      else { throw TimedOut(description: "no batch for the released client") }
      #expect(try known.sealed.commands() == [.cancel(cancel), .order(order)] && !known.sealed.hasReplacements)
      #expect(logged.map(\.bytes) == [known.sealed.bytes])
      // The author has signed this hash.
      #expect(try Batch.decode(known.sealed, previous: known.previous, SHA256()).hash == whole.hash)
      #expect(known.hash == whole.hash && known.sealed.signature == whole.sealed.signature)
    }
  }
}

extension SealedBatch {
  /// Its entries, without fills and attestations.
  func commands() throws -> [EngineCommand] {
    try Batch.decode(self, previous: .zero, SHA256()).entries.compactMap {
      if case .command(let command) = $0.payload { command } else { nil }
    }
  }
}
