import NIOCore
import NIOPosix
import RialtoClient
import Synchronization

/// A minimal fake node. It completes the handshake on loopback, and answers as a test's script says.
package final class ScriptedNode: Sendable {
  /// One connection, as a script sees it. Use it only on its event loop.
  package final class Connection {
    private let channel: any Channel
    /// What a script wants to remember.
    package var counter = 0
    package var held: [Request] = []

    fileprivate init(channel: any Channel) { self.channel = channel }

    package func send(_ message: Response) {
      var writer = ByteWriter()
      message.write(to: &writer)
      send(bytes: writer.bytes)
    }

    package func send(bytes: [UInt8]) { channel.writeAndFlush(ByteBuffer(bytes: bytes), promise: nil) }
    package func close() { channel.close(promise: nil) }

    /// Accepts every command of a frame, under the dot `1-request`, with the stamp `1,000 + request`.
    package func accept(_ submit: SubmitRequest) {
      let stamps = submit.engineCommands.indices.map { Stamp(1_000 + submit.firstRequest + UInt64($0)) }
      let dot = Dot(origin: OriginIndex(1), sequence: submit.firstRequest)
      send(.accepted([AcceptedRun(firstRequest: submit.firstRequest, firstDot: dot, stamps: stamps)]))
    }
  }

  package typealias Script = @Sendable (Request, Connection) -> Void

  /// What the connections have seen so far.
  fileprivate final class Record: Sendable {
    let requests = Mutex<[Request]>([])
    let closed = Atomic<Int>(0)
  }

  package static let clusterID = SHA256().hash(Array("scripted".utf8))
  package static let key = Ed25519(seed: Array(repeating: 9, count: 32))!
  package static let welcome = Welcome(nodeName: "scripted", origin: OriginIndex(1), stamp: Stamp(5))

  private let server: any Channel
  private let record: Record
  package let address: Address

  /// Every request, in order, except pings: the library sends those when it has had nothing else to say for long.
  package var asked: [Request] {
    record.requests.withLock { $0.filter { if case .ping = $0 { false } else { true } } }
  }
  package var connectionsClosed: Int { record.closed.load(ordering: .relaxed) }

  private init(server: any Channel, record: Record) {
    self.server = server
    self.record = record
    address = Address(host: "127.0.0.1", port: UInt16(server.localAddress!.port!))
  }

  /// - Parameters:
  ///   - admission: refuses the handshake.
  ///   - isSilent: takes connections and never says a word.
  ///   - isOld: clients take it for a node that announces no features.
  package static func start(
    admission: @escaping @Sendable (Hello) -> Refusal? = { _ in nil }, isSilent: Bool = false, isOld: Bool = false,
    clusterID: Hash256 = clusterID, script: @escaping Script = { _, _ in }
  ) async throws -> ScriptedNode {
    let record = Record()
    let server = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
      .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
      .childChannelInitializer { channel in
        channel.eventLoop.makeCompletedFuture {
          if isSilent { return }
          let nonce = isOld ? Array(repeating: 0x55, count: Hello.nonceByteCount) : Hello.newNonce()
          let handler = ScriptedNodeHandler(
            connection: Connection(channel: channel), record: record, nonce: nonce, clusterID: clusterID,
            admission: admission, script: script)
          try channel.pipeline.syncOperations.addHandler(handler)
        }
      }
      .bind(host: "127.0.0.1", port: 0).get()
    return ScriptedNode(server: server, record: record)
  }

  package func stop() async { try? await server.close() }
}

private final class ScriptedNodeHandler: ChannelInboundHandler {
  typealias InboundIn = ByteBuffer

  private let connection: ScriptedNode.Connection
  private let record: ScriptedNode.Record
  private let script: ScriptedNode.Script
  private var handshake: Handshake
  private var isReady = false
  private var splitter = FrameSplitter()

  init(
    connection: ScriptedNode.Connection, record: ScriptedNode.Record, nonce: [UInt8], clusterID: Hash256,
    admission: @escaping @Sendable (Hello) -> Refusal?, script: @escaping ScriptedNode.Script
  ) {
    self.connection = connection
    self.record = record
    self.script = script
    handshake = .responder(
      clusterID: clusterID, boot: 1, listenAddress: nil, welcome: ScriptedNode.welcome,
      nonce: nonce, signatures: ScriptedNode.key,
      admits: { _ in true }, admission: admission)
  }

  func channelActive(context: ChannelHandlerContext) { _ = handshake.start() }
  func channelInactive(context: ChannelHandlerContext) { record.closed.add(1, ordering: .relaxed) }
  func errorCaught(context: ChannelHandlerContext, error: any Error) { context.close(promise: nil) }

  func channelRead(context: ChannelHandlerContext, data: NIOAny) {
    splitter.append(unwrapInboundIn(data))
    while let frame = try? splitter.next() {
      if isReady {
        if frame.type == Features.frameType { continue }
        guard let request = try? Request.decode(frame) else {
          connection.send(.goodbye("what was that?"))
          connection.close()
          return
        }
        // The answers that follow belong to the lane of the requests that follow.
        if case .lane(let lane, _) = request { connection.send(.lane(lane)) }
        record.requests.withLock { $0.append(request) }
        script(request, connection)
        continue
      }
      for action in frame.body.withUnsafeReadableBytes({ handshake.receive(type: frame.type, body: $0) }) {
        switch action {
        case .send(let type, let body): connection.send(bytes: .frame(type: type, body: body))
        case .established:
          isReady = true
          splitter.bytesMax = PeerRole.client.frameBytesMax
        case .refuse(let refusal):
          connection.send(bytes: .frame(type: HandshakeFrame.refusal.rawValue, body: refusal.body))
          connection.close()
        case .fail: connection.close()
        }
      }
    }
  }
}
