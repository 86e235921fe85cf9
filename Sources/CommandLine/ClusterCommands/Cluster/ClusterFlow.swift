import CommandSupport
import Flow
import Foundation
import RialtoClient
import Synchronization
import TraderCommands
import Workloads

/// The order flow of `cluster run`. It runs in a task of its own, so that Ctrl-C stops it cleanly.
final class ClusterFlow: Sendable {
  struct Plan: Sendable {
    var source = FlowSource(ContiguousArray<FlowOperation>())
    /// Nil if there is no flow.
    var instrument: Instrument?
    var nodes: [String]
    var ratePerSecond: Int?
    /// Nil sends all operations.
    var length: Duration?
    var isPacedByHistory = false
    var isOrdered = false
  }

  struct End: Sendable {
    let report: FlowReport
    /// When all nodes had applied the last order; nil if a fault hides that.
    let settled: AwakeClock.Instant?
  }

  struct Order: Sendable {
    let dot: Dot
    let stamp: Stamp
    let account: AccountID
    let id: UInt64
  }

  private final class Orders: Sendable {
    let all = Mutex<[Order]>([])
  }

  private static let appliedMillisecondsMax: UInt64 = 15_000

  let plan: Plan
  let driver: FlowDriver
  let instrument: InstrumentRecord?
  private let nodes: WatchedNodes
  private let orders: Orders
  private let task = Mutex<Task<End, Never>?>(nil)
  private let isSending = Atomic(false)

  /// Connects, and defines the instrument.
  /// - Parameter hasFaults: the flow then records its orders, and takes the updates that the nodes count.
  init(_ plan: Plan, to nodes: WatchedNodes, hasFaults: Bool) async throws {
    let (cluster, orders) = (nodes.cluster, Orders())
    let clients = try await cluster.connectAll(account: ClusterRun.account)
    var record: InstrumentRecord?
    if let instrument = plan.instrument { record = try await Instruments.findOrDefine(instrument, at: clients) }
    for client in clients { await client.close() }
    var lanes: [FlowNode] = []
    let accounts = plan.source.accounts(besides: ClusterRun.account)
    for name in plan.nodes {
      let connect: @Sendable () async throws -> RialtoClient = { try await cluster.connect(name, account: accounts[0]) }
      lanes.append(FlowNode(name: name, client: try await connect(), reconnect: connect))
    }
    var settings = FlowDriver.Settings(instrument: record?.dot ?? Dot.none, account: ClusterRun.account)
    settings.accounts = accounts.count
    settings.ratePerSecond = plan.ratePerSecond
    settings.isPacedByHistory = plan.isPacedByHistory
    settings.isOrdered = plan.isOrdered
    settings.takesUpdates = hasFaults
    settings.onNotice = { Output.note($0) }
    settings.lookUpRejections = RejectionLookup.reasons
    if hasFaults {
      settings.onAccepted = { operation, entry in
        let account = operation.account ?? ClusterRun.account
        let placed = operation.placedOrders(at: entry.dot).map {
          Order(dot: $0.dot, stamp: entry.stamp, account: account, id: $0.id)
        }
        orders.all.withLock { $0 += placed }
      }
    }
    self.plan = plan
    self.nodes = nodes
    self.orders = orders
    instrument = record
    driver = FlowDriver(nodes: lanes, settings: settings)
  }

  var isRunning: Bool { isSending.load(ordering: .relaxed) }
  /// The orders that the nodes have acknowledged, in a run with faults.
  var acknowledged: [Order] { orders.all.withLock { $0 } }

  /// Starts the flow, unless it was started before.
  /// - Parameter isTimed: the flow stops after the plan's length.
  @discardableResult func start(isTimed: Bool = true) -> Task<End, Never> {
    if let started = task.withLock({ $0 }) { return started }
    isSending.store(true, ordering: .relaxed)
    let started = Task { await self.run(for: isTimed ? self.plan.length : nil) }
    task.withLock { $0 = started }
    return started
  }

  /// Waits for the end of the flow. A flow that was never started sends nothing.
  func end() async throws -> End {
    if task.withLock({ $0 }) == nil { driver.stop() }
    let running = start()
    let end = await withTaskCancellationHandler {
      await running.value
    } onCancel: {
      driver.stop()
      // The flow would wait for the answers of a paused node.
      for name in nodes.cluster.names { nodes.cluster.signal(name, SIGCONT) }
    }
    try Task.checkCancellation()
    return end
  }

  private func run(for length: Duration?) async -> End {
    let driver = self.driver
    let timer = Task {
      guard let length else { return }
      try await Task.sleep(for: length, clock: AwakeClock())
      driver.stop()
    }
    let report = await driver.run(plan.source)
    timer.cancel()
    isSending.store(false, ordering: .relaxed)
    guard nodes.isQuiet else { return End(report: report, settled: nil) }
    // Polling would slow the nodes down, since each status hashes the book.
    let level = ReadLevel.atLeast(driver.newestStamp, waitMilliseconds: Self.appliedMillisecondsMax)
    let stamps = try? await nodes.clients().mapAtOnce { try await $0.finalStamp(level: level) }
    return End(report: report, settled: stamps == nil ? nil : AwakeClock().now)
  }
}
