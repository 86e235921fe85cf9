import Foundation
import RialtoClient

/// The answer of a server that had a fault, or was recovering from one.
struct FaultAnswer: Sendable, CustomStringConvertible {
  /// The subject of a response. An order is identified by its first client order id, and an order list by the ids of
  /// its orders.
  enum Topic: Sendable {
    case order(String)
    case openOrders(String)
    case list([String])
    case transfer(String)
    case fills(base: String, sinceMilliseconds: UInt64)
    case balances
    case cancel([String])
    case resend([String])

    enum Kind: String, CaseIterable {
      case order, list, transfer, fills, balances, cancel, resend
      case openOrders = "open orders"
    }

    var kind: Kind {
      switch self {
      case .order: .order
      case .openOrders: .openOrders
      case .list: .list
      case .transfer: .transfer
      case .fills: .fills
      case .balances: .balances
      case .cancel: .cancel
      case .resend: .resend
      }
    }

    var orders: [String] {
      switch self {
      case .order(let name), .openOrders(let name): [name]
      case .list(let names), .cancel(let names), .resend(let names): names
      case .transfer, .fills, .balances: []
      }
    }
  }

  enum Reply: Sendable {
    case orders([SoakHistory.ReportedOrder])
    /// The list has an open order.
    case open
    /// None of the orders is open: the cancel has ended them or came too late, the list is done, or the order is not
    /// among the open ones.
    case notOpen
    /// Asset and amount; nil if it was rejected.
    case transfer([String]?)
    case fills([SoakHistory.ReportedFill])
    /// Free and locked together.
    case balances(SoakHistory.Sums)
    /// There is no such item. The text may say where the node's history begins.
    case denied(String)
    /// The node says that this may be out of date.
    indirect case outdated(Reply)
    /// An error, no answer in time, or a state that is marked as tentative.
    case refused(String)
  }

  var account: UInt64
  var source: SoakHistory.Source
  var topic: Topic
  var reply: Reply
  var askedMilliseconds: UInt64
  var answeredMilliseconds: UInt64

  var description: String {
    "account \(account) asked \(source) for \(topic) at \(Self.time(askedMilliseconds)), and was answered after "
      + "\(Int(answeredMilliseconds) - Int(askedMilliseconds)) ms"
  }

  static func time(_ milliseconds: UInt64) -> String {
    Date(timeIntervalSince1970: (Double(milliseconds) + 0.1) / 1_000)
      .formatted(Date.ISO8601FormatStyle().time(includingFractionalSeconds: true))
  }
}
