import Primitives

/// The canonical encoding of the engine's state: everything that a later result can depend on, and nothing else.
///
/// Two engines that applied the same entries produce the same bytes, regardless of their rollbacks and of the snapshots
/// from which they were restored. `MatchingEngine.init(from:…)` decodes these bytes, and refuses any non-canonical
/// form.
///
/// `docs/internals/formats.md` specifies the bytes.
enum EngineFormat {
  /// The highest sequence number that the index of order ids can hold.
  static let sequenceMax = UInt64.max >> 2
  /// A name with its second, account, fingerprint and order id.
  static var recordBytesMax: Int { 96 }
  static let namedOriginMax: UInt64 = 1 << 20 - 1
}

extension MatchingEngine {
  /// Writes the state.
  ///
  /// - Complexity: O(orders + remembered names + tombstones + transfers), and O(n log n) for n balances.
  public func write(to out: inout PieceWriter) {
    var writer = StateWriter(self, isFrozen: false)
    writer.write(self, recordsMax: .max, to: &out)
  }

  /// A book's fields before its queues.
  func writeHead(of book: UInt32, hasMoney: Bool, to out: inout ByteWriter) {
    if hasMoney {
      books[book].listing.write(to: &out)
    } else {
      out.write(books[book].dot)
      out.write(books[book].instrument)
    }
    out.writeVarint(UInt64(bitPattern: books[book].lastTradeTicks))
  }

  /// And those after them.
  func writeTail(of book: UInt32, to out: inout ByteWriter) {
    if !isEmpty(.triggered, of: book) { for word in books[book].turns.words { out.writeVarint(word) } }
  }

  var hasProtection: Bool {
    !pendingEntries.isEmpty
      || (0..<books.count).contains { book in Queue.protective.contains { !isEmpty($0, of: book) } }
  }

  var hasMoney: Bool { hasLedger || (0..<books.count).contains { books[$0].hasRules } }

  /// - Parameter second: that of the name before.
  func writeNames(_ ordinals: Range<UInt64>, after second: inout UInt64, _ out: inout PieceWriter) {
    for ordinal in ordinals {
      let record = ids[ids.record(passing: ordinal)]
      out.open.write(atMost: EngineFormat.recordBytesMax) { out in
        out.writeVarint(record.second &- second)
        out.writeVarint(record.account)
        out.writeFixed(record.fingerprint)
        out.writeNumbers(of: record.dot)
        out.write(name: record.id)
      }
      second = record.second
      out.cut()
    }
  }

  @inline(__always) func write(_ order: OrderSlot, _ windowStart: UInt64, _ out: inout ByteWriter) {
    let (record, bits) = (order.clientRecord, order.formatBits(orders, ids))
    out.write(atMost: EngineFormat.recordBytesMax) { out in
      out.writeNumbers(of: order.dot)
      out.writeVarint(order.account)
      out.writeVarint(UInt64(bits))
      // A damaged quantity may be negative. That gives an unreadable state, and does not stop the process.
      out.writeVarint(UInt64(bitPattern: order.openLots))
      out.writeVarint(UInt64(bitPattern: order.filledLots))
    }
    if order.terms != noSlot { writeTerms(of: order, windowStart, &out) }
    if record != noSlot { writeNames(of: record, windowStart, &out) }
  }

  private func writeTerms(of order: OrderSlot, _ windowStart: UInt64, _ out: inout ByteWriter) {
    let terms = orders.terms[order.terms]
    if terms.reducedLots != 0 { out.writeVarint(UInt64(bitPattern: terms.reducedLots)) }
    if terms.waitsAfterTrigger { out.write(UInt8(terms.hasEntered ? 1 : 0)) }
    if order.flags.isIceberg {
      out.writeVarint(UInt64(bitPattern: terms.displayLots))
      if !order.isWaiting { out.writeVarint(UInt64(bitPattern: terms.visibleLots)) }
    }
    if order.flags.timeInForce == .goodTillDate { out.writeVarint(terms.expiry) }
    if order.isWaiting {
      out.writeVarint(UInt64(bitPattern: terms.limitTicks))
      out.writeVarint(terms.sinceStamp)
      out.writeVarint(UInt64(terms.sinceOrigin))
    }
    if terms.isRenamed { writeNames(of: terms.secondRecord, windowStart, &out) }
    if !terms.protection.isNone { terms.protection.write(to: &out) }
    if order.isWaiting, !Queue(waitingRow: stops.pages.row(of: order.level)).isByStopPrice {
      out.writeVarint(UInt64(bitPattern: terms.stopPriceTicks))
    }
    if terms.group != noSlot { out.writeVarint(UInt64(bitPattern: extremes.ticks(of: terms.group))) }
    guard terms.protection.role != nil else { return }
    out.write(UInt8(terms.sharesLock ? 1 : 0) | (terms.secondRecord != noSlot ? 2 : 0))
    if terms.secondRecord != noSlot { writeNames(of: terms.secondRecord, windowStart, &out) }
  }

  private func writeNames(of first: UInt32, _ windowStart: UInt64, _ out: inout ByteWriter) {
    out.writeFixed(ids[first].fingerprint)
    writeName(first, windowStart, &out)
    if ids[first].nextName == noSlot { return }
    out.writeVarint(UInt64(ids.names(of: first) - 1))
    var record = ids[first].nextName
    while record != noSlot {
      writeName(record, windowStart, &out)
      record = ids[record].nextName
    }
  }

  private func writeName(_ record: UInt32, _ windowStart: UInt64, _ out: inout ByteWriter) {
    let value = ids[record]
    out.writeVarint(ids.total - value.ordinal)
    if value.ordinal >= windowStart { return }
    out.writeVarint(value.second)
    out.write(name: value.id)
  }
}

extension ByteWriter {
  mutating func write(name: ClientOrderID) {
    write(atMost: EngineFormat.recordBytesMax) { $0.write(name: name) }
  }
}

extension ByteCursor {
  /// A client order id with its kind, or an entry id.
  @inline(__always) mutating func write(name: ClientOrderID) {
    if name.holdsDot {
      write(name.heldKind)
      return writeNumbers(of: name.namedDot)
    }
    write(name.kind.rawValue)
    switch name.kind {
    case .none: break
    case .integer: writeVarint(name.word0)
    case .text: write(text: name)
    }
  }
}
