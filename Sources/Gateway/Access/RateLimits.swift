import NIOCore

/// The rate limiter: counts requests and orders against their limits.
struct RateLimits {
  /// When its address is at the limit, an account may still use that limit divided by this number.
  private static let shareParts = 10

  private var requests: WindowCounter<ClientAddress>
  private var signed = WindowCounter<AccountID>(seconds: 60, limit: .max)
  private var orders: WindowCounter<AccountID>

  init(_ configuration: GatewayConfiguration) {
    requests = WindowCounter(seconds: 60, limit: configuration.requestsPerMinute)
    orders = WindowCounter(seconds: 10, limit: configuration.ordersPerTenSeconds)
  }

  /// Requests of an address in this minute.
  func requests(of address: ClientAddress) -> Int { requests[address] }

  /// - Throws: -1003 beyond the limit.
  mutating func countRequest(of address: ClientAddress) throws(APIError) {
    guard requests.count(address) != nil else {
      throw .tooManyRequests(limit: requests.limit, retryAfter: requests.secondsLeft)
    }
  }

  mutating func noteRequest(of account: AccountID) { _ = signed.count(account) }

  /// An account that has used the whole limit can still cancel every order that it has placed with it.
  func isWithinQuota(_ account: AccountID, cancels: Bool) -> Bool {
    cancels ? signed[account] / 2 < requests.limit : signed[account] * Self.shareParts < requests.limit
  }

  /// Counts the new orders of one request, all or none.
  /// - Returns: how many there are in these ten seconds with them. Throws -1015 beyond the limit.
  mutating func countOrders(_ new: Int, of account: AccountID) throws(APIError) -> Int {
    guard let count = orders.count(account, by: new) else {
      throw .tooManyOrders(limit: orders.limit, retryAfter: orders.secondsLeft)
    }
    return count
  }

  /// Both limits, in the API's terms.
  var json: JSON {
    JSON.array {
      $0.element { writeRequestLimit(count: nil, to: &$0) }
      $0.element { writeOrderLimit(count: nil, to: &$0) }
    }
  }

  /// The limits of those that are given, with how much of them is used.
  func json(of account: AccountID?, _ address: ClientAddress? = nil) -> JSON {
    JSON.array {
      if let account { $0.element { writeOrderLimit(count: orders[account], to: &$0) } }
      if let address { $0.element { writeRequestLimit(count: requests[address], to: &$0) } }
    }
  }

  private func writeRequestLimit(count: Int?, to json: inout JSON) {
    Self.write("REQUEST_WEIGHT", per: 1, "MINUTE", limit: requests.limit, count: count, to: &json)
  }

  private func writeOrderLimit(count: Int?, to json: inout JSON) {
    Self.write("ORDERS", per: 10, "SECOND", limit: orders.limit, count: count, to: &json)
  }

  private static func write(
    _ type: String, per length: Int, _ unit: String, limit: Int, count: Int?, to json: inout JSON
  ) {
    json["rateLimitType"] = type
    json["interval"] = unit
    json["intervalNum"] = length
    json["limit"] = limit
    if let count { json["count"] = count }
  }
}

/// A fixed-window counter for each key, which restarts from 0 in every window. Windows are aligned with the clock, as
/// clients expect: a one-minute window begins at second 0.
struct WindowCounter<Key: Hashable> {
  let seconds: UInt64
  let limit: Int
  /// Keys beyond these share one count until the window ends.
  private let keysMax = 100_000
  private var window: UInt64 = 0
  private var counts: [Key: Int] = [:]
  private var others = 0

  init(seconds: UInt64, limit: Int) {
    self.seconds = seconds
    self.limit = limit
  }

  private static var nowSeconds: UInt64 { NodeClock.machineMilliseconds / 1_000 }

  subscript(_ key: Key) -> Int {
    guard window == Self.nowSeconds / seconds else { return 0 }
    return counts[key] ?? (counts.count < keysMax ? 0 : others)
  }

  /// - Returns: the new count; nil, and counts nothing, if that would exceed the limit.
  mutating func count(_ key: Key, by step: Int = 1) -> Int? {
    let now = Self.nowSeconds / seconds
    if window != now {
      window = now
      counts.removeAll(keepingCapacity: counts.count < 1_000)
      others = 0
    }
    let limit = limit
    func raise(_ count: inout Int) -> Int? {
      guard count <= limit - step else { return nil }
      count += step
      return count
    }
    return counts.count < keysMax || counts[key] != nil ? raise(&counts[key, default: 0]) : raise(&others)
  }

  /// Until the next window begins.
  var secondsLeft: Int { Int(seconds - Self.nowSeconds % seconds) }
}

/// The address by which requests are rate-limited: an IPv4 address, or an IPv6 /64 network, because one user controls a
/// whole /64.
struct ClientAddress: Hashable, Sendable, CustomStringConvertible {
  private let network: UInt64

  var description: String {
    if network >> 32 == 0 { return [24, 16, 8, 0].map { "\(network >> $0 & 0xff)" }.joined(separator: ".") }
    return [48, 32, 16, 0].map { String(network >> $0 & 0xffff, radix: 16) }.joined(separator: ":") + "::/64"
  }

  init(_ address: SocketAddress?) {
    switch address {
    case .v4(let address): network = UInt64(UInt32(bigEndian: address.address.sin_addr.s_addr))
    case .v6(let address):
      let (high, low) = withUnsafeBytes(of: address.address.sin6_addr) {
        (
          UInt64(bigEndian: $0.loadUnaligned(as: UInt64.self)),
          UInt64(bigEndian: $0.loadUnaligned(fromByteOffset: 8, as: UInt64.self))
        )
      }
      // IPv4 addresses come in this form to a socket that takes both.
      network = high == 0 ? low & 0xffff_ffff : high
    case .unixDomainSocket, nil: network = 0
    }
  }
}
