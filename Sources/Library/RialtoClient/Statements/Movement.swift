extension AccountStatement {
  /// The sum of an account's free and locked funds in one asset.
  public struct Total: Hashable, Sendable, ByteRecord {
    public var asset: Asset
    public var amount: Amount

    package init(_ asset: Asset, _ amount: Amount) { (self.asset, self.amount) = (asset, amount) }

    public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      try self.init(field(\.asset), field(\.amount))
    }
  }

  /// The cause of a movement. Later versions may add more, so switch over it with a `default`.
  public struct Kind: RawRepresentable, Hashable, Sendable, CustomStringConvertible {
    public let rawValue: UInt8

    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public static let deposit = Kind(rawValue: 0)
    public static let withdrawal = Kind(rawValue: 1)
    /// A payment to or from another account.
    public static let payment = Kind(rawValue: 2)
    /// Each side of a trade has two movements: the asset that it receives, before any fee, and the asset that it pays.
    public static let buy = Kind(rawValue: 3)
    public static let sell = Kind(rawValue: 4)
    /// A debit for the trader, and a credit for account 0.
    public static let fee = Kind(rawValue: 5)
    /// A credit for the maker, and a debit for account 0.
    public static let rebate = Kind(rawValue: 6)

    private static let names = ["deposit", "withdrawal", "payment", "buy", "sell", "fee", "rebate"]

    public var description: String { rawValue < Self.names.count ? Self.names[Int(rawValue)] : "unknown\(rawValue)" }
  }

  /// One change to an account's balance in one asset.
  public struct Movement: Hashable, Sendable, ByteRecord {
    public var stamp: Stamp
    public var kind: Kind
    public var asset: Asset
    /// The amount moved. It is always above zero; `isCredit` gives the direction.
    public var amount: Amount
    /// Whether the account has gained the amount.
    public var isCredit: Bool
    /// The account's total balance in the asset after this movement. The statement computes it, so it is not encoded.
    public var balance = Amount.zero
    /// The id of the transfer's entry, or of the account's order. Nil for the fees that account 0 receives and the
    /// rebates that it pays.
    public var entry: Dot?
    public var transferID: TransferID?
    /// The other account of a payment. A trade never reveals its counterparty.
    public var otherAccount: AccountID?
    /// The number of the trade that caused this movement, including a fee or a rebate.
    public var trade: UInt64?
    public var symbol: Symbol?

    package init(_ stamp: Stamp, _ kind: Kind, _ asset: Asset, _ amount: Amount, isCredit: Bool) {
      (self.stamp, self.kind, self.asset, self.amount, self.isCredit) = (stamp, kind, asset, amount, isCredit)
    }

    public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
      try self.init(
        field(\.stamp), Kind(rawValue: field(\.kind.rawValue)), field(\.asset), field(\.amount),
        isCredit: field(\.isCredit))
      (entry, transferID, otherAccount) = try (field(\.entry), field(\.transferID), field(\.otherAccount))
      (trade, symbol) = try (field(\.trade), field(\.symbol))
    }

    /// In units of 10^-18; negated for a debit.
    package var change: UInt128 { isCredit ? amount.units : 0 &- amount.units }
  }
}
