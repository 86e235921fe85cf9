/// An account's balances in the ledger.
public struct AccountFunds: Hashable, Sendable, ByteRecord {
  public var account: AccountID
  /// At a final level, the stamp up to which everything is final; else the newest stamp that the node has seen.
  public var stamp: Stamp
  /// Those that are not empty, by asset.
  public var balances: [Balance]
  /// When its cancel-after fires; nil if it has none.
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
  /// Everything up to this stamp is counted.
  public var stamp: Stamp
  /// Alphabetically.
  public var assets: [AssetAudit]

  public init(stamp: Stamp, assets: [AssetAudit]) { (self.stamp, self.assets) = (stamp, assets) }

  /// Whether no money was made or lost in any asset.
  public var isConserved: Bool { assets.allSatisfy(\.isConserved) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(stamp: field(\.stamp), assets: field.list(\.assets, "assets", max: MoneyAnswer.rowsMax))
  }
}

/// The final outcome of a command other than an order.
public struct FinalOutcome: Hashable, Sendable {
  public var acceptance: Acceptance
  /// Nil if it took effect.
  public var rejectCause: RejectCause?
  /// The earlier entry that it repeats; otherwise none.
  var repeated = Dot.none

  init(acceptance: Acceptance, rejection: RejectCause?) { (self.acceptance, rejectCause) = (acceptance, rejection) }
}

/// The final outcome of a transfer.
public struct TransferOutcome: Hashable, Sendable {
  /// The first transfer of the id. Nil if none is recorded: it has no id, or the ledger holds no more transfers.
  public var record: TransferRecord?
  /// The same transfer was made before, so this call changed nothing.
  public var isRepeat: Bool
  /// Nil if the money has moved, now or the first time. `duplicateID` if the id belongs to another transfer.
  public var rejectCause: RejectCause?

  init(record: TransferRecord?, isRepeat: Bool, rejection: RejectCause?) {
    (self.record, self.isRepeat, rejectCause) = (record, isRepeat, rejection)
  }
}

/// Consecutive final transfers of an account.
public struct TransferPage: Hashable, Sendable, ByteRecord {
  public static let countMax = 1_000

  /// Newest first.
  public var records: [TransferRecord]
  /// Pass it as `before` to get the older ones. Nil if the history begins here.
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

  /// Everything up to this stamp is in it.
  public var stamp: Stamp
  /// Those that have changed, as they are now, by asset. One that has become empty is zero.
  public var balances: [Balance]
  /// Oldest first: those that the account made, also refused ones, and the payments that it received.
  public var transfers: [TransferRecord]
  /// The rest comes as another update with the same stamp.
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
  /// Delisted ones too, ascending by dot.
  public var listings: [Listing]
  /// Every asset that a funded instrument or a deposit has named, alphabetically.
  public var assets: [Asset]

  public init(listings: [Listing] = [], assets: [Asset] = []) { (self.listings, self.assets) = (listings, assets) }
}

/// New or changed listings, and new assets: `list of Listing · list of Asset · u8 1 = more`.
///
/// The first update contains all listings and assets.
package struct CatalogUpdate: Equatable, Sendable, ByteRecord, ByteMessage {
  /// So many listings with terms fit a frame beside as many assets. A node of 0.3.0 sends more.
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
