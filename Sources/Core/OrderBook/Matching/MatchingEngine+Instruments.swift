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
    let listing = Listing(dot: dot, instrument: instrument.withExactFees(hasShares))
    undoLog.push(UndoRecord(.defined, slot: addBook(listing)))
    tape.append(.instrumentDefined(entry: dot, hasExactFees: listing.instrument.hasExactFees))
  }

  /// - Precondition: the instrument is valid, and the ledger knows its assets.
  mutating func addBook(_ listing: Listing) -> UInt32 {
    ladder.append()
    stops.append()
    stops.append()
    let book = books.append(listing.dot, listing.instrument)
    if let funding = listing.instrument.funding {
      guard let base = ledger.place(of: funding.base), let quote = ledger.place(of: funding.quote),
        let valueUnits = listing.instrument.valueUnits
      else { preconditionFailure("a funded instrument needs its assets") }
      let fees = AccountID.fees.value
      let buyers = Tender(stepUnits: valueUnits, priceMask: -1, asset: quote, feeBalance: ledger.open(fees, quote))
      let sellers = Tender(stepUnits: listing.instrument.lot.units, asset: base, feeBalance: ledger.open(fees, base))
      books[book].money = BookMoney(tenders: [buyers, sellers], isFunded: true)
    }
    books.relist(book, as: listing)
    return book
  }

  @inline(never) mutating func applyChange(_ change: InstrumentChange, _ dot: Dot, _ tape: inout EventTape) {
    guard let book = books.search(change.instrument) else { return tape.refuse(dot, .unknownInstrument) }
    var listing = books[book].listing
    guard listing.tradingStatus != .delisted else { return tape.refuse(dot, .notTrading) }
    let needsFunding = change != InstrumentChange(instrument: change.instrument, status: change.tradingStatus)
    if needsFunding, listing.instrument.funding == nil { return tape.refuse(dot, .notFunded) }
    guard change.minNotional ?? .zero <= .max else { return tape.refuse(dot, .invalidAmount) }
    undoLog.push(UndoRecord(.relisted, slot: formerListings.insert(listing), old: UInt64(book)))
    listing.apply(change)
    books.relist(book, as: listing)
    tape.append(.done(entry: dot))
    guard listing.tradingStatus == .delisted else { return }
    var open: [(dot: Dot, slot: UInt32)] = []
    forEachOrder(of: book) { open.append((orders[$0].dot, $0)) }
    for (_, slot) in open.sorted(by: { $0.dot < $1.dot }) { cancel(slot, .delisted, &tape) }
  }

  /// Visits the slot of each open order of a book, stops included.
  func forEachOrder(of book: UInt32, _ visit: (UInt32) -> Void) {
    for queue in BookQueue.allCases {
      let (ofStops, (row, side)) = (queue.isOfStops, place(of: queue, of: book))
      var level = self[ofStops: ofStops].worse(row, side, than: nil)
      while level != noSlot {
        var slot = self[ofStops: ofStops].pages[level].head
        while slot != noSlot {
          visit(slot)
          slot = orders[slot].next
        }
        level = self[ofStops: ofStops].worse(row, side, than: self[ofStops: ofStops].pages.price(of: level))
      }
    }
  }

  /// Every instrument that was ever defined, in that order. Delisted ones may share a symbol with a later one.
  public var listings: [Listing] { (0..<books.count).map { books[$0].listing } }

  public func listing(_ instrument: Dot) -> Listing? { books.search(instrument).map { books[$0].listing } }
}
