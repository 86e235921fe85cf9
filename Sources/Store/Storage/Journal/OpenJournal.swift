import EventLog
import Journal
import Primitives

/// The journal of a running node. It accepts commits, and tracks the positions of the batches that have not been copied
/// into SQLite yet.
/// - Important: used from one thread.
package final class OpenJournal {
  /// The newest part of one origin's log.
  fileprivate struct Tail {
    /// Rising.
    var batches: [(place: BatchLocation, head: Head, commit: JournalPosition)] = []
    /// The points at which commits have sealed the log. Database rows beyond these points are not part of the log.
    var truncations: [(commit: UInt64, sequence: UInt64)] = []

    var isEmpty: Bool { batches.isEmpty && truncations.isEmpty }

    /// The tables have the log up to here, and no further.
    var historyEnd: UInt64 {
      min(truncations.map(\.sequence).min() ?? .max, batches.first.map { $0.place.firstSequence - 1 } ?? .max)
    }

    /// The batches that begin after a sequence.
    func batches(after sequence: UInt64) -> ArraySlice<(place: BatchLocation, head: Head, commit: JournalPosition)> {
      batches[batches.indices.firstInOrder { batches[$0].place.firstSequence > sequence }...]
    }
  }

  private var writer: JournalWriter
  private let files: JournalFiles
  private let sha = SHA256()
  fileprivate var tails: [OriginIndex: Tail] = [:]
  /// The last known progress of the database.
  private(set) var history: StoreProgress
  /// The commit that was read last: its batches are asked for one after the other.
  private var cached: (number: UInt64, commit: JournalCommit)?
  /// Counts frames without the zeros that fill their last pages.
  package private(set) var writtenBytes: UInt64 = 0
  /// The newest commit that has ended a log; 0 if none has.
  package private(set) var lastTruncation: UInt64 = 0
  /// Set while a write is in progress. After a failed write the state of the disk is unknown, so it stays set.
  private var isStopped = false

  init(id: UInt64, files: JournalFiles, history: StoreProgress) {
    self.history = history
    writer = JournalWriter(id: id, segmentBytes: JournalFiles.segmentBytes, pageBytes: JournalFiles.pageBytes)
    self.files = files
  }

  /// The number of the newest durable commit.
  package private(set) var number: UInt64 = 0
  /// The approximate size of the segments in use.
  package var byteCount: Int { writer.segmentsInUse * JournalFiles.segmentBytes }
  /// The number of batches that are not in the database yet.
  package var batchCount: Int { tails.values.reduce(0) { $0 + $1.batches.count } }

  /// The number of origins with changes that are not in the database yet.
  var originCount: Int { tails.count }

  /// Last sequence of an origin's log.
  package func end(of origin: OriginIndex) -> UInt64 {
    tails[origin]?.batches.last?.head.sequence
      ?? min(history.heads[origin]?.sequence ?? 0, tails[origin]?.historyEnd ?? .max)
  }

  /// Nil if there is no log, or if it was truncated and the database does not reflect that yet.
  fileprivate func head(of origin: OriginIndex) -> Head? {
    tails[origin]?.batches.last?.head ?? (tails[origin]?.truncations.isEmpty == false ? nil : history.heads[origin])
  }

  /// Makes a commit durable, with one write and one sync. That sync is what an acknowledgement stands for.
  /// - Throws: `gap` before anything is written; `full` and `io` stop all writing.
  package func append(_ commit: JournalCommit) throws(StoreError) -> JournalPosition {
    let write = try begin(commit)
    try write.run()
    return finish(write)
  }

  /// The first step of `append`. Another thread may run the write; `finish` follows if it succeeds.
  package func begin(_ commit: JournalCommit) throws(StoreError) -> JournalWrite {
    guard !isStopped else { throw .stopped }
    try commit.checkFollows(end(of:))
    let (place, bytes) = writer.frame(commit)
    isStopped = true
    return JournalWrite(commit: commit, place: place, bytes: bytes, files: files)
  }

  /// The write is durable, and its batches are part of the log from here on.
  package func finish(_ write: JournalWrite) -> JournalPosition {
    let (commit, place) = (write.commit, write.place)
    isStopped = false
    number = place.number
    writtenBytes += UInt64(place.byteCount)
    for row in commit.rows {
      // No row number in the database is negative, so a negative one marks a batch in the journal.
      let mark = BatchLocation(row: ~row.origin, firstSequence: row.firstSequence, firstStamp: row.firstStamp)
      tails[row.originIndex, default: Tail()].batches.append((mark, row.head, place))
    }
    for (origin, sequence) in commit.ends {
      tails[origin, default: Tail()].batches.removeAll { $0.place.firstSequence > sequence }
      tails[origin, default: Tail()].truncations.append((place.number, sequence))
      lastTruncation = place.number
    }
    return place
  }

  /// Records the progress of the database. Every later read of the database sees at least this much.
  /// - Parameter run: runs the removal of free segments, before any later write.
  package func advance(to progress: StoreProgress, run: (@escaping @Sendable () -> Void) -> Void = { $0() }) {
    if progress.filed > history.filed {
      for origin in Array(tails.keys) {
        let filed = tails[origin]?.batches.prefix { $0.commit.number <= progress.filed }.count ?? 0
        tails[origin]?.batches.removeFirst(filed)
        tails[origin]?.truncations.removeAll { $0.commit <= progress.filed }
        // Else every sealed origin would keep the memory of its longest tail.
        if tails[origin]?.isEmpty == true { tails[origin] = nil }
      }
    }
    if progress.synced > history.synced {
      let free = writer.release(through: progress.synced)
      run { [files] in files.drop(free) }
    }
    history = progress
  }

  /// The batch that begins at a sequence number; nil if the database has it.
  fileprivate func row(of origin: OriginIndex, first: UInt64) throws(StoreError) -> LogRow? {
    guard let batch = tails[origin]?.batches(after: first - 1).first, batch.place.firstSequence == first else {
      return nil
    }
    if cached?.number != batch.commit.number {
      cached = try files.read([batch.commit], id: writer.id, sha).first.map { (batch.commit.number, $0) }
    }
    return cached?.commit.rows.first { $0.originIndex == origin && $0.firstSequence == first }
  }
}

/// One commit that is ready to be written to the journal and synced.
package struct JournalWrite: Sendable {
  fileprivate let commit: JournalCommit
  fileprivate let place: JournalPosition
  fileprivate let bytes: [UInt8]
  fileprivate let files: JournalFiles

  /// Writes and syncs.
  package func run() throws(StoreError) { try files.write(bytes, to: place.segment, at: place.offset) }
}

/// The complete log of a running node: the batches in SQLite, followed by the batches that are only in the journal so
/// far.
package struct WholeLog: LogSource {
  package typealias Failure = StoreError

  private let store: StoreReader
  private let journal: OpenJournal

  /// - Parameter store: sees at least the progress that the journal has recorded.
  package init(_ store: StoreReader, _ journal: OpenJournal) {
    self.store = store
    self.journal = journal
  }

  private func tail(_ origin: OriginIndex) -> OpenJournal.Tail { journal.tails[origin] ?? OpenJournal.Tail() }

  package func origins() -> [OriginIndex] {
    var origins = Array(journal.history.heads.keys)
    for origin in journal.tails.keys where journal.history.heads[origin] == nil { origins.append(origin) }
    origins.sort()
    return origins
  }

  package func places(of origin: OriginIndex, after sequence: UInt64, max: Int) throws(StoreError) -> [BatchLocation] {
    let tail = tail(origin)
    let end = tail.historyEnd
    var places = try store.places(of: origin, after: sequence, max: max)
    places.removeAll { $0.firstSequence > end }
    places += tail.batches(after: sequence).prefix(max - places.count).lazy.map(\.place)
    return places
  }

  package func row(_ place: BatchLocation) throws(StoreError) -> LogRow? {
    guard place.row < 0 else { return try store.row(place) }
    // It may have been filed since its place was given.
    let origin = OriginIndex(UInt32(clamping: ~place.row))
    if let row = try journal.row(of: origin, first: place.firstSequence) { return row }
    return try store.logRows(of: origin, after: place.firstSequence - 1, max: 1).first
  }

  package func extent(
    of origin: OriginIndex, from sequence: UInt64
  ) throws(StoreError) -> (batches: Int, entries: UInt64) {
    let filed = try store.extent(of: origin, from: sequence)
    let more = tail(origin).batches(after: Swift.max(sequence + filed.entries, 1) - 1)
    guard let last = more.last else { return filed }
    return (filed.batches + more.count, last.head.sequence - sequence + 1)
  }

  /// As `StoreReader.soundBatches`.
  package func soundBatches(
    of origin: OriginIndex, from sequence: UInt64, through last: UInt64, bytesMax: Int
  ) throws(StoreError) -> [SealedBatch] {
    let tail = tail(origin)
    var batches: [SealedBatch] = []
    if sequence <= tail.historyEnd {
      batches = try store.soundBatches(
        of: origin, from: sequence, through: min(last, tail.historyEnd), bytesMax: bytesMax)
      let end = batches.last.flatMap { try? BatchHeader(canonicalBytes: $0.bytes).lastSequence }
      guard end == tail.historyEnd else { return batches }
    }
    var bytes = batches.reduce(0) { $0 + $1.bytes.count }
    // The batch before the first that begins later holds the sequence.
    for batch in tail.batches[Swift.max(tail.batches(after: sequence).startIndex, 1) - 1..<tail.batches.count]
    where batch.head.sequence >= sequence {
      guard batch.place.firstSequence <= last, let sealed = try row(batch.place)?.sealed else { break }
      bytes += sealed.bytes.count
      if !batches.isEmpty, bytes > bytesMax { break }
      batches.append(sealed)
    }
    return batches
  }

  /// As `StoreReader.scrub`.
  package func scrub(
    _ scrubber: inout LogScrubber, start: (OriginIndex) -> Head, isSigned: (OriginIndex, LogRow) -> Bool, bytesMax: Int
  ) throws(StoreError) -> [LogHole] {
    try scrubber.step(self, start: start, end: journal.head(of:), isSigned: isSigned, bytesMax: bytesMax, store.sha)
  }
}
