import Primitives

/// Money for orders: checks, locks and the settlement of fills.
///
/// An open order locks what it may cost. The changes that open, reduce and end orders lock and unlock as they go, and
/// so does their undo. An incoming order locks nothing: it is checked first and pays from the free balance, which
/// nothing else can spend within its entry.
/// - Source: `docs/money.md`.
extension MatchingEngine {
  /// The result of checking whether a book accepts an order: the funds to lock, or the reason for rejection.
  enum Admission {
    /// With the balance that backs it, none if it locks nothing; and the units that it needs there.
    case granted(balance: UInt32, units: UInt128 = 0)
    case refused(RejectCause)
  }

  // MARK: Checks

  /// True, unless a test has planted a defect.
  var checksFunds: Bool { @inline(never) get { seam(.funds, true) } }

  /// Judges an order with a limit price by its money.
  @inline(__always) func admit(
    _ book: UInt32, _ account: UInt64, _ side: Side, _ ticks: Int64, _ lots: Int64
  ) -> Admission {
    guard books[book].money.isFunded else { return .granted(balance: noSlot) }
    guard notional(ticks, lots) >= books[book].money.valueMin else { return .refused(.belowMinimum) }
    return cover(book, account, side, ticks, lots)
  }

  /// Checks that the free balance covers an order.
  @inline(__always) func cover(
    _ book: UInt32, _ account: UInt64, _ side: Side, _ ticks: Int64, _ lots: Int64
  ) -> Admission {
    let tender = books.tender(book, side)
    let balance = ledger.find(account, tender.asset)
    let (units, overflow) = tender.cost(ticks, lots)
    guard !overflow, units <= ledger.free(balance) || !checksFunds else { return .refused(.insufficientFunds) }
    return .granted(balance: balance, units: units)
  }

  /// How many lots the free balance covers.
  /// - Precondition: the book is funded, and a buy has a price.
  func coveredLots(_ book: UInt32, _ account: UInt64, _ side: Side, _ ticks: Int64) -> Int64 {
    let tender = books.tender(book, side)
    return Int64(clamping: ledger.free(ledger.find(account, tender.asset)) / tender.stepUnits / tender.steps(ticks, 1))
  }

  /// Judges an order by the book and the ledger as they are. Sets its balance, and its quantity if it names a value.
  /// - Returns: false if the order has ended, which the tape then says.
  @inline(never) mutating func isAdmitted(_ order: Order, _ incoming: inout Incoming, _ tape: inout EventTape) -> Bool {
    func refuse(_ reason: RejectCause) -> Bool {
      tape.refuse(incoming.dot, reason)
      return false
    }
    if let reason = refusal(of: order, in: incoming.book) { return refuse(reason) }
    if order.hasQuoteValue {
      guard let lots = quantity(for: order.quoteValue, incoming) else { return refuse(.belowMinimum) }
      incoming.openLots = lots
    }
    if books[incoming.book].money.isFunded {
      switch admit(order, incoming.book, lots: incoming.openLots) {
      case .granted(let balance, _): incoming.balance = balance
      case .refused(let reason): return refuse(reason)
      }
      // The fills of an order with a quote value cost at most that value, which the balance covers.
      if order.type == .market, order.side == .buy, !order.hasQuoteValue, hasVersion7,
        !coversFills(ofMarketBuy: incoming)
      {
        return refuse(.insufficientFunds)
      }
      if waitsUnbacked(order, in: incoming.book), !hasRoom(forUnbacked: 1, of: order.account) {
        return refuse(.tooManyOrders)
      }
    }
    if order.hasQuoteValue { tape.append(.sized(order: incoming.dot, quantityLots: incoming.openLots)) }
    if incoming.openLots > 0 { return true }
    tape.append(.accepted(order: incoming.dot))
    tape.append(.cancelled(order: incoming.dot, reason: .market, openLots: 0))
    return false
  }

  /// Judges an order of any type in a funded book.
  /// - Parameter lots: its quantity, or the one that its quote value gives.
  func admit(_ order: Order, _ book: UInt32, lots: Int64) -> Admission {
    isBelowMinimum(order, in: book, lots: lots) ? .refused(.belowMinimum) : cover(order, book, lots: lots)
  }

  /// As above, by the free balance alone.
  func cover(_ order: Order, _ book: UInt32, lots: Int64) -> Admission {
    let (account, side) = (order.account.value, order.side)
    if order.priceTicks != 0 || side == .sell { return cover(book, account, side, order.priceTicks, lots) }
    // A stop is judged when it triggers. A market buy needs the value that it names, or else one lot at the best price.
    if order.type == .stop { return .granted(balance: noSlot) }
    return cover(book, account, .buy, order.quoteValue != 0 ? order.quoteValue : worthTicks(of: order, in: book), 1)
  }

  /// False for an order that has no price yet to be judged by.
  func isBelowMinimum(_ order: Order, in book: UInt32, lots: Int64) -> Bool {
    let value = order.quoteValue != 0 ? UInt128(order.quoteValue) : notional(worthTicks(of: order, in: book), lots)
    return value != 0 && value < books[book].money.valueMin
  }

  /// The price at which a new order counts; 0 if there is none.
  private func worthTicks(of order: Order, in book: UInt32) -> Int64 {
    if order.priceTicks != 0 { return order.priceTicks }
    if order.type == .stop { return order.stopPriceTicks != 0 ? order.stopPriceTicks : books[book].lastTradeTicks }
    let best = ladder.best(book, order.side.opposite)
    return best == noSlot ? 0 : ladder.pages.price(of: best)
  }

  /// Whether a new order might stay open in a funded book without a lock.
  func waitsUnbacked(_ order: Order, in book: UInt32) -> Bool {
    guard books[book].money.isFunded else { return false }
    if order.protection.role?.isHeldAtFirst == true { return true }
    guard order.type == .stop, order.side == .buy else { return false }
    let mayStall = hasBudgets && !books[book].terms.bands.isEmpty
    return wouldWait(order, in: book) || mustQueue(in: book) || mayStall
  }

  /// Judges an amend that enters an order again. The order's own lock counts as free.
  /// - Parameter ticks: 0 for a stop without a limit.
  @inline(never) func refusal(ofReplacing slot: UInt32, ticks: Int64, open: Int64) -> RejectCause? {
    let (order, book) = (orders.address(slot), book(of: slot))
    guard books[book].status.takesOrders else { return .notTrading }
    if books[book].hasTerms, ticks != 0, !isInBand(book, order.pointee.side, ticks) { return .outsidePriceBand }
    guard books[book].money.isFunded else { return nil }
    let value = notional(ticks, open &+ order.pointee.filledLots)
    guard ticks == 0 || value >= books[book].money.valueMin else { return .belowMinimum }
    let (units, overflow) = books.tender(book, order.pointee.side).cost(ticks, open)
    let available = ledger.free(order.pointee.balance) &+ cost(of: order, lots: order.pointee.openLots)
    return overflow || units > available ? .insufficientFunds : nil
  }

  /// Whether the minimum forbids reducing an order to this many lots, filled ones included.
  @inline(__always) func isReducedTooFar(_ book: UInt32, ticks: Int64, lots: Int64) -> Bool {
    hasQuotas && notional(ticks, lots) < books[book].money.valueMin
  }

  // MARK: Market orders

  /// Whether the order is a market buy in a funded book: only the free balance limits what it spends.
  @inline(__always) func spendsFreely(_ incoming: borrowing Incoming) -> Bool {
    incoming.limitTicks == Incoming.anyAsk && books[incoming.book].money.isFunded
  }

  /// The free balance of a market buy's account, in ticks × lots.
  @inline(never) func freeValue(_ incoming: borrowing Incoming) -> UInt128 {
    let tender = books.tender(incoming.book, .buy)
    return ledger.free(ledger.find(incoming.account, tender.asset)) / tender.stepUnits
  }

  // MARK: Locks

  /// The funds that this many lots of an open order lock.
  @inline(__always) func cost(of order: UnsafeMutablePointer<OrderSlot>, lots: Int64) -> UInt128 {
    if order.pointee.terms != noSlot, order.pointee.balance == noSlot || orders.terms[order.pointee.terms].sharesLock {
      return 0
    }
    return need(of: order, lots: lots)
  }

  /// The most that this many lots of an order may cost, whether or not the order locks that amount.
  @inline(__always) func need(of order: UnsafeMutablePointer<OrderSlot>, lots: Int64) -> UInt128 {
    let level = order.pointee.level
    if order.pointee.isWaiting {
      let ticks = orders.terms[order.pointee.terms].limitTicks
      return books.tender(stops.pages.row(of: level) / Queue.waitingRows, order.pointee.side).units(ticks, lots)
    }
    return books.tender(ladder.pages.row(of: level), order.pointee.side).units(ladder.pages.price(of: level), lots)
  }

  /// - Precondition: a balance backs the order, here and below.
  @inline(never) mutating func lock(_ order: UnsafeMutablePointer<OrderSlot>, lots: Int64) {
    lock(order, units: cost(of: order, lots: lots))
  }

  @inline(never) mutating func unlock(_ order: UnsafeMutablePointer<OrderSlot>, lots: Int64) {
    lock(order, units: 0 &- cost(of: order, lots: lots))
  }

  /// Unlocks if `units` is negated.
  @inline(__always) mutating func lock(_ order: UnsafeMutablePointer<OrderSlot>, units: UInt128) {
    ledger.lock(order.pointee.balance, units)
    if ledger.scan != nil { notifyScan(of: order, locking: units) }
  }

  /// Keeps a triggered stop's money out of reach until the stop enters, or gives it back then. The stop has left the
  /// book, which unlocked the money, and a market buy of its account may come first.
  mutating func reserve(forTriggered slot: UInt32, _ isReserved: Bool) {
    let order = orders.address(slot)
    guard order.pointee.balance != noSlot, seam(.triggeredLock, true) else { return }
    let units = need(of: order, lots: order.pointee.openLots)
    credit(order.pointee.balance, isReserved ? 0 &- units : units)
  }

  // MARK: Moving money

  /// Adds to a free balance, or subtracts if `units` is negated. Each word that changes leaves an undo record.
  @inline(__always) mutating func credit(_ slot: UInt32, _ units: UInt128) {
    let before = ledger[slot].free
    let after = before &+ units
    ledger.change(slot) { $0.free = after }
    undoLog.push(UndoRecord(.freeLow, slot: slot, old: UInt64(truncatingIfNeeded: before)))
    if (before ^ after) &>> 64 != 0 {
      undoLog.push(UndoRecord(.freeHigh, slot: slot, old: UInt64(truncatingIfNeeded: before &>> 64)))
    }
  }

  mutating func undoCredit(_ slot: UInt32, word: UInt64, isHigh: Bool) {
    let shift: UInt128 = isHigh ? 64 : 0
    ledger.change(slot) { $0.free = $0.free & ~(UInt128(UInt64.max) &<< shift) | UInt128(word) &<< shift }
  }

  /// Moves both assets of a fill, its fees and its rebate.
  /// - Precondition: the maker's lots are unlocked.
  @inline(never) mutating func settle(
    _ lots: Int64, at ticks: Int64, _ fees: FillFees, maker: UnsafeMutablePointer<OrderSlot>, taker: borrowing Incoming
  ) {
    let (book, side) = (taker.book, taker.side)
    let takerPays = taker.balance != noSlot ? taker.balance : ledger.open(taker.account, books.tender(book, side).asset)
    pay(maker.pointee.account, from: takerPays, books.tender(book, side), fees.maker, ticks, lots)
    pay(
      taker.account, from: maker.pointee.balance, books.tender(book, side.opposite), fees.taker, ticks, lots,
      payerRate: fees.maker)
  }

  /// Gives one side of a fill what the other side pays, less its fee.
  /// - Parameter payerRate: if it is negative, the payer gets that part of the fee.
  @inline(__always) private mutating func pay(
    _ account: UInt64, from payer: UInt32, _ tender: Tender, _ rate: FeeRate, _ ticks: Int64, _ lots: Int64,
    payerRate: FeeRate = .zero
  ) {
    let units = tender.units(ticks, lots)
    let fee = seam(.feeRate, rate).units(onSteps: tender.steps(ticks, lots), of: tender.stepUnits)
    let rebate = payerRate.rebateUnits(onSteps: tender.steps(ticks, lots), of: tender.stepUnits)
    credit(payer, rebate &- units)
    credit(ledger.open(account, tender.asset), units &- fee)
    if fee != rebate { credit(tender.feeBalance, seam(.fee, fee) &- rebate) }
  }
}
