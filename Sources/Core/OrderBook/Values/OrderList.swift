import Primitives

/// How the orders of a list depend on each other. Later versions may add kinds, so switch over it with a `default`.
public struct ListKind: RawRepresentable, Hashable, Sendable, CustomStringConvertible, ByteCodable {
  public let rawValue: UInt8
  public init(rawValue: UInt8) { self.rawValue = rawValue }

  /// One cancels the other: a stop-loss beside a post-only limit order or a take-profit.
  public static let oco = Self(rawValue: 1)
  /// One triggers the other: the second order is held until the first is filled.
  public static let oto = Self(rawValue: 2)
  /// A bracket: an OCO is held until the first order is filled.
  public static let otoco = Self(rawValue: 3)

  public var description: String {
    switch self {
    case .oco: "oco"
    case .oto: "oto"
    case .otoco: "otoco"
    default: "unknown\(rawValue)"
    }
  }

  /// The roles of its orders, in the order of their entries; none for an unknown kind.
  package var roles: [ListRole] { ListRole.allCases.filter { $0.kind == self } }

  /// The ids of a list's orders, ascending.
  package func orders(of list: Dot) -> [Dot] { roles.map { $0.order(of: list) } }
}

/// An order's role in its order list. The raw value is part of the log format and of the book hash.
///
/// A list's orders are consecutive entries of one origin, followed by the list's `ListEntry`. So one order's id and
/// role determine the ids of the list and of all its other orders.
package enum ListRole: UInt8, Hashable, Sendable, CaseIterable {
  case ocoFirst = 1
  case ocoSecond, otoWorking, otoHeld, otocoWorking, otocoFirst, otocoSecond

  package var kind: ListKind {
    switch self {
    case .ocoFirst, .ocoSecond: .oco
    case .otoWorking, .otoHeld: .oto
    case .otocoWorking, .otocoFirst, .otocoSecond: .otoco
    }
  }

  /// The number of entries from the order to its `ListEntry`.
  package var distance: UInt64 {
    switch self {
    case .ocoSecond, .otoHeld, .otocoSecond: 1
    case .ocoFirst, .otoWorking, .otocoFirst: 2
    case .otocoWorking: 3
    }
  }

  /// Whether its fill releases the other orders.
  package var isWorking: Bool { self == .otoWorking || self == .otocoWorking }
  /// Whether it starts as a held order.
  package var isHeldAtFirst: Bool { !isWorking && kind != .oco }
  /// Whether it is one of the two legs of an OCO.
  package var isLeg: Bool { !isWorking && kind != .oto }

  package func list(of order: Dot) -> Dot { Dot(origin: order.origin, sequence: order.sequence &+ distance) }
  package func order(of list: Dot) -> Dot { Dot(origin: list.origin, sequence: list.sequence &- distance) }

  /// - Precondition: `isLeg`.
  package func otherLeg(of order: Dot) -> Dot {
    Dot(origin: order.origin, sequence: distance == 2 ? order.sequence &+ 1 : order.sequence &- 1)
  }
}

/// A log entry that atomically places the orders in the preceding entries as an order list. Its entry id is the list's
/// id.
@usableFromInline package struct ListEntry: Hashable, Sendable, ByteRecord {
  package var account: AccountID
  package var kind: ListKind
  /// Works like a client order id, and shares their name space.
  package var clientID: ClientOrderID
  /// As `Order.clientTimeMilliseconds`.
  package var clientTimeMilliseconds: UInt64
  /// As `Order.firstDot`: set when a node resubmits a void list, whose orders then carry their original ids too.
  package var firstDot: Dot

  init(
    account: AccountID, kind: ListKind, clientID: ClientOrderID = .none, clientTimeMilliseconds: UInt64 = 0,
    firstDot: Dot = .none
  ) {
    (self.account, self.kind, self.clientID) = (account, kind, clientID)
    (self.clientTimeMilliseconds, self.firstDot) = (clientTimeMilliseconds, firstDot)
  }

  @usableFromInline package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      account: field(\.account), kind: field(\.kind), clientID: field(\.clientID),
      clientTimeMilliseconds: field(\.clientTimeMilliseconds), firstDot: field(\.firstDot))
  }
}

/// A group of dependent orders, of one account and one instrument, that the book places together.
/// - Source: `docs/protection.md`.
public struct OrderList: Hashable, Sendable {
  public let kind: ListKind
  /// In the order in which they get their ids.
  public var orders: [Order] { members }
  let members: [Order]
  /// Makes the list take effect once while the book remembers the id, normally for ten minutes. It must differ from
  /// the account's client order ids.
  public var clientID = ClientOrderID.none
  /// When the client made the list, in milliseconds since 1970. Give it with a client id.
  public var clientTimeMilliseconds: UInt64 = 0

  /// Two legs of one side and quantity: a stop-loss, and a post-only limit order or a take-profit. The first that
  /// trades or triggers ends the other.
  public static func oco(_ first: Order, _ second: Order) -> OrderList { OrderList(.oco, [first, second]) }

  /// The book holds the second order until the limit order `working` is filled.
  public static func oto(_ working: Order, then held: Order) -> OrderList { OrderList(.oto, [working, held]) }

  /// A bracket: the book holds the legs of an OCO until the limit order `working` is filled.
  public static func otoco(_ working: Order, then first: Order, or second: Order) -> OrderList {
    OrderList(.otoco, [working, first, second])
  }

  /// - Precondition: there is an order for each role of the kind.
  package init(_ kind: ListKind, _ orders: [Order]) {
    precondition(!orders.isEmpty && orders.count == kind.roles.count, "a list has one order for each role")
    self.kind = kind
    members = zip(orders, kind.roles).map { order, role in
      var order = order
      order.protection.role = role
      return order
    }
  }

  /// Its entries. They MUST be logged one after the other, in one batch.
  package var commands: [EngineCommand] {
    let entry = ListEntry(
      account: orders[0].account, kind: kind, clientID: clientID, clientTimeMilliseconds: clientTimeMilliseconds)
    return members.map { .order($0) } + [.list(entry)]
  }

  /// The two legs of its OCO; nil if it has none.
  var legs: (Order, Order)? { kind == .oto ? nil : (orders[orders.count - 2], orders[orders.count - 1]) }

  /// Why no book would take the list; nil if one might.
  public var flaw: RejectCause? {
    let bounds = Bounds()
    for order in members { if let cause = order.flaw(bounds) { return cause } }
    let first = orders[0]
    let isUniform = members.allSatisfy {
      $0.account == first.account && $0.instrument == first.instrument && $0.timeInForce != .goodTillDate
        && !$0.hasQuoteValue
    }
    guard isUniform, kind == .oco || first.type == .limit else { return .invalidList }
    let names = (members.map(\.clientOrderID) + [clientID]).filter { !$0.isNone }
    guard Set(names).count == names.count else { return .duplicateID }
    guard let (one, other) = legs else { return nil }
    let (stop, target) = one.isStopLoss ? (one, other) : (other, one)
    guard stop.isStopLoss, target.postOnly || target.protection.isTakeProfit, stop.side == target.side,
      stop.quantityLots == target.quantityLots
    else { return .invalidList }
    return stop.legTicks == 0 || target.isBeyond(stop.legTicks) ? nil : .legPrices
  }

  /// Whether the last trade lies strictly between the legs of an OCO. True for other kinds, and without a trade.
  /// - Parameter lastTradeTicks: 0 if there was none.
  public func surrounds(lastTradeTicks: Int64) -> Bool {
    kind != .oco || lastTradeTicks == 0 || members.allSatisfy { $0.isBeyond(lastTradeTicks) }
  }
}

extension Order {
  /// Whether it waits for a trigger before it enters the book.
  @inlinable package var isStop: Bool { type == .stop || type == .stopLimit }
  package var isStopLoss: Bool { isStop && !protection.isTakeProfit }

  /// The price at which it counts as the leg of an OCO; 0 if it has none.
  package var legTicks: Int64 { isStopLoss || type == .stop ? stopPriceTicks : priceTicks }

  /// Whether a leg lies strictly on its own side of a price. True if the leg has no price.
  fileprivate func isBeyond(_ ticks: Int64) -> Bool {
    legTicks == 0 || (isStopLoss == (side == .buy) ? legTicks > ticks : legTicks < ticks)
  }
}
