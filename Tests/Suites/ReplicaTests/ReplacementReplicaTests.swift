import EventLog
import Membership
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Replica

/// Replacements in a node's log, and the reports that their clients receive.
@Suite(.takesTurns) struct ReplacementReplicaTests {
  private let cluster: VirtualCluster
  private let instrument: Dot

  init() throws {
    cluster = try VirtualCluster(nodes: 3, seed: 7)
    cluster.run(milliseconds: 200)
    instrument = cluster.defineInstrument()
  }

  private func order(_ side: Side, _ price: Int64, account: UInt64 = 1, id: String? = nil) -> Order {
    Order(
      instrument: instrument, account: AccountID(account), side: side, priceTicks: price, quantityLots: 5,
      clientOrderID: id.flatMap { ClientOrderID($0) } ?? .none,
      clientTimeMilliseconds: id == nil ? 0 : VirtualCluster.wallStartMilliseconds)
  }

  private func stop(at price: Int64, id: String? = nil) -> Order {
    var stop = order(.sell, 0, id: id)
    (stop.type, stop.stopPriceTicks) = (.stop, price)
    return stop
  }

  private func named(_ id: String) -> OrderReference { .client(ClientOrderID(id)!) }

  private func replacing(_ target: OrderReference, after stamp: Stamp = .zero, with order: Order) -> [EngineCommand] {
    Replacement(Cancel(account: order.account, target: target, targetStamp: stamp)).commands(placing: order)
  }

  /// - Returns: the dots of the commands.
  @discardableResult private func submit(_ commands: [EngineCommand], to node: Int, after: Stamp = .zero) -> [Dot] {
    cluster.submit(commands, to: node, reports: true, after: after)
    return cluster.nodes[node].accepted.suffix(commands.count).map(\.dot)
  }

  private func text(_ report: OrderReport) -> String {
    let cause =
      report.state == .rejected
      ? " \(RejectCause(rawValue: report.reason))" : " \(CancelCause(rawValue: report.reason))"
    return "\(report.state)\(report.reason == 0 ? "" : cause)\(report.isFinal ? "" : ", tentative")"
  }

  /// The last report of each entry.
  private func reported(_ entries: [Dot], at node: Int) -> [String] {
    entries.map { entry in cluster.nodes[node].reports.last { $0.entry == entry }.map(text) ?? "nothing" }
  }

  private func finalReports(of entry: Dot, at node: Int) -> [String] {
    cluster.nodes[node].reports.filter { $0.entry == entry && $0.isFinal }.map(text)
  }

  private func follows(_ entry: Dot, at node: Int) -> Bool { cluster.nodes[node].replica.clients.orders.follows(entry) }

  private var openOrders: Set<Dot> { cluster.nodes[0].replica.withBook { Set($0.openOrders.map(\.dot)) } }

  private var hasOnlyWholeGroups: Bool {
    cluster.nodes[0].log.allSatisfy { batch in
      batch.entries.compactMap { if case .command(let command) = $0.payload { command } else { nil } }.hasWholeGroups
    }
  }

  // MARK: One batch

  @Test func theEndOfABatchDividesNoReplacement() {
    let nothing = EngineCommand.cancelAll(CancelAll(account: AccountID(9)))
    let commands =
      Array(repeating: nothing, count: Limits.batchEntriesMax - 1) + replacing(named("old"), with: order(.buy, 99))
    cluster.submit(commands, to: 0)
    #expect(cluster.nodes[0].accepted.count == commands.count && hasOnlyWholeGroups)
  }

  // MARK: Reports

  @Test func theFirstEntryIsDoneOnce() {
    let old = submit([.order(order(.buy, 100))], to: 0)
    let entries = submit(replacing(.dot(old[0]), with: order(.buy, 99)), to: 0)
    #expect(reported(entries, at: 0) == ["done, tentative", "open, tentative"])
    #expect(cluster.settle())
    #expect(reported(old + entries, at: 0) == ["cancelled requested", "done", "open"])
    #expect(finalReports(of: entries[0], at: 0) == ["done"] && !follows(entries[0], at: 0))
  }

  @Test func theFirstEntryIsRejectedOnceWithTheCauseOfItsOrder() {
    let old = submit([.order(order(.buy, 100)), .order(order(.sell, 105, account: 2))], to: 0)
    var crossing = order(.buy, 105)
    crossing.postOnly = true
    let entries = submit(replacing(.dot(old[0]), with: crossing), to: 0)
    #expect(cluster.settle())
    for entry in entries {
      #expect(finalReports(of: entry, at: 0) == ["rejected wouldTrade"] && !follows(entry, at: 0))
    }
    #expect(openOrders == Set(old))
  }

  /// The other node's entry comes before the replacement in the total order, or between its two entries.
  @Test(arguments: [false, true], [false, true]) func aRollbackLeavesOneFinalReport(isBetween: Bool, succeeds: Bool) {
    let old = EngineCommand.order(order(.buy, 100, id: "old"))
    if !succeeds { submit([old], to: 1) }
    #expect(cluster.settle())
    cluster.latencyMicroseconds = 20_000...20_000
    cluster.nodes[0].clockSkewMilliseconds = 50
    let entries = submit(replacing(named("old"), with: order(.buy, 99)), to: 0)
    #expect(reported(entries, at: 0)[0] == (succeeds ? "rejected unknownOrder, tentative" : "done, tentative"))
    let first = cluster.nodes[0].accepted.suffix(2).map(\.stamp)[0]
    let late = succeeds ? old : .order(order(.sell, 100, account: 2))
    submit([late], to: 1, after: isBetween ? Stamp(first.value - 1) : .zero)
    #expect(cluster.settle())
    #expect(finalReports(of: entries[0], at: 0) == [succeeds ? "done" : "rejected notOpen"])
    #expect(reported(entries, at: 0)[1] == (succeeds ? "open" : "rejected notOpen"))
    #expect(Set(cluster.nodes[0].reports.filter(\.isCorrection).map(\.entry)) == Set(entries))
    #expect(!follows(entries[0], at: 0))
  }

  @Test(arguments: [false, true]) func aBulkClientHearsOfBothEntries(isVoid: Bool) {
    if isVoid { cutOffThird() }
    let submission = Submission(
      session: SessionID(9), firstRequest: 1, commands: replacing(named("old"), with: order(.buy, 99)),
      wantsReports: false, wantsRejections: true)
    cluster.give(.submit(submission), to: 2)
    let entries = cluster.nodes[2].accepted.suffix(2).map(\.dot)
    dropThird()
    cluster.run(milliseconds: 1_000)
    #expect(
      reported(entries, at: 2) == Array(repeating: isVoid ? "rejected sealed" : "rejected unknownOrder", count: 2))
    #expect(cluster.nodes[2].reports.count == 2 && !cluster.nodes[2].replica.clients.rejections.followsVoids)
  }

  // MARK: Void replacements

  private func cutOffThird() { cluster.cut = [2, 1_002, 2_000, 2_001] }

  /// The others drop it if it is cut off, and then it is linked again.
  private func dropThird() {
    cluster.submit([.cancelAll(CancelAll(account: AccountID(9)))], to: 0)
    cluster.run(milliseconds: 400)
    cluster.cut = []
  }

  /// Makes void what the third node logs in `body`, and lets it resubmit that.
  /// - Parameter milliseconds: after 2,500 the node is a writer again, and logs the copies itself.
  private func voiding<Result>(waiting milliseconds: UInt64, _ body: () -> Result) -> Result {
    cluster.give(.keysCompared(false), to: 2)
    cutOffThird()
    let result = body()
    dropThird()
    cluster.run(milliseconds: milliseconds)
    cluster.give(.keysCompared(true), to: 2)
    cluster.run(milliseconds: 1_000)
    #expect(!cluster.nodes[2].replica.hasVoidCommands && hasOnlyWholeGroups)
    return result
  }

  /// The void entries that have a final copy, in the order of their copies.
  private var copied: [Dot] {
    cluster.nodes[0].final.items.compactMap { item -> Dot? in
      guard case .command(let command) = item.entry.payload, !command.firstDot.isNone else { return nil }
      return command.firstDot
    }
  }

  @Test(arguments: [0, 2_500] as [UInt64]) func aVoidReplacementCancelsAPlainOrderButNoStop(milliseconds: UInt64) {
    let list = OrderList.oto(order(.buy, 95), then: stop(at: 80))
    let old = submit([.order(order(.buy, 100)), .order(stop(at: 90))] + list.commands, to: 2)
    #expect(cluster.settle())
    let entries = voiding(waiting: milliseconds) {
      old.prefix(3).flatMap { submit(replacing(.dot($0), with: order(.buy, 99)), to: 2) }
    }
    #expect(copied == entries)
    for entry in entries { #expect(finalReports(of: entry, at: 2) == ["rejected sealed"] && !follows(entry, at: 2)) }
    #expect(reported(old, at: 2) == ["cancelled requested", "open", "open", "open", "done"])
    #expect(openOrders == Set(old[1...3]))
  }

  @Test(arguments: [0, 2_500] as [UInt64], [false, true])
  func aVoidReplacementCancelsAnOrderOfItsTailBeforeThatTrades(milliseconds: UInt64, isByDot: Bool) {
    let (old, entries) = voiding(waiting: milliseconds) { () -> ([Dot], [Dot]) in
      submit([.order(order(.sell, 100, account: 2))], to: 0)
      let old = submit([.order(order(.buy, 100, id: "old")), .order(order(.buy, 50))], to: 2)
      let (target, stamp) = (isByDot ? .dot(old[0]) : named("old"), cluster.nodes[2].accepted.last?.stamp ?? .zero)
      return (old, submit(replacing(target, after: stamp, with: order(.buy, 101)), to: 2))
    }
    #expect(copied == entries + old)
    #expect(reported(old + entries, at: 2) == ["cancelled tombstone", "open", "rejected sealed", "rejected sealed"])
    #expect(cluster.nodes[0].replica.finalFills == 0)
  }

  /// The client places the stop again, once it has heard that the first one is void.
  @Test func aVoidReplacementLeavesNoTombstoneForAStop() {
    let protective = EngineCommand.order(stop(at: 90, id: "stop"))
    let entries = voiding(waiting: 0) { submit([protective] + replacing(named("stop"), with: stop(at: 91)), to: 2) }
    #expect(reported(entries, at: 2) == Array(repeating: "rejected sealed", count: 3))
    let again = submit([protective], to: 0)
    cluster.run(milliseconds: 500)
    #expect(reported(again, at: 0) == ["open"])
  }

  @Test func aVoidReplacementThatAnotherNodeHasLoggedIsRepeated() {
    submit([.order(order(.buy, 100, id: "old"))], to: 0)
    #expect(cluster.settle())
    let commands = replacing(named("old"), with: order(.buy, 99, id: "new"))
    let (void, moved) = voiding(waiting: 0) { (submit(commands, to: 2), submit(commands, to: 1)) }
    #expect(reported(void, at: 2) == ["rejected repeated", "rejected repeated"])
    #expect(cluster.nodes[2].reports.last { $0.entry == void[0] }?.other == moved[1])
    #expect(openOrders == [moved[1]])
  }
}
