import EventLog
import Membership
import Primitives
import Storage

/// Repairs the corruption that a verification found in a stopped node's file.
///
/// It first repairs the log with batches from peers. It finds gaps in the same way as a running node. It stores a batch
/// only if the batch links to the hash chain at both ends and has its author's signature. It then derives the rest of
/// the file from the log again.
package struct Repair {
  /// Fetches a range of one log from peers. It returns each peer's batches together with that peer's name.
  package typealias Fetch = (OriginIndex, _ first: UInt64, _ last: UInt64) async throws -> [(String, [SealedBatch])]

  private let directory: String
  private let genesis: Genesis?
  private let store: Store
  private let file: NodeFile
  private let sha = SHA256()
  /// The repairs that were made, and those that could not be.
  package private(set) var done: [String] = []

  /// - Throws: `Inconclusive` if the node runs.
  package init(_ directory: String, genesis: Genesis? = nil) throws(Inconclusive) {
    self.directory = directory
    self.genesis = genesis
    file = try NodeFile(directory, genesis: genesis, holdingStill: false)
    do throws(StoreError) {
      store = try Store.open(directory: directory, identity: file.store.identity)
    } catch {
      throw Inconclusive("\(error)")
    }
  }

  // MARK: The log

  /// Fetches and stores all damaged or missing batches.
  package mutating func repairLog(_ report: VerificationReport, _ fetch: Fetch) async throws {
    for hole in try holes(report) {
      var filler = HoleFiller(hole)
      var sources: [String] = []
      var why = "nobody has it"
      for (source, sealed) in try await fetch(hole.origin, hole.before.sequence + 1, hole.through)
      where !filler.isComplete {
        let count = filler.batches.count
        if let reason = addBatches(sealed, into: &filler) { why = "\(source): \(reason)" }
        if filler.batches.count > count { sources.append(source) }
      }
      let (name, from) = ("log of \(file.name(hole.origin))", sources.joined(separator: ", "))
      if filler.isComplete, filler.filledPart(sha) == nil {
        done.append(
          "\(name), \(hole.before.sequence + 1)–\(hole.through): not repaired: the rest of this log does not follow "
            + "the batches from \(from): two versions of one log")
        continue
      }
      if !filler.batches.isEmpty, let part = filler.filledPart(sha) {
        guard try store.log.repair(part, filler.batches) else {
          throw Inconclusive("\(name) has changed since it was checked; try again")
        }
        done.append(
          "\(name), \(hole.before.sequence + 1)–\(part.through): \(filler.batches.count.counted("batch")) from "
            + "\(from) put in; the old rows are in void_log")
      }
      if !filler.isComplete {
        done.append("\(name), \(filler.head.sequence + 1)–\(hole.through): not repaired: \(why)")
      }
    }
  }

  /// Finds holes with the scrubber, as a running node does.
  private func holes(_ report: VerificationReport) throws -> [LogHole] {
    let damaged = report.damages.filter { $0.kind == .snapshot }.map(\.number)
    let snapshot = store.reader.snapshots.last { !damaged.contains($0.number) }
    let bases = try snapshot.map { try store.reader.bases(of: $0) } ?? []
    try store.reader.cover(bases)
    let starts = file.chainStarts()
    var scrubber = LogScrubber(checksAll: true)
    var holes: [LogHole] = []
    while scrubber.passes == 0, !store.reader.heads.isEmpty {
      holes += try store.reader.scrub(
        &scrubber,
        start: { origin in
          store.reader.base(of: origin)?.head
            ?? Head(sequence: 0, hash: origin.int < starts.count ? starts[origin.int] : .zero)
        }, isSigned: { file.isSigned($1, by: $0) }, bytesMax: Self.scrubBytes)
    }
    return holes.filter { $0.origin.int < file.origins.count }.map { hole in
      var hole = hole
      // The stored end of a log may be damaged too. Only a snapshot's is verified.
      let base = hole.origin.int < bases.count ? bases[hole.origin.int].head : nil
      if base?.sequence != hole.through { hole.end = nil }
      return hole
    }
  }

  private static let scrubBytes = 1 << 20

  /// Adds the batches that continue the filler and that their author has signed.
  /// - Returns: why the hole is still not filled; nil if it is.
  private func addBatches(_ sealed: [SealedBatch], into filler: inout HoleFiller) -> String? {
    for one in sealed where !filler.isComplete {
      guard let header = try? BatchHeader(canonicalBytes: one.bytes) else { return "its batch cannot be read" }
      if header.lastSequence <= filler.head.sequence { continue }
      guard filler.needs(header), let batch = filler.next(one, sha) else {
        return "its batch does not follow \(filler.head.sequence)"
      }
      guard file.isSigned(LogRow(batch), by: batch.origin) else {
        return "\(file.name(batch.origin)) has not signed its batch \(batch.firstSequence)–\(batch.lastSequence)"
      }
      filler.batches.append(batch)
    }
    return filler.isComplete ? nil : "it has this only up to \(filler.head.sequence)"
  }

  // MARK: Derived data

  /// Drops damaged snapshots, and rewrites derived tables and checkpoints that are wrong.
  package mutating func repairDerivedData(_ options: Verification.Options) throws(Inconclusive) {
    let now = try NodeFile(directory, genesis: genesis)
    let report = try Verification.run(now, options)
    do {
      for damage in report.damages where damage.kind == .snapshot {
        guard let info = store.reader.snapshots.first(where: { $0.number == damage.number }) else { continue }
        guard store.reader.logBase.isEmpty || store.reader.snapshots.count > 1 else {
          done.append(
            "\(info.name): not repaired: it is the only one; the node will fetch one from its peers")
          continue
        }
        try store.log.drop(info)
        done.append("\(info.name): dropped")
      }
      let isLogSound = !report.damages.contains { Self.isOfLog($0.kind) }
      if isLogSound, report.entriesLost > 0 {
        // Only the derived tables and checkpoints show a starting node that the end of a log is lost, so that it
        // rejoins as a new origin. Restoring the part that peers have would hide the loss, and the node may have
        // acknowledged more.
        done.append(
          "derived tables and checkpoints: left as they are: they have \(report.entriesLost.counted("entry")) more "
            + "than the log; start the node, and its peers will send the missing entries")
        return now.store.close()
      }
      if report.count(.derivedRow) + report.count(.derivedCounts) > 0 {
        if isLogSound, let derived = now.store.derived {
          let rows = try store.history.replaceHistory(with: derived)
          done.append("derived tables: rewritten, \(rows.counted("row"))")
        } else {
          done.append("derived tables: not repaired: repair the log first")
        }
      }
      try repairCheckpoints(report, now, isLogSound: isLogSound)
    } catch {
      throw Inconclusive(error)
    }
    now.store.close()
  }

  private static func isOfLog(_ kind: Damage.Kind) -> Bool {
    switch kind {
    case .pages, .batchMissing, .batchOverlaps, .batchBytes, .batchHash, .batchColumn, .batchOrder, .signature,
      .beyondEnd,
      .logBase, .decidedBase, .snapshotBase:
      true
    case .journal, .decision, .checkpointRow, .checkpoint, .checkpointMissing, .checkpointExtra, .checkpointRecord,
      .snapshot,
      .derivedRow, .derivedCounts, .forgottenTransfers, .ledger, .accountKeys:
      false
    }
  }

  private mutating func repairCheckpoints(
    _ report: VerificationReport, _ file: NodeFile, isLogSound: Bool
  ) throws {
    let kinds: [Damage.Kind] = [.checkpointRow, .checkpoint, .checkpointMissing, .checkpointExtra, .checkpointRecord]
    guard kinds.contains(where: { report.count($0) > 0 }) else { return }
    guard isLogSound else { return done.append("checkpoints: not repaired: repair the log first") }
    guard report.isAttested else {
      return done.append(
        "checkpoints: not repaired: a majority reports hashes that this log does not lead to; an author may have "
          + "signed two versions of its log: keep this file, and compare it with another node using `rialto diff`")
    }
    guard let checkpoints = report.derivedCheckpoints, checkpoints.newest != nil else { return }
    try store.log.rewrite(checkpoints)
    done.append("checkpoints: rewritten, \(checkpoints.kept.count.counted("row"))")
  }

  /// Releases the directory.
  package func close() {
    store.close()
    file.store.close()
  }
}
