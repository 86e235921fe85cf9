/// A query of the ledger or the listings: `kind u8 · fields`.
///
/// | kind | returns | fields |
/// |---|---|---|
/// | 1 | listings, ascending by id | id to start after, none at first · `ReadLevel` |
/// | 2 | an account's balances | account · [asset to start after] · `ReadLevel` |
/// | 3 | the first transfer with an id | id · [owner] |
/// | 4 | an account's transfers, newest first | account · [number to end before] · count |
/// | 5 | the audit | [asset to start after] |
/// | 6 | an account's terms and usage | account |
/// | 7 | an account's totals, once a majority confirms that they are current | account |
/// | 8 | a page of an account's movements | `MovementRange` |
/// | 9 | an account's deposits or withdrawals | `ExternalTransferSearch` |
/// | 12 | `OrderConditions` | [account] · instrument, or none · `ReadLevel` |
/// | 13 | `RetentionReport` | |
/// | 14 | as 3, but only a transfer of this account; needs protocol version 6 | id · [owner] · account |
/// | 15 | no bytes. This lane may then send the transfer although its asset or payee is unknown | `Transfer` |
/// | 16 | as 9, but only state currencies or only coins | `ExternalTransferSearch` · whether state currencies |
/// | 17 | as 8, for a client that needs only their sums | `MovementRange` |
package enum MoneyQuery: Equatable, Sendable, ByteMessage {
  case listings(after: Dot, ReadLevel)
  case funds(AccountID, after: Asset?, ReadLevel)
  case conditions(AccountID?, instrument: Dot, ReadLevel)
  case transfer(TransferID, owner: AccountID?, of: AccountID? = nil)
  case transfers(AccountID, before: UInt64?, count: Int)
  case audit(after: Asset?)
  case usage(AccountID)
  case totals(AccountID)
  case movements(MovementRange)
  case externalTransfers(ExternalTransferSearch)
  case retention
  case force(Transfer)

  var level: ReadLevel {
    switch self {
    case .listings(_, let level), .funds(_, _, let level), .conditions(_, _, let level): level
    case .transfer, .transfers, .audit, .usage, .totals, .movements, .externalTransfers, .retention, .force: .final
    }
  }

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .listings(let after, let level): writer.writeKind(1, after, level)
    case .funds(let account, let after, let level): writer.writeKind(2, account, after, level)
    case .conditions(let account, let instrument, let level): writer.writeKind(12, account, instrument, level)
    case .transfer(let id, let owner, nil): writer.writeKind(3, id, owner)
    case .transfer(let id, let owner, let account?): writer.writeKind(14, id, owner, account)
    case .transfers(let account, let before, let count): writer.writeKind(4, account, before, count)
    case .audit(let after): writer.writeKind(5, after)
    case .usage(let account): writer.writeKind(6, account)
    case .totals(let account): writer.writeKind(7, account)
    case .movements(let range): writer.writeKind(range.takesSums ? 17 : 8, range)
    case .externalTransfers(let search):
      if let flag = search.isStateCurrency { writer.writeKind(16, search, flag) } else { writer.writeKind(9, search) }
    case .retention: writer.write(UInt8(13))
    case .force(let transfer): writer.writeKind(15, transfer)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("money query") {
    case 1: self = try .listings(after: reader.readEntry("instrument"), reader.readField())
    case 2: self = try .funds(reader.readField(), after: reader.readField(), reader.readField())
    case 3: self = try .transfer(reader.readField(), owner: reader.readField())
    case 4:
      self = try .transfers(
        reader.readField(), before: reader.readField(),
        count: reader.readVarint("count", in: 1...TransferPage.countMax))
    case 5: self = .audit(after: try reader.readField())
    case 6: self = .usage(try reader.readField())
    case 7: self = .totals(try reader.readField())
    case 8: self = .movements(try reader.readField())
    case 9: self = .externalTransfers(try reader.readField())
    case 12: self = try .conditions(reader.readField(), instrument: reader.readEntry("instrument"), reader.readField())
    case 13: self = .retention
    case 14: self = try .transfer(reader.readField(), owner: reader.readField(), of: reader.readField() as AccountID)
    case 15: self = .force(try reader.readField())
    case 16:
      var search: ExternalTransferSearch = try reader.readField()
      search.isStateCurrency = .some(try reader.readField() as Bool)
      self = .externalTransfers(search)
    case 17:
      var range: MovementRange = try reader.readField()
      range.takesSums = true
      self = .movements(range)
    case let kind: throw .unknown(field: "money query", value: UInt64(kind))
    }
  }
}

/// The answer to a `MoneyQuery`, in the bytes of a `record` answer: `kind u8 · body`.
package indirect enum MoneyAnswer: Equatable, Sendable, ByteMessage {
  /// This many listings, balances or assets fit in a frame. A shorter list is the last one.
  package static let rowsMax = 1_536

  case listings([Listing])
  case funds(AccountFunds)
  case conditions(OrderConditions)
  case transfer(TransferRecord?)
  /// A node searches only part of all transfers for one answer, so a page may be short and have a `next`.
  case transfers(TransferPage)
  case audit(FundsAudit)
  case usage(AccountUsage)
  case totals(LedgerTotals)
  case movements(MovementPage)
  case externalTransfers([TransferRecord], total: UInt64)
  /// Notifies a member that this node has only the movements after a timestamp. Those after `lasting` stay for a while.
  case historyBegins(Stamp, lasting: Stamp)
  case retention(RetentionReport)

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .listings(let listings): writer.writeKind(1, listings)
    case .funds(let funds): writer.writeKind(2, funds)
    case .conditions(let conditions): writer.writeKind(12, conditions)
    case .transfer(let record): writer.writeKind(3, record)
    case .transfers(let page): writer.writeKind(4, page)
    case .audit(let audit): writer.writeKind(5, audit)
    case .usage(let usage): writer.writeKind(6, usage)
    case .totals(let totals): writer.writeKind(7, totals)
    case .movements(let page): writer.writeKind(8, page)
    case .externalTransfers(let records, let total): writer.writeKind(9, records, total)
    case .historyBegins(let stamp, let lasting): writer.writeKind(10, stamp, lasting)
    case .retention(let report): writer.writeKind(13, report)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("money answer") {
    case 1: self = .listings(try reader.readList("listings", max: Self.rowsMax))
    case 2: self = .funds(try reader.readField())
    case 3: self = .transfer(try reader.readField())
    case 4: self = .transfers(try reader.readField())
    case 5: self = .audit(try reader.readField())
    case 6: self = .usage(try reader.readField())
    case 7: self = .totals(try reader.readField())
    case 8: self = .movements(try reader.readField())
    case 9:
      self = try .externalTransfers(reader.readList("transfers", max: TransferPage.countMax), total: reader.readField())
    case 10: self = try .historyBegins(reader.readField(), lasting: reader.readField())
    case 12: self = .conditions(try reader.readField())
    case 13: self = .retention(try reader.readField())
    case let kind: throw .unknown(field: "money answer", value: UInt64(kind))
    }
  }
}
