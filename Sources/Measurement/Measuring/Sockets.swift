import Glibc
import NIOCore

/// Blocking TCP sockets. The caller closes them.
package enum Sockets {
  /// Opens a connection that sends without delay, and on which a read or a write times out after 10 seconds.
  /// - Parameter receiveBytes: the size of the receive buffer; nil lets the system choose.
  package static func connected(to host: String = "127.0.0.1", port: UInt16, receiveBytes: Int32? = nil) throws -> Int32
  {
    let address = try SocketAddress.makeAddressResolvingHost(host, port: Int(port))
    let descriptor = try open(address.protocol == .inet6 ? AF_INET6 : AF_INET)
    configure(descriptor)
    if let receiveBytes { set(SO_RCVBUF, of: descriptor, to: receiveBytes) }
    if address.withSockAddr({ connect(descriptor, $0, socklen_t($1)) == 0 }) { return descriptor }
    defer { close(descriptor) }
    throw BenchError.system("cannot connect to \(host):\(port)")
  }

  /// Listens on loopback, on a port that the system picks.
  package static func listening(backlog: Int32 = 1) throws -> (descriptor: Int32, port: UInt16) {
    let descriptor = try open(AF_INET)
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_addr.s_addr = UInt32(0x7f00_0001).bigEndian
    var size = socklen_t(MemoryLayout<sockaddr_in>.size)
    let isBound = withUnsafeMutablePointer(to: &address) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(descriptor, $0, size) == 0 && getsockname(descriptor, $0, &size) == 0
      }
    }
    if isBound, listen(descriptor, backlog) == 0 { return (descriptor, UInt16(bigEndian: address.sin_port)) }
    defer { close(descriptor) }
    throw BenchError.system("cannot listen on loopback")
  }

  /// The next connection of a listener, with the settings of `connected`.
  package static func accepted(from listener: Int32) throws -> Int32 {
    let descriptor = accept(listener, nil, nil)
    guard descriptor >= 0 else { throw BenchError.system("cannot accept a connection") }
    _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC)
    configure(descriptor)
    return descriptor
  }

  package static func write(_ bytes: [UInt8], to descriptor: Int32) throws {
    var sent = 0
    while sent < bytes.count {
      let count = bytes.withUnsafeBytes {
        send(descriptor, $0.baseAddress! + sent, $0.count - sent, Int32(MSG_NOSIGNAL))
      }
      if count < 0 {
        if errno == EINTR { continue }
        throw BenchError.system("the connection is lost")
      }
      sent += count
    }
  }

  private static func configure(_ descriptor: Int32) {
    set(TCP_NODELAY, level: Int32(IPPROTO_TCP), of: descriptor, to: Int32(1))
    for option in [SO_RCVTIMEO, SO_SNDTIMEO] { set(option, of: descriptor, to: timeval(tv_sec: 10, tv_usec: 0)) }
  }

  package static func set(_ option: Int32, level: Int32 = SOL_SOCKET, of descriptor: Int32, to value: some Any) {
    withUnsafeBytes(of: value) { _ = setsockopt(descriptor, level, option, $0.baseAddress, socklen_t($0.count)) }
  }

  private static func open(_ family: Int32) throws -> Int32 {
    let descriptor = socket(family, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { throw BenchError.system("cannot open a socket (see `ulimit -n`)") }
    return descriptor
  }
}
