import NIOCore
import Primitives
import Replica
import Runtime

/// Turns and ticks: when the node does what.
extension NodeServer {
  private static let tickMilliseconds: Int64 = 5
  /// In a large cluster, where every node is one of many that tick.
  private static let patientTickMilliseconds: Int64 = 10
  /// While nothing goes on for which a few milliseconds matter: a cluster that rests leaves the machine alone.
  private static let easyTickMilliseconds: Int64 = 25
  /// A turn that takes longer is logged, at level info.
  static let longTurnMilliseconds: Int64 = 50

  // MARK: Turns

  /// Gives the replica one input; its effects are carried out at the end of the turn, of the next tick's if there is no
  /// hurry.
  func input(_ input: Input) {
    guard !phase.isStartingAnew, !phase.isDiskFull else { return }
    if runtime.input(input) { scheduleTurn() }
  }

  func scheduleTurn() {
    guard !ticks.isTurnScheduled else { return }
    ticks.isTurnScheduled = true
    // Runs when everything that is readable now has been read.
    loop.execute { [self] in turn() }
  }

  func turn() {
    ticks.isTurnScheduled = false
    guard !phase.hasStopped, !phase.hasFailed, !phase.isStartingAnew else { return }
    guard !phase.isDiskFull else {
      if returnIfUnlocked() { return }
      serveReads()
      serveInspections()
      return flushTouched()
    }
    let started = NIODeadline.now()
    expectAudit()
    takeSubmissions()
    runtime.endTurn()
    history.endTurn(final: replica.finalStamp, isWaiting: replica.isBusy)
    watchHealth()
    serveReads()
    serveInspections()
    let ended = NIODeadline.now()
    figures.commands.finalize(through: replica.finalStamp, now: ended)
    if ended - started > .milliseconds(Self.longTurnMilliseconds) {
      logger.info(
        "long turn",
        metadata: [
          "ms": "\((ended - started).nanoseconds / 1_000_000)", "commit_ms": "\(disk.commits.lastMicroseconds / 1000)",
        ])
    }
    flushTouched()
    tickSoonIfDue()
  }

  func submit(_ submission: Submission) { clients.orders.add(submission) }

  private func takeSubmissions() {
    for var submission in clients.orders.takeAll() {
      if clients.sessions[submission.session] == nil { submission.wantsReports = false }
      runtime.input(.submit(submission))
    }
  }

  /// What was said leaves now.
  func flushTouched() {
    // A flush may tell this node something, which makes it say more.
    let links = network.touchedLinks.count
    for index in 0..<links { network.touchedLinks[index].flush() }
    network.touchedLinks.removeFirst(links)
    let count = network.touched.count
    for index in 0..<count { network.touched[index].flush() }
    network.touched.removeFirst(count)
  }

  // MARK: Ticks

  func startTicking() { scheduleTick(milliseconds: 0) }

  private func scheduleTick(milliseconds: Int64) {
    // One that is due already cannot be cancelled any more, and may not go on beside the next one.
    ticks.number += 1
    ticks.next = loop.scheduleTask(in: .milliseconds(milliseconds)) { [self, number = ticks.number] in
      if number == ticks.number { tickAndGoOn() }
    }
  }

  private func tickAndGoOn() {
    ticks.isEasy = false
    tick()
    guard !phase.isStopping else { return }
    ticks.isEasy = isAtEase
    scheduleTick(
      milliseconds: ticks.isEasy
        ? Self.easyTickMilliseconds : replica.isPrompt ? Self.tickMilliseconds : Self.patientTickMilliseconds)
  }

  private func tick() {
    guard !phase.isStopping, !phase.isStartingAnew else { return }
    // Before the turn, which may sync for long: the loop has just read what there was.
    closeSilentConnections()
    guard !phase.isDiskFull else {
      tendTables()
      return turn()
    }
    if startsAnewIfDamaged() { return }
    watchFinality()
    watchClock()
    runtime.input(.tick)
    turn()
    if isRunning { runtime.keepSnapshots() }
    if isRunning { tendPresent() }
    tendTables()
    if isRunning { stepAsideIfJournalIsFull() }
    scrubLog()
    publishMarket()
    sendWaiting()
    flushTouched()
  }

  private var isAtEase: Bool {
    replica.isAtEase && !runtime.isKeepingSnapshot && clients.reads.isEmpty
  }

  /// Something may have begun that does not wait for an easy tick.
  private func tickSoonIfDue() {
    guard ticks.isEasy, !phase.isStopping, !isAtEase else { return }
    ticks.isEasy = false
    ticks.next?.cancel()
    scheduleTick(milliseconds: Self.tickMilliseconds)
  }
}
