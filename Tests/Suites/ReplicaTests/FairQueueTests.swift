import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// The fair queue of a writer in a small cluster, in virtual time.
@Suite(.takesTurns) final class FairQueueTests {
  private static let (hostile, honest) = (AccountID(66), AccountID(7))
  private let (hostile, honest) = (FairQueueTests.hostile, FairQueueTests.honest)
  private let quantum = FairQueue.quantum
  /// The time in which an account repays one quantum.
  private let quantumMicroseconds = UInt64(FairQueue.quantum) * FairQueue.repaymentMicroseconds
  private var queue = FairQueue()
  private var round = RoundState()
  private var conditions = FairQueue.Conditions()
  private var now: UInt64 = 1
  private var nextRequest = 0
  private var dryRun: FairQueue.DryRun = { runs, _ in (runs.joined().count, 0) }

  private static func order(_ id: UInt64? = nil, of account: AccountID = hostile) -> Order {
    Order(
      instrument: .none, account: account, side: .buy, priceTicks: 1, quantityLots: 1,
      clientOrderID: id.map { ClientOrderID($0) } ?? .none)
  }

  private static func cancel(_ id: UInt64) -> Cancel { Cancel(account: hostile, target: .client(ClientOrderID(id))) }

  private func order(_ id: UInt64? = nil) -> EngineCommand { .order(Self.order(id)) }
  private func cancel(_ id: UInt64) -> EngineCommand { .cancel(Self.cancel(id)) }
  private var cancelAll: EngineCommand { .cancelAll(CancelAll(account: hostile)) }
  private var cancelAfter: EngineCommand { .cancelAfter(CancelAfter(account: hostile, milliseconds: 500)) }

  private func add(_ commands: [EngineCommand], block: Submission.Block? = nil) {
    var submission = Submission(
      session: SessionID(1), firstRequest: UInt64(nextRequest), commands: commands, wantsReports: false)
    submission.account = commands.first?.account
    submission.block = block
    nextRequest += commands.count
    queue.add(submission, at: now)
  }

  private func add(_ count: Int, of account: AccountID) {
    add(Array(repeating: .order(Self.order(of: account)), count: count))
  }

  private func pass(microseconds: UInt64, _ activity: AccountActivity = AccountActivity()) {
    now += microseconds
    queue.note(round, activity, conditions, at: now)
  }

  private func requests(_ submissions: [Submission]) -> [Range<Int>] {
    submissions.map { Int($0.firstRequest)..<Int($0.firstRequest) + $0.commands.count }
  }

  /// - Returns: the numbers of the requests that leave.
  private func send(room: Int? = nil) -> [Range<Int>] {
    let batch = queue.nextBatch(room: room ?? queue.offered, at: now, dryRun: dryRun)
    round.newest = Stamp(round.newest.value + UInt64(batch.count))
    pass(microseconds: 0)
    return requests(batch)
  }

  /// Makes everything final, with an entry of this account from any node.
  private func finalize(_ account: AccountID, surplus: Int = 0, microseconds: UInt64 = 1_000) {
    var activity = AccountActivity()
    activity.note(account, surplus: surplus)
    round.applied = round.newest
    pass(microseconds: microseconds, activity)
  }

  /// Gives the hostile account the largest deficit.
  private func throttle() {
    finalize(honest)
    finalize(hostile, surplus: 100_000_000)
  }

  private func removeOrders(firedMillisecondsAgo milliseconds: UInt64) -> [Range<Int>] {
    requests(queue.removeOrders(at: now) { $0 == Self.hostile ? milliseconds : nil })
  }

  // MARK: Quanta

  @Test func aFloodWaitsOnlyWhileAnotherAccountIsActive() {
    let flood = 3 * quantum
    finalize(honest)
    add(flood, of: hostile)
    add(1, of: honest)
    add(1, of: hostile)
    #expect(send() == [0..<quantum, flood..<flood + 1])
    add(1, of: honest)
    #expect(send() == [flood + 2..<flood + 3])
    #expect(queue.orders(of: hostile) == 2 * quantum + 1)
    finalize(hostile)
    #expect(send() == [quantum..<2 * quantum])
    finalize(hostile, microseconds: FairQueue.aloneMicroseconds)
    let rest: [Range<Int>] = [2 * quantum..<flood, flood + 1..<flood + 2]
    #expect(send() == rest && queue.commands == 0)
  }

  @Test func theQuantumHoldsOnAnIdleNodeWhileAnAccountIsActiveElsewhere() {
    add(4 * quantum + FairQueue.loneQuantum, of: hostile)
    for _ in 0..<3 {
      finalize(honest)
      pass(microseconds: FairQueue.aloneMicroseconds - 1)
      #expect(send().map(\.count) == [quantum])
      #expect(send().isEmpty)
    }
    finalize(hostile)
    #expect(send().map(\.count) == [FairQueue.loneQuantum])
    #expect(send().isEmpty)
  }

  /// The library has one timeout for a call, and sends more of it as answers come.
  @Test func aCallOfAMillionCommandsEndsInTimeBesideAnotherAccount() {
    conditions.fastestMicroseconds = 20_000
    finalize(honest)
    let end = now + 10_000_000
    var unsent = 1_000_000
    while unsent + queue.commands > 0, now < end {
      let more = min(unsent, Limits.clientRequestsInFlightMax - queue.commands)
      add(more, of: hostile)
      unsent -= more
      _ = send()
      finalize(honest, microseconds: 20_000)
    }
    #expect(unsent + queue.commands == 0)
  }

  @Test func distanceWidensAQuantumUpToThatOfALoneAccount() {
    add(2 * quantum + 2 * FairQueue.loneQuantum, of: hostile)
    conditions.fastestMicroseconds = 2 * FairQueue.quantumMicroseconds
    finalize(honest)
    #expect(send().map(\.count) == [2 * quantum])
    conditions.fastestMicroseconds = 1 << 40
    finalize(honest)
    #expect(send().map(\.count) == [FairQueue.loneQuantum])
  }

  @Test func aStalledWriterTakesPlainOrdersButFewExpensiveOnes() {
    let flood = quantum + 2 * FairQueue.loneQuantum
    finalize(honest)
    add(flood, of: hostile)
    _ = send()
    conditions.isStalled = true
    pass(microseconds: 1_000)
    #expect((send() + send()).last?.upperBound == flood)
    dryRun = { _, _ in (1, FairQueue.loneQuantum) }
    add(2, of: hostile)
    #expect(send() == [flood..<flood + 1])
    #expect(send().isEmpty)
  }

  @Test func refusedCommandsUseNoQuantum() {
    finalize(honest)
    add(1, of: honest)
    _ = send()
    add(3 * quantum, of: hostile)
    _ = queue.nextBatch(room: quantum, at: now, dryRun: dryRun)
    pass(microseconds: 0)
    #expect(queue.offered == quantum)
  }

  @Test func voidCommandsUseNoQuantum() {
    finalize(honest)
    add(3 * quantum, of: hostile)
    _ = send()
    #expect(queue.offered == 0)
    round.newest = round.applied
    pass(microseconds: 0)
    #expect(queue.offered == quantum)
  }

  @Test func accountsShareASmallBatchEqually() {
    for account in [hostile, honest] { add(100, of: account) }
    add(1, of: AccountID(8))
    #expect(send(room: 21) == [0..<10, 100..<110, 200..<201])
  }

  @Test func accountsTakeTurnsAtTheDryRuns() {
    for account in [hostile, honest] { add(1_000, of: account) }
    var left = 0
    dryRun = { _, _ in (exchange(&left, with: 0), 0) }
    let batches = (0..<3).flatMap { _ in
      left = 1
      return send()
    }
    #expect(batches == [0..<1, 1_000..<1_001, 1..<2])
  }

  @Test func aFewOrdersGetADryRunAndASingleOneDoesNot() {
    var dryRuns = 0
    dryRun = { _, _ in
      dryRuns += 1
      return (1, FairQueue.quantum)
    }
    finalize(honest)
    add(3, of: hostile)
    add(1, of: honest)
    #expect(send() == [0..<1, 3..<4])
    #expect(send().isEmpty && dryRuns == 1)
  }

  // MARK: Deficits

  @Test func anAccountWaitsUntilItOwesOnlyAQuantum() {
    finalize(honest)
    finalize(hostile, surplus: 3 * quantum)
    add(3, of: hostile)
    add(3, of: honest)
    pass(microseconds: 2 * quantumMicroseconds - 1)
    #expect(send() == [3..<6])
    pass(microseconds: 1)
    #expect(send() == [0..<3])
  }

  @Test func aDeficitThrottlesForAtMostTwoSeconds() {
    for _ in 0..<3 { throttle() }
    add(1, of: hostile)
    let start = now
    pass(microseconds: FairQueue.deficitMicrosecondsMax - quantumMicroseconds - 1)
    #expect(send().isEmpty)
    pass(microseconds: 1)
    #expect(send() == [0..<1])
    #expect(now - start <= 2_000_000)
  }

  @Test func anAccountThatIsAloneRunsUpNoDeficit() {
    finalize(hostile, surplus: 100_000_000)
    finalize(honest)
    add(1, of: hostile)
    #expect(send() == [0..<1])
  }

  @Test func aRefusedDryRunIsChargedAlthoughOthersAreLogged() {
    dryRun = { _, _ in (1, 2 * FairQueue.quantum) }
    finalize(honest)
    add(300, of: hostile)
    add(1, of: honest)
    queue.noteRefusal(of: hostile)
    #expect(send() == [0..<1, 300..<301])
    finalize(honest)
    #expect(send().isEmpty)
    pass(microseconds: quantumMicroseconds)
    #expect(send() == [1..<2])
  }

  // MARK: Blocks

  @Test func onlyAnAdminsBlockLeavesWhole() {
    finalize(honest)
    let block = (0..<1_000).map { (row: UInt64) in EngineCommand.order(Self.order(of: AccountID(66 + row % 9))) }
    add(block, block: .ofAdmin)
    #expect(send() == [0..<1_000])
    finalize(honest)
    add(300, of: hostile)
    #expect(send().map(\.count) == [quantum])
    finalize(honest)
    #expect(send().map(\.count) == [300 - quantum])
    add(block, block: .ofAdmin)
    #expect(send().isEmpty, "it waits until all of it fits")
    finalize(honest)
    #expect(send().map(\.count) == [1_000])
    finalize(honest)
    add(Array(repeating: order(), count: 1_000), block: .ofCustomer)
    #expect(send().map(\.count) == [quantum])
  }

  @Test func anExpensiveBlockLeavesInPiecesAndInOrder() {
    dryRun = { _, _ in (1, FairQueue.blockQuantum) }
    finalize(honest)
    add([order(1), order(2), cancel(9)], block: .ofAdmin)
    #expect(send() == [0..<1] && send().isEmpty)
    finalize(honest)
    #expect(send() == [1..<2])
  }

  @Test(arguments: [true, false]) func theCancelsOfABlockPassNothing(isAdmin: Bool) {
    throttle()
    add([cancel(7), order(1), cancel(9), cancelAfter], block: isAdmin ? .ofAdmin : .ofCustomer)
    #expect(send() == [0..<1])
    pass(microseconds: FairQueue.deficitMicrosecondsMax)
    #expect(send() == [1..<4])
  }

  @Test func aTimerOfOneAccountRemovesNothingFromAnAdminsBlock() {
    throttle()
    add([order(1), .order(Self.order(of: honest))], block: .ofAdmin)
    add([order(2)], block: .ofCustomer)
    pass(microseconds: 10_000)
    #expect(removeOrders(firedMillisecondsAgo: 0) == [2..<3])
  }

  // MARK: Cancels

  @Test func cancelsAndCancelAftersPassThrottledOrders() {
    throttle()
    add([order(1), cancel(9), order(2), cancelAfter])
    add([cancel(8)])
    #expect(send() == [1..<2, 3..<4, 4..<5])
    pass(microseconds: FairQueue.deficitMicrosecondsMax)
    #expect(send() == [0..<1, 2..<3])
  }

  /// Each of these mentions the order whose client order id is 1.
  private static var mentions: [[EngineCommand]] {
    var list = OrderList.oto(order(), then: order())
    list.clientID = ClientOrderID(1)
    var rename = Amend(account: hostile, target: cancel(2).target, priceTicks: nil, quantityLots: nil)
    rename.newClientOrderID = ClientOrderID(1)
    return [
      [.order(order(1))], list.commands, OrderList.oto(order(), then: order(1)).commands,
      [.amend(rename)], Replacement(cancel(1)).commands(placing: order(2)),
      Replacement(cancel(2)).commands(placing: order(1)),
    ]
  }

  @Test(arguments: 0..<6) func aCancelDoesNotPassACommandThatMentionsItsOrder(index: Int) {
    let count = Self.mentions[index].count
    throttle()
    add(Self.mentions[index])
    add([cancel(1), cancel(9)])
    #expect(send() == [count + 1..<count + 2])
    pass(microseconds: FairQueue.deficitMicrosecondsMax)
    #expect(send() == [0..<count, count..<count + 1])
  }

  @Test func aCancelAllPassesNoOrder() {
    throttle()
    add([cancelAll, order(), cancelAll, cancel(9), cancelAll])
    #expect(send() == [0..<1, 3..<4])
    pass(microseconds: FairQueue.deficitMicrosecondsMax)
    #expect(send() == [1..<3, 4..<5])
  }

  @Test func aCancelPassesOnceItsOrderHasLeft() {
    throttle()
    add([order(1), order(2), cancel(1), cancel(2)])
    #expect(send().isEmpty)
    pass(microseconds: FairQueue.deficitMicrosecondsMax)
    #expect(send(room: 1) == [0..<1])
    throttle()
    #expect(send() == [2..<3])
  }

  // MARK: Timers

  @Test func aTimerRemovesOnlyTheOrdersThatWereQueuedWhenItFired() {
    let list = OrderList.oto(Self.order(), then: Self.order()).commands
    let amend = Amend(account: hostile, target: Self.cancel(3).target, priceTicks: 2, quantityLots: nil)
    add([order(), cancel(9)] + list + [cancelAll, .amend(amend)])
    add(Replacement(Self.cancel(1)).commands(placing: Self.order(2)) + [cancelAfter])
    add(1, of: honest)
    pass(microseconds: 10_000)
    add([order()])
    pass(microseconds: 5_000)
    #expect(removeOrders(firedMillisecondsAgo: 20).isEmpty)
    #expect(removeOrders(firedMillisecondsAgo: 10) == [0..<1, 2..<5, 7..<9])
    #expect(queue.orders(of: hostile) == 1)
    #expect(send() == [1..<2, 5..<7, 9..<10, 10..<11, 11..<12])
  }

  /// The cancel is newer than the firing, and stays ahead of the order after the throttling has ended.
  @Test(arguments: [false, true]) func aTimerFindsOrdersBehindACancelThatHasPassed(removesNewest: Bool) {
    throttle()
    add([order()])
    pass(microseconds: 10_000)
    add([cancel(9)])
    add([order()])
    pass(microseconds: FairQueue.deficitMicrosecondsMax)
    if removesNewest { _ = queue.remove(since: 2, at: now) }
    #expect(removeOrders(firedMillisecondsAgo: FairQueue.deficitMicrosecondsMax / 1_000 + 5) == [0..<1])
  }

  // MARK: Closed sessions

  @Test func onlyTheDelayedCommandsOfAClosedSessionAreDropped() {
    finalize(honest)
    add(1, of: honest)
    add(quantum + 1, of: hostile)
    queue.dropDelayed(of: SessionID(2), account: hostile, at: now)
    #expect(queue.commands == quantum + 2)
    for account in [hostile, honest] { queue.dropDelayed(of: SessionID(1), account: account, at: now) }
    #expect(send() == [0..<1] && queue.commands == 0)
  }

  @Test func aClosedSessionLosesAllCommandsOnceOneIsOld() {
    let first = now
    add(5, of: hostile)
    pass(microseconds: 10_000_000)
    add(5, of: hostile)
    queue.dropAbandoned(arrivedBy: first - 1, at: now) { _ in false }
    queue.dropAbandoned(arrivedBy: first, at: now) { _ in true }
    #expect(queue.commands == 10)
    queue.dropAbandoned(arrivedBy: first, at: now) { _ in false }
    #expect(send().isEmpty && queue.commands == 0)
  }
}
