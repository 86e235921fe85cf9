import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing
import Wire

@testable import Server
@testable import Storage

/// Compatibility with release 0.6.0: the entry of protocol version 7 is hidden from it, and nothing else is.
@Suite(.takesTurns) struct Version7CompatibilityTests {
  private let released = Features.client.subtracting(.version7)
  private let adoption = EngineCommand.adoptRules(.version7(.standard))

  @Test func aLogReaderGetsTheNearestAdoption() throws {
    let replace = EngineCommand.replace(Replacement(Cancel(account: AccountID(7), target: .client(ClientOrderID(1)))))
    let sealed = SealedBatch(unsigned: [adoption])
    func commands(_ features: Features) throws -> [EngineCommand] {
      try sealed.nearest(for: features, from: 1).flatMap { try $0.commands() }
    }
    #expect(try commands(.client) == [adoption])
    #expect(try commands(released) == [.adoptRules(.version6(.standard))])
    #expect(try commands(released.subtracting(.version6)) == [.adoptRules(.budgets(.standard))])
    #expect(sealed.upgradeAdvice(for: released) != nil)
    #expect(SealedBatch(unsigned: [replace]).upgradeAdvice(for: released) == nil)
  }

  @Test func aLaterEntryDoesNotLowerTheMark() throws {
    let sealed = SealedBatch(unsigned: [adoption, .adoptRules(.version6(.standard))])
    #expect(FileMark([try Batch.decode(sealed, previous: .zero, SHA256())]) == .version7)
    #expect(released.backupMarkMax == .version6 && Features.client.backupMarkMax == nil)
  }
}
