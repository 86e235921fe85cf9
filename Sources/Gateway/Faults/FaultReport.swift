/// The faults that a demo has injected, and the mistakes with which clients have reacted.
package struct FaultReport: Sendable {
  /// All clients of a demo have one IP address, so an address cannot tell them apart.
  package enum Client: Hashable, Comparable, Sendable, CustomStringConvertible {
    case account(AccountID)
    /// Sends no API key.
    case anonymous(userAgent: String)

    var hasKey: Bool { if case .account = self { true } else { false } }

    package var description: String {
      switch self {
      case .account(let account): "account \(account)"
      case .anonymous(let agent): agent.isEmpty ? "a client without a key" : "a client without a key (\(agent))"
      }
    }
  }

  package struct DoubledOrder: Sendable {
    package let client: Client
    package let orderIDs: [UInt64]
    package let request: String
  }

  static let listedOrdersMax = 100

  package var rateLimits = 0
  package var unavailable = 0
  package var timeouts = 0
  package var closedStreams = 0
  /// How many requests have ignored `Retry-After`, by client and route.
  package var earlyRequests: [Client: [String: Int]] = [:]
  package private(set) var doubledCount = 0
  /// At most `listedOrdersMax`.
  package private(set) var doubled: [DoubledOrder] = []

  mutating func add(_ pairs: [UnknownOrders.Pair], of client: Client) {
    doubledCount += pairs.count
    doubled += pairs.prefix(Self.listedOrdersMax - doubled.count).map {
      DoubledOrder(client: client, orderIDs: [$0.first.id, $0.secondID], request: $0.first.terms)
    }
  }
}
