import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Void orders of revoked keys. Accounts 1 and 2 each have an order at the third node, which was partitioned and
/// dropped.
@Suite(.takesTurns) struct RevocationTests {
  private let cluster: VirtualCluster

  private static func order(of account: UInt64, in instrument: Dot = .none) -> EngineCommand {
    .order(Order(instrument: instrument, account: AccountID(account), side: .buy, priceTicks: 10, quantityLots: 1))
  }

  init() throws {
    cluster = try VirtualCluster(nodes: 3, seed: 52)
    let instrument = cluster.defineInstrument()
    cluster.give(.keysCompared(false), to: 2)
    cluster.cut = [2, 1_002, 2_000, 2_001]
    cluster.submit([1, 2].map { Self.order(of: $0, in: instrument) }, to: 2)
    cluster.submit([Self.order(of: 3, in: instrument)], to: 0)
    cluster.run(milliseconds: 400)
    cluster.cut = []
  }

  /// For each final copy, whether the book has sealed it.
  private var sealed: [Bool] {
    let final = cluster.nodes[0].final
    return final.items.indices.compactMap { index in
      guard case .command(.order(let order)) = final.items[index].entry.payload, !order.firstDot.isNone else {
        return nil
      }
      return final.events(at: index).contains(.rejected(entry: final.items[index].dot, reason: .sealed, order: .none))
    }
  }

  /// After the longer wait the node is a writer again, and logs the copies itself.
  @Test(arguments: [500, 2_500] as [UInt64], [AccountID(1), nil])
  func voidOrdersWaitForTheKeys(milliseconds: UInt64, account: AccountID?) {
    cluster.run(milliseconds: milliseconds)
    #expect(sealed.isEmpty)
    cluster.give(.keysRemoved([account]), to: 2)
    cluster.give(.keysCompared(true), to: 2)
    cluster.run(milliseconds: 500)
    #expect(sealed == [true, account == nil])
  }

  @Test(arguments: [0, 500] as [UInt64]) func aRemovalOutlastsACrash(afterMilliseconds: UInt64) {
    cluster.run(milliseconds: afterMilliseconds)
    cluster.give(.keysRemoved([AccountID(1)]), to: 2)
    cluster.crash(2)
    cluster.run(milliseconds: 1_000)
    #expect(sealed == [true, false])
  }

  @Test func aRevocationSparesLaterOrdersAndTooManyCoverAllAccounts() throws {
    var revocations = Revocations()
    func isSealed(_ account: UInt64, at milliseconds: UInt64) -> Bool {
      let item = VoidCommands.Item(stamp: Stamp(milliseconds: milliseconds), command: Self.order(of: account))
      return revocations.applied(to: item) != item
    }
    for account in 1...UInt64(Revocations.accountsMax) {
      revocations.add(AccountID(account), at: Stamp(milliseconds: 1_000), final: .zero)
    }
    #expect(try Revocations(bytes: revocations.bytes) == revocations)
    #expect(isSealed(1, at: 3_000) && !isSealed(1, at: 3_001) && !isSealed(9_000, at: 1))
    revocations.add(AccountID(8_000), at: Stamp(milliseconds: 1_000), final: .zero)
    #expect(isSealed(1, at: 1) && isSealed(9_000, at: 1))
  }
}
