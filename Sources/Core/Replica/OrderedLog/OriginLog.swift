import DequeModule
import EventLog
import Primitives

/// The in-memory part of one origin's log, with the sequence number that each processing stage has reached.
///
/// An entry is first held (received), then visible (its timestamp is not too far ahead of the local time), then applied
/// to the book, and then final. So `final ≤ applied ≤ visible ≤ held`. Older batches are only on disk.
struct OriginLog: Sendable {
  /// The position of an entry in memory: an index into `batches`, and an index into that batch's entries.
  struct Cursor: Equatable, Sendable {
    var batch = 0
    var entry = 0
  }

  /// Final batches stay in memory within these two limits, so that most requests from peers need no disk read.
  static let retainedBatchesDefault = 512
  static let retainedEntriesDefault = 65_536

  let origin: OriginIndex
  let chainStart: Hash256
  private(set) var held: Head
  private(set) var heldStamp: Stamp = .zero
  /// The last sequence number that may be applied. Any later entries are held back (quarantined), because their
  /// timestamps are too far in the future.
  private(set) var visible: UInt64 = 0
  /// The last sequence number that is on this node's disk.
  private(set) var durable: UInt64 = 0
  /// The position up to which this node acknowledges the log to its peers: the end of the newest batch that is on disk
  /// and is not held back because of a future timestamp. It stops advancing once the log is known to fork (`freeze`).
  private(set) var acked: Head
  private(set) var applied: UInt64 = 0
  private(set) var final: UInt64 = 0

  /// The origin has signed two conflicting logs (a fork), so this node acks no further entries of this log.
  private var isFrozen = false
  /// Whether a fork of this log has already been reported.
  var isForkNoticed = false
  /// The sequence number at which a view change has ended this log. Nil while the log may grow.
  var end: UInt64?
  /// True if the log's author is no longer a member, so that the log can never be reopened after `end`.
  var isSealed = false
  /// The members have agreed in a view change to keep the log up to this sequence number. So these entries are never
  /// held back, even if their timestamps are far in the future.
  private var trustedThrough: UInt64 = 0
  /// The end of the log on disk when the node started. The node may have acked that much before the restart.
  private var recovered: Head?
  var quarantine = Quarantine()
  /// True once the log has ended and was freed: it will never change again, and none of its batches is in memory.
  private(set) var isRetired = false

  /// The end of the prefix that is not in memory, because it was evicted or never loaded. That whole prefix is final.
  private(set) var memoryStart: LogBase

  private(set) var batches: Deque<Batch> = []
  private var entriesInMemory = 0
  private var applyCursor = Cursor()
  private var finalCursor = Cursor()
  /// Batches that arrived out of order and wait for an earlier batch, sorted by first sequence number. Their number is
  /// bounded.
  private var orphans: [Orphan] = []

  private struct Orphan: Sendable {
    var first: UInt64
    var last: UInt64
    var batch: SealedBatch
    var source: BatchSource
  }

  init(origin: OriginIndex, chainStart: Hash256) {
    self.origin = origin
    self.chainStart = chainStart
    held = Head(sequence: 0, hash: chainStart)
    acked = held
    memoryStart = LogBase(head: held, stamp: .zero)
  }

  /// Starts the log after the prefix that a snapshot covers. That prefix counts as held, on disk, applied and final.
  /// - Precondition: no batch has been appended yet.
  mutating func begin(at base: LogBase) {
    precondition(held.sequence == 0 && batches.isEmpty, "the log has begun")
    held = base.head
    heldStamp = base.stamp
    acked = base.head
    memoryStart = base
    visible = base.head.sequence
    durable = base.head.sequence
    applied = base.head.sequence
    final = base.head.sequence
  }

  /// The head and timestamp at the end of the last final batch.
  /// - Precondition: `final` is the end of a batch.
  var finalBase: LogBase {
    if final == memoryStart.head.sequence { return memoryStart }
    let batch = batches[batchIndex(containing: final)]
    precondition(batch.lastSequence == final, "finality ends within a batch")
    return LogBase(head: Head(sequence: final, hash: batch.hash), stamp: batch.lastStamp)
  }

  // MARK: Growing

  /// - Precondition: the batch directly follows the log's last batch.
  mutating func append(_ batch: Batch) {
    precondition(batch.firstSequence == held.sequence + 1 && batch.firstStamp > heldStamp)
    batches.append(batch)
    entriesInMemory += batch.entries.count
    held = batch.head
    heldStamp = batch.lastStamp
  }

  /// Removes the batches after `head`. They must not be visible or written to disk yet.
  mutating func truncate(to head: Head, stamp: Stamp) {
    precondition(head.sequence >= visible && head.sequence >= applied)
    while let last = batches.last, last.lastSequence > head.sequence {
      entriesInMemory -= last.entries.count
      batches.removeLast()
    }
    held = head
    heldStamp = stamp
  }

  /// Discards (voids) all entries after `head`, even if they are already on disk.
  /// - Precondition: no entry after `head` is applied.
  /// - Returns: the discarded batches, in order.
  mutating func voidEntries(after head: Head) -> [Batch] {
    precondition(applied <= head.sequence && final <= head.sequence)
    // Lower `recovered` too. Otherwise `everAcked` would keep counting the discarded entries as acked.
    if let start = recovered, start.sequence > head.sequence { recovered = head }
    orphans.removeAll()
    guard held.sequence > head.sequence else { return [] }
    var void: [Batch] = []
    while let last = batches.last, last.lastSequence > head.sequence {
      entriesInMemory -= last.entries.count
      void.append(batches.removeLast())
    }
    held = head
    heldStamp = batches.last?.lastStamp ?? memoryStart.stamp
    visible = min(visible, head.sequence)
    durable = min(durable, head.sequence)
    if acked.sequence > head.sequence { acked = head }
    return void.reversed()
  }

  /// Releases received batches for execution, in order. Stops at the first batch whose timestamp is too far ahead of
  /// the node's time, unless a view change has agreed to keep that batch.
  /// - Returns: the newest timestamp that was released, or nil if no batch was.
  mutating func makeVisible(nowMilliseconds: UInt64) -> Stamp? {
    guard visible < held.sequence else { return nil }
    var newest: Stamp?
    var index = batchIndex(containing: visible + 1)
    while index < batches.count {
      let batch = batches[index]
      guard
        batch.lastSequence <= trustedThrough
          || !HybridClock.isQuarantined(batch.lastStamp, nowMilliseconds: nowMilliseconds)
      else { break }
      visible = batch.lastSequence
      newest = batch.lastStamp
      index += 1
    }
    if newest != nil { refreshAck() }
    return newest
  }

  /// Releases the entries up to `sequence` for execution, without checking whether their timestamps are too far in the
  /// future. Use it for entries that are known to have passed that check before. `sequence` may be in the middle of a
  /// batch.
  mutating func makeVisible(through sequence: UInt64) { visible = max(visible, min(sequence, held.sequence)) }

  /// Whether any received entries are held back (quarantined) because their timestamps are too far in the future.
  var hasQuarantined: Bool { visible < held.sequence }

  mutating func becameDurable(through sequence: UInt64) {
    // An fsync may complete after the log was truncated, so `sequence` may exceed what is held.
    durable = max(durable, min(sequence, held.sequence))
    refreshAck()
  }

  /// The end of the newest batch on disk, including batches that are held back because of future timestamps. It covers
  /// every acked entry that is still in the log. `acked` may cover less, because after a restart an acked batch can be
  /// held back again.
  var onDisk: Head { head(upTo: durable) }

  mutating func finishRecovery() { recovered = onDisk }

  /// The furthest log position that this node may ever have acked, including before a restart. Acks are not stored, so
  /// every batch that was on disk at startup counts as acked.
  var everAcked: Head { recovered.flatMap { $0.sequence > acked.sequence ? $0 : nil } ?? acked }

  mutating func trust(through sequence: UInt64) { trustedThrough = max(trustedThrough, sequence) }

  private mutating func refreshAck() { if !isFrozen { acked = head(upTo: min(durable, visible)) } }

  /// Stops acking further entries of this log, because its origin has signed two conflicting logs.
  mutating func freeze() { isFrozen = true }

  /// The end of the newest batch that ends at or before `limit`, but never less than `acked`.
  private func head(upTo limit: UInt64) -> Head {
    guard limit > acked.sequence, !batches.isEmpty else { return acked }
    var index = min(batchIndex(containing: limit), batches.count - 1)
    while index >= 0, batches[index].lastSequence > limit { index -= 1 }
    guard index >= 0, batches[index].lastSequence > acked.sequence else { return acked }
    return batches[index].head
  }

  /// Buffers a batch whose predecessors are missing. It replaces a buffered batch with the same first sequence number.
  ///
  /// If the buffer is over its limit, the batch with the highest sequence numbers is dropped, and is requested again
  /// later.
  mutating func bufferOrphan(_ batch: SealedBatch, first: UInt64, last: UInt64, from source: BatchSource) {
    let position = orphans.firstIndex { $0.first >= first } ?? orphans.count
    let orphan = Orphan(first: first, last: last, batch: batch, source: source)
    if position < orphans.count, orphans[position].first == first {
      orphans[position] = orphan
    } else {
      orphans.insert(orphan, at: position)
    }
    if orphans.count > Limits.orphanBatchesPerOriginMax { orphans.removeLast() }
  }

  /// Removes and returns the buffered batch that now directly follows the log, together with its sender. Also drops the
  /// buffered batches whose entries the log already holds.
  mutating func popOrphan() -> (batch: SealedBatch, source: BatchSource)? {
    while let first = orphans.first, first.last <= held.sequence { orphans.removeFirst() }
    guard let first = orphans.first, first.first == held.sequence + 1 else { return nil }
    orphans.removeFirst()
    return (first.batch, first.source)
  }

  var orphanCount: Int { orphans.count }

  // MARK: Looking up

  /// The index in `batches` of the batch that contains `sequence`. Returns `batches.count` if `sequence` comes after
  /// all batches in memory, and 0 if it comes before them.
  private func batchIndex(containing sequence: UInt64) -> Int {
    batches.indices.firstInOrder { batches[$0].lastSequence >= sequence }
  }

  /// The batch that begins at `sequence`, and the head just before that batch. Nil if no such batch is in memory.
  func batch(from sequence: UInt64) -> (batch: Batch, before: Head)? {
    let index = batchIndex(containing: sequence)
    guard index < batches.count, batches[index].firstSequence == sequence else { return nil }
    return (batches[index], index > 0 ? batches[index - 1].head : memoryStart.head)
  }

  /// The sequence number just before the last `count` batches in memory.
  func end(beforeLast count: Int) -> UInt64 {
    batches.isEmpty ? memoryStart.head.sequence : batches[max(0, batches.count - count)].firstSequence - 1
  }

  /// The chain hash at the end of the batch that ends at `sequence`. Nil if no such batch is in memory.
  func hash(at sequence: UInt64) -> Hash256? {
    let index = batchIndex(containing: sequence)
    guard index < batches.count, batches[index].lastSequence == sequence else { return nil }
    return batches[index].hash
  }

  /// Whether `head` matches this log's hash chain. `head` must not be beyond `held`. A head older than the batches in
  /// memory cannot be checked, and counts as a match.
  func contains(_ head: Head) -> Bool {
    if head.sequence < memoryStart.head.sequence { return true }
    if head.sequence == memoryStart.head.sequence { return head.hash == memoryStart.head.hash }
    return hash(at: head.sequence) == head.hash
  }

  /// The chain hash at the end of the batch that contains the last applied entry. It identifies which branch was
  /// applied if the author has forked its log. Nil if no entry is applied.
  var appliedBranch: Hash256? {
    guard applied > 0 else { return nil }
    if applied <= memoryStart.head.sequence { return memoryStart.head.hash }
    return batches[batchIndex(containing: applied)].hash
  }

  func entry(at sequence: UInt64) -> Entry? {
    let index = batchIndex(containing: sequence)
    return index < batches.count ? batches[index].entry(at: sequence) : nil
  }

  /// The sort key of the entry after `sequence`. Nil if that entry is not held.
  /// - Precondition: that entry is not final.
  func key(after sequence: UInt64) -> OrderKey? {
    entry(at: sequence + 1).map { OrderKey(stamp: $0.stamp, origin: origin) }
  }

  /// The batches that cover `sequence` to `through`, limited to `bytesMax` bytes unless the first batch alone is
  /// larger. Nil if `sequence` is no longer in memory.
  func batches(from sequence: UInt64, through: UInt64, bytesMax: Int) -> [Batch]? {
    guard let first = batches.first, first.firstSequence <= sequence else { return nil }
    var index = batchIndex(containing: sequence)
    var found: [Batch] = []
    var bytes = 0
    while index < batches.count, batches[index].firstSequence <= through {
      bytes += batches[index].bytes.count
      if !found.isEmpty && bytes > bytesMax { break }
      found.append(batches[index])
      index += 1
    }
    return found
  }

  // MARK: Applying

  /// The sort key of the next entry to apply. Nil if no entry is ready to be applied.
  @inline(__always) var nextKey: OrderKey? {
    guard applied < visible else { return nil }
    return OrderKey(stamp: batches[applyCursor.batch].entries.stamp(at: applyCursor.entry), origin: origin)
  }

  /// The batch that contains the next entry to apply, that entry's position in the batch, and how many of the batch's
  /// entries are ready to be applied from there on.
  /// - Precondition: an entry is ready to be applied.
  var nextToApply: (batch: Batch, position: Int, count: Int) {
    let batch = batches[applyCursor.batch]
    return (batch, applyCursor.entry, min(batch.entries.count - applyCursor.entry, Int(visible - applied)))
  }

  /// - Precondition: the next `count` entries all belong to one batch.
  mutating func advanceApplied(by count: Int) {
    applied += UInt64(count)
    precondition(applied <= visible)
    advance(&applyCursor, by: count)
  }

  private func advance(_ cursor: inout Cursor, by count: Int) {
    cursor.entry += count
    if cursor.entry == batches[cursor.batch].entries.count {
      cursor.batch += 1
      cursor.entry = 0
    }
  }

  /// Marks the entries after `sequence` as unapplied, so that the next entry to apply is `sequence + 1`.
  mutating func rewind(to sequence: UInt64) {
    precondition(sequence >= final && sequence <= applied)
    applied = sequence
    let index = batchIndex(containing: sequence + 1)
    applyCursor = Cursor(
      batch: index, entry: index < batches.count ? Int(sequence + 1 - batches[index].firstSequence) : 0)
  }

  /// The batch that contains the next entry to become final, and that entry's position in the batch.
  /// - Precondition: such an entry exists.
  var nextToFinalize: (batch: Batch, position: Int) { (batches[finalCursor.batch], finalCursor.entry) }

  /// - Precondition: the next `count` entries all belong to one batch.
  mutating func advanceFinal(by count: Int) {
    final += UInt64(count)
    precondition(final <= applied)
    advance(&finalCursor, by: count)
  }

  /// Whether the log has ended, and all of its entries are final and on disk.
  var isComplete: Bool { end == final && held.sequence == final && durable == final }

  /// Frees all batches of a log that has ended, and marks the log as retired, so that periodic work skips it.
  /// - Precondition: `isComplete`.
  mutating func retire() {
    memoryStart = finalBase
    (batches, orphans, entriesInMemory) = ([], [], 0)
    (applyCursor, finalCursor) = (Cursor(), Cursor())
    isRetired = true
  }

  /// Evicts the oldest batches that are final and that this node has acked, while memory holds more than `batchesMax`
  /// batches or more than `entriesMax` entries.
  mutating func evict(beyond batchesMax: Int, entriesMax: Int) {
    while let first = batches.first, first.lastSequence <= min(final, acked.sequence),
      batches.count > batchesMax || entriesInMemory > entriesMax
    {
      entriesInMemory -= first.entries.count
      memoryStart = LogBase(head: first.head, stamp: first.lastStamp)
      batches.removeFirst()
      applyCursor.batch -= 1
      finalCursor.batch -= 1
    }
  }
}
