import EventLog
import OrderBook
import Primitives

/// Writes the tables of money.
///
/// Balances are not copied from the book. They follow from transfers, fills and open orders, so they stay in step with
/// the other tables, and `verify` can hold them against the book's own ledger.
extension Store {
  /// - Parameter lastFill: the number of the last fill before the run.
  /// - Precondition: in a transaction that has written the run's instruments.
  func writeMoney(_ tally: AuditTally, _ run: AppliedRun, after lastFill: UInt64) throws(StoreError) {
    var changes = BalanceChanges()
    for index in tally.instruments {
      guard case .command(.instrument(let instrument)) = run.items[index].entry.payload else { continue }
      if instrument.funding != nil { try put(Listing(dot: run.items[index].dot, instrument: instrument)) }
    }
    for index in tally.done { try writeDone(run.items[index], &changes) }
    for (index, reason, _) in tally.rejections {
      let item = run.items[index]
      guard case .command(.transfer(let transfer)) = item.entry.payload, transfer.takesID(rejectedAs: reason) else {
        continue
      }
      try insert(TransferRecord(transfer, entry: item.dot, stamp: item.entry.stamp, rejection: reason))
    }
    for place in tally.quoteOrders { try insert(quoteOrder: tally.orders[place].state) }
    if try database.integer("SELECT 1 FROM listings WHERE base NOT NULL LIMIT 1") != nil {
      var funded = FundedInstruments(store: self)
      try writeFees(tally, after: lastFill, &funded, &changes)
      try noteLocks(tally, &funded, &changes)
    }
    for (key, change) in changes.all { try apply(change, to: key) }
  }

  /// - Precondition: in a transaction; the tables that a snapshot holds whole are empty.
  func insert(_ money: AuditSeed.Money) throws(StoreError) {
    if money.isEmpty { return }
    try setFormat(Self.moneyFormat)
    for listing in money.listings { try put(listing) }
    for record in money.transfers { try insert(record) }
    for balance in money.balances { try put(balance) }
    for deadline in money.deadlines {
      try insertCancelAfter(deadline.entry, .zero, deadline.account, deadline: deadline.stamp)
    }
  }

  // MARK: Entries

  private func writeDone(_ item: AppliedRun.Item, _ changes: inout BalanceChanges) throws(StoreError) {
    guard case .command(let command) = item.entry.payload else { return }
    let stamp = item.entry.stamp
    switch command {
    case .transfer(let transfer):
      try insert(TransferRecord(transfer, entry: item.dot, stamp: stamp, rejection: nil))
      if let from = transfer.from { changes[from, transfer.asset].total &-= transfer.amount.units }
      if let to = transfer.to { changes[to, transfer.asset].total &+= transfer.amount.units }
    case .change(let change):
      try database.run(
        """
        INSERT OR REPLACE INTO instrument_changes (dot, stamp, instrument, status, maker_rate, taker_rate, min_notional)
        VALUES (?, ?, ?, ?, ?, ?, ?)
        """,
        [
          item.dot, stamp, change.instrument, change.status?.rawValue, change.makerFee, change.takerFee,
          change.minNotional,
        ])
      guard var listing = try soundListing(change.instrument) else { return }
      listing.apply(change)
      try put(listing)
    case .cancelAfter(let after):
      let deadline = after.milliseconds == 0 ? 0 : stamp.value &+ Stamp(milliseconds: after.milliseconds).value
      try insertCancelAfter(item.dot, stamp, after.account, deadline: Stamp(deadline))
    case .instrument, .order, .cancel, .amend, .cancelAll, .tick: break
    }
  }

  private func put(_ listing: Listing) throws(StoreError) {
    let funding = listing.instrument.funding
    guard funding != nil || listing.status != .trading else {
      return try database.run("DELETE FROM listings WHERE dot = ?", [listing.dot])
    }
    try database.run(
      "INSERT OR REPLACE INTO listings VALUES (?, ?, ?, ?, ?, ?, ?)",
      [
        listing.dot, listing.status.rawValue, funding?.base, funding?.quote, funding?.makerFee, funding?.takerFee,
        funding?.minNotional,
      ])
  }

  private func insert(_ record: TransferRecord) throws(StoreError) {
    let transfer = record.transfer
    let reason: UInt8 = record.rejection?.rawValue ?? 0
    try database.run(
      "INSERT OR REPLACE INTO transfers VALUES (?, ?, ?, ?, ?, ?, ?, ?)",
      [record.entry, record.stamp, transfer.id, transfer.from, transfer.to, transfer.asset, transfer.amount, reason])
  }

  private func insertCancelAfter(_ dot: Dot, _ stamp: Stamp, _ account: AccountID, deadline: Stamp) throws(StoreError) {
    try database.run(
      "INSERT OR IGNORE INTO cancel_afters (dot, stamp, account, deadline) VALUES (?, ?, ?, ?)",
      [dot, stamp, account, deadline])
  }

  private func insert(quoteOrder state: OrderState) throws(StoreError) {
    // A later entry of the same run may define the instrument.
    let listing = state.rejectReason == .unknownInstrument ? nil : try soundListing(state.order.instrument)
    let amount = UInt128(exactly: state.order.quoteValue).flatMap { listing?.instrument.amount(ofValue: $0) }
    try database.run(
      "INSERT OR REPLACE INTO quote_orders (dot, stamp, value, amount) VALUES (?, ?, ?, ?)",
      [state.dot, state.stamp, state.order.quoteValue, amount])
  }

  /// Nil also for a damaged row: the node keeps running, and `verify` reports the consequences.
  fileprivate func soundListing(_ dot: Dot) throws(StoreError) -> Listing? {
    do {
      return try listing(dot)
    } catch {
      guard case .damagedAudit = error else { throw error }
      return nil
    }
  }

  // MARK: Fills and locks

  private func writeFees(
    _ tally: AuditTally, after lastFill: UInt64, _ funded: inout FundedInstruments, _ changes: inout BalanceChanges
  ) throws(StoreError) {
    let insert = try database.statement("INSERT OR REPLACE INTO fill_fees VALUES (?, ?, ?, ?, ?)")
    for place in tally.fills.indices {
      let fill = tally.fills[place].fill
      guard let terms = try funded.terms(of: fill.instrument) else { continue }
      func settle(_ order: Dot, _ side: Side, _ rate: FeeRate) -> Amount {
        let steps = rate.steps(for: side, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots)
        let fee = steps &* (side == .buy ? terms.lotUnits : terms.valueUnits)
        let received = terms.cost(side.opposite, fill.priceTicks, fill.quantityLots)
        if let account = tally.account(of: order) {
          changes[account, terms.asset(paidBy: side)].total &-= terms.cost(side, fill.priceTicks, fill.quantityLots)
          changes[account, terms.asset(paidBy: side.opposite)].total &+= received &- fee
        }
        changes[.fees, terms.asset(paidBy: side.opposite)].total &+= fee
        return Amount(units: fee)
      }
      let makerFee = settle(fill.maker, fill.takerSide.opposite, fill.fees.maker)
      let takerFee = settle(fill.taker, fill.takerSide, fill.fees.taker)
      try insert.run([lastFill + UInt64(place) + 1, fill.fees.maker, fill.fees.taker, makerFee, takerFee])
    }
  }

  private func noteLocks(
    _ tally: AuditTally, _ funded: inout FundedInstruments, _ changes: inout BalanceChanges
  ) throws(StoreError) {
    func lock(_ order: Order, ticks: Int64, lots: Int64, isReleased: Bool) throws(StoreError) {
      guard lots != 0, let terms = try funded.terms(of: order.instrument) else { return }
      let units = terms.cost(order.side, ticks, lots)
      changes[order.account, terms.asset(paidBy: order.side)].locked &+= isReleased ? 0 &- units : units
    }
    for (place, ticks, lots) in tally.former {
      try lock(tally.orders[place].state.order, ticks: ticks, lots: lots, isReleased: true)
    }
    for (state, _) in tally.orders {
      try lock(state.order, ticks: state.order.priceTicks, lots: state.openLots, isReleased: false)
    }
  }

  // MARK: Balances

  /// Sums wrap, and a text that is no amount counts as 0: a wrong book must not stop the node that is to find it.
  private func apply(_ change: BalanceChanges.Change, to key: BalanceChanges.Key) throws(StoreError) {
    if change.total | change.locked == 0 { return }
    let name = Self.name(key.account, key.asset)
    let before = try database.first("SELECT total, locked FROM balances WHERE name = ?", [name]) { row in
      BalanceChanges.Change(total: row.amount(0)?.units ?? 0, locked: row.amount(1)?.units ?? 0)
    }
    let (total, locked) = ((before?.total ?? 0) &+ change.total, (before?.locked ?? 0) &+ change.locked)
    guard total | locked != 0 else { return try database.run("DELETE FROM balances WHERE name = ?", [name]) }
    try put(
      Balance(
        account: key.account, asset: key.asset, free: Amount(units: total &- locked), locked: Amount(units: locked)))
  }

  private func put(_ balance: Balance) throws(StoreError) {
    let total = Amount(units: balance.free.units &+ balance.locked.units)
    try database.run(
      "INSERT OR REPLACE INTO balances VALUES (?, ?, ?, ?, ?, ?)",
      [Self.name(balance.account, balance.asset), balance.account, balance.asset, balance.free, balance.locked, total])
  }

  private static func name(_ account: AccountID, _ asset: Asset) -> String { "\(asset):\(account.value)" }
}

/// The net effect of a run on each balance, in units of 10^-18. A loss is negated.
private struct BalanceChanges {
  struct Key: Hashable {
    let account: AccountID
    let asset: Asset
  }

  struct Change {
    var total: UInt128 = 0
    var locked: UInt128 = 0
  }

  private(set) var all: [Key: Change] = [:]

  subscript(account: AccountID, asset: Asset) -> Change {
    get { all[Key(account: account, asset: asset)] ?? Change() }
    _modify { yield &all[Key(account: account, asset: asset), default: Change()] }
  }
}

/// Reads each instrument of a run once.
private struct FundedInstruments {
  struct Terms {
    let funding: Funding
    let lotUnits: UInt128
    let valueUnits: UInt128

    func asset(paidBy side: Side) -> Asset { side == .buy ? funding.quote : funding.base }

    func cost(_ side: Side, _ ticks: Int64, _ lots: Int64) -> UInt128 {
      UInt128(lots.magnitude) &* (side == .buy ? UInt128(ticks.magnitude) &* valueUnits : lotUnits)
    }
  }

  let store: Store
  var known: [Dot: Terms?] = [:]

  /// Nil if it is not funded.
  mutating func terms(of dot: Dot) throws(StoreError) -> Terms? {
    if let terms = known[dot] { return terms }
    var terms: Terms?
    if let instrument = try store.soundListing(dot)?.instrument, let funding = instrument.funding,
      let valueUnits = instrument.valueUnits
    {
      terms = Terms(funding: funding, lotUnits: instrument.lot.units, valueUnits: valueUnits)
    }
    known[dot] = .some(terms)
    return terms
  }
}

extension Transfer {
  /// Whether the ledger records this refusal as the first outcome of the id.
  fileprivate func takesID(rejectedAs reason: RejectReason) -> Bool {
    !id.isNone && ![.repeated, .duplicateID, .tooManyTransfers].contains(reason)
  }
}

extension FeeRate: SQLiteInteger { var stored: Int64 { Int64(billionths) } }

extension Amount: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt { description.bind(to: statement, at: place) }
}

extension Asset: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt { description.bind(to: statement, at: place) }
}
