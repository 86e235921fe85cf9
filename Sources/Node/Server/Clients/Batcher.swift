import NIOCore
import Replica
import RialtoClient
import Runtime

/// Decides when the waiting commands enter a batch, how many do, and when the commit of that batch begins.
///
/// No other component asks `BatchPace`, which times the batches, or `OrderWindow`, which limits their size. Each wait
/// sets the turn that ends it.
final class Batcher: NodePart {
  /// With this many commands, the fixed cost of their batch no longer matters.
  private static let gatheredCommandsMax = 2_048
  /// How often the node checks whether an account's throttling has ended.
  private static let throttleCheck = TimeAmount.milliseconds(5)

  let driver: ReplicaDriver
  private let life: Lifecycle
  private let disk: NodeDisk
  private let outbox: Outbox
  private let orders: OrderIntake
  private let commands: CommandHandler
  private var pace: BatchPace
  private var window = OrderWindow()

  init(
    _ driver: ReplicaDriver, _ life: Lifecycle, _ disk: NodeDisk, _ outbox: Outbox, _ orders: OrderIntake,
    _ commands: CommandHandler
  ) {
    (self.driver, self.life, self.disk, self.outbox) = (driver, life, disk, outbox)
    (self.orders, self.commands) = (orders, commands)
    pace = BatchPace(gathering: .microseconds(Int64(driver.configuration.gatherMicroseconds)))
  }

  private var runtime: Runtime<NodeHost> { driver.runtime }
  private var isBatchFull: Bool { orders.offered >= Self.gatheredCommandsMax }

  // MARK: Turns

  /// Schedules a turn for a request that has been served, unless it has only added orders that wait for more.
  func scheduleTurn(after request: Request, waitingBefore: Int) {
    if case .submit(let submit) = request, orders.waitingCommands == waitingBefore + submit.engineCommands.count,
      gathersOrders()
    {
      return
    }
    driver.scheduleTurn()
  }

  /// Gives the replica the batch that is due, if any, and ends the runtime's turn.
  func step(now: NIODeadline) {
    let before = replica.round
    window.note(view: replica.viewValue.number)
    note(before, replica.takeActivity(), at: now)
    if before.final >= before.newest { outbox.release() }
    let commit = disk.journal.number
    commands.submit(replica.isReady ? takeDueBatch() : commands.takeRefused(now: now), now: now)
    runtime.endTurn(mayWrite: !awaitsRound())
    let (round, ended) = (replica.round, NIODeadline.now())
    if disk.journal.number != commit { pace.noteCommit(inTurnOf: ended - now) }
    note(round, replica.takeActivity(), at: ended)
    // The step may have ended the wait of orders.
    if orders.waitingCommands > 0, runtime.isDiskIdle, !gathersOrders() {
      if replica.mayTry, !life.isAboutToStop {
        driver.scheduleTurn()
      } else {
        _ = driver.waits(until: .now() + ReplicaDriver.backlogPause)
      }
    }
    if round.final >= round.newest || !driver.waits(until: roundEnd(at: ended)) { outbox.release() }
  }

  func note(catchUpGathering time: TimeAmount) { pace.catchUpGathering = time }

  func note(_ round: RoundState, _ activity: AccountActivity, at now: NIODeadline) {
    pace.note(round, at: now)
    window.note(round, at: now)
    let fastest = UInt64((window.fastest ?? .zero).nanoseconds / 1_000)
    let conditions = FairQueue.Conditions(fastestMicroseconds: fastest, isStalled: window.isStalled(at: now))
    orders.note(round, activity, conditions, at: now)
  }

  // MARK: Waiting

  /// Whether the waiting commands wait longer: for more of them, for room in the window, or for a throttling to end.
  func gathersOrders() -> Bool {
    guard orders.waitingCommands > 0, !orders.isHolding else { return false }
    let now = NIODeadline.now()
    guard orders.offered > 0 else { return driver.waits(until: now + Self.throttleCheck) }
    pace.noteArrival(at: orders.lastArrival)
    let end = window.hold(orders.offered, at: now) ?? (isBatchFull ? nil : pace.holdOrders(replica.round, at: now))
    return driver.waits(until: end)
  }

  /// Whether the next commit waits for the batches of the other writers.
  func awaitsRound() -> Bool { replica.round.awaitsWriters && driver.waits(until: roundEnd(at: .now())) }

  private func roundEnd(at now: NIODeadline) -> NIODeadline? { isBatchFull ? nil : pace.roundEnd(at: now) }

  // MARK: Taking

  private func takeDueBatch() -> [Submission] {
    commands.refuseOverdue()
    // A second batch could not leave before the commit that is in flight, or that has waited for its round.
    if gathersOrders() || (runtime.isCommitting || runtime.isWriteHeld) && !life.isAboutToStop { return [] }
    return takeBatch(at: .now()) { replica.dryRun($0, room: $1) }
  }

  /// Takes the submissions that fit the window and the accounts' quanta. Before a stop, only the quanta count.
  func takeBatch(at now: NIODeadline, dryRun: FairQueue.DryRun) -> [Submission] {
    orders.resume(at: now)
    let (offered, isFull) = (orders.offered, isBatchFull)
    guard offered > 0 else { return [] }
    let room = life.isAboutToStop ? offered : window.room(for: offered, at: now)
    let batch = orders.takeBatch(room: room, at: now, dryRun: dryRun)
    if !batch.isEmpty { pace.noteBatch(requests: batch.count, isFull: isFull, at: now) }
    window.noteTaken(batch.reduce(0) { $0 + $1.commands.count })
    return batch
  }

  /// Takes the submissions of these accounts that might miss the next batch. Nil stands for all accounts.
  func takeDelayed(of accounts: [AccountID?]) -> [Submission] {
    // A held command does not name its key, and its client may have gone.
    if orders.isHolding { return orders.takeUnheld(now: .now(), mayHold: nil) }
    return orders.take(of: accounts, mayAllWait: window.isLimiting(at: .now()))
  }

  /// Keeps the commands of removed keys out of the book, if they wait or become void.
  func withdraw(revoked accounts: [AccountID?]) {
    guard !accounts.isEmpty else { return }
    driver.input(.keysRemoved(accounts))
    for held in takeDelayed(of: accounts) {
      commands.refused(held.session, firstRequest: held.firstRequest, count: held.commands.count, .notReady)
    }
  }
}
