import CInet

/// An IP address, parsed from text to determine from where it is reachable.
///
/// The deterministic core needs this type because nodes pass addresses to each other as text, and a wildcard or
/// loopback address means something different on each host.
public struct IPAddress: Hashable, Sendable, CustomStringConvertible {
  /// 16 bytes. An IPv4 address is mapped into IPv6: `::ffff:a.b.c.d`.
  public let bytes: [UInt8]

  private static let mappedPrefix: [UInt8] = Array(repeating: 0, count: 10) + [0xff, 0xff]

  /// Reads what the system's resolver takes for an address: `10.0.0.1`, `fd00::1`, `fe80::1%eth0`, and the short IPv4
  /// forms, such as `0` and `127.1`.
  /// - Returns: nil for a name.
  public init?(_ text: some StringProtocol) {
    if text.utf8.contains(UInt8(ascii: ":")) {
      var bytes = [UInt8](repeating: 0, count: 16)
      guard inet_pton(AF_INET6, String(text.prefix { $0 != "%" }), &bytes) == 1 else { return nil }
      self.bytes = bytes
    } else {
      // `inet_pton` would refuse the short forms, so `0` would pass for a name that others can dial.
      var address = in_addr()
      guard inet_aton(String(text), &address) != 0 else { return nil }
      bytes = Self.mappedPrefix + withUnsafeBytes(of: address) { Array($0) }
    }
  }

  /// True for a mapped address, too.
  public var isVersion4: Bool { bytes.starts(with: Self.mappedPrefix) }

  /// `0.0.0.0` or `::`: one listens on it, and nobody can dial it.
  public var isWildcard: Bool {
    isVersion4 ? bytes[12...].allSatisfy { $0 == 0 } : bytes.allSatisfy { $0 == 0 }
  }

  /// Leads from a host to itself.
  public var isLoopback: Bool {
    isVersion4 ? bytes[12] == 127 : bytes.dropLast().allSatisfy { $0 == 0 } && bytes[15] == 1
  }

  /// `fe80::/10`: means something only together with an interface of the host that reads it.
  public var isLinkLocal: Bool { !isVersion4 && bytes[0] == 0xfe && bytes[1] & 0xc0 == 0x80 }

  public var description: String {
    var text = [CChar](repeating: 0, count: Int(INET6_ADDRSTRLEN))
    let (family, address) = isVersion4 ? (AF_INET, Array(bytes[12...])) : (AF_INET6, bytes)
    inet_ntop(family, address, &text, socklen_t(INET6_ADDRSTRLEN))
    return String(decoding: text.prefix { $0 != 0 }.map(UInt8.init), as: UTF8.self)
  }
}

/// From where a host name or address can be dialled.
public enum HostReach: Hashable, Sendable {
  /// A wildcard, which one can only listen on, or an address that needs an interface beside it.
  case nowhere
  /// Loopback: only from its own host.
  case sameHost
  /// As far as the network does; a name counts as one that everybody can look up.
  case network

  public init(host: some StringProtocol) {
    guard let address = IPAddress(host) else {
      let name = host.lowercased()
      let isLocal = name == "localhost" || name.hasSuffix(".localhost") || name.hasPrefix("localhost.")
      self = isLocal || name == "ip6-localhost" || name == "ip6-loopback" ? .sameHost : .network
      return
    }
    self = address.isWildcard || address.isLinkLocal ? .nowhere : address.isLoopback ? .sameHost : .network
  }

  /// - Parameter address: `host:port`, with brackets around an IPv6 address.
  public init(address: some StringProtocol) {
    let host = address.lastIndex(of: ":").map { address[..<$0] } ?? address[...]
    self.init(host: host.hasPrefix("[") && host.hasSuffix("]") ? host.dropFirst().dropLast() : host)
  }
}
