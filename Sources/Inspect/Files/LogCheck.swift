import Dispatch
import EventLog
import Membership
import Primitives
import Storage

/// Every stored batch by itself and in its chain: bytes, hashes, columns, stamps, signatures.
///
/// Damage is named where it is: after a bad batch the chain continues with the hash that is stored.
struct LogCheck {
  private static let rowsPerRead = 256

  private let file: NodeFile
  private let sha = SHA256()
  private let threads: Int
  /// What each snapshot says of the logs that it stands for.
  private let snapshots: [(info: SnapshotInfo, bases: [LogBase])]
  /// Up to where everything of every log is as it must be; nil if it all is.
  private(set) var soundThrough: Stamp?

  init(_ file: NodeFile, threads: Int) throws(StoreError) {
    self.file = file
    var known: [(SnapshotInfo, [LogBase])] = []
    for info in file.store.snapshots { known.append((info, try file.store.bases(of: info))) }
    snapshots = known
    self.threads = max(1, threads)
  }

  /// Where the check of one log stands.
  private struct Cursor {
    let origin: OriginIndex
    var head: Head
    /// False after a damaged batch of which no hash is known.
    var isHashKnown: Bool
    /// Of the batch that ends at the head; nil for a head that the file begins with.
    var newest: (view: UInt64, signature: Signature)?
    var stamp: Stamp
    /// Up to where everything is as it must be.
    var soundStamp: Stamp
    var isSound = true
    var badSignatures: UInt64 = 0
  }

  /// A signature that is to be checked.
  private struct Job {
    var batch: Batch
    var stampBefore: Stamp
    var message: [UInt8]
  }

  mutating func run(
    into report: inout VerificationReport, _ progress: (VerificationProgress) -> Void
  ) throws(StoreError) {
    let total = file.store.heads.values.reduce(0) { $0 + $1.sequence }
    for origin in origins() {
      try check(origin, into: &report) { progress(VerificationProgress(phase: .log, done: $0, total: total)) }
    }
    report.counts.setAside = try file.store.batchCounts().aside
  }

  /// Those that have a log here, or should have one: of some not a row may be left.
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
      report.notes.append("origin \(origin) is in no view that this file knows: its key is not known")
    }
    compareDecided(cursor, into: &report)
    var last: UInt64 = 0
    while true {
      let rows = try file.store.logRows(of: origin, after: last, max: Self.rowsPerRead)
      guard let end = rows.last else { break }
      last = end.firstSequence
      var jobs: [Job] = []
      for row in rows { check(row, &cursor, author, &jobs, into: &report) }
      if let author { verify(jobs, by: author.publicKey, &cursor, into: &report) }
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
            "log of \(file.name(origin)): sequences \(end + 1)–\(last), for which snapshot \(info.number) stands, are "
            + "missing"))
      cursor.isSound = false
    }
    guard let value = file.decision?.value, origin.int < value.base.count, end < value.base[origin.int].sequence else {
      return
    }
    report.notes.append(
      "the log of \(file.name(origin)) ends at \(end), view \(value.number) at \(value.base[origin.int].sequence): the "
        + "rest is to be fetched")
  }

  // MARK: One batch

  private func check(
    _ row: LogRow, _ cursor: inout Cursor, _ author: RegisteredOrigin?, _ jobs: inout [Job],
    into report: inout VerificationReport
  ) {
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
    guard let stored = row.hash, let signature = row.signature else {
      cursor.head.sequence = max(cursor.head.sequence, row.lastSequence)
      cursor.isHashKnown = false
      return spoil(.batchColumn, "hash or signature has another length")
    }
    let (previous, link) = link(row, stored, signature, cursor)
    let stampBefore = cursor.stamp
    cursor.head = Head(sequence: max(cursor.head.sequence, row.lastSequence), hash: stored)
    cursor.isHashKnown = true
    cursor.newest = (row.view, signature)
    if link != stored {
      let (kind, text) = blame(row, stored, link, signature)
      if kind == .batchHash { cursor.head.hash = link }
      return spoil(kind, found: link.description, expected: stored.description, text)
    }
    let batch: Batch
    do throws(CodecError) {
      batch = try Batch.decode(
        SealedBatch(bytes: row.bytes, view: row.view, signature: signature), previous: previous, sha)
    } catch {
      return spoil(.batchBytes, "the bytes cannot be read: \(error)")
    }
    if let wrong = wrongColumn(row, batch, cursor.origin) {
      spoil(.batchColumn, found: wrong.found, expected: wrong.expected, "column \(wrong.name) says otherwise")
    } else if !Self.isCanonical(batch) {
      spoil(.batchBytes, "the bytes are not canonical")
    } else if batch.firstStamp <= stampBefore, stampBefore > .zero {
      spoil(
        .batchOrder, found: "\(batch.firstStamp)", expected: "above \(stampBefore)",
        "its first stamp does not follow the one before")
    }
    cursor.stamp = batch.lastStamp
    compareDecided(cursor, into: &report)
    if let cut = file.decision?.value.cut(of: cursor.origin), batch.lastSequence > cut {
      note(.beyondEnd, "the log of this origin was sealed at \(cut)")
    }
    if let author { jobs.append(job(batch, stored, author, after: stampBefore)) }
  }

  private func job(_ batch: Batch, _ hash: Hash256, _ author: RegisteredOrigin, after stamp: Stamp) -> Job {
    let head = Head(sequence: batch.lastSequence, hash: hash)
    return Job(
      batch: batch, stampBefore: stamp,
      message: HashChain.signedHead(cluster: file.cluster, origin: author.origin, view: batch.view, head: head))
  }

  /// The hash to which a batch's bytes lead, and that of the chain before it.
  private func link(
    _ row: LogRow, _ stored: Hash256, _ signature: Signature, _ cursor: Cursor
  ) -> (previous: Hash256, link: Hash256) {
    guard cursor.isHashKnown else { return (.zero, stored) }
    let link = HashChain.link(previous: cursor.head.hash, bytes: row.bytes, sha)
    if link != stored, let newest = cursor.newest, isSigned(stored, row, signature),
      !file.isSigned(cursor.head, view: newest.view, newest.signature, by: cursor.origin)
    {
      // It follows what its author has signed, and not what stands there now: that is damaged, not this.
      return (.zero, stored)
    }
    return (cursor.head.hash, link)
  }

  /// What is wrong where the bytes do not lead to the stored hash: the author's signature tells.
  private func blame(
    _ row: LogRow, _ stored: Hash256, _ link: Hash256, _ signature: Signature
  ) -> (Damage.Kind, String) {
    if isSigned(stored, row, signature) {
      return (.batchBytes, "the bytes are not those whose hash is stored and signed by its author")
    }
    return isSigned(link, row, signature)
      ? (.batchHash, "the stored hash is not what its author signed; the bytes are")
      : (.batchBytes, "bytes, stored hash and signature all disagree")
  }

  private func isSigned(_ hash: Hash256, _ row: LogRow, _ signature: Signature) -> Bool {
    file.isSigned(
      Head(sequence: row.lastSequence, hash: hash), view: row.view, signature,
      by: OriginIndex(UInt32(clamping: row.origin)))
  }

  private func wrongColumn(
    _ row: LogRow, _ batch: Batch, _ origin: OriginIndex
  ) -> (name: String, found: String, expected: String)? {
    let columns: [(String, UInt64, UInt64)] = [
      ("origin", UInt64(origin.value), UInt64(batch.origin.value)),
      ("first_sequence", row.firstSequence, batch.firstSequence),
      ("last_sequence", row.lastSequence, batch.lastSequence),
      ("first_stamp", row.firstStamp.value, batch.firstStamp.value),
      ("last_stamp", row.lastStamp.value, batch.lastStamp.value),
    ]
    return columns.first { $0.1 != $0.2 }.map { ($0.0, "\($0.1)", "\($0.2)") }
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

  /// Holds a sound log against what a view was decided on and snapshots stand for, where these end at its head.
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
          text: "log of \(file.name(cursor.origin)): at \(head.sequence) it is not the log \(what) stands"))
    }
    let place = cursor.origin.int
    for (info, bases) in snapshots where place < bases.count {
      compare(bases[place].head, .snapshotBase, number: info.number, "for which snapshot \(info.number)")
    }
    guard let value = file.decision?.value, place < value.base.count else { return }
    compare(value.base[place], .decidedBase, number: nil, "on which view \(value.number)")
  }

  // MARK: Signatures

  /// Checks signatures, on as many threads as there are.
  private func verify(
    _ jobs: [Job], by key: PublicKey, _ cursor: inout Cursor, into report: inout VerificationReport
  ) {
    let share = (jobs.count + threads - 1) / threads
    var isValid = [Bool](repeating: false, count: jobs.count)
    isValid.withUnsafeMutableBufferPointer { buffer in
      // Each thread sets its own part.
      nonisolated(unsafe) let flags = buffer
      DispatchQueue.concurrentPerform(iterations: threads) { thread in
        for index in min(jobs.count, thread * share)..<min(jobs.count, (thread + 1) * share) {
          flags[index] = NodeFile.signatures.isValid(jobs[index].batch.signature, of: jobs[index].message, by: key)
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
          kind: .signature, origin: cursor.origin, first: job.batch.firstSequence, last: job.batch.lastSequence,
          text:
            "log of \(file.name(cursor.origin)), batch \(job.batch.firstSequence)–\(job.batch.lastSequence): its "
            + "author has not signed this; the chain was rebuilt from here on, or another key signed"))
    }
  }
}
