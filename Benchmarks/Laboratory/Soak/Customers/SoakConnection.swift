import RialtoClient
import Synchronization

/// A customer's connection to one server, in one protocol. After any error the customer drops it.
protocol SoakConnection: AnyObject, Sendable {
  static var name: String { get }
  /// The requests that the protocol does not have.
  static var lacking: [RequestKind] { get }
  static func serves(_ server: SoakServer) -> Bool

  init(to server: SoakServer, key: AccountKey, _ inbox: SoakInbox, _ venue: SoakVenue) async throws
  /// - Throws: if the outcome is unknown.
  func send(_ request: SoakRequest) async throws -> SoakAnswer
  /// Puts the account's fills in an instrument into the inbox.
  /// - Returns: the time of the newest one.
  func fetchFills(of listing: Listing, sinceMilliseconds: UInt64) async throws -> UInt64?
  func close() async
}

enum SoakAnswer: Equatable, Sendable {
  case done
  /// Nothing has happened.
  case refused(String)
  /// Nothing has happened, and another server may do better.
  case unavailable(String)
}

/// Takes what one connection is told.
final class SoakInbox: Sendable {
  let account: AccountID
  let source: SoakHistory.Source
  private let recorder: SoakRecorder
  private let open: OpenOrders
  private let stream: Mutex<[SoakHistory.FillID]> = Mutex([])

  init(_ account: AccountID, source: SoakHistory.Source, _ open: OpenOrders, _ recorder: SoakRecorder) {
    (self.account, self.source, self.open, self.recorder) = (account, source, open, recorder)
  }

  func take(_ order: SoakHistory.ToldOrder) {
    recorder.record { $0.orders[order] = $0.orders[order] ?? source }
    open.update(order)
  }

  func take(_ fill: SoakHistory.ToldFill, isStreamed: Bool) {
    recorder.record(fill, from: source)
    if isStreamed { stream.withLock { $0.append(fill.id) } }
  }

  /// The stream has ended, or has said that it begins again.
  func endStream() {
    let fills = stream.withLock { exchange(&$0, with: []) }
    if !fills.isEmpty {
      recorder.record { $0.streams.append(.init(account: account.value, source: source, fills: fills)) }
    }
  }
}

/// The newest orders that a customer takes to be open.
final class OpenOrders: Sendable {
  private static let countMax = 32
  private let orders = Mutex<[(name: String, order: Order, id: Dot?)]>([])

  var known: [(order: Order, id: Dot)] {
    orders.withLock { $0.compactMap { open in open.id.map { (open.order, $0) } } }
  }

  func add(_ order: Order) {
    orders.withLock { $0 = $0.suffix(Self.countMax - 1) + [("\(order.clientOrderID)", order, nil)] }
  }

  fileprivate func update(_ told: SoakHistory.ToldOrder) {
    orders.withLock { orders in
      guard let place = orders.firstIndex(where: { $0.name == told.name }) else { return }
      if told.state == .open { orders[place].id = told.id } else { orders.remove(at: place) }
    }
  }
}
