import Primitives

/// Records the entry at which the book switched to protocol version 4.
struct Adoption: Hashable {
  var stamp: Stamp
  /// How many transfers the book had then. They count against no account.
  var transfers: Int
}

/// Protocol version 4, which gives each account a quota in every table: its adoption, and each account's usage.
extension MatchingEngine {
  /// Whether an entry has adopted protocol version 4. Entries before it follow the earlier version, so old logs keep
  /// their hashes.
  package var hasQuotas: Bool { adoption != nil }
  package var quotasSince: Stamp? { adoption?.stamp }

  /// Does nothing the second time.
  mutating func adoptQuotas() {
    guard !hasQuotas else { return }
    adoption = Adoption(stamp: lastKey.stamp, transfers: transfers.end)
    undoLog.push(UndoRecord(.adopted, slot: 0))
    beginOwnLists()
  }

  // MARK: Usage

  /// It leaves `openOrders` at 0: see `openOrderCount`.
  package func usage(of account: AccountID) -> AccountUsage { accountTable.usage(of: account) }

  @inline(never) func hasRoom(forUnbacked count: Int, of account: AccountID) -> Bool {
    let usage = usage(of: account)
    return !hasQuotas || Int(clamping: usage.unbackedOrders) + count <= usage.terms.unbackedOrdersMax
  }

  /// An order has begun to wait (1), or has ended that (-1).
  mutating func count(stop slot: UInt32, _ step: Int) {
    waitingCount += step
    if orders.terms[orders[slot].terms].isQueued { queuedOrders += step }
    if queue(ofWaiting: slot) == .stalled { stalledStops += step }
    guard orders[slot].balance == noSlot, books[book(of: slot)].money.isFunded else { return }
    accountTable.add(unbackedOrders: step, to: AccountID(orders[slot].account))
  }

  /// A transfer takes its id (1), or frees it (-1).
  mutating func count(_ record: TransferRecord, number: Int, _ step: Int) {
    guard let payer = record.transfer.idOwner, number >= adoption?.transfers ?? .max else { return }
    accountTable.add(payments: step, refusedPayments: record.rejectCause == nil ? 0 : step, to: payer)
  }
}
