import Primitives

/// The books of all instruments, and the rules by which entries change them.
///
/// A value that owns raw memory: one owner, no references, no clock, nothing random. Its state is a function of the
/// entries applied to it, in order; every change can be rolled back until it is settled.
///
/// ```
/// apply(entry) … apply(entry)      the tape says what happened
/// rollback(to: mark)               as if what came after `mark` had never been applied
/// settle(through: mark)            what came before `mark` stays for ever
/// ```
///
/// - Source: Docs, "Orders and matching".
@usableFromInline package struct MatchingEngine: ~Copyable {
  var books = BookTable()
  var ladder: PriceLadder
  /// Orders that wait for a trigger or a release: a row for each such `Queue` of each book.
  var stops: PriceLadder
  var orders: OrderStore
  var index: DotIndex
  var accounts = AccountIndex()
  var ids: ClientIDIndex
  var lists = NameLists()
  @Checked var ownLimits = OwnListLimits()
  /// Any account may have lost client order ids and tombstones from before this second, regardless of its quota.
  @Checked var lostBeforeSecond: UInt64 = 0
  var expiries = ExpiryQueue()
  var undoLog = UndoLog()
  var hasher = BookHasher()
  let latch: DamageLatch

  var lastKey = OrderKey.zero
  /// The second of the newest command's timestamp: the clock by which client order ids expire.
  var second: UInt64 = 0
  var secondStart: UInt64 = 0
  /// The clock's second, and the number of client order id records, at the end of what is settled.
  var settledSecond: UInt64 = 0
  var settledRecords: UInt64 = 0
  /// The orders that the current entry has triggered, in order; empty between entries. An item is the removed slot of a
  /// stop, the slot of a list's first held order, or none for a leg that has lost to its other leg.
  var triggered = SlabList<UInt32>(capacity: 16)
  @Checked var restingCount = 0
  @Checked var waitingCount = 0
  public var restingOrders: Int { restingCount }
  /// Stops that have not entered the book, and held orders.
  public var waitingStops: Int { waitingCount }
  /// Position after the newest undo record. Only what this is between two entries is a mark.
  public var undoMark: UInt64 { undoLog.end }
  package var seam = Seam()
  /// Never set. An existential makes the compiler pass the engine, and every value that holds one, by address. It would
  /// otherwise copy 1.2 kB for a method that only reads, and spend half of its time on checking those methods.
  private let passedByAddress: (any Sendable)? = nil
  var bounds = Bounds()
  /// Entries with timestamps before this find no expiry, deadline, pending entry, or queued or stalled stop, no
  /// transfer to forget, and no clock to advance.
  var quietEnd: UInt64 = 0
  /// Levels of instruments whose definition was rolled back, for `takeChangedLevels`.
  var vanishedLevels: ContiguousArray<LevelChange> = []
  /// Scratch of `prepare`: for each entry of a run, the cell where the slot of its order is kept, then that slot.
  var awaited = Slab<Int>(capacity: Self.lookaheadRun)
  /// Scratch of `sortTriggered`.
  var triggerKeys = SlabList<(since: OrderKey, slot: UInt32)>(capacity: 64)
  /// Scratch of `tryLevel`: the icebergs that would go to the level's tail.
  var refreshed = SlabList<(slot: UInt32, openLots: Int64)>(capacity: 64)
  @Checked var budget = StepBudget.unlimited
  /// The timestamp of the entry that adopted protocol version 5; nil before that entry.
  @Checked var budgetsAdoption: Stamp?
  /// Likewise for protocol version 6.
  @Checked var version6Adoption: Stamp?
  /// Likewise for protocol version 7.
  @Checked var version7Adoption: Stamp?
  /// Likewise for protocol version 8.
  @Checked var version8Adoption: Stamp?
  var progress = EntryProgress()
  /// The part of `work` that left no undo record.
  var lookedAt: UInt64 = 0
  /// The part of `work` that was not done for the account of its entry: others' stops, expiries and rollbacks.
  package internal(set) var foreignWork: UInt64 = 0
  /// By owner, the part of `foreignWork` that the newest entry with such a part did for triggered and released orders.
  var ownersWork: ContiguousArray<(account: AccountID, work: UInt64)> = []
  /// Orders in the queues of triggered stops of all books.
  @Checked var queuedOrders = 0
  @Checked var stalledStops = 0
  /// Turns from before the changes that may still be undone.
  var formerTurns = Pool<Turns>(capacity: 1)
  var ledger: Ledger
  var transfers = TransferLog()
  @Checked var retention = TransferRetention()
  /// Retentions from before the changes that may still be undone, oldest first.
  var formerRetentions: ContiguousArray<TransferRetention> = []
  /// A cache of `dueForgettingSecond`.
  var forgettingSecond = UInt64.max
  var deadlines = Deadlines()
  /// Listings from before the changes that may still be undone.
  var formerListings = Pool<Listing>(capacity: 1)
  /// Likewise limits of client order ids, oldest first.
  var formerLimits: ContiguousArray<ClientIDLimit> = []
  /// Nil before protocol version 4.
  @Checked var adoption: Adoption?
  var accountTable = AccountTable()
  var controls = AccountControls()
  /// Terms of accounts from before the changes that may still be undone.
  var formerTerms = Pool<AccountTerms?>(capacity: 1)
  var extremes = Extremes()
  /// In the order of their entries: at most three of each origin.
  @Checked var pendingEntries: ContiguousArray<PendingEntry> = []
  /// Pending entries from before the changes that may still be undone.
  var formerPending = Pool<PendingEntry>(capacity: 1)
  /// By order id, the index in `triggered` of each leg whose other leg may still trade first.
  var undecidedLegs = SlotIndex()
  /// By slot, for each exit in `triggered`: its quantity in proportion to what its working order has filled.
  var dueExitLots: [UInt32: Int64] = [:]
  /// Spares a book without lists the search for one. Time depends on it, and no answer.
  var hasSeenLists = false
  @Checked var incidents: ContiguousArray<IncidentRecord> = []

  static var stampsPerSecond: UInt64 { 1000 << 16 }

  /// An empty book.
  /// - Parameters:
  ///   - origins: how many origins are expected; grows as needed.
  ///   - clientOrderIDsMax: how many client order ids are remembered for the window, until an entry sets that. Every
  ///     replica must use the same.
  public init(origins: Int = 16, clientOrderIDsMax: Int = Limits.clientOrderIDsMax) {
    let latch = DamageLatch()
    self.latch = latch
    ladder = PriceLadder(latch: latch)
    stops = PriceLadder(latch: latch)
    ledger = Ledger(latch: latch)
    orders = OrderStore(capacity: 1024)
    index = DotIndex(origins: origins)
    ids = ClientIDIndex(recordsMax: clientOrderIDsMax)
  }

  /// Applies one entry.
  ///
  /// - Parameters:
  ///   - command: nil for an entry that the book ignores: the origin's applied sequence advances, and orders expire.
  ///   - dot: the entry id, which is also the order id if the entry is an order.
  ///   - stamp: the entry's timestamp. With the origin of `dot`, it forms the sort key.
  ///   - tape: the events are appended to it, in order.
  /// - Precondition: `dot.sequence == appliedSequence(dot.origin) + 1`; the sort key is above the previous entry's.
  /// - Complexity: O(1), plus fills; O(log n) for an order with an expiry. A price outside its book's window costs
  ///   O(far pages), since sorted arrays are searched and their ends moved. A fill-or-kill order also inspects the
  ///   orders that it would match. In protocol version 5, the `StepBudget` bounds fills and inspections.
  package mutating func apply(_ command: EngineCommand?, at dot: Dot, stamp: Stamp, into tape: inout EventTape) {
    let entry = PackedEntry(command, at: dot, stamp: stamp, other: 0)
    if entry.kind == .other {
      _ = applyAny(command, dot, stamp, &tape)
    } else {
      _ = withUnsafePointer(to: entry) { apply($0, &tape) }
    }
  }

  /// Applies one entry, as above, where it lies.
  /// - Precondition: it is not kept elsewhere.
  /// - Returns: `undoMark`.
  @inline(never) @discardableResult public mutating func apply(
    _ entry: UnsafePointer<PackedEntry>, into tape: inout EventTape
  ) -> UInt64 {
    _ = apply(entry, &tape)
    return undoLog.end
  }

  /// Applies one entry of a batch, as above.
  /// - Returns: what it came to, in short.
  @inline(never) @discardableResult public mutating func apply(
    _ batch: borrowing EntryBatch, at index: Int, into tape: inout EventTape
  ) -> EntryOutcome {
    applyNext(batch.address(index), batch, &tape)
  }

  /// Applies the entries of a batch, as above, one after another, asking for the memory of those to come.
  @inline(never) public mutating func apply(_ batch: borrowing EntryBatch, into tape: inout EventTape) {
    let count = batch.count
    var start = 0
    while start < count {
      let end = min(count, start + Self.lookaheadRun)
      prepare(batch, start..<end)
      for index in start..<end { _ = applyNext(batch.address(index), batch, &tape) }
      start = end
    }
  }

  @inline(__always) private mutating func applyNext(
    _ entry: UnsafePointer<PackedEntry>, _ batch: borrowing EntryBatch, _ tape: inout EventTape
  ) -> EntryOutcome {
    if entry.pointee.kind != .other { return apply(entry, &tape) }
    return applyAny(batch.other(entry), entry.pointee.dot, Stamp(entry.pointee.stamp), &tape)
  }

  /// - Precondition: its kind is not `other`.
  @inline(__always) @discardableResult private mutating func apply(
    _ entry: UnsafePointer<PackedEntry>, _ tape: inout EventTape
  ) -> EntryOutcome {
    switch entry.pointee.kind {
    case .order: apply(order: entry, into: &tape)
    case .cancel: apply(cancel: entry, into: &tape)
    case .amend: apply(replace: entry, into: &tape)
    case .fill: passUsually(entry, tape) ?? applyUnusual(entry, &tape)
    case .other: preconditionFailure("what does not fit is kept beside it")
    }
  }

  @inline(never) mutating func applyUnusual(
    _ entry: UnsafePointer<PackedEntry>, _ tape: inout EventTape
  ) -> EntryOutcome {
    applyAny(entry.pointee.unpacked, entry.pointee.dot, Stamp(entry.pointee.stamp), &tape)
  }

  /// Applies any entry; nil is one that is nothing to the book: no time passes for what it remembers of commands.
  @inline(never) private mutating func applyAny(
    _ command: EngineCommand?, _ dot: Dot, _ stamp: Stamp, _ tape: inout EventTape
  ) -> EntryOutcome {
    let start = tape.end
    begin(dot, stamp, &tape)
    if command != nil { keepTime(stamp) }
    if forgettingSecond <= second, let command, !command.isOfIncident, !progress.isEstimate {
      counting(asForeign: true) { $0.forgetOldTransfers() }
    }
    if !pendingEntries.isEmpty { dropStrayEntries(before: command, at: dot, &tape) }
    if queuedOrders != 0, let command { serveQueues(before: command, at: dot, &tape) }
    var isEntombed = false
    if lists.awaitedDots != 0 { isEntombed = liftTombstones(of: dot, command) }
    let (isRequest, ownStart) = (command?.requestID ?? 0 != 0 && hasVersion8, tape.end)
    var isCopy = false
    if isRequest, let command { isCopy = rejectsCopy(command, dot, &tape) }
    switch command {
    case _ where isCopy: break
    case nil, .tick: break
    case .order(let order) where order.protection.role != nil:
      collect(PendingEntry(command: .order(order), dot: dot, stamp: stamp, isCancelled: isEntombed), &tape)
    case .order(let order):
      if !pendingEntries.isEmpty, let first = takePending(of: dot.origin).first,
        case .replace(let replacement) = first.command
      {
        replace(replacement, at: first.dot, with: order, dot, isEntombed, &tape)
      } else {
        place(order, dot, stamp, isEntombed, &tape)
      }
    case .replace(let replacement): collect(PendingEntry(command: .replace(replacement), dot: dot, stamp: stamp), &tape)
    case .cancel(let cancel): applyCancel(cancel, dot, &tape)
    case .amend(let amend): applyAmend(amend, OrderKey(stamp: stamp, origin: dot.origin), dot, &tape)
    case .cancelAll(let all): applyCancelAll(all, dot, &tape)
    case .instrument(let instrument): applyInstrument(instrument, dot, &tape)
    case .transfer(let transfer): applyTransfer(transfer, dot, &tape)
    case .change(let change): applyChange(change, dot, &tape)
    case .cancelAfter(let after): applyCancelAfter(after, dot, &tape)
    case .rememberIDs(let count): applyLimit(count, dot, &tape)
    case .rememberTransfers(let seconds): applyRetention(seconds, dot, &tape)
    case .account(let change): applyAccountChange(change, dot, &tape)
    case .list(let list): applyList(list, dot, isEntombed, &tape)
    case .lockPayouts(let incident): applyIncident(incident, isReconciliation: false, dot, &tape)
    case .reconcile(let incident): applyIncident(incident, isReconciliation: true, dot, &tape)
    case .adoptRules(let rules):
      adopt(rules)
      tape.append(.done(entry: dot))
    }
    if isRequest, !isCopy, let command {
      rememberRequest(command, dot, rejection: rejection(of: dot, since: ownStart, tape)?.cause)
    }
    if stalledStops != 0, let command { enterUnblocked(by: command.account?.value, &tape) }
    finish()
    return tape.outcome(since: start)
  }

  /// Key of the newest entry applied; zero if there is none.
  public var newestKey: OrderKey { lastKey }

  /// How far an origin's log is applied; 0 for an origin never seen.
  public func appliedSequence(_ origin: OriginIndex) -> UInt64 { index.applied(origin) }

  func isApplied(_ dot: Dot) -> Bool { dot.sequence > 0 && dot.sequence <= index.applied(dot.origin) }

  /// Frees the memory that is kept for an origin's next orders. Its resting orders stay.
  package mutating func release(_ origin: OriginIndex) { index.release(origin) }

  // MARK: Steps common to all entries

  @inline(__always) private mutating func begin(_ dot: Dot, _ stamp: Stamp, _ tape: inout EventTape) {
    let before = lastKey
    let isInOrder =
      stamp.value > before.stamp.value || stamp.value == before.stamp.value && dot.origin.value > before.origin.value
    precondition(isInOrder || seam(.keyOrder, isInOrder), "entries are applied in the order of their keys")
    if expiries.next <= stamp.value, !progress.isEstimate {
      counting(asForeign: true) { $0.expire(through: stamp.value, &tape) }
    }
    if deadlines.next <= stamp.value, !progress.isEstimate {
      // The book must remember this for a whole window, even if the entry is no command.
      keepTime(stamp)
      counting(asForeign: true) { $0.cancelOverdue(through: stamp, &tape) }
    }
    undoLog.push(
      UndoRecord(.applied, slot: noSlot, old: before.stamp.value, payload: before.origin.value))
    lastKey = OrderKey(stamp: stamp, origin: dot.origin)
    index.advance(dot.origin, to: dot.sequence)
  }

  /// After every entry, and after a rollback.
  @inline(__always) mutating func finish() {
    progress = EntryProgress()
    quietEnd = quietEndMax
  }

  @inline(__always) var quietEndMax: UInt64 {
    let (secondEnd, isLast) = secondStart.addingReportingOverflow(Self.stampsPerSecond)
    let hasWork = !pendingEntries.isEmpty || queuedOrders != 0 || stalledStops != 0 && hasVersion6
    return isLast || hasWork || forgettingSecond <= second ? 0 : min(expiries.next, deadlines.next, secondEnd)
  }

  /// Removes the expired orders, sorted by (expiry, order id).
  @inline(never) private mutating func expire(through stamp: UInt64, _ tape: inout EventTape) {
    while expiries.next <= stamp, check(order: expiries.first) {
      let slot = expiries.first
      let (dot, open) = (orders[slot].dot, orders[slot].openLots)
      remove(slot)
      tape.append(.expired(order: dot, openLots: open))
    }
  }

  @inline(__always) private mutating func keepTime(_ stamp: Stamp) {
    if stamp.value &- secondStart >= Self.stampsPerSecond { advanceClock(to: stamp.second) }
  }

  @inline(never) private mutating func advanceClock(to second: UInt64) {
    if second == self.second { return }
    if second &- self.second > TransferRetention.gapSecondsMax { noteGap(until: second) }
    undoLog.push(UndoRecord(.clock, slot: 0, old: self.second))
    setClock(second)
    if lists.count != 0 { expireLists() }
  }

  mutating func setClock(_ second: UInt64) {
    self.second = second
    secondStart = second &* Self.stampsPerSecond
  }
}

/// Local copies of the limits on values. Reading a constant from another module would cost a function call each time.
struct Bounds: Equatable {
  let priceTicksMax = Limits.priceTicksMax
  let quantityLotsMax = Limits.quantityLotsMax
  let quoteValueMax = Limits.quoteValueMax
  let windowMilliseconds = Limits.clientOrderIDWindowMilliseconds
  let aheadMillisecondsMax = Limits.stampAheadMillisecondsMax
}

/// An incoming order while it is being matched. It is non-copyable, so that it is passed by reference.
struct Incoming: ~Copyable {
  var dot: Dot
  var account: UInt64
  var openLots: Int64
  var filledLots: Int64 = 0
  /// Worst price it may trade at; the ladder's "no level" prices lie beyond it.
  var limitTicks: Int64
  var book: UInt32
  var clientRecord: UInt32 = noSlot
  var flags: OrderFlags
  var displayLots: Int64 = 0
  /// Stamp at which it leaves, or 0.
  var expiry: UInt64 = 0
  /// The balance that it pays from, or none.
  var balance: UInt32 = noSlot
  /// As in `OrderTerms`.
  var secondRecord: UInt32 = noSlot
  var protection = Protection()
  /// It was ended during its match, and not by a fill.
  var isCancelled = false
  /// A trigger or a release lets it enter, so it waits for a budget instead of ending.
  var mayQueue = false
  /// As in `OrderTerms`.
  var hasEntered = false

  @inline(__always) var side: Side { flags.side }
  @inline(__always) var isMarket: Bool { limitTicks == Self.anyAsk || limitTicks == Self.anyBid }
  /// Limits of market orders: worse than any price, better than none.
  static var anyAsk: Int64 { Int64.max - 1 }
  static var anyBid: Int64 { Int64.min + 1 }
}

extension Incoming {
  @inline(__always) init(_ order: Order, _ dot: Dot, book: UInt32, record: UInt32) {
    self.init(
      dot: dot, account: order.account.value, openLots: order.quantityLots, limitTicks: order.limitTicks, book: book,
      clientRecord: record, flags: OrderFlags(order), displayLots: order.displayLots, expiry: order.expiry.value,
      protection: order.protection)
  }
}
