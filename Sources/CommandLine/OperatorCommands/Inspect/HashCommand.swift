import ArgumentParser
import CommandSupport
import Formats
import Reports
import RialtoClient

package struct HashCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "hash",
    abstract: "Compare the hashes of log, book and fills across nodes.",
    discussion: """
      A checkpoint is a hash over the final history up to a whole second. The hashes shown come from the newest \
      checkpoint that all queried nodes have closed, so they are comparable under load. `chain` covers this checkpoint \
      and all earlier ones, `log` and `fills` cover only the checkpoint's second, and `book` is the book at the end of \
      that second. ✗ marks a node that differs from the majority, and - a node that was not compared. Before the \
      first checkpoint, the current books are compared. The output ends with the verdict of `rialto status`.

      Examples:
        rialto hash --cluster --to 127.0.0.1:7001
        rialto hash --to 127.0.0.1:7001,127.0.0.1:7002 --json

      Exit codes: 0 the verdict is good or repaired; 1 any other verdict; 2 error (no node answered, or the nodes \
      belong to two clusters).
      """)

  @Flag(help: "Query every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  private struct Row {
    let address: Address
    let reading: NodeReading
    let checkpoint: CheckpointHashes?
    let verdict: Agreement.Verdict

    var status: NodeStatus { reading.status }
    var lagMilliseconds: UInt64 { UInt64(max(0, status.lagMilliseconds)) }
    var hasFault: Bool { verdict == .differs || !status.serves }
    /// A new cluster has closed no checkpoint, so the current books are compared instead.
    var agrees: Bool {
      !hasFault && verdict != .unknown && (checkpoint != nil || verdict == .agrees && reading.checkpoints == [])
    }
  }

  package func run() async throws {
    let report = try await nodes.gather(isWhole: cluster)
    // The table shows a checkpoint that even the nodes which are behind have closed.
    let common = report.answers.filter(\.reading.status.serves).map { $0.reading.newestCheckpoint ?? 0 }.min() ?? 0
    let rows = report.answers.map { node, address, reading in
      Row(address: address, reading: reading, checkpoint: reading[common], verdict: node.verdict)
    }
    let line = JSONLine([
      "checkpoint": common, "nodes": rows.map(Self.json), "unreachable": report.unreachableAddresses,
      "agreement": rows.allSatisfy(\.agrees), "missing_nodes": report.missing.map(\.json),
      "compared": report.agreement.compared, "judgement": report.verdict.summary, "verdict": report.verdict.json,
    ])
    let remarks = common == 0 ? ["no common checkpoint yet"] : []
    Output.result(asJSON: json, line, Self.table(rows).lines + remarks + report.verdict.lines)
    if !report.isGood { throw ExitCode.notGood }
  }

  /// At most 100 columns with names of up to nine characters: so hashes are short, and times without a fraction.
  private static func table(_ rows: [Row]) -> TextTable {
    var table = TextTable([
      ("node", .left), ("view", .right), ("final", .left), ("checkpoint", .right), ("chain", .left), ("log", .left),
      ("book", .left), ("fills", .left), ("lag ms", .right), ("", .left),
    ])
    for row in rows {
      let short = { (hash: Hash256?) in hash.map { String($0.description.prefix(8)) } ?? "-" }
      let (status, checkpoint) = (row.status, row.checkpoint)
      table.add([
        status.name, "\(status.view)", UTCTime.text(seconds: Stamp(status.finalStamp).second),
        checkpoint.map { ClusterVerdict.time($0.number * 1_000) } ?? "-", short(checkpoint?.hash),
        short(checkpoint?.logHash), short(checkpoint?.bookHash), short(checkpoint?.fillsHash),
        row.lagMilliseconds.grouped, row.agrees ? "✓" : row.hasFault ? "✗" : "-",
      ])
    }
    return table
  }

  private static func json(_ row: Row) -> JSONLine {
    let (status, checkpoint) = (row.status, row.checkpoint)
    let finalEntries: UInt64 = status.entries - min(status.tentative, status.entries)
    let newest: UInt64 = row.reading.newestCheckpoint ?? 0
    return JSONLine([
      "name": status.identity.name, "address": row.address.description, "view": status.cluster.view,
      "final_stamp": Stamp(status.finalStamp).description, "final_entries": finalEntries,
      "newest_checkpoint": newest, "checkpoint_hash": checkpoint?.hash.description,
      "log_hash": checkpoint?.logHash.description, "book_hash": checkpoint?.bookHash.description,
      "fills_hash": checkpoint?.fillsHash.description, "lag_ms": row.lagMilliseconds, "agrees": row.agrees,
    ])
  }
}
