/// The protocols that travel in the bytes of an `inspect` query. The raw value is the first byte.
///
/// They are not cases of `ClientQuery`, so that a program that switches over all queries still compiles.
package enum TunnelledProtocol: UInt8 {
  /// `LogFault` and `SyncFault`. The byte alone is `ClientQuery.leave`.
  case fault = 0
  /// The `Question`s that compare two nodes. It has all first bytes that no other protocol has.
  case comparison = 1
  /// The byte alone: see `RialtoClient.bookPaidOutWithdrawals`.
  case paidOut = 245
  /// `OlderHistoryQuestion`.
  case olderHistory = 246
  /// `ExportQuestion`.
  case export = 247
  /// `BackupRequest`.
  case backup = 248
  /// `KeyRequest`.
  case keys = 249
  /// The byte alone asks a node that has no cluster yet for its `Candidate`.
  case founding = 250
  /// `MoneyQuestion`.
  case money = 251
  /// The byte alone asks for a status without the hash of the trades.
  case briefStatus = 252
  /// `PresentQuestion`.
  case present = 253
  /// `MemberRequest`.
  case members = 254
  /// `HistoryQuestion`.
  case history = 255

  package init(of bytes: [UInt8]) { self = bytes.first.flatMap(Self.init(rawValue:)) ?? .comparison }
}
