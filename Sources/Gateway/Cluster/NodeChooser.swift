import Logging
import NIOCore
import RialtoClient

/// Chooses the one node that a gateway uses, for the market and for all accounts.
///
/// It keeps a node while orders become final there, and leaves it only for a better one. Then it closes the connections
/// that it has made, and their owners connect again. It never leaves the cluster of the first node that answered.
actor NodeChooser {
  /// A node that takes longer to connect or to answer counts as down.
  private static let timeoutMilliseconds: Int64 = 2_000
  /// How long a request of the market or of an account may take.
  private static let requestMilliseconds: Int64 = 10_000
  private static let reviewMilliseconds = 500

  private struct WeakClient {
    weak var client: RialtoClient?
  }

  private let nodes: [Address]
  private let credential: Credential?
  private let loop: any EventLoop
  private let logger: Logger
  /// Index of the chosen node.
  private var chosen = 0
  private var cluster: Hash256?
  /// Connections to the chosen node.
  private var clients: [WeakClient] = []
  /// Connections on which nodes are asked how they are, by index.
  private var probes: [Int: RialtoClient] = [:]
  /// Nodes of another cluster that the log has named already.
  private var foreignNodes: Set<Int> = []
  private var running: Task<Bool, Never>?
  private var watcher: Task<Void, Never>?
  private var isClosed = false

  init(_ configuration: GatewayConfiguration, loop: any EventLoop) {
    (nodes, credential, logger) = (configuration.nodes, configuration.credential, configuration.logger)
    self.loop = loop
  }

  func start() {
    guard nodes.count > 1 else { return }
    watcher = Task {
      while !isClosed {
        await review()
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
  func connect(
    account: AccountID, onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil
  ) async throws(ClientError) -> (client: RialtoClient, address: Address) {
    if cluster == nil { await review() }
    guard !isClosed else { throw .closed }
    let index = chosen
    let client = try await connect(index, account, group: loop, onUpdates: onUpdates)
    guard index == chosen else {
      await client.close()
      return try await connect(account: account, onUpdates: onUpdates)
    }
    clients.removeAll { $0.client?.isConnected != true }
    clients.append(WeakClient(client: client))
    return (client, nodes[index])
  }

  /// Why an order could not become final at the chosen node; nil if it could.
  func obstacle() async -> String? { await examine(chosen).obstacle }

  // MARK: Choosing

  /// Moves to a better node, if there is one. Calls that overlap share one review.
  /// - Parameter avoidsChosen: the chosen node has failed in a way that its status may not show.
  /// - Returns: false if there are several nodes and none answers.
  @discardableResult
  func review(avoidsChosen: Bool = false) async -> Bool {
    guard nodes.count > 1 else { return true }
    if let running {
      let answers = await running.value
      if !avoidsChosen { return answers }
    }
    let task = running ?? Task { await choose(avoidsChosen: avoidsChosen) }
    running = task
    return await task.value
  }

  /// Takes the first node at which orders become final, or else the first that answers reads. The chosen one is asked
  /// first, unless it is to be avoided.
  private func choose(avoidsChosen: Bool) async -> Bool {
    defer { running = nil }
    var (best, reason): (Int?, String?) = (nil, nil)
    for step in nodes.indices where !isClosed {
      let index = (chosen + step + (avoidsChosen ? 1 : 0)) % nodes.count
      let (serves, obstacle) = await examine(index)
      if index == chosen { reason = obstacle }
      if obstacle == nil || serves && best == nil { best = index }
      if obstacle == nil { break }
    }
    guard let best, !isClosed else { return false }
    if best != chosen { await move(to: best, reason: reason ?? "the connection failed") }
    return true
  }

  private func move(to index: Int, reason: String) async {
    logger.warning("the gateway moves from \(nodes[chosen]) to \(nodes[index]): \(reason)")
    let old = clients
    (chosen, clients) = (index, [])
    for client in old.compactMap(\.client) where !isClosed { await client.close() }
  }

  private func examine(_ index: Int) async -> (serves: Bool, obstacle: String?) {
    do throws(ClientError) {
      let probe = if let open = probes[index], open.isConnected { open } else { try await connect(index, AccountID(0)) }
      probes[index] = isClosed ? nil : probe
      let status = try await probe.status()
      return (status.serves, status.notReadyReason.map { "\(status.name): \($0)" })
    } catch {
      probes[index] = nil
      guard case .refused(let refusal) = error, refusal.code == .cluster else {
        // The other errors speak of orders whose fate is unknown, and a probe sends none.
        let cause = error.isConnectFailure ? ": \(error)" : ""
        return (false, "the node at \(nodes[index]) does not answer\(cause)")
      }
      let text = "the node at \(nodes[index]) belongs to another cluster, and is not used; correct --to"
      if foreignNodes.insert(index).inserted { logger.error("\(text)") }
      return (false, text)
    }
  }

  /// - Parameter group: nil for a probe, which may outlive the gateway's event loop.
  private func connect(
    _ index: Int, _ account: AccountID, group: (any EventLoop)? = nil,
    onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil
  ) async throws(ClientError) -> RialtoClient {
    let client = try await RialtoClient.connect(
      to: nodes[index], account: account, name: RialtoClient.reroutingName, clusterID: cluster, group: group,
      timeoutMilliseconds: Self.timeoutMilliseconds,
      requestTimeoutMilliseconds: group == nil ? Self.timeoutMilliseconds : Self.requestMilliseconds,
      credential: credential, onUpdates: onUpdates)
    cluster = cluster ?? client.clusterID
    // Another node may have answered first meanwhile.
    guard client.clusterID == cluster else { throw .refused(Refusal(.cluster, "the node belongs to another cluster")) }
    return client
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
