import NIOCore
import NIOPosix
import Primitives
import RialtoClient
import Synchronization
import Transport
import Wire

/// Listens on the port of a node that has no cluster yet.
///
/// Its handshake uses the cluster id zero. It sends its `Candidate` to other empty nodes that prove that they have the
/// cluster secret. It refuses all other connections, and tells them what the node is waiting for.
final class FoundingListener: ConnectionOwner, HandshakeGate, @unchecked Sendable {
  /// Under this client name a node asks its peers. Other clients would take this node for a member.
  static let clientName = "node looking for its cluster"
  private static let connectionsMax = 256
  private static let connectionSecondsMax: Int64 = 10
  /// A node that has not dialled for this long has stopped doing so.
  private static let callerTime = Duration.seconds(10)

  struct State: Sendable {
    var secret: ClusterSecret
    /// A signed `Candidate`, as it is on disk.
    var answer: [UInt8]
    var reason: String
  }

  let state: Mutex<State>
  private let calls = Mutex<[Address: ContinuousClock.Instant]>([:])
  private let key: Ed25519
  private let name: String
  private let boot = UInt64.random(in: 1 ... .max)
  /// On the event loop only.
  private var connectionCount = 0

  init(name: String, key: Ed25519, _ state: State) {
    self.name = name
    self.key = key
    self.state = Mutex(state)
  }

  /// The nodes of a cluster that keep dialling this one.
  var callers: [Address] {
    calls.withLock { calls in
      calls = calls.filter { .now < $0.value + Self.callerTime }
      return Array(calls.keys)
    }
  }

  /// - Parameter group: has one thread. Its shutdown closes all sockets.
  func listen(on address: Address, group: MultiThreadedEventLoopGroup) async throws(StartError) -> Listeners {
    do {
      return try await Listeners.open(on: address, group: group, onFailure: { _ in }, { try self.accept($0) })
    } catch {
      throw StartError("cannot listen on \(address): \(Sockets.reason(error)). Try another --listen")
    }
  }

  private func accept(_ channel: any Channel) throws {
    guard connectionCount < Self.connectionsMax else { return channel.close(promise: nil) }
    let connection = Connection(dialedAddress: nil, owner: self) { [self] _ in
      var handshake = Handshake.responder(
        clusterID: .zero, boot: boot, listenAddress: nil, welcome: Welcome(nodeName: name, origin: nil, stamp: .zero),
        nonce: Hello.newNonce(), signatures: key, admits: { _ in true })
      handshake.otherClusterRefusal = notReady(showsAddresses: false)
      return handshake
    }
    connection.gate = self
    connection.awaitsTLS = true
    try channel.pipeline.syncOperations.addHandler(TLSHandler(try TLSContext.listening()))
    try channel.pipeline.syncOperations.addHandler(connection)
    connectionCount += 1
    let timeout = channel.eventLoop.scheduleTask(in: .seconds(Self.connectionSecondsMax)) {
      channel.close(promise: nil)
    }
    channel.closeFuture.whenComplete { [self] _ in
      timeout.cancel()
      connectionCount -= 1
    }
  }

  private func notReady(showsAddresses: Bool) -> Refusal {
    let reason = state.withLock { $0.reason }
    return Refusal(.notReady, "\(name) has no cluster yet: " + (showsAddresses ? reason : reason.withoutAddresses))
  }

  // MARK: Handshakes

  func evidence(for peer: Hello, binding: Hash256) -> [UInt8] { [] }

  func examine(_ peer: Hello, _ evidence: [UInt8], binding: Hash256?) throws(Refusal) -> [UInt8] {
    guard let binding, case .account(ClusterSecret.keyName, let code)? = try? ClientEvidence(bytes: evidence) else {
      throw notReady(showsAddresses: false)
    }
    let secret = state.withLock { $0.secret }.secret(behind: code, binding: binding)
    guard case .client(_, Self.clientName) = peer.sender else { throw notReady(showsAddresses: secret != nil) }
    guard let secret else { throw Denial.wrongSecret.refusal }
    return ClientEvidence.code(of: .member, secret, binding).bytes
  }

  func confirm(_ reply: [UInt8], of peer: Hello, binding: Hash256?) throws(Refusal) {}

  // MARK: Connections

  func connection(_ connection: Connection, received frame: Frame) {
    guard case .query(let number, .candidate)? = try? Request.decode(frame) else { return }
    let answer = Response.answer(request: number, .record(state.withLock { $0.answer }))
    connection.write { answer.write(to: &$0) }
    connection.close(reason: "answered")
  }

  func connection(_ connection: Connection, failed error: FrameError) { connection.abort(reason: "\(error)") }

  func connectionClosed(_ connection: Connection, reason: String) {
    guard let caller = connection.foreignCaller else { return }
    calls.withLock { if $0[caller] != nil || $0.count < Limits.membersMax { $0[caller] = .now } }
  }

  func connectionEstablished(_ connection: Connection, _ established: Handshake.Established) {}
  func connection(_ connection: Connection, isWritable: Bool) {}
}
