import Membership
import RialtoClient
import Storage

/// Reads one page of an account's movements (changes of its balances) from the history tables. It merges the account's
/// fills with its lists of transfers. The position at which a page ends is valid at every node.
struct MovementReader {
  private typealias Movement = AccountStatement.Movement

  /// The next rows of one list.
  private struct Part {
    var rows: [(place: MovementPosition, movements: [Movement])] = []
    /// The list may have more rows after this place; nil if it has none.
    var reached: MovementPosition?
  }

  /// The longest ones first.
  private static let lists: [(list: TransferList, rank: MovementPosition.Rank)] = [
    (.paymentsIn, .paymentIn), (.paymentsOut, .paymentOut), (.deposits, .deposit), (.withdrawals, .withdrawal),
  ]

  let store: StoreReader
  let range: MovementRange
  /// The rows of one list that a page reads.
  var rowsMax = 600
  var tradeIDs = TradeIDs()
  var sums = HistorySums()

  /// - Returns: `movements`, or `historyBegins` if the range starts too early for these tables.
  /// - Throws: `HistoryGap.behind`.
  func answer() throws -> MoneyAnswer {
    let transfersBegin = try store.transfersBeginning()
    // An account cannot trade before its first money has come.
    let funded = range.account == .fees || transfersBegin != nil ? Stamp.zero : try firstCredit() ?? Stamp(.max)
    let start = max(range.after, MovementPosition(funded))
    guard store.counts().entries >= range.point.entries || store.historyPosition.stamp >= range.before else {
      throw HistoryGap.behind(entries: range.point.entries)
    }
    guard start.stamp < range.before else { return .movements(MovementPage()) }
    var begins = transfersBegin.flatMap { start.stamp <= $0 ? $0 : nil }
    if let beginning = try store.historyBeginning(asking: start.stamp), beginning.fills > 0 {
      begins = max(begins ?? .zero, beginning.stamp)
    }
    if let begins { return .historyBegins(begins, lasting: begins) }
    return .movements(try sums.page(of: range) { try page(after: start, through: $0) })
  }

  private func page(after start: MovementPosition, through last: MovementPosition?) throws -> MovementPage {
    var parts = [Part(reached: last), try fills(after: start)]
    for (list, rank) in Self.lists {
      // The page ends where the first list does, so the others need not be searched further.
      parts.append(try transfers(list, rank, through: parts.compactMap(\.reached?.stamp).min() ?? range.before))
    }
    return Self.merge(parts)
  }

  private static func merge(_ parts: [Part]) -> MovementPage {
    let reached = parts.compactMap(\.reached).min()
    var page = MovementPage()
    for row in parts.flatMap(\.rows).sorted(by: { $0.place < $1.place }) where row.place <= reached ?? row.place {
      guard page.movements.count + row.movements.count <= MovementPage.countMax else { return page }
      page.movements += row.movements
      page.next = row.place
    }
    page.next = reached
    return page
  }

  // MARK: Transfers

  private func firstCredit() throws -> Stamp? {
    try store.transfers([.deposits, .paymentsIn], of: range.account, after: (.zero, 0), count: 1).first?.stamp
  }

  private func transfers(_ list: TransferList, _ rank: MovementPosition.Rank, through last: Stamp) throws -> Part {
    let after = range.after
    let dot = rank == after.rank ? after.row : rank.rawValue < after.rank.rawValue ? UInt64.max : 0
    var part = Part()
    for record in try store.transfers(
      [list], of: range.account, after: (after.stamp, dot), through: last, count: rowsMax)
    {
      guard record.stamp < range.before, OrderKey(stamp: record.stamp, origin: record.entry.origin) <= range.point.key
      else { break }
      let place = MovementPosition(record.stamp, rank, row: UInt64(clamping: RowKey(record).dot))
      part.rows.append((place, [movement(of: record)]))
    }
    if part.rows.count == rowsMax { part.reached = part.rows.last?.place }
    return part
  }

  private func movement(of record: TransferRecord) -> Movement {
    let transfer = record.transfer
    let isCredit = transfer.to == range.account
    let other = isCredit ? transfer.from : transfer.to
    let kind: AccountStatement.Kind = other != nil ? .payment : isCredit ? .deposit : .withdrawal
    var movement = Movement(record.stamp, kind, transfer.asset, transfer.amount, isCredit: isCredit)
    (movement.entry, movement.transferID, movement.otherAccount) = (record.entry, transfer.id, other)
    return movement
  }

  // MARK: Fills

  /// - Precondition: `start` is before the end of the range.
  private func fills(after start: MovementPosition) throws -> Part {
    let passed: UInt64 =
      switch start.rank {
      case .deposit, .paymentIn: try store.firstFill(notBefore: start.stamp) - 1
      case .fill: start.row
      case .paymentOut, .withdrawal: try store.firstFill(notBefore: Stamp(start.stamp.value + 1)) - 1
      }
    let last = min(range.point.fills, try store.firstFill(notBefore: range.before) - 1)
    guard passed < last else { return Part() }
    let found = try store.fundedFills(of: range.account, passed + 1...last, count: rowsMax)
    var part = Part(reached: found.reached.map { MovementPosition($0.stamp, .fill, row: $0.number) })
    var instruments: [Dot: Instrument] = [:]
    for owned in found.fills {
      let (fill, dot) = (owned.fill, owned.fill.instrument)
      if instruments[dot] == nil { instruments[dot] = try store.listing(dot)?.instrument }
      guard let instrument = instruments[dot], let movements = movements(of: owned, in: instrument) else {
        throw StoreError.damagedHistory(table: "fills", column: "instrument")
      }
      part.rows.append((MovementPosition(fill.stamp, .fill, row: fill.number), movements))
    }
    return part
  }

  /// The taker's come first, since the rebate is paid from its fee.
  /// - Returns: nil if no ledger can hold such a fill.
  private func movements(of owned: OwnedFill, in instrument: Instrument) -> [Movement]? {
    let (fill, ticks, lots) = (owned.fill, owned.fill.priceTicks, owned.fill.quantityLots)
    guard let funding = instrument.funding, let quantity = Amount(lots: UInt128(lots.magnitude), of: instrument.lot),
      let value = instrument.amount(ofValue: fill.value)
    else { return nil }
    var all: [Movement] = []
    func add(_ kind: AccountStatement.Kind, _ money: (asset: Asset, amount: Amount)?, isCredit: Bool, order: Dot?) {
      guard let money, money.amount > .zero else { return }
      var movement = Movement(fill.stamp, kind, money.asset, money.amount, isCredit: isCredit)
      (movement.entry, movement.trade, movement.symbol) = (order, tradeIDs.id(of: fill.number), instrument.symbol)
      all.append(movement)
    }
    let (base, quote) = ((asset: funding.base, amount: quantity), (asset: funding.quote, amount: value))
    for (owner, side, rate) in [
      (owned.taker, fill.takerSide, fill.fees.taker), (owned.maker, fill.takerSide.opposite, fill.fees.maker),
    ] where range.account == owner.account || range.account == .fees {
      let fee = rate.commission(for: side, priceTicks: ticks, quantityLots: lots, in: instrument)
      let rebate = rate.rebate(for: side, priceTicks: ticks, quantityLots: lots, in: instrument)
      if range.account == owner.account {
        let kind: AccountStatement.Kind = side == .buy ? .buy : .sell
        add(kind, side == .buy ? base : quote, isCredit: true, order: owner.order)
        add(kind, side == .buy ? quote : base, isCredit: false, order: owner.order)
        add(.fee, fee, isCredit: false, order: owner.order)
        add(.rebate, rebate, isCredit: true, order: owner.order)
      }
      guard range.account == .fees else { continue }
      add(.fee, fee, isCredit: true, order: nil)
      add(.rebate, rebate, isCredit: false, order: nil)
    }
    return all
  }
}
