import EventLog
import Membership
import OrderBook
import Primitives
import Replica
import Storage
import StoredReplica

/// Verifies that all contents of a node's file are consistent with each other. It does not need a running node.
///
/// It first verifies each batch, by itself and as a link of its hash chain. It then replays the log, and compares the
/// result with the checkpoints, the snapshots and the history tables. The replay stops before any corruption in the
/// log.
///
/// It reports only the first checkpoint that differs, because each later one includes that hash. Batches of a writer
/// that the stored view does not list are no corruption: a node that is killed while catching up may hold them.
package struct Verification {
  package struct Options: Sendable {
    package var damagesMax = 20
    package var threads = 1
    package init() {}
  }

  private let file: NodeFile
  private let options: Options
  private let progress: (VerificationProgress) -> Void
  private var report: VerificationReport
  /// It checks the SQL indexes while the log is checked, and writes the derived rows while the log is replayed.
  private let lane: SideLane

  /// - Throws: `Inconclusive` if the check could not run, for example because pages of the file are damaged.
  package static func run(
    _ file: NodeFile, _ options: Options = Options(), _ progress: @escaping (VerificationProgress) -> Void = { _ in }
  ) throws(Inconclusive) -> VerificationReport {
    var verification = Verification(
      file: file, options: options, progress: progress, report: VerificationReport(damagesMax: options.damagesMax),
      lane: SideLane(hasThread: options.threads > 1))
    do {
      try verification.run()
      return verification.report
    } catch {
      throw Inconclusive(error)
    }
  }

  private mutating func run() throws {
    defer { try? lane.finish() }
    var areIndexesSound = false
    try lane.start { [directory = file.store.directory] in areIndexesSound = Store.hasSoundIndexes(in: directory) }
    checkJournal()
    checkDecision()
    var log = try LogCheck(file, threads: options.threads)
    try log.run(into: &report, progress)
    try checkRecords()
    try replay(soundThrough: log.soundThrough)
    try lane.finish()
    if !areIndexesSound { try checkIndexes() }
  }

  /// Names an index that differs from its table. A node answers lookups from the indexes, which no other check reads.
  private mutating func checkIndexes() throws {
    do {
      try file.store.checkIndexes()
    } catch {
      guard case .corrupt(let path, let message) = error else { throw error }
      report.add(Damage(kind: .pages, text: "SQLite finds \(path) inconsistent: \(message)"))
      report.damagedPages = error
    }
  }

  private mutating func checkJournal() {
    guard let fault = file.store.journalFault else { return }
    guard fault.needsSalvage else { return report.notes.append("\(fault)") }
    report.add(Damage(kind: .journal, text: "\(fault)"))
    report.damagedPages = fault
  }

  // MARK: Views

  private mutating func checkDecision() {
    guard let decision = file.decision else {
      report.notes.append("no view is known, and no member list was given: signatures cannot be checked")
      return
    }
    guard let genesis = file.genesis, decision.number > 0 else { return }
    if !decision.isValid(after: ViewValue(genesis: genesis), cluster: file.cluster, signatures: NodeFile.signatures) {
      report.add(
        Damage(
          kind: .decision, text: "view \(decision.number) was not signed by a majority of its voters"))
    }
  }

  // MARK: Checkpoints by themselves

  private mutating func checkRecords() throws {
    let rows = try file.store.checkpoints()
    report.counts.checkpoints += UInt64(rows.count)
    for row in rows where !row.isSound {
      report.add(
        Damage(
          kind: .checkpointRow, number: row.number, found: row.hash?.description ?? "no hash",
          expected: row.checkpoint?.hash.description,
          text: "\(Checkpoint.name(row.number)): the row's hash does not match its columns"))
    }
    guard let bytes = try file.store.record(RecordKey.checkpoint) else { return }
    guard let newest = try? bytes.withReader({ (reader) throws(CodecError) in try Checkpoint(from: &reader, SHA256()) })
    else {
      report.add(Damage(kind: .checkpointRecord, text: "the record of the newest checkpoint cannot be read"))
      return
    }
    if let last = rows.last, last.number == newest.number, last.hash != newest.hash {
      report.add(
        Damage(
          kind: .checkpointRecord, number: newest.number, found: newest.hash.description,
          expected: last.hash?.description,
          text: "the record of the \(Checkpoint.name(newest.number)) differs from the table"))
    }
  }

  // MARK: Replay

  private mutating func replay(soundThrough: Stamp?) throws {
    guard let derived = try file.store.scratchHistory() else { return }
    let position = file.store.historyPosition
    var final = try file.finalStamp()
    if let soundThrough, soundThrough < final {
      final = soundThrough
      report.notes.append(
        "the log is damaged: it was replayed only up to \(soundThrough), and later history was not checked"
      )
    }
    let start = try startingSnapshot()
    if start == nil, !file.store.logBase.isEmpty {
      report.add(
        Damage(
          kind: .logBase,
          text: "the log is compacted, and no snapshot covers the dropped entries: the node cannot restart from it"))
      return
    }
    var observer = VerificationObserver(file: file, derived: derived, lane: lane, position: position, report: report)
    observer.progress = progress
    observer.total = file.store.heads.values.reduce(0) { $0 + $1.sequence }
    var state: SnapshotContents?
    if let start {
      let read = try file.store.contents(of: start)
      try derived.begin(from: read.historySeed)
      observer.begin(read)
      state = consume read
      report.notes.append(
        "entries older than the \(start.info.name) are no longer in the log: derived tables were compared "
          + "from there on"
      )
    }
    observer.report.notes = report.notes
    let until = OrderKey(stamp: final, origin: OriginIndex(.max))
    var replay = HistoryReplay(
      cluster: file.cluster, finalThrough: final, until: max(until, soundThrough == nil ? position : .zero),
      from: consume state)
    _ = try replay.read(file, &observer)
    try observer.flush()
    try lane.finish()
    observer.compareTable(through: final, replay.checkpoints)
    report = observer.report
    report.counts.replayed = replay.entries - (start?.info.entries ?? 0)
    report.counts.fills = replay.fills
    try checkLedger(&replay, derived)
    checkSnapshots(reached: observer.reached, through: final, start: start?.info)
    // An intact log derives all of the history tables, so a row with a timestamp past their position is an error too.
    let through = soundThrough == nil ? Stamp(UInt64(Int64.max)) : min(final, position.stamp)
    let forgotten = try damageOfForgottenTransfers(&replay)
    try compareTables(derived, isWhole: soundThrough == nil, through: through, hasWrongTransfers: forgotten != nil)
    if let forgotten { report.add(forgotten) }
  }

  /// The oldest intact snapshot that covers the compacted part of the log; nil if nothing is compacted. Reports
  /// snapshots that cannot be decoded.
  private mutating func startingSnapshot() throws -> Snapshot? {
    var start: Snapshot?
    for info in file.store.snapshots {
      report.counts.snapshots += 1
      let snapshot = try file.store.snapshot(info)
      let isWhole = snapshot.isIntact
      guard isWhole else { continue }  // Where it differs is known when it is derived again.
      do throws(CodecError) {
        let state = try file.store.contents(of: snapshot)
        guard state.bases == snapshot.bases else { throw .invalid(field: "bases") }
      } catch {
        report.add(
          Damage(kind: .snapshot, number: info.number, text: "\(info.name) cannot be used: \(error)"))
        continue
      }
      if !file.store.logBase.isEmpty, start == nil, file.store.isCovered(by: snapshot) { start = snapshot }
    }
    return start
  }

  private mutating func checkSnapshots(reached: [Snapshot], through: Stamp, start: SnapshotInfo?) {
    for info in file.store.snapshots where info != start {
      guard let stored = try? file.store.snapshot(info) else { continue }
      let isWhole = SHA256().hash(stored.bytes) == info.hash
      guard let derived = reached.first(where: { $0.info.number == info.number }) else {
        if !isWhole {
          report.add(
            Damage(
              kind: .snapshot, number: info.number, found: SHA256().hash(stored.bytes).description,
              expected: info.hash.description, text: "\(info.name): its bytes do not match its hash"))
        } else if info.lastStamp <= through, info.number > start?.number ?? 0 {
          report.add(
            Damage(
              kind: .snapshot, number: info.number, text: "\(info.name) belongs to no checkpoint of this log"
            ))
        }
        continue
      }
      if isWhole, derived.info == info { continue }
      report.add(SnapshotComparison.damage(stored, derived, isWhole: isWhole))
    }
  }

  // MARK: Money

  /// Checks conservation. If the history tables end where the replay does, it also compares the book's balances with
  /// theirs, which separate code has computed from transfers, fills and open orders.
  private mutating func checkLedger(_ replay: inout HistoryReplay, _ derived: ScratchHistory) throws {
    report.assets = replay.withBook { $0.auditFunds() }
    for damage in LedgerCheck.damages(in: report.assets) { report.add(damage) }
    guard replay.entries == derived.counts.entries,
      let difference = LedgerCheck.firstDifference(replay.withBook { $0.allBalances }, try derived.balances())
    else { return }
    report.add(Damage(kind: .ledger, text: "by its transfers, fills and orders, " + LedgerCheck.describe(difference)))
  }

  /// The replay cannot derive the rows from before its snapshot. A history that lacks rows is not checked.
  private func damageOfForgottenTransfers(_ replay: inout HistoryReplay) throws -> Damage? {
    let (store, forgotten) = (file.store, replay.withBook { $0.rememberedTransfers.lowerBound })
    guard forgotten > 0, try store.transferGaps().isEmpty, try store.newestTransferNumber() >= forgotten else {
      return nil
    }
    let isSame = replay.withBook { book in
      try? book.matchesForgottenTransfers { try store.transfers(from: UInt64($0 + 1), count: $1).map(\.record) }
    }
    guard isSame != true else { return nil }
    return Damage(
      kind: .forgottenTransfers, table: "transfers",
      text:
        "the history's first \(forgotten.counted("transfer")) do not give the book's hash; balances are not affected")
  }

  // MARK: Tables

  private mutating func compareTables(
    _ derived: ScratchHistory, isWhole: Bool, through: Stamp, hasWrongTransfers: Bool
  ) throws {
    progress(VerificationProgress(phase: .tables, done: 0, total: 1))
    let (differences, count, rows) = try file.store.compareTables(
      through: through, max: options.damagesMax, hasWrongTransfers: hasWrongTransfers)
    report.counts.rows = rows
    if let lack = try file.store.lackOfTransfers() { report.notes.append(lack) }
    for difference in differences { report.add(Damage(difference)) }
    report.count(.derivedRow, UInt64(count - differences.count))
    progress(VerificationProgress(phase: .tables, done: 1, total: 1))
    guard isWhole, derived.counts != file.store.counts() else { return }
    let (mine, theirs) = (file.store.counts(), derived.counts)
    if mine.entries > theirs.entries { report.entriesLost = mine.entries - theirs.entries }
    report.add(
      Damage(
        kind: .derivedCounts, table: "audit_state", found: "\(mine.entries), \(mine.orders), \(mine.fills)",
        expected: "\(theirs.entries), \(theirs.orders), \(theirs.fills)",
        text:
          "derived tables: they count \(mine.entries.counted("entry")), \(mine.orders.counted("order")) and "
          + "\(mine.fills.counted("fill")), the log has \(theirs.entries.grouped), \(theirs.orders.grouped) and "
          + theirs.fills.grouped))
  }
}

extension Damage {
  init(_ difference: TableDifference) {
    let columns = difference.columns
    let what =
      switch difference.kind {
      case .missing: "is missing"
      case .extra: "does not follow from the log"
      case .differs:
        columns.map { "\($0.name) is \($0.found), derived \($0.derived)" }.joined(separator: "; ")
      }
    let name = difference.dot.map { "\($0)" } ?? difference.number.map { "\($0)" } ?? difference.name ?? ""
    self.init(
      kind: .derivedRow, order: difference.table == "orders" ? difference.dot : nil, fill: difference.number,
      table: difference.table,
      found: difference.kind == .differs ? columns.map { "\($0.name)=\($0.found)" }.joined(separator: " ") : nil,
      expected: difference.kind == .extra ? nil : columns.map { "\($0.name)=\($0.derived)" }.joined(separator: " "),
      text: "\(difference.table) \(name): \(what)")
  }
}
