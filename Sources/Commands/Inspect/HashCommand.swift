import ArgumentParser
import EventLog
import Inspect
import RialtoClient

struct HashCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "hash",
    abstract: "Compare the hashes of log, book and fills across nodes.",
    discussion: """
      The hashes come from the newest checkpoint that all asked nodes have closed, so they are comparable under load. \
      `chain` covers this checkpoint and all earlier ones, `log` and `fills` cover its one second, and `book` is the \
      book at its end. ✗ marks a node that differs from the majority, and - a node that lacks the checkpoint. \
      `rialto diff` finds the difference.

      Examples:
        rialto hash --cluster --to 127.0.0.1:7001
        rialto hash --to 127.0.0.1:7001,127.0.0.1:7002 --json

      Exit codes: 0 all nodes answered and agree; 1 otherwise; 2 error (no node answered, or they belong to two \
      clusters).
      """)

  @Flag(help: "Ask every node of the cluster.") var cluster = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions

  private struct Row {
    var source: NodeSource
    var overview: Overview
    var lagMilliseconds: UInt64
    var health: String
    /// It believes its book, as far as it knows.
    var serves: Bool { NodeStatus.serves(health) }
    var checkpoint: Checkpoint?
    var isGood = false
    var mark: String { isGood ? "✓" : checkpoint == nil && serves ? "-" : "✗" }
  }

  func run() async throws {
    let answers = try await nodes.ask(isWhole: cluster, ask)
    try answers.tellFailures()
    let (unreachable, missing) = (answers.unreachable, cluster ? answers.missing : [])
    var rows = answers.rows.sorted(byName: \.overview.name)
    let common = rows.map { $0.overview.checkpoint?.number ?? 0 }.min() ?? 0
    for place in rows.indices where common > 0 {
      guard case .checkpoint(let found) = try await rows[place].source.ask(.checkpoint(common)) else { continue }
      rows[place].checkpoint = found
    }
    let hashes = rows.compactMap { $0.checkpoint?.hash }
    // The most common hash; the first one wins a tie.
    let reference = hashes.max { one, other in hashes.count { $0 == one } < hashes.count { $0 == other } }
    for place in rows.indices {
      let hash = rows[place].checkpoint?.hash
      rows[place].isGood = hash != nil && hash == reference && rows[place].serves
    }
    let line = JSONLine([
      "checkpoint": common, "nodes": rows.map(Self.json), "unreachable": unreachable,
      "agreement": rows.allSatisfy(\.isGood), "missing_nodes": missing.map(\.json),
    ])
    let verdict = Self.verdict(rows, common, unreached: max(unreachable.count, missing.count))
    Output.result(asJSON: json, line, Self.table(rows).lines + (cluster ? answers.missingLines : []) + [verdict])
    if !unreachable.isEmpty || !missing.isEmpty || !rows.allSatisfy(\.isGood) { throw ExitCode.notGood }
  }

  private func ask(_ client: RialtoClient, _ address: Address) async throws -> (Row, NodeStatus) {
    let source = NodeSource(client: client, address: address)
    guard case .overview(let overview) = try await source.ask(.overview) else {
      throw CommandError("\(address) does not answer questions about its history", advice: "upgrade it")
    }
    let status = try await client.status()
    let lag = UInt64(max(0, status.lagMilliseconds))
    return (Row(source: source, overview: overview, lagMilliseconds: lag, health: status.health), status)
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

  private static func verdict(_ rows: [Row], _ common: UInt64, unreached: Int) -> String {
    let wrong = rows.filter { !$0.isGood && $0.checkpoint != nil }.map(\.overview.name)
    let lacking = rows.filter { $0.checkpoint == nil }.map(\.overview.name)
    let unsound = rows.filter { !$0.serves }
    if !unsound.isEmpty {
      let names = unsound.map { "\($0.overview.name) is \($0.health)" }
      return "✗ \(names.joined(separator: ", ")) and serves nothing: see rialto findings"
    }
    if common == 0 { return "no common checkpoint yet" }
    if !wrong.isEmpty {
      return "✗ \(wrong.joined(separator: ", ")) differs from the majority at checkpoint \(common): see rialto diff"
    }
    if !lacking.isEmpty {
      return "\(lacking.joined(separator: ", ")) does not have checkpoint \(common): see rialto diff"
    }
    if unreached > 0 { return "all that were reached agree at checkpoint \(common); \(unreached) not reached" }
    return "✓ all agree at checkpoint \(common)"
  }

  private static func json(_ row: Row) -> JSONLine {
    let (overview, checkpoint) = (row.overview, row.checkpoint)
    return JSONLine([
      "name": overview.name, "address": row.source.address.description, "view": overview.view,
      "final_stamp": overview.finalStamp.description, "final_entries": overview.finalEntries,
      "newest_checkpoint": overview.checkpoint?.number ?? 0, "checkpoint_hash": checkpoint?.hash.description,
      "log_hash": checkpoint?.logHash.description, "book_hash": checkpoint?.bookHash.description,
      "fills_hash": checkpoint?.fillsHash.description, "lag_ms": row.lagMilliseconds, "agrees": row.isGood,
    ])
  }
}
