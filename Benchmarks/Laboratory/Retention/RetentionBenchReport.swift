import Experiments
import Primitives
import Workloads

/// The result of `bench retention`.
struct RetentionBenchReport: BenchReport, Sendable {
  struct Point: Sendable {
    let transfers: Int
    /// Since the previous point, like the next.
    var perSecond = 0
    var memoryBytesMax: UInt64 = 0
    var remembered = 0
    var snapshotBytes: UInt64 = 0
    var replayedEntries: UInt64 = 0
    var restartMicroseconds: UInt64 = 0

    var text: String {
      "\(transfers.counted("transfer")) at \(perSecond.grouped) per second: \(remembered.grouped) remembered, "
        + "\(DisplayUnit.bytesAsMiB.format(Double(memoryBytesMax))) MiB of memory, a snapshot of "
        + "\(snapshotBytes.counted("byte")), restart in \((restartMicroseconds / 1_000).grouped) ms with "
        + "\(replayedEntries.counted("entry")) to replay"
    }
  }

  /// The history at one node.
  struct Copy: Sendable {
    let name: String
    /// How long the node took to get it; nil for the first node.
    let microseconds: UInt64?
    let history: TransferHistory

    var text: String {
      name + (microseconds.map { " in \(($0 / 1_000).grouped) ms" } ?? "")
        + ": \(history.rows.counted("row")), hash \(history.exportHash.prefix(12)); "
        + "\(history.movements.counted("movement")), hash \(history.statementsHash.prefix(12))"
    }
  }

  let transfers: Int
  let accounts: Int
  let retentionSeconds: Int
  /// How many movements the load has caused in the accounts whose statements are compared.
  var movements = 0
  var points: [Point] = []
  /// The first node's comes first.
  var copies: [Copy] = []

  var workload: Workload { Workload("deposits and payments", accounts: accounts) }

  var failures: [String] {
    copies.flatMap { copy in
      let (own, first) = (copy.history, copies[0].history)
      return [
        (own.rows == transfers, "the export has \(own.rows.grouped) of \(transfers.counted("transfer"))"),
        (own.exportHash == first.exportHash, "the export differs from the first node's"),
        (own.movements == movements, "the statements have \(own.movements) of \(movements.counted("movement"))"),
        (own.statementsHash == first.statementsHash, "the statements differ from the first node's"),
      ].filter { !$0.0 }.map { "\(copy.name): \($0.1)" }
    }
  }

  var goals: [Goal.Verdict] {
    func growth(_ figure: (Point) -> UInt64) -> UInt64? {
      guard let first = points.first.map(figure), let last = points.last.map(figure), first > 0 else { return nil }
      return (last - min(last, first)) * 100 / first
    }
    return Goal.levelling.judge(growth(\.memoryBytesMax), "memory")
      + Goal.levelling.judge(growth(\.snapshotBytes), "snapshot")
  }

  static func describe(_ fields: inout Fields<Self>) {
    fields.list("points", "The first node", of: \.points) { fields in
      fields.table.isTransposed = true
      fields.add("transfers", "transfers so far") { $0.transfers }
      fields.add("transfers_per_second", "transfers per second") { $0.perSecond }
      fields.add("remembered", "remembered transfers") { $0.remembered }
      fields.add("memory_bytes", "memory", .bytesAsMiB, help: "peak resident anonymous memory since the last start") {
        $0.memoryBytesMax
      }
      fields.add("snapshot_bytes", "newest snapshot", .bytesAsMiB) { $0.snapshotBytes }
      fields.add("replayed_entries", "entries after the snapshot") { $0.replayedEntries }
      fields.add("restart_us", "restart", .usAsMs, help: "from the start of the process until it takes orders") {
        $0.restartMicroseconds
      }
    }
    fields.list("copies", "The history of transfers", of: \.copies) { fields in
      fields.add("node", "node", .text) { $0.name }
      fields.add("took_us", "took", .usAsMs, help: "until the node had all rows; null for the first") {
        $0.microseconds
      }
      fields.add("rows", "exported rows") { $0.history.rows }
      fields.add("export_hash", "export hash", .hash) { $0.history.exportHash }
      fields.add("movements", "movements") { $0.history.movements }
      fields.add("statements_hash", "statements hash", .hash) { $0.history.statementsHash }
    }
    fields.add("accounts", "accounts") { $0.accounts }
    fields.add("retention_seconds", "retention in seconds") { $0.retentionSeconds }
    fields.addVerdict()
  }
}
