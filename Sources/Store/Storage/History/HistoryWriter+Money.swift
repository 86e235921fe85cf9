import EventLog
import OrderBook
import Primitives

/// Writes the money tables.
///
/// Balances are not copied from the book. They are computed from transfers, fills and open orders, so they stay
/// consistent with the other tables, and `verify` can compare them with the book's own ledger.
extension HistoryWriter {
  /// - Parameter lastFill: the number of the last fill before the run.
  /// - Precondition: in a transaction that has written the run's instruments.
  func writeMoney(_ tally: HistoryTally, after lastFill: UInt64) throws(StoreError) {
    var changes = BalanceChanges()
    for (dot, instrument, _) in tally.instruments where instrument.funding != nil {
      try put(Listing(dot: dot, instrument: instrument))
    }
    for item in tally.done { try writeDone(item, &changes) }
    for (item, _, _) in tally.rejections {
      if case .command(.account) = item.entry.payload { try insert(quotasSince: item.entry.stamp) }
    }
    try writeTransfers(tally)
    for index in tally.quoteOrders { try insert(quoteOrder: tally.orders[index].state) }
    if try database.integer("SELECT 1 FROM listings WHERE base NOT NULL LIMIT 1") != nil {
      var funded = FundedInstruments(history: self)
      try writeFees(tally, after: lastFill, &funded, &changes)
      try noteLocks(tally, &funded, &changes)
    }
    try apply(changes)
  }

  /// - Precondition: in a transaction; the history tables that a snapshot supplies in full are empty.
  func insert(_ money: HistorySeed.Money) throws(StoreError) {
    if let transfers = money.transfers { try replaceTransfers(with: transfers) }
    if money.isEmpty { return }
    for listing in money.listings { try put(listing) }
    try put(money.balances.map { (Self.name($0.account, $0.asset), $0) })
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
      if let from = transfer.from { changes[from, transfer.asset].total &-= transfer.amount.units }
      if let to = transfer.to { changes[to, transfer.asset].total &+= transfer.amount.units }
    case .change(let change): try write(change, item.dot, stamp)
    case .cancelAfter(let after):
      let deadline = after.milliseconds == 0 ? 0 : stamp.value &+ Stamp(milliseconds: after.milliseconds).value
      try insertCancelAfter(item.dot, stamp, after.account, deadline: Stamp(deadline))
    case .adoptRules(let rules):
      try insert(quotasSince: stamp)
      if rules.includesVersion6 { try insert(version6Since: stamp) }
    case .account(let change):
      try insert(quotasSince: stamp)
      try writeTerms(change)
    case .instrument, .order, .cancel, .amend, .cancelAll, .tick, .rememberIDs, .rememberTransfers, .lockPayouts,
      .reconcile, .list,
      .replace:
      break
    }
  }

  private func write(_ change: InstrumentChange, _ dot: Dot, _ stamp: Stamp) throws(StoreError) {
    var listing = try soundListing(change.instrument)
    listing?.apply(change)
    // Exact fees change both rates, since a rate carries its rounding.
    let exact = change.makesFeesExact ? listing?.instrument.funding : nil
    let maker = exact?.makerFee ?? change.makerFee?.exact(false)
    let taker = exact?.takerFee ?? change.takerFee?.exact(false)
    try database.run(
      DerivedTable.instrumentChanges.sql.insertOrReplace,
      [dot, stamp, change.instrument, change.tradingStatus?.rawValue, maker, taker, change.minNotional])
    if let listing { try put(listing) }
  }

  private func put(_ listing: Listing) throws(StoreError) {
    try put(listing.terms, of: listing.dot)
    let funding = listing.instrument.funding
    guard funding != nil || listing.tradingStatus != .trading else {
      return try database.run("DELETE FROM listings WHERE dot = ?", [listing.dot])
    }
    try database.run(
      DerivedTable.listings.sql.insertOrReplace,
      [
        listing.dot, listing.tradingStatus.rawValue, funding?.base, funding?.quote, funding?.makerFee,
        funding?.takerFee,
        funding?.minNotional,
      ])
  }

  private func insertCancelAfter(_ dot: Dot, _ stamp: Stamp, _ account: AccountID, deadline: Stamp) throws(StoreError) {
    try database.run(DerivedTable.cancelAfters.sql.insertOrIgnore, [dot, stamp, account, deadline])
  }

  private func insert(quoteOrder state: OrderState) throws(StoreError) {
    // A later entry of the same run may define the instrument.
    let listing = state.rejectCause == .unknownInstrument ? nil : try soundListing(state.order.instrument)
    let amount = UInt128(exactly: state.order.quoteValue).flatMap { listing?.instrument.amount(ofValue: $0) }
    try database.run(
      DerivedTable.quoteOrders.sql.insertOrReplace,
      [state.dot, state.stamp, state.order.quoteValue, amount])
  }

  /// Nil also for a damaged row: the node keeps running, and `verify` reports the consequences.
  func soundListing(_ dot: Dot) throws(StoreError) -> Listing? {
    do {
      return try reader.listing(dot)
    } catch {
      guard case .damagedHistory = error else { throw error }
      return nil
    }
  }

  // MARK: Fills and locks

  private func writeFees(
    _ tally: HistoryTally, after lastFill: UInt64, _ funded: inout FundedInstruments, _ changes: inout BalanceChanges
  ) throws(StoreError) {
    var fees: [(place: Int, maker: Amount, taker: Amount)] = []
    for place in tally.fills.indices {
      let fill = tally.fills[place].fill
      guard let terms = try funded.terms(of: fill.instrument) else { continue }
      func steps(_ side: Side) -> UInt128 {
        side.stepsReceived(priceTicks: fill.priceTicks, quantityLots: fill.quantityLots)
      }
      // It lowers what the maker pays, and what account 0 keeps of the taker's fee.
      let rebate = fill.fees.maker.rebateUnits(onSteps: steps(fill.takerSide), of: terms.step(fill.takerSide))
      func settle(_ order: Dot, _ side: Side, _ rate: FeeRate) -> Amount {
        let isTaker = side == fill.takerSide
        let fee = rate.units(onSteps: steps(side), of: terms.step(side))
        let paid = terms.cost(side, fill.priceTicks, fill.quantityLots)
        let received = terms.cost(side.opposite, fill.priceTicks, fill.quantityLots)
        if let account = tally.account(of: order) {
          changes[account, terms.asset(paidBy: side)].total &-= isTaker ? paid : paid &- rebate
          changes[account, terms.asset(paidBy: side.opposite)].total &+= received &- fee
        }
        changes[.fees, terms.asset(paidBy: side.opposite)].total &+= isTaker ? fee &- rebate : fee
        return Amount(units: fee)
      }
      let makerFee = settle(fill.maker, fill.takerSide.opposite, fill.fees.maker)
      let takerFee = settle(fill.taker, fill.takerSide, fill.fees.taker)
      fees.append((place, makerFee, takerFee))
    }
    try Self.newFees.run(fees.count, in: database) { index, row in
      let (place, makerFee, takerFee) = fees[index]
      row.put((lastFill + UInt64(place) + 1).stored)
      row.put(tally.fills[place].fill.fees.maker.stored)
      row.put(tally.fills[place].fill.fees.taker.stored)
      row.put(makerFee)
      row.put(takerFee)
    }
  }

  private static let newFees = DerivedTable.fillFees.bulkInsert(onConflict: "REPLACE")

  private func noteLocks(
    _ tally: HistoryTally, _ funded: inout FundedInstruments, _ changes: inout BalanceChanges
  ) throws(StoreError) {
    // The legs of an OCO share the larger lock.
    var legs: [Dot: UInt128] = [:]
    func lock(_ state: OrderState, ticks: Int64, lots: Int64, isReleased: Bool) throws(StoreError) {
      let order = state.order
      guard lots != 0, let terms = try funded.terms(of: order.instrument) else { return }
      var units = terms.cost(order.side, ticks, lots)
      if let role = order.protection.role, role.isLeg {
        var shared = legs.updateValue(units, forKey: state.list) ?? 0
        // A leg that is triggered and queued has no event, so the run may have changed only one of them.
        let otherDot = role.otherLeg(of: state.dot)
        if tally.state(of: otherDot) == nil, let other = try soundOrder(otherDot) {
          shared = terms.cost(order.side, other.order.priceTicks, other.activeLots)
        }
        units -= min(units, shared)
      }
      changes[order.account, terms.asset(paidBy: order.side)].locked &+= isReleased ? 0 &- units : units
    }
    for (index, ticks, lots) in tally.former {
      try lock(tally.orders[index].state, ticks: ticks, lots: lots, isReleased: true)
    }
    legs = [:]
    for index in tally.orders.indices where tally.orders[index].state.openLots != 0 {
      let state = tally.orders[index].state
      try lock(state, ticks: state.order.priceTicks, lots: state.activeLots, isReleased: false)
    }
  }

  // MARK: Balances

  /// Sums wrap, and a text that is no amount counts as 0: a wrong book must not stop the node that is to find it.
  private func apply(_ changes: BalanceChanges) throws(StoreError) {
    let changed = changes.sortedByName()
    var sums = changed.map(\.change)
    try Self.oldBalances.run(changed.count, in: database) { place, row in
      row.put(place.stored)
      row.put(string: changed[place].name)
    } consume: { row in
      sums[Int(row.int(0))].total &+= row.amount(1)?.units ?? 0
      sums[Int(row.int(0))].locked &+= row.amount(2)?.units ?? 0
    }
    var balances: [(name: String, balance: Balance)] = []
    balances.reserveCapacity(changed.count)
    for ((name, key, _), sum) in zip(changed, sums) {
      let (total, locked) = (sum.total, sum.locked)
      guard total | locked != 0 else {
        try database.run("DELETE FROM balances WHERE name = ?", [name])
        continue
      }
      let free = Amount(units: total &- locked)
      let balance = Balance(account: key.account, asset: key.asset, free: free, locked: Amount(units: locked))
      balances.append((name, balance))
    }
    try put(balances)
  }

  private func put(_ balances: [(name: String, balance: Balance)]) throws(StoreError) {
    try Self.newBalances.run(balances.count, in: database) { place, row in
      let (name, balance) = balances[place]
      row.put(string: name)
      row.put(balance.account.stored)
      row.put(string: balance.asset.description)
      row.put(balance.free)
      row.put(balance.locked)
      row.put(Amount(units: balance.free.units &+ balance.locked.units))
    }
  }

  private static let oldBalances = BulkStatement(columns: 2) {
    "SELECT column1, total, locked FROM (VALUES \($0)) CROSS JOIN balances ON name = column2"
  }
  private static let newBalances = DerivedTable.balances.bulkInsert(onConflict: "REPLACE")

  fileprivate static func name(_ account: AccountID, _ asset: Asset) -> String {
    asset.description + ":" + String(account.value)
  }
}

/// The net change that one run of final entries makes to each balance, in units of 10^-18. A decrease is stored as a
/// negated value.
private struct BalanceChanges {
  struct Key: Hashable {
    let account: AccountID
    let asset: Asset
  }

  struct Change {
    var total: UInt128 = 0
    var locked: UInt128 = 0
  }

  private var all: [Key: Change] = [:]

  subscript(account: AccountID, asset: Asset) -> Change {
    get { all[Key(account: account, asset: asset)] ?? Change() }
    _modify { yield &all[Key(account: account, asset: asset), default: Change()] }
  }

  /// The balances that changed, in the order of the table. A large table then loads and writes each page once.
  func sortedByName() -> [(name: String, key: Key, change: Change)] {
    var changed: [(name: String, key: Key, change: Change)] = []
    for (key, change) in all where change.total | change.locked != 0 {
      changed.append((HistoryWriter.name(key.account, key.asset), key, change))
    }
    return changed.indices.sorted { changed[$0].name < changed[$1].name }.map { changed[$0] }
  }
}

/// A cache of funded instruments' terms, so that a run of final entries reads each instrument only once.
private struct FundedInstruments {
  struct Terms {
    let funding: Funding
    let lotUnits: UInt128
    let valueUnits: UInt128

    func asset(paidBy side: Side) -> Asset { side == .buy ? funding.quote : funding.base }

    /// The units in one of `Side.stepsReceived`.
    func step(_ side: Side) -> UInt128 { side == .buy ? lotUnits : valueUnits }

    func cost(_ side: Side, _ ticks: Int64, _ lots: Int64) -> UInt128 {
      UInt128(lots.magnitude) &* (side == .buy ? UInt128(ticks.magnitude) &* valueUnits : lotUnits)
    }
  }

  let history: HistoryWriter
  var known: [Dot: Terms?] = [:]

  /// Nil if it is not funded.
  mutating func terms(of dot: Dot) throws(StoreError) -> Terms? {
    if let terms = known[dot] { return terms }
    var terms: Terms?
    if let instrument = try history.soundListing(dot)?.instrument, let funding = instrument.funding,
      let valueUnits = instrument.valueUnits
    {
      terms = Terms(funding: funding, lotUnits: instrument.lot.units, valueUnits: valueUnits)
    }
    known[dot] = .some(terms)
    return terms
  }
}

extension FeeRate: SQLiteInteger { var stored: Int64 { Int64(word) } }

extension Amount: SQLiteValue {
  private static let unitsInOne: UInt128 = 1_000_000_000_000_000_000
  /// 20 digits, the point and the decimals.
  private static let textBytesMax = 21 + decimals

  func bind(to statement: OpaquePointer, at place: CInt) -> CInt { withText { bindText($0, to: statement, at: place) } }

  /// As `description`, without a `String` between: this runs twice a fill and three times a balance.
  fileprivate func withText<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
    let (quotient, remainder) = units.quotientAndRemainder(dividingBy: Self.unitsInOne)
    guard var whole = UInt64(exactly: quotient) else { return Array(description.utf8).withUnsafeBytes(body) }
    return withUnsafeTemporaryAllocation(of: UInt8.self, capacity: Self.textBytesMax) { text in
      var first = Self.textBytesMax
      func prepend(_ byte: UInt8) {
        first -= 1
        text[first] = byte
      }
      var (fraction, decimals) = (UInt64(remainder), Self.decimals)
      if fraction != 0 {
        while fraction % 10_000 == 0 { (fraction, decimals) = (fraction / 10_000, decimals - 4) }
        while fraction % 10 == 0 { (fraction, decimals) = (fraction / 10, decimals - 1) }
        for _ in 0..<decimals {
          prepend(UInt8(ascii: "0") + UInt8(fraction % 10))
          fraction /= 10
        }
        prepend(UInt8(ascii: "."))
      }
      repeat {
        prepend(UInt8(ascii: "0") + UInt8(whole % 10))
        whole /= 10
      } while whole != 0
      return body(UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: text[first..<Self.textBytesMax])))
    }
  }
}

extension BulkStatement.Row {
  mutating func put(_ amount: Amount) { amount.withText { put(text: $0) } }
}

extension Asset: SQLiteValue {
  func bind(to statement: OpaquePointer, at place: CInt) -> CInt { description.bind(to: statement, at: place) }
}
