/// An account's balances in the ledger.
public struct AccountFunds: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  /// At a final read level, the timestamp up to which everything is final. Otherwise the newest timestamp that the node
  /// has seen.
  public var stamp: Stamp
  /// The non-empty balances, sorted by asset.
  public var balances: [Balance]
  /// When the account's cancel-after fires; nil if it has none.
  public var deadline: Stamp?

  public init(account: AccountID, stamp: Stamp, balances: [Balance], deadline: Stamp? = nil) {
    (self.account, self.stamp, self.balances, self.deadline) = (account, stamp, balances, deadline)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      account: field(\.account), stamp: field(\.stamp),
      balances: field.list(\.balances, "balances", max: MoneyAnswer.rowsMax), deadline: field(\.deadline))
  }
}

/// The totals of every asset in the final ledger.
public struct FundsAudit: Hashable, Sendable, ByteRecord {
  /// The audit includes everything up to this timestamp.
  public var stamp: Stamp
  /// The totals of each asset, in alphabetical order.
  public var assets: [AssetAudit]

  public init(stamp: Stamp, assets: [AssetAudit]) { (self.stamp, self.assets) = (stamp, assets) }

  /// Whether every asset is conserved: no funds were created or lost.
  public var isConserved: Bool { assets.allSatisfy(\.isConserved) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(stamp: field(\.stamp), assets: field.list(\.assets, "assets", max: MoneyAnswer.rowsMax))
  }
}

/// The final outcome of a command other than an order.
public struct FinalOutcome: Hashable, Sendable {
  public var acceptance: Acceptance
  /// Why the command was rejected; nil if it took effect.
  public var rejectCause: RejectCause?
  /// The earlier entry that it repeats; otherwise none.
  var repeated = Dot.none

  public init(acceptance: Acceptance, rejection: RejectCause?) {
    (self.acceptance, rejectCause) = (acceptance, rejection)
  }
}

/// The final outcome of a transfer.
public struct TransferOutcome: Hashable, Sendable {
  /// The first transfer with this id. Nil if none is recorded: the transfer has no id, or the ledger has no room for
  /// more transfers.
  public var record: TransferRecord?
  /// The same transfer was made before, so this call changed nothing.
  public var isRepeat: Bool
  /// Nil if the funds have moved, in this call or in the first one. `duplicateID` if the id belongs to a different
  /// transfer.
  public var rejectCause: RejectCause?

  public init(record: TransferRecord?, isRepeat: Bool, rejection: RejectCause?) {
    (self.record, self.isRepeat, rejectCause) = (record, isRepeat, rejection)
  }
}

/// Consecutive final transfers of an account.
public struct TransferPage: Hashable, Sendable, ByteRecord {
  public static let countMax = 1_000

  /// Newest first.
  public var records: [TransferRecord]
  /// The cursor for older transfers: pass it as `before`. Nil if there are no older transfers.
  public var next: UInt64?

  public init(records: [TransferRecord], next: UInt64?) { (self.records, self.next) = (records, next) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(records: field.list(\.records, "transfers", max: Self.countMax), next: field(\.next))
  }
}

/// Final changes to an account's balances: `timestamp · list of Balance · list of TransferRecord · u8 1 = more
/// follows`.
///
/// The first update contains every non-empty balance. A later update may cover several entries.
public struct FundsUpdate: Hashable, Sendable, ByteRecord, ByteMessage {
  /// Balances in one update, and transfers, at most.
  package static let rowsMax = 512

  /// The update includes everything up to this timestamp.
  public var stamp: Stamp
  /// The current values of the balances that have changed, sorted by asset. A balance that has become empty is zero.
  public var balances: [Balance]
  /// The transfers that the account made, including refused ones, and the payments that it received; oldest first.
  public var transfers: [TransferRecord]
  /// Whether the rest follows in another update with the same timestamp.
  public var isTruncated: Bool

  public init(stamp: Stamp, balances: [Balance], transfers: [TransferRecord] = [], isTruncated: Bool = false) {
    (self.stamp, self.balances, self.transfers, self.isTruncated) = (stamp, balances, transfers, isTruncated)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      stamp: field(\.stamp), balances: field.list(\.balances, "balances", max: Self.rowsMax),
      transfers: field.list(\.transfers, "transfers", max: Self.rowsMax), isTruncated: field(\.isTruncated))
  }
}

/// The final instruments and assets of a cluster.
public struct Catalog: Hashable, Sendable {
  /// All instruments, including delisted ones, sorted by id.
  public var listings: [Listing]
  /// Every asset that a funded instrument or a deposit has referred to, in alphabetical order.
  public var assets: [Asset]

  public init(listings: [Listing] = [], assets: [Asset] = []) { (self.listings, self.assets) = (listings, assets) }
}

/// New or changed listings, and new assets: `list of Listing · list of Asset · u8 1 = more`.
///
/// The first update contains all listings and assets.
package struct CatalogUpdate: Equatable, Sendable, ByteRecord, ByteMessage {
  /// This many listings with terms fit in a frame beside as many assets.
  package static let rowsMax = 1_024

  package var listings: [Listing]
  package var assets: [Asset]
  package var isTruncated: Bool

  package init(listings: [Listing], assets: [Asset], isTruncated: Bool) {
    (self.listings, self.assets, self.isTruncated) = (listings, assets, isTruncated)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      listings: field.list(\.listings, "listings", max: MoneyAnswer.rowsMax),
      assets: field.list(\.assets, "assets", max: MoneyAnswer.rowsMax), isTruncated: field(\.isTruncated))
  }
}
