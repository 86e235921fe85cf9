import RialtoClient

/// The requests that the clients of a soak have sent, and the responses that they received. The checker sees nothing
/// else.
struct SoakHistory: Sendable {
  /// The protocol and the server that first gave an answer.
  typealias Source = String

  /// The outcome of a request, as far as its sender knows.
  enum Fate: Sendable {
    case done
    /// The client was notified that the request had no effect.
    case refused
    case unknown
  }

  struct SentOrder: Sendable {
    /// Its protocol and its kind.
    var label: String
    var account: UInt64
    var base: String
    var side: Side
    var fate = Fate.unknown
  }

  struct ReportedOrder: Hashable, Sendable, CustomStringConvertible {
    enum State: Sendable { case open, filled, cancelled }

    var id: Dot
    /// The client order id with which it was placed. Later ones add a dot and a number to it.
    var name: String
    var state: State
    var filledLots: Int64
    var description: String { "order \(id) (\(name), \(state), \(SoakMarket.quantity(filledLots)) traded)" }

    init(id: Dot, name: String, state: State, filledLots: Int64) {
      (self.id, self.name, self.state, self.filledLots) = (id, String(name.prefix { $0 != "." }), state, filledLots)
    }

    /// Whether an order in this state can have that end.
    func leads(to end: ReportedOrder) -> Bool {
      state == .open ? (id, name) == (end.id, end.name) && filledLots <= end.filledLots : self == end
    }
  }

  /// One side of a trade.
  struct FillID: Hashable, Sendable, CustomStringConvertible {
    var number: UInt64
    var side: Side
    var description: String { "the \(side) of trade \(number)" }
  }

  struct ReportedFill: Hashable, Sendable, CustomStringConvertible {
    var id: FillID
    var account: UInt64
    var order: Dot
    var base: String
    var priceTicks: Int64
    var lots: Int64
    /// In the asset received. Below 0 it is a rebate, in the asset given.
    var feeUnits: Int128

    var description: String {
      "\(id) (account \(account), order \(order), \(SoakMarket.quantity(lots)) \(base) at "
        + "\(SoakMarket.price(priceTicks)), fee \(SoakMarket.text(units: feeUnits)))"
    }
  }

  /// The fills that one uninterrupted stream has delivered.
  struct Stream: Sendable {
    var account: UInt64
    var source: Source
    var fills: [FillID] = []
  }

  struct SentTransfer: Sendable {
    var transfer: Transfer
    var fate = Fate.unknown
  }

  /// All pages of an account's list of transfers.
  struct TransferList: Sendable {
    struct Item: Equatable, Sendable {
      var id: String
      var milliseconds: UInt64
      var isDone: Bool
    }

    var account: UInt64
    var source: Source
    /// Oldest first.
    var items: [Item]
    /// Whether it was requested after the last transfer.
    var isLast = false
  }

  /// A request to replace an order that only such requests name. Both are client order ids.
  struct Move: Sendable {
    var old: String
    var new: String
    /// False if it may cancel without placing: a void replacement of a limit order does, and so may a gateway before
    /// protocol version 6.
    var isAtomic = true
  }

  /// Units by asset, without those that are 0.
  typealias Sums = [String: Int128]

  struct Statement: Sendable {
    var account: UInt64
    var source: Source
    var milliseconds: Range<UInt64>
    var opening: Sums
    var closing: Sums
    /// By the number of a trade, or the id of a transfer.
    var movements: [String: Sums]
  }

  /// The free balances of an account, after all orders are closed.
  struct Balances: Sendable {
    var account: UInt64
    var source: Source
    var free: Sums
  }

  /// By client order id, and by transfer id. No two accounts use the same one.
  var sentOrders: [String: SentOrder] = [:]
  var transfers: [String: SentTransfer] = [:]
  /// Nil until the operator asks for a retention of transfer ids.
  var retentionMilliseconds: UInt64?
  /// By transfer id, how often a resend after its retention was answered as a new transfer.
  var reuses: [String: Int] = [:]
  var transferLists: [TransferList] = []
  var moves: [Move] = []
  var orders: [ReportedOrder: Source] = [:]
  var fills: [ReportedFill: Source] = [:]
  /// When each state of an order was first reported, in milliseconds.
  var orderTimes: [ReportedOrder: UInt64] = [:]
  /// Each trade that was at some time the newest reported trade, and since when.
  var tradeTimes: [(number: UInt64, milliseconds: UInt64)] = []
  var answers: [FaultAnswer] = []
  var streams: [Stream] = []
  /// By account or symbol, the number of changes of terms that were answered as done.
  var changes: [String: Int] = [:]
  var statements: [Statement] = []
  var balances: [Balances] = []
  /// By table, the lines of the one export that followed the whole run, with its header.
  var followed: [String: [String]] = [:]
  /// By table, the lines that single nodes have exported.
  var exported: [String: [String: Source]] = [:]
}

extension SoakHistory.Sums {
  mutating func add(_ units: Int128, _ asset: String) {
    let sum = self[asset, default: 0] + units
    self[asset] = sum == 0 ? nil : sum
  }

  var text: String {
    isEmpty ? "nothing" : map { "\($0) \(SoakMarket.text(units: $1))" }.sorted().joined(separator: ", ")
  }
}

/// A guarantee that a soak found violated.
struct SoakViolation: Hashable, Sendable, CustomStringConvertible {
  enum Rule: String, CaseIterable, Sendable {
    case lost, changed, doubled, unasked, withheld, balance, statement, export, frozen, access, service, denied, stale
  }

  let rule: Rule
  let text: String
  var description: String { "\(rule): \(text)" }
}
