import EventLog
import OrderBook
import Primitives
import Replica
import Storage

/// Compares the results of replaying the log with the data that the node's file stores.
struct VerificationObserver: HistoryObserver {
  private static let runItemsMax = 20_000

  private let file: NodeFile
  private let derived: ScratchHistory
  private let lane: SideLane
  /// Up to where the derived tables of the file go.
  private let position: OrderKey
  var report: VerificationReport
  var progress: (VerificationProgress) -> Void = { _ in }
  var total: UInt64 = 0
  private var done: UInt64 = 0
  private var run = AppliedRun()
  /// Rows of the table, by rising number, and which of them comes next.
  private let rows: [CheckpointRow]
  private var next = 0
  private let numbers: [UInt64]
  private(set) var reached: [Snapshot] = []
  /// The last checkpoint that is what the table says, and the first that is not.
  private var agreed: Checkpoint?
  private var firstDifferent: (derived: Checkpoint, found: Checkpoint)?
  private var laterDifferent: UInt64 = 0
  /// Attestations of checkpoints that are no longer kept: what they should say is not known.
  private var uncheckedAttestations: UInt64 = 0
  /// Attestations of checkpoints that are not closed yet.
  private var early: [(attestation: CheckpointAttestation, entry: Dot)] = []
  /// The first attestations that differ from the derived checkpoints, and how far each member agrees.
  private var attested: [(number: UInt64, origin: OriginIndex, hash: Hash256)] = []
  private var agreement: [OriginIndex: UInt64] = [:]
  private var list = CheckpointList()
  private var fillDifferences: [String] = []
  private var attestationDifferences = 0

  init(file: NodeFile, derived: ScratchHistory, lane: SideLane, position: OrderKey, report: VerificationReport) {
    self.file = file
    self.derived = derived
    self.lane = lane
    self.position = position
    self.report = report
    rows = (try? file.store.checkpoints()) ?? []
    numbers = file.store.snapshots.map(\.number)
  }

  /// A snapshot stands for what came before.
  mutating func begin(_ state: borrowing SnapshotContents) {
    done = state.info.entries
    list = state.checkpoints
    for checkpoint in list.kept { compare(checkpoint) }
    // Thinned out since it was written: what it does not know it may have dropped.
    while next < rows.count, rows[next].number <= state.info.number { next += 1 }
  }

  // MARK: Entries

  mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) throws {
    done += 1
    if done & 0x3fff == 0 { progress(VerificationProgress(phase: .replay, done: done, total: total)) }
    guard OrderKey(stamp: entry.stamp, origin: dot.origin) <= position else { return }
    // The history tables hold only final entries. Their last entry can be final by its sort key before all entries with
    // its timestamp are.
    if !isFinal, case .checkpoint(let attestation) = entry.payload { judge(attestation, in: dot) }
    run.append(dot: dot, entry: entry, events: events)
    if run.items.count == Self.runItemsMax { try flush() }
  }

  /// The rows are written once the lane has finished.
  mutating func flush() throws {
    if run.isEmpty { return }
    try lane.start { [derived, run] in try derived.write(run) }
    run = AppliedRun()
  }

  // MARK: Checkpoints

  func wantsState(of number: UInt64) -> Bool { numbers.contains(number) }

  mutating func reached(_ snapshot: Snapshot) { reached.append(snapshot) }

  mutating func closed(_ checkpoint: Checkpoint, isAttested: Bool) {
    list.append(checkpoint)
    compare(checkpoint)
    let due = early.filter { $0.attestation.number <= checkpoint.number }
    early.removeAll { $0.attestation.number <= checkpoint.number }
    for (attestation, entry) in due { judge(attestation, in: entry) }
  }

  private mutating func compare(_ checkpoint: Checkpoint) {
    skipExtra { $0 < checkpoint.number }
    guard next < rows.count, rows[next].number == checkpoint.number else { return }
    let row = rows[next]
    next += 1
    guard let found = row.checkpoint, row.isSound else { return }
    if found == checkpoint {
      if firstDifferent == nil { agreed = checkpoint }
    } else if firstDifferent == nil {
      firstDifferent = (checkpoint, found)
    } else {
      laterDifferent += 1
    }
  }

  /// Goes past rows that follow from nothing in the log.
  private mutating func skipExtra(while isPast: (UInt64) -> Bool) {
    while next < rows.count, isPast(rows[next].number) {
      let number = rows[next].number
      next += 1
      report.add(
        Damage(
          kind: .checkpointExtra, number: number,
          text: "\(Checkpoint.name(number)) is in the table, but the log has no entry in its second"))
    }
  }

  mutating func attested(_ attestation: CheckpointAttestation, in entry: Dot) {
    report.counts.attestations += 1
    judge(attestation, in: entry)
  }

  private mutating func judge(_ attestation: CheckpointAttestation, in entry: Dot) {
    switch list.find(attestation.number) {
    case .dropped: uncheckedAttestations += 1
    case .kept(let mine) where mine.attestation == attestation:
      agreement[entry.origin] = max(agreement[entry.origin, default: 0], attestation.number)
    case .notYet: early.append((attestation, entry))
    case .kept, .never:
      if attested.count < 4_096 { attested.append((attestation.number, entry.origin, attestation.checkpointHash)) }
    }
  }

  mutating func differs(_ difference: HistoryDifference) {
    switch difference {
    case .fill(let entry, let fill):
      guard fillDifferences.count < 3 else { return }
      var text = EntryText(names: [])
      for defined in (try? file.store.instruments()) ?? [] { text.learn(defined.dot, defined.entry) }
      let order = try? file.store.order(fill.maker) ?? file.store.order(fill.taker)
      let words = text.describe(.fill(fill), instrument: order?.order.instrument)
      fillDifferences.append("entry \(entry) publishes a fill that did not happen: \(words)")
    case .attestation: attestationDifferences += 1
    }
  }

  // MARK: At the end

  /// Reports checkpoints that are missing from the table, or differ.
  mutating func compareTable(through stamp: Stamp, _ kept: CheckpointList) {
    skipExtra { Checkpoint.lastStamp($0) <= stamp }
    // The table may be older than what was closed last.
    if let newest = rows.last?.number, Checkpoint.lastStamp(newest) <= stamp, kept.newest?.number == newest {
      for checkpoint in kept.kept where !rows.contains(where: { $0.number == checkpoint.number }) {
        report.add(
          Damage(
            kind: .checkpointMissing, number: checkpoint.number,
            text: "\(Checkpoint.name(checkpoint.number)) is not in the table"))
      }
    }
    if let (derived, found) = firstDifferent { describe(derived, found) }
    report.derivedCheckpoints = kept
    if uncheckedAttestations > 0 {
      report.notes.append(
        "not checked: \(uncheckedAttestations.counted("report")) of checkpoints that are no longer kept")
    }
    compareAttested()
    guard firstDifferent == nil else { return }
    if attestationDifferences > 0 {
      let who = Set(attested.map { file.name($0.origin) }).sorted().joined(separator: ", ")
      let count = attestationDifferences.counted("checkpoint report")
      report.notes.append("\(count) in the log \(attestationDifferences.are) not what it leads to, from \(who)")
    }
    report.notes += fillDifferences
  }

  /// The members of the newest view that these origins belong to, each once. A node that left and rejoined has several
  /// origins.
  private func members(_ origins: [OriginIndex]) -> [OriginIndex] {
    let nodes = Set(origins.filter { $0.int < file.origins.count }.map { file.origins[$0.int].origin.node })
    return file.decision?.value.view.members.filter { nodes.contains(file.origins[$0.int].origin.node) } ?? []
  }

  private func names(_ origins: [OriginIndex]) -> String { origins.map { file.name($0) }.joined(separator: ", ") }

  /// A majority that attests something else knows better than one file.
  private mutating func compareAttested() {
    let majority = file.decision?.value.view.majority ?? .max
    var counted: [(number: UInt64, hash: Hash256, origins: [OriginIndex])] = []
    for one in attested {
      if let index = counted.firstIndex(where: { $0.number == one.number && $0.hash == one.hash }) {
        if !counted[index].origins.contains(one.origin) { counted[index].origins.append(one.origin) }
      } else if counted.count < 256 {
        counted.append((one.number, one.hash, [one.origin]))
      }
    }
    let first = counted.first { claim in
      // A member that has repaired its book attests again, and the newest attestation counts.
      let corrected = members(agreement.filter { $0.value >= claim.number }.map(\.key))
      return members(claim.origins).count { !corrected.contains($0) } >= majority
    }
    guard let first else { return }
    report.isAttested = false
    guard firstDifferent == nil else { return }
    report.add(
      Damage(
        kind: .checkpoint, number: first.number, expected: first.hash.description,
        text: "\(Checkpoint.name(first.number)): a majority (\(names(members(first.origins)))) reports "
          + "\(first.hash.prefix(12)), which is not what this log leads to"))
  }

  private mutating func describe(_ derived: Checkpoint, _ found: Checkpoint) {
    let parts: [(String, Hash256, Hash256)] = [
      ("log", found.logHash, derived.logHash), ("book", found.bookHash, derived.bookHash),
      ("fills", found.fillsHash, derived.fillsHash), ("chain before", found.previous, derived.previous),
    ]
    let different = parts.filter { $0.1 != $0.2 }
    let names = different.map(\.0).joined(separator: ", ")
    let after = agreed.map { "after the \(Checkpoint.name($0.number)), the last that agrees" } ?? "from the beginning"
    let isNext = found.previous == derived.previous
    let withTable = attested.filter { $0.number >= found.number }.map(\.origin)
    let withLog = agreement.filter { $0.value >= found.number }.keys.sorted()
    var text =
      "\(Checkpoint.name(found.number)): the table has \(found.hash.prefix(12)) and the log leads to "
      + "\(derived.hash.prefix(12)); different: \(names)\(isNext ? "" : "; the first difference lies \(after)")"
    if laterDifferent > 0 { text += "; \(laterDifferent) later ones differ too" }
    text += "; " + judgement(members(withTable), members(withLog))
    report.add(
      Damage(
        kind: .checkpoint, number: found.number, found: different.map { "\($0.0) \($0.1)" }.joined(separator: " "),
        expected: different.map { "\($0.0) \($0.2)" }.joined(separator: " "), text: text), counting: 1 + laterDifferent)
  }

  private func judgement(_ withTable: [OriginIndex], _ withLog: [OriginIndex]) -> String {
    let majority = file.decision?.value.view.majority ?? .max
    if withLog.count >= majority { return "a majority (\(names(withLog))) reports what the log leads to" }
    if withTable.count >= majority {
      return "a majority (\(names(withTable))) disagrees with this log: they share a fault, or another log became final"
    }
    let log = withLog.isEmpty ? "nobody" : names(withLog)
    let table = withTable.isEmpty ? "nobody" : names(withTable)
    return "\(log) reports what the log leads to, \(table) something else: no majority"
  }
}
