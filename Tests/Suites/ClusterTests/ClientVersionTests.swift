import EventLog
import RialtoClient
import TestSupport
import Testing

@testable import Server
@testable import Storage

/// A node serves clients of the previous release, and tells older ones to upgrade.
@Suite(.takesTurns, .endsIfItHangs) struct ClientVersionTests {
  private let adoption = EngineCommand.adoptRules(.version7(.standard))

  @Test func anOlderClientIsToldToUpgradeAndGetsNoAnswer() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let old = try await cluster.rawClient(to: "n1", features: Features(rawValue: 0x1_6403))
      old.send(.query(request: 1, .status))
      let first = try await old.find("an answer") { try Response.decode($0) }
      #expect(first == .refused(RefusedRun(firstRequest: 1, refusal: .init(.unsupported, Refusal.oldClient.text))))
      #expect(try await old.end() == .goodbye(Refusal.oldClient.text))

      let unmarked = Handshake.client(
        clusterID: nil, account: 1, name: "old", nonce: Array(repeating: 1, count: 32), signatures: cluster.key("n1"))
      await #expect(throws: Refusal.oldClient) { try await RawConnection(to: cluster.address("n1")).shake(unmarked) }
    }
  }

  @Test func aClientOfVersion7GetsBatchesThatItCanRead() throws {
    let all = EngineCommand.cancelAll(CancelAll(account: AccountID(1)))
    let sealed = SealedBatch(unsigned: [.adoptRules(.version8(.standard)), all.with(requestID: 5)])
    #expect(sealed.readable(with: .client).bytes == sealed.bytes)
    #expect(try sealed.readable(with: .version7).commands() == [adoption, all])
  }

  @Test func aLaterEntryDoesNotLowerTheMark() throws {
    let sealed = SealedBatch(unsigned: [adoption, .adoptRules(.version6(.standard))])
    #expect(FileMark([try Batch.decode(sealed, previous: .zero, SHA256())]) == .version7)
  }
}

extension SealedBatch {
  /// The first batch of a log.
  init(unsigned commands: [EngineCommand]) {
    var builder = BatchBuilder(origin: OriginIndex(0), firstSequence: 1)
    for (index, command) in commands.enumerated() {
      builder.append(Entry(stamp: Stamp(UInt64(index) + 1), payload: .command(command)))
    }
    self.init(bytes: builder.canonicalBytes(), view: 1, signature: Signature(bytes: Array(repeating: 0, count: 64))!)
  }

  /// Its entries, without fills and attestations.
  func commands() throws -> [EngineCommand] {
    try Batch.decode(self, previous: .zero, SHA256()).entries.compactMap {
      if case .command(let command) = $0.payload { command } else { nil }
    }
  }
}
