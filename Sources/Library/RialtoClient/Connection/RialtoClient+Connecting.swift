import NIOCore
import NIOPosix

extension RialtoClient {
  /// Connects, and agrees with the node on protocol, cluster and account.
  /// - Parameters:
  ///   - account: in whose name everything is submitted.
  ///   - name: for the node's logs, at most `Limits.nameBytesMax` bytes.
  ///   - clusterID: the only cluster to take; nil takes any.
  ///   - group: event loops; nil uses the process's own.
  ///   - timeoutMilliseconds: for the TCP connection, and again for the handshake. Looking up a host name is the
  ///     system's affair and may take longer.
  ///   - requestTimeoutMilliseconds: after which a call that was not answered fails.
  ///   - credential: for nodes that ask for one. Without it, the connection speaks TLS unless it stays on this host
  ///     or the node is too old for it, and nothing proves who the node is.
  ///   - onUpdates: takes the updates instead of `updates`, on the event loop, frame by frame; must not block.
  /// - Throws: `connectFailed`, `connectTimedOut`, `refused`, `connectionLost`, `protocolViolation`.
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
  /// It tries every address of every name at once, and takes the first node of the list at which orders become final.
  /// If there is none, it takes one that answers. The other parameters are those of `connect(to:)`.
  ///
  /// ```swift
  /// let client = try await RialtoClient.connect(toAny: addresses, account: AccountID(7), reconnect: ReconnectPolicy())
  /// ```
  /// - Parameter reconnect: makes the client move to another node when its own fails. With nil it ends with its
  ///   connection. This call itself tries only once.
  /// - Throws: as `connect(to:)`, if no node answers; `refused` with `cluster` if nodes of two clusters do.
  /// - Precondition: there is an address.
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
    let take: @Sendable ([OrderUpdate]) -> Void = { updates.take($0) }
    let found = try await NodeSearch.choose(among: addresses, statusMilliseconds: timeoutMilliseconds) {
      [dialler] address throws(ClientError) in
      try await dialler.connect(to: address, onUpdates: reconnect == nil ? onUpdates : take)
    }
    guard let reconnect else { return found }
    dialler.clusterID = found.clusterID
    let connection = MovingConnection(first: found, dialler, reconnect)
    let router = CallRouter(account, connection, updates)
    let nodes = KnownNodes(.any { addresses }, dialler) { dialler, address throws(ClientError) in
      let client = try await dialler.connect(to: address, onUpdates: take)
      guard client.keepsMoney || !router.latestLink.features.contains(.money) else {
        throw .refused(Refusal(.version, "the node at \(address) keeps no money; upgrade it"))
      }
      return client
    }
    let supervisor = ConnectionSupervisor(connection, nodes)
    Task { await supervisor.run() }
    return RialtoClient(.reconnecting(router), account: account, updates: updates)
  }
}
