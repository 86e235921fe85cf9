import Foundation
import NIOCore

extension Address {
  package struct LookupFailure: Error {
    /// The system's text.
    package let reason: String
  }

  /// Asks the system for all addresses of the host. Blocks.
  /// - Returns: each one once, in the order that the system prefers.
  package func lookUp() throws(LookupFailure) -> [SocketAddress] {
    var hints = addrinfo()
    hints.ai_protocol = Int32(IPPROTO_TCP)
    var list: UnsafeMutablePointer<addrinfo>?
    let result = getaddrinfo(host, String(port), &hints, &list)
    guard result == 0 else { throw LookupFailure(reason: String(cString: gai_strerror(result))) }
    defer { freeaddrinfo(list) }
    var places: [SocketAddress] = []
    var next = list
    while let entry = next {
      next = entry.pointee.ai_next
      guard let place = Self.place(entry.pointee), !places.contains(place) else { continue }
      places.append(place)
    }
    return places
  }

  private static func place(_ entry: addrinfo) -> SocketAddress? {
    guard let raw = UnsafeRawPointer(entry.ai_addr) else { return nil }
    return switch entry.ai_family {
    case AF_INET: SocketAddress(raw.loadUnaligned(as: sockaddr_in.self))
    case AF_INET6: SocketAddress(raw.loadUnaligned(as: sockaddr_in6.self))
    default: nil
    }
  }
}
