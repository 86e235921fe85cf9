import EventLog
import OrderBook
import Primitives

/// Encodes an entry id as one integer: origin × 10^14 + sequence number. A person can read both parts from the decimal
/// digits.
///
/// With an integer key, the table `orders` needs no second B-tree to find a row by its id. Each index on entry ids also
/// stores only one integer.
enum PackedDot {
  static let originFactor: Int64 = 100_000_000_000_000
  static let sequenceMax = UInt64(originFactor - 1)

  /// Whether an entry id can be stored. A million entries per second would reach the limit after three years.
  static func canEncode(_ dot: Dot) -> Bool { dot.sequence <= sequenceMax && dot.origin.int < Limits.originsMax }

  /// - Returns: 0, which refers to nothing, for an id that no entry can have. Clients may send any id.
  static func encode(_ dot: Dot) -> Int64 {
    guard canEncode(dot) else { return 0 }
    return Int64(dot.origin.value) * originFactor + Int64(dot.sequence)
  }

  static func decode(_ value: Int64) -> Dot? {
    guard value >= 0, let origin = UInt32(exactly: value / originFactor) else { return nil }
    return Dot(origin: OriginIndex(origin), sequence: UInt64(value % originFactor))
  }
}

/// A rejected command other than an order.
public struct HistoryRejection: Equatable, Sendable {
  public var dot: Dot
  public var stamp: Stamp
  public var reason: RejectCause
  /// The order, instrument or first transfer concerned, if it is known.
  public var target: Dot
  public var account: AccountID
}

/// The numbers of entries, orders and fills that the history tables cover.
public struct HistoryCounts: Equatable, Sendable {
  /// The number of final entries whose effects are in the history tables.
  public var entries: UInt64 = 0
  public var orders: UInt64 = 0
  public var fills: UInt64 = 0

  public init(entries: UInt64 = 0, orders: UInt64 = 0, fills: UInt64 = 0) {
    self.entries = entries
    self.orders = orders
    self.fills = fills
  }
}

/// The parts of a snapshot from which a node initialises its history tables.
public struct HistorySeed: Sendable {
  /// For each origin, the end of the log that the snapshot covers.
  let bases: [LogBase]
  let counts: HistoryCounts
  let instruments: [(dot: Dot, instrument: Instrument)]
  let open: [RestingOrder]
  /// The orders that await the entry of their list.
  var pending: [OrderState] = []
  /// The renamed ones of `open`, with the client order ids with which they were placed.
  var placedIDs: [(order: Dot, id: ClientOrderID)] = []
  var money = Money()
  var accounts: [(account: AccountID, terms: AccountTerms)] = []
  var quotasSince: Stamp?
  var version6Since: Stamp?
  var adminEntries: UInt64 = 0

  /// The snapshot's instrument terms, transfers, balances and cancel-after deadlines. A snapshot has all of them
  /// except the forgotten transfers.
  struct Money {
    /// The instruments that are funded, have terms or are not trading.
    var listings: [Listing] = []
    /// Nil leaves the table as it is.
    var transfers: SavedTransfers?
    var balances: [Balance] = []
    var deadlines: [Deadline] = []

    var isEmpty: Bool { listings.isEmpty && transfers?.isEmpty != false && balances.isEmpty && deadlines.isEmpty }
  }

  /// - Complexity: O(n log n) for n orders and balances.
  package init(bases: [LogBase], counts: HistoryCounts, adminEntries: UInt64 = 0, book: borrowing MatchingEngine) {
    let listings = book.listings
    self.init(
      bases: bases, counts: counts, instruments: listings.map { ($0.dot, $0.instrument) }, open: book.openOrders)
    (accounts, pending, version6Since) = (book.allAccountTerms, book.pendingOrders, book.version6Since)
    for order in open { if let id = book.placedID(ofRenamed: order.dot) { placedIDs.append((order.dot, id)) } }
    money.listings = listings.filter(\.hasRules)
    (quotasSince, self.adminEntries) = (book.quotasSince, adminEntries)
    money.transfers = SavedTransfers(book)
    (money.balances, money.deadlines) = (book.allBalances, book.allDeadlines)
  }

  package init(
    bases: [LogBase], counts: HistoryCounts, instruments: [(dot: Dot, instrument: Instrument)], open: [RestingOrder]
  ) {
    (self.bases, self.counts, self.instruments, self.open) = (bases, counts, instruments, open)
  }

  /// The ids of its open and pending orders.
  var orderDots: [Dot] { open.map(\.dot) + pending.map(\.dot) }

  /// The state of tables that hold everything that the snapshot covers.
  var state: HistoryState {
    let newest = bases.map(\.stamp).max() ?? .zero
    let position = OrderKey(stamp: newest, origin: OriginIndex(UInt32(Limits.originsMax - 1)))
    return HistoryState(position: position, counts: counts)
  }
}

/// The position in the log that the history tables have reached, and their counts. It is the single row of
/// `audit_state`.
struct HistoryState {
  var position = OrderKey.zero
  var counts = HistoryCounts()
}
