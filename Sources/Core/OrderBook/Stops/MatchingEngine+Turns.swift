import Primitives

/// The round-robin state of a book's queue of triggered stops. It is meaningful only while that queue has orders.
///
/// An account draws a ticket number when its first order joins the queue, and its orders wait in the level with that
/// number. A round gives one turn to each level that existed when the round began. A turn is `StepBudget.turnSteps`, or
/// one order in protocol version 5. As an exception, the next level that has never been served goes first if its order
/// is older. Otherwise a later order could inherit the position of an earlier order.
struct Turns: Equatable {
  /// The level of an order that has used up its steps. It continues before any other.
  static var interrupted: Int64 { 1 }

  /// The ticket that had the last turn, the last one of this round, and the last one drawn.
  var current = interrupted
  var roundEnd = interrupted
  var newest = interrupted
  /// The highest ticket that has had a turn.
  var reached = interrupted
  /// The timestamp of the entry that started the queue, or served it last.
  var served: UInt64 = 0

  /// As hash and snapshot have them.
  var words: [UInt64] { [current, roundEnd, newest, reached].map(UInt64.init(bitPattern:)) + [served] }
}

/// Triggered stops and released orders that wait for a budget.
/// - Source: `docs/reference/matching.md`.
extension MatchingEngine {
  /// The level that an order has, or had when it was removed, in the queue; nil if it was not queued.
  func ticket(of slot: UInt32) -> Int64? {
    orders[slot].isWaiting && orders.terms[orders[slot].terms].isQueued
      ? stops.pages.price(of: orders[slot].level) : nil
  }

  /// When the queue that a tick would serve first was last served; nil if no queued order can enter.
  package var queueServedStamp: Stamp? {
    servableBooks.map { Stamp(books[$0].turns.served) }.min()
  }

  // MARK: Joining

  @inline(never) func mustQueue(in book: UInt32) -> Bool {
    progress.steps >= budget.stepsMax || progress.isServingQueue || !isEmpty(.triggered, of: book)
  }

  /// Queues an order behind the others of its account.
  @inline(never) mutating func enqueue(_ incoming: inout Incoming, stopTicks: Int64) {
    var turns = turns(toJoin: incoming.book)
    let drawn = ticket(ofAccount: incoming.account, in: incoming.book)
    if drawn == nil { turns.newest += 1 }
    set(turns, of: incoming.book)
    park(&incoming, stopTicks: stopTicks, in: .triggered, at: drawn ?? turns.newest)
  }

  @inline(never) mutating func enqueue(interrupted incoming: inout Incoming) {
    set(turns(toJoin: incoming.book), of: incoming.book)
    incoming.hasEntered = true
    park(&incoming, stopTicks: 0, in: .triggered, at: Turns.interrupted)
  }

  /// Lets an order wait after its trigger or release.
  mutating func park(_ incoming: inout Incoming, stopTicks: Int64, in queue: Queue, at level: Int64) {
    if spendsFreely(incoming) { incoming.balance = noSlot }
    let trigger = Trigger(stopTicks: stopTicks, limitTicks: incoming.isMarket ? 0 : incoming.limitTicks, since: lastKey)
    wait(incoming, trigger, in: queue, at: level)
  }

  private func turns(toJoin book: UInt32) -> Turns {
    isEmpty(.triggered, of: book) ? Turns(served: lastKey.stamp.value) : books[book].turns
  }

  /// Nil if the account has no level of its own in the queue.
  private mutating func ticket(ofAccount account: UInt64, in book: UInt32) -> Int64? {
    keepAccountIndex()
    let ticket = accounts.ticket(of: account, in: book)
    let level = stops.find(Queue.triggered.row(of: book), ticket)
    let first = level == noSlot ? noSlot : firstQueued(level)
    return first != noSlot && orders[first].account == account ? ticket : nil
  }

  // MARK: Serving

  private func canServe(_ book: UInt32) -> Bool { books[book].status == .trading && !isEmpty(.triggered, of: book) }
  private var servableBooks: [UInt32] { queuedOrders == 0 ? [] : (0..<books.count).filter { canServe($0) } }

  /// An order, list or amend first spends a budget on the queue of its instrument. A tick spends one on all queues.
  @inline(never) mutating func serveQueues(before command: EngineCommand, at dot: Dot, _ tape: inout EventTape) {
    if case .tick = command {
      let waiting = servableBooks.map { (served: books[$0].turns.served, book: $0) }
      for (_, book) in waiting.sorted(by: <) { _ = serve(book, for: nil, &tape) }
    } else if let book = book(tradedBy: command, at: dot), let account = command.account?.value, canServe(book),
      seam(.queueFirst, true)
    {
      let hadTurn = serve(book, for: account, &tape)
      progress.mustYield =
        (hadTurn || ticket(ofAccount: account, in: book) != nil) && hasQueuedOrder(notOf: account, in: book)
    }
  }

  private mutating func book(tradedBy command: EngineCommand, at dot: Dot) -> UInt32? {
    switch command {
    case .order(let order): return order.protection.role == nil ? books.search(order.instrument) : nil
    case .list:
      return pendingEntries.first { $0.dot.origin == dot.origin }?.order.flatMap { books.search($0.instrument) }
    case .amend(let amend):
      guard case .resting(let slot) = resolve(amend.target, amend.account.value) else { return nil }
      return book(of: slot)
    case .instrument, .cancel, .cancelAll, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
      .lockPayouts,
      .reconcile, .adoptRules, .account, .replace:
      return nil
    }
  }

  /// - Returns: whether an order of the account has entered.
  private mutating func serve(_ book: UInt32, for account: UInt64?, _ tape: inout EventTape) -> Bool {
    var hadTurn = false
    progress.isServingQueue = true
    let turnSteps = hasVersion6 ? budget.turnSteps : 1
    // A turn begins only if the budget has room for all of it. Otherwise the account before it could shorten it.
    while progress.steps &+ turnSteps <= budget.stepsMax, !isEmpty(.triggered, of: book) {
      let (first, turns) = nextTurn(in: book)
      if isDamaged { break }
      let (owner, ticket) = (orders[first].account, stops.pages.price(of: orders[first].level))
      let turnEnd = progress.steps &+ turnSteps
      hadTurn = hadTurn || owner == account
      counting(for: owner, in: account) { $0.set(turns, of: book) }
      var next: UInt32? = first
      while let slot = next, !isDamaged {
        counting(for: owner, in: account) { engine in
          engine.remove(slot)
          engine.enter(removed: slot, &tape)
        }
        if triggered.count != 0 { enterTriggered(by: account, &tape) }
        next = progress.steps < turnEnd ? nextOrder(inTurnOf: owner, ticket, in: book) : nil
      }
    }
    progress.isServingQueue = false
    return hadTurn
  }

  /// The order that continues an account's turn; nil if it has none, or if an older order has not had a turn yet.
  private func nextOrder(inTurnOf account: UInt64, _ ticket: Int64, in book: UInt32) -> UInt32? {
    let row = Queue.triggered.row(of: book)
    let level = stops.find(row, ticket)
    guard level != noSlot, case let slot = firstQueued(level), slot != noSlot, orders[slot].account == account
    else { return nil }
    let newcomer = stops.worse(row, .sell, than: books[book].turns.reached)
    return newcomer != noSlot && waitingSince(newcomer) < waitingSince(level) ? nil : slot
  }

  /// The order that begins the next turn, and the turns after that.
  private func nextTurn(in book: UInt32) -> (slot: UInt32, turns: Turns) {
    let row = Queue.triggered.row(of: book)
    var (turns, level) = (books[book].turns, stops.best(row, .sell))
    turns.served = lastKey.stamp.value
    if stops.pages.price(of: level) == Turns.interrupted { return (firstQueued(level), turns) }
    let next = stops.worse(row, .sell, than: turns.current)
    let isInRound = next != noSlot && stops.pages.price(of: next) <= turns.roundEnd && seam(.queueTurns, true)
    if isInRound { level = next }
    let regular = level
    while true {
      turns.reached = max(turns.reached, stops.pages.price(of: level))
      let newcomer = stops.worse(row, .sell, than: turns.reached)
      guard newcomer != noSlot, waitingSince(newcomer) < waitingSince(level) else { break }
      level = newcomer
    }
    if level == regular {
      turns.current = stops.pages.price(of: level)
      if !isInRound { turns.roundEnd = turns.newest }
    }
    return (firstQueued(level), turns)
  }

  /// The first order of a level of the queue; none if the level is empty, or the order fails its check.
  private func firstQueued(_ level: UInt32) -> UInt32 {
    check(order: stops.pages[level].head) ? stops.pages[level].head : noSlot
  }

  /// The entry by which the first order of a level has joined the queue.
  private func waitingSince(_ level: UInt32) -> OrderKey { orders.terms[orders[firstQueued(level)].terms].since }

  /// - Complexity: O(1), since an account has at most two levels.
  private func hasQueuedOrder(notOf account: UInt64, in book: UInt32) -> Bool {
    let row = Queue.triggered.row(of: book)
    var level = stops.best(row, .sell)
    while level != noSlot, orders[firstQueued(level)].account == account {
      level = stops.following(level, row, .sell)
    }
    return level != noSlot
  }

  // MARK: Undo and snapshots

  private mutating func set(_ turns: Turns, of book: UInt32) {
    guard turns != books[book].turns else { return }
    undoLog.push(UndoRecord(.turned, slot: formerTurns.insert(books[book].turns), old: UInt64(book)))
    (books[book].turns, books[book].isDirty) = (turns, true)
  }

  mutating func undoTurns(_ record: UndoRecord) {
    let book = UInt32(record.old)
    (books[book].turns, books[book].isDirty) = (formerTurns[record.slot], true)
    formerTurns.remove(record.slot)
  }

  /// Reads the turns of a queue whose orders have been read, and checks that each account has one level.
  mutating func readTurns(of book: UInt32, _ reader: inout ByteReader) throws(CodecError) {
    func number() throws(CodecError) -> Int64 {
      Int64(try reader.readVarint("turns", max: UInt64(Limits.priceTicksMax)))
    }
    var turns = try Turns(current: number(), roundEnd: number(), newest: number(), reached: number())
    turns.served = try reader.readVarint("turns", max: lastKey.stamp.value)
    var isSound =
      Turns.interrupted <= turns.current && turns.current <= turns.roundEnd && turns.roundEnd <= turns.newest
      && turns.current <= turns.reached && turns.reached <= turns.newest
    forEachOrder(in: .triggered, of: book) { slot in
      let (order, ticket) = (orders[slot], stops.pages.price(of: orders[slot].level))
      let fits =
        ticket == Turns.interrupted
        ? order.previous == noSlot
        : ticket <= turns.newest && ticket == accounts.ticket(of: order.account, in: book)
          && order.account == orders[stops.pages[order.level].head].account
      isSound = isSound && fits
    }
    guard isSound else { throw .invalid(field: "turns") }
    books[book].turns = turns
  }
}
