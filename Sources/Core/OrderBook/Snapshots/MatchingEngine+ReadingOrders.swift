import Primitives

/// The open orders in a snapshot.
extension MatchingEngine {
  mutating func read(_ queue: Queue, of book: UInt32, _ reader: inout ByteReader) throws(CodecError) {
    var tracking: [(slot: UInt32, extreme: Int64)] = []
    var ticks: Int64 = 0
    while case let count = try reader.readVarint("orders of a level", max: UInt64(UInt32.max)), count != 0 {
      let step = try reader.readTicks("price")
      let rises = ticks == 0 || queue.ladderSide == .sell
      guard step > 0, rises ? step <= Limits.priceTicksMax - ticks : step < ticks else {
        throw .invalid(field: "price")
      }
      ticks = rises ? ticks + step : ticks - step
      for _ in 0..<count {
        let order = try readOrder(book, queue, ticks, &reader)
        if queue.isTrailing { tracking.append(order) }
      }
    }
    // Groups are made from the furthest extreme on.
    tracking.sort { queue == .trailingSells ? $0.extreme > $1.extreme : $0.extreme < $1.extreme }
    for (slot, extreme) in tracking { setExtreme(of: slot, to: extreme) }
  }

  /// - Returns: its slot, and its extreme if it tracks.
  private mutating func readOrder(
    _ book: UInt32, _ queue: Queue, _ ticks: Int64, _ reader: inout ByteReader
  ) throws(CodecError) -> (slot: UInt32, extreme: Int64) {
    let dot = try readAppliedDot(&reader)
    guard index.slot(of: dot) == noSlot else { throw .invalid(field: "dot") }
    let account = try reader.readVarint("account")
    let bits = UInt32(try reader.readVarint("order flags", max: 65_535))
    var flags = OrderFlags(bits: bits & (HashTag.hasClientID - 1))
    guard flags.isPossible(in: queue), bits & HashTag.hasAliases == 0 || bits & HashTag.hasClientID != 0 else {
      throw .invalid(field: "order flags")
    }
    let open = try reader.readLots("open quantity")
    guard open > 0 else { throw .invalid(field: "open quantity") }
    let filled = try reader.readLots("filled quantity")
    guard filled <= Limits.quantityLotsMax - open else { throw .invalid(field: "filled quantity") }
    let reduced = bits & HashTag.isReduced == 0 ? nil : try reader.readLots("reduced quantity")
    let hasEntered = queue.isAfterTrigger ? try reader.readVarint("has entered", max: 1) == 1 : false
    var terms = try readTerms(flags, openLots: open, &reader)
    if queue.isByStopPrice { terms.stopPriceTicks = ticks }
    if bits & HashTag.isRenamed != 0 {
      terms.secondRecord = try readNames(of: dot, account, hasOthers: false, &reader)
      guard !ids[terms.secondRecord].id.holdsDot else { throw .invalid(field: "name") }
    }
    var extreme: Int64 = 0
    if bits & HashTag.hasProtection != 0 {
      extreme = try readProtection(&terms, flags, queue, &reader)
      if terms.protection.role != nil { try readList(&terms, of: dot, account, &reader) }
    } else if queue.isAfterTrigger {
      terms.stopPriceTicks = try reader.readTicks("stop price")
    } else if Queue.protective.contains(queue) {
      throw .invalid(field: "order flags")
    }
    let price = queue.waits ? terms.limitTicks : ticks
    // A stop without a limit gets one when it rests at the edge of a band.
    let mayHaveRested = hasBudgets && flags.type == .stop && (hasEntered || !queue.waits)
    guard mayHaveRested || (price == 0) == (flags.type == .stop || flags.type == .market) else {
      throw .invalid(field: "limit price")
    }
    guard !isNotionalTooLarge(price, open) else { throw .invalid(field: "open quantity") }
    var record = noSlot
    if bits & HashTag.hasClientID != 0 {
      record = try readNames(of: dot, account, hasOthers: bits & HashTag.hasAliases != 0, &reader)
      guard record != terms.secondRecord else { throw .invalid(field: "name") }
    }
    guard books[book].status != .delisted else { throw .invalid(field: "order of a delisted instrument") }
    let locked = terms.sharesLock ? 0 : open
    let balance = queue == .held ? noSlot : try balance(ofRestored: book, account, flags.side, price, locked)
    guard balance != noSlot || !terms.sharesLock else { throw .invalid(field: "balance") }
    flags.bits &= ~OrderFlags.waits
    let incoming = Incoming(
      dot: dot, account: account, openLots: open, filledLots: filled, limitTicks: ticks, book: book,
      clientRecord: record, flags: flags, displayLots: terms.displayLots, expiry: terms.expiry, balance: balance,
      secondRecord: terms.secondRecord, protection: terms.protection, hasEntered: hasEntered)
    if queue.waits { wait(incoming, terms.trigger, in: queue, at: ticks) } else { rest(incoming) }
    let slot = index.slot(of: dot)
    if let reduced {
      guard keepsReductions(slot), reduced > 0, reduced <= Limits.quantityLotsMax - open - filled else {
        throw .invalid(field: "reduced quantity")
      }
      count(reduction: reduced, of: slot)
    }
    if terms.visibleLots > 0 { show(slot, terms.visibleLots) }
    if terms.sharesLock { setSharesLock(slot, true) }
    undoLog.settle(through: undoLog.end)
    return (slot, extreme)
  }

  /// Reads display, expiry and trigger, as far as the flags announce them.
  private func readTerms(
    _ flags: OrderFlags, openLots: Int64, _ reader: inout ByteReader
  ) throws(CodecError) -> OrderTerms {
    let waits = flags.bits & OrderFlags.waits != 0
    var terms = OrderTerms()
    if flags.isIceberg {
      terms.displayLots = try reader.readLots("display quantity")
      guard terms.displayLots > 0, !hasTooManySlices(openLots, terms.displayLots) else {
        throw .invalid(field: "display quantity")
      }
      if !waits {
        terms.visibleLots = try reader.readLots("visible quantity")
        guard terms.visibleLots > 0, terms.visibleLots <= min(openLots, terms.displayLots) else {
          throw .invalid(field: "visible quantity")
        }
      }
    }
    if flags.timeInForce == .goodTillDate {
      terms.expiry = try reader.readVarint("expiry")
      guard terms.expiry > lastKey.stamp.value else { throw .invalid(field: "expiry") }
    }
    if waits {
      terms.limitTicks = try reader.readTicks("limit price")
      terms.sinceStamp = try reader.readVarint("waiting since", max: lastKey.stamp.value)
      terms.sinceOrigin = try reader.readPlace().value
    }
    return terms
  }

  /// - Returns: the order's extreme if it tracks.
  private func readProtection(
    _ terms: inout OrderTerms, _ flags: OrderFlags, _ queue: Queue, _ reader: inout ByteReader
  ) throws(CodecError) -> Int64 {
    let protection = try Protection(from: &reader)
    terms.protection = protection
    if !queue.isByPrice { terms.stopPriceTicks = try reader.readTicks("stop price") }
    let isPossible =
      flags.isStop
      ? protection.isTrailing
        ? Protection.trailingBasisPointsRange.contains(protection.trailingBasisPoints)
        : !queue.waits || queue.isAfterTrigger || terms.stopPriceTicks != 0
      : !protection.isTakeProfit && !protection.isTrailing && terms.stopPriceTicks == 0
    guard !protection.isNone, isPossible, protection.role == nil || terms.expiry == 0 else {
      throw .invalid(field: "protection")
    }
    return queue.isTrailing ? try reader.readTicks("extreme") : 0
  }

  private mutating func readList(
    _ terms: inout OrderTerms, of dot: Dot, _ account: UInt64, _ reader: inout ByteReader
  ) throws(CodecError) {
    guard terms.secondRecord == noSlot else { throw .invalid(field: "order flags") }
    hasSeenLists = true
    let bits = try reader.readVarint("list flags", max: 3)
    terms.sharesLock = bits & 1 != 0
    guard bits & 2 != 0 else { return }
    let fingerprint: UInt64 = try reader.readFixed("fingerprint")
    terms.secondRecord = try readName(of: terms.protection.list(of: dot), account, fingerprint, isShared: true, &reader)
    guard !ids[terms.secondRecord].id.holdsDot else { throw .invalid(field: "name") }
  }

  /// The balance in which an order locks its money again, or none.
  /// - Parameter ticks: 0 for a stop without a limit.
  private func balance(
    ofRestored book: UInt32, _ account: UInt64, _ side: Side, _ ticks: Int64, _ lots: Int64
  ) throws(CodecError) -> UInt32 {
    guard books[book].money.isFunded, side == .sell || ticks != 0 else { return noSlot }
    guard case .granted(let balance, _) = cover(book, account, side, ticks, lots) else {
      throw .invalid(field: "balance")
    }
    return balance
  }
}

extension OrderFlags {
  /// Whether an order of a queue can have them.
  fileprivate func isPossible(in queue: Queue) -> Bool {
    guard bits &>> 6 & 7 <= UInt32(SelfTradePrevention.decrement.rawValue), (bits & Self.waits != 0) == queue.waits,
      !isPostOnly || type == .limit
    else { return false }
    if queue.waits { return isStop || queue == .held || queue == .triggered && !isPostOnly }
    guard side == queue.ladderSide, timeInForce.rests else { return false }
    return type != .market
  }
}

extension ByteReader {
  fileprivate mutating func readLots(_ field: StaticName) throws(CodecError) -> Int64 {
    Int64(try readVarint(field, max: UInt64(Limits.quantityLotsMax)))
  }

  fileprivate mutating func readTicks(_ field: StaticName) throws(CodecError) -> Int64 {
    Int64(try readVarint(field, max: UInt64(Limits.priceTicksMax)))
  }
}
