import OrderBook
import Primitives

/// A list of an account's successful transfers of one kind, or of its rejected ones. Each list has its own key in the
/// index by account, so a flood of payments does not slow queries of another list. The keys depend on the raw values.
package enum TransferList: UInt8, CaseIterable, Sendable {
  case deposits = 1
  case withdrawals, paymentsIn, paymentsOut, rejected

  var owner: String {
    switch self {
    case .deposits, .paymentsIn: "to_account"
    case .withdrawals, .paymentsOut: "from_account"
    case .rejected: "coalesce(from_account, to_account)"
    }
  }

  var condition: String {
    switch self {
    case .deposits: "reason = 0 AND from_account IS NULL"
    case .withdrawals: "reason = 0 AND to_account IS NULL"
    case .paymentsIn: "reason = 0 AND from_account NOT NULL"
    case .paymentsOut: "reason = 0 AND to_account NOT NULL"
    case .rejected: "reason <> 0"
    }
  }
}

/// A search for transfers. Its SQL condition decides which rows match. The index by account only supplies candidates.
private struct TransferSearch {
  /// Its parameters begin with `?2`.
  private(set) var condition: String
  private(set) var values: [any SQLiteValue]
  var keys: (PostingKeys) -> [UInt64]
  /// These bounds spare candidates. The condition must imply them.
  var stamps: ClosedRange<UInt64> = 0 ... .max
  var numbers: ClosedRange<UInt64> = 0 ... .max
  var tags: ClosedRange<UInt64> = 0 ... .max
  var isNewestFirst = false

  init(_ lists: [TransferList], of account: AccountID) {
    condition = "(" + lists.map { "\($0.owner) = ?2 AND \($0.condition)" }.joined(separator: " OR ") + ")"
    values = [account]
    keys = { keys in lists.flatMap { [keys.key(account, $0), keys.key(account, $0, isStateCurrency: true)] } }
  }

  init(_ id: TransferID, owner: AccountID?) {
    condition = "id = ?2 AND \(StoreSchema.idOwnerSQL) IS ?3"
    (values, keys) = ([id, owner], { [$0.key(owner: owner, id)] })
  }

  /// - Parameter more: has a plain `?` for each value.
  mutating func require(_ more: String, _ given: any SQLiteValue...) {
    condition += " AND " + more
    values += given
  }

  func postings(_ hashing: PostingKeys) -> PostingSearch {
    var search = PostingSearch(among: keys(hashing))
    (search.stamps, search.numbers, search.tags, search.isFromEnd) = (stamps, numbers, tags, isNewestFirst)
    return search
  }
}

/// Finds transfers by account and by id. Call these within `withTables`, and only if `numbersTransfers`.
extension StoreReader {
  /// The newest row with this id, up to a number. An id may be used again once it is forgotten.
  /// - Parameter account: nil for a row of any account.
  package func transfer(
    _ id: TransferID, owner: AccountID?, of account: AccountID? = nil, through last: UInt64
  ) throws(StoreError) -> NumberedTransfer? {
    var search = TransferSearch(id, owner: owner)
    if let account { search.require("coalesce(from_account, to_account) = ?", account) }
    return try transfers(search, downFrom: last, count: 1).first
  }

  /// The transfers that an account has made or was paid by, newest first, from the number `last` back.
  package func transfers(
    of account: AccountID, downFrom last: UInt64, count: Int
  ) throws(StoreError) -> [NumberedTransfer] {
    try transfers(TransferSearch(TransferList.allCases, of: account), downFrom: last, count: count)
  }

  /// Ascending by timestamp, then entry id.
  package func transfers(
    _ lists: [TransferList], of account: AccountID, after key: (stamp: Stamp, dot: UInt64),
    through last: Stamp = Stamp(.max),
    count: Int
  ) throws(StoreError) -> [TransferRecord] {
    guard key.stamp <= last else { return [] }
    var search = TransferSearch(lists, of: account)
    search.require("(stamp, dot) > (?, ?)", Int64(clamping: key.stamp.value), Int64(clamping: key.dot))
    search.require("stamp <= ?", Int64(clamping: last.value))
    search.stamps = key.stamp.value...last.value
    return try rows(search, DerivedTable.transfers.sql.select, count: count) { try TransferRecord($0) }
  }

  /// Returns deposits or withdrawals newest first, and their total number without `offset` and `count`.
  /// - Parameter isStateCurrency: nil for both state currencies and coins.
  /// - Complexity: O(`count`) rows. The total reads the open chunk, and the first and last block in each other chunk.
  package func externalTransfers(
    of account: AccountID, isDeposit: Bool, from first: Stamp, through last: Stamp, asset: Asset?,
    isStateCurrency: Bool?, id: TransferID?, offset: UInt64, count: Int
  ) throws(StoreError) -> (records: [TransferRecord], total: UInt64) {
    guard first <= last else { return ([], 0) }
    let (list, skipped): (TransferList, Int) = (isDeposit ? .deposits : .withdrawals, Int(clamping: offset))
    var search = TransferSearch([list], of: account)
    search.require("stamp BETWEEN ? AND ?", Int64(clamping: first.value), Int64(clamping: last.value))
    (search.stamps, search.isNewestFirst) = (first.value...last.value, true)
    if let asset { search.require("asset = ?", asset) }
    func isMeant(_ found: Asset?) -> Bool { isStateCurrency == nil || found?.isStateCurrency == isStateCurrency }
    if let id {
      search.require("id = ?", id)
      search.keys = { [$0.key(owner: nil, id)] }
    } else {
      if let isStateCurrency { search.keys = { [$0.key(account, list, isStateCurrency: isStateCurrency)] } }
      if let asset { search.keys = { [$0.key(account, list, asset)] } }
      let low = TransferPostings.tag(account, isStateCurrency: isStateCurrency ?? false)
      search.tags = low...TransferPostings.tag(account, isStateCurrency: isStateCurrency ?? true)
      let one = try candidate(of: search, DerivedTable.transfers.sql.select)
      let page = try indexedPage(search.postings, offset: skipped, count: count) { number in
        let record = try one.row(numbered: number) { try TransferRecord($0) }
        return isMeant(record?.transfer.asset) ? record : nil
      }
      if let page { return page }
    }
    let found = try rows(search, "SELECT dot, asset FROM transfers", count: .max) {
      (dot: $0.int(0), isMeant: isMeant(Asset($0.string(1))))
    }
    let all = found.filter { $0.isMeant }
    var records: [TransferRecord] = []
    for row in all.dropFirst(skipped).prefix(count) { records += try transfers("WHERE dot = ?", [row.dot]) }
    return (records, UInt64(all.count))
  }

  private func transfers(
    _ search: TransferSearch, downFrom last: UInt64, count: Int
  ) throws(StoreError) -> [NumberedTransfer] {
    var search = search
    // The plus keeps SQLite from preferring the index of numbers.
    search.require("+number <= ?", Int64(clamping: last))
    (search.numbers, search.isNewestFirst) = (0...last, true)
    return try rows(search, DerivedTable.transfers.sql.select, count: count, NumberedTransfer.init)
  }

  /// The first rows that match. Without a complete and sound index by account, SQLite finds them.
  private func rows<Row>(
    _ search: TransferSearch, _ select: String, count: Int, _ read: (SQLiteStatement) throws -> Row
  ) throws(StoreError) -> [Row] {
    let one = try candidate(of: search, select)
    let indexed = try indexedTransfers(search.postings, count: count) { try one.row(numbered: $0, read) }
    if let indexed { return search.isNewestFirst ? indexed.reversed() : indexed }
    let order = search.isNewestFirst ? "stamp DESC, dot DESC" : "stamp, dot"
    return try database.rows(
      "\(select) WHERE \(search.condition) ORDER BY \(order) LIMIT ?1", [count] + search.values, read)
  }

  private func candidate(of search: TransferSearch, _ select: String) throws(StoreError) -> SQLiteStatement {
    try database.statement("\(select) WHERE number = ?1 AND \(search.condition)", [0] + search.values)
  }
}

extension SQLiteStatement {
  fileprivate func row<Row>(numbered number: Int64, _ read: (SQLiteStatement) throws -> Row) throws -> Row? {
    defer { reset() }
    _ = number.bind(to: handle, at: 1)
    return try step() ? try read(self) : nil
  }
}
