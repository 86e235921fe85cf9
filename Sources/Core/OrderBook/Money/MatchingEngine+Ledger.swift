import Primitives

/// Transfers, and queries of the ledger.
extension MatchingEngine {
  @inline(never) mutating func applyTransfer(_ transfer: Transfer, _ dot: Dot, _ tape: inout EventTape) {
    guard !transfer.id.isNone else { return tape.refuse(dot, .invalidTransfer) }
    if let first = transfers.find(transfer.id, owner: transfer.idOwner), seam(.transferID, true) {
      return tape.refuse(dot, first.transfer == transfer ? .repeated : .duplicateID, first.entry)
    }
    guard transferCount < idsMax(for: transfer) else { return tape.refuse(dot, .tooManyTransfers) }
    let rejection = refusal(of: transfer)
    if rejection == nil {
      let (asset, units) = (ledger.place(of: transfer.asset) ?? addAsset(transfer.asset), transfer.amount.units)
      if let from = transfer.from { credit(ledger.open(from.value, asset), 0 &- units) }
      if let to = transfer.to { credit(ledger.open(to.value, asset), units) }
      ledger.assets[Int(asset)].supply &+= transfer.inflow
    }
    let record = TransferRecord(transfer, entry: dot, stamp: lastKey.stamp, rejection: rejection)
    count(record, number: transfers.end, 1)
    transfers.append(record)
    if transferCount == 1 { scheduleForgetting() }
    undoLog.push(UndoRecord(.transferred, slot: 0))
    if let rejection { tape.refuse(dot, rejection) } else { tape.append(.done(entry: dot)) }
  }

  /// Payments end first and withdrawals last. A restored cluster pays nothing out before its reconciliation.
  func idsMax(for transfer: Transfer) -> Int {
    guard transfer.idOwner == nil else { return Limits.transfersForPaymentsMax }
    let letsMoneyOut = transfer.kind == .withdrawal || transfer.isReconciliation
    return hasBudgets && letsMoneyOut ? Limits.transfersForWithdrawalsMax : Limits.transfersMax
  }

  /// Why a transfer with a new id would move no money now.
  package func refusal(of transfer: Transfer) -> RejectCause? {
    guard transfer.from != transfer.to else { return .invalidTransfer }
    guard transfer.amount > .zero, transfer.amount <= .max else { return .invalidAmount }
    if let from = transfer.from, isFrozen(from), seam(.frozenPayment, true) { return .frozen }
    guard let asset = ledger.place(of: transfer.asset) else {
      if transfer.from != nil { return .insufficientFunds }
      return ledger.assets.count < Limits.assetsMax ? nil : .tooManyAssets
    }
    guard let from = transfer.from else {
      return ledger.assets[Int(asset)].supply <= Amount.max.units - transfer.amount.units ? nil : .invalidAmount
    }
    let isCovered = transfer.amount.units <= ledger.free(ledger.find(from.value, asset))
    return isCovered || !checksFunds ? nil : .insufficientFunds
  }

  mutating func addAsset(_ asset: Asset) -> UInt32 {
    undoLog.push(UndoRecord(.assetAdded, slot: 0))
    return ledger.add(asset)
  }

  /// Its balances have undo records of their own.
  mutating func undoTransfer() {
    defer { if transferCount == 0 { scheduleForgetting() } }
    guard let record = transfers.removeLast() else { return }
    count(record, number: transfers.end, -1)
    guard record.rejectCause == nil, let asset = ledger.place(of: record.transfer.asset) else { return }
    ledger.assets[Int(asset)].supply &-= record.transfer.inflow
  }

  // MARK: Asking

  /// Every asset that an instrument or a deposit has named, alphabetically.
  public var assets: [Asset] { ledger.assets.map(\.name).sorted() }

  /// The account's balances that are not empty, by asset.
  /// - Complexity: O(assets).
  public func balances(of account: AccountID) -> [Balance] {
    let slots = ledger.assets.indices.map { ledger.find(account.value, UInt32($0)) }
    return slots.filter { ledger.check($0) && !ledger[$0].isEmpty }.map { ledger.balance($0) }.sorted {
      $0.asset < $1.asset
    }
  }

  package func free(_ asset: Asset, of account: AccountID) -> Amount {
    ledger.place(of: asset).map { Amount(units: ledger.free(ledger.find(account.value, $0))) } ?? .zero
  }

  /// All balances that are not empty, by asset and then account.
  /// - Complexity: O(n log n) for n balances.
  public var allBalances: [Balance] {
    let lists = ledger.sortedSlots
    return assets.compactMap { ledger.place(of: $0) }.flatMap { lists[Int($0)] }.map { ledger.balance($0) }
  }

  /// How many transfer ids are taken. Forgotten transfers do not count.
  public var transferCount: Int { transfers.remembered.count }

  /// The first transfer of an id; nil also if it is forgotten.
  /// - Parameter owner: as `Transfer.idOwner`.
  public func transfer(_ id: TransferID, owner: AccountID?) -> TransferRecord? { transfers.find(id, owner: owner) }

  /// A transfer by its place in the order of entries, from 0; nil if there is none, or it is forgotten.
  public func transfer(number: Int) -> TransferRecord? {
    transfers.remembered.contains(number) ? transfers[number] : nil
  }

  /// The numbers of the remembered transfers below `end` that an account has made or was paid by, newest first.
  /// - Complexity: O(count) if the transfer just below `end` is one of them; else also O(its transfers from `end` on).
  package func transferNumbers(of account: AccountID, below end: Int, count: Int) -> [Int] {
    transfers.numbers(of: account, below: end, count: count)
  }
}

extension Transfer {
  /// Units that enter the venue; negated for a withdrawal.
  var inflow: UInt128 { from == nil ? amount.units : to == nil ? 0 &- amount.units : 0 }
}
