import Dispatch
import EventLog
import Membership
import Primitives
import Storage

/// Verifies every stored batch, by itself and as a link of its hash chain: bytes, hashes, columns, timestamps and
/// signatures.
///
/// After a corrupted batch, the check continues the chain from the stored hash. So it reports only the batches that are
/// corrupted themselves, and not all later batches too.
struct LogCheck {
  private static let rowsPerRead = 256

  private let file: NodeFile
  private let sha = SHA256()
  private let threads: Int
  /// The end of each log that each snapshot covers.
  private let snapshots: [(info: SnapshotInfo, bases: [LogBase])]
  /// The timestamp through which all logs are intact; nil if there is no damage.
  private(set) var soundThrough: Stamp?

  init(_ file: NodeFile, threads: Int) throws(StoreError) {
    self.file = file
    snapshots = try file.store.snapshots.map { (info) throws(StoreError) in (info, try file.store.bases(of: info)) }
    self.threads = max(1, threads)
  }

  /// The position that the check has reached in one log.
  private struct Cursor {
    let origin: OriginIndex
    var head: Head
    /// False after a damaged batch of which no hash is known.
    var isHashKnown: Bool
    /// The last row that had a hash and a signature.
    var newest: LogRow?
    var stamp: Stamp
    /// The timestamp through which this log is intact.
    var soundStamp: Stamp
    var isSound = true
    var badSignatures: UInt64 = 0
  }

  /// A decoded batch whose signature has not been verified yet, and the last timestamp before that batch.
  private typealias Job = (row: LogRow, stampBefore: Stamp)

  mutating func run(
    into report: inout VerificationReport, _ progress: (VerificationProgress) -> Void
  ) throws(StoreError) {
    let total = file.store.heads.values.reduce(0) { $0 + $1.sequence }
    for origin in origins() {
      try check(origin, into: &report) { progress(VerificationProgress(phase: .log, done: $0, total: total)) }
    }
    report.counts.setAside = try file.store.batchCounts().aside
  }

  /// The origins that have a log here or should have one; some may have lost every row.
  private func origins() -> [OriginIndex] {
    let named = snapshots.map { $0.bases.map(\.head.sequence) } + [file.decision?.value.base.map(\.sequence) ?? []]
    let expected = named.flatMap { ends in ends.indices.filter { ends[$0] > 0 }.map { OriginIndex(UInt32($0)) } }
    return Set(file.store.heads.keys).union(expected).sorted()
  }

  // MARK: One log

  private mutating func check(
    _ origin: OriginIndex, into report: inout VerificationReport, _ progress: (UInt64) -> Void
  ) throws(StoreError) {
    let place = report.damages.count
    defer { report.sortBatches(from: place) }
    let base = file.store.base(of: origin)
    let author = file.origins.indices.contains(origin.int) ? file.origins[origin.int] : nil
    let start = author.map { HashChain.start(cluster: file.cluster, origin: $0.origin, sha) }
    var cursor = Cursor(
      origin: origin, head: base?.head ?? Head(sequence: 0, hash: start ?? .zero),
      isHashKnown: base != nil || start != nil, stamp: base?.stamp ?? .zero, soundStamp: base?.stamp ?? .zero)
    if author == nil {
      report.notes.append("origin \(origin) is in no view that this file knows, so its key is unknown")
    }
    compareDecided(cursor, into: &report)
    var last: UInt64 = 0
    while true {
      let rows = try file.store.logRows(of: origin, after: last, max: Self.rowsPerRead)
      guard let end = rows.last else { break }
      last = end.firstSequence
      var jobs: [Job] = []
      for row in rows { check(row, &cursor, &jobs, into: &report) }
      if author != nil { verify(jobs, &cursor, into: &report) }
      progress(report.counts.entries)
    }
    compareEnd(&cursor, into: &report)
    if !cursor.isSound { soundThrough = min(soundThrough ?? cursor.soundStamp, cursor.soundStamp) }
  }

  /// Whether a log goes as far as snapshots and the view say.
  private func compareEnd(_ cursor: inout Cursor, into report: inout VerificationReport) {
    let (origin, end) = (cursor.origin, cursor.head.sequence)
    if let (info, bases) = snapshots.last(where: { origin.int < $0.bases.count }),
      end < bases[origin.int].head.sequence
    {
      let last = bases[origin.int].head.sequence
      report.add(
        Damage(
          kind: .batchMissing, origin: origin, first: end + 1, last: last, number: info.number,
          text:
            "log of \(file.name(origin)): sequences \(end + 1)–\(last), which the \(info.name) covers, are "
            + "missing"))
      cursor.isSound = false
    }
    guard let value = file.decision?.value, origin.int < value.base.count, end < value.base[origin.int].sequence else {
      return
    }
    report.notes.append(
      "the log of \(file.name(origin)) ends at \(end), view \(value.number) at \(value.base[origin.int].sequence): the "
        + "rest has yet to be fetched")
  }

  // MARK: One batch

  private func check(_ row: LogRow, _ cursor: inout Cursor, _ jobs: inout [Job], into report: inout VerificationReport)
  {
    let log = "log of \(file.name(cursor.origin))"
    func note(_ kind: Damage.Kind, found: String? = nil, expected: String? = nil, _ text: String) {
      report.add(
        Damage(
          kind: kind, origin: cursor.origin, first: row.firstSequence, last: row.lastSequence, found: found,
          expected: expected, text: "\(log), batch \(row.firstSequence)–\(row.lastSequence): \(text)"))
    }
    func spoil(_ kind: Damage.Kind, found: String? = nil, expected: String? = nil, _ text: String) {
      note(kind, found: found, expected: expected, text)
      cursor.isSound = false
    }
    report.counts.add(row)
    let next = cursor.head.sequence + 1
    if row.firstSequence < next { return spoil(.batchOverlaps, "the batch before it ends at \(next - 1)") }
    if row.firstSequence > next {
      report.add(
        Damage(
          kind: .batchMissing, origin: cursor.origin, first: next, last: row.firstSequence - 1,
          text: "\(log): sequences \(next)–\(row.firstSequence - 1) are missing"))
      cursor.isSound = false
      cursor.isHashKnown = false
    }
    defer {
      if cursor.isSound { cursor.soundStamp = cursor.stamp }
    }
    let before = cursor
    cursor.head = Head(sequence: max(cursor.head.sequence, row.lastSequence), hash: row.head.hash)
    cursor.isHashKnown = row.hash != nil && row.signature != nil
    guard cursor.isHashKnown else { return spoil(.batchColumn, "its hash or signature has the wrong length") }
    cursor.newest = row
    var verdict = row.verdict(in: cursor.origin, after: before.isHashKnown ? before.head.hash : nil, sha)
    if case .damaged = verdict, before.isHashKnown, !row.isLinked(to: before.head.hash, sha) {
      guard isPredecessorDamaged(row, before) else {
        let link = HashChain.link(previous: before.head.hash, bytes: row.bytes, sha)
        let (kind, text) = blame(row, link)
        if kind == .batchHash { cursor.head.hash = link }
        return spoil(kind, found: link.description, expected: row.head.hash.description, text)
      }
      verdict = row.verdict(in: cursor.origin, after: nil, sha)
    }
    let batch: Batch
    switch verdict {
    case .damaged(let kind): return spoil(.batchBytes, "\(kind)")
    case .unknown(let error): return spoil(.batchBytes, "\(LogDamage.Kind.undecodable(error))")
    case .wrongColumn(let decoded, let name, let found, let expected):
      batch = decoded
      spoil(.batchColumn, found: "\(found)", expected: "\(expected)", "\(LogDamage.Kind.column(name))")
    case .intact(let decoded):
      batch = decoded
      if !Self.isCanonical(batch) {
        spoil(.batchBytes, "the bytes are not canonical")
      } else if batch.firstStamp <= before.stamp, before.stamp > .zero {
        spoil(
          .batchOrder, found: "\(batch.firstStamp)", expected: "above \(before.stamp)",
          "its first stamp is not after the previous batch")
      }
    }
    cursor.stamp = batch.lastStamp
    compareDecided(cursor, into: &report)
    // The closed log of a member may have grown in a view that this node has yet to enter.
    if let value = file.decision?.value, value.isSealed(cursor.origin),
      let truncation = value.truncationPoint(of: cursor.origin),
      batch.lastSequence > truncation
    {
      note(.beyondEnd, "the log of this origin was sealed at \(truncation)")
    }
    // The author signed the sequences in the bytes, whatever the columns say.
    var signed = LogRow(batch)
    signed.hash = row.hash
    jobs.append((signed, before.stamp))
  }

  /// Whether a broken link is the fault of the previous row: the author signed this row's hash, but not that one's.
  private func isPredecessorDamaged(_ row: LogRow, _ cursor: Cursor) -> Bool {
    guard var previous = cursor.newest, file.isSigned(row, by: cursor.origin) else { return false }
    (previous.lastSequence, previous.hash) = (cursor.head.sequence, cursor.head.hash)
    return !file.isSigned(previous, by: cursor.origin)
  }

  /// The bytes lead to `link` instead of the stored hash. The author's signature shows which of the two is wrong.
  private func blame(_ row: LogRow, _ link: Hash256) -> (Damage.Kind, String) {
    if file.isSigned(row, by: row.originIndex) {
      return (.batchBytes, "the bytes do not match the stored hash, which their author signed")
    }
    var relinked = row
    relinked.hash = link
    return file.isSigned(relinked, by: row.originIndex)
      ? (.batchHash, "the bytes match their author's signature, but the stored hash does not")
      : (.batchBytes, "bytes, stored hash and signature all disagree")
  }

  /// Whether its entries, written again, have the same bytes.
  private static func isCanonical(_ batch: Batch) -> Bool {
    var builder = BatchBuilder(origin: batch.origin, firstSequence: batch.firstSequence)
    for entry in batch.entries {
      guard builder.canTake(stamp: entry.stamp) else { return false }
      builder.append(entry)
    }
    return builder.canonicalBytes() == batch.bytes
  }

  /// Compares an intact log's head with the view's base and the snapshots, if they end at the same sequence.
  private func compareDecided(_ cursor: Cursor, into report: inout VerificationReport) {
    guard cursor.isSound else { return }
    func compare(_ head: Head?, _ kind: Damage.Kind, number: UInt64?, _ what: String) {
      guard let head, head.sequence > 0, head.sequence == cursor.head.sequence, head.hash != cursor.head.hash else {
        return
      }
      report.add(
        Damage(
          kind: kind, origin: cursor.origin, last: head.sequence, number: number, found: cursor.head.hash.description,
          expected: head.hash.description,
          text: "log of \(file.name(cursor.origin)): at \(head.sequence) it differs from the log that \(what)"))
    }
    let index = cursor.origin.int
    for (info, bases) in snapshots where index < bases.count {
      compare(bases[index].head, .snapshotBase, number: info.number, "the \(info.name) covers")
    }
    guard let value = file.decision?.value, index < value.base.count else { return }
    compare(value.base[index], .decidedBase, number: nil, "view \(value.number) is based on")
  }

  // MARK: Signatures

  /// Checks signatures on all threads.
  private func verify(_ jobs: [Job], _ cursor: inout Cursor, into report: inout VerificationReport) {
    let (origin, threads) = (cursor.origin, threads)
    // `isSigned` reads only constants of the file.
    nonisolated(unsafe) let file = file
    let share = (jobs.count + threads - 1) / threads
    var isValid = [Bool](repeating: false, count: jobs.count)
    isValid.withUnsafeMutableBufferPointer { buffer in
      // Each thread sets its own part.
      nonisolated(unsafe) let flags = buffer
      DispatchQueue.concurrentPerform(iterations: threads) { thread in
        for index in min(jobs.count, thread * share)..<min(jobs.count, (thread + 1) * share) {
          flags[index] = file.isSigned(jobs[index].row, by: origin)
        }
      }
    }
    report.counts.signatures += UInt64(jobs.count)
    for (job, isValid) in zip(jobs, isValid) where !isValid {
      cursor.badSignatures += 1
      cursor.soundStamp = min(cursor.soundStamp, job.stampBefore)
      cursor.isSound = false
      guard cursor.badSignatures == 1 else {
        report.count(.signature, 1)
        continue
      }
      report.add(
        Damage(
          kind: .signature, origin: cursor.origin, first: job.row.firstSequence, last: job.row.lastSequence,
          text:
            "log of \(file.name(cursor.origin)), batch \(job.row.firstSequence)–\(job.row.lastSequence): its "
            + "author has not signed this; the chain was rebuilt from here on, or another key signed"))
    }
  }
}
