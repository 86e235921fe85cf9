import Foundation
import Synchronization
import Testing
import Wire

/// A loopback port that no other process can bind. It refuses connections, and is freed when the last reference is
/// released.
public final class ReservedPort: Sendable {
  public let address: Address
  private let descriptor: Int32

  public init() throws {
    let handle = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    var name = sockaddr_in()
    name.sin_family = sa_family_t(AF_INET)
    name.sin_addr.s_addr = inet_addr("127.0.0.1")
    var length = socklen_t(MemoryLayout<sockaddr_in>.size)
    let isBound = withUnsafeMutablePointer(to: &name) { pointer in
      pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
        bind(handle, $0, length) == 0 && getsockname(handle, $0, &length) == 0
      }
    }
    descriptor = handle
    address = Address(host: "127.0.0.1", port: UInt16(bigEndian: name.sin_port))
    try #require(isBound, "no port of loopback is free")
  }

  deinit { close(descriptor) }

  /// Different addresses for servers that must know them before they start.
  ///
  /// They stay bound until the tests end, so the system gives them to no other socket. A server that names one can
  /// still listen on it, because both sockets have `SO_REUSEADDR`.
  public static func forServers(_ count: Int) throws -> [Address] {
    try (0..<count).map { _ in
      let port = try ReservedPort()
      var isOn: Int32 = 1
      let size = socklen_t(MemoryLayout<Int32>.size)
      try #require(setsockopt(port.descriptor, SOL_SOCKET, SO_REUSEADDR, &isOn, size) == 0)
      kept.withLock { $0.append(port) }
      return port.address
    }
  }

  private static let kept = Mutex<[ReservedPort]>([])
}
