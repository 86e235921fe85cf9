import OrderBook
import Primitives

/// Defining and changing instruments.
extension Oracle {
  mutating func define(_ instrument: Instrument, _ dot: Dot) {
    if books.contains(where: { $0.instrument.symbol == instrument.symbol && $0.status != .delisted }) {
      return reject(dot, .instrumentExists)
    }
    if books.count == 4096 { return reject(dot, .tooManyInstruments) }
    if let funding = instrument.funding {
      let (step, rest) = instrument.step
      if funding.base == funding.quote || Wide(funding.minNotional) > Self.amountMax || rest != 0
        || step > Self.amountMax || funding.makerFee < .zero || funding.takerFee < .zero
      {
        return reject(dot, .invalidInstrument)
      }
      let new = [funding.base, funding.quote].filter { vault($0) == nil }
      if vaults.count + new.count > Self.assetsMax { return reject(dot, .tooManyAssets) }
      vaults += new.map { Vault(asset: $0) }
    }
    var instrument = instrument
    instrument.funding?.hasExactFees = hasQuotas
    books.append(Book(dot: dot, instrument: instrument))
    events.append(.instrumentDefined(entry: dot, hasExactFees: hasQuotas && instrument.funding != nil))
  }

  mutating func apply(_ change: InstrumentChange, _ dot: Dot) {
    guard let book = book(change.instrument) else { return reject(dot, .unknownInstrument) }
    if books[book].status == .delisted { return reject(dot, .notTrading) }
    var instrument = books[book].instrument
    let rates = [change.makerFee, change.takerFee].compactMap { $0 }
    if var funding = instrument.funding {
      let wereExact = funding.hasExactFees
      funding.makerFee = change.makerFee ?? funding.makerFee
      funding.takerFee = change.takerFee ?? funding.takerFee
      funding.hasExactFees = wereExact || change.makesFeesExact
      funding.minNotional = change.minNotional ?? funding.minNotional
      if Wide(funding.minNotional) > Self.amountMax { return reject(dot, .invalidAmount) }
      instrument.funding = funding
    } else if !rates.isEmpty || change.minNotional != nil || change.makesFeesExact {
      return reject(dot, .notFunded)
    }
    guard rates.allSatisfy({ $0 >= .zero }), let terms = Self.terms(books[book].terms, after: change.terms) else {
      return reject(dot, .invalidTerms)
    }
    books[book].instrument = instrument
    books[book].terms = terms
    books[book].status = change.tradingStatus ?? books[book].status
    events.append(.done(entry: dot))
    if change.tradingStatus == .delisted { cancel(open.filter { $0.instrument == change.instrument }, .delisted) }
  }

  mutating func rememberIDs(atMost count: UInt64, _ dot: Dot) {
    if count < 1 || count > 10_000_000 { return reject(dot, .invalidQuantity) }
    let dropped = droppedNames
    idsSet = (second, dropped)
    idsMax = Int(count)
    keepNames(droppedFrom: dropped)
    while stones.count > stonesMax { dropOldestStone() }
    events.append(.done(entry: dot))
  }

  func book(_ instrument: Dot) -> Int? { books.firstIndex { $0.dot == instrument } }

  /// Delisted ones too, in the order of their definitions.
  var listings: [Listing] {
    books.map { book in
      var listing = Listing(dot: book.dot, instrument: book.instrument, status: book.status)
      listing.terms = book.terms
      return listing
    }
  }
}
