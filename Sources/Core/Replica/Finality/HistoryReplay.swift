import EventLog
import OrderBook
import Primitives

/// Replays a stored log to derive every book, fill and checkpoint. It uses no network, disk or clock.
///
/// `rialto verify`, `diff` and `replay` use it, and so does a node whose history tables lag.
///
/// Batches arrive in the order of their first timestamps, as `LogRecovery` returns them. Their entries are merged and
/// applied in sort-key order. Nothing is ever rolled back, so memory holds only the book and the batches of one second.
///
/// ```swift
/// var replay = HistoryReplay(cluster: cluster, finalThrough: stamp)
/// while let batch = try recovery.next() { try replay.add(batch, &observer) }
/// try replay.finish(&observer)
/// ```
package struct HistoryReplay: ~Copyable {
  /// The engine's work between two settlings of the undo log.
  private static let workPerSettling: UInt64 = 8_192

  private var engine: MatchingEngine
  private var history: FinalHistory
  private var tentativeFills: UInt64 = 0
  private let cluster: Hash256
  /// Everything at or before it is final: the seconds that it ends are closed, what lies after it is only applied.
  let finalThrough: Stamp
  /// The last key that is applied; nil for no end.
  let until: OrderKey?
  private var merge = EntryMerge()
  /// End of the last batch of each origin that is applied whole, by place in the register.
  package private(set) var bases: [LogBase]
  private var tape = EventTape()
  private let sha = SHA256()
  private var settledWork: UInt64 = 0

  /// Applied entries; with a snapshot, those that it stands for as well.
  package private(set) var entries: UInt64
  package private(set) var orders: UInt64
  private var adminEntries: UInt64 = 0
  package var fills: UInt64 { history.fills + tentativeFills }
  /// Key of the last applied entry, of the snapshot's newest before there is one.
  package private(set) var lastKey: OrderKey
  /// `until` is reached; further batches are ignored.
  package private(set) var isDone = false

  /// Leaves a fill out of the checkpoints but not out of the book, as a faulty replica would. For tests of diagnosis.
  package mutating func omitFill(_ number: UInt64) { history.omittedFill = number }

  /// - Parameter state: a snapshot to continue from; batches MUST then begin after its bases.
  package init(
    cluster: Hash256, finalThrough: Stamp, until: OrderKey? = nil, from state: consuming SnapshotContents? = nil
  ) {
    self.cluster = cluster
    self.finalThrough = finalThrough
    self.until = until
    history = FinalHistory(cluster: cluster)
    guard let state = consume state else {
      engine = MatchingEngine()
      bases = []
      (entries, orders, lastKey) = (0, 0, .zero)
      return
    }
    history.restore(state)
    bases = state.bases
    (entries, orders, adminEntries) = (state.info.entries, state.finalOrders, state.adminEntries)
    engine = state.takeEngine()
    lastKey = engine.newestKey
    isDone = until.map { $0 <= lastKey } ?? false
  }

  // MARK: Reading

  /// The checkpoints that are kept of those closed so far.
  package var checkpoints: CheckpointList { history.keeper.list }
  /// Number of the second that is open; nil if none is.
  var openNumber: UInt64? { history.keeper.interval.number }
  /// The sum of the `Effort` so far.
  package var effort: Int { Effort.of(work: engine.work, words: tape.end) }
  package var restingOrders: Int { engine.restingOrders }
  package var waitingStops: Int { engine.waitingStops }

  /// Lets `body` look at the book as it is now.
  package mutating func withBook<Result>(_ body: (inout MatchingEngine) throws -> Result) rethrows -> Result {
    try body(&engine)
  }

  package mutating func bookHash() -> Hash256 { engine.bookHash() }

  // MARK: Applying

  /// Takes the next batch; applies what comes before it.
  /// - Precondition: its first key is above those of the batches before it, and it continues its origin's log.
  /// - Throws: what the observer throws.
  /// - Complexity: O(entries × log levels), amortised.
  package mutating func add(_ batch: Batch, _ observer: inout some HistoryObserver) throws {
    guard !isDone else { return }
    try apply(below: batch.firstKey, &observer)
    merge.add(batch)
  }

  /// Applies what is left, and closes the second that is open, if it is final.
  package mutating func finish(_ observer: inout some HistoryObserver) throws {
    try apply(below: nil, &observer)
    if !isDone { try closeIfFinal(before: nil, &observer) }
    settle()
  }

  /// Applies what was added, up to a key.
  /// - Parameters:
  ///   - limit: nothing that is added later has a lower key; nil if nothing is added any more.
  ///   - effortEnd: it starts no entry once `effort` has reached this.
  /// - Returns: false if it has stopped for that reason.
  @discardableResult package mutating func apply(
    below limit: OrderKey?, effortEnd: Int = .max, _ observer: inout some HistoryObserver
  ) throws -> Bool {
    while effort < effortEnd {
      guard !isDone, let item = merge.next(below: limit) else { return true }
      try apply(item, &observer)
    }
    return false
  }

  private mutating func apply(_ item: EntryMerge.Item, _ observer: inout some HistoryObserver) throws {
    let (dot, entry, key) = (item.dot, item.entry, item.key)
    if let until, key > until { isDone = true }
    try closeIfFinal(before: entry.stamp, &observer)
    if isDone { return }
    switch entry.payload {
    case .command(let command):
      engine.apply(command, at: dot, stamp: entry.stamp, into: &tape)
      if case .order = command { orders += 1 }
      if command.takesAuthor, entry.isOfAdmin(after: engine.quotasSince) { adminEntries += 1 }
    case .fill, .checkpoint: engine.apply(nil, at: dot, stamp: entry.stamp, into: &tape)
    }
    precondition(!engine.isDamaged, "memory has failed during a replay")
    entries += 1
    lastKey = key
    if let batch = item.ended { bases.advance(past: batch) }
    let isFinal = entry.stamp <= finalThrough
    let events = tape.run(from: tape.start, to: tape.end)
    if isFinal {
      let difference = history.append(dot, entry, events, of: engine)
      if case .checkpoint(let attestation) = entry.payload { try observer.attested(attestation, in: dot) }
      if let difference { try observer.differs(difference) }
    } else {
      for case .filled in events { tentativeFills += 1 }
    }
    try observer.applied(dot, entry, events, isFinal: isFinal)
    tape.removeAll()
    if engine.work - settledWork >= Self.workPerSettling { settle() }
  }

  private mutating func settle() {
    engine.settle(through: engine.undoMark)
    settledWork = engine.work
  }

  // MARK: Checkpoints

  /// Closes the open second if an entry of a later one is next, or none at all, and all of it is final.
  private mutating func closeIfFinal(before stamp: Stamp?, _ observer: inout some HistoryObserver) throws {
    guard let number = history.keeper.interval.number, Checkpoint.lastStamp(number) <= finalThrough,
      stamp.map({ $0 > Checkpoint.lastStamp(number) }) ?? true
    else { return }
    var snapshot: PieceWriter?
    if observer.wantsState(of: number) { snapshot = SnapshotContents.writeBook(engine, cluster: cluster) }
    let (checkpoint, isAttested, differences) = history.close(number, &engine, sha)
    try observer.closed(checkpoint, isAttested: isAttested)
    if let snapshot { try observer.reached(finished(snapshot, of: checkpoint)) }
    for difference in differences { try observer.differs(.attestation(difference)) }
  }

  private func finished(_ book: PieceWriter, of checkpoint: Checkpoint) -> Snapshot {
    var out = book
    SnapshotContents.writeRest(
      finalOrders: orders, adminEntries: adminEntries, history.keeper, bases: bases, history.ledger, to: &out)
    let byteCount = UInt64(out.count)
    let pieces = out.finish()
    sha.begin()
    for piece in pieces { sha.update(piece) }
    let info = SnapshotInfo(
      number: checkpoint.number, checkpointHash: checkpoint.hash,
      entries: bases.reduce(0) { $0 + $1.head.sequence }, byteCount: byteCount, hash: sha.finish())
    return Snapshot(info: info, bases: bases, pieces: pieces)
  }
}

extension [LogBase] {
  /// Lets the log of a batch's origin begin after it.
  package mutating func advance(past batch: Batch) {
    while count <= batch.origin.int { append(.start) }
    self[batch.origin.int] = LogBase(head: batch.head, stamp: batch.lastStamp)
  }
}

/// Receives the results of a replay. Events are valid only during the call.
package protocol HistoryObserver {
  /// An entry was applied, and this is what it did.
  mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) throws
  /// A second was closed.
  mutating func closed(_ checkpoint: Checkpoint, isAttested: Bool) throws
  /// Whether `reached` is to be called with the snapshot of a checkpoint, which costs O(book).
  func wantsState(of number: UInt64) -> Bool
  mutating func reached(_ snapshot: Snapshot) throws
  /// A member's attestation stands in the log, and is final.
  mutating func attested(_ attestation: CheckpointAttestation, in entry: Dot) throws
  /// An entry attests something that the log does not lead to.
  mutating func differs(_ difference: HistoryDifference) throws
}

extension HistoryObserver {
  package mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) throws {}
  package mutating func closed(_ checkpoint: Checkpoint, isAttested: Bool) throws {}
  package func wantsState(of number: UInt64) -> Bool { false }
  package mutating func reached(_ snapshot: Snapshot) throws {}
  package mutating func attested(_ attestation: CheckpointAttestation, in entry: Dot) throws {}
  package mutating func differs(_ difference: HistoryDifference) throws {}
}

/// A `HistoryObserver` that ignores all results.
package struct NoObserver: HistoryObserver {
  package init() {}
}
