import ClusterCommands
import CommandSupport
import Measuring
import RialtoClient
import Synchronization
import TraderCommands

/// The running nodes of an `Experiment`, and their state.
package final class BenchCluster: Sendable {
  package static let account = AccountID(1)
  /// How long a cluster may take to reach an expected state.
  package static let patienceSeconds = 60
  /// After this time no member counts as new, and all grant the join mutex again.
  package static let settleTime = Duration.milliseconds(2_500)

  package let nodes: LocalCluster
  /// The connections for statuses, which are made once.
  private let clients = Mutex<[String: RialtoClient]>([:])
  private let lag = Atomic<UInt64>(0)

  package init(_ nodes: LocalCluster) { self.nodes = nodes }

  package var names: [String] { nodes.names }
  /// The most entries that the tables of a node lacked, in all statuses so far.
  package var historyBehind: UInt64 { lag.load(ordering: .relaxed) }

  package func address(_ name: String) throws -> Address {
    guard let address = nodes.process(name).flatMap({ Address($0.address) }) else {
      throw CommandError("there is no node \(name)")
    }
    return address
  }

  // MARK: Asking

  /// Connects to one node for `request`.
  package func ask<Value>(_ name: String, _ request: (RialtoClient) async throws -> Value) async throws -> Value {
    let client = try await nodes.connect(name, account: Self.account)
    defer { Task { await client.close() } }
    return try await request(client)
  }

  /// Connects to all nodes for `request`, and waits for those that are not ready.
  package func askAll<Value>(_ request: ([RialtoClient]) async throws -> Value) async throws -> Value {
    let clients = try await nodes.connectAll(account: Self.account)
    let value = try await request(clients)
    for client in clients { await client.close() }
    return value
  }

  /// Asks these nodes, or all, concurrently. Leaves out those that do not answer.
  /// - Parameter isBrief: without the hash of the fills, for which a node reads its history tables.
  @discardableResult package func statuses(_ asked: [String]? = nil, isBrief: Bool = false) async throws -> [NodeStatus]
  {
    let found = try await answers(of: asked ?? names) { try await isBrief ? $0.briefStatus() : $0.status() }
    for status in found { lag.max(status.auditLag, ordering: .relaxed) }
    return found
  }

  /// Unlike a status, it does not disturb the latencies of a load.
  package func progress() async throws -> [NodeProgress] { try await answers(of: names) { try await $0.progress() } }

  /// The books of the nodes that answer, as deep as a node shows them.
  package func books(of symbol: Symbol, level: ReadLevel) async throws -> [BookAnswer] {
    try await answers(of: names) { try await $0.book(symbol: symbol, depth: .max, level: level) }
  }

  private func answers<Value: Sendable>(
    of names: [String], to query: @escaping @Sendable (RialtoClient) async throws -> Value
  ) async throws -> [Value] {
    for name in names where clients.withLock({ $0[name] })?.isConnected != true {
      let client = try? await nodes.connect(name, account: Self.account)
      clients.withLock { $0[name] = client }
      try Task.checkCancellation()
    }
    let found = await withTaskGroup(of: (String, Value?).self) { group in
      for name in names {
        guard let client = clients.withLock({ $0[name] }) else { continue }
        group.addTask { (name, try? await query(client)) }
      }
      return await group.reduce(into: [String: Value]()) { $0[$1.0] = $1.1 }
    }
    try Task.checkCancellation()
    return names.compactMap { found[$0] }
  }

  package func status(_ name: String) async throws -> NodeStatus? { try await statuses([name]).first }

  /// Whether each of these nodes, or of all, answers and passes a test. The test also gets the first one's status.
  package func all(
    _ asked: [String]? = nil, isBrief: Bool = false, _ test: (NodeStatus, _ first: NodeStatus) -> Bool
  ) async throws -> Bool {
    let found = try await statuses(asked, isBrief: isBrief)
    return found.count == (asked ?? names).count && found.allSatisfy { test($0, found[0]) }
  }

  /// Whether all nodes, and no others, are writers of one view, linked to each other, and take orders.
  package func areMembers() async throws -> Bool {
    try await all { status, first in
      status.view == first.view && status.origin != nil && status.ready && !status.isWedged
        && status.members.count == names.count && status.writers.count == names.count
        && status.peers.allSatisfy(\.connected)
    }
  }

  /// How many writers were dropped between two statuses, at the node that has counted most.
  package static func writersDropped(from before: [NodeStatus], to after: [NodeStatus]) -> UInt64? {
    after.compactMap { new -> UInt64? in
      guard let first = before.first(where: { $0.name == new.name })?.writersDropped else { return nil }
      return new.writersDropped - min(first, new.writersDropped)
    }.max()
  }

  // MARK: Waiting

  package func waitForMembers(everyMilliseconds: Int = 200) async throws {
    try await wait(for: "\(names.count) linked writers of one view", everyMilliseconds: everyMilliseconds, areMembers)
  }

  package func settle() async throws {
    try await waitForMembers()
    try await Task.sleep(for: Self.settleTime)
  }

  /// Waits until the process of a node has ended.
  package func waitForEnd(of name: String) async throws {
    try await wait(for: "the end of \(name)", everyMilliseconds: 2) { nodes.process(name)?.isRunning != true }
    await clients.withLock { $0.removeValue(forKey: name) }?.close()
  }

  /// Waits until all nodes hold the same book and all of it is final. The load must have stopped.
  /// - Returns: the failure, if that does not happen.
  package func disagreement(isSound: (NodeStatus) -> Bool = { $0.bookMismatches == 0 }) async throws -> [String] {
    do {
      try await wait(for: "the same book everywhere, all of it final") {
        try await all(isBrief: true) {
          $0.tentative == 0 && $0.vector == $1.vector && $0.bookHash == $1.bookHash && isSound($0)
        }
      }
      return []
    } catch let failure as BenchFailure {
      return [failure.description]
    }
  }

  // MARK: The market

  /// Defines the default instrument if necessary, and waits until all nodes know it.
  package func instrument() async throws -> InstrumentRecord {
    let standard = try Instruments.standard(parseSymbol(Instruments.defaultSymbol))
    return try await askAll { try await Instruments.findOrDefine(standard, at: $0) }
  }
}
