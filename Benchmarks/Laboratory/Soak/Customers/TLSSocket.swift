import CBenchmark
import Glibc
import Measuring
import RialtoClient

/// The certificate of one server's HTTP and FIX ports. Their clients trust no other.
final class SoakCertificate: @unchecked Sendable {
  /// The file has the key, too.
  let path: String
  fileprivate let context: OpaquePointer

  init(host: String, path: String) throws {
    let descriptor = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
    guard descriptor >= 0 else { throw BenchError.system("\(path) cannot be written") }
    defer { close(descriptor) }
    guard let context = rialto_checked_issue("IP:" + host, descriptor) else {
      throw BenchError("OpenSSL cannot make a certificate")
    }
    (self.path, self.context) = (path, context)
    // OpenSSL writes to sockets without MSG_NOSIGNAL.
    signal(SIGPIPE, SIG_IGN)
  }

  deinit { rialto_checked_context_free(context) }
}

/// A TLS connection that blocks. One thread uses it at a time.
final class TLSSocket: @unchecked Sendable {
  /// A read takes a whole record, so OpenSSL keeps no bytes that `poll` would miss.
  private static let recordBytes: Int32 = 16_384

  private let socket: BlockingSocket
  private let session: OpaquePointer
  private var unread: ArraySlice<UInt8> = []

  /// - Throws: `MalformedAnswer` if the server shows another certificate, or if that does not name its address.
  init(_ address: Address, trusting certificate: SoakCertificate) throws {
    socket = try BlockingSocket(host: address.host, port: address.port)
    var flaw: UnsafePointer<CChar>?
    guard let session = rialto_checked_connect(certificate.context, socket.descriptor, address.host, &flaw) else {
      if let flaw { throw MalformedAnswer(description: "the certificate of \(address): \(String(cString: flaw))") }
      throw BenchError("the TLS handshake with \(address) has failed")
    }
    self.session = session
  }

  deinit { rialto_checked_free(session) }

  var hasInput: Bool { !unread.isEmpty || socket.hasInput(waitMilliseconds: 0) }

  func write(_ bytes: [UInt8]) throws {
    guard rialto_checked_write(session, bytes, Int32(bytes.count)) else { throw BenchError("the connection is lost") }
  }

  func read(_ count: Int) throws -> ArraySlice<UInt8> {
    while unread.count < count { try fill() }
    defer { unread = unread.dropFirst(count) }
    return unread.prefix(count)
  }

  /// At least one byte.
  func readSome() throws -> ArraySlice<UInt8> {
    if unread.isEmpty { try fill() }
    return try read(unread.count)
  }

  /// Reads up to the next CR LF.
  func readLine() throws -> String {
    while true {
      if let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
        return String(decoding: try read(end + 1 - unread.startIndex).dropLast(2), as: UTF8.self)
      }
      try fill()
    }
  }

  private func fill() throws {
    let record = try [UInt8](unsafeUninitializedCapacity: Int(Self.recordBytes)) { room, count in
      count = max(0, Int(rialto_checked_read(session, room.baseAddress!, Self.recordBytes)))
      if count == 0 { throw BenchError(errno == EAGAIN ? "no answer" : "the other side has closed the connection") }
    }
    unread = ArraySlice(unread.isEmpty ? record : Array(unread) + record)
  }
}
