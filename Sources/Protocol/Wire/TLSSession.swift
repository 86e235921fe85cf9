internal import CTLS
import NIOCore
import Primitives

/// Why TLS cannot be set up, or why a session has ended.
package struct TLSError: Error, Hashable, CustomStringConvertible {
  package let description: String

  /// The other side has answered in another protocol.
  package static let notSpoken = TLSError(description: "the other side does not speak TLS")

  fileprivate static func last() -> TLSError { TLSError(description: "TLS: " + String(cString: rialto_tls_reason())) }
}

/// The TLS settings that all sessions of one side (client or server) share. It is thread-safe.
package final class TLSContext: @unchecked Sendable {
  fileprivate let pointer: OpaquePointer
  let isServer: Bool

  private init(_ pointer: OpaquePointer?, isServer: Bool) throws(TLSError) {
    guard let pointer else { throw .last() }
    self.pointer = pointer
    self.isServer = isServer
  }

  deinit { rialto_tls_context_free(pointer) }

  /// When its certificate and its issuer's are both valid, in seconds since 1970; nil if it has none.
  package var validity: (from: Int, until: Int)? {
    var (from, until): (Int64, Int64) = (0, 0)
    return rialto_tls_validity(pointer, &from, &until) == 0 ? (Int(from), Int(until)) : nil
  }

  private static let client = Result { () throws(TLSError) in try TLSContext(rialto_tls_dialling(), isServer: false) }
  private static let node = Result { () throws(TLSError) in try TLSContext(rialto_tls_listening(), isServer: true) }

  /// The context for dialling a node. It checks no certificate: the proofs of `Handshake` cover the session.
  package static func dialling() throws(TLSError) -> TLSContext { try client.get() }

  /// For a node. Its certificate is made by this process, and proves nothing by itself.
  package static func listening() throws(TLSError) -> TLSContext { try node.get() }

  /// For a gateway, whose clients check an ordinary certificate.
  /// - Parameters:
  ///   - chain: path of a PEM file with that certificate, then those of its authorities.
  ///   - key: path of a PEM file with its key, without a passphrase.
  package static func serving(chain: String, key: String) throws(TLSError) -> TLSContext {
    try TLSContext(rialto_tls_serving(chain, key), isServer: true)
  }
}

/// The state of one TLS session, without socket I/O. It is confined to one thread.
package final class TLSSession {
  /// Bytes of plain text in a record, at most.
  static let recordBytesMax = 16_384

  private let pointer: OpaquePointer
  /// Equal at both ends of this session and nowhere else; nil until its handshake is done.
  package private(set) var binding: Hash256?
  /// The other side has said that nothing more comes.
  private(set) var hasEnded = false

  package init(_ context: TLSContext) throws(TLSError) {
    guard let pointer = rialto_tls_new(context.pointer, context.isServer ? 1 : 0) else { throw .last() }
    self.pointer = pointer
  }

  deinit { rialto_tls_free(pointer) }

  /// Takes what has come from the network. The side that dials begins by calling it with nothing.
  /// - Returns: the plain text that it completes.
  package func receive(_ bytes: ByteBuffer) throws(TLSError) -> ByteBuffer {
    guard bytes.withUnsafeReadableBytes({ rialto_tls_feed(pointer, $0.baseAddress, $0.count) }) == 0 else {
      throw .last()
    }
    var plain = ByteBuffer()
    if binding == nil, try !shakeHands() { return plain }
    while !hasEnded {
      var result: Int32 = 0
      let room =
        plain.readableBytes == 0 ? max(256, bytes.readableBytes) : plain.writableBytes > 0 ? 1 : Self.recordBytesMax
      plain.writeWithUnsafeMutableBytes(minimumWritableBytes: room) { room in
        if let start = room.baseAddress { result = rialto_tls_read(pointer, start, room.count) }
        return max(0, Int(result))
      }
      if result == 0 { break }
      if Int(result) == rialto_tls_failed { throw .last() }
      hasEnded = Int(result) == rialto_tls_ended
    }
    return plain
  }

  /// - Returns: whether the handshake is done.
  private func shakeHands() throws(TLSError) -> Bool {
    let result = rialto_tls_shake(pointer)
    guard result >= 0 else { throw .last() }
    guard result > 0 else { return false }
    var bytes = [UInt8](repeating: 0, count: 32)
    guard rialto_tls_binding(pointer, &bytes) == 0 else { throw .last() }
    binding = bytes.withUnsafeBytes { Hash256(bytes: $0) }
    return true
  }

  /// - Precondition: the handshake is done.
  /// - Returns: what has to go to the network.
  package func send(_ plain: ByteBuffer) throws(TLSError) -> ByteBuffer {
    var output = ByteBuffer()
    // Each record adds up to 29 bytes.
    output.reserveCapacity(plain.readableBytes + plain.readableBytes / 512 + 32)
    var rest = plain
    // In pieces, or OpenSSL would keep a buffer as long as the longest message.
    while let piece = rest.readSlice(length: min(rest.readableBytes, Self.recordBytesMax)), piece.readableBytes > 0 {
      guard piece.withUnsafeReadableBytes({ rialto_tls_write(pointer, $0.baseAddress!, $0.count) }) == 0 else {
        throw .last()
      }
      drain(into: &output)
    }
    return output
  }

  func end() { rialto_tls_end(pointer) }

  /// The session's own output: its handshake, an alert or its close notification.
  package func takeOutput() -> ByteBuffer {
    var output = ByteBuffer()
    drain(into: &output)
    return output
  }

  private func drain(into output: inout ByteBuffer) {
    let count = rialto_tls_waiting(pointer)
    guard count > 0 else { return }
    output.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { room in
      rialto_tls_take(pointer, room.baseAddress!, count)
      return count
    }
  }
}
