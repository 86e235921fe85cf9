import Primitives

/// Defining and changing instruments.
extension MatchingEngine {
  mutating func applyInstrument(_ instrument: Instrument, _ dot: Dot, _ tape: inout EventTape) {
    if books.find(instrument.symbol) != nil { return tape.refuse(dot, .instrumentExists) }
    if books.count >= Limits.instrumentsMax { return tape.refuse(dot, .tooManyInstruments) }
    guard instrument.isValid else { return tape.refuse(dot, .invalidInstrument) }
    if let funding = instrument.funding {
      let new = [funding.base, funding.quote].filter { ledger.place(of: $0) == nil }
      guard ledger.assets.count + new.count <= Limits.assetsMax else { return tape.refuse(dot, .tooManyAssets) }
      for asset in new { _ = addAsset(asset) }
    }
    let listing = Listing(dot: dot, instrument: instrument.withExactFees(hasQuotas))
    undoLog.push(UndoRecord(.defined, slot: addBook(listing)))
    tape.append(.instrumentDefined(entry: dot, hasExactFees: listing.instrument.hasExactFees))
  }

  /// - Precondition: the instrument is valid, and the ledger knows its assets.
  mutating func addBook(_ listing: Listing) -> UInt32 {
    ladder.append()
    for _ in 0..<Queue.waitingRows { stops.append() }
    let book = books.append(listing.dot, listing.instrument)
    if let funding = listing.instrument.funding {
      for case let asset? in [ledger.place(of: funding.quote), ledger.place(of: funding.base)] {
        _ = ledger.open(AccountID.fees.value, asset)
      }
    }
    guard let money = BookMoney(listing.instrument, in: ledger) else {
      preconditionFailure("a funded instrument needs its assets")
    }
    books[book].money = money
    books.relist(book, as: listing)
    return book
  }

  @inline(never) mutating func applyChange(_ change: InstrumentChange, _ dot: Dot, _ tape: inout EventTape) {
    guard let book = books.search(change.instrument) else { return tape.refuse(dot, .unknownInstrument) }
    var listing = books[book].listing
    guard listing.tradingStatus != .delisted else { return tape.refuse(dot, .notTrading) }
    if change.needsFunding, listing.instrument.funding == nil { return tape.refuse(dot, .notFunded) }
    guard change.minNotional ?? .zero <= .max else { return tape.refuse(dot, .invalidAmount) }
    guard !change.hasNegativeRate, change.terms.applied(to: listing.terms).isValid else {
      return tape.refuse(dot, .invalidTerms)
    }
    undoLog.push(UndoRecord(.relisted, slot: formerListings.insert(listing), old: UInt64(book)))
    listing.apply(change)
    books.relist(book, as: listing)
    tape.append(.done(entry: dot))
    guard listing.tradingStatus == .delisted else { return }
    var open: [(dot: Dot, slot: UInt32)] = []
    forEachOrder(of: book) { if check(order: $0) { open.append((orders[$0].dot, $0)) } }
    for (_, slot) in open.sorted(by: { $0.dot < $1.dot }) { cancel(slot, .delisted, &tape) }
  }

  /// Whether a limit price lies within the book's band.
  @inline(__always) func isInBand(_ book: UInt32, _ side: Side, _ ticks: Int64) -> Bool {
    books[book].terms.bands.limitPrices(of: side, lastTradeTicks: books[book].lastTradeTicks).contains(ticks)
  }

  /// Whether a price is so good that the other side may not fill at it. An order that rested there would end all takers
  /// before they reach another one, and no trade could move the band.
  @inline(never) func blocksTakers(_ book: UInt32, _ side: Side, _ ticks: Int64) -> Bool {
    let band = books[book].terms.bands.fillPrices(of: side.opposite, lastTradeTicks: books[book].lastTradeTicks)
    return side == .buy ? ticks > band.upperBound : ticks < band.lowerBound
  }

  /// Whether the book's steps and bands let a plain limit order rest.
  @inline(never) func meetsTerms(_ book: UInt32, _ side: Side, _ ticks: Int64, _ lots: Int64) -> Bool {
    books[book].terms.stepRefusal(ticks: ticks, lots: lots) == nil && isInBand(book, side, ticks)
      && !blocksTakers(book, side, ticks)
  }

  /// The prices at which an order may trade if it starts to take now.
  @inline(__always) func fillBand(of incoming: borrowing Incoming) -> ClosedRange<Int64> {
    guard books[incoming.book].hasTerms, seam(.fillBand, true) else { return .min ... .max }
    let last = books[incoming.book].lastTradeTicks
    return books[incoming.book].terms.bands.fillPrices(of: incoming.side, lastTradeTicks: last)
  }

  /// Why the book's status or terms forbid a new order; nil if they allow it.
  func refusal(of order: Order, in book: UInt32) -> RejectCause? {
    guard books[book].status.takesOrders else { return .notTrading }
    if books[book].hasTerms,
      let cause = books[book].terms.refusal(of: order, lastTradeTicks: books[book].lastTradeTicks)
    {
      return cause
    }
    return breaksPostOnly(order, in: book) ? .wouldTrade : nil
  }

  /// As above, of an order whose steps were checked when its list was placed.
  func refusal(ofStarting order: Order, in book: UInt32) -> RejectCause? {
    guard books[book].status.takesOrders else { return .notTrading }
    guard order.priceTicks == 0 || isInBand(book, order.side, order.priceTicks) else { return .outsidePriceBand }
    return breaksPostOnly(order, in: book) ? .wouldTrade : nil
  }

  private func breaksPostOnly(_ order: Order, in book: UInt32) -> Bool {
    books[book].status == .postOnly && crosses(book, order.side, order.limitTicks) && !wouldWait(order, in: book)
  }

  /// Visits the slot of each open order of a book, waiting ones included.
  func forEachOrder(of book: UInt32, _ visit: (UInt32) -> Void) {
    for queue in Queue.allCases { forEachOrder(in: queue, of: book, visit) }
  }

  /// Every instrument that was ever defined, in that order. Delisted ones may share a symbol with a later one.
  public var listings: [Listing] { (0..<books.count).map { books[$0].listing } }
  /// Delisted instruments count too.
  package var instrumentCount: Int { Int(books.count) }

  public func listing(_ instrument: Dot) -> Listing? { books.search(instrument).map { books[$0].listing } }
}
