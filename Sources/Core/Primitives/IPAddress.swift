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
      guard let bytes = Self.version6(text.prefix { $0 != "%" }) else { return nil }
      self.bytes = bytes
    } else {
      guard let bytes = Self.version4(text) else { return nil }
      self.bytes = Self.mappedPrefix + bytes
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
    if isVersion4 { return bytes[12...].map { String($0) }.joined(separator: ".") }
    let groups = stride(from: 0, to: 16, by: 2).map { UInt16(bytes[$0]) << 8 | UInt16(bytes[$0 + 1]) }
    // The longest run of zeros, the first of several, becomes `::`.
    var longest = 0..<0
    var start = 0
    while start < groups.count {
      let end = groups[start...].firstIndex { $0 != 0 } ?? groups.count
      if end - start > max(1, longest.count) { longest = start..<end }
      start = max(end, start + 1)
    }
    let text = { (part: ArraySlice<UInt16>) in part.map { String($0, radix: 16) }.joined(separator: ":") }
    guard !longest.isEmpty else { return text(groups[...]) }
    return text(groups[..<longest.lowerBound]) + "::" + text(groups[longest.upperBound...])
  }

  // MARK: Reading

  /// One to four numbers, of which the last one fills what is left.
  private static func version4(_ text: some StringProtocol) -> [UInt8]? {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    guard (1...4).contains(parts.count) else { return nil }
    var bytes: [UInt8] = []
    for (place, part) in parts.enumerated() {
      guard let number = number(part) else { return nil }
      let count = place == parts.count - 1 ? 4 - place : 1
      guard number < 1 << (8 * UInt64(count)) else { return nil }
      for byte in (0..<count).reversed() { bytes.append(UInt8(truncatingIfNeeded: number >> (8 * UInt64(byte)))) }
    }
    return bytes
  }

  /// Decimal, hexadecimal after `0x`, octal after `0`.
  private static func number(_ text: some StringProtocol) -> UInt64? {
    guard let first = text.utf8.first, (48...57).contains(first) else { return nil }
    if text.hasPrefix("0x") || text.hasPrefix("0X") { return UInt64(text.dropFirst(2), radix: 16) }
    return UInt64(text, radix: first == 48 && text.utf8.count > 1 ? 8 : 10)
  }

  private static func version6(_ text: some StringProtocol) -> [UInt8]? {
    var text = String(text)
    var tail: [UInt8] = []
    if text.utf8.contains(UInt8(ascii: ".")) {
      // The last four bytes may be written as an IPv4 address, in full.
      guard let colon = text.lastIndex(of: ":") else { return nil }
      let last = text[text.index(after: colon)...]
      guard last.split(separator: ".", omittingEmptySubsequences: false).count == 4, let bytes = version4(last) else {
        return nil
      }
      tail = bytes
      // `::1.2.3.4` keeps both of its colons.
      text = text[..<colon].hasSuffix(":") ? String(text[...colon]) : String(text[..<colon])
    }
    let halves = text.split(separator: "::", maxSplits: 1, omittingEmptySubsequences: false)
    guard let head = groups(halves[0]), let rest = halves.count == 2 ? groups(halves[1]) : [] else { return nil }
    let known = head.count + rest.count + tail.count
    guard halves.count == 2 ? known <= 14 : known == 16 else { return nil }
    return head + Array(repeating: 0, count: 16 - known) + rest + tail
  }

  private static func groups(_ text: some StringProtocol) -> [UInt8]? {
    if text.isEmpty { return [] }
    var bytes: [UInt8] = []
    for group in text.split(separator: ":", omittingEmptySubsequences: false) {
      guard (1...4).contains(group.utf8.count), group.utf8.first != UInt8(ascii: "+"),
        let number = UInt16(group, radix: 16)
      else { return nil }
      bytes.append(UInt8(number >> 8))
      bytes.append(UInt8(truncatingIfNeeded: number))
    }
    return bytes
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
