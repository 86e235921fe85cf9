import EventLog
import RialtoClient
import TestSupport
import Testing

@testable import Inspect
@testable import Server
@testable import Storage

/// A node serves clients of 0.6.0, and tells older ones to upgrade.
@Suite(.takesTurns, .endsIfItHangs) struct ClientVersionTests {
  private let version6 = Features.client.subtracting(.version7)
  private let adoption = EngineCommand.adoptRules(.version7(.standard))

  @Test func anOlderClientIsToldToUpgradeAndGetsNoAnswer() async throws {
    try await withCluster(1) { cluster in
      try await cluster.startAll()
      let old = try await cluster.rawClient(to: "n1", features: version6.subtracting(.version6))
      old.send(.query(request: 1, .status))
      let first = try await old.find("an answer") { try Response.decode($0) }
      #expect(first == .refused(RefusedRun(firstRequest: 1, refusal: .init(.unsupported, Refusal.oldClient.text))))
      #expect(try await old.end() == .goodbye(Refusal.oldClient.text))

      let unmarked = Handshake.client(
        clusterID: nil, account: 1, name: "old", nonce: Array(repeating: 1, count: 32), signatures: cluster.key("n1"))
      await #expect(throws: Refusal.oldClient) { try await RawConnection(to: cluster.address("n1")).shake(unmarked) }
    }
  }

  @Test func aClientOfVersion6ReadsTheAdoptionInALogButCannotVerifyIt() async throws {
    try await withCluster(1) { cluster in
      let dot = try await cluster.startMarket()
      let (client, old) = (try await cluster.connect("n1"), try await cluster.rawClient(to: "n1", features: version6))
      func ask(_ query: Query) async throws -> Response? {
        old.send(.query(request: 1, query))
        return try await old.find("an answer") { try Response.decode($0) }
      }
      let stored = try await client.log(of: dot.origin, from: 1, through: dot.sequence).batches.map(SealedBatch.init)
      let adopting = try #require(try stored.first { try $0.commands().contains(adoption) })
      guard case .answer(_, .log(let logged, _))? = try await ask(.log(dot.origin, from: 1, through: dot.sequence))
      else { throw TimedOut(description: "no batches") }
      let expected = try stored.flatMap { try $0.commands() }.map {
        $0 == adoption ? EngineCommand.adoptRules(.version6(.standard)) : $0
      }
      #expect(try logged.flatMap { try SealedBatch($0).commands() } == expected)

      let sequence = try BatchHeader(canonicalBytes: adopting.bytes).firstSequence
      guard
        case .refused(let run)? = try await ask(
          .comparison(ComparisonQuery.batch(dot.origin, sequence: sequence).bytes))
      else { throw TimedOut(description: "no refusal") }
      #expect(run.refusal.text.contains("entry \(dot.origin)-\(sequence); upgrade this client"))
    }
  }

  @Test func onlyTheAdoptionChangesForAClientOfVersion6() throws {
    let cancel = Cancel(account: AccountID(7), target: .client(ClientOrderID(1)))
    let replace = EngineCommand.replace(Replacement(cancel))
    let (mixed, other) = (SealedBatch(unsigned: [adoption, replace]), SealedBatch(unsigned: [replace]))
    #expect(try mixed.readable(with: version6).commands() == [.adoptRules(.version6(.standard)), replace])
    #expect(mixed.readable(with: .client) == mixed && mixed.upgradeAdvice(for: .client) == nil)
    #expect(other.readable(with: version6) == other && other.upgradeAdvice(for: version6) == nil)
  }

  @Test func aLaterEntryDoesNotLowerTheMark() throws {
    let sealed = SealedBatch(unsigned: [adoption, .adoptRules(.version6(.standard))])
    #expect(FileMark([try Batch.decode(sealed, previous: .zero, SHA256())]) == .version7)
  }
}

extension SealedBatch {
  fileprivate init(_ logged: LoggedBatch) {
    self.init(bytes: logged.bytes, view: logged.view, signature: logged.signature)
  }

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
