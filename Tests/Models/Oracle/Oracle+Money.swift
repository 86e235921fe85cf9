import OrderBook
import Primitives

/// Money. The oracle keeps one sum for each account and asset, and no lock: it adds up the open orders when asked.
extension Oracle {
  /// One asset, and the accounts that hold it.
  struct Vault: Sendable {
    var asset: Asset
    /// By account; none is empty.
    var holdings: [(account: AccountID, total: Wide)] = []

    var supply: Wide { holdings.reduce(.zero) { $0 + $1.total } }
  }
  struct TransferName: Hashable {
    /// Nil for deposits and withdrawals.
    var payer: AccountID?
    var id: TransferID
  }

  /// 10^20, in units of 10^-18.
  static let amountMax = Wide(Wide.tenTo(38))
  static let assetsMax = 8_192

  // MARK: Balances

  func vault(_ asset: Asset) -> Int? { vaults.firstIndex { $0.asset == asset } }

  private func total(_ account: AccountID, _ asset: Asset) -> Wide {
    vault(asset).flatMap { vaults[$0].holdings.first { $0.account == account }?.total } ?? .zero
  }

  /// Open orders lock money, and so do triggered stops that have not entered yet. Held orders lock nothing, and the
  /// legs of an OCO lock the larger of their needs.
  private func locked(_ account: AccountID, _ asset: Asset) -> Wide {
    var sum = Wide.zero
    for book in books {
      for side in Side.allCases where book.instrument.asset(paidBy: side) == asset {
        let all = book.resting[side.int] + book.stops[side.int].map(\.order) + triggered
        let mine = all.filter { $0.account == account && $0.instrument == book.dot && $0.side == side && !$0.isHeld }
        for order in mine {
          let legs = order.isLeg ? mine.filter { $0.isLeg && $0.list == order.list } : [order]
          if legs[0].dot == order.dot { sum = sum + legs.reduce(.zero) { max($0, book.instrument.lock($1)) } }
        }
      }
    }
    return sum
  }

  func free(_ account: AccountID, _ asset: Asset) -> Wide { total(account, asset) - locked(account, asset) }

  private mutating func set(_ account: AccountID, _ asset: Asset, to total: Wide) {
    guard let vault = vault(asset) else { preconditionFailure("\(asset) has never been named") }
    vaults[vault].holdings.removeAll { $0.account == account }
    if total == .zero { return }
    let place = vaults[vault].holdings.count { $0.account < account }
    vaults[vault].holdings.insert((account, total), at: place)
  }

  /// Nil is the outside.
  private mutating func move(_ units: Wide, _ asset: Asset, from: AccountID?, to: AccountID?) {
    if let from { set(from, asset, to: total(from, asset) - units) }
    if let to { set(to, asset, to: total(to, asset) + units) }
  }

  // MARK: Transfers

  mutating func apply(_ transfer: Transfer, _ dot: Dot, _ stamp: Stamp) {
    if transfer.id.isNone { return reject(dot, .invalidTransfer) }
    var name = TransferName(id: transfer.id)
    if case .payment = transfer.kind { name.payer = transfer.account }
    if let number = transferNumbers[name], number >= forgottenTransfers, case let first = transfers[number] {
      return reject(dot, first.transfer == transfer ? .repeated : .duplicateID, first.entry)
    }
    var idsMax = name.payer == nil ? 6_000_000 : 5_000_000
    if hasBudgets, transfer.kind == .withdrawal || transfer.isReconciliation { idsMax = 7_000_000 }
    if rememberedTransfers.count >= idsMax { return reject(dot, .tooManyTransfers) }
    let reason = flaw(transfer)
    transferNumbers[name] = transfers.count
    transfers.append(TransferRecord(transfer, entry: dot, stamp: stamp, rejection: reason))
    if let reason { return reject(dot, reason) }
    if vault(transfer.asset) == nil { vaults.append(Vault(asset: transfer.asset)) }
    let (from, to) = transfer.ends
    move(Wide(transfer.amount), transfer.asset, from: from, to: to)
    events.append(.done(entry: dot))
  }

  private func flaw(_ transfer: Transfer) -> RejectCause? {
    let units = Wide(transfer.amount)
    if transfer.kind == .payment(to: transfer.account) { return .invalidTransfer }
    if units == .zero || units > Self.amountMax { return .invalidAmount }
    if transfer.kind != .deposit && terms(of: transfer.account).isFrozen { return .frozen }
    if transfer.kind != .deposit { return units > free(transfer.account, transfer.asset) ? .insufficientFunds : nil }
    guard let vault = vault(transfer.asset) else { return vaults.count == Self.assetsMax ? .tooManyAssets : nil }
    return vaults[vault].supply + units > Self.amountMax ? .invalidAmount : nil
  }

  // MARK: Orders

  /// Why the instrument's minimum or the account's money forbids a new order.
  /// - Parameter quoteValue: as the order names it; `order` has the quantity that follows from it.
  func refusal(of order: RestingOrder, quoteValue: Int64, _ book: Int) -> RejectCause? {
    if isBelowMinimum(order, quoteValue: quoteValue, book) { return .belowMinimum }
    return lacksFunds(order, quoteValue: quoteValue, book) ? .insufficientFunds : nil
  }

  func lacksFunds(_ order: RestingOrder, quoteValue: Int64, _ book: Int) -> Bool {
    let instrument = books[book].instrument
    guard let asset = instrument.asset(paidBy: order.side) else { return false }
    let best = books[book].resting[order.side.opposite.int].first?.priceTicks
    var needed = instrument.lock(order)
    if order.type == .market && order.side == .buy {
      needed = instrument.worth(quoteValue != 0 ? quoteValue : best ?? 0, 1)
    }
    return needed > free(order.account, asset)
  }

  /// How many of these lots the order could lock.
  func covered(_ lots: Int64, of order: RestingOrder, _ book: Int) -> Int64 {
    let instrument = books[book].instrument
    guard let asset = instrument.asset(paidBy: order.side) else { return lots }
    let one = order.side == .buy ? instrument.worth(order.priceTicks, 1) : instrument.size(1)
    let money = free(order.account, asset)
    return one > money ? 0 : one.times(lots) <= money ? lots : Int64(money.narrow / one.narrow)
  }

  /// False for a new order that has no price to count at.
  func isBelowMinimum(_ order: RestingOrder, quoteValue: Int64, _ book: Int) -> Bool {
    let instrument = books[book].instrument
    guard let funding = instrument.funding else { return false }
    if quoteValue != 0 { return instrument.worth(quoteValue, 1) < Wide(funding.minNotional) }
    let best = books[book].resting[order.side.opposite.int].first?.priceTicks
    guard let price = order.type == .market ? best : price(of: order, book) else { return false }
    return instrument.worth(price, order.openLots) < Wide(funding.minNotional)
  }

  /// Its limit price, or else its stop price, or else the last trade.
  private func price(of order: RestingOrder, _ book: Int) -> Int64? {
    [order.priceTicks, order.stopPriceTicks].first { $0 != 0 } ?? books[book].lastTrade
  }

  /// Why an amend cannot make `order` of `old`, and enter it again.
  func refusal(of order: RestingOrder, replacing old: RestingOrder, _ book: Int) -> RejectCause? {
    let instrument = books[book].instrument
    if books[book].isHalted { return .notTrading }
    if !books[book].allowsLimit(of: order) { return .outsidePriceBand }
    guard let funding = instrument.funding, let asset = instrument.asset(paidBy: order.side) else { return nil }
    let worth = instrument.worth(order.priceTicks, order.openLots + order.filledLots)
    if order.priceTicks != 0 && worth < Wide(funding.minNotional) { return .belowMinimum }
    return instrument.lock(order) > free(order.account, asset) + instrument.lock(old) ? .insufficientFunds : nil
  }

  /// Whether the minimum forbids reducing an order to this. Its filled lots count.
  func isReducedTooFar(_ order: RestingOrder, _ book: Int) -> Bool {
    let instrument = books[book].instrument
    guard hasQuotas, let minimum = instrument.funding?.minNotional ?? minimumOfTrial, let price = price(of: order, book)
    else { return false }
    return instrument.worth(price, order.openLots + order.filledLots) < Wide(minimum)
  }

  /// The quantity of a market order that names a value in ticks × lots.
  /// - Returns: 0 if nobody is there to trade with; nil if the value does not reach one lot.
  func quantity(of order: Order, _ book: Int) -> Int64? {
    let makers = books[book].resting[order.side.opposite.int].prefix(stepsMax).filter {
      order.selfTradePrevention != .cancelOldest || $0.account != order.account
    }
    guard let last = makers.last else { return 0 }
    var (lots, left) = (Int64(0), order.quoteValue)
    for maker in makers {
      let taken = min(maker.openLots, left / maker.priceTicks)
      lots += taken
      left -= taken * maker.priceTicks
      if taken < maker.openLots { return lots == 0 ? nil : lots }
    }
    return lots + left / last.priceTicks
  }

  /// The money that an order may spend now; nil if it was checked for all that it can cost, or needs none.
  func budget(of order: RestingOrder, _ book: Int) -> Wide? {
    guard order.side == .buy, order.priceTicks == 0 else { return nil }
    return books[book].instrument.funding.map { free(order.account, $0.quote) }
  }

  /// How many of these lots the taker can pay for.
  func affordable(_ lots: Int64, at price: Int64, by taker: RestingOrder, _ book: Int) -> Int64 {
    let instrument = books[book].instrument
    guard let budget = budget(of: taker, book), instrument.worth(price, lots) > budget else { return lots }
    let one = instrument.worth(price, 1)
    return one > budget ? 0 : Int64(budget.narrow / one.narrow)
  }

  /// Buyer and seller exchange their assets, and each pays a fee from what it has received.
  /// Account 0 then pays the maker's rebate, as a share of what the taker has received.
  mutating func settle(_ fill: Fill, maker: AccountID, taker: AccountID, _ book: Int) {
    let instrument = books[book].instrument
    guard let funding = instrument.funding else { return }
    var (buyer, seller) = ((account: taker, fee: fill.fees.taker), (account: maker, fee: fill.fees.maker))
    if fill.takerSide == .sell { swap(&buyer, &seller) }
    func pay(_ steps: Wide, of step: UInt128, _ asset: Asset, from: AccountID, to: (account: AccountID, fee: FeeRate)) {
      move(steps.times(step), asset, from: from, to: to.account)
      let (count, grain) = funding.hasExactFees ? (steps.times(step), 1) : (steps, step)
      let (whole, rest) = count.times(to.fee.billionths).divided(by: 1_000_000_000)
      move((whole + Wide(rest == 0 ? 0 : 1)).times(grain), asset, from: to.account, to: AccountID(0))
    }
    let lots = Wide(fill.quantityLots)
    pay(lots, of: instrument.size(1).narrow, funding.base, from: seller.account, to: buyer)
    pay(lots.times(fill.priceTicks), of: instrument.worth(1, 1).narrow, funding.quote, from: buyer.account, to: seller)
    guard fill.fees.maker < .zero else { return }
    let (received, asset) =
      fill.takerSide == .buy
      ? (instrument.size(fill.quantityLots), funding.base)
      : (instrument.worth(fill.priceTicks, fill.quantityLots), funding.quote)
    let rebate = received.times(-fill.fees.maker.signedBillionths).divided(by: 1_000_000_000).quotient
    move(rebate, asset, from: AccountID(0), to: maker)
  }

  // MARK: What it holds

  /// Alphabetical.
  var assets: [Asset] { vaults.map(\.asset).sorted { $0.description < $1.description } }

  /// All that are not empty, by asset and then account.
  package var allBalances: [Balance] { assets.flatMap(balances(in:)) }

  /// Those that are not empty, by asset.
  func balances(of account: AccountID) -> [Balance] { allBalances.filter { $0.account == account } }

  /// Those that are not empty, by account.
  func balances(in asset: Asset) -> [Balance] {
    (vault(asset).map { vaults[$0].holdings } ?? []).map { account, _ in
      Balance(account: account, asset: asset, free: free(account, asset).amount, locked: locked(account, asset).amount)
    }
  }

  /// What `MatchingEngine.auditFunds` must give.
  func auditFunds() -> [AssetAudit] {
    assets.map { asset in
      var audit = AssetAudit(asset: asset)
      for record in transfers where record.rejectCause == nil && record.transfer.asset == asset {
        if record.transfer.kind == .deposit { audit.supply = audit.supply + record.transfer.amount }
        if record.transfer.kind == .withdrawal { audit.supply = audit.supply - record.transfer.amount }
      }
      for balance in balances(in: asset) {
        audit.free = audit.free + balance.free
        audit.locked = audit.locked + balance.locked
        audit.accounts += 1
      }
      audit.needed = audit.locked
      return audit
    }
  }
}

extension Transfer {
  /// Nil is the outside.
  var ends: (from: AccountID?, to: AccountID?) {
    switch kind {
    case .deposit: (nil, account)
    case .withdrawal: (account, nil)
    case .payment(let other): (account, other)
    }
  }
}

extension Instrument {
  /// Nil if it is not funded.
  fileprivate func asset(paidBy side: Side) -> Asset? { side == .buy ? funding?.quote : funding?.base }

  /// One tick times one lot, in units of 10^-18, and the remainder that no unit holds.
  var step: (quotient: Wide, remainder: UInt128) {
    Wide(tick.mantissa).times(lot.mantissa).times(Wide.tenTo(18)).divided(by: Wide.tenTo(Int(tick.scale + lot.scale)))
  }

  /// In units of the quote asset.
  func worth(_ price: Int64, _ lots: Int64) -> Wide { step.quotient.times(price).times(lots) }

  /// In units of the base asset.
  fileprivate func size(_ lots: Int64) -> Wide { Wide(lots).times(lot.mantissa).times(Wide.tenTo(18 - Int(lot.scale))) }

  /// The most that an order's open lots can cost. A buy without a limit has the price 0.
  fileprivate func lock(_ order: RestingOrder) -> Wide {
    order.side == .buy ? worth(order.priceTicks, order.openLots) : size(order.openLots)
  }
}
