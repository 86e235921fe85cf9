import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// Expensive entries: how many one event-loop iteration applies, which account is charged, and the ticks for queued
/// stops.
@Suite(.takesTurns) struct TurnBudgetTests {
  private let cluster: VirtualCluster
  private let instrument: Dot

  init() throws { try self.init(budget: .standard) }

  private init(budget: StepBudget) throws {
    cluster = try VirtualCluster(nodes: 3, seed: 1, dropsLateWriters: false, stepBudget: budget)
    instrument = cluster.defineInstrument()
  }

  private func order(
    _ side: Side, _ lots: Int64, of account: UInt64 = 1, _ change: (inout Order) -> Void = { _ in }
  ) -> EngineCommand {
    var order = Order(
      instrument: instrument, account: AccountID(account), side: side, priceTicks: 9, quantityLots: lots)
    change(&order)
    return .order(order)
  }

  /// Pairs of an iceberg and an order that takes it in 1,000 fills.
  private func sweeps(_ count: Int) -> [EngineCommand] {
    (0..<count).flatMap { _ in [order(.sell, 1_000) { $0.displayLots = 1 }, order(.buy, 1_000, of: 2)] }
  }

  private func fills(_ node: VirtualCluster.Node) -> UInt64 { node.replica.finalFills }

  @Test func aBatchOfSweepsTakesManyTurnsAlsoAtARestart() {
    var (seen, most): ([UInt64], UInt64) = ([0, 0, 0], 0)
    cluster.afterTurn = { most = max(most, fills($0) - exchange(&seen[$0.index], with: fills($0))) }
    cluster.submit(sweeps(12), to: 0)
    cluster.run(milliseconds: 100)
    cluster.afterTurn = nil
    #expect(seen == [12_000, 12_000, 12_000] && most <= 4_000)

    var settings = cluster.configuration(1)
    settings.finalStamp = cluster.nodes[1].replica.newestFinalStamp
    var replica = Replica(configuration: settings, signatures: cluster.keys[1])
    var effects: [Effect] = []
    let now = cluster.now(cluster.nodes[1])
    for batch in cluster.nodes[1].log.prefix(3) { replica.step(.recover(batch), now: now, &effects) }
    var totals: [UInt64] = []
    while !replica.applyRecovered(before: nil, now: now, &effects) { totals.append(replica.finalFills) }
    totals.append(replica.finalFills)
    #expect(totals.last == 12_000 && zip([0] + totals, totals).allSatisfy { $1 - $0 <= 4_000 })
  }

  @Test func aSecondClosesAlthoughSweepsAreAppliedBeyondIt() {
    let millisecond = cluster.now(cluster.nodes[0]).wallMilliseconds % 1_000
    cluster.run(milliseconds: 1_950 - millisecond)
    cluster.cut = [1_000, 2_000]
    cluster.submit([order(.buy, 1) { $0.priceTicks = 1 }], to: 0, reports: true)
    cluster.run(milliseconds: 100)
    cluster.submit(sweeps(4), to: 0, request: 2, reports: true)
    cluster.run(milliseconds: 100)
    let ahead = cluster.nodes[0].replica.orderedLog.effort(fromTailIndex: 0)
    #expect(ahead >= Effort.perTurnMax)
    cluster.cut = []
    cluster.run(milliseconds: 2_000)
    #expect(cluster.nodes.map(fills) == [4_000, 4_000, 4_000])
  }

  @Test mutating func failingFillOrKillsCountAlthoughTheyChangeNothing() throws {
    self = try Self(budget: StepBudget(slicedSteps: 100, stepsMax: 1_000))
    cluster.submit(Array(repeating: order(.sell, 1), count: 1_001), to: 0)
    #expect(cluster.settle())
    let before = cluster.nodes.map { $0.replica.orderedLog.engine.work }
    var (seen, most) = (before, UInt64(0))
    cluster.afterTurn = {
      let work = $0.replica.orderedLog.engine.work
      most = max(most, work - exchange(&seen[$0.index], with: work))
    }
    cluster.submit(Array(repeating: order(.buy, 1_001, of: 2) { $0.timeInForce = .fillOrKill }, count: 300), to: 0)
    #expect(cluster.settle())
    cluster.afterTurn = nil
    #expect(seen[1] - before[1] >= 300_000 && most < Effort.perTurnMax + 3_000)
  }

  @Test func fewSweepsAreAppliedAheadEvenInAStall() {
    cluster.cut = [1, 2, 1_000, 1_002, 2_000, 2_001]
    cluster.submit(sweeps(12), to: 0)
    cluster.run(milliseconds: 1_200)
    let applied = cluster.nodes[0].replica.orderedLog.tail.count
    #expect((2...8).contains(applied))
  }

  @Test func replaysYieldBetweenSweeps() throws {
    cluster.submit(sweeps(12), to: 0)
    let (batches, id) = (cluster.nodes[0].log, cluster.genesis.clusterID)
    var replay = HistoryReplay(cluster: id, finalThrough: .zero)
    var observer = NoObserver()
    for batch in batches { try replay.add(batch, &observer) }
    let isReplayed = try replay.apply(below: nil, effortEnd: Effort.perTurnMax, &observer)
    let rebuild = Rebuild(
      purpose: .check, cluster: id, chainStarts: [.zero, .zero, .zero], target: [24, 0, 2], closedThrough: .zero,
      from: nil, SHA256())
    rebuild.load(LogPiece(rebuild: 0, batches: batches, isEnd: true))
    let isRebuilt = rebuild.advance(cluster.nodes[0].replica.checkpoints, FollowedOrders())
    let counts = [replay.fills, rebuild.history.fills]
    #expect(!isReplayed && !isRebuilt && counts.allSatisfy { $0 >= 1_000 && $0 <= 4_000 })
  }

  @Test func everyNodeChargesTheTaker() {
    cluster.submit(sweeps(1), to: 0)
    #expect(cluster.settle())
    let activity = cluster.nodes[2].replica.takeActivity()
    #expect(activity.newest == AccountID(2) && activity.other == AccountID(1))
    #expect(activity.charges.map(\.account) == [AccountID(2)] && activity.charges.allSatisfy { $0.surplus > 500 })
  }

  /// With the small budget, ticks run most of the stops.
  @Test(arguments: [100, StepBudget.standard.stepsMax])
  mutating func theOwnerOfStopsIsChargedAndTheSellerIsNot(stepsMax: Int) throws {
    self = try Self(budget: StepBudget(slicedSteps: 4, stepsMax: stepsMax))
    let stop = order(.sell, 1, of: 3) { ($0.type, $0.stopPriceTicks) = (.stopLimit, 9) }
    cluster.submit([order(.buy, 999)] + Array(repeating: stop, count: 300), to: 0)
    #expect(cluster.settle())
    for node in cluster.nodes { _ = node.replica.takeActivity() }
    cluster.submit([order(.sell, 1, of: 2)], to: 1)
    cluster.run(milliseconds: 1_000)
    let ticks = cluster.nodes[2].final.items.count { $0.entry.payload == .command(.tick) }
    #expect(cluster.nodes.map(fills) == [301, 301, 301] && (stepsMax == 100 ? ticks >= 5 : ticks == 0))
    for node in cluster.nodes {
      let charges = node.replica.takeActivity().charges
      #expect(Set(charges.map(\.account)) == [AccountID(3)])
      #expect((ticks...ticks + 1).contains(charges.count), "one for each entry, unless the last tick had little to do")
      #expect(charges.map(\.surplus).reduce(0, +) > 50)
    }
  }

  @Test func aDryRunEndsAtTheFirstSweepAndLeavesNoTrace() {
    let (node, cheap) = (cluster.nodes[0], Array(repeating: order(.buy, 1) { $0.priceTicks = 1 }, count: 50))
    let load = node.replica.dryRun([cheap[...], sweeps(100)[...]], room: 256)
    #expect(load.commands == 52 && load.surplus > 256)
    var workload = Workload(seed: 1, instrument: instrument)
    for round in 0..<30 {
      let commands = (0..<40).map { _ in workload.next(clientTimeMilliseconds: cluster.now(node).wallMilliseconds) }
      let tried = node.replica.dryRun([commands[...]], room: 256)
      #expect(tried.commands == 40)
      cluster.submit(Array(commands[10...]), to: round % 2)
      cluster.run(milliseconds: 2)
    }
    #expect(cluster.rest())
    #expect(Set(cluster.nodes.map { $0.replica.bookHash() }).count == 1)
  }

  @Test(arguments: [false, true])
  mutating func oneWriterTicksUntilTheQueueIsEmpty(isLoaded: Bool) throws {
    self = try Self(budget: StepBudget(slicedSteps: 4, stepsMax: 10))
    let stop = order(.buy, 1, of: 3) { ($0.type, $0.stopPriceTicks) = (.stopLimit, 9) }
    cluster.submit([order(.sell, 99)] + Array(repeating: stop, count: 40) + [order(.buy, 1, of: 2)], to: 1)
    for step in 0..<200 {
      if isLoaded { cluster.submit([.cancelAll(CancelAll(account: AccountID(9)))], to: step % 3) }
      cluster.run(milliseconds: 2)
      #expect(!cluster.nodes.contains { $0.replica.hasQueuedOrders && $0.replica.isAtEase })
    }
    let ticks = cluster.nodes[2].final.items.filter { $0.entry.payload == .command(.tick) }
    #expect(cluster.nodes.map(fills) == [41, 41, 41])
    #expect(ticks.map(\.dot.origin.int) == Array(repeating: 0, count: 7), "five stops enter with each")
  }

  @Test func aTickWaitsTwiceAsLongAsTheLastOneTook() {
    var pace = QueuePace()
    let served = Stamp(milliseconds: 1_000)
    let dues = [(Stamp.zero, 1_020), (served, 1_040), (served, 1_090)].map {
      pace.due(served: served, final: $0, nowMilliseconds: UInt64($1))?.milliseconds
    }
    #expect(dues == [nil, 1_120, 1_120])
  }
}
