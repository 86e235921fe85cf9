import Primitives

extension MatchingEngine {
  /// Takes a new order: checks, trades, rests or waits.
  @inline(never) mutating func place(
    _ order: Order, _ dot: Dot, _ stamp: Stamp, _ isEntombed: Bool, _ tape: inout EventTape
  ) {
    guard let book = books.find(order.instrument) else { return tape.refuse(dot, .unknownInstrument) }
    if let reason = order.flaw(bounds) { return tape.refuse(dot, reason) }
    let wasVoid = order.firstWord != 0 && order.voidAge != 0
    if wasVoid, endsVoid(order, dot, stamp, isEntombed, &tape) { return }
    var record = noSlot
    if !order.clientOrderID.isNone || order.firstWord != 0 {
      record = rememberNames(order, dot, stamp, isEntombed, &tape)
      if record == noSlot { return }
    } else if order.isOver(at: stamp) {
      return tape.refuse(dot, .invalidExpiry)
    }
    let isCancelled = lists.count != 0 && liftTombstones(of: order) || isEntombed
    if isCancelled || wasVoid && precedesCancelAll(order, stamp) {
      tape.append(.accepted(order: dot))
      tape.append(.cancelled(order: dot, reason: isCancelled ? .tombstone : .cancelAll, openLots: order.quantityLots))
      return
    }
    guard controls.isEmpty || passesControls(order, dot, &tape) else { return }
    var incoming = Incoming(order, dot, book: book, record: record)
    if books[book].hasRules || order.hasQuoteValue, !isAdmitted(order, &incoming, &tape) { return }
    if order.postOnly && crosses(book, order.side, incoming.limitTicks) { return tape.refuse(dot, .wouldTrade) }
    tape.append(.accepted(order: dot))
    if progress.stopsAtAcceptance { return }
    start(order, &incoming, &tape)
    if order.isStop, incoming.openLots > 0 || incoming.isCancelled, index.slot(of: dot) == noSlot {
      progress.hasStopEndedUnfilled = true
    }
    if triggered.count != 0 { enterTriggered(by: order.account.value, &tape) }
  }

  @inline(__always) func crosses(_ book: UInt32, _ side: Side, _ limit: Int64) -> Bool {
    ladder.reaches(book, side.opposite, limit)
  }

  /// Trades; what is left rests or is cancelled.
  @inline(__always) mutating func enter(
    _ incoming: inout Incoming, _ timeInForce: TimeInForce, _ tape: inout EventTape
  ) {
    let band = fillBand(of: incoming)
    if crosses(incoming.book, incoming.side, incoming.limitTicks) {
      if progress.mustYield { return kill(incoming, .stopsWaiting, &tape) }
      if timeInForce == .fillOrKill, let reason = obstacle(toFilling: incoming) {
        return kill(incoming, reason, &tape)
      }
      switch trade(&incoming, within: band, &tape) {
      case .done: if incoming.openLots == 0 { return }
      case .outsideBand: return halt(&incoming, at: band, &tape)
      case .outOfSteps:
        return incoming.mayQueue ? enqueue(interrupted: &incoming) : kill(incoming, .tooManySteps, &tape)
      }
    } else if timeInForce == .fillOrKill {
      return kill(incoming, .fillOrKill, &tape)
    }
    // Damage may have ended the match early, and the order would then rest across the book.
    if isDamaged { return }
    if timeInForce == .immediateOrCancel || timeInForce == .fillOrKill || incoming.isMarket {
      let reason: CancelCause = incoming.isMarket ? .market : .immediateOrCancel
      tape.append(.cancelled(order: incoming.dot, reason: reason, openLots: incoming.openLots))
      return
    }
    if books[incoming.book].hasTerms, blocksTakers(incoming.book, incoming.side, incoming.limitTicks) {
      return halt(&incoming, at: band, &tape)
    }
    rest(incoming)
    tape.append(.rested(order: incoming.dot, openLots: incoming.openLots))
  }

  func kill(_ incoming: borrowing Incoming, _ reason: CancelCause, _ tape: inout EventTape) {
    tape.append(.cancelled(order: incoming.dot, reason: reason, openLots: incoming.openLots))
  }
}

extension Order {
  /// Worst price the order may trade at.
  @inline(__always) var limitTicks: Int64 {
    if type == .market || type == .stop { return side == .buy ? Incoming.anyAsk : Incoming.anyBid }
    return priceTicks
  }

  /// Why the order could never be taken, whatever the book holds; nil if it could.
  @inline(never) func flaw(_ bounds: Bounds) -> RejectCause? {
    if hasQuoteValue {
      if type != .market || quantityLots != 0 { return .invalidCombination }
      if quoteValue < 0 || quoteValue > bounds.quoteValueMax { return .invalidQuantity }
    } else if quantityLots < 1 || quantityLots > bounds.quantityLotsMax {
      return .invalidQuantity
    }
    let hasLimit = type == .limit || type == .stopLimit
    if hasLimit ? priceTicks < 1 || priceTicks > bounds.priceTicksMax : priceTicks != 0 { return .invalidPrice }
    let stopMin: Int64 = protection.isTrailing ? 0 : 1
    if isStop ? stopPriceTicks < stopMin || stopPriceTicks > bounds.priceTicksMax : stopPriceTicks != 0 {
      return .invalidStop
    }
    if protection.isTakeProfit || protection.isTrailing, !isStop { return .invalidCombination }
    if protection.isTrailing, !Protection.trailingBasisPointsRange.contains(protection.trailingBasisPoints) {
      return .invalidTrail
    }
    if isNotionalTooLarge(priceTicks, quantityLots) { return .notionalOverflow }
    if timeInForce != .goodTillDate && expiry != .zero { return .invalidExpiry }
    if displayLots < 0 || displayLots > quantityLots || hasTooManySlices(quantityLots, displayLots) {
      return .invalidDisplay
    }
    if timeInForce == .goodTillDate && type == .market { return .invalidCombination }
    let rests = hasLimit && timeInForce.rests
    if postOnly && !(rests && type == .limit) || displayLots != 0 && !rests { return .invalidCombination }
    return nil
  }

  /// Good till a date that has come.
  @inline(__always) func isOver(at stamp: Stamp) -> Bool { timeInForce == .goodTillDate && expiry <= stamp }
}

/// Would an iceberg of `openLots` show so little at a time that it takes more slices than one order may have?
func hasTooManySlices(_ openLots: Int64, _ displayLots: Int64) -> Bool {
  displayLots > 0 && (openLots - 1) / displayLots >= Limits.icebergSlicesMax
}

/// Is price × quantity 2^96 or more?
/// - Precondition: neither is negative.
func isNotionalTooLarge(_ priceTicks: Int64, _ quantityLots: Int64) -> Bool {
  priceTicks.multipliedFullWidth(by: quantityLots).high >= 1 << 32
}
