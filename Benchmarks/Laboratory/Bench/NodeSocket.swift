import Commands
import Glibc
import NIOCore
import OrderBook
import Primitives
import RialtoClient
import Wire

/// A connection to a node without the client library: one socket and the native protocol, for whoever measures.
struct NodeSocket {
  private static let readBytes = 1 << 18

  let descriptor: Int32
  private let address: Address
  private var splitter = FrameSplitter()
  private var tls: TLSSession?
  private var output: [UInt8] = []
  private var outputStart = 0
  /// Frames that are still to be encrypted.
  private var plain: [UInt8] = []
  private var chunk = [UInt8](repeating: 0, count: readBytes)

  var unsentBytes: Int { output.count - outputStart + plain.count }

  /// Connects and shakes hands. Blocks until told otherwise, and never longer than `patienceSeconds` at a time.
  init(_ address: Address, account: AccountID, name: String, patienceSeconds: Int) throws {
    self.address = address
    let place = try SocketAddress.makeAddressResolvingHost(address.host, port: Int(address.port))
    let family = place.protocol == .inet6 ? AF_INET6 : AF_INET
    descriptor = socket(family, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw Self.failure("no socket") }
    do {
      try connect(to: place, patienceSeconds: patienceSeconds)
      try shakeHands(address, account, name)
    } catch {
      close()
      throw error
    }
  }

  private func connect(to place: SocketAddress, patienceSeconds: Int) throws {
    let isConnected = place.withSockAddr { Glibc.connect(descriptor, $0, socklen_t($1)) == 0 }
    guard isConnected else { throw Self.failure(address.description) }
    var on: Int32 = 1
    setsockopt(descriptor, Int32(IPPROTO_TCP), TCP_NODELAY, &on, socklen_t(MemoryLayout<Int32>.size))
    var patience = timeval(tv_sec: patienceSeconds, tv_usec: 0)
    for option in [SO_RCVTIMEO, SO_SNDTIMEO] {
      setsockopt(descriptor, SOL_SOCKET, option, &patience, socklen_t(MemoryLayout<timeval>.size))
    }
  }

  private mutating func shakeHands(_ address: Address, _ account: AccountID, _ name: String) throws {
    var generator = SystemRandomNumberGenerator()
    let nonce = (0..<32).map { _ in UInt8.random(in: .min ... .max, using: &generator) }
    guard let signatures = Ed25519(seed: nonce) else { throw CommandError("no key could be made") }
    var handshake = Handshake.client(
      clusterID: nil, account: account.value, name: name, nonce: nonce, signatures: signatures)
    if let key = try ClientKey.given() {
      handshake.gate = key.credential
      handshake.binding = try beginTLS()
    }
    var actions = handshake.start()
    while true {
      for action in actions {
        switch action {
        case .send(let type, let body): put { $0.write([UInt8].frame(type: type, body: body)) }
        case .established:
          splitter.bytesMax = PeerRole.client.frameBytesMax
          return
        case .refuse(let refusal), .fail(let refusal): throw CommandError("\(address) refused: \(refusal)")
        }
      }
      try flush()
      actions = []
      while actions.isEmpty {
        if let frame = try splitter.next() {
          actions = frame.body.withUnsafeReadableBytes { handshake.receive(type: frame.type, body: $0) }
        } else if try !fill() {
          throw CommandError("\(address) does not answer")
        }
      }
    }
  }

  /// - Returns: the session's binding.
  private mutating func beginTLS() throws -> Hash256 {
    let session = try TLSSession(.dialling())
    tls = session
    _ = try session.receive(ByteBuffer())
    while true {
      output += session.takeOutput().readableBytesView
      try flush()
      if let binding = session.binding { return binding }
      guard try fill() else { throw CommandError("\(address) does not answer") }
    }
  }

  func stopBlocking() throws {
    guard fcntl(descriptor, F_SETFL, O_NONBLOCK) == 0 else { throw Self.failure("a socket that blocks") }
  }

  func close() { _ = Glibc.close(descriptor) }

  private static func failure(_ what: String) -> CommandError {
    CommandError("\(what): \(String(cString: strerror(errno)))")
  }

  // MARK: Out

  /// Puts frames behind what waits to be sent.
  mutating func put(_ write: (inout ByteWriter) -> Void) {
    var writer = ByteWriter()
    if tls == nil { swap(&writer.bytes, &output) } else { swap(&writer.bytes, &plain) }
    write(&writer)
    if tls == nil { swap(&writer.bytes, &output) } else { swap(&writer.bytes, &plain) }
  }

  /// Sends what waits, or as much of it as there is room for.
  mutating func flush() throws {
    if let tls, !plain.isEmpty {
      try tls.send(ByteBuffer(bytes: plain)).withUnsafeReadableBytes { output += $0 }
      plain.removeAll(keepingCapacity: true)
    }
    while outputStart < output.count {
      let count = output.withUnsafeBytes {
        send(descriptor, $0.baseAddress! + outputStart, $0.count - outputStart, Int32(MSG_NOSIGNAL))
      }
      if count < 0 {
        if errno == EINTR { continue }
        if errno == EAGAIN { return forgetSent() }
        throw Self.failure("the connection to \(address) is lost")
      }
      outputStart += count
    }
    output.removeAll(keepingCapacity: true)
    outputStart = 0
  }

  /// A node that is always behind would make this grow for as long as the load lasts.
  private mutating func forgetSent() {
    guard outputStart >= Self.readBytes else { return }
    output.removeFirst(outputStart)
    outputStart = 0
  }

  // MARK: In

  /// - Returns: false if nothing came: at once, or while it had patience.
  private mutating func fill() throws -> Bool {
    while true {
      let count = chunk.withUnsafeMutableBytes { recv(descriptor, $0.baseAddress, $0.count, 0) }
      if count > 0 {
        let bytes = ByteBuffer(bytes: chunk[..<count])
        splitter.append(try tls?.receive(bytes) ?? bytes)
        return true
      }
      if count < 0, errno == EINTR { continue }
      if count < 0, errno == EAGAIN { return false }
      throw count == 0
        ? CommandError("\(address) closed the connection") : Self.failure("the connection to \(address) is lost")
    }
  }

  /// What one read gives; that may be no whole message yet.
  mutating func receive() throws -> [NodeMessage] {
    var messages: [NodeMessage] = []
    guard try fill() else { return messages }
    while let frame = try splitter.next() { messages.append(try NodeMessage.decode(frame)) }
    return messages
  }
}
