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

  package enum Cause: String, Sendable {
    case newID = "new_id"
    case resentClosed = "resent_closed"
    case resentAfter503 = "resent_after_503"

    /// A sentence without its full stop.
    package var reason: String {
      switch self {
      case .newID: "An equal order followed -1007 without a query, so the order was placed twice"
      case .resentClosed: "Binance would place this order twice: it accepts an id again once its order has closed"
      case .resentAfter503: "Binance could place this order twice: a 503 may mean success there, so it needs a query"
      }
    }
  }

  package struct DoubledOrder: Sendable {
    package let client: Client
    package let cause: Cause
    /// Two if Rialto has placed both copies; otherwise one.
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
  /// Resends that Binance would have refused only because the order was still open.
  package var riskyResends = 0
  package private(set) var doubledCount = 0
  /// At most `listedOrdersMax`.
  package private(set) var doubled: [DoubledOrder] = []

  mutating func add(_ mistakes: [UnknownOrders.Mistake], of client: Client) {
    doubledCount += mistakes.count
    doubled += mistakes.prefix(Self.listedOrdersMax - doubled.count).map {
      DoubledOrder(client: client, cause: $0.cause, orderIDs: $0.orderIDs, request: $0.terms)
    }
  }
}
