/// An audit of the ledger as it was at one moment, which runs incrementally while the book changes.
///
/// It sums the open orders first, and then the balances. A balance that is about to change is added to the sum early.
/// If an order changes before the scan reaches it, the change is subtracted from the sum that the scan will find.
package final class FundsScan {
  private enum Mark: UInt8 { case unseen, added, overdrawn }

  /// Scanning an order takes as long as scanning this many balances.
  private static let orderUnits = 8

  /// By the asset's place in the ledger.
  private var audits: [AssetAudit] = []
  /// By balance: the units that its orders need, less those that it has locked.
  ///
  /// Not a slab: the first touch of one of its large pages takes milliseconds.
  private var shortfalls: ContiguousArray<UInt128> = []
  private var marks: ContiguousArray<Mark> = []
  /// The slots that are left.
  private var orderSlots: Range<UInt32> = 0..<0
  private var balanceSlots: Range<UInt32> = 0..<0

  package init() {}

  /// Fills the scan's memory in steps, so that it can begin at once.
  /// - Returns: whether that is done.
  @discardableResult
  package func prepare(for book: borrowing MatchingEngine, unitsMax: Int) -> Bool {
    let end = Int(book.ledger.end)
    if marks.isEmpty {
      // The ledger may grow between steps.
      shortfalls.reserveCapacity(end + end / 4)
      marks.reserveCapacity(end + end / 4)
    }
    let count = max(0, min(unitsMax, end - marks.count))
    shortfalls += repeatElement(0, count: count)
    marks += repeatElement(.unseen, count: count)
    return marks.count >= end
  }

  fileprivate func begin(_ book: borrowing MatchingEngine) {
    prepare(for: book, unitsMax: .max)
    audits = book.ledger.assets.map { asset in
      var audit = AssetAudit(asset: asset.name)
      audit.supply = Amount(units: asset.supply)
      return audit
    }
    (orderSlots, balanceSlots) = (1..<(audits.isEmpty ? 1 : book.orders.slotsEnd), 1..<book.ledger.end)
  }

  /// - Returns: whether the scan is complete.
  @discardableResult
  fileprivate func advance(_ book: borrowing MatchingEngine, unitsMax: Int) -> Bool {
    let count = max(1, unitsMax / Self.orderUnits)
    for slot in orderSlots.prefix(count) { add(order: slot, book) }
    orderSlots = orderSlots.dropFirst(count)
    guard orderSlots.isEmpty else { return false }
    for slot in balanceSlots.prefix(unitsMax) {
      book.ledger.check(slot)
      let balance = book.ledger[slot]
      guard balance.asset < audits.count else { continue }
      add(balance, in: slot)
      if shortfalls[Int(slot)] != 0 || marks[Int(slot)] == .overdrawn { audits[Int(balance.asset)].wrongAccounts += 1 }
    }
    balanceSlots = balanceSlots.dropFirst(unitsMax)
    return balanceSlots.isEmpty
  }

  fileprivate var result: [AssetAudit] { audits.sorted { $0.asset < $1.asset } }

  private func add(order slot: UInt32, _ book: borrowing MatchingEngine) {
    let order = book.orders.address(slot)
    // A free slot still holds its last order.
    guard book.check(order: slot), book.index.slot(of: order.pointee.dot) == slot else { return }
    let row = book.book(of: slot)
    guard book.books[row].money.isFunded else { return }
    let asset = book.books.tender(row, order.pointee.side).asset
    need(book.cost(of: order, lots: order.pointee.openLots), asset, book.ledger.find(order.pointee.account, asset))
  }

  private func need(_ units: UInt128, _ asset: UInt32, _ balance: UInt32) {
    if asset < audits.count { audits[Int(asset)].needed.addWrapping(units) }
    if balanceSlots.contains(balance) { shortfalls[Int(balance)] &+= units }
  }

  /// Adds a balance, unless it was added before or is newer than the scan.
  func add(_ balance: BalanceSlot, in slot: UInt32) {
    guard balanceSlots.contains(slot), marks[Int(slot)] == .unseen, balance.asset < audits.count else { return }
    marks[Int(slot)] = balance.free > Amount.max.units ? .overdrawn : .added
    shortfalls[Int(slot)] &-= balance.locked
    audits[Int(balance.asset)].add(balance)
  }

  /// Records that the order in a slot needs `units` more; a negated value means fewer.
  fileprivate func noteChange(ofOrder slot: UInt32, by units: UInt128, asset: UInt32, balance: UInt32) {
    if orderSlots.contains(slot) { need(0 &- units, asset, balance) }
  }
}

extension MatchingEngine {
  package enum AuditProgress: Equatable {
    case inFlight
    case complete([AssetAudit])
    /// The scan began in another book.
    case lost
  }

  /// Adds up balances and open orders, for each asset, alphabetically.
  /// - Complexity: O(balances + slots of orders).
  public func auditFunds() -> [AssetAudit] {
    let scan = FundsScan()
    scan.begin(self)
    scan.advance(self, unitsMax: .max)
    return scan.result
  }

  /// Begins a new scan, whose result is what `auditFunds` gives now.
  /// - Precondition: the book is not rolled back beyond this point until the scan is complete.
  package mutating func beginAudit(_ scan: FundsScan) {
    scan.begin(self)
    ledger.scan = scan
  }

  /// - Complexity: O(`unitsMax`).
  package mutating func continueAudit(_ scan: FundsScan, unitsMax: Int) -> AuditProgress {
    guard ledger.scan === scan else { return .lost }
    guard scan.advance(self, unitsMax: unitsMax) else { return .inFlight }
    endAudit()
    return .complete(scan.result)
  }

  package mutating func endAudit() { ledger.scan = nil }

  @inline(never) func notifyScan(of order: UnsafeMutablePointer<OrderSlot>, locking units: UInt128) {
    let (slot, balance) = (UInt32(order - orders.address(noSlot)), order.pointee.balance)
    ledger.scan?.noteChange(ofOrder: slot, by: units, asset: ledger[balance].asset, balance: balance)
  }
}

extension AssetAudit {
  fileprivate mutating func add(_ balance: BalanceSlot) {
    free.addWrapping(balance.free)
    locked.addWrapping(balance.locked)
    if !balance.isEmpty { accounts += 1 }
  }
}

extension Amount {
  fileprivate mutating func addWrapping(_ more: UInt128) { self = Amount(units: units &+ more) }
}
