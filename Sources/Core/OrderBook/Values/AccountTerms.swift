import Primitives

/// An account's shares of what all accounts need. Only an admin changes them.
public struct AccountTerms: Hashable, Sendable, ByteRecord {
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
  }
}

/// Changes an account's terms. A field that is nil stays as it is.
public struct AccountChange: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  public var unbackedOrdersMax: UInt64?
  public var paymentsMax: UInt64?
  public var refusedPaymentsMax: UInt64?

  public init(
    account: AccountID, unbackedOrdersMax: UInt64? = nil, paymentsMax: UInt64? = nil, refusedPaymentsMax: UInt64? = nil
  ) {
    (self.account, self.unbackedOrdersMax) = (account, unbackedOrdersMax)
    (self.paymentsMax, self.refusedPaymentsMax) = (paymentsMax, refusedPaymentsMax)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      account: field(\.account), unbackedOrdersMax: field(\.unbackedOrdersMax), paymentsMax: field(\.paymentsMax),
      refusedPaymentsMax: field(\.refusedPaymentsMax))
  }

  func applied(to terms: AccountTerms) -> AccountTerms {
    var changed = terms
    changed.unbackedOrdersMax = unbackedOrdersMax ?? terms.unbackedOrdersMax
    changed.paymentsMax = paymentsMax ?? terms.paymentsMax
    changed.refusedPaymentsMax = refusedPaymentsMax ?? terms.refusedPaymentsMax
    return changed
  }
}

/// An account's terms, and how much of each share it has used.
public struct AccountUsage: Hashable, Sendable, ByteRecord {
  public var terms = AccountTerms()
  public var unbackedOrders = 0
  /// Payments count from the cluster's change to rules 4.
  public var payments = 0
  public var refusedPayments = 0

  package init() {}

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    terms = try field(\.terms)
    unbackedOrders = try field.varint(\.unbackedOrders, "unbacked orders", in: 0...Int.max)
    payments = try field.varint(\.payments, "payments", in: 0...Int.max)
    refusedPayments = try field.varint(\.refusedPayments, "refused payments", in: 0...Int.max)
  }
}
