import NIOCore
import NIOPosix

extension RialtoClient {
  /// Connects to a node, and agrees with it on the protocol, the cluster and the account.
  /// - Parameters:
  ///   - account: the account for which all commands are submitted.
  ///   - name: the client's name in the node's logs, at most `Limits.nameBytesMax` bytes.
  ///   - clusterID: the only cluster to accept; nil accepts any cluster.
  ///   - group: the event loops to use; nil uses the process's shared group.
  ///   - timeoutMilliseconds: applies to the TCP connection, and again to the handshake. The system resolves host
  ///     names, which may take longer.
  ///   - requestTimeoutMilliseconds: the time after which an unanswered call fails.
  ///   - credential: for nodes that require authentication. Without a credential the node is not authenticated, but the
  ///     connection still uses TLS, unless it stays on this host.
  ///   - onUpdates: receives the updates instead of `updates`, one frame at a time, on the event loop; must not block.
  /// - Throws: `connectFailed`, `connectTimedOut`, `refused`, `connectionLost`, `protocolViolation`. A node older
  ///   than version 0.6.0 is `refused` with the code `version`.
  public static func connect(
    to address: Address, account: AccountID, name: String = "client", clusterID: Hash256? = nil,
    group: (any EventLoopGroup)? = nil, timeoutMilliseconds: Int64 = 5_000, requestTimeoutMilliseconds: Int64 = 10_000,
    credential: Credential? = nil, onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil
  ) async throws(ClientError) -> RialtoClient {
    let dialler = NodeDialler(
      account: account, name: name, clusterID: clusterID, group: group ?? MultiThreadedEventLoopGroup.singleton,
      timeouts: ClientTimeouts(
        connectMilliseconds: timeoutMilliseconds, requestMilliseconds: requestTimeoutMilliseconds),
      credential: credential)
    return try await dialler.connect(to: address, onUpdates: onUpdates)
  }

  /// Connects to one of several nodes of a cluster.
  ///
  /// It tries all addresses of all host names concurrently, and chooses the first node in the list at which orders can
  /// become final. If there is no such node, it chooses any node that answers. The other parameters are those of
  /// `connect(to:)`.
  ///
  /// ```swift
  /// let client = try await RialtoClient.connect(toAny: addresses, account: AccountID(7), reconnect: ReconnectPolicy())
  /// ```
  /// - Parameter reconnect: makes the client fail over to another node when its node fails. With nil, the client closes
  ///   when its connection ends. This call itself does not retry.
  /// - Throws: the errors of `connect(to:)` if no node answers; `refused` with `cluster` if nodes of two clusters
  ///   answer.
  /// - Precondition: at least one address is given.
  public static func connect(
    toAny addresses: [Address], account: AccountID, name: String = "client", clusterID: Hash256? = nil,
    group: (any EventLoopGroup)? = nil, timeoutMilliseconds: Int64 = 5_000, requestTimeoutMilliseconds: Int64 = 10_000,
    credential: Credential? = nil, reconnect: ReconnectPolicy? = nil,
    onUpdates: (@Sendable ([OrderUpdate]) -> Void)? = nil
  ) async throws(ClientError) -> RialtoClient {
    precondition(!addresses.isEmpty, "a client needs an address")
    var dialler = NodeDialler(
      account: account, name: name, clusterID: clusterID,
      group: (group ?? MultiThreadedEventLoopGroup.singleton).next(),
      timeouts: ClientTimeouts(
        connectMilliseconds: timeoutMilliseconds, requestMilliseconds: requestTimeoutMilliseconds),
      credential: credential)
    let updates = OwnUpdates(callback: onUpdates)
    let deliver: @Sendable ([OrderUpdate]) -> Void = { updates.deliver($0) }
    let found = try await NodeSearch.choose(among: addresses, statusMilliseconds: timeoutMilliseconds) {
      [dialler] address throws(ClientError) in
      try await dialler.connect(to: address, onUpdates: reconnect == nil ? onUpdates : deliver)
    }
    guard let reconnect else { return found }
    dialler.clusterID = found.clusterID
    let connection = MovingConnection(first: found, dialler, reconnect)
    let router = CallRouter(account, connection, updates)
    let nodes = KnownNodes(.any { addresses }, dialler) { dialler, address throws(ClientError) in
      try await dialler.connect(to: address, onUpdates: deliver)
    }
    let supervisor = ConnectionSupervisor(connection, nodes)
    Task { await supervisor.run() }
    return RialtoClient(.reconnecting(router), account: account, updates: updates)
  }
}
