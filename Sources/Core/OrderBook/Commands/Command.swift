import Primitives

/// A client's command to the book. Each command becomes one entry in the log of the node that receives it.
///
/// Commands hold no references, so they are copied through the log, the undo log and the book without heap allocation.
@usableFromInline package enum EngineCommand: Hashable, Sendable {
  case instrument(Instrument)
  case order(Order)
  case cancel(Cancel)
  case amend(Amend)
  case cancelAll(CancelAll)
  case transfer(Transfer)
  case change(InstrumentChange)
  case cancelAfter(CancelAfter)
  /// Carries only a timestamp. A node logs a tick when something is due in an idle book; clients cannot send one.
  case tick
  /// Sets how many client order ids the cluster remembers.
  case rememberIDs(atMost: UInt64)
  /// From here on the book follows these rules. Writers log it; clients cannot.
  case adoptRules(BookRules)
  case account(AccountChange)
  case list(ListEntry)
  /// Stops payouts at every node. A writer logs it on a member's evidence; clients cannot.
  case lockPayouts(Incident)
  /// An admin has booked the withdrawals that were paid out in the incident's period.
  case reconcile(Incident)
  case replace(Replacement)
  /// Sets how long the cluster remembers a transfer's id; 0 means for ever.
  case rememberTransfers(seconds: UInt64)

  /// Nil for a command that belongs to nobody.
  package var account: AccountID? {
    switch self {
    case .instrument, .change, .tick, .rememberIDs, .rememberTransfers, .adoptRules, .account, .lockPayouts, .reconcile:
      nil
    case .order(let order): order.account
    case .cancel(let cancel): cancel.account
    case .amend(let amend): amend.account
    case .cancelAll(let all): all.account
    case .transfer(let transfer): transfer.account
    case .cancelAfter(let after): after.account
    case .list(let list): list.account
    case .replace(let replacement): replacement.cancel.account
    }
  }

  package var isAdoption: Bool { if case .adoptRules = self { true } else { false } }

  package var locksPayouts: Bool { if case .lockPayouts = self { true } else { false } }

  package var isOfIncident: Bool { if case .reconcile = self { true } else { locksPayouts } }

  package var isReplacement: Bool { if case .replace = self { true } else { false } }

  /// The protocol version that a node must support to read the command; 6 stands for all earlier ones too.
  package var neededVersion: UInt8 {
    if case .adoptRules(let rules) = self { max(6, rules.version) } else { requestID == 0 ? 6 : 8 }
  }

  /// Whether the command exists only from protocol version 4 on.
  package var needsQuotas: Bool {
    switch self {
    case .adoptRules, .account, .list, .lockPayouts, .reconcile, .replace, .rememberTransfers: true
    case .order(let order): !order.protection.isNone
    case .change(let change):
      change.makesFeesExact || !change.terms.isEmpty || change.tradingStatus == .postOnly || change.hasNegativeRate
    case .instrument(let instrument): instrument.funding?.hasNegativeRate == true
    case .amend(let amend): amend.renames
    case .cancel, .cancelAll, .transfer, .cancelAfter, .tick, .rememberIDs: false
    }
  }
}

/// The definition of a tradable symbol.
///
/// If a symbol is defined twice, the first definition in the log's total order wins. Orders refer to an instrument by
/// the entry id (`Dot`) of its definition.
public struct Instrument: Hashable, Sendable {
  public var symbol: Symbol
  /// Size of one price tick, in units of the quote currency.
  public var tick: Increment
  /// `EngineCommand.requestID` lies in two parts, in what would be padding. It is no term, so `==` ignores it.
  var requestHigh: UInt32 = 0
  /// Size of one quantity lot, in units of the base currency.
  public var lot: Increment
  var requestLow: UInt32 = 0
  /// Nil for an instrument that trades without money. The type's own bytes leave it out: `Listing` has it.
  public var funding: Funding?

  public init(symbol: Symbol, tick: Increment, lot: Increment, funding: Funding?) {
    self.init(symbol: symbol, tick: tick, lot: lot)
    self.funding = funding
  }

  public init(symbol: Symbol, tick: Increment = .one, lot: Increment = .one) {
    self.symbol = symbol
    self.tick = tick
    self.lot = lot
  }

  public static func == (left: Self, right: Self) -> Bool {
    left.symbol == right.symbol && left.tick == right.tick && left.lot == right.lot && left.funding == right.funding
  }

  public func hash(into hasher: inout Hasher) {
    hasher.combine(symbol)
    hasher.combine(tick)
    hasher.combine(lot)
    hasher.combine(funding)
  }
}

public struct Order: Hashable, Sendable {
  /// Dot of the entry that defined the instrument.
  public var instrument: Dot
  /// Says what `lotsOrValue` is. It lies in what would be padding.
  @usableFromInline var hasQuoteValue = false
  /// Makes a stop a take-profit or a trailing stop. It lies in what would be padding too.
  public var protection = Protection()
  public var account: AccountID
  public var side: Side
  public var type: OrderType
  public var timeInForce: TimeInForce
  public var selfTradePrevention: SelfTradePrevention
  public var postOnly: Bool
  /// `voidAge` lies in three parts, in what would be padding.
  @usableFromInline var ageHigh: UInt8 = 0
  @usableFromInline var ageMiddle: UInt16 = 0
  /// Limit price; 0 for `market` and `stop`.
  public var priceTicks: Int64
  public var quantityLots: Int64
  /// Trigger price of `stop` and `stopLimit`; else 0. A trailing stop needs none.
  public var stopPriceTicks: Int64
  /// `displayLots` or `quoteValue`. No order has both, and above 128 bytes every copy of a command is a library call.
  @usableFromInline var lotsOrValue: Int64
  /// With `goodTillDate`, the timestamp at which the order expires; else zero.
  public var expiry: Stamp
  public var clientOrderID: ClientOrderID
  @usableFromInline var ageLow: UInt16 = 0
  /// When the client made the order, milliseconds since 1970; given with a client order id, else 0.
  public var clientTimeMilliseconds: UInt64
  /// `firstDot` in one word: 20 bits of origin, 44 of sequence.
  @usableFromInline var firstWord: UInt64 = 0

  @inlinable public init(
    instrument: Dot, account: AccountID, side: Side, type: OrderType = .limit,
    timeInForce: TimeInForce = .goodTillCancel, priceTicks: Int64, quantityLots: Int64,
    selfTradePrevention: SelfTradePrevention = .none, postOnly: Bool = false, stopPriceTicks: Int64 = 0,
    displayLots: Int64 = 0, expiry: Stamp = .zero, clientOrderID: ClientOrderID = .none,
    clientTimeMilliseconds: UInt64 = 0, firstDot: Dot = .none
  ) {
    self.instrument = instrument
    self.account = account
    self.side = side
    self.type = type
    self.timeInForce = timeInForce
    self.selfTradePrevention = selfTradePrevention
    self.postOnly = postOnly
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.stopPriceTicks = stopPriceTicks
    lotsOrValue = displayLots
    self.expiry = expiry
    self.clientOrderID = clientOrderID
    self.clientTimeMilliseconds = clientTimeMilliseconds
    if !firstDot.isNone { self.firstDot = firstDot }
  }

  /// A market order for an amount of the quote asset. The book works out its quantity.
  /// - Parameter quoteValue: from `Instrument.quoteValue(of:)`.
  public init(instrument: Dot, account: AccountID, side: Side, quoteValue: Int64) {
    self.init(instrument: instrument, account: account, side: side, type: .market, priceTicks: 0, quantityLots: 0)
    self.quoteValue = quoteValue
  }

  /// Largest visible quantity of an iceberg; 0 shows everything. Any other value clears `quoteValue`.
  @inlinable public var displayLots: Int64 {
    get { hasQuoteValue ? 0 : lotsOrValue }
    set { if newValue != 0 || !hasQuoteValue { (lotsOrValue, hasQuoteValue) = (newValue, false) } }
  }

  /// For a market order without a quantity: the most that it pays or receives, in ticks × lots. Otherwise 0. Any other
  /// value clears `displayLots`.
  @inlinable public var quoteValue: Int64 {
    get { hasQuoteValue ? lotsOrValue : 0 }
    set { if newValue != 0 || hasQuoteValue { (lotsOrValue, hasQuoteValue) = (newValue, newValue != 0) } }
  }

  /// The original order id, which the client knows, if the node resubmits this order because its first entry is void.
  /// Otherwise none.
  ///
  /// It identifies the order, as its client order id and its own id do. A cancel of any of these ids cancels this
  /// order. Two orders of an account that share an id are the same order, sent twice.
  /// - Precondition of setting: none, or `Order.mayBeFirst`.
  @inlinable public var firstDot: Dot {
    get {
      Dot(
        origin: OriginIndex(UInt32(truncatingIfNeeded: firstWord &>> 44)), sequence: firstWord & Order.firstSequenceMax)
    }
    set {
      precondition(newValue == .none || Order.mayBeFirst(newValue), "no order was ever called that")
      firstWord = UInt64(newValue.origin.value) &<< 44 | newValue.sequence
    }
  }

  /// Whether an entry id may be a `firstDot`: its origin is below 2^20, and its sequence from 1 to 2^44 - 1.
  @inlinable public static func mayBeFirst(_ dot: Dot) -> Bool {
    !dot.isNone && dot.origin.value < 1 << 20 && dot.sequence <= firstSequenceMax
  }

  @usableFromInline static var firstSequenceMax: UInt64 { 1 << 44 - 1 }

  /// For an order with a `firstDot`: its entry's timestamp minus that of the original entry. The book uses it to decide
  /// whether the order may still take effect. Zero in other orders, and if the order's node has already decided that.
  ///
  /// The setter caps it at `voidAgeMax`, which stands for any greater or unknown age.
  package var voidAge: UInt64 {
    get { UInt64(ageHigh) << 32 | UInt64(ageMiddle) << 16 | UInt64(ageLow) }
    set {
      let age = min(newValue, Self.voidAgeMax)
      ageHigh = UInt8(age >> 32)
      ageMiddle = UInt16(truncatingIfNeeded: age >> 16)
      ageLow = UInt16(truncatingIfNeeded: age)
    }
  }

  /// Over four hours.
  package static var voidAgeMax: UInt64 { 1 << 40 - 1 }

  /// When the order was first accepted, given the timestamp of its entry.
  package func firstStamp(at stamp: Stamp) -> Stamp { Stamp(stamp.value - min(stamp.value, voidAge)) }

  /// Whether it can still take effect after its entry became void: a limit order that may rest, and is in no list.
  /// Any other order was meant for the moment in which it was sent.
  public var isResubmittable: Bool { mayRest && protection.isNone }

  /// Whether it is a limit order whose remainder rests.
  var mayRest: Bool { type == .limit && timeInForce.rests }
}

public struct Cancel: Hashable, Sendable {
  public var account: AccountID
  public var target: OrderReference
  /// A timestamp at or after the target's, if the sender knows one. The target was then applied before this cancel, so
  /// an unknown target is rejected. Otherwise zero: an unknown target leaves a tombstone, which cancels the order on
  /// arrival. An unknown order id always leaves one, because the order that the sender knows may be void and be
  /// resubmitted.
  public var targetStamp: Stamp
  @inlinable public init(account: AccountID, target: OrderReference, targetStamp: Stamp = .zero) {
    self.account = account
    self.target = target
    self.targetStamp = targetStamp
  }
}

/// A command that changes the price, quantity or client order id of a resting order. The order keeps its order id.
///
/// A lower quantity or a new client order id keeps the order's position in the queue. Any other change, or
/// `forfeitsPriority`, enters the order into the book again, where it may trade.
public struct Amend: Hashable, Sendable {
  public enum QuantityMeaning: UInt8, Hashable, Sendable {
    /// The new total, filled part included.
    case total = 0
    case open = 1
  }
  public var account: AccountID
  public var target: OrderReference
  /// As for `Cancel`.
  public var targetStamp: Stamp
  /// Nil keeps the price.
  public var priceTicks: Int64?
  /// The order's client order id from this amend on; none keeps the old id. With a new id, the amend is idempotent
  /// while the book remembers that id, normally for ten minutes. It requires protocol version 4.
  ///
  /// It has the same offset as an `Order`'s id, because `EngineCommand` keeps its tag in the spare bits of both.
  public var newClientOrderID = ClientOrderID.none
  /// Nil keeps the quantity.
  public var quantityLots: Int64?
  public var quantityMeaning: QuantityMeaning
  /// Enter the order again even if the change alone would keep its place.
  public var forfeitsPriority: Bool

  @inlinable public init(
    account: AccountID, target: OrderReference, targetStamp: Stamp = .zero, priceTicks: Int64?, quantityLots: Int64?,
    quantityMeaning: QuantityMeaning = .total, forfeitsPriority: Bool = false
  ) {
    self.account = account
    self.target = target
    self.targetStamp = targetStamp
    self.priceTicks = priceTicks
    self.quantityLots = quantityLots
    self.quantityMeaning = quantityMeaning
    self.forfeitsPriority = forfeitsPriority
  }

  @inlinable package var renames: Bool { !newClientOrderID.isNone }
}

/// A command that cancels every resting order of an account in one instrument, or in all instruments if `instrument` is
/// none.
public struct CancelAll: Hashable, Sendable {
  public var account: AccountID
  public var instrument: Dot
  /// When a node first accepted the command. If set, it also cancels earlier void orders when they are resubmitted.
  ///
  /// If this differs from its entry's timestamp, the original entry is void. The command then cancels only those void
  /// orders, and is rejected as `sealed`, because the book cannot determine which open orders were placed since.
  package var firstStamp = Stamp.zero
  /// As `EngineCommand.requestID`.
  var requestID: UInt64 = 0

  public init(account: AccountID, instrument: Dot = .none) {
    self.account = account
    self.instrument = instrument
  }
}

/// A dead man's switch: a command that cancels all orders of an account after a timeout, unless another `CancelAfter`
/// arrives first.
public struct CancelAfter: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  /// Counted from its entry's timestamp; at most `Limits.cancelAfterMillisecondsMax`. 0 turns the timer off.
  public var milliseconds: UInt64
  /// As `EngineCommand.requestID`.
  var requestID: UInt64 = 0

  public init(account: AccountID, milliseconds: UInt64) { (self.account, self.milliseconds) = (account, milliseconds) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(account: field(\.account), milliseconds: field(\.milliseconds))
  }
}
