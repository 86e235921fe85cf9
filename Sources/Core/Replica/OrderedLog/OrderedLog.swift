import EventLog
import OrderBook
import Primitives

/// Applies entries to the book in key order, and rolls them back when an earlier one arrives.
///
/// The book is the replay of all visible entries in key order; nothing else decides anything. Entries between the final
/// frontier and the applied tail can be undone; what happened to each is on the tape until it is final.
///
/// Each writer appends to its `OwnLog`, and receives the others' entries as `IncomingBatches`. This type holds one
/// `OriginLog` for each author, and merges them. The module `EventLog` defines entries, batches and their bytes.
struct OrderedLog: ~Copyable {
  /// After a rollback, tentative application rests this long for each plain entry that was undone.
  static let rollbackRestMicroseconds: UInt64 = 20
  static let rollbackRestMicrosecondsMax: UInt64 = 100_000
  /// More entries than this are not applied before they are known to be complete, for as long as this.
  static let unappliedEager: UInt64 = 1_024
  static let completionMicroseconds: UInt64 = 50_000
  static let slowCompletionMicroseconds: UInt64 = 500_000

  var engine = MatchingEngine()
  var logs: [OriginLog]
  /// Places of logs that may grow, or are not final to their ends, ascending: what is done often leaves out those that
  /// were sealed long ago.
  private(set) var live: [Int]
  /// Places of logs that are not retired, ascending. Work for each view, digest or tick looks at these only.
  private(set) var active: [Int]
  /// The ends of the retired logs, and their sum.
  private var retired = VersionVector()
  private var retiredEntries: UInt64 = 0
  /// Final batches of each origin that stay in memory.
  var retainedBatchesMax = OriginLog.retainedBatchesDefault
  private(set) var tail = ApplicationTail()
  private(set) var tape = EventTape()
  /// The sum of the `Effort` of all applied entries.
  private(set) var effort = 0
  private(set) var finalKey = OrderKey.zero
  private(set) var counters = ApplicationCounts()
  /// Final entries that nobody has taken yet.
  var finalRun = AppliedRun()
  /// Whether `finalRun` is kept at all: not if somebody else makes it again from the log.
  var keepsFinalRun = true
  var finalFills: UInt64 = 0
  private(set) var finalOrders: UInt64 = 0
  private(set) var finalAdminEntries: UInt64 = 0
  /// Changes with every application and rollback.
  private(set) var version: UInt64 = 0

  var hasRecovered = false
  /// Until then only what is final or complete is applied.
  private var tentativeRestsUntil: UInt64 = 0
  /// Up to where everything was known to be here, and since when.
  private var completeSeen: (stamp: Stamp, microseconds: UInt64) = (.zero, 0)

  /// Scratch of `rollBack`: by origin, `UInt64.max` for "not touched".
  private var pendingRewind: [UInt64]
  /// By origin, the last entry for which the engine has looked ahead.
  private var preparedThrough: [UInt64]

  init(logs: [OriginLog]) {
    self.logs = logs
    live = Array(logs.indices)
    active = live
    pendingRewind = Array(repeating: UInt64.max, count: logs.count)
    preparedThrough = Array(repeating: 0, count: logs.count)
  }

  /// Starts with what a snapshot stands for.
  /// - Precondition: nothing was appended.
  mutating func restore(_ state: consuming SnapshotContents, fills: UInt64) {
    let (seam, bases) = (engine.seam, state.bases)
    (finalOrders, finalAdminEntries) = (state.finalOrders, state.adminEntries)
    engine = state.takeEngine()
    engine.seam = seam
    for (place, base) in bases.enumerated() where base.head.sequence > 0 { logs[place].begin(at: base) }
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

  /// How far each log is held here, for those who ask origin by origin.
  var heldSequence: (OriginIndex) -> UInt64 { { [logs] in logs[$0.int].held.sequence } }
  var heldVector: VersionVector { vector { $0.held.sequence } }
  var ackedVector: VersionVector { vector { $0.acked.sequence } }
  var finalEntries: UInt64 { active.reduce(retiredEntries) { $0 + logs[$1].final } }

  func vector(_ sequence: (OriginLog) -> UInt64) -> VersionVector {
    var vector = retired
    for index in active { vector[logs[index].origin] = sequence(logs[index]) }
    return vector
  }

  /// Events of the tail's record at `index`, for immediate use.
  func events(ofTail index: Int) -> EngineEvents {
    tape.run(from: tail[index].tapeStart, to: tapeEnd(ofTail: index))
  }

  private func tapeEnd(ofTail index: Int) -> UInt64 {
    index + 1 < tail.count ? tail[index + 1].tapeStart : tape.end
  }

  /// The effort of the tail's records from `index` on.
  func effort(fromTailIndex index: Int) -> Int { index < tail.count ? effort - tail[index].effortStart : 0 }

  var appliedVector: VersionVector { vector { $0.applied } }
  var unapplied: UInt64 { live.reduce(0) { $0 + logs[$1].visible - logs[$1].applied } }
  var tentative: UInt64 { live.reduce(0) { $0 + logs[$1].held.sequence - logs[$1].final } }

  var oldestTentative: Stamp? {
    if let first = tail.first { return first.key.stamp }
    return oldestUnapplied
  }

  /// Stamp of the oldest visible entry that is not applied.
  var oldestUnapplied: Stamp? {
    var oldest: Stamp?
    for index in live {
      if let stamp = logs[index].nextKey?.stamp { oldest = min(oldest ?? stamp, stamp) }
    }
    return oldest
  }

  /// A log grows; it may have been at its end.
  /// - Precondition: the batch continues it.
  mutating func append(_ batch: Batch) {
    logs[batch.origin.int].append(batch)
    wake(batch.origin.int)
  }

  private mutating func wake(_ index: Int) {
    let place = live.leadingCount { $0 < index }
    if place == live.count || live[place] != index { live.insert(index, at: place) }
  }

  /// Leaves out the logs that are final to their ends, but those of members.
  mutating func rest(_ members: [OriginIndex]) {
    live.removeAll { index in
      logs[index].final == logs[index].held.sequence && !members.contains { $0.int == index }
    }
  }

  /// Retires those complete logs that the caller does not need any more.
  /// - Returns: their origins.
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

  /// Applies visible entries with stamps up to `limit`, at most `count` of them. It starts none once they have
  /// taken `effortMax`.
  /// - Precondition: nothing visible has a key below the applied tail; `rollBack` first.
  /// - Returns: how many were applied.
  mutating func apply(through limit: Stamp, atMost count: Int, effortMax: Int = .max) -> Int {
    let effortEnd = effort + min(effortMax, .max - effort)
    var done = 0
    while done < count, effort < effortEnd {
      // The origin with the smallest next key, and how far it may run before another one's turn.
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

  /// Applies the next entries of a log that lie in one batch.
  /// - Returns: how many.
  private mutating func applyNext(of index: Int, below bound: OrderKey, atMost count: Int, effortEnd: Int) -> Int {
    let (batch, first, there) = logs[index].nextToApply
    let applied = batch.entries.withPacked { entries, inBatch in
      var place = first
      let end = first + min(count, there)
      var mark = engine.undoMark
      var (work, foreignWork) = (engine.work, engine.foreignWork)
      while place < end, entries[place].key < bound, effort < effortEnd {
        let entry = entries + place
        let sequence = entry.pointee.entryDot.sequence
        if sequence > preparedThrough[index] {
          let run = min(MatchingEngine.lookaheadRun, inBatch - place)
          engine.prepare(entry, run)
          preparedThrough[index] = sequence + UInt64(run) - 1
        }
        let before = (mark: mark, tape: tape.end, work: work, foreignWork: foreignWork)
        if entry.pointee.otherPlace == nil {
          mark = engine.apply(entry, into: &tape)
        } else {
          applyOther(batch.entries[place], entry.pointee.entryDot)
          mark = engine.undoMark
        }
        (work, foreignWork) = (engine.work, engine.foreignWork)
        let (all, foreign) = (work &- before.work, foreignWork &- before.foreignWork)
        let spent = Effort.of(work: all, words: tape.end &- before.tape)
        tail.append(
          Application(
            key: entry.pointee.key, sequence: sequence, mark: before.mark, tapeStart: before.tape, effortStart: effort,
            ownEffort: foreign == 0 ? spent : spent - spent * Int(foreign) / Int(max(all, foreign))))
        effort &+= spent
        place += 1
      }
      return place - first
    }
    logs[index].advanceApplied(by: applied)
    counters.applications += UInt64(applied)
    version += UInt64(applied)
    return applied
  }

  /// Applies an entry that its batch keeps elsewhere.
  @inline(never) private mutating func applyOther(_ entry: Entry, _ dot: Dot) {
    switch entry.payload {
    case .command(let command): engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
    case .fill, .checkpoint: engine.apply(nil, at: dot, stamp: entry.stamp, into: &tape)
    }
  }

  /// Index in the tail of the first record whose key is above `key`.
  func tailIndex(above key: OrderKey) -> Int {
    (0..<tail.count).firstInOrder { tail[$0].key > key }
  }

  /// Rolls back every record from `index` on.
  /// - Complexity: O(records undone).
  mutating func rollBack(toTailIndex index: Int) {
    guard index < tail.count else { return }
    let depth = tail.count - index
    engine.rollback(to: tail[index].mark)
    effort = tail[index].effortStart
    let tapeStart = tail[index].tapeStart
    // The lowest undone sequence of an origin comes last when walking backwards.
    for place in stride(from: tail.count - 1, through: index, by: -1) {
      let record = tail[place]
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

  /// After a rollback, entries that may still be overtaken wait a moment, longer after a deeper one. Under load, each
  /// entry is then applied about once.
  mutating func restTentative(depth: Int, nowMicroseconds now: UInt64) {
    let rest = min(UInt64(depth) * Self.rollbackRestMicroseconds, Self.rollbackRestMicrosecondsMax)
    tentativeRestsUntil = max(tentativeRestsUntil, now + rest)
  }

  /// Whether entries beyond the complete ones may be applied now.
  ///
  /// Not if so many wait that most of them would be overtaken: a moment later they are complete themselves. If that
  /// moment does not come, they are applied all the same.
  /// - Parameter isPrompt: false in a large view, whose writers need longer to promise under such a load.
  mutating func mayApplyTentative(complete: Stamp, isPrompt: Bool, nowMicroseconds now: UInt64) -> Bool {
    guard now >= tentativeRestsUntil else { return false }
    if complete != completeSeen.stamp { completeSeen = (complete, now) }
    let wait = isPrompt ? Self.completionMicroseconds : Self.slowCompletionMicroseconds
    return now >= completeSeen.microseconds + wait || unapplied <= Self.unappliedEager
  }

  /// Forgets what was applied tentatively; it is applied again later.
  /// - Parameter undoing: also takes it back from the book; else the book is of no use any more.
  mutating func dropTail(undoing: Bool) {
    guard !tail.isEmpty else { return }
    if undoing { return rollBack(toTailIndex: 0) }
    for index in live { logs[index].rewind(to: logs[index].final) }
    tail.removeAll()
    tape.truncate(to: tape.end)
    tape.removeAll()
    version += 1
  }

  /// Takes a book that was made of the same final entries for the one that is here.
  /// - Precondition: nothing is applied tentatively; `other` is final through the same entries.
  mutating func takeBook(of other: inout OrderedLog) {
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

  /// Rolls back the tentative entries, lets `body` see the book, and applies them again. Only two counters differ
  /// afterwards.
  /// - Complexity: O(tail), beside `body`.
  mutating func withFinalBook<Result>(_ body: (inout MatchingEngine) -> Result) -> Result {
    let depth = tail.count
    guard engine.seam(.finalBook, depth > 0) else { return body(&engine) }
    let before = (counters: counters, version: version)
    rollBack(toTailIndex: 0)
    let result = body(&engine)
    // Visible entries that were not applied lie above the tail, so these are the same entries.
    let again = apply(through: Stamp(UInt64.max), atMost: depth)
    precondition(again == depth, "the tail is visible")
    (counters, version) = before
    counters.checkpointRollbacks += 1
    counters.checkpointUndone += UInt64(depth)
    return result
  }

  /// Rolls back the tentative entries for a checkpoint. They are applied again later, in the same order.
  mutating func rollBackForCheckpoint() {
    guard !tail.isEmpty else { return }
    let (before, depth) = (counters, tail.count)
    rollBack(toTailIndex: 0)
    counters = before
    counters.checkpointRollbacks += 1
    counters.checkpointUndone += UInt64(depth)
  }

  /// Makes applied entries with stamps up to `stamp` final: they cannot be undone any more.
  /// - Returns: how many became final.
  mutating func finalize(through stamp: Stamp) -> Int {
    var count = 0
    while let final = takeFinal(at: count, through: stamp) {
      var events = tape.run(from: tail[count].tapeStart, to: tapeEnd(ofTail: count + final.places.count - 1))
      while events.nextFill() != nil { finalFills += 1 }
      keepFinal(final, at: count)
      count += final.places.count
    }
    if count > 0 { endFinal(count) }
    return count
  }

  /// Entries of one batch that become final one after another.
  struct FinalEntries {
    let batch: Batch
    let places: Range<Int>
  }

  /// So many that who looks at them once more finds them in the smallest cache.
  private static let finalEntriesMax = 64

  /// The tail's records from `index` on become final, if their stamps are not later than `stamp`: as many as lie one
  /// after another in their batch, whole; or one that the batch keeps elsewhere.
  ///
  /// One step of making entries final, for a caller that inspects each entry. Call it from 0 on, in order, and then
  /// call `endFinal`.
  mutating func takeFinal(at index: Int, through stamp: Stamp) -> FinalEntries? {
    guard index < tail.count, tail[index].key.stamp <= stamp else { return nil }
    if index == 0, keepsFinalRun, finalRun.isEmpty {
      // The tables keep a long run, so the next one would otherwise grow from nothing.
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
      } else if entry.isOfAdmin(after: engine.sharesSince) {
        finalAdminEntries += 1
      }
      next += 1
    }
    finalOrders += orders
    finalKey = tail[next - 1].key
    logs[origin.int].advanceFinal(by: next - index)
    return FinalEntries(batch: batch, places: first..<first + next - index)
  }

  /// Adds the records from `index` on and their events to the final run, if one is kept.
  mutating func keepFinal(_ final: FinalEntries, at index: Int) {
    guard keepsFinalRun else { return }
    let start = tail[index].tapeStart
    let events = tape.run(from: start, to: tapeEnd(ofTail: index + final.places.count - 1))
    withUnsafeTemporaryAllocation(of: Int.self, capacity: Self.finalEntriesMax) { ends in
      for offset in 0..<final.places.count { ends[offset] = Int(tapeEnd(ofTail: index + offset) - start) }
      finalRun.append(final.batch.entries, at: final.places, tape: events, ends: UnsafeBufferPointer(ends))
    }
  }

  /// The first `count` records of the tail are final, and are let go.
  mutating func endFinal(_ count: Int) {
    let mark = count < tail.count ? tail[count].mark : engine.undoMark
    let tapeEnd = tapeEnd(ofTail: count - 1)
    engine.settle(through: mark)
    engine.hashAhead()
    tail.removeFirst(count)
    tape.trim(to: tapeEnd)
    for index in live { logs[index].evict(beyond: retainedBatchesMax) }
    // A replay passes the logs of all origins that there ever were.
    if live.count > 2 * Limits.membersMax { rest([]) }
  }
}
