import CommandSupport
import Foundation
import RialtoClient
import ScenarioLanguage
import Synchronization
import Workloads

/// Connections to the nodes of a local cluster, one for each node and account. A lost connection is made again.
final class NodeConnections: Sendable {
  private let cluster: LocalCluster
  private let clients = Mutex<[String: [AccountID: RialtoClient]]>([:])

  init(_ cluster: LocalCluster) { self.cluster = cluster }

  func client(_ name: String, account: AccountID = ClusterRun.account) async throws -> RialtoClient {
    if let known = clients.withLock({ $0[name]?[account] }), known.isConnected { return known }
    let client = try await cluster.connect(name, account: account)
    clients.withLock { $0[name, default: [:]][account] = client }
    return client
  }

  func close(_ name: String) async {
    let closing = clients.withLock { $0.removeValue(forKey: name) } ?? [:]
    for client in closing.values { await client.close() }
  }
}

/// Reads the state of a cluster's nodes while faults stop, pause and restart some of them.
final class WatchedNodes: Sendable {
  /// The state of the nodes that have answered, and the counts of all processes so far.
  struct Reading: Sendable {
    let statuses: [NodeStatus]
    let counts: ScenarioResult.Counts

    var finalStamp: Stamp { Stamp(statuses.map(\.finalStamp).max() ?? 0) }

    func status(of name: String) -> NodeStatus? { statuses.first { $0.name == name } }
  }

  private static let finalMilliseconds: UInt64 = 500

  let cluster: LocalCluster
  let connections: NodeConnections
  private let absent = Mutex<Set<String>>([])
  /// By pid, since a node counts from the start of its process.
  private let counts = Mutex<[Int32: ScenarioResult.Counts]>([:])
  /// The faults after which the nodes have not agreed yet.
  let unsettled = Atomic(0)

  init(_ cluster: LocalCluster) { (self.cluster, connections) = (cluster, NodeConnections(cluster)) }

  /// The nodes that no fault keeps down or paused.
  var present: [String] {
    let names = absent.withLock { $0 }
    return cluster.names.filter { !names.contains($0) }
  }

  var isQuiet: Bool { unsettled.load(ordering: .relaxed) == 0 }

  /// The nodes run on this machine, so they take their timestamps from this clock.
  static var stampOfNow: Stamp { Stamp(milliseconds: UInt64(Date().timeIntervalSince1970 * 1_000)) }

  /// A status lists all members, so it costs more in a large cluster.
  var pollMilliseconds: Int { max(10, 3 * cluster.names.count) }

  /// Also ends the requests in flight, which a paused node would hold.
  func noteAbsent(_ name: String) async {
    absent.withLock { _ = $0.insert(name) }
    await connections.close(name)
  }

  func notePresent(_ name: String) { absent.withLock { _ = $0.remove(name) } }

  /// One for each node that is present.
  func clients() async throws -> [RialtoClient] {
    try await present.mapAtOnce { try await self.connections.client($0) }
  }

  func read() async -> Reading {
    let statuses: [NodeStatus?]? = try? await present.mapAtOnce { await self.status(of: $0) }
    var total = ScenarioResult.Counts()
    for process in counts.withLock({ $0 }).values {
      total.messages += process.messages
      total.bytes += process.bytes
      total.corrections += process.corrections
    }
    return Reading(statuses: statuses?.compactMap { $0 } ?? [], counts: total)
  }

  private func status(of name: String) async -> NodeStatus? {
    guard let pid = cluster.process(name)?.pid, let status = try? await connections.client(name).briefStatus() else {
      return nil
    }
    let found = ScenarioResult.Counts(
      messages: status.messagesSent, bytes: status.bytesSent, corrections: status.correctedAnswers)
    // Answers to concurrent requests may arrive in any order.
    counts.withLock { if ($0[pid]?.messages ?? 0) <= found.messages { $0[pid] = found } }
    return status
  }

  /// Waits until every node that is present accepts orders, and has finalised all entries up to a timestamp.
  /// - Returns: the state at that moment; nil if the task was cancelled before.
  func agreement(through stamp: Stamp, and isRepaired: @Sendable (Reading) -> Bool) async -> Reading? {
    let level = ReadLevel.atLeast(stamp, waitMilliseconds: Self.finalMilliseconds)
    var isFinal = false
    repeat {
      if !isFinal { isFinal = (try? await clients().mapAtOnce { try await $0.finalStamp(level: level) }) != nil }
      guard isFinal else { continue }
      let reading = await read()
      let statuses = reading.statuses
      let agree = statuses.allSatisfy { Self.takesOrders($0) && Stamp($0.finalStamp) >= stamp }
      if agree, statuses.count == present.count, Set(statuses.map(\.view)).count == 1, isRepaired(reading) {
        return reading
      }
    } while (try? await Task.sleep(for: .milliseconds(pollMilliseconds))) != nil
    return nil
  }

  private static func takesOrders(_ status: NodeStatus) -> Bool {
    status.ready && status.isWriter && !status.isWedged && status.health == "sound"
  }
}
