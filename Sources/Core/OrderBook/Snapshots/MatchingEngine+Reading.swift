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
  package mutating func read(_ reader: inout ByteReader) throws(CodecError) {
    let layout = try SavedLayout(from: &reader)
    for part in StateParts.saved { try part.read(&reader, layout, into: &self) }
    guard SavedLayout(of: self) == layout else { throw .invalid(field: "book version") }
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

  mutating func readBook(_ reader: inout ByteReader, withMoney: Bool, withProtection: Bool) throws(CodecError) {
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
  /// A client order id with its kind, or an entry id.
  mutating func readName() throws(CodecError) -> ClientOrderID {
    let kind = try readByte("name kind")
    if kind == HashTag.cancelAllIDKind {
      let instrument = try readDot("instrument")
      guard !instrument.isNone || instrument.origin.value == 0 else { throw .invalid(field: "instrument") }
      return ClientOrderID(cancelAllIn: instrument)
    }
    if kind == HashTag.requestIDKind {
      guard try readByte("request id") == 0, case let id = try readVarint("request id"), id != 0 else {
        throw .invalid(field: "request id")
      }
      return ClientOrderID(request: id)
    }
    guard kind == HashTag.dotIDKind else { return try readClientOrderID(kind) }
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
