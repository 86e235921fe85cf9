import NIOCore
import NIOPosix

/// One lane of a connection after its handshake.
final class NodeLink: Sendable {
  let address: Address
  let welcome: Welcome
  let nodeKey: PublicKey
  let clusterID: Hash256
  /// The client has logged in with a credential.
  let hasKey: Bool
  let channel: any Channel
  let outbox: Outbox
  let ended: EventLoopFuture<Void>
  private let handler: NIOLoopBound<ClientHandler>
  private let lane: UInt64

  fileprivate init(
    address: Address, welcome: Welcome, nodeKey: PublicKey, clusterID: Hash256, hasKey: Bool, channel: any Channel,
    outbox: Outbox, ended: EventLoopFuture<Void>, handler: NIOLoopBound<ClientHandler>, lane: UInt64 = 0
  ) {
    (self.address, self.welcome, self.nodeKey, self.clusterID) = (address, welcome, nodeKey, clusterID)
    (self.channel, self.outbox, self.ended) = (channel, outbox, ended)
    (self.hasKey, self.handler, self.lane) = (hasKey, handler, lane)
  }

  // MARK: On the event loop

  var reportedPosition: FeedPosition? { handler.value.allLanes?.reportedPosition }
  var hasCalls: Bool { handler.value.allLanes?.hasCalls(lane) ?? false }

  /// Ends the lane, and fails the calls that wait for it. Lane 0 ends the connection.
  func end(_ error: ClientError) { handler.value.end(lane: lane, error) }

  func writeNow() { handler.value.flush() }

  /// - Parameter endsLater: the lane does not end with the connection, so the caller MUST end it.
  /// - Returns: nil if the connection has ended.
  func openLane(
    for account: AccountID, endsLater: Bool = false, onUpdates: @escaping @Sendable ([OrderUpdate]) -> Void
  ) -> RialtoClient? {
    guard let opened = handler.value.openLane(for: account, endsLater: endsLater, onUpdates: onUpdates) else {
      return nil
    }
    let link = NodeLink(
      address: address, welcome: welcome, nodeKey: nodeKey, clusterID: clusterID, hasKey: hasKey,
      channel: channel, outbox: opened.outbox, ended: opened.ended, handler: handler, lane: opened.id)
    return RialtoClient(.direct(link), account: account, updates: OwnUpdates(callback: onUpdates))
  }
}

/// Opens the connections of one account.
struct NodeDialler: Sendable {
  /// A connection before its handshake.
  private struct Opened: Sendable {
    let channel: any Channel
    let handler: NIOLoopBound<ClientHandler>
    let outbox: Outbox
    let established: EventLoopFuture<Handshake.Established>
  }

  var account: AccountID
  let name: String
  /// Nil takes any cluster.
  var clusterID: Hash256?
  let group: any EventLoopGroup
  let timeouts: ClientTimeouts
  var credential: Credential?
  /// The client names them besides `Features.client`.
  var features: Features = []

  /// - Returns: a client that ends with its connection.
  func connect(
    to address: Address, onUpdates: (@Sendable ([OrderUpdate]) -> Void)?
  ) async throws(ClientError) -> RialtoClient {
    precondition(timeouts.connectMilliseconds > 0 && timeouts.requestMilliseconds > 0)
    let isHere = address.host == "localhost" || IPAddress(address.host)?.isLoopback == true
    let updates = OwnUpdates(callback: onUpdates)
    let opened = try await open(address, overTLS: credential != nil || !isHere, updates)
    let established: Handshake.Established
    do {
      established = try await opened.established.get()
    } catch {
      if clusterID == nil, credential?.cluster != nil, case .refused(let refusal)? = error as? ClientError,
        refusal.code == .cluster, !refusal.text.contains(Refusal.restoreWords)
      {
        throw .refused(Credential.otherCluster)
      }
      throw error as? ClientError ?? .connectionLost(reason: ErrorText.words(error))
    }
    guard let welcome = established.welcome, let key = established.publicKey else {
      throw .protocolViolation("no welcome")
    }
    let link = NodeLink(
      address: address, welcome: welcome, nodeKey: key, clusterID: established.clusterID, hasKey: credential != nil,
      channel: opened.channel, outbox: opened.outbox, ended: opened.channel.closeFuture, handler: opened.handler)
    return RialtoClient(.direct(link), account: account, updates: updates)
  }

  private func open(_ address: Address, overTLS: Bool, _ updates: OwnUpdates) async throws(ClientError) -> Opened {
    let bootstrap = ClientBootstrap(group: group)
      .connectTimeout(.milliseconds(timeouts.connectMilliseconds))
      .channelOption(.tcpOption(.tcp_nodelay), value: 1)
      .channelOption(
        .recvAllocator, value: AdaptiveRecvByteBufferAllocator(minimum: 4_096, initial: 4_096, maximum: 256 * 1024)
      )
      // A read may bring thousands of events, and a gateway's customers wait meanwhile.
      .channelOption(.maxMessagesPerRead, value: 1)
      .channelOption(.writeBufferWaterMark, value: .init(low: 256 * 1024, high: 1024 * 1024))
    do {
      return try await bootstrap.connect(host: address.host, port: Int(address.port)) { channel in
        channel.eventLoop.makeCompletedFuture {
          if overTLS { try channel.pipeline.syncOperations.addHandler(TLSHandler(try .dialling())) }
          let handshake = try handshake()
          let established = channel.eventLoop.makePromise(of: Handshake.Established.self)
          let handler = ClientHandler(
            handshake: handshake, address: address, timeouts: timeouts, established: established,
            onUpdates: { updates.deliver($0) }, onEnd: { updates.finish() })
          let bound = NIOLoopBound(handler, eventLoop: channel.eventLoop)
          let outbox = handler.makeOutbox(ofLane: 0, on: channel.eventLoop)
          handler.outbox = outbox
          handler.awaitsTLS = overTLS
          try channel.pipeline.syncOperations.addHandler(handler)
          return Opened(channel: channel, handler: bound, outbox: outbox, established: established.futureResult)
        }
      }
    } catch ChannelError.connectTimeout {
      throw .connectTimedOut(address, milliseconds: timeouts.connectMilliseconds)
    } catch {
      throw .connectFailed(address, reason: ErrorText.words(error))
    }
  }

  private func handshake() throws -> Handshake {
    let seed = (0..<32).map { _ in UInt8.random(in: 0...255) }
    // The key signs nothing here; the library needs one to check the node's signature with.
    guard let signatures = Ed25519(seed: seed) else { throw ClientError.protocolViolation("cannot generate a key") }
    var handshake = Handshake.client(
      clusterID: clusterID ?? credential?.cluster, account: account.value, name: name, nonce: Hello.newNonce(),
      signatures: signatures)
    handshake.gate = credential?.forOneHandshake
    handshake.extraFeatures = features
    return handshake
  }
}
