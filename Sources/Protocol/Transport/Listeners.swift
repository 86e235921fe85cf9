import Foundation
import NIOCore
import Primitives
import Wire

/// The sockets on which a node listens: a single socket, or one for each address of the configured host name.
public struct Listeners: Sendable {
  /// How often a port that the system has picked for the first address is tried for the others.
  private static let attemptsMax = 8

  public let channels: [any Channel]
  public let port: UInt16
  public let hosts: [IPAddress]

  init(channels: [any Channel]) {
    self.channels = channels
    port = UInt16(channels.first?.localAddress?.port ?? 0)
    hosts = channels.compactMap { $0.localAddress?.ip }
  }

  public func close() { for channel in channels { channel.close(promise: nil) } }

  // MARK: Where it is reached

  /// Listens on a wildcard: which address leads here depends on where somebody is.
  public var isWildcard: Bool { hosts.contains(where: \.isWildcard) }

  /// The same for everybody; nil if there are several.
  public var only: Address? {
    hosts.count == 1 && !isWildcard ? Address(host: hosts[0].description, port: port) : nil
  }

  /// Where a peer that sees this node at the given address can dial it; nil if nobody listens there.
  public func address(seenAs local: IPAddress?) -> Address? {
    guard let local else { return nil }
    // A socket for IPv6 takes both.
    let isOpen = hosts.contains { $0 == local || $0.isWildcard && (!$0.isVersion4 || local.isVersion4) }
    return isOpen ? Address(host: local.description, port: port) : nil
  }

  // MARK: Opening

  /// Listens on every address of a host; port 0 lets the system pick one for all of them.
  /// - Parameters:
  ///   - accept: called on the accepted channel's event loop.
  ///   - onFailure: called on the event loop when a connection cannot be accepted: mostly no file can be opened.
  /// - Throws: if nothing can be listened on, or the port is taken at one of the addresses.
  public static func open(
    on address: Address, group: any EventLoopGroup, onFailure: @escaping @Sendable (IOError) -> Void,
    _ accept: @escaping @Sendable (any Channel) throws -> Void
  ) async throws -> Listeners {
    let places = try await HostLookup.places(of: address, on: group.next()).get()
    var attempt = 1
    while true {
      var channels: [any Channel] = []
      var refusal: (any Error)?
      for var place in places {
        if let picked = channels.first?.localAddress?.port { place.port = picked }
        do {
          channels.append(try await Sockets.listen(on: place, group: group, onFailure: onFailure, accept).get())
        } catch {
          // A name may have an address that this host does not have, or not now: the others do as well.
          refusal = error
          if (error as? IOError)?.errnoCode == EADDRINUSE { break }
        }
      }
      let isTaken = (refusal as? IOError)?.errnoCode == EADDRINUSE
      if !channels.isEmpty, !isTaken { return Listeners(channels: channels) }
      for channel in channels { try? await channel.close() }
      guard isTaken, address.port == 0, attempt < attemptsMax else {
        throw refusal ?? LookupError(description: "'\(address.host)' has no address")
      }
      attempt += 1
    }
  }
}

/// Finds this host's network address.
public enum HostAddress {
  /// The address of the default route's interface or, without a default route, of the only interface; nil if it cannot
  /// be determined.
  public static func find() -> IPAddress? {
    let found = interfaces()
    if let route = defaultInterface() { return found.first { $0.name == route }?.ip }
    return found.count == 1 ? found[0].ip : nil
  }

  /// All IPv4 addresses but loopback, with that of the default route first.
  package static func all() -> [IPAddress] {
    let (found, route) = (interfaces(), defaultInterface())
    return (found.filter { $0.name == route } + found.filter { $0.name != route }).map(\.ip)
  }

  private static func interfaces() -> [(name: String, ip: IPAddress)] {
    ((try? System.enumerateDevices()) ?? []).compactMap { device -> (name: String, ip: IPAddress)? in
      guard let ip = device.address?.ip, ip.isVersion4, !ip.isLoopback, !ip.isWildcard else { return nil }
      return (device.name, ip)
    }
  }

  /// The first line of the kernel's table that is for every destination.
  private static func defaultInterface() -> String? {
    guard let table = try? String(contentsOfFile: "/proc/net/route", encoding: .utf8) else { return nil }
    let routes = table.split(separator: "\n").dropFirst().map { $0.split(whereSeparator: \.isWhitespace) }
    // Interface, destination, …, mask as the eighth column.
    return routes.first { $0.count > 7 && $0[1] == "00000000" && $0[7] == "00000000" }.map { String($0[0]) }
  }
}
