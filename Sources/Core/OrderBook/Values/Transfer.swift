import Primitives

extension AccountID {
  /// Receives all fees.
  @inlinable public static var fees: AccountID { AccountID(0) }
}

/// A transfer's id: an integer, or 1 to 36 bytes of UTF-8.
public typealias TransferID = ClientOrderID

/// A command that moves free funds between two accounts, or into or out of the venue.
///
/// Transfers are idempotent: an id takes effect once, and its first outcome stands even if that was a refusal. That
/// holds for ever, unless an admin sets a retention, after which the cluster forgets the id. Deposits and withdrawals
/// share one namespace of ids. Each account has its own namespace for its payments, so no account can use up another
/// account's id.
public struct Transfer: Hashable, Sendable, ByteRecord {
  public enum Kind: Hashable, Sendable {
    case deposit
    case withdrawal
    case payment(to: AccountID)
  }

  public var id: TransferID
  public var kind: Kind
  /// The account that receives a deposit, or pays anything else.
  public var account: AccountID
  public var asset: Asset
  public var amount: Amount

  public init(_ kind: Kind, _ amount: Amount, _ asset: Asset, account: AccountID, id: TransferID) {
    (self.id, self.kind, self.account, self.asset, self.amount) = (id, kind, account, asset, amount)
  }

  /// Nil for the outside.
  public var from: AccountID? { kind == .deposit ? nil : account }

  /// Nil for the outside.
  public var to: AccountID? {
    switch kind {
    case .deposit: account
    case .withdrawal: nil
    case .payment(let to): to
    }
  }

  /// The account whose set of ids it belongs to; nil for deposits and withdrawals.
  public var idOwner: AccountID? { from == nil || to == nil ? nil : account }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let id = try field(\.id)
    let (from, to) = try (field(\.from), field(\.to))
    guard let account = from ?? to else { throw .invalid(field: "transfer accounts") }
    let kind: Kind = from == nil ? .deposit : to.map { .payment(to: $0) } ?? .withdrawal
    try self.init(kind, field(\.amount), field(\.asset), account: account, id: id)
  }
}

/// The first transfer with a given id, and its outcome.
public struct TransferRecord: Hashable, Sendable, ByteRecord {
  public var transfer: Transfer
  public var entry: Dot
  public var stamp: Stamp
  /// Nil if the money moved.
  public var rejectCause: RejectCause?

  public init(_ transfer: Transfer, entry: Dot, stamp: Stamp, rejection: RejectCause?) {
    (self.transfer, self.entry, self.stamp, rejectCause) = (transfer, entry, stamp, rejection)
  }

  /// The account that it has paid, if it is a payment that took effect.
  var payee: AccountID? { if case .payment(let to) = transfer.kind, rejectCause == nil { to } else { nil } }

  /// Whether the account has made it, or was paid by it.
  package func concerns(_ account: AccountID) -> Bool { transfer.account == account || payee == account }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.transfer), entry: field(\.entry), stamp: field(\.stamp), rejection: field(\.rejectCause))
  }
}

/// An account's balance in one asset.
public struct Balance: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  public var asset: Asset
  public var free: Amount
  /// The most that the account's open orders may cost.
  public var locked: Amount

  public init(account: AccountID, asset: Asset, free: Amount, locked: Amount) {
    (self.account, self.asset, self.free, self.locked) = (account, asset, free, locked)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(account: field(\.account), asset: field(\.asset), free: field(\.free), locked: field(\.locked))
  }
}

/// The totals of one asset, each computed independently from its own source so that they can be compared.
public struct AssetAudit: Hashable, Sendable, ByteRecord {
  public var asset: Asset
  /// Deposits less withdrawals, counted as they were applied.
  public var supply = Amount.zero
  /// From the balances of all accounts.
  public var free = Amount.zero
  public var locked = Amount.zero
  /// From the open orders.
  public var needed = Amount.zero
  /// Accounts that hold some.
  public var accounts: UInt64 = 0
  /// Accounts whose locked amount is not what their orders need, or whose balance has fallen below 0.
  public var wrongAccounts: UInt64 = 0

  public init(asset: Asset) { self.asset = asset }

  /// Whether no money was made or lost.
  public var isConserved: Bool { free.units &+ locked.units == supply.units && locked == needed && wrongAccounts == 0 }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    asset = try field(\.asset)
    (supply, free, locked, needed) = try (field(\.supply), field(\.free), field(\.locked), field(\.needed))
    (accounts, wrongAccounts) = try (field(\.accounts), field(\.wrongAccounts))
  }
}

extension Balance {
  /// Free plus locked. The parts of a damaged balance may overflow, and that must stop no reader.
  package var wrappingTotal: Amount { Amount(units: free.units &+ locked.units) }
}
