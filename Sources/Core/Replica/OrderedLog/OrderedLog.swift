import DequeModule
import EventLog
import OrderBook
import Primitives

/// Merges the logs of all origins into one total order, and applies their entries to the order book in that order.
///
/// Entries are ordered by their sort key (timestamp, origin). The book is the replay of the received entries in this
/// order, and depends on nothing else. An entry whose timestamp is too far in the future is held back until the clock
/// catches up. If an entry arrives after later entries were applied, the later entries are rolled back and applied
/// again. The applied entries that are not final yet form the `tail`, and only they can be rolled back. Their events,
/// such as fills, stay in `tape` until the entries are final.
///
/// Each writer appends to its `OwnLog`, and receives the entries of other origins as `IncomingBatches`. This type holds
/// one `OriginLog` for each origin. The module `EventLog` defines entries, batches and their encoding.
struct OrderedLog: ~Copyable {
  /// After a rollback, the node pauses speculative execution for this long per undone entry, up to the maximum below.
  /// An expensive entry, such as an order with many fills, counts as several.
  static let rollbackPauseMicroseconds: UInt64 = 20
  static let rollbackPauseMicrosecondsMax: UInt64 = 100_000
  /// If more than this many entries wait to be applied, the node applies them only once no earlier entry can still
  /// arrive, to avoid a large rollback. The next two constants are the timeouts of that wait, in small and in large
  /// clusters.
  static let eagerUnappliedMax: UInt64 = 1_024
  static let completionMicroseconds: UInt64 = 50_000
  static let slowCompletionMicroseconds: UInt64 = 500_000

  var engine = MatchingEngine()
  var logs: [OriginLog]
  /// Indices of the logs that the merge visits, ascending. It includes every log with entries that are not final.
  /// `pruneLive` removes idle logs to keep hot loops short, and `append` puts a log back when it grows.
  private(set) var live: [Int]
  /// Indices of all logs except the retired ones, ascending. A retired log has ended, is entirely final, and was freed
  /// from memory. Periodic work and view changes visit only the logs in this list.
  private(set) var active: [Int]
  /// The last sequence number of each retired log (one that has ended and was freed from memory). `retiredEntries` is
  /// the sum of these numbers.
  private var retired = VersionVector()
  private var retiredEntries: UInt64 = 0
  /// The maximum numbers of final batches and entries that stay in memory for each origin.
  var retainedBatchesMax = OriginLog.retainedBatchesDefault
  var retainedEntriesMax = OriginLog.retainedEntriesDefault
  private(set) var tail = TentativeTail()
  /// The effort that entries of `tail` have spent on the stops of other accounts than their senders, in their order.
  private(set) var ownersEffort: Deque<(key: OrderKey, account: AccountID, effort: Int)> = []
  private(set) var tape = EventTape()
  /// The total estimated cost (`Effort`) of all applied entries.
  private(set) var effort = 0
  private(set) var finalKey = OrderKey.zero
  private(set) var counters = ApplicationCounts()
  /// Entries that have become final, with their events. They wait here until the node collects them for its read model,
  /// its subscribers and order history.
  var finalRun = AppliedRun()
  var finalFills: UInt64 = 0
  private(set) var finalOrders: UInt64 = 0
  private(set) var finalAdminEntries: UInt64 = 0
  /// A counter that increases whenever an entry is applied or rolled back.
  private(set) var version: UInt64 = 0

  var hasRecovered = false
  /// The end of the pause after a rollback, in microseconds. Until then the node applies an entry only if no earlier
  /// entry can still arrive.
  private var tentativePausedUntil: UInt64 = 0
  /// The timestamp up to which all entries had arrived at the last check, and when that timestamp last advanced. Used
  /// to detect that it has stalled.
  private var completeSeen: (stamp: Stamp, microseconds: UInt64) = (.zero, 0)

  /// Scratch space for `rollBack`: the sequence number to which each origin's log is rewound, or `UInt64.max` if the
  /// rollback does not affect that log.
  private var pendingRewind: [UInt64]
  /// For each origin, the sequence number of the last entry whose data the engine has prefetched into the CPU cache.
  private var preparedThrough: [UInt64]

  init(logs: [OriginLog]) {
    self.logs = logs
    live = Array(logs.indices)
    active = live
    pendingRewind = Array(repeating: UInt64.max, count: logs.count)
    preparedThrough = Array(repeating: 0, count: logs.count)
  }

  /// Initialises the book and the start of each log from a snapshot.
  /// - Precondition: no batch has been appended yet.
  mutating func restore(_ state: consuming SnapshotContents, fills: UInt64) {
    let (seam, bases) = (engine.seam, state.bases)
    (finalOrders, finalAdminEntries) = (state.finalOrders, state.adminEntries)
    engine = state.takeEngine()
    engine.seam = seam
    for (position, base) in bases.enumerated() where base.head.sequence > 0 { logs[position].begin(at: base) }
    finalKey = engine.newestKey
    finalFills = fills
    version += 1
  }

  mutating func add(_ log: OriginLog) {
    precondition(log.origin.int == logs.count)
    live.append(logs.count)
    active.append(logs.count)
    logs.append(log)
    pendingRewind.append(UInt64.max)
    preparedThrough.append(0)
  }

  subscript(origin: OriginIndex) -> OriginLog {
    @inline(__always) _read { yield logs[origin.int] }
    @inline(__always) _modify { yield &logs[origin.int] }
  }

  func isKnown(_ origin: OriginIndex) -> Bool { origin.int < logs.count }

  /// A function that returns the last sequence number that this node holds of an origin's log.
  var heldSequence: (OriginIndex) -> UInt64 { { [logs] in logs[$0.int].held.sequence } }
  var heldVector: VersionVector { vector { $0.held.sequence } }
  var ackedVector: VersionVector { vector { $0.acked.sequence } }
  var finalEntries: UInt64 { active.reduce(retiredEntries) { $0 + logs[$1].final } }

  func vector(_ sequence: (OriginLog) -> UInt64) -> VersionVector {
    var vector = retired
    for index in active { vector[logs[index].origin] = sequence(logs[index]) }
    return vector
  }

  /// The events of the tentatively applied entry at `index` in `tail`. Use the result at once: it points into `tape`.
  func events(ofTail index: Int) -> EngineEvents {
    tape.run(from: tail[index].tapeStart, to: tapeEnd(ofTail: index))
  }

  private func tapeEnd(ofTail index: Int) -> UInt64 {
    index + 1 < tail.count ? tail[index + 1].tapeStart : tape.end
  }

  /// The total estimated cost (`Effort`) of the tentatively applied entries from `index` to the end of `tail`.
  func effort(fromTailIndex index: Int) -> Int { index < tail.count ? effort - tail[index].effortStart : 0 }

  var appliedVector: VersionVector { vector { $0.applied } }
  var unapplied: UInt64 { live.reduce(0) { $0 + logs[$1].visible - logs[$1].applied } }
  var tentative: UInt64 { live.reduce(0) { $0 + logs[$1].held.sequence - logs[$1].final } }

  var oldestTentative: Stamp? {
    if let first = tail.first { return first.key.stamp }
    return oldestUnapplied
  }

  /// The timestamp of the oldest entry that is ready to be applied and has not been applied yet.
  var oldestUnapplied: Stamp? {
    var oldest: Stamp?
    for index in live {
      if let stamp = logs[index].nextKey?.stamp { oldest = min(oldest ?? stamp, stamp) }
    }
    return oldest
  }

  /// Appends a batch to its origin's log, and puts that log back into `live` (the logs that the merge visits) if it had
  /// been removed.
  /// - Precondition: the batch directly follows the log's last batch.
  mutating func append(_ batch: Batch) {
    logs[batch.origin.int].append(batch)
    markLive(batch.origin.int)
  }

  private mutating func markLive(_ index: Int) {
    let position = live.leadingCount { $0 < index }
    if position == live.count || live[position] != index { live.insert(index, at: position) }
  }

  /// Removes from `live` (the logs that the merge visits) every log whose entries are all final, except the logs of
  /// `members`.
  mutating func pruneLive(keeping members: [OriginIndex]) {
    live.removeAll { index in
      logs[index].final == logs[index].held.sequence && !members.contains { $0.int == index }
    }
  }

  /// Retires the logs that have ended, are entirely final and on disk, and that the caller no longer needs. Retiring
  /// frees a log's batches and removes the log from `active` and `live`.
  /// - Returns: the origins of the retired logs.
  mutating func retire(where isUnneeded: (OriginIndex) -> Bool) -> [OriginIndex] {
    let origins = active.filter { logs[$0].isComplete }.map { OriginIndex(UInt32($0)) }.filter(isUnneeded)
    guard !origins.isEmpty else { return [] }
    for origin in origins {
      logs[origin.int].retire()
      engine.release(origin)
      retired[origin] = logs[origin.int].final
      retiredEntries += logs[origin.int].final
    }
    active = active.filter { !logs[$0].isRetired }
    live = live.filter { !logs[$0].isRetired }
    return origins
  }

  /// Applies, in sort-key order, at most `count` pending entries with timestamps up to `limit`. Stops early once the
  /// entries have cost `effortMax`, and after an entry that has met damaged memory.
  /// - Precondition: no pending entry sorts before an applied entry. If one does, call `rollBack` first.
  /// - Returns: the number of entries applied.
  mutating func apply(through limit: Stamp, atMost count: Int, effortMax: Int = .max) -> Int {
    let effortEnd = effort + min(effortMax, .max - effort)
    var done = 0
    while done < count, effort < effortEnd, !engine.isDamaged {
      // Find the log whose next entry has the smallest key. Its entries can be applied up to `bound`, the smallest next
      // key of any other log.
      var lowest = OrderKey(stamp: limit, origin: OriginIndex(UInt32.max))
      var bound = lowest
      var chosen = -1
      for index in live {
        guard let key = logs[index].nextKey else { continue }
        if key < lowest {
          bound = lowest
          lowest = key
          chosen = index
        } else if key < bound {
          bound = key
        }
      }
      guard chosen >= 0 else { break }
      done += applyNext(of: chosen, below: bound, atMost: count - done, effortEnd: effortEnd)
    }
    return done
  }

  /// Applies consecutive entries from one batch of the log at `index`, as long as their keys are below `bound`.
  /// - Returns: the number of entries applied.
  private mutating func applyNext(of index: Int, below bound: OrderKey, atMost count: Int, effortEnd: Int) -> Int {
    let (batch, first, available) = logs[index].nextToApply
    let applied = batch.entries.withPacked { entries, inBatch in
      var position = first
      let end = first + min(count, available)
      var mark = engine.undoMark
      var (work, foreignWork) = (engine.work, engine.foreignWork)
      while position < end, entries[position].key < bound, effort < effortEnd, !engine.isDamaged {
        let entry = entries + position
        let sequence = entry.pointee.entryDot.sequence
        if sequence > preparedThrough[index] {
          let run = min(MatchingEngine.lookaheadRun, inBatch - position)
          engine.prepare(entry, run)
          preparedThrough[index] = sequence + UInt64(run) - 1
        }
        let before = (mark: mark, tape: tape.end, work: work, foreignWork: foreignWork)
        if entry.pointee.otherPlace == nil {
          mark = engine.apply(entry, into: &tape)
        } else {
          applyUnpacked(batch.entries[position], entry.pointee.entryDot)
          mark = engine.undoMark
        }
        (work, foreignWork) = (engine.work, engine.foreignWork)
        let (all, foreign) = (work &- before.work, foreignWork &- before.foreignWork)
        let spent = Effort.of(work: all, words: tape.end &- before.tape)
        tail.append(
          TentativeEntry(
            key: entry.pointee.key, sequence: sequence, mark: before.mark, tapeStart: before.tape, effortStart: effort,
            senderEffort: foreign == 0 ? spent : spent - spent * Int(foreign) / Int(max(all, foreign))))
        if foreign != 0 { chargeOwners(of: entry.pointee.key, effort: spent, work: max(all, foreign)) }
        effort &+= spent
        position += 1
      }
      return position - first
    }
    logs[index].advanceApplied(by: applied)
    counters.applications += UInt64(applied)
    version += UInt64(applied)
    return applied
  }

  /// Gives the owners of the stops that an entry has run their part of its effort.
  @inline(never) private mutating func chargeOwners(of key: OrderKey, effort: Int, work: UInt64) {
    for (account, part) in engine.takeOwnersWork() {
      ownersEffort.append((key, account, effort * Int(part) / Int(work)))
    }
  }

  /// Applies an entry that does not fit the fixed-size packed form, and that its batch therefore stores separately.
  @inline(never) private mutating func applyUnpacked(_ entry: Entry, _ dot: Dot) {
    switch entry.payload {
    case .command(let command): engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
    case .fill, .checkpoint: engine.apply(nil, at: dot, stamp: entry.stamp, into: &tape)
    }
  }

  /// The index in `tail` of the first tentatively applied entry whose sort key is greater than `key`.
  func tailIndex(above key: OrderKey) -> Int {
    (0..<tail.count).firstInOrder { tail[$0].key > key }
  }

  /// Rolls back the tentatively applied entries from `index` to the end of `tail`.
  /// - Complexity: O(entries undone).
  mutating func rollBack(toTailIndex index: Int) {
    guard index < tail.count else { return }
    let depth = tail.count - index
    engine.rollback(to: tail[index].mark)
    effort = tail[index].effortStart
    while let last = ownersEffort.last, last.key >= tail[index].key { ownersEffort.removeLast() }
    let tapeStart = tail[index].tapeStart
    // Walk backwards, so that the last value written for each origin comes from its earliest undone entry.
    for position in stride(from: tail.count - 1, through: index, by: -1) {
      let record = tail[position]
      pendingRewind[record.key.origin.int] = record.sequence - 1
    }
    for origin in live where pendingRewind[origin] != UInt64.max {
      logs[origin].rewind(to: pendingRewind[origin])
      pendingRewind[origin] = UInt64.max
    }
    tail.removeLast(depth)
    tape.truncate(to: tapeStart)
    counters.rollbacks += 1
    counters.undone += UInt64(depth)
    counters.rollbackDepthMax = max(counters.rollbackDepthMax, UInt64(depth))
    version += 1
  }

  /// Pauses speculative execution after a rollback, for longer after a deeper one. Further late entries can then arrive
  /// before the undone entries are reapplied, which avoids rolling the same entries back repeatedly.
  mutating func pauseTentative(depth: Int, nowMicroseconds now: UInt64) {
    let pause = min(UInt64(depth) * Self.rollbackPauseMicroseconds, Self.rollbackPauseMicrosecondsMax)
    tentativePausedUntil = max(tentativePausedUntil, now + pause)
  }

  /// Whether the node may now apply entries speculatively: those later than `complete`, the timestamp up to which all
  /// entries have arrived.
  ///
  /// Returns false during the pause after a rollback. Also returns false while the backlog is so large that late
  /// entries would roll most of it back; `complete` will soon pass those entries anyway. If `complete` stalls beyond a
  /// timeout, the backlog is applied regardless.
  /// - Parameter hasFewMembers: false in a large cluster, where `complete` advances less often under load. The timeout
  ///   is then longer.
  mutating func mayApplyTentative(complete: Stamp, hasFewMembers: Bool, nowMicroseconds now: UInt64) -> Bool {
    guard now >= tentativePausedUntil else { return false }
    if complete != completeSeen.stamp { completeSeen = (complete, now) }
    let wait = hasFewMembers ? Self.completionMicroseconds : Self.slowCompletionMicroseconds
    return now >= completeSeen.microseconds + wait || unapplied <= Self.eagerUnappliedMax
  }

  /// Marks all tentatively applied entries as unapplied. They are applied again later.
  /// - Parameter undoing: whether to roll the entries back in the book as well. If false, the book is unusable
  ///   afterwards.
  mutating func discardTail(undoing: Bool) {
    guard !tail.isEmpty else { return }
    if undoing { return rollBack(toTailIndex: 0) }
    for index in live { logs[index].rewind(to: logs[index].final) }
    tail.removeAll()
    ownersEffort = []
    tape.truncate(to: tape.end)
    tape.removeAll()
    version += 1
  }

  /// Replaces this book with the book of `other`, which was rebuilt from the same final entries.
  /// - Precondition: neither log has tentatively applied entries, and both are final up to the same entry.
  mutating func adoptBook(of other: inout OrderedLog) {
    precondition(tail.isEmpty && other.tail.isEmpty, "books are exchanged between two entries")
    let (seam, tracks) = (engine.seam, engine.tracksChangedLevels)
    swap(&engine, &other.engine)
    engine.seam = seam
    engine.tracksChangedLevels = tracks
    finalFills = other.finalFills
    finalOrders = other.finalOrders
    finalAdminEntries = other.finalAdminEntries
    finalRun.removeAll()
    version += 1
  }

  /// Runs `body` on the book as of the last final entry: rolls back the tentative entries, calls `body`, and applies
  /// them again. The only lasting change is to the statistics `checkpointRollbacks` and `checkpointUndone`, unless the
  /// book turns out to be damaged: the entries then stay unapplied.
  /// - Complexity: O(tail), plus the cost of `body`.
  mutating func withFinalBook<Result>(_ body: (inout MatchingEngine) -> Result) -> Result {
    let depth = tail.count
    guard engine.seam(.finalBook, depth > 0) else { return body(&engine) }
    let before = (counters: counters, version: version)
    rollBack(toTailIndex: 0)
    let result = body(&engine)
    // All other unapplied entries sort after the entries that were just undone, so this reapplies exactly the undone
    // ones.
    let reapplied = apply(through: Stamp(UInt64.max), atMost: depth)
    if engine.isDamaged { return result }
    precondition(reapplied == depth, "the tail is visible")
    (counters, version) = before
    counters.checkpointRollbacks += 1
    counters.checkpointUndone += UInt64(depth)
    return result
  }

  /// Rolls back the tentative entries so that a checkpoint can hash the final book, or a query can copy it. They are
  /// applied again later, in the same order.
  mutating func rollBackForCheckpoint() {
    guard !tail.isEmpty else { return }
    let (before, depth) = (counters, tail.count)
    rollBack(toTailIndex: 0)
    counters = before
    counters.checkpointRollbacks += 1
    counters.checkpointUndone += UInt64(depth)
  }

  /// Makes the applied entries with timestamps up to `stamp` final. They can no longer be rolled back.
  /// - Returns: the number of entries that became final.
  mutating func finalize(through stamp: Stamp) -> Int {
    var count = 0
    while let final = finalizeNext(at: count, through: stamp) {
      var events = tape.run(from: tail[count].tapeStart, to: tapeEnd(ofTail: count + final.positions.count - 1))
      while events.nextFill() != nil { finalFills += 1 }
      appendToFinalRun(final, at: count)
      count += final.positions.count
    }
    if count > 0 { releaseFinal(count) }
    return count
  }

  /// A range of consecutive entries of one batch that become final together.
  struct FinalEntries {
    let batch: Batch
    let positions: Range<Int>
  }

  /// The maximum length of a `FinalEntries` range. It is small, so that the entries are still in the L1 cache when the
  /// caller reads them again.
  private static let finalEntriesMax = 64

  /// Finalises the next run of tentatively applied entries, starting at `index` in `tail`, whose timestamps are not
  /// later than `stamp`. A run is either consecutive fixed-size entries of one batch, or a single entry that does not
  /// fit that size. Returns nil if the entry at `index` is later than `stamp` or does not exist.
  ///
  /// This is one step of `finalize`, for a caller that inspects each entry. Start at index 0, advance by the length of
  /// each run, and then call `releaseFinal`.
  mutating func finalizeNext(at index: Int, through stamp: Stamp) -> FinalEntries? {
    guard index < tail.count, tail[index].key.stamp <= stamp else { return nil }
    if index == 0, finalRun.isEmpty {
      // `takeFinalRun` hands the buffer of `finalRun` to the history tables, which do not give a large buffer back. So
      // `finalRun` may have no capacity here. Reserve it in one step.
      finalRun.reserve(items: tailIndex(above: OrderKey(stamp: stamp, origin: OriginIndex(.max))))
    }
    let origin = tail[index].key.origin
    let (batch, first) = logs[origin.int].nextToFinalize
    let end = index + min(batch.entries.count - first, tail.count - index, Self.finalEntriesMax)
    var next = index
    var orders: UInt64 = 0
    batch.entries.withPacked { entries, _ in
      while next < end, tail[next].key.origin == origin, tail[next].key.stamp <= stamp {
        let entry = entries + (first + next - index)
        if entry.pointee.otherPlace != nil { break }
        if entry.pointee.isOrder { orders += 1 }
        next += 1
      }
    }
    if next == index {
      let entry = batch.entries[first]
      if case .command(.order) = entry.payload {
        orders = 1
      } else if entry.isOfAdmin(after: engine.quotasSince) {
        finalAdminEntries += 1
      }
      next += 1
    }
    finalOrders += orders
    finalKey = tail[next - 1].key
    logs[origin.int].advanceFinal(by: next - index)
    return FinalEntries(batch: batch, positions: first..<first + next - index)
  }

  /// Appends newly final entries and their events to `finalRun`. `index` is the position of the first of
  /// these entries in the tail.
  mutating func appendToFinalRun(_ final: FinalEntries, at index: Int) {
    let start = tail[index].tapeStart
    let events = tape.run(from: start, to: tapeEnd(ofTail: index + final.positions.count - 1))
    withUnsafeTemporaryAllocation(of: Int.self, capacity: Self.finalEntriesMax) { ends in
      for offset in 0..<final.positions.count { ends[offset] = Int(tapeEnd(ofTail: index + offset) - start) }
      finalRun.append(final.batch.entries, at: final.positions, tape: events, ends: UnsafeBufferPointer(ends))
    }
  }

  /// Removes the first `count` tail entries, which have become final, and frees their undo records and events.
  mutating func releaseFinal(_ count: Int) {
    let mark = count < tail.count ? tail[count].mark : engine.undoMark
    let tapeEnd = tapeEnd(ofTail: count - 1)
    engine.settle(through: mark)
    engine.hashAhead()
    while let first = ownersEffort.first, first.key <= tail[count - 1].key { ownersEffort.removeFirst() }
    tail.removeFirst(count)
    tape.trim(to: tapeEnd)
    for index in live { logs[index].evict(beyond: retainedBatchesMax, entriesMax: retainedEntriesMax) }
    // Replaying history touches every log that ever existed. Remove the finished logs from `live`, so that the loops
    // over that list stay fast.
    if live.count > 2 * Limits.membersMax { pruneLive(keeping: []) }
  }
}
