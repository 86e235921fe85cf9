/// A point in the final history. It means the same at every node.
package struct LedgerPoint: Equatable, Sendable, ByteRecord {
  /// The sort key of the last entry.
  package var key: OrderKey
  package var entries: UInt64
  package var fills: UInt64

  package init(key: OrderKey, entries: UInt64, fills: UInt64) {
    (self.key, self.entries, self.fills) = (key, entries, fills)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let key = try OrderKey(stamp: field(\.key.stamp), origin: field(\.key.origin))
    try self.init(key: key, entries: field(\.entries), fills: field(\.fills))
  }
}

/// An account's total balances in the book's own ledger, at an exact `LedgerPoint`.
package struct LedgerTotals: Equatable, Sendable, ByteRecord {
  var point: LedgerPoint
  /// No entry up to this timestamp comes after the point.
  var finalThrough: Stamp
  var totals: [AccountStatement.Total]

  package init(point: LedgerPoint, finalThrough: Stamp, totals: [AccountStatement.Total]) {
    (self.point, self.finalThrough, self.totals) = (point, finalThrough, totals)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      point: field(\.point), finalThrough: field(\.finalThrough),
      totals: field.list(\.totals, "totals", max: Limits.assetsMax))
  }
}

/// The position of a transfer or a fill in a statement.
package struct MovementPosition: Comparable, Sendable, ByteRecord {
  /// The order of movements that have the same timestamp.
  ///
  /// Entries of several nodes can share a timestamp, and a fill does not record the entry that caused it. So within one
  /// timestamp, incoming funds are listed first and outgoing funds last. That keeps every running balance at or above
  /// 0.
  package enum Rank: UInt8, Sendable, ByteCodable {
    case deposit, paymentIn, fill, paymentOut, withdrawal
  }

  package var stamp: Stamp
  package var rank: Rank
  /// The row's primary key.
  package var row: UInt64

  /// With the defaults, it precedes every movement at that timestamp.
  package init(_ stamp: Stamp, _ rank: Rank = .deposit, row: UInt64 = 0) {
    (self.stamp, self.rank, self.row) = (stamp, rank, row)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.stamp), field(\.rank), row: field(\.row))
  }

  package static func < (left: Self, right: Self) -> Bool {
    (left.stamp, left.rank.rawValue, left.row) < (right.stamp, right.rank.rawValue, right.row)
  }
}

/// A query for an account's next movements: after a `MovementPosition`, before a timestamp, and not beyond a
/// `LedgerPoint`.
package struct MovementRange: Equatable, Sendable, ByteRecord {
  package var account: AccountID
  package var after: MovementPosition
  package var before: Stamp
  package var point: LedgerPoint
  /// The node may replace movements by credits that have the same wrapping sum in each asset. `MoneyQuery` encodes it.
  package var takesSums = false

  init(account: AccountID, after: MovementPosition, before: Stamp, point: LedgerPoint) {
    (self.account, self.after, self.before, self.point) = (account, after, before, point)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(account: field(\.account), after: field(\.after), before: field(\.before), point: field(\.point))
  }
}

package struct MovementPage: Equatable, Sendable, ByteRecord {
  /// This many fit in a frame: each takes less than 128 bytes.
  package static let countMax = 2_000

  package var movements: [AccountStatement.Movement] = []
  /// Where the range continues; nil at its end. A node bounds its work for a page, so even an empty one may have it.
  package var next: MovementPosition?

  package init() {}

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    movements = try field.list(\.movements, "movements", max: Self.countMax)
    next = try field(\.next)
  }
}

/// A query for an account's successful deposits or withdrawals, newest first.
package struct ExternalTransferSearch: Equatable, Sendable, ByteRecord {
  package var account: AccountID
  package var isDeposit: Bool
  /// Milliseconds since 1970, both inclusive.
  package var since: UInt64 = 0
  package var until = HistoryWindow.timeMax
  package var asset: Asset?
  /// Nil for both state currencies and coins. `MoneyQuery` encodes it.
  package var isStateCurrency: Bool?
  package var id: TransferID?
  package var offset: UInt64 = 0
  package var count = TransferPage.countMax

  package init(account: AccountID, isDeposit: Bool) { (self.account, self.isDeposit) = (account, isDeposit) }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(account: field(\.account), isDeposit: field(\.isDeposit))
    since = try field.varint(\.since, "since", in: 0...HistoryWindow.timeMax)
    until = try field.varint(\.until, "until", in: 0...HistoryWindow.timeMax)
    (asset, id, offset) = try (field(\.asset), field(\.id), field(\.offset))
    count = try field.varint(\.count, "count", in: 1...TransferPage.countMax)
  }
}
