import Measuring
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
  /// - Returns: the account's fills in an instrument, and the time of the newest one.
  func fetchFills(of listing: Listing, sinceMilliseconds: UInt64) async throws -> FetchedFills
  /// - Returns: nil if the protocol does not support the query.
  func ask(_ query: SoakQuery) async throws -> FaultAnswer.Reply?
  func close() async
}

typealias FetchedFills = (fills: [SoakHistory.ReportedFill], newest: UInt64?)

enum SoakAnswer: Equatable, Sendable {
  case done
  /// Nothing has happened.
  case refused(String)
  /// Nothing has happened, and another server may do better.
  case unavailable(String)
}

/// Receives the responses and reports that arrive on one connection.
final class SoakInbox: Sendable {
  let account: AccountID
  let source: SoakHistory.Source
  private let recorder: SoakRecorder
  private let reported: ReportedItems
  private let open: OpenOrders?
  private let stream: Mutex<[SoakHistory.FillID]> = Mutex([])

  /// - Parameter open: nil unless the account trades over this connection.
  init(_ account: AccountID, source: SoakHistory.Source, _ open: OpenOrders?, _ venue: SoakVenue) {
    (self.account, self.source, self.open, recorder, reported) = (account, source, open, venue.recorder, venue.reported)
  }

  /// Any other connection stays at its server, follows no stream, and cancels nothing when it ends.
  var isTrading: Bool { open != nil }

  func record(_ order: SoakHistory.ReportedOrder, inList list: Dot? = nil) {
    recorder.record { history in
      guard history.orders[order] == nil else { return }
      history.orders[order] = source
      history.orderTimes[order] = Timing.wallMilliseconds()
    }
    open?.update(order)
    reported.record(order, inList: list, of: account)
  }

  func record(_ fill: SoakHistory.ReportedFill, isStreamed: Bool) {
    // A trader must learn of all its fills without the help of other connections.
    guard isTrading else { return }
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

/// The newest orders that a customer believes to be open.
final class OpenOrders: Sendable {
  private static let countMax = 32
  private let orders = Mutex<[(name: String, order: Order, id: Dot?)]>([])

  var known: [(order: Order, id: Dot)] {
    orders.withLock { $0.compactMap { open in open.id.map { (open.order, $0) } } }
  }

  func add(_ order: Order) {
    orders.withLock { $0 = $0.suffix(Self.countMax - 1) + [("\(order.clientOrderID)", order, nil)] }
  }

  fileprivate func update(_ reported: SoakHistory.ReportedOrder) {
    orders.withLock { orders in
      guard let index = orders.firstIndex(where: { $0.name == reported.name }) else { return }
      if reported.state == .open { orders[index].id = reported.id } else { orders.remove(at: index) }
    }
  }
}
