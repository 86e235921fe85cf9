import Glibc
import Measuring
import NIOCore
import OrderBook
import Primitives
import RialtoClient
import Wire

/// A connection to a node that speaks the native protocol without the cost of the client library.
struct NodeSocket {
  private static let readBytes = 1 << 16
  /// A buffer of this size is on the stack. Most reads need no more.
  private static let shortReadBytes = 1 << 10

  let descriptor: Int32
  private let address: Address
  private var splitter = FrameSplitter()
  private var tls: TLSSession?
  private var output: [UInt8] = []
  private var outputStart = 0
  private var hadLongRead = false
  /// Frames that are still to be encrypted.
  private var plain: [UInt8] = []

  var unsentBytes: Int { output.count - outputStart + plain.count }

  /// Connects and completes the handshake, over TLS if there is a credential. The socket blocks until `stopBlocking`.
  init(_ address: Address, credential: Credential?, name: String, account: AccountID = PairedFlow.account) throws {
    self.address = address
    descriptor = try Sockets.connected(to: address.host, port: address.port)
    do {
      try shakeHands(credential, name, account)
    } catch {
      close()
      throw error
    }
  }

  private mutating func shakeHands(_ credential: Credential?, _ name: String, _ account: AccountID) throws {
    let nonce = Hello.newNonce()
    guard let signatures = Ed25519(seed: nonce) else { throw BenchError("cannot generate a key") }
    var handshake = Handshake.client(
      clusterID: nil, account: account.value, name: name, nonce: nonce, signatures: signatures)
    if let credential {
      handshake.gate = credential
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
        case .refuse(let refusal), .fail(let refusal): throw BenchError("\(address) refused: \(refusal)")
        }
      }
      try flush()
      actions = []
      while actions.isEmpty {
        if let frame = try splitter.next() {
          actions = frame.body.withUnsafeReadableBytes { handshake.receive(type: frame.type, body: $0) }
        } else if try !fill() {
          throw BenchError("\(address) does not answer")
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
      guard try fill() else { throw BenchError("\(address) does not answer") }
    }
  }

  func stopBlocking() throws {
    guard fcntl(descriptor, F_SETFL, O_NONBLOCK) == 0 else {
      throw BenchError.system("cannot make a socket non-blocking")
    }
  }

  func close() { _ = Glibc.close(descriptor) }

  // MARK: Out

  /// Queues frames for `flush`.
  mutating func put(_ write: (inout ByteWriter) -> Void) {
    var writer = ByteWriter()
    if tls == nil { swap(&writer.bytes, &output) } else { swap(&writer.bytes, &plain) }
    write(&writer)
    if tls == nil { swap(&writer.bytes, &output) } else { swap(&writer.bytes, &plain) }
  }

  /// Sends as much of the queue as the socket takes.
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
        throw BenchError.system("the connection to \(address) is lost")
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

  /// - Returns: false if the read would block or has timed out.
  private mutating func fill() throws -> Bool {
    while true {
      var bytes = ByteBuffer()
      let size = hadLongRead ? Self.readBytes : Self.shortReadBytes
      let (count, error) = withUnsafeTemporaryAllocation(byteCount: size, alignment: 1) { chunk in
        let result = (count: recv(descriptor, chunk.baseAddress, chunk.count, 0), error: errno)
        if result.count > 0 { bytes = ByteBuffer(bytes: UnsafeRawBufferPointer(rebasing: chunk[..<result.count])) }
        return result
      }
      errno = error
      if count > 0 {
        hadLongRead = count >= Self.shortReadBytes
        splitter.append(try tls?.receive(bytes) ?? bytes)
        return true
      }
      if count < 0, errno == EINTR { continue }
      if count < 0, errno == EAGAIN { return false }
      throw count == 0
        ? BenchError("\(address) closed the connection") : BenchError.system("the connection to \(address) is lost")
    }
  }

  /// Reads once and returns the complete messages, if any.
  mutating func receive() throws -> [Response] {
    var messages: [Response] = []
    guard try fill() else { return messages }
    while let frame = try splitter.next() { messages.append(try Response.decode(frame)) }
    return messages
  }
}
