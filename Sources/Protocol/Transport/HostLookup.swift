import NIOCore
import NIOPosix
import Primitives
import Wire

/// A host name that currently cannot be resolved.
public struct LookupError: Error, CustomStringConvertible {
  public let description: String
}

/// Resolves a host and port to all their socket addresses. A name may have several addresses, and they may change.
public enum HostLookup {
  /// Asks the system, off the event loop; an address in figures is there at once.
  public static func places(of address: Address, on loop: any EventLoop) -> EventLoopFuture<[SocketAddress]> {
    if let place = try? SocketAddress(ipAddress: address.host, port: Int(address.port)) {
      return loop.makeSucceededFuture([place])
    }
    return NIOThreadPool.singleton.runIfActive(eventLoop: loop) {
      do throws(Address.LookupFailure) {
        return try address.lookUp()
      } catch {
        throw LookupError(description: "no address is known for '\(address.host)': \(error.reason)")
      }
    }
  }
}

extension SocketAddress {
  /// Nil for what is no IP address.
  public var ip: IPAddress? { ipAddress.flatMap { IPAddress($0) } }

  /// The same place as text that everybody reads in the same way.
  public var address: Address? {
    guard let ip, let port, let number = UInt16(exactly: port) else { return nil }
    return Address(host: ip.description, port: number)
  }
}
