import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Order lists in a node's log, and the reports that their clients receive.
@Suite(.takesTurns) struct OrderListReplicaTests {
  private let cluster: VirtualCluster
  private let instrument: Dot

  init() throws {
    cluster = try VirtualCluster(nodes: 3, seed: 7)
    cluster.run(milliseconds: 200)
    instrument = cluster.defineInstrument()
  }

  private func order(_ side: Side, _ price: Int64, account: UInt64 = 1) -> Order {
    Order(instrument: instrument, account: AccountID(account), side: side, priceTicks: price, quantityLots: 5)
  }

  private func stop(at price: Int64) -> Order {
    var stop = order(.sell, 0)
    (stop.type, stop.stopPriceTicks) = (.stop, price)
    return stop
  }

  private func oco(_ id: String? = nil, stopAt price: Int64 = 90) -> OrderList {
    var target = order(.sell, 110)
    target.postOnly = true
    var list = OrderList.oco(target, stop(at: price))
    if let id {
      (list.clientID, list.clientTimeMilliseconds) = (ClientOrderID(id)!, VirtualCluster.wallStartMilliseconds)
    }
    return list
  }

  /// - Returns: the dots of the commands.
  @discardableResult private func submit(_ commands: [EngineCommand], to node: Int, after: Stamp = .zero) -> [Dot] {
    cluster.submit(commands, to: node, reports: true, after: after)
    return cluster.nodes[node].accepted.suffix(commands.count).map(\.dot)
  }

  /// The last report of each entry.
  private func reported(_ entries: [Dot], at node: Int) -> [String] {
    entries.map { entry in
      guard let report = cluster.nodes[node].reports.last(where: { $0.entry == entry }) else { return "nothing" }
      let reason =
        report.reason == 0
        ? ""
        : report.state == .rejected
          ? " \(RejectCause(rawValue: report.reason))" : " \(CancelCause(rawValue: report.reason))"
      return "\(report.state)\(reason)\(report.isFinal ? "" : ", tentative")"
    }
  }

  private var hasOnlyWholeLists: Bool {
    cluster.nodes[0].log.allSatisfy { batch in
      batch.entries.compactMap { if case .command(let command) = $0.payload { command } else { nil } }.hasWholeGroups
    }
  }

  // MARK: One batch

  @Test func theEndOfABatchCutsNoList() {
    let nothing = EngineCommand.cancelAll(CancelAll(account: AccountID(9)))
    let commands = Array(repeating: nothing, count: Limits.batchEntriesMax - 2) + oco().commands
    cluster.submit(commands, to: 0)
    #expect(cluster.nodes[0].accepted.count == commands.count && hasOnlyWholeLists)
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func theEndOfASecondCutsNoList(stampsLeft: UInt64) {
    while cluster.now(cluster.nodes[0]).wallMilliseconds % 1_000 < 900 { cluster.run(milliseconds: 50) }
    let end = Stamp(milliseconds: cluster.now(cluster.nodes[0]).wallMilliseconds / 1_000 * 1_000 + 1_000)
    let list = submit(oco().commands, to: 0, after: Stamp(end.value - stampsLeft - 1))
    #expect(cluster.settle() && hasOnlyWholeLists)
    #expect(reported(list, at: 0) == ["open", "open", "done"])
  }

  // MARK: Reports

  @Test func aHeldOrderIsOpenUntilItsListIsCancelled() {
    let list = submit(OrderList.oto(order(.buy, 100), then: order(.sell, 110)).commands, to: 0)
    #expect(reported(list, at: 0) == ["open, tentative", "open, tentative", "done, tentative"])
    #expect(cluster.settle() && reported(list, at: 0) == ["open", "open", "done"])
    let cancel = submit([.cancel(Cancel(account: AccountID(1), target: .dot(list[2])))], to: 0)
    #expect(cluster.settle())
    #expect(reported(list + cancel, at: 0) == ["cancelled requested", "cancelled requested", "done", "done"])
    #expect(cluster.nodes[0].replica.clients.orders.count == 0)
  }

  @Test func aRollbackCorrectsEveryOrderOfAList() {
    cluster.latencyMicroseconds = 20_000...20_000
    cluster.nodes[0].clockSkewMilliseconds = 50
    let list = submit(oco().commands, to: 0)
    #expect(reported(list, at: 0) == ["open, tentative", "open, tentative", "done, tentative"])
    // This trade comes first in the total order, and lies below the stop.
    submit([.order(order(.buy, 80, account: 2)), .order(order(.sell, 80, account: 3))], to: 1)
    #expect(cluster.settle())
    #expect(reported(list, at: 0) == Array(repeating: "rejected legPrices", count: 3))
    #expect(Set(cluster.nodes[0].reports.filter(\.isCorrection).map(\.entry)) == Set(list))
    #expect(cluster.nodes[0].replica.clients.orders.count == 0)
  }

  @Test(arguments: [false, true]) func aBulkClientHearsOfEveryEntryOfARejectedList(isVoid: Bool) {
    if isVoid { cutOffThird() }
    let commands = oco(stopAt: isVoid ? 90 : 120).commands
    let submission = Submission(
      session: SessionID(9), firstRequest: 1, commands: commands, wantsReports: false, wantsRejections: true)
    cluster.give(.submit(submission), to: 2)
    let list = cluster.nodes[2].accepted.suffix(3).map(\.dot)
    dropThird()
    cluster.run(milliseconds: 1_000)
    #expect(reported(list, at: 2) == Array(repeating: isVoid ? "rejected sealed" : "rejected legPrices", count: 3))
    #expect(cluster.nodes[2].reports.count == 3 && !cluster.nodes[2].replica.clients.rejections.followsVoids)
  }

  // MARK: Void lists

  private func cutOffThird() { cluster.cut = [2, 1_002, 2_000, 2_001] }

  /// The others drop it if it is cut off, and then it is linked again.
  private func dropThird() {
    cluster.submit([.order(order(.buy, 1, account: 3))], to: 0)
    cluster.run(milliseconds: 400)
    cluster.cut = []
  }

  /// How the book has answered each final copy.
  private var copies: [RejectCause?] {
    let final = cluster.nodes[0].final
    let events = final.items.indices.flatMap { final.events(at: $0) }
    return final.items.compactMap { item -> RejectCause?? in
      guard case .command(let command) = item.entry.payload, !command.firstDot.isNone else { return nil }
      for case .rejected(item.dot, let cause, _) in events { return cause }
      return .some(nil)
    }
  }

  /// After the longer wait the node is a writer again, and logs the copies itself.
  @Test(arguments: [0, 2_500] as [UInt64], [false, true])
  func aVoidListIsSealedOrRepeated(milliseconds: UInt64, losesKey: Bool) {
    cluster.give(.keysCompared(false), to: 2)
    cutOffThird()
    var profit = order(.sell, 130)
    (profit.type, profit.stopPriceTicks, profit.protection.isTakeProfit) = (.stopLimit, 130, true)
    let (lost, moved) = (submit(oco("lost").commands, to: 2), submit(oco("moved").commands, to: 2))
    let single = submit([.order(profit)], to: 2)
    let first = submit(oco("moved").commands, to: 1)
    dropThird()
    cluster.run(milliseconds: milliseconds)
    if losesKey { cluster.give(.keysRemoved([AccountID(1)]), to: 2) }
    cluster.give(.keysCompared(true), to: 2)
    cluster.run(milliseconds: 1_000)
    #expect(reported(lost + single, at: 2) == Array(repeating: "rejected sealed", count: 4))
    #expect(reported(moved, at: 2) == Array(repeating: "rejected repeated", count: 3))
    #expect(moved.map { entry in cluster.nodes[2].reports.last { $0.entry == entry }?.other } == first)
    #expect(copies.count == 7 && hasOnlyWholeLists)
    #expect(!cluster.nodes[2].replica.hasVoidCommands && cluster.nodes[2].replica.clients.orders.count == 0)
  }

  @Test func aVoidListOutlastsACrash() {
    cluster.give(.keysCompared(false), to: 2)
    cutOffThird()
    submit(oco().commands, to: 2)
    dropThird()
    cluster.run(milliseconds: 500)
    #expect(copies.isEmpty && cluster.nodes[2].replica.hasVoidCommands)
    cluster.crash(2)
    cluster.run(milliseconds: 1_000)
    #expect(copies == [.sealed, .sealed, .sealed] && hasOnlyWholeLists)
  }
}
