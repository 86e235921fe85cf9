import Primitives

extension MatchingEngine {
  /// Restores an engine from the bytes that `write(to:)` made: from here on both do the same, for ever.
  ///
  /// The undo log starts empty: nothing that the state holds can be rolled back. Every structure is checked against
  /// every other before this returns, so bytes that were made up are refused as well as damaged ones.
  /// - Parameter clientOrderIDsMax: as in `init`; a state with another one is refused, unless an entry has set that.
  /// - Throws: `CodecError`.
  /// - Complexity: O(bytes).
  public init(
    from reader: inout ByteReader, clientOrderIDsMax: Int = Limits.clientOrderIDsMax
  ) throws(CodecError) {
    self.init(clientOrderIDsMax: clientOrderIDsMax)
    try read(&reader)
  }

  /// - Precondition: nothing was applied.
  mutating func read(_ reader: inout ByteReader) throws(CodecError) {
    let found = try reader.readByte("book version")
    let withBudgets = found >= EngineFormat.version + EngineFormat.withBudgets
    let unbudgeted = found - (withBudgets ? EngineFormat.withBudgets : 0)
    let withProtection = unbudgeted >= EngineFormat.version + EngineFormat.withProtection
    let rest = unbudgeted - (withProtection ? EngineFormat.withProtection : 0)
    let withShares = rest >= EngineFormat.version + EngineFormat.withShares
    let earlier = rest - (withShares ? EngineFormat.withShares : 0)
    let hasSetLimit = earlier > EngineFormat.versionWithMoney
    let version = earlier - (hasSetLimit ? EngineFormat.withSetLimit : 0)
    let withMoney = version == EngineFormat.versionWithMoney
    guard withMoney || version == EngineFormat.version else {
      throw .unknown(field: "book version", value: UInt64(found))
    }
    let stamp = Stamp(try reader.readVarint("newest stamp"))
    lastKey = OrderKey(stamp: stamp, origin: try reader.readPlace())
    setClock(try reader.readVarint("clock", max: stamp.second))
    let idsMax = try reader.readVarint("ids at most")
    guard hasSetLimit ? RememberedIDs.limits.contains(idsMax) : idsMax == ids.limit.recordsMax else {
      throw .invalid(field: "ids at most")
    }
    if hasSetLimit {
      ids.limit = ClientIDLimit(recordsMax: idsMax, setSecond: try reader.readVarint("ids set at", max: second))
    }
    let origins = try reader.readVarint("origins", max: UInt64(Limits.originsMax))
    for origin in 0..<origins {
      let applied = try reader.readVarint("applied", max: EngineFormat.sequenceMax)
      if origin + 1 == origins, applied == 0 { throw .invalid(field: "applied") }
      index.restore(OriginIndex(UInt32(origin)), applied: applied)
    }
    if withBudgets { try readBudget(&reader) }
    if withShares { try readTerms(&reader) }
    try readNames(&reader)
    try readLists(&reader)
    if withMoney { try readLedger(&reader) }
    guard adoption?.transfers ?? 0 <= transfers.count else { throw .invalid(field: "earlier transfers") }
    let books = try reader.readVarint("books", max: UInt64(Limits.instrumentsMax))
    for _ in 0..<books { try readBook(&reader, withMoney: withMoney, withProtection: withProtection) }
    if withProtection { try readListParts(&reader) }
    guard hasMoney == withMoney, hasProtection == withProtection else { throw .invalid(field: "book version") }
    try checkNames()
    try checkOwnNames()
    settledSecond = second
    settledRecords = ids.total
    finish()
    if brokenRule != nil || !isProtectionSound { throw .invalid(field: "book") }
  }

  func readAppliedDot(_ reader: inout ByteReader) throws(CodecError) -> Dot {
    let dot = try reader.readPlacedDot("sequence")
    guard isApplied(dot) else { throw .invalid(field: "dot") }
    return dot
  }

  private mutating func readNames(_ reader: inout ByteReader) throws(CodecError) {
    let total = try reader.readVarint("ids", max: EngineFormat.sequenceMax)
    let count = try reader.readVarint("ids in the window", max: min(total, ids.limit.recordsMax))
    ids.begin(at: total - count)
    var at: UInt64 = 0
    for place in 0..<count {
      let step = try reader.readVarint("second of an id", max: second - at)
      guard place > 0 || step + ClientIDIndex.windowSeconds >= second else { throw .invalid(field: "second of an id") }
      at += step
      let account = try reader.readVarint("account")
      let fingerprint: UInt64 = try reader.readFixed("fingerprint")
      let dot = try readAppliedDot(&reader)
      let name = try reader.readName()
      guard !name.isNone else { throw .invalid(field: "name") }
      _ = ids.add(
        name, at: ids.find(account, name), dot, account: account, fingerprint: fingerprint, second: at, head: noSlot)
    }
  }

  /// Checks that each name that the window holds for an open order is one that the order lists, or a replaced id.
  private func checkNames() throws(CodecError) {
    for ordinal in ids.first..<ids.total {
      let record = ids[ids.record(at: ordinal)]
      if record.references == 0, record.head == noSlot, case let slot = index.slot(of: record.dot), slot != noSlot,
        !mayBeReplacedID(record.id, of: slot)
      {
        throw .invalid(field: "name")
      }
    }
  }

  private mutating func readBook(_ reader: inout ByteReader, withMoney: Bool, withProtection: Bool) throws(CodecError) {
    let listing =
      try withMoney
      ? Listing(from: &reader) : Listing(dot: readAppliedDot(&reader), instrument: reader.readInstrument())
    let dot = listing.dot
    guard isApplied(dot) else { throw .invalid(field: "dot") }
    guard listing.tradingStatus.isKnown else { throw .invalid(field: "instrument status") }
    guard books.find(listing.instrument.symbol) == nil, books.find(dot) == nil else { throw .invalid(field: "symbol") }
    if let funding = listing.instrument.funding {
      guard listing.instrument.isValid, ledger.place(of: funding.base) != nil, ledger.place(of: funding.quote) != nil
      else { throw .invalid(field: "funding") }
    }
    let book = addBook(listing)
    books[book].lastTradeTicks = Int64(
      try reader.readVarint("last trade price", max: UInt64(Limits.priceTicksMax)))
    for queue in Queue.saved(withProtection: withProtection, withBudgets: hasBudgets) {
      try read(queue, of: book, &reader)
    }
    if !isEmpty(.triggered, of: book) { try readTurns(of: book, &reader) }
  }

  /// - Returns: the record of the first name of the order `dot`, with the others hanging on it.
  mutating func readNames(
    of dot: Dot, _ account: UInt64, hasOthers: Bool, _ reader: inout ByteReader
  ) throws(CodecError) -> UInt32 {
    let fingerprint: UInt64 = try reader.readFixed("fingerprint")
    let first = try readName(of: dot, account, fingerprint, &reader)
    guard hasOthers else { return first }
    let count = try reader.readVarint("names", max: UInt64(Limits.namesPerOrderMax - 1))
    guard count > 0 else { throw .invalid(field: "names") }
    var newer = first
    for _ in 0..<count {
      let name = try readName(of: dot, account, fingerprint, &reader)
      let isInOrder = newer == first || ids[name].ordinal < ids[newer].ordinal
      guard isInOrder, ids[name].ordinal > ids[first].ordinal, ids[name].id.namesDot else {
        throw .invalid(field: "names")
      }
      ids.hang(name, on: first, after: newer)
      newer = name
    }
    return first
  }

  /// - Parameter isShared: it is a list's name, which each of its orders repeats.
  mutating func readName(
    of dot: Dot, _ account: UInt64, _ fingerprint: UInt64, isShared: Bool = false, _ reader: inout ByteReader
  ) throws(CodecError) -> UInt32 {
    let age = try reader.readVarint("age of a name", max: ids.total)
    guard age > 0 else { throw .invalid(field: "age of a name") }
    let ordinal = ids.total - age
    if ordinal >= ids.first {
      let record = ids.record(at: ordinal)
      guard ids[record].dot == dot, ids[record].account == account, ids[record].fingerprint == fingerprint,
        ids[record].id.namesDot || !ids[record].id.holdsDot
      else {
        throw .invalid(field: "age of a name")
      }
      return record
    }
    let at = try reader.readVarint("second of a name", max: second)
    // A name must be in the window unless it is too old or beyond the window's capacity, now or earlier.
    let isFromOtherLimit = ids.limit.setSecond.map { at <= $0 } ?? false
    guard at + ClientIDIndex.windowSeconds < second || age > ids.limit.recordsMax || isFromOtherLimit else {
      throw .invalid(field: "second of a name")
    }
    let name = try reader.readName()
    guard !name.isNone, name.namesDot || !name.holdsDot else { throw .invalid(field: "name") }
    if isShared, case let known = ids.find(account, name).record, known != noSlot, ids[known].ordinal == ordinal,
      ids[known].dot == dot, ids[known].fingerprint == fingerprint, ids[known].second == at
    {
      return known
    }
    let record = ids.addForgotten(
      name, dot, account: account, fingerprint: fingerprint, second: at, ordinal: ordinal)
    guard record != noSlot else { throw .invalid(field: "name") }
    return record
  }
}

extension ByteReader {
  /// A client order id with its kind, or a dot.
  mutating func readName() throws(CodecError) -> ClientOrderID {
    let kind = try readByte("name kind")
    if kind == HashTag.cancelAllName {
      let instrument = try readDot("instrument")
      guard !instrument.isNone || instrument.origin.value == 0 else { throw .invalid(field: "instrument") }
      return ClientOrderID(cancelAllIn: instrument)
    }
    guard kind == HashTag.dotName else { return try readClientOrderID(kind) }
    // It need not be of anybody's log.
    let origin = OriginIndex(UInt32(try readVarint("origin", max: EngineFormat.namedOriginMax)))
    let dot = Dot(origin: origin, sequence: try readVarint("sequence", max: EngineFormat.sequenceMax))
    guard !dot.isNone else { throw .invalid(field: "name") }
    return ClientOrderID(naming: dot)
  }

  mutating func readClientOrderID(_ kind: UInt8) throws(CodecError) -> ClientOrderID {
    guard let kind = ClientOrderID.Kind(rawValue: kind) else { throw .invalid(field: "client order id kind") }
    switch kind {
    case .none: return .none
    case .integer: return ClientOrderID(try readVarint("client order id"))
    case .text: return try readTextID()
    }
  }
}
