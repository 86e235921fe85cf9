import Logging
import NIOCore
import RialtoClient
import Synchronization

/// Chooses the one node that a gateway uses, for the market and for all accounts.
///
/// It keeps a node while orders become final there, and leaves it only for a better one. Then it ends the connections
/// that it has made, and their owners connect again. It never leaves the cluster of the first node that answered.
///
/// A gateway inside a node has a **home**. It leaves that only while it is a member that cannot write, for one of the
/// writers that it names, and returns as soon as it can. At home nothing is polled: a refused or late command, or a
/// question about readiness, starts a review.
actor NodeChooser {
  /// How many writers a gateway asks in place of its home.
  static let writersMax = 3
  /// A node that takes longer to connect or to answer counts as down.
  private static let timeoutMilliseconds: Int64 = 2_000
  /// How long a request of the market or of an account may take.
  private static let requestMilliseconds: Int64 = 10_000
  private static let reviewMilliseconds = 500

  private struct Node: Hashable {
    let address: Address
    /// The key that it must prove; nil for a node that the configuration names.
    var key: PublicKey?
  }

  private struct Lease {
    weak var client: RialtoClient?
    let onLeave: (@Sendable () -> Void)?
  }

  private struct Examination {
    /// Nil if it does not answer.
    var status: NodeStatus?
    var obstacle: String?

    /// Whether entries still become final there, so that its streams can be handed over.
    var follows: Bool {
      obstacle == nil || status.map { $0.needsWriter && !$0.isSyncStalled } == true
    }
  }

  private let home: Node?
  /// The configured nodes; with a home, the writers that may stand in for it.
  private var nodes: [Node]
  /// The nodes of a local cluster come back on other ports.
  private let demo: (any DemoCluster)?
  private let credential: Credential?
  private let loop: any EventLoop
  private let logger: Logger
  private var chosen: Node
  private var cluster: Hash256?
  /// Connections to the chosen node.
  private var leases: [Lease] = []
  /// Connections on which nodes are asked how they are.
  private var probes: [Node: RialtoClient] = [:]
  /// The last complaint that the log has about each node that refuses.
  private var complaints: [Node: String] = [:]
  private let knownFault = Mutex<GatewayFault?>(nil)
  private var running: Task<Bool, Never>?
  private var watcher: Task<Void, Never>?
  private var isClosed = false

  init(_ configuration: GatewayConfiguration, loop: any EventLoop) {
    (credential, logger) = (configuration.credential, configuration.logger)
    let given = configuration.nodes.map { Node(address: $0) }
    (home, nodes) = configuration.isInNode ? (given[0], []) : (nil, given)
    chosen = given[0]
    demo = configuration.demo
    self.loop = loop
  }

  /// A restore counts until a node of the gateway's own cluster is ready, a refused credential until a node takes it.
  nonisolated var fault: GatewayFault? { knownFault.withLock { $0 } }

  private var hasChoice: Bool { home != nil || demo != nil || nodes.count > 1 }

  func start() {
    guard hasChoice else { return }
    watcher = Task {
      while !isClosed {
        if chosen != home { await review() }
        try? await Task.sleep(for: .milliseconds(Self.reviewMilliseconds))
      }
    }
  }

  func close() async {
    isClosed = true
    watcher?.cancel()
    for probe in probes.values { await probe.close() }
  }

  // MARK: The chosen node

  /// Connects to the chosen node. The connection is closed when another one is chosen.
  /// - Parameter onLeave: called instead if the node still follows the cluster; the owner must then close it.
  func connect(
    account: AccountID, onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil, onLeave: (@Sendable () -> Void)? = nil
  ) async throws(ClientError) -> (client: RialtoClient, address: Address) {
    if cluster == nil, home == nil { await review() }
    guard !isClosed else { throw .closed }
    let node = chosen
    let client = try await connect(node, account, group: loop, onUpdates: onUpdates)
    guard node == chosen else {
      await client.close()
      return try await connect(account: account, onUpdates: onUpdates, onLeave: onLeave)
    }
    leases.removeAll { $0.client?.isConnected != true }
    leases.append(Lease(client: client, onLeave: onLeave))
    return (client, node.address)
  }

  /// Why an order could not become final at the chosen node; nil if it could.
  func obstacle() async -> String? {
    let node = chosen
    guard let obstacle = await examine(node).obstacle else { return nil }
    if let fault { return fault.text }
    if home != nil { await review() }
    return chosen == node ? obstacle : await examine(chosen).obstacle
  }

  /// A connection to the gateway's own node, whichever is chosen.
  func homeClient() async -> RialtoClient? {
    if let home, !isClosed { try? await probe(home) } else { nil }
  }

  // MARK: Choosing

  /// Moves to a better node, if there is one. Calls that overlap share one review.
  /// - Parameter avoidsChosen: the chosen node has failed in a way that its status may not show.
  /// - Returns: false if there is a choice and no node answers.
  @discardableResult
  func review(avoidsChosen: Bool = false) async -> Bool {
    guard hasChoice else { return true }
    if let running {
      let answers = await running.value
      if !avoidsChosen { return answers }
    }
    let task = running ?? Task { await choose(avoidsChosen: avoidsChosen) }
    running = task
    return await task.value
  }

  /// Takes the first node at which orders become final, or else the first that answers reads. The home is asked first,
  /// then the chosen node, unless it is to be avoided.
  private func choose(avoidsChosen: Bool) async -> Bool {
    defer { running = nil }
    var examined: [Node: Examination] = [:]
    if let home {
      examined[home] = await examine(home)
      if let status = examined[home]?.status { nodes = writers(inPlaceOf: status) }
    } else if let demo {
      nodes = demo.nodes().filter { !$0.isPaused }.compactMap(\.address).map { Node(address: $0) }
    }
    let first = nodes.firstIndex(of: chosen).map { $0 + (avoidsChosen ? 1 : 0) } ?? 0
    var best: Node?
    for node in [home].compactMap(\.self) + nodes[first...] + nodes[..<first] where !isClosed {
      let found = if let known = examined[node] { known } else { await examine(node) }
      examined[node] = found
      if found.obstacle == nil || found.status?.serves == true && best == nil { best = node }
      if found.obstacle == nil { break }
    }
    guard let best, !isClosed else { return false }
    // An old node that was not asked may be well: if not, the hand-over times out.
    if best != chosen { await move(to: best, from: examined[chosen] ?? Examination()) }
    for node in probes.keys where node != home && !nodes.contains(node) {
      await probes.removeValue(forKey: node)?.close()
    }
    return true
  }

  /// The chosen one first; none if the home needs none.
  private func writers(inPlaceOf home: NodeStatus) -> [Node] {
    guard home.needsWriter else { return [] }
    // A node that has just started has no links yet.
    let peers = home.peers.filter { home.writerNames.contains($0.name) && ($0.connected || home.uptimeSeconds == 0) }
    let all = peers.compactMap { peer -> Node? in
      guard let address = Address(peer.address), let key = peer.publicKey.flatMap(PublicKey.init(hex:)) else {
        return nil
      }
      return Node(address: address, key: key)
    }
    return Array((all.filter { $0 == chosen } + all.filter { $0 != chosen }).prefix(Self.writersMax))
  }

  private func move(to node: Node, from old: Examination) async {
    if node == home {
      logger.notice("the gateway returns from \(chosen.address) to its own node")
    } else {
      let reason = old.obstacle ?? "the connection failed"
      logger.warning("the gateway moves from \(chosen.address) to \(node.address): \(reason)")
    }
    let ended = exchange(&leases, with: [])
    chosen = node
    for lease in ended where !isClosed {
      if old.follows, let onLeave = lease.onLeave { onLeave() } else { await lease.client?.close() }
    }
  }

  private func probe(_ node: Node) async throws(ClientError) -> RialtoClient {
    if let open = probes[node], open.isConnected { return open }
    let probe = try await connect(node, AccountID(0))
    probes[node] = isClosed ? nil : probe
    return probe
  }

  private func examine(_ node: Node) async -> Examination {
    do throws(ClientError) {
      let status = try await probe(node).briefStatus()
      if status.notReadyReason == nil { knownFault.withLock { $0 = nil } }
      return Examination(status: status, obstacle: status.notReadyReason.map { "\(status.name): \($0)" })
    } catch {
      probes[node] = nil
      guard case .refused(let refusal) = error, refusal.code == .cluster else {
        // The other errors speak of orders whose fate is unknown, and a probe sends none.
        let cause = error.isConnectFailure ? ": \(error)" : ""
        return Examination(obstacle: "the node at \(node.address) does not answer\(cause)")
      }
      return Examination(obstacle: complaint(about: node, refusal))
    }
  }

  /// - Returns: nil for a refusal that passes by itself.
  private func complaint(about node: Node, _ refusal: Refusal) -> String? {
    if home == nil, let fault = GatewayFault(refusal) { return fault.logLine(of: refusal, at: node.address) }
    guard refusal.code == .cluster else { return nil }
    let advice = home == nil ? "; correct --to" : ""
    return "the node at \(node.address) belongs to another cluster, and is not used" + advice
  }

  private func note(_ error: ClientError, of node: Node) {
    guard case .refused(let refusal) = error, let text = complaint(about: node, refusal) else { return }
    if complaints.updateValue(text, forKey: node) != text { logger.error("\(text)") }
    if home == nil, let fault = GatewayFault(refusal) { knownFault.withLock { if $0 != .restored { $0 = fault } } }
  }

  /// - Parameter group: nil for a probe, which may outlive the gateway's event loop.
  private func connect(
    _ node: Node, _ account: AccountID, group: (any EventLoop)? = nil,
    onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil
  ) async throws(ClientError) -> RialtoClient {
    do throws(ClientError) {
      let client = try await RialtoClient.connect(
        to: node.address, account: account, name: RialtoClient.reroutingName, clusterID: cluster, group: group,
        timeoutMilliseconds: Self.timeoutMilliseconds,
        requestTimeoutMilliseconds: group == nil ? Self.timeoutMilliseconds : Self.requestMilliseconds,
        credential: node.key.flatMap { credential?.expecting($0) } ?? credential, onUpdates: onUpdates)
      cluster = cluster ?? client.clusterID
      // Another node may have answered first meanwhile.
      guard client.clusterID == cluster else {
        throw ClientError.refused(Refusal(.cluster, "the node belongs to another cluster"))
      }
      complaints[node] = nil
      knownFault.withLock { if $0 == .credential { $0 = nil } }
      return client
    } catch {
      note(error, of: node)
      throw error
    }
  }
}

extension NodeStatus {
  /// Whether it is a sound member that takes no orders now: it has just started, was dropped, or its disk hangs.
  var needsWriter: Bool {
    self.origin != nil && serves && self.health != Self.diskFull && (!self.ready || !writes || isSyncStalled)
  }
}

extension ClientError {
  fileprivate var isConnectFailure: Bool {
    switch self {
    case .connectFailed, .connectTimedOut, .refused: true
    case .connectionLost, .goodbye, .closed, .timedOut, .requestRefused, .void, .protocolViolation, .tooManyWaiting,
      .cancelled:
      false
    }
  }
}
