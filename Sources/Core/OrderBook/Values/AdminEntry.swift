import Primitives

/// A final admin command, with its sender and its outcome. All nodes have the same admin entries.
public struct AdminEntry: Hashable, Sendable, ByteRecord {
  private static let actionBytesMax = 32
  private static let termsBytesMax = 640

  /// From 1, without gaps, in the order of entries. The count begins when the cluster adopts protocol version 4.
  public var number: UInt64
  public var entry: Dot
  public var stamp: Stamp
  /// Nil if the sender has shown no credential, which only a cluster that is not secure allows.
  public var author: KeyName?
  /// The gateway or other connection that has named `author`; nil if the node has checked that key itself.
  public var via: KeyName?
  /// `define-instrument`, `set-instrument`, `set-account`, `set-client-ids`, `deposit`, `withdrawal`, `payment` or
  /// `reconcile`. Later versions may add others.
  public var action: String
  public var account: AccountID?
  /// The payee of a payment.
  public var toAccount: AccountID?
  public var symbol: Symbol?
  public var asset: Asset?
  public var amount: Amount?
  public var id: TransferID?
  /// The terms that it names, such as `frozen=yes maker-fee=-0.0001`.
  public var terms: String?
  /// Nil if it took effect.
  public var rejectCause: RejectCause?

  package init(number: UInt64, entry: Dot, stamp: Stamp, action: String) {
    (self.number, self.entry, self.stamp, self.action) = (number, entry, stamp, action)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      number: field(\.number), entry: field(\.entry), stamp: field(\.stamp),
      action: field.text(\.action, "action", max: Self.actionBytesMax))
    (author, via) = try (field(\.author), field(\.via))
    (account, toAccount, symbol) = try (field(\.account), field(\.toAccount), field(\.symbol))
    (asset, amount, id) = try (field(\.asset), field(\.amount), field(\.id))
    let text = try field.text({ $0.terms ?? "" }, "terms", max: Self.termsBytesMax)
    terms = text.isEmpty ? nil : text
    rejectCause = try field(\.rejectCause)
  }
}
