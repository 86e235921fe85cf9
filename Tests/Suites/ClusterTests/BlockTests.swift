import Primitives
import RialtoClient
import Synchronization
import TestSupport
import Testing

/// Blocks of commands at a node: who may send them, and what the limits of accounts do to them.
@Suite(.takesTurns, .endsIfItHangs) struct BlockTests {
  private static let trader = AccountKey.test("trader", account: 1, [.read, .trade])
  private static let limited = AccountKey.test("limited", account: 3, [.read, .trade], .init(openOrders: 2))

  private final class Outcomes: Sendable {
    let all = Mutex<[Int: Outcome]>([:])
  }

  private func withMarket(_ body: (TestCluster, Dot) async throws -> Void) async throws {
    try await withSecureCluster(1, keys: [Self.trader, Self.limited]) { cluster in
      let instrument = try await cluster.administrator().accepted(.instrument(Instrument(symbol: TestCluster.symbol)))
      try await body(cluster, instrument.dot)
    }
  }

  private func outcomes(_ block: [EngineCommand], _ client: RialtoClient) async -> [Outcome] {
    let found = Outcomes()
    await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
      client.submit(block: block, after: .zero) { position, outcome in
        let count = found.all.withLock { all in
          all[position] = outcome
          return all.count
        }
        if count == block.count { continuation.resume() }
      }
    }
    let all = found.all.withLock { $0 }
    return block.indices.compactMap { all[$0] }
  }

  /// Nil for each command that the node accepts.
  private func refusals(_ block: [EngineCommand], _ client: RialtoClient) async -> [RefusalCause?] {
    await outcomes(block, client).map { outcome -> RefusalCause? in
      switch outcome {
      case .accepted: nil
      case .refused(let refusal): refusal.cause
      case .unknown: .timedOut
      }
    }
  }

  @Test func anAdminsBlockOfManyAccountsIsLoggedInItsOrder() async throws {
    try await withMarket { cluster, instrument in
      let admin = try await cluster.administrator()
      let block = (0..<900).map { (row: UInt64) in
        EngineCommand.limit(instrument, .buy, 100, 1, account: row < 600 ? 10 : 10 + row % 90)
      }
      var sequences: [UInt64] = []
      for case .accepted(let entry) in await outcomes(block, admin) { sequences.append(entry.dot.sequence) }
      #expect(sequences.count == block.count && sequences == sequences.sorted())
    }
  }

  @Test func onlyAnAdminsBlockMayNameOtherAccounts() async throws {
    try await withMarket { cluster, instrument in
      let own = EngineCommand.limit(instrument, .buy, 100, 1)
      let foreign = EngineCommand.limit(instrument, .buy, 100, 1, account: 2)
      let trader = try await cluster.connect("n1", with: Credential(Self.trader), account: 1)
      #expect(await refusals([own, own], trader) == [nil, nil])
      #expect(await refusals([own, foreign], trader) == [.wrongAccount, .wrongAccount])
      let pretender = try await cluster.connect("n1", with: Credential(Self.trader), account: 2)
      #expect(await refusals([foreign], pretender) == [.wrongAccount])
    }
  }

  @Test func aListInABlockBelongsToOneAccount() async throws {
    try await withMarket { cluster, instrument in
      let admin = try await cluster.administrator()
      var list = OrderList.protecting(instrument, account: 8).commands
      #expect(await refusals(list, admin) == [nil, nil, nil])
      list[1] = OrderList.protecting(instrument, account: 9).commands[1]
      #expect(await refusals(list, admin) == [.wrongAccount, .wrongAccount, .wrongAccount])
    }
  }

  @Test func aBlockEndsAtTheLimitOfAnAccount() async throws {
    try await withMarket { cluster, instrument in
      let admin = try await cluster.administrator()
      let capped = EngineCommand.limit(instrument, .buy, 100, 1, account: 3)
      let free = EngineCommand.limit(instrument, .buy, 100, 1, account: 2)
      #expect(await refusals([capped, free, capped, capped, free], admin) == [nil, nil, nil, .busy, .busy])
      #expect(await refusals([capped, free], admin) == [.tooMany, .busy])
    }
  }
}
