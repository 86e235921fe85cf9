import Flow
import RialtoClient
import Synchronization

/// Sends an order flow to several nodes, and counts the outcomes.
///
/// It has one connection to each node, for all accounts of the flow. An ordered flow goes to the nodes in turn, one
/// block at a time: each block names the last timestamp of the one before, and so gets later ones. Otherwise the driver
/// distributes the operations round robin among all nodes that have spare capacity.
///
/// The driver retries an operation at the next node if a lost connection leaves the outcome unknown, or if a node
/// temporarily refuses the operation. The client order id makes the retry idempotent. The driver backs off from a node
/// that accepts nothing. The flow ends when no node has accepted anything for a while.
///
/// All its times are on the `AwakeClock`, so a flow continues at its rate after a pause of its process.
package final class FlowDriver: Sendable {
  package struct Settings: Sendable {
    package var instrument: Dot
    /// The account of operations that name none.
    var account: AccountID
    /// The number of the flow's accounts. Several need nodes that take blocks, and an admin's key in a secure cluster.
    package var accounts = 1
    /// Operations per second to all nodes together; nil sends as fast as answers come.
    package var ratePerSecond: Int?
    /// Sends no faster than the nodes write their tables. For a flow that has no rate.
    package var isPacedByHistory = false
    /// The cluster applies the operations in the flow's order.
    package var isOrdered = false
    /// Cancels and amends name the flow's orders by order id, since another order may have the same client order id.
    /// A block then ends before an operation that names one of its orders. Only for an ordered flow.
    package var namesOwnOrders = false
    /// Takes all updates of its orders, as a trader does, and not only the rejections. That costs the nodes throughput.
    package var takesUpdates = false
    /// A secure cluster then takes deposits of assets that it does not know.
    package var forcesDeposits = false
    /// When no node has taken anything for this long, the flow ends.
    var patience = Duration.seconds(10)
    /// Called for each acceptance, on the event loop; must not block.
    package var onAccepted: (@Sendable (FlowOperation, Acceptance) -> Void)?
    /// Gets a line for the user when a node stops taking orders, and when it resumes.
    package var onNotice: (@Sendable (String) -> Void)?
    /// Finds the reasons for which the book has rejected any of these final entries. Without it, a lost connection
    /// leaves the report incomplete.
    package var lookUpRejections: (@Sendable ([Acceptance], RialtoClient) async throws -> [RejectCause])?

    package init(instrument: Dot, account: AccountID) {
      self.instrument = instrument
      self.account = account
    }
  }

  static let clock = AwakeClock()
  private static let epoch = clock.now
  /// The time on `clock`, from an arbitrary start.
  static var microseconds: Int64 { epoch.duration(to: clock.now).microseconds }
  private static let watchMilliseconds = 100
  /// Clocks drift: the nodes' is asked for again after this long.
  private static let clockSecondsMax: Int64 = 60
  /// How long the end of a flow waits for accepted operations to become final.
  package static let finalMillisecondsMax: UInt64 = 5_000

  let settings: Settings
  let lanes: [FlowLane]
  private let queueLimit: Mutex<QueueLimit>
  let pacer: HistoryPacer?
  let signal = FlowSignal()
  let retries = Mutex<[FlowPending]>([])
  let order = Mutex(RowOrder())
  let ownOrders = Mutex(FlowOrders())
  let ledgerResults = Mutex(LedgerResults())
  /// An operation was sent again: a cancel may have overtaken its order.
  let hasRetried = Atomic(false)
  private let isStopped = Atomic(false)
  private let isFinished = Atomic(false)
  private let nodeClock = Mutex(NodeClock.machine)

  /// - Precondition: at least one node. All connections act for the same account of the flow.
  package init(nodes: [FlowNode], settings: Settings) {
    precondition(!nodes.isEmpty)
    self.settings = settings
    pacer = settings.isPacedByHistory ? HistoryPacer() : nil
    lanes = nodes.map { FlowLane($0) }
    queueLimit = Mutex(QueueLimit(nodes: nodes.count))
  }

  /// Sends nothing more; `run` returns when everything sent is answered. May be called from anywhere.
  package func stop() {
    isStopped.store(true, ordering: .releasing)
    signal.notify()
  }

  package func counts() -> [(name: String, counts: FlowCounts)] { lanes.map { (name: $0.name, counts: $0.counts) } }

  /// The timestamp of the newest entry that was accepted over the current connections.
  package var newestStamp: Stamp { lanes.map(\.newest).max() ?? .zero }

  /// Runs the flow to its end, or until `stop`.
  /// - Returns: the operations that the nodes took. `verdicts` adds the book's rejections.
  package func run(_ source: FlowSource) async -> FlowReport {
    await prepare()
    var source = source
    if !settings.isOrdered { source.findStrangers(besides: settings.account) }
    let watcher = Task { await watch() }
    let pacing = Task { await pacer?.watch(nodes: lanes.count) { self.lanes[$0].client } }
    let (start, first) = (Self.clock.now, Self.microseconds)
    let unsent = await sendAll(source, first)
    isFinished.store(true, ordering: .releasing)
    watcher.cancel()
    pacing.cancel()
    var report = report(since: start)
    report.unsent = unsent
    report.worstLag = pacer?.worst
    report.isRandom = source.isRandom
    report.accounts = settings.accounts
    report.isOrdered = settings.isOrdered
    if settings.isOrdered { report.orderDoubt = order.withLock { $0.doubt } }
    if let failure = ledgerResults.withLock({ $0.failure }) {
      let fate = failure.isUncertain ? "did not become final, and may still do so" : "was not accepted"
      report.lineNotes.append("\(failure.operation.line): the flow stopped here, because this row \(fate)")
      report.isCutShort = true
    }
    return report
  }

  /// The largest current lag of any node's history tables, in entries; nil if no node answers in time.
  package func historyBehind() async -> UInt64? {
    let asking = lanes.map { lane in Task { try await lane.client.briefStatus().auditLag } }
    let timer = Task {
      try await Task.sleep(for: .milliseconds(Self.finalMillisecondsMax))
      for task in asking { task.cancel() }
    }
    defer { timer.cancel() }
    var lags: [UInt64] = []
    for task in asking { if let lag = try? await task.value { lags.append(lag) } }
    return lags.max()
  }

  /// Waits until all accepted operations are final, adds their rejections, and closes the connections.
  package func verdicts(on report: FlowReport, waitMilliseconds: UInt64 = finalMillisecondsMax) async -> FlowReport {
    var (report, isConfirmed, wait) = (report, true, waitMilliseconds)
    if wait > 0 { isConfirmed = await areWithdrawalsConfirmed() }
    for lane in lanes where settings.isOrdered {
      for entry in lane.lastEntries where report.orderDoubt == nil {
        switch await isVoid(entry, waitMilliseconds: wait) {
        case true?:
          report.orderDoubt = "rows that \(lane.name) had accepted became void, and took effect later or never"
        case nil where wait > 0:
          report.orderDoubt = "no node could tell whether rows that \(lane.name) had accepted became void"
          wait = 0
        default: break
        }
      }
    }
    let isComplete = await withTaskGroup(of: Bool.self) { [wait] group in
      for lane in lanes { group.addTask { await self.finish(lane, waitMilliseconds: wait) } }
      return await group.reduce(true) { $0 && $1 }
    }
    report.hasVerdicts = isComplete && isConfirmed
    explainRejectedTransfers(in: &report)
    report.total.rejections = FlowRejections()
    report.total.finality = LatencyHistogram()
    for (index, node) in counts().enumerated() {
      report.nodes[index].counts.rejections = node.counts.rejections
      report.total.rejections.merge(node.counts.rejections)
      report.total.finality.merge(node.counts.finality)
    }
    return report
  }

  /// Asks all nodes at once, because the one that accepted the entry may be down, hung or cut off.
  /// - Returns: nil if the entry is neither final nor void at any of them in time.
  func isVoid(_ entry: Acceptance, waitMilliseconds: UInt64) async -> Bool? {
    await withTaskGroup(of: Bool?.self) { group in
      for lane in lanes {
        group.addTask {
          do {
            var client = lane.client
            if !client.isConnected, let connect = lane.reconnect { client = try await connect() }
            try await client.waitUntilFinal(entry, timeoutMilliseconds: waitMilliseconds)
            return false
          } catch {
            return error as? ClientError == .void(entry.dot) ? true : nil
          }
        }
      }
      defer { group.cancelAll() }
      for await answer in group where answer != nil { return answer }
      return nil
    }
  }

  /// - Returns: whether all outcomes of the lane are known.
  private func finish(_ lane: FlowLane, waitMilliseconds: UInt64) async -> Bool {
    guard let missing = await lane.finish(waitMilliseconds: waitMilliseconds) else { return false }
    if missing.isEmpty { return true }
    guard let lookUp = settings.lookUpRejections, waitMilliseconds > 0 else { return false }
    // A log loses only its tail, so the last entry of each origin stands for all.
    let newest = Dictionary(missing.map { ($0.dot.origin, $0) }) { $1 }.values
    for other in lanes {
      guard let client = try? await other.reconnect?() else { continue }
      var reasons: [RejectCause]?
      var isFinal = true
      for entry in newest where isFinal {
        isFinal = (try? await client.waitUntilFinal(entry, timeoutMilliseconds: waitMilliseconds)) != nil
      }
      if isFinal { reasons = try? await lookUp(missing, client) }
      await client.close()
      if let reasons { lane.add(rejections: reasons) }
      if reasons != nil || !isFinal { return isFinal }
    }
    return false
  }

  private func report(since start: AwakeClock.Instant) -> FlowReport {
    var total = FlowCounts()
    let nodes = counts()
    for node in nodes { total.merge(node.counts) }
    total.unknown += total.outstanding
    for pending in retries.withLock({ $0 }) {
      if let refusal = pending.refusal, !pending.isUncertain { total.refuse(refusal) } else { total.unknown += 1 }
    }
    var report = FlowReport(total: total, nodes: nodes, duration: start.duration(to: total.lastAccepted ?? start))
    for lane in lanes {
      if let backoff = lane.backoff { report.outages.append((lane.name, backoff.reason)) }
    }
    return report
  }

  var outstandingPerLaneMax: Int { max(1, queueLimit.withLock { $0.perNode }) }
  var mustStop: Bool { isStopped.load(ordering: .acquiring) }
  /// The current time by the clock from which the nodes assign timestamps to orders.
  var nowMilliseconds: UInt64 { nodeClock.withLock { $0.nowMilliseconds } }

  var isStuck: Bool {
    let limit = Self.clock.now - settings.patience
    return lanes.allSatisfy { $0.isGivenUp(failingSince: limit) }
  }

  /// The commands of a list go to one node in one frame. The last one's outcome is that of the operation.
  /// - Returns: nil if the operation is no list.
  func listCommands(_ pending: FlowPending) -> [EngineCommand]? {
    pending.operation.list(
      instrument: settings.instrument, account: settings.account, clientTimeMilliseconds: pending.clientTimeMilliseconds
    )?.commands
  }

  /// - Precondition: the operation is no list.
  func command(_ pending: FlowPending, targetStamp: Stamp) -> EngineCommand {
    pending.operation.command(
      instrument: settings.instrument, account: settings.account, targetStamp: targetStamp,
      clientTimeMilliseconds: pending.clientTimeMilliseconds)
  }

  // MARK: Nodes

  private func prepare() async {
    await askForTime()
    for lane in lanes { await lane.follow(lane.client, takesUpdates: settings.takesUpdates) }
  }

  private func askForTime() async {
    for lane in lanes where lane.backoff == nil {
      guard let clock = try? await lane.client.clock() else { continue }
      return nodeClock.withLock { $0 = clock }
    }
  }

  func react(to verdict: FlowLane.Verdict, on lane: FlowLane) {
    for reaction in verdict.reactions {
      switch reaction {
      case .pause(let pause):
        Task {
          try? await Task.sleep(for: pause)
          lane.resume()
          signal.notify()
        }
      case .ping: Task { await resumeOnceItAnswers(lane) }
      case .reconnect: Task { await reconnect(lane) }
      }
    }
  }

  private func resumeOnceItAnswers(_ lane: FlowLane) async {
    while !isFinished.load(ordering: .acquiring) {
      do throws(ClientError) { try await lane.client.ping() } catch { if error.isSilence { continue } }
      lane.resume()
      return signal.notify()
    }
  }

  private func reconnect(_ lane: FlowLane) async {
    guard let connect = lane.reconnect else { return }
    while !isFinished.load(ordering: .acquiring) {
      do {
        let client = try await connect()
        await lane.follow(client, takesUpdates: settings.takesUpdates)
        lane.resume(with: client)
        return signal.notify()
      } catch {
        let reason = (error as? ClientError)?.cause ?? ErrorText.words(error)
        try? await Task.sleep(for: lane.failedToConnect(reason))
      }
    }
  }

  /// Reports nodes that fail for longer than a moment, sizes the queues, and wakes the flow to act on both.
  private func watch() async {
    var reported: [String: String] = [:]
    var asked = Self.clock.now
    while (try? await Task.sleep(for: .milliseconds(Self.watchMilliseconds))) != nil {
      let now = Self.clock.now
      for lane in lanes {
        lane.confirmIfDue()
        if let backoff = lane.backoff {
          guard backoff.since + Backoff.reportedAfter <= now, reported[lane.name] == nil else { continue }
          reported[lane.name] = backoff.reason
          settings.onNotice?("\(lane.name) takes no orders: \(backoff.reason)")
        } else if reported[lane.name] != nil {
          reported[lane.name] = nil
          settings.onNotice?("\(lane.name) takes orders again")
        }
      }
      let accepted = lanes.reduce(0) { $0 + $1.accepted }
      queueLimit.withLock { $0.note(accepted: accepted, nowMicroseconds: Self.microseconds) }
      signal.notify()
      guard asked + .seconds(Self.clockSecondsMax) <= now else { continue }
      asked = now
      await askForTime()
    }
  }
}
