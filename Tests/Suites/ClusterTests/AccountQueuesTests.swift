import NIOCore
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica
@testable import Server

/// The per-account queues of a writer in a small cluster, in virtual time.
@Suite(.takesTurns) final class AccountQueuesTests {
  private let (hostile, honest) = (AccountID(66), AccountID(7))
  private var queues = AccountQueues()
  private var window = OrderWindow()
  private var round = RoundState()
  private var now = NIODeadline.uptimeNanoseconds(1)
  private var nextRequest = 0
  private var isOpen = true
  private var tryOut: AccountQueues.TryOut = { runs, _ in (runs.joined().count, 0) }

  private func add(_ count: Int, of account: AccountID) {
    let order = Order(instrument: .none, account: account, side: .buy, priceTicks: 1, quantityLots: 1)
    var submission = Submission(
      session: SessionID(1), firstRequest: UInt64(nextRequest), commands: Array(repeating: .order(order), count: count),
      wantsReports: false)
    submission.account = account
    nextRequest += count
    queues.add(submission, at: now)
  }

  private func pass(milliseconds: Int64, _ activity: AccountActivity = AccountActivity()) {
    now = now + .milliseconds(milliseconds)
    window.note(round, at: now)
    queues.note(round, activity, window, at: now)
  }

  /// - Returns: the numbers of the requests that leave.
  private func send() -> [Range<Int>] {
    let batch = queues.take(room: queues.offered, at: now, isOpen: { _ in isOpen }, tryOut: tryOut)
    window.noteTaken(batch.count)
    round.newest = Stamp(round.newest.value + UInt64(batch.count))
    pass(milliseconds: 0)
    return batch.map { Int($0.firstRequest)..<Int($0.firstRequest) + $0.commands.count }
  }

  /// Makes everything final, with an entry of this account from any node.
  private func finalize(_ account: AccountID, surplus: Int = 0, milliseconds: Int64 = 1) {
    var activity = AccountActivity()
    activity.note(account, surplus: surplus)
    round.applied = round.newest
    pass(milliseconds: milliseconds, activity)
  }

  @Test func aFloodWaitsOnlyWhileAnotherAccountIsActive() {
    finalize(honest)
    add(4_000, of: hostile)
    add(1, of: honest)
    add(1, of: hostile)
    #expect(send() == [0..<256, 4_000..<4_001])
    add(1, of: honest)
    #expect(send() == [4_002..<4_003] && queues.orders(of: hostile) == 3_745)
    finalize(hostile)
    #expect(send() == [256..<512])
    finalize(hostile, surplus: 100_000, milliseconds: 5_000)
    #expect(send() == [512..<4_000, 4_001..<4_002] && queues.commands == 0)
  }

  @Test func aShareGrowsWithWhatOthersHaveUnderWay() {
    finalize(honest)
    for account in UInt64(100)..<164 { add(256, of: AccountID(account)) }
    _ = send()
    add(4_000, of: hostile)
    #expect(send().map(\.count) == [1_024] && send().isEmpty)
    finalize(honest)
    #expect(send().map(\.count) == [256])
  }

  @Test func whileStopsAreQueuedAFewOrdersGetATrial() {
    tryOut = { _, _ in (1, 1_000) }
    finalize(honest)
    var activity = AccountActivity()
    activity.hasQueuedOrders = true
    pass(milliseconds: 1, activity)
    add(3, of: hostile)
    #expect([send(), send()] == [[0..<1], []])
  }

  @Test func aRefusedTrialEarnsARestAlthoughOthersAreLogged() {
    tryOut = { _, _ in (1, 1_000) }
    finalize(honest)
    add(300, of: hostile)
    add(1, of: honest)
    queues.noteRefusal(of: hostile)
    #expect(send() == [0..<1, 300..<301])
    finalize(honest)
    #expect(send().isEmpty)
    pass(milliseconds: 50)
    #expect(send() == [1..<2])
  }

  @Test func onlyTheDelayedCommandsOfAClosedSessionAreDropped() {
    finalize(honest)
    add(300, of: hostile)
    add(1, of: honest)
    queues.dropDelayed(of: SessionID(2), account: hostile, at: now)
    #expect(queues.commands == 301)
    for account in [hostile, honest] { queues.dropDelayed(of: SessionID(1), account: account, at: now) }
    #expect(send() == [300..<301] && queues.commands == 0)
  }

  @Test func anExpensiveAccountRestsAndIsThenTriedFirst() {
    tryOut = { _, _ in (1, 1_000) }
    finalize(honest)
    finalize(hostile, surplus: 1_000)
    add(3, of: hostile)
    add(3, of: honest)
    pass(milliseconds: 44)
    #expect(send() == [3..<6])
    pass(milliseconds: 1)
    #expect([send(), send()] == [[0..<1], []])
  }

  @Test(arguments: [(2_000, true, 2_000), (1_000, true, 50), (2_000, false, 100)])
  func aLargeEntryRestsForTheStopsThatItLeavesQueued(surplus: Int, isQueued: Bool, restMilliseconds: Int) {
    finalize(honest)
    var activity = AccountActivity()
    activity.note(hostile, surplus: surplus)
    activity.hasQueuedOrders = isQueued
    pass(milliseconds: 1, activity)
    add(1, of: hostile)
    pass(milliseconds: Int64(restMilliseconds) - 6)
    #expect(send().isEmpty)
    pass(milliseconds: 1)
    #expect(send() == [0..<1])
  }

  @Test func plainCommandsThatDelayFinalityEarnARestUntilTheyAreOverdue() {
    add(1, of: honest)
    _ = send()
    finalize(honest)
    add(20_000, of: hostile)
    _ = send()
    finalize(hostile, milliseconds: 6)
    pass(milliseconds: 14)
    #expect(send().isEmpty)
    pass(milliseconds: 1)
    #expect(send().map(\.count) == [256])
    finalize(honest, milliseconds: 6_000)
    #expect(send().map(\.count) == [AccountQueues.overdueShare])
  }

  /// The library has one timeout for a call, and sends more of it as answers come.
  @Test func aCallOfAMillionCommandsEndsInTimeBesideAnotherAccount() {
    add(1, of: honest)
    _ = send()
    finalize(honest)
    let end = now + .seconds(10)
    var unsent = 1_000_000
    while unsent + queues.commands > 0, now < end {
      let more = min(unsent, Limits.clientRequestsInFlightMax - queues.commands)
      add(more, of: hostile)
      unsent -= more
      _ = send()
      finalize(honest, milliseconds: 20)
    }
    #expect(unsent + queues.commands == 0)
  }

  @Test func aNewViewMayHaveMoreDistantMembers() {
    add(1, of: honest)
    _ = send()
    finalize(honest)
    window.note(view: 2)
    add(10_000, of: hostile)
    _ = send()
    finalize(honest, milliseconds: 40)
    #expect(send().map(\.count) == [2_560])
  }

  @Test func accountsTakeTurnsAtTheTrials() {
    for account in [hostile, honest] { add(1_000, of: account) }
    var left = 0
    tryOut = { _, _ in (exchange(&left, with: 0), 0) }
    let batches = (0..<3).flatMap { _ in
      left = 1
      return send()
    }
    #expect(batches == [0..<1, 1_000..<1_001, 1..<2])
  }

  @Test func distanceWidensAShareAndAStallLiftsIt() {
    finalize(honest)
    add(10_000, of: hostile)
    _ = send()
    finalize(honest, milliseconds: 40)
    #expect(send().map(\.count) == [2_560])
    pass(milliseconds: 2_000)
    #expect(send().last?.upperBound == 10_000)
  }

  @Test func refusedCommandsUseNoShare() {
    finalize(honest)
    add(1, of: honest)
    _ = send()
    add(1_000, of: hostile)
    _ = queues.take(room: 256, at: now, isOpen: { _ in true }, tryOut: tryOut)
    pass(milliseconds: 0)
    #expect(queues.offered == 256)
  }

  @Test func aClosedSessionLosesAllCommandsOnceOneIsOld() {
    add(5, of: hostile)
    pass(milliseconds: 10_001)
    add(5, of: hostile)
    isOpen = false
    #expect(send().isEmpty && queues.commands == 0)
  }
}
