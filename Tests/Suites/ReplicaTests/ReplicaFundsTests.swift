import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Money in complete replicas: ticks, waiting for the last member's upgrade, and the persistence of transfer ids.
@Suite(.takesTurns) struct ReplicaFundsTests {
  private static let account = AccountID(7)
  private static let usd = Asset("USD")!
  private static let thousand = Amount(lots: 1_000, of: .one)!
  private static let deposit = EngineCommand.transfer(
    Transfer(.deposit, thousand, usd, account: account, id: TransferID(1)))
  private static let funded = EngineCommand.instrument(
    Instrument(symbol: Symbol("BTC-USD")!, tick: .one, lot: .one, funding: Funding(base: Asset("BTC")!, quote: usd)))

  /// Defines the funded instrument, and deposits.
  private func open(_ cluster: VirtualCluster) throws -> Dot {
    cluster.submit([Self.funded, Self.deposit], to: 0)
    #expect(cluster.settle())
    return try #require(cluster.nodes[0].accepted.first).dot
  }

  private func bid(_ instrument: Dot, until milliseconds: UInt64 = 0) -> EngineCommand {
    .order(
      Order(
        instrument: instrument, account: Self.account, side: .buy,
        timeInForce: milliseconds == 0 ? .goodTillCancel : .goodTillDate, priceTicks: 100, quantityLots: 6,
        expiry: Stamp(milliseconds: milliseconds)))
  }

  private func cancelAfter(_ milliseconds: UInt64) -> EngineCommand {
    .cancelAfter(CancelAfter(account: Self.account, milliseconds: milliseconds))
  }

  /// The final balance, as "free/locked".
  private func balance(_ node: VirtualCluster.Node) -> String {
    node.replica.withFinalBook { $0.balances(of: Self.account) }.map { "\($0.free)/\($0.locked)" }.joined()
  }

  /// The authors of the final ticks.
  private func ticks(_ node: VirtualCluster.Node) -> [Int] {
    node.final.items.filter { $0.entry.payload == .command(.tick) }.map(\.dot.origin.int)
  }

  // MARK: Ticks

  @Test(arguments: [1, 3], [false, true]) func oneTickFreesTheMoneyInAnIdleCluster(nodes: Int, isDated: Bool) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: 1)
    let instrument = try open(cluster)
    let due = cluster.now(cluster.nodes[0]).wallMilliseconds + 3_000
    cluster.submit(isDated ? [bid(instrument, until: due)] : [bid(instrument), cancelAfter(3_000)], to: nodes - 1)
    cluster.run(milliseconds: 2_990)
    for node in cluster.nodes { #expect(balance(node) == "400/600" && ticks(node).isEmpty) }
    cluster.run(milliseconds: 50)
    for node in cluster.nodes { #expect(balance(node) == "1000/0") }
    #expect(cluster.rest())
    for node in cluster.nodes { #expect(ticks(node) == [0]) }
  }

  @Test func aRenewalOrAnEndPreventsTheTick() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 2)
    cluster.submit([bid(try open(cluster)), cancelAfter(500)], to: 0)
    for (node, milliseconds) in [(1, UInt64(500)), (2, 500), (0, 0)] {
      cluster.run(milliseconds: 400)
      cluster.submit([cancelAfter(milliseconds)], to: node)
    }
    cluster.run(milliseconds: 1_000)
    for node in cluster.nodes { #expect(balance(node) == "400/600" && ticks(node).isEmpty) }
  }

  @Test func theNextWriterTicksIfTheFirstIsCutOff() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 3)
    cluster.submit([bid(try open(cluster)), cancelAfter(3_000)], to: 0)
    cluster.run(milliseconds: 2_990)
    cluster.cut = [1, 2, 1_000, 2_000]
    cluster.run(milliseconds: 600)
    for node in cluster.nodes.dropFirst() { #expect(balance(node) == "1000/0" && ticks(node) == [1]) }
    #expect(balance(cluster.nodes[0]) == "400/600")
  }

  /// A cluster without a ledger writes what version 0.1.0 writes.
  @Test func aDateWithoutALedgerNeedsNoTick() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 4)
    let instrument = cluster.defineInstrument()
    cluster.submit([bid(instrument, until: cluster.now(cluster.nodes[0]).wallMilliseconds + 2_500)], to: 0)
    cluster.run(milliseconds: 3_000)
    for node in cluster.nodes { #expect(ticks(node).isEmpty) }
  }

  // MARK: Ids

  @Test func aDepositCountsOnceThroughThreeNodesAndADayLater() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 7, snapshotSeconds: 1)
    for index in 0..<3 { cluster.submit([Self.deposit], to: index) }
    #expect(cluster.rest())
    for node in cluster.nodes { node.clockSkewMilliseconds = 86_400_000 }
    cluster.run(milliseconds: 1_000)
    cluster.submit([cancelAfter(0)], to: 0)
    #expect(cluster.rest())
    // This node knows the id from a snapshot only.
    let snapshot = try #require(cluster.nodes[1].snapshots.last)
    cluster.restart(1, from: snapshot)
    cluster.run(milliseconds: 3_000)
    cluster.submit([Self.deposit], to: 1, reports: true)
    #expect(cluster.rest())

    let first = try #require(cluster.nodes[0].replica.withBook { $0.transfer(TransferID(1), owner: nil) })
    let (again, report) = try (#require(cluster.nodes[1].accepted.last), #require(cluster.nodes[1].reports.last))
    #expect(again.stamp.milliseconds > first.stamp.milliseconds + 86_400_000)
    #expect(report.isFinal && report.reason == RejectCause.repeated.rawValue && report.other == first.entry)
    for node in cluster.nodes { #expect(balance(node) == "1000/0") }
  }
}
