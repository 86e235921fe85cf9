import RialtoClient

/// Answers `MoneyQuery`s from one book.
struct LedgerReader {
  /// The timestamp that answers carry.
  let stamp: Stamp
  /// Later entries are not final.
  let point: LedgerPoint
  /// A majority of the members has attested this node's book up to here.
  let attestedThrough: Stamp
  /// `PayoutLock.withheldSince`; nil for a session that books the withdrawals which were paid out.
  var withheldSince: Stamp?

  /// - Parameter account: the only account whose transfers may be found by their id; nil for all.
  func answer(
    _ query: MoneyQuery, for account: AccountID?, from book: borrowing MatchingEngine
  ) -> Result<MoneyAnswer, RequestRefusal> {
    switch query {
    case .listings(let after, _):
      return .success(.listings(Self.page(book.listings) { after.isNone || after < $0.dot }))
    case .funds(let account, let after, _):
      let balances = Self.page(book.balances(of: account)) { Self.follows($0.asset, after) }
      let deadline = book.deadline(of: account)?.stamp
      return .success(.funds(AccountFunds(account: account, stamp: stamp, balances: balances, deadline: deadline)))
    case .conditions(let account, let instrument, _):
      return .success(.conditions(OrderConditions(of: account, in: instrument, book)))
    case .transfer(let id, let owner, let named):
      let record = book.transfer(id, owner: owner).flatMap { isFinal($0) ? $0 : nil }
      return judge(record, owner: owner, for: account ?? named)
    case .transfers(let account, let before, let count):
      return transfers(of: account, before: before, count: count, book).flatMap(judge)
    case .retention: return .success(.retention(RetentionReport(book)))
    case .usage(let account): return .success(.usage(book.usage(of: account)))
    case .totals(let account):
      let totals = book.balances(of: account).map {
        AccountStatement.Total($0.asset, $0.wrappingTotal)
      }
      return .success(.totals(LedgerTotals(point: point, finalThrough: stamp, totals: totals)))
    case .audit: preconditionFailure("FundsAuditor answers audits")
    case .movements, .externalTransfers: preconditionFailure("the tables answer these")
    case .force: preconditionFailure("QueryRouter answers it")
    }
  }

  /// The search that must complete an answer of the book; nil if no forgotten transfer can belong to the answer.
  func search(
    completing query: MoneyQuery, for account: AccountID?, _ found: Result<MoneyAnswer, RequestRefusal>,
    _ book: borrowing MatchingEngine
  ) -> ForgottenTransferSearch? {
    let forgotten = UInt64(clamping: book.rememberedTransfers.lowerBound)
    guard forgotten > 0 else { return nil }
    switch (query, found) {
    case (.transfer(let id, let owner, let named), _):
      // The ids of payments belong to their payer. Those of deposits and withdrawals are shared by all accounts.
      let maker = owner == nil ? account ?? named : nil
      let known = book.transfer(id, owner: owner).map {
        isFinal($0) && maker ?? $0.transfer.account == $0.transfer.account
      }
      return known == true ? nil : ForgottenTransferSearch(target: .one(id, owner: owner, of: maker), last: forgotten)
    case (.transfers(let account, _, let count), .success(.transfers(let page))) where page.records.count < count:
      return page.next.map {
        ForgottenTransferSearch(target: .page(account, count: count - page.records.count), last: $0)
      }
    default: return nil
    }
  }

  /// Completes an answer of the book with the result of its search.
  func answer(
    _ query: MoneyQuery, for account: AccountID?, _ found: Result<MoneyAnswer, RequestRefusal>,
    _ forgotten: Result<TransferPage, RequestRefusal>
  ) -> Result<MoneyAnswer, RequestRefusal> {
    if case .transfer(_, let owner, let named) = query {
      // While payouts are locked, the other members confirm no withdrawal either.
      if case .failure = forgotten, owner == nil, withheldSince != nil { return .failure(.withheld) }
      return forgotten.flatMap { judge($0.records.first, owner: owner, for: account ?? named) }
    }
    guard case .success(.transfers(let newer)) = found else { return found }
    switch forgotten {
    case .success(let older): return judge(TransferPage(records: newer.records + older.records, next: older.next))
    case .failure(let refusal): return newer.records.isEmpty ? .failure(refusal) : judge(newer)
    }
  }

  /// - Parameter record: the final transfer with the id that was looked up.
  private func judge(
    _ record: TransferRecord?, owner: AccountID?, for account: AccountID?
  ) -> Result<MoneyAnswer, RequestRefusal> {
    guard let record, account.map(record.concerns) ?? true else {
      return owner == nil && withheldSince != nil ? .failure(.withheld) : .success(.transfer(nil))
    }
    if record.transfer.kind == .withdrawal, withheldSince != nil { return .failure(.withheld) }
    // Money leaves the venue on this answer, so one node's memory is not enough for it.
    guard record.transfer.kind != .withdrawal || record.stamp <= attestedThrough else {
      return .failure(RequestRefusal(.timedOut, "a majority has not confirmed this withdrawal's outcome yet"))
    }
    return .success(.transfer(record))
  }

  private func judge(_ page: TransferPage) -> Result<MoneyAnswer, RequestRefusal> {
    guard let withheldSince else { return .success(.transfers(page)) }
    let isWithheld = page.records.contains { $0.transfer.kind == .withdrawal && $0.stamp >= withheldSince }
    return isWithheld ? .failure(.withheld) : .success(.transfers(page))
  }

  static func page(of assets: [AssetAudit], after: Asset?, at stamp: Stamp) -> MoneyAnswer {
    .audit(FundsAudit(stamp: stamp, assets: page(assets) { follows($0.asset, after) }))
  }

  /// The book keeps transfers in the order of their entries, so the final ones come first and have the same numbers at
  /// every node.
  private func transfers(
    of account: AccountID, before: UInt64?, count: Int, _ book: borrowing MatchingEngine
  ) -> Result<TransferPage, RequestRefusal> {
    var number = book.rememberedTransfers.upperBound
    while let newest = book.transfer(number: number - 1), !isFinal(newest) { number -= 1 }
    guard before ?? 0 <= UInt64(number) else {
      let text = "only \(number.counted("transfer")) of the cluster are final here; check the page's position, or retry"
      return .failure(RequestRefusal(.busy, text))
    }
    // One more than the page holds: the next page begins with it.
    let end = before.map { Int($0) } ?? number
    let numbers = book.transferNumbers(of: account, below: end, count: count + 1)
    let records = numbers.prefix(count).compactMap { book.transfer(number: $0) }
    guard records.count == min(count, numbers.count) else { return .failure(.rebuilding) }
    let next = numbers.dropFirst(count).first.map { $0 + 1 } ?? min(end, book.rememberedTransfers.lowerBound)
    return .success(TransferPage(records: records, next: next > 0 ? UInt64(next) : nil))
  }

  private func isFinal(_ record: TransferRecord) -> Bool {
    OrderKey(stamp: record.stamp, origin: record.entry.origin) <= point.key
  }

  private static func page<Row>(_ rows: [Row], _ isAfter: (Row) -> Bool) -> [Row] {
    Array(rows.drop { !isAfter($0) }.prefix(MoneyAnswer.rowsMax))
  }

  private static func follows(_ asset: Asset, _ last: Asset?) -> Bool { last.map { $0 < asset } ?? true }
}
