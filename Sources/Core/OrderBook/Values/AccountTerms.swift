import Primitives

/// An account's permissions, fee rates, and quotas of shared resources. Only an admin can change them.
public struct AccountTerms: Hashable, Sendable, ByteRecord {
  /// A frozen account has no orders, and makes no payment or withdrawal.
  public var isFrozen = false
  /// Its own rate in every funded instrument; nil for the instrument's. A negative one is a rebate.
  public var makerFee: FeeRate?
  /// Likewise, but never negative.
  public var takerFee: FeeRate?
  /// Resting orders and waiting stops in all instruments together; nil for no cap.
  public var openOrdersMax: UInt64?
  /// Open orders that lock nothing although their instrument is funded. These are stop buys without a limit.
  public var unbackedOrdersMax: UInt64 = 200
  /// Transfer ids for all its payments, refused ones included.
  public var paymentsMax = UInt64(Limits.transfersMax / 10)
  /// Transfer ids for payments that the book refuses.
  public var refusedPaymentsMax: UInt64 = 1_000

  /// The terms of an account that no admin has changed.
  public init() {}

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    unbackedOrdersMax = try field(\.unbackedOrdersMax)
    (paymentsMax, refusedPaymentsMax) = try (field(\.paymentsMax), field(\.refusedPaymentsMax))
    (isFrozen, openOrdersMax) = try (field(\.isFrozen), field(\.openOrdersMax))
    (makerFee, takerFee) = try (field(\.makerFee), field(\.takerFee))
    try field.require(isValid, "account terms")
  }

  /// Each instrument decides the rounding of the rates.
  var isValid: Bool { takerFee?.isNegative != true && makerFee?.isExact != true && takerFee?.isExact != true }
}

/// A command that changes an account's terms. A field that is nil or `keep` leaves that term unchanged.
public struct AccountChange: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  public var isFrozen: Bool?
  public var makerFee: TermChange<FeeRate>
  public var takerFee: TermChange<FeeRate>
  public var openOrdersMax: TermChange<UInt64>
  public var unbackedOrdersMax: UInt64?
  public var paymentsMax: UInt64?
  public var refusedPaymentsMax: UInt64?
  /// As `EngineCommand.requestID`.
  var requestID: UInt64 = 0

  public init(
    account: AccountID, isFrozen: Bool? = nil, makerFee: TermChange<FeeRate> = .keep,
    takerFee: TermChange<FeeRate> = .keep, openOrdersMax: TermChange<UInt64> = .keep,
    unbackedOrdersMax: UInt64? = nil, paymentsMax: UInt64? = nil, refusedPaymentsMax: UInt64? = nil
  ) {
    (self.isFrozen, self.openOrdersMax) = (isFrozen, openOrdersMax)
    (self.makerFee, self.takerFee) = (makerFee, takerFee)
    (self.account, self.unbackedOrdersMax) = (account, unbackedOrdersMax)
    (self.paymentsMax, self.refusedPaymentsMax) = (paymentsMax, refusedPaymentsMax)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      account: field(\.account), unbackedOrdersMax: field(\.unbackedOrdersMax), paymentsMax: field(\.paymentsMax),
      refusedPaymentsMax: field(\.refusedPaymentsMax))
    (isFrozen, openOrdersMax) = try (field(\.isFrozen), field(\.openOrdersMax))
    (makerFee, takerFee) = try (field(\.makerFee), field(\.takerFee))
  }

  package func applied(to terms: AccountTerms) -> AccountTerms {
    var changed = terms
    changed.isFrozen = isFrozen ?? terms.isFrozen
    changed.makerFee = makerFee.applied(to: terms.makerFee)?.exact(false)
    changed.takerFee = takerFee.applied(to: terms.takerFee)?.exact(false)
    changed.openOrdersMax = openOrdersMax.applied(to: terms.openOrdersMax)
    changed.unbackedOrdersMax = unbackedOrdersMax ?? terms.unbackedOrdersMax
    changed.paymentsMax = paymentsMax ?? terms.paymentsMax
    changed.refusedPaymentsMax = refusedPaymentsMax ?? terms.refusedPaymentsMax
    return changed
  }
}

/// An account's terms, and how much of each quota it has used.
public struct AccountUsage: Hashable, Sendable, ByteRecord {
  public var terms = AccountTerms()
  public var openOrders = 0
  public var unbackedOrders = 0
  /// Payments are counted from the cluster's upgrade to protocol version 4.
  public var payments = 0
  public var refusedPayments = 0

  package init() {}

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    terms = try field(\.terms)
    openOrders = try field.varint(\.openOrders, "open orders", in: 0...Int.max)
    unbackedOrders = try field.varint(\.unbackedOrders, "unbacked orders", in: 0...Int.max)
    payments = try field.varint(\.payments, "payments", in: 0...Int.max)
    refusedPayments = try field.varint(\.refusedPayments, "refused payments", in: 0...Int.max)
  }
}

extension Funding {
  /// The rates of an account's next fill, with this instrument's rounding. The taker's rate may still cut a rebate.
  package func fees(under terms: AccountTerms) -> FillFees {
    FillFees(
      maker: (terms.makerFee ?? makerFee).exact(hasExactFees), taker: (terms.takerFee ?? takerFee).exact(hasExactFees))
  }
}
