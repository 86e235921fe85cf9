import ArgumentParser
import CommandSupport
import Formats
import Inspect
import RialtoClient

package struct HashCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "hash",
    abstract: "Compare the hashes of log, book and fills across nodes.",
    discussion: """
      A checkpoint is a hash over the final history up to a whole second. The hashes shown come from the newest \
      checkpoint that all queried nodes have closed, so they are comparable under load. `chain` covers this checkpoint \
      and all earlier ones, `log` and `fills` cover only the checkpoint's second, and `book` is the book at the end of \
      that second. ✗ marks a node that differs from the majority, and - a node that lacks the checkpoint. Before the \
      first checkpoint, the current books are compared. `rialto diff` locates a difference.

      Examples:
        rialto hash --cluster --to 127.0.0.1:7001
        rialto hash --to 127.0.0.1:7001,127.0.0.1:7002 --json

      Exit codes: 0 all nodes answered and agree; 1 otherwise; 2 error (no node answered, or the nodes belong to two \
      clusters).
      """)

  @Flag(help: "Query every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  private struct Row {
    var source: NodeSource
    var overview: Overview
    var status: NodeStatus
    var lagMilliseconds: UInt64 { UInt64(max(0, status.lagMilliseconds)) }
    var checkpoint: CheckpointHashes?
    var newest: UInt64 = 0
    var hasFault = false
    /// A new cluster has closed no checkpoint, so the current books are compared instead.
    var agreesNow = false
    var isGood: Bool { (checkpoint != nil || agreesNow) && !hasFault }
    var mark: String { isGood ? "✓" : hasFault ? "✗" : "-" }
  }

  package func run() async throws {
    let answers = try await nodes.ask(isWhole: cluster, ask)
    try answers.reportFailures()
    let (unreachable, missing) = (answers.unreachable, cluster ? answers.missing : [])
    var rows = answers.rows
    let agreement = try await nodes.judge(answers, rows.map(\.source.client), isWhole: cluster)
    // The table shows a checkpoint that even the nodes which are behind have closed.
    let common = agreement.nodes.prefix(rows.count).map { $0.reading.newestCheckpoint ?? 0 }.min() ?? 0
    for (index, node) in agreement.nodes.prefix(rows.count).enumerated() {
      rows[index].checkpoint = node.reading[common]
      rows[index].newest = node.reading.newestCheckpoint ?? 0
      rows[index].hasFault = node.hasFault
      rows[index].agreesNow = node.verdict == .agrees && node.reading.checkpoints?.isEmpty == true
    }
    rows = rows.sorted(byName: \.overview.name)
    let isGood = unreachable.isEmpty && missing.isEmpty && rows.allSatisfy(\.isGood)
    let judgement = agreement.sentence(isAllWell: missing.isEmpty)
    let line = JSONLine([
      "checkpoint": common, "nodes": rows.map(Self.json), "unreachable": unreachable,
      "agreement": rows.allSatisfy(\.isGood) && !agreement.hasFault, "missing_nodes": missing.map(\.json),
      "compared": agreement.compared,
      "judgement": judgement,
    ])
    let remarks = (cluster ? answers.missingLines : []) + (common == 0 ? ["no common checkpoint yet"] : [])
    let mark = agreement.hasFault ? "✗ " : isGood ? "✓ " : ""
    Output.result(asJSON: json, line, Self.table(rows).lines + remarks + [mark + judgement])
    if !isGood { throw ExitCode.notGood }
  }

  private func ask(_ client: RialtoClient, _ address: Address) async throws -> (Row, NodeStatus) {
    let source = NodeSource(client: client, address: address)
    guard case .overview(let overview) = try await source.ask(.overview) else {
      throw CommandError("\(address) does not answer queries about its history", advice: "ask another node")
    }
    let status = try await client.briefStatus()
    return (Row(source: source, overview: overview, status: status), status)
  }

  /// At most 100 columns with names of up to nine characters: so hashes are short, and times without a fraction.
  private static func table(_ rows: [Row]) -> TextTable {
    var table = TextTable([
      ("node", .left), ("view", .right), ("final", .left), ("checkpoint", .right), ("chain", .left), ("log", .left),
      ("book", .left), ("fills", .left), ("lag ms", .right), ("", .left),
    ])
    for row in rows {
      let short = { (hash: Hash256?) in hash.map { String($0.description.prefix(8)) } ?? "-" }
      let checkpoint = row.checkpoint
      table.add([
        row.overview.name, "\(row.overview.view)", EntryText.time(row.overview.finalStamp).prefix(19) + "Z",
        checkpoint.map { "\($0.number)" } ?? "-", short(checkpoint?.hash), short(checkpoint?.logHash),
        short(checkpoint?.bookHash), short(checkpoint?.fillsHash), row.lagMilliseconds.grouped, row.mark,
      ])
    }
    return table
  }

  private static func json(_ row: Row) -> JSONLine {
    let (overview, checkpoint) = (row.overview, row.checkpoint)
    return JSONLine([
      "name": overview.name, "address": row.source.address.description, "view": overview.view,
      "final_stamp": overview.finalStamp.description, "final_entries": overview.finalEntries,
      "newest_checkpoint": row.newest, "checkpoint_hash": checkpoint?.hash.description,
      "log_hash": checkpoint?.logHash.description, "book_hash": checkpoint?.bookHash.description,
      "fills_hash": checkpoint?.fillsHash.description, "lag_ms": row.lagMilliseconds, "agrees": row.isGood,
    ])
  }
}
