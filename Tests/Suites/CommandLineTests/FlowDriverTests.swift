import Flow
import OrderBook
import Primitives
import RialtoClient
import Synchronization
import TestSupport
import Testing

@testable import CommandSupport
@testable import Workloads

/// Sending an order flow to nodes that refuse some operations.
@Suite("Flow driver", .takesTurns, .endsIfItHangs)
struct FlowDriverTests {
  private static let full = RequestRefusal(.storage, "this node's disk is full; free space")
  private static let operations = ContiguousArray(RandomFlow(seed: 3).prefix(400))

  private static func driver(
    _ nodes: [(name: String, node: ScriptedNode)], patience: Duration = .seconds(300), comesBack: Bool = true,
    isOrdered: Bool = false, lookUp: (@Sendable ([Acceptance], RialtoClient) async throws -> [RejectCause])? = nil
  ) async throws -> FlowDriver {
    var settings = FlowDriver.Settings(instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(1))
    settings.patience = patience
    settings.isOrdered = isOrdered
    settings.namesOwnOrders = isOrdered
    settings.lookUpRejections = lookUp
    var flowNodes: [FlowNode] = []
    for (name, node) in nodes {
      var flowNode = FlowNode(name: name, client: try await node.connect(hangs: name == "hung"))
      if comesBack, name != "hung" { flowNode.reconnect = { try await node.connect() } }
      flowNodes.append(flowNode)
    }
    return FlowDriver(nodes: flowNodes, settings: settings)
  }

  @Test func aRefusalIsAnsweredByOneOperationAtATime() async throws {
    let refusals = 5
    let node = try await ScriptedNode.trading { $0 < refusals ? .refuse(Self.full) : .accept }
    let driver = try await Self.driver([("a", node)])
    let report = await driver.verdicts(on: await driver.run(FlowSource(Self.operations)))
    #expect(report.isGood && report.failures == 0 && report.hasVerdicts && report.outages.isEmpty)
    #expect(report.total.accepted == Self.operations.count)
    // All that was in flight came back once; then one was tried, again and again, until it was taken.
    let tried = node.frameSizes.dropFirst().prefix(refusals)
    #expect(tried.allSatisfy { $0 == 1 } && tried.count == refusals, "\(node.frameSizes)")
    #expect(report.total.retried == node.frameSizes[0] + refusals - 1)
    await node.stop()
  }

  @Test func whatNobodyTakesIsRefusedWithItsReason() async throws {
    let node = try await ScriptedNode.trading { _ in .refuse(Self.full) }
    let driver = try await Self.driver([("a", node)], patience: .zero)
    let report = await driver.verdicts(on: await driver.run(FlowSource(Self.operations)))
    #expect(!report.isGood && report.total.accepted == 0 && report.total.unknown == 0)
    #expect(report.total.refused + report.unsent == Self.operations.count && report.total.refused > 0)
    #expect(report.total.firstRefusal == Self.full)
    #expect(report.outages.map { $0.name } == ["a"] && report.outages.map { $0.reason } == [Self.full.text])
    await node.stop()
  }

  @Test func aFlowEndsSoonAfterItsTimeIfNothingGetsBetter() async throws {
    let node = try await ScriptedNode.trading { _ in .refuse(Self.full) }
    let driver = try await Self.driver([("a", node)])
    let flow = Task { await driver.run(FlowSource(RandomFlow(seed: 3))) }
    while node.frameSizes.count < 3 { try await Task.sleep(for: .milliseconds(5)) }
    driver.stop()
    let report = await flow.value
    #expect(report.total.accepted == 0 && report.total.refused > 0 && report.total.firstRefusal == Self.full)
    await node.stop()
  }

  /// Whether or not it may come back.
  @Test(arguments: [true, false]) func othersGoOnWithoutANodeThatIsGone(comesBack: Bool) async throws {
    let gone = try await ScriptedNode.trading { _ in .hangUp }
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("gone", gone), ("here", node)], comesBack: comesBack)
    await gone.stop()
    let report = await driver.verdicts(on: await driver.run(FlowSource(Self.operations)))
    #expect(report.isGood && report.total.accepted == Self.operations.count)
    #expect(report.nodes.first { $0.name == "gone" }?.counts.accepted == 0)
    #expect(report.outages.map { $0.name } == ["gone"])
    await node.stop()
  }

  @Test func nodesThatAreAllGoneAreGivenUp() async throws {
    let node = try await ScriptedNode.trading { _ in .hangUp }
    let driver = try await Self.driver([("a", node)], patience: .zero)
    await node.stop()
    let report = await driver.verdicts(on: await driver.run(FlowSource(Self.operations)))
    // It had them, and nobody knows whether it took them.
    #expect(!report.isGood && report.total.unknown > 0 && report.total.refused == 0)
    #expect(report.total.unknown + report.unsent == Self.operations.count)
  }

  /// An order of an earlier flow: only the node knows what is open of it.
  @Test(arguments: [true, false]) func aPartialCancelTakesFromWhatTheNodeHas(isOrdered: Bool) async throws {
    let order = OrderDetail(
      dot: Dot(origin: OriginIndex(1), sequence: 9), stamp: Stamp(4), clientOrderID: ClientOrderID(77),
      symbol: try #require(Symbol("X-Y")), account: AccountID(1), side: .buy, type: .limit,
      timeInForce: .goodTillCancel, priceTicks: 50, quantityLots: 12, openLots: 10, filledLots: 2, status: .open)
    let node = try await ScriptedNode.trading(orders: [order]) { _ in .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: isOrdered)
    let rows = "op,id,side,price,qty\nL,1,B,50,5\nP,77,,,3\nP,77,,,10\nP,78,,,1\nC,1\n"
    let report = await driver.verdicts(on: await driver.run(FlowSource(try FlowFile.parse(Array(rows.utf8)))))
    #expect(report.isGood && report.total.accepted == 5 && report.unsent == 0)
    let commands = node.commands
    try #require(commands.count == 5)
    guard case .order = commands[0], case .amend(let amend) = commands[1], case .cancel(let cancel) = commands[2],
      case .amend(let unknown) = commands[3], case .cancel = commands[4]
    else {
      Issue.record("\(commands)")
      return
    }
    // 2 have traded and 7 stay open.
    #expect(amend.target == .client(ClientOrderID(77)) && amend.quantityLots == 9 && amend.priceTicks == nil)
    #expect(cancel.target == .client(ClientOrderID(77)))
    #expect(unknown.target == .client(ClientOrderID(78)))
    await node.stop()
  }

  /// One node refuses its first frames, and the other one hangs up once.
  @Test(arguments: [true, false]) func aListIsAlwaysSentWhole(isOrdered: Bool) async throws {
    let flow = RandomFlow(seed: 3, configuration: RandomFlow.Configuration(mix: .protective))
    let lists = flow.prefix(600).filter { $0.kind.isList || $0.kind == .limit }.map {
      $0.kind.isList ? FlowOperation(list: $0.kind, id: $0.id, $0.orders) : FlowOperation(.limit, id: $0.id)
    }
    let shy = try await ScriptedNode.trading { $0 < 3 ? .refuse(Self.full) : .accept }
    let rude = try await ScriptedNode.trading { $0 == 0 ? .hangUp : .accept }
    let driver = try await Self.driver([("shy", shy), ("rude", rude)], isOrdered: isOrdered)
    let report = await driver.verdicts(on: await driver.run(FlowSource(ContiguousArray(lists))))
    #expect(report.isGood && report.total.retried > 0)
    #expect(report.total.accepted == lists.reduce(0) { $0 + $1.rowCount })
    let frames = shy.frames + rude.frames
    #expect(frames.allSatisfy { $0.hasWholeGroups })
    let sent = frames.joined().compactMap { if case .list(let list) = $0 { list.clientID } else { nil } }
    #expect(Set(sent) == Set(lists.filter(\.kind.isList).map { ClientOrderID($0.id) }) && sent.count > 20)
    await shy.stop()
    await rude.stop()
  }

  @Test func aCancelNamesTheEntryOfAListOrOfItsOrder() async throws {
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: true)
    let rows = "op,id,side,price,qty\nOTO,7,,,\nL,8,B,50,5\nL,9,S,60,5\nC,8\nC,9\nC,7\n"
    _ = await driver.verdicts(on: await driver.run(FlowSource(try FlowFile.parse(Array(rows.utf8)))))
    let targets = node.commands.compactMap { command -> UInt64? in
      if case .cancel(let cancel) = command, case .dot(let dot) = cancel.target { dot.sequence } else { nil }
    }
    let first = try #require(targets.first)
    #expect(targets == [first, first + 1, first + 2] && node.frameSizes == [3, 3])
    await node.stop()
  }

  /// Its id may be that of somebody's order; then the book has rejected the flow's.
  @Test func aCancelNamesTheEntryOfAnOrderOfTheFlow() async throws {
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: true)
    let rows = "op,id,side,price,qty\nL,1,B,50,5\nC,1\nC,2\nL,1,B,50,6\nC,1\n"
    let report = await driver.verdicts(on: await driver.run(FlowSource(try FlowFile.parse(Array(rows.utf8)))))
    #expect(report.total.accepted == 5)
    let targets = node.commands.map { command -> OrderReference? in
      if case .cancel(let cancel) = command { cancel.target } else { nil }
    }
    try #require(targets.count == 5)
    guard case .dot = targets[1] else {
      Issue.record("\(targets)")
      return
    }
    // Of two orders with one id the book knows which one has it.
    #expect(targets[2] == .client(ClientOrderID(2)) && targets[4] == .client(ClientOrderID(1)))
    await node.stop()
  }

  // MARK: Order

  private static func bids(_ count: Int) -> FlowSource {
    FlowSource(ContiguousArray((1...count).map { FlowOperation(.limit, id: UInt64($0), line: $0 + 1) }))
  }

  @Test func blocksGoToTheNodesInTurnEachAfterTheLast() async throws {
    // Later than the start of the flow.
    let start = Stamp(milliseconds: NodeClock.machineMilliseconds + 60_000)
    var nodes: [(name: String, node: ScriptedNode)] = []
    for name in ["a", "b"] { nodes.append((name, try await ScriptedNode.trading { _ in .acceptInOrder(from: start) })) }
    let driver = try await Self.driver(nodes, isOrdered: true)
    let report = await driver.verdicts(on: await driver.run(Self.bids(3_500)))
    #expect(report.isGood && report.isInOrder)
    #expect(nodes[0].node.frameSizes == [1_000, 1_000] && nodes[1].node.frameSizes == [1_000, 500])
    #expect(nodes[0].node.submits.allSatisfy { $0.isBlock })
    #expect(nodes[0].node.submits.last?.after == Stamp(start.value + 2_000))
    #expect(nodes[1].node.submits.map { $0.after.value - start.value } == [1_000, 3_000])
    for (_, node) in nodes { await node.stop() }
  }

  @Test func aRefusedBlockIsSentAgainInItsOrder() async throws {
    let node = try await ScriptedNode.trading { $0 < 3 ? .refuse(Self.full) : .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: true)
    let report = await driver.verdicts(on: await driver.run(Self.bids(1_200)))
    var ids: [ClientOrderID] = []
    for case .order(let order) in node.frames.dropFirst(3).joined() { ids.append(order.clientOrderID) }
    #expect(report.isGood && report.isInOrder && ids == (1...1_200).map { (id: UInt64) in ClientOrderID(id) })
    await node.stop()
  }

  @Test(arguments: [true, false]) func aLostOrVoidBlockPutsTheOrderInDoubt(isVoid: Bool) async throws {
    let node = try await ScriptedNode.trading(keepsLog: !isVoid) { $0 == 1 && !isVoid ? .hangUp : .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: true)
    let report = await driver.verdicts(on: await driver.run(Self.bids(1_200)))
    #expect(report.total.accepted == 1_200 && !report.isInOrder)
    #expect(report.orderWarning?.contains(isVoid ? "became void" : "at line 1002") == true)
    await node.stop()
  }

  /// Nil stands for a flow that has no other node to ask.
  @Test(arguments: [true, false, nil]) func othersTellWhetherRowsOfASilentNodeAreVoid(isVoid: Bool?) async throws {
    let hung = try await ScriptedNode.trading { _ in .acceptAndHang }
    let node = try await ScriptedNode.trading(voidOrigin: isVoid == true ? 2 : nil) { _ in .accept }
    let nodes = [("hung", hung)] + (isVoid == nil ? [] : [("here", node)])
    let driver = try await Self.driver(nodes, isOrdered: true) { _, _ in [] }
    let report = await driver.verdicts(on: await driver.run(Self.bids(3)))
    #expect(report.total.accepted == 3 && report.isInOrder == (isVoid == false))
    #expect(report.hasVerdicts == (isVoid == false))
    for node in [hung, node] { await node.stop() }
  }

  @Test func aRowThatPassesAnotherPutsTheOrderInDoubt() {
    func accepted(_ stamp: UInt64) -> Outcome { .accepted(Acceptance(dot: .none, stamp: Stamp(stamp))) }
    func doubt(_ outcomes: [Outcome], wasSent: Bool = true) -> String? {
      let block = outcomes.indices.map {
        FlowPending(
          operation: FlowOperation(.limit, id: 1, line: $0 + 2), dueMicroseconds: 0, clientTimeMilliseconds: 0)
      }
      var order = RowOrder()
      order.note(block, outcomes, at: "a", wasSent: wasSent)
      return order.doubt
    }
    let forGood = Outcome.refused(RequestRefusal(.tooMany, ""))
    #expect(doubt([accepted(1), forGood, accepted(2), .refused(Self.full)]) == nil)
    #expect(doubt([.unknown(.closed)], wasSent: false) == nil)
    #expect(doubt([accepted(1), .refused(Self.full), accepted(2)]) == "a let a later row pass, at line 3")
    #expect(doubt([accepted(2), accepted(1)]) != nil)
  }

  // MARK: Lost connections and pauses

  /// The first order is accepted, and the connection is lost at its cancel, which begins the second block.
  @Test(arguments: [true, false], [true, false])
  func theOutcomesOfALostConnectionAreLookedUp(keepsLog: Bool, isFound: Bool) async throws {
    let node = try await ScriptedNode.trading(keepsLog: keepsLog) { $0 == 1 ? .hangUp : .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: true) { entries, _ in
      guard isFound else { throw ClientError.closed }
      return entries.map { _ in .invalidPrice }
    }
    let rows = "op,id,side,price,qty\nL,1,B,50,5\nC,1\nL,3,B,50,5\n"
    let report = await driver.verdicts(on: await driver.run(FlowSource(try FlowFile.parse(Array(rows.utf8)))))
    #expect(report.total.accepted == 3 && report.hasVerdicts == (keepsLog && isFound))
    #expect(report.total.rejections.total == (report.hasVerdicts ? 1 : 0))
    await node.stop()
  }

  @Test func onlyEntriesWithoutAReportStayUnconfirmed() {
    func dot(_ sequence: Int) -> Dot { Dot(origin: OriginIndex(1), sequence: UInt64(sequence)) }
    var unconfirmed = UnconfirmedEntries()
    let count = UnconfirmedEntries.countMax + 1
    for number in 1...count { unconfirmed.add(Acceptance(dot: dot(number), stamp: Stamp(UInt64(number)))) }
    unconfirmed.confirm(through: Stamp(5))
    #expect(unconfirmed.entries.first?.dot == dot(6))
    unconfirmed.confirm(through: dot(count - 2))
    #expect(unconfirmed.entries.map(\.dot) == [dot(count - 1)])
    #expect(!unconfirmed.isComplete && unconfirmed.needsConfirmation)
    unconfirmed.confirm(through: Stamp(UInt64(count)))
    #expect(unconfirmed.entries.isEmpty && unconfirmed.isComplete && !unconfirmed.needsConfirmation)
  }

  /// The machine sleeps while the order is on its way. If the second copy is late too, the clocks are at fault.
  @Test(arguments: [true, false], [1, 2]) func aLateOrderIsSentOnceMore(isOrdered: Bool, lateCopies: Int) async throws {
    let node = try await ScriptedNode.trading { $0 < lateCopies ? .acceptLate : .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: isOrdered)
    let rows = "op,id,side,price,qty\nL,1,B,50,5\n"
    let report = await driver.verdicts(on: await driver.run(FlowSource(try FlowFile.parse(Array(rows.utf8)))))
    #expect(node.frameSizes == [1, 1] && report.total.accepted == 1 && report.hasVerdicts)
    #expect(report.total.rejections.reasons[.stale] == lateCopies - 1)
    await node.stop()
  }

  @Test func onlyAnOperationThatHadNoEffectGetsANewTime() {
    var pending = FlowPending(operation: FlowOperation(.limit, id: 1), dueMicroseconds: 0, clientTimeMilliseconds: 5)
    #expect(pending.renewed(atMilliseconds: 9).clientTimeMilliseconds == 9)
    pending.isUncertain = true
    #expect(pending.renewed(atMilliseconds: 9).clientTimeMilliseconds == 5)
  }

  // MARK: Transfers

  private static let header = "op,id,side,price,qty,account,asset,amount,to_account\n"

  /// Deposits, a payment that needs the last of them, and an order.
  private static func fundedFlow(deposits: Int) throws -> FlowSource {
    var rows = header
    for number in 1...deposits { rows += "D,d\(number),,,,1,EUR,1,\n" }
    rows += "Y,p,,,,1,EUR,\(deposits),2\nL,1,B,50,5,1,,,\n"
    return FlowSource(try FlowFile.parse(Array(rows.utf8)))
  }

  @Test(arguments: [true, false]) func consecutiveTransfersShareFramesAndWaits(isOrdered: Bool) async throws {
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: isOrdered)
    let report = await driver.run(try Self.fundedFlow(deposits: 1_200))
    #expect(report.isGood && report.total.accepted == 1_202)
    let steps = node.asked.compactMap { request -> String? in
      if case .submit(let submit) = request { return "\(submit.engineCommands.count)" }
      if case .query(_, .finality) = request { return "final" }
      if case .query(_, .money) = request { return "lookup" }
      return nil
    }
    #expect(steps == ["1000", "final", "201", "final", "1"])
    let ids = node.commands.compactMap { if case .transfer(let transfer) = $0 { "\(transfer.id)" } else { nil } }
    #expect(ids == (1...1_200).map { "d\($0)" } + ["p"])
    _ = await driver.verdicts(on: report)
    await node.stop()
  }

  @Test(arguments: [true, false]) func aLostWindowIsSentAgainAndCountsOnce(isVoid: Bool) async throws {
    let lost = try await ScriptedNode.trading(keepsLog: false) { _ in isVoid ? .accept : .hangUp }
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("lost", lost), ("here", node)], comesBack: false, isOrdered: true)
    let report = await driver.run(try Self.fundedFlow(deposits: 9))
    #expect(report.isGood && report.total.accepted == 11 && report.total.retried == 10)
    #expect(lost.frameSizes.first == 10 && node.frameSizes.first == 10)
    #expect(lost.commands.prefix(10) == node.commands.prefix(10))
    _ = await driver.verdicts(on: report)
    await lost.stop()
    await node.stop()
  }

  /// Outside a block, a node may refuse the payment alone, and the withdrawal would then be rejected for ever.
  @Test(arguments: [true, false]) func transfersAlwaysTravelAsABlock(isOrdered: Bool) async throws {
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("a", node)], isOrdered: isOrdered)
    let rows = Self.header + "Y,a,,,,1,EUR,1,2\nY,b,,,,1,EUR,1,2\nW,c,,,,2,EUR,2,\n"
    let report = await driver.verdicts(on: await driver.run(FlowSource(try FlowFile.parse(Array(rows.utf8)))))
    #expect(report.isGood && node.frameSizes == [3] && node.submits.allSatisfy { $0.isBlock })
    await node.stop()
  }

  /// The patience is over long before the first attempt has failed.
  @Test(arguments: [true, false]) func transfersPassANodeThatHangs(hasAccepted: Bool) async throws {
    let hung = try await ScriptedNode.trading { _ in hasAccepted ? .acceptAndHang : .hang }
    let node = try await ScriptedNode.trading { _ in .accept }
    let driver = try await Self.driver([("hung", hung), ("here", node)], patience: .milliseconds(1), isOrdered: true)
    let report = await driver.verdicts(on: await driver.run(try Self.fundedFlow(deposits: 2_500)))
    #expect(report.isGood && report.failures == 0 && report.hasVerdicts && report.isInOrder)
    #expect(node.commands.count == 2_502 && hung.frameSizes == [1_000])
    for node in [hung, node] { await node.stop() }
  }

  /// A second copy could undo a later change, so another node must tell what became of the first.
  @Test(arguments: [true, false]) func aFreezeAtANodeThatHangsIsSentAgainOnlyIfVoid(isVoid: Bool) async throws {
    let hung = try await ScriptedNode.trading { _ in .acceptAndHang }
    let node = try await ScriptedNode.trading(voidOrigin: isVoid ? 2 : nil) { _ in .accept }
    let driver = try await Self.driver([("hung", hung), ("here", node)], isOrdered: true) { _, _ in [] }
    let freeze = FlowOperation(
      .accountChange, id: 0, account: AccountID(7),
      terms: .account(AccountChange(account: AccountID(7), isFrozen: true)))
    let report = await driver.verdicts(on: await driver.run(FlowSource([freeze])))
    #expect(report.isGood && report.hasVerdicts && report.total.accepted == 1)
    #expect(node.commands.count == (isVoid ? 1 : 0))
    for node in [hung, node] { await node.stop() }
  }

  @Test(arguments: [true, false]) func aSealedEntryCountsUnlessItsRowWasSentAgain(isTransfer: Bool) async throws {
    let cut = try await ScriptedNode.trading(voidOrigin: 2) { $0 == 0 ? .acceptAndSeal : .accept }
    let driver = try await Self.driver([("cut", cut)])
    let source = isTransfer ? try Self.fundedFlow(deposits: 9) : Self.bids(3)
    let report = await driver.verdicts(on: await driver.run(source))
    #expect(report.total.accepted == (isTransfer ? 11 : 3) && report.failures == (isTransfer ? 0 : 3))
    await cut.stop()
  }

  @Test func aRefusalOfTheSecondCopySaysNothingAboutTheFirst() async throws {
    let lost = try await ScriptedNode.trading { _ in .hangUp }
    let node = try await ScriptedNode.trading { _ in .refuse(RequestRefusal(.wrongAccount, "this needs admin")) }
    let driver = try await Self.driver([("lost", lost), ("here", node)], comesBack: false)
    let report = await driver.verdicts(on: await driver.run(try Self.fundedFlow(deposits: 9)))
    #expect(report.total.unknown == 10 && report.total.refused == 0)
    #expect(report.lineNotes.last?.hasSuffix("may still do so") == true)
    for node in [lost, node] { await node.stop() }
  }

  @Test func aRefusedWindowStopsTheFlowAtItsFirstLine() async throws {
    let node = try await ScriptedNode.trading { _ in .refuse(RequestRefusal(.wrongAccount, "this needs admin")) }
    let driver = try await Self.driver([("a", node)])
    let report = await driver.verdicts(on: await driver.run(try Self.fundedFlow(deposits: 9)))
    #expect(report.total.refused == 10 && report.unsent == 1 && node.frameSizes == [10])
    #expect(report.lineNotes == ["2: the flow stopped here, because this row was not accepted"])
    await node.stop()
  }

  @Test func pausesGrowAndHaveABound() {
    var backoff = Backoff("", since: .now)
    for most in [20, 40, 80, 160, 320, 640, 1_280, 2_000, 2_000, 2_000] {
      let pause = backoff.nextPause()
      #expect(pause >= .milliseconds(most / 2) && pause <= .milliseconds(most))
    }
  }

  @Test func whatARandomFlowMayMeetIsNoFailure() {
    var report = FlowReport(total: FlowCounts(), nodes: [], duration: .seconds(1))
    for reason in [RejectCause.notOpen, .wouldTrade, .repeated, .invalidPrice] {
      report.total.rejections.add(reason)
    }
    #expect(report.failures == 4)
    report.isRandom = true
    #expect(report.failures == 2)
    // It was sent again without an answer, and so it was there already.
    report.total.perhapsTwice = 1
    #expect(report.failures == 1)
    report.isRandom = false
    #expect(report.failures == 3)
  }
}

extension ScriptedNode {
  fileprivate enum Deed: Sendable {
    case accept
    /// Assigns the timestamps that follow this one and the frame's.
    case acceptInOrder(from: Stamp)
    /// Logs the first command an hour from now, and rejects it as stale.
    case acceptLate
    case refuse(RequestRefusal)
    case hangUp
    /// Answers nothing from now on.
    case hang
    /// These two accept under the origin 2.
    case acceptAndHang
    case acceptAndSeal
  }

  /// A node that takes part in a flow.
  /// - Parameters:
  ///   - orders: the only ones that it knows.
  ///   - keepsLog: if not, all its entries turn out to be void.
  ///   - voidOrigin: only the entries of this origin turn out to be void.
  ///   - deed: what to do with the commands of a frame, given how many frames came before.
  fileprivate static func trading(
    orders: [OrderDetail] = [], keepsLog: Bool = true, voidOrigin: Int? = nil,
    _ deed: @escaping @Sendable (_ frame: Int) -> Deed
  ) async throws -> ScriptedNode {
    let frames = Atomic<Int>(0)
    let hangs = Atomic(false)
    let script: Script = { request, connection in
      if hangs.load(ordering: .relaxed) { return }
      switch request {
      case .query(let number, .status), .query(let number, .briefStatus):
        var status = NodeStatus(
          name: "scripted", nodeID: "", clusterID: "", origin: 1, view: 1, entries: 0, orders: 0, fills: 0, applied: 0,
          tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
          uptimeSeconds: 0, version: "")
        status.clockMilliseconds = NodeClock.machineMilliseconds
        if let answer = QueryAnswer.status(status) { connection.send(.answer(request: number, answer)) }
      case .query(let number, .finality): connection.send(.answer(request: number, .finality(Stamp(.max))))
      case .query(let number, .log(let origin, _, _)):
        connection.send(.answer(request: number, .log([], held: keepsLog && origin.int != voidOrigin ? 1 << 40 : 0)))
      case .query(let number, .money):
        connection.send(.answer(request: number, .record(MoneyAnswer.transfer(nil).bytes)))
      case .query(let number, .order(.client(let id), _)):
        if let order = orders.first(where: { $0.clientOrderID == id }) {
          connection.send(.answer(request: number, .order(order)))
        } else {
          let refusal = RequestRefusal(.notFound, "no such order")
          connection.send(.refused(RefusedRun(firstRequest: number, refusal: refusal)))
        }
      case .subscribe(let subscribe): connection.send(.answer(request: subscribe.request, .subscribed))
      case .submit(let submit):
        let deed = deed(frames.add(1, ordering: .relaxed).oldValue)
        switch deed {
        case .hang: hangs.store(true, ordering: .relaxed)
        case .acceptAndHang, .acceptAndSeal:
          let numbers = submit.engineCommands.indices.map { submit.firstRequest + UInt64($0) }
          let dots = numbers.map { Dot(origin: OriginIndex(2), sequence: $0) }
          let run = AcceptedRun(firstRequest: submit.firstRequest, firstDot: dots[0], stamps: numbers.map { Stamp($0) })
          connection.send(.accepted([run]))
          guard case .acceptAndSeal = deed else { return hangs.store(true, ordering: .relaxed) }
          let reason = RejectCause.sealed.rawValue
          connection.send(
            .updates(dots.map { OrderUpdate(entry: $0, state: .rejected, reason: reason, flags: .final) }))
        case .accept: connection.accept(submit)
        case .acceptInOrder(let start):
          let dot = Dot(origin: OriginIndex(1), sequence: submit.firstRequest)
          let stamps = submit.engineCommands.indices.map { Stamp(max(start, submit.after).value + 1 + UInt64($0)) }
          connection.send(.accepted([AcceptedRun(firstRequest: submit.firstRequest, firstDot: dot, stamps: stamps)]))
        case .acceptLate:
          let dot = Dot(origin: OriginIndex(1), sequence: submit.firstRequest)
          let stamp = Stamp(milliseconds: NodeClock.machineMilliseconds + 3_600_000)
          connection.send(.accepted([AcceptedRun(firstRequest: submit.firstRequest, firstDot: dot, stamps: [stamp])]))
          let reason = RejectCause.stale.rawValue
          connection.send(.updates([OrderUpdate(entry: dot, state: .rejected, reason: reason, flags: .final)]))
        case .refuse(let refusal):
          let (first, count) = (submit.firstRequest, submit.engineCommands.count)
          connection.send(.refused(RefusedRun(firstRequest: first, count: count, refusal: refusal)))
        case .hangUp: connection.close()
        }
      default: break
      }
    }
    return try await start(script: script)
  }

  fileprivate func connect(hangs: Bool = false) async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: address, account: AccountID(1), requestTimeoutMilliseconds: hangs ? 4_000 : 60_000)
  }

  fileprivate var submits: [SubmitRequest] {
    asked.compactMap { if case .submit(let submit) = $0 { submit } else { nil } }
  }
  /// The commands of each frame, in order.
  fileprivate var frames: [[EngineCommand]] { submits.map(\.engineCommands) }
  fileprivate var frameSizes: [Int] { frames.map(\.count) }
  fileprivate var commands: [EngineCommand] { frames.flatMap(\.self) }
}
