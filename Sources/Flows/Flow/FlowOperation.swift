import OrderBook
import Primitives

/// One client request in an order flow, identified by an integer id. It is one row of a file, or an order list together
/// with the rows of its orders.
///
/// Fields that do not apply to `kind` have canonical values: the side is `.buy`, numbers are 0, and all other fields
/// have their defaults. So two operations are equal exactly if they request the same thing.
public struct FlowOperation: Hashable, Sendable {
  /// The type of operation. The raw value is the byte in the column `op`, except for the kinds whose `word` has several
  /// letters.
  public enum Kind: UInt8, Hashable, Sendable, CaseIterable {
    /// `L`: limit order, good till cancelled unless it says otherwise; with a stop price a stop-limit order.
    case limit = 76
    /// `M`: market order; what the book cannot give is cancelled. Ignores price. With a stop price a stop order.
    case market = 77
    /// `I`: as `L`, immediate or cancel.
    case immediateOrCancel = 73
    /// `F`: as `L`, fill or kill.
    case fillOrKill = 70
    /// `C`: cancel order `id`. Ignores everything but the account.
    case cancel = 67
    /// `R`: cancel order `id` and enter it again with this price and open quantity; it may trade. Everything else stays
    /// as it was placed, and only the account is looked at besides.
    case replace = 82
    /// `A`: amend order `id`: another price, another total quantity (with what has traded), or both; 0 leaves either as
    /// it is. An order whose quantity only gets lower keeps its place. Only the account is looked at besides.
    case amend = 65
    /// `P`: take this quantity off what is open of order `id`, which keeps its place; an order of which nothing is left
    /// is cancelled. Only the account is looked at besides. A book knows amends only: see `resolved(id:order:)`.
    case partialCancel = 80
    /// `X`: cancel all orders of the account. Ignores everything else.
    case cancelAll = 88
    /// `K`: cancel all orders of the account after `expire`, unless another such row comes first; 0 turns that off.
    case cancelAfter = 75
    /// `Q`: market order for an amount of the quote asset. Ignores price and quantity.
    case quoteOrder = 81
    /// `D`: deposit an amount of an asset into the account.
    case deposit = 68
    /// `W`: withdraw it.
    case withdrawal = 87
    /// `Y`: pay it to another account.
    case payment = 89
    /// `U`: update the instrument's status, fees or minimum.
    case change = 85
    /// `N`: new terms for the account: frozen or not, its own fees, its cap on open orders.
    case accountChange = 78
    /// `G`: the instrument's grid of steps, and its price bands.
    case gridChange = 71
    /// `TP`: take-profit, with a stop price, a trailing distance or both. Without a price it enters as a market order.
    case takeProfit = 1
    /// `TS`: trailing stop; a stop price says when tracking begins. Without a price it enters as a market order.
    case trailingStop
    /// `OCO`, `OTO` and `OTOCO`: a list of the orders in the rows below. Ignores everything but id and account.
    case oco, oto, otoco
  }

  /// The content of an operation whose kind `hasTerms`.
  public indirect enum Terms: Hashable, Sendable {
    case transfer(Transfer)
    /// Its instrument is none.
    case change(InstrumentChange)
    case account(AccountChange)
    /// The amount, and the same in ticks × lots.
    case quote(Amount, value: Int64)
  }

  public let kind: Kind
  public let side: Side
  public let timeInForce: TimeInForce
  public let selfTradePrevention: SelfTradePrevention
  public let postOnly: Bool
  /// The client's id for the order, `0...FlowFile.integerMax`.
  public let id: UInt64
  /// Ticks. Not checked here, and no more than all that follows: the engine rejects what is out of range, and counts
  /// it.
  public let priceTicks: Int64
  public let quantityLots: Int64
  /// Line of the file, the header being 1; 0 if it comes from no file.
  public var line: Int
  /// Apart, because most rows do without, and a file may have millions.
  private let extra: Extra

  /// Optional storage for an operation's rarely used fields. Copying `none` needs no reference counting, whereas
  /// copying an empty array would.
  private enum Extra: Hashable {
    case none
    indirect case some(Rare)
  }

  private var rare: Rare? { if case .some(let rare) = extra { rare } else { nil } }

  private struct Rare: Hashable {
    var account: AccountID?
    var lifetimeMilliseconds: Int64
    var displayLots: Int64
    var stopPriceTicks: Int64
    var trailingBasisPoints: Int64
    var terms: Terms?
    var orders: [FlowOperation]
  }

  /// The order's account; nil leaves the choice to the caller. Ids of different accounts are different ids.
  public var account: AccountID? { rare?.account }
  /// With `goodTillDate`: how long after the client's time the order expires. For a cancel-after: its time. Otherwise
  /// 0.
  ///
  /// It is relative, because a file is replayed on other days than the one it was written for. A replay has no clock
  /// and counts each row as one millisecond: the order expires before the row that comes this many rows later.
  public var lifetimeMilliseconds: Int64 { rare?.lifetimeMilliseconds ?? 0 }
  /// Largest visible quantity of an iceberg; 0 shows everything.
  public var displayLots: Int64 { rare?.displayLots ?? 0 }
  /// Ticks: what the last trade must reach before the order enters; 0 if it does not wait.
  public var stopPriceTicks: Int64 { rare?.stopPriceTicks ?? 0 }
  /// The distance at which a take-profit or a trailing stop follows the trades; 0 if it does not.
  public var trailingBasisPoints: Int64 { rare?.trailingBasisPoints ?? 0 }
  /// The orders of a list; none for other kinds.
  public var orders: [FlowOperation] { rare?.orders ?? [] }
  public var terms: Terms? { rare?.terms }
  public var transfer: Transfer? { if case .transfer(let transfer)? = terms { transfer } else { nil } }

  /// Whether it sets an account's terms, a step, a band or the status post-only.
  package var setsControls: Bool {
    guard kind == .change, case .change(let change)? = terms else { return kind.hasControlColumns }
    return change.tradingStatus == .postOnly
  }

  public init(_ transfer: Transfer, line: Int = 0) {
    let kind: Kind = transfer.from == nil ? .deposit : transfer.to == nil ? .withdrawal : .payment
    self.init(kind, id: 0, account: transfer.account, terms: .transfer(transfer), line: line)
  }

  /// - Parameter timeInForce: nil for what `kind` stands for; looked at only where `kind` leaves a choice.
  /// - Precondition: there are `terms` exactly if the kind `hasTerms`. Only a list has `orders`, and they have its
  ///   account.
  public init(
    _ kind: Kind, id: UInt64, side: Side = .buy, priceTicks: Int64 = 0, quantityLots: Int64 = 0,
    account: AccountID? = nil, timeInForce: TimeInForce? = nil, lifetimeMilliseconds: Int64 = 0,
    displayLots: Int64 = 0, stopPriceTicks: Int64 = 0, selfTradePrevention: SelfTradePrevention = .none,
    postOnly: Bool = false, trailingBasisPoints: Int64 = 0, terms: Terms? = nil, orders: [FlowOperation] = [],
    line: Int = 0
  ) {
    precondition(kind.hasTerms == (terms != nil) && (orders.isEmpty || kind.isList))
    let isOrder = kind.isOrder
    self.kind = kind
    self.id = kind.usesID ? id : 0
    self.line = line
    self.side = kind.usesSide ? side : .buy
    self.priceTicks = kind.usesPrice ? priceTicks : 0
    self.quantityLots = kind.usesQuantity ? quantityLots : 0
    self.selfTradePrevention = isOrder ? selfTradePrevention : .none
    self.postOnly = isOrder && postOnly
    let fallback = kind.timeInForce(isStop: isOrder && stopPriceTicks != 0)
    let timeInForce = kind.choosesTimeInForce ? timeInForce ?? fallback : fallback
    self.timeInForce = timeInForce
    let lifetime = timeInForce == .goodTillDate || kind == .cancelAfter ? lifetimeMilliseconds : 0
    let trail = kind.mayTrail ? trailingBasisPoints : 0
    let isUsual =
      account == nil && terms == nil && lifetime | trail == 0 && (!isOrder || displayLots | stopPriceTicks == 0)
      && orders.isEmpty
    extra =
      isUsual
      ? .none
      : .some(
        Rare(
          account: account, lifetimeMilliseconds: lifetime, displayLots: isOrder ? displayLots : 0,
          stopPriceTicks: isOrder ? stopPriceTicks : 0, trailingBasisPoints: trail, terms: terms, orders: orders))
  }
}

extension FlowOperation {
  /// The command for the book; the operation's id becomes the client order id.
  /// - Parameters:
  ///   - instrument: the id of the entry that defined the instrument.
  ///   - account: for an operation that names none.
  ///   - targetStamp: for a cancel or amend, a timestamp at or after the order's; an unknown order is then rejected.
  ///     With zero, an unknown target leaves a tombstone.
  ///   - clientTimeMilliseconds: when the client created the order, in milliseconds since 1970.
  ///   - expiry: when an order with `goodTillDate` expires; nil counts its lifetime from the client's time.
  ///   - dot: an order id that identifies the order instead of the client order id.
  /// - Precondition: it is not a list. Use `list(instrument:account:clientTimeMilliseconds:hasIDs:)` for lists.
  package func command(
    instrument: Dot, account: AccountID, targetStamp: Stamp, clientTimeMilliseconds: UInt64, expiry: Stamp? = nil,
    namedBy dot: Dot? = nil
  ) -> EngineCommand {
    let account = self.account ?? account
    let name = dot == nil ? ClientOrderID(id) : .none
    var target = OrderReference.client(name)
    if let dot { target = .dot(dot) }
    switch kind {
    case .cancel:
      return .cancel(Cancel(account: account, target: target, targetStamp: targetStamp))
    case .replace:
      return .amend(
        Amend(
          account: account, target: target, targetStamp: targetStamp, priceTicks: priceTicks,
          quantityLots: quantityLots, quantityMeaning: .open, forfeitsPriority: true))
    case .amend:
      return .amend(
        Amend(
          account: account, target: target, targetStamp: targetStamp,
          priceTicks: priceTicks == 0 ? nil : priceTicks, quantityLots: quantityLots == 0 ? nil : quantityLots))
    case .partialCancel:
      // Without the order's total there is nothing to ask for: the book rejects this, whatever it holds.
      return .amend(
        Amend(
          account: account, target: target, targetStamp: targetStamp, priceTicks: nil,
          quantityLots: Self.noQuantityLots))
    case .cancelAll: return .cancelAll(CancelAll(account: account, instrument: instrument))
    case .cancelAfter:
      return .cancelAfter(CancelAfter(account: account, milliseconds: UInt64(clamping: lifetimeMilliseconds)))
    case .deposit, .withdrawal, .payment, .change, .accountChange, .gridChange:
      return ledgerCommand(instrument: instrument)
    case .limit, .market, .immediateOrCancel, .fillOrKill, .quoteOrder, .takeProfit, .trailingStop:
      return .order(order(instrument, account, name, clientTimeMilliseconds, expiry))
    case .oco, .oto, .otoco: preconditionFailure("a list has several commands")
    }
  }

  @inline(__always) func order(
    _ instrument: Dot, _ account: AccountID, _ name: ClientOrderID, _ clientTimeMilliseconds: UInt64, _ expiry: Stamp?
  ) -> Order {
    var order = Order(
      instrument: instrument, account: account, side: side, type: type, timeInForce: timeInForce,
      priceTicks: priceTicks, quantityLots: quantityLots, selfTradePrevention: selfTradePrevention,
      postOnly: postOnly, stopPriceTicks: stopPriceTicks, displayLots: displayLots,
      expiry: timeInForce == .goodTillDate ? expiry ?? self.expiry(after: Self.stamp(clientTimeMilliseconds)) : .zero,
      clientOrderID: name, clientTimeMilliseconds: clientTimeMilliseconds)
    if kind == .quoteOrder, case .quote(_, let value)? = terms { order.quoteValue = value }
    if kind.mayTrail {
      order.protection = Protection(isTakeProfit: kind == .takeProfit, trailingBasisPoints: Int(trailingBasisPoints))
    }
    return order
  }

  @inline(never) private func ledgerCommand(instrument: Dot) -> EngineCommand {
    switch terms {
    case .transfer(let transfer): return .transfer(transfer)
    case .change(var change):
      change.instrument = instrument
      return .change(change)
    case .account(let change): return .account(change)
    case .quote, nil: preconditionFailure("the terms are those of another kind")
    }
  }

  /// A quantity that every book rejects.
  private static let noQuantityLots: Int64 = -1

  /// The same operation as a book knows it: with the id that its order goes by there, and a partial cancel as an amend.
  /// - Parameters:
  ///   - id: the order's client order id.
  ///   - order: the order that is open under this id; nil if there is none.
  @usableFromInline package func resolved(id: UInt64, order: RestingOrder?) -> FlowOperation {
    guard let order else { return renamed(kind, id, quantityLots) }
    return resolved(id: id, openLots: order.openLots, filledLots: order.filledLots)
  }

  /// The same for an order that is open with `openLots` after `filledLots` have traded.
  public func resolved(id: UInt64, openLots: Int64, filledLots: Int64) -> FlowOperation {
    guard kind == .partialCancel, quantityLots > 0 else { return renamed(kind, id, quantityLots) }
    if quantityLots >= openLots { return renamed(.cancel, id, 0) }
    return renamed(.amend, id, filledLots + openLots - quantityLots)
  }

  private func renamed(_ kind: Kind, _ id: UInt64, _ quantityLots: Int64) -> FlowOperation {
    copy(kind, id, quantityLots, account)
  }

  func copy(_ kind: Kind, _ id: UInt64, _ quantityLots: Int64, _ account: AccountID?) -> FlowOperation {
    FlowOperation(
      kind, id: id, side: side, priceTicks: priceTicks, quantityLots: quantityLots, account: account,
      timeInForce: timeInForce, lifetimeMilliseconds: lifetimeMilliseconds, displayLots: displayLots,
      stopPriceTicks: stopPriceTicks, selfTradePrevention: selfTradePrevention, postOnly: postOnly,
      trailingBasisPoints: trailingBasisPoints, terms: terms, orders: orders, line: line)
  }

  /// The order type; meaningless unless the operation is an order.
  public var type: OrderType {
    switch kind {
    case .market, .quoteOrder: stopPriceTicks == 0 ? .market : .stop
    case .takeProfit, .trailingStop: priceTicks == 0 ? .stop : .stopLimit
    default: stopPriceTicks == 0 ? .limit : .stopLimit
    }
  }

  /// The end of the order's lifetime; zero for an order without one. Clamped to the range of timestamps.
  /// - Parameter unit: timestamp units per millisecond.
  public func expiry(after stamp: Stamp, unit: UInt64 = Self.stampsPerMillisecond) -> Stamp {
    guard timeInForce == .goodTillDate, lifetimeMilliseconds != 0 else { return .zero }
    let (distance, overflow) = lifetimeMilliseconds.magnitude.multipliedReportingOverflow(by: unit)
    let step = overflow ? UInt64.max : distance
    if lifetimeMilliseconds < 0 { return Stamp(stamp.value > step ? stamp.value - step : 1) }
    let (sum, carry) = stamp.value.addingReportingOverflow(step)
    return Stamp(carry ? .max : sum)
  }

  public static let stampsPerMillisecond: UInt64 = 1 << 16

  private static func stamp(_ milliseconds: UInt64) -> Stamp { Stamp(milliseconds: min(milliseconds, (1 << 48) - 1)) }
}
