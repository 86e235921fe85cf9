import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient
import Synchronization

/// A client that keeps querying a cluster as an operator and a customer would, with the real commands and over HTTP.
struct CrowdClient: Sendable {
  /// A named query. Its closure takes the name of a node, and returns the query's duration in microseconds.
  private typealias NamedQuery = (name: String, ask: @Sendable (String) async throws -> UInt64)

  private static let commandSecondsMax = 600

  let cluster: BenchCluster
  let program: String
  let trades: FirstTrades

  /// Sends each query at least once. Queries that are in flight at the end may finish.
  func keepAsking(seconds: Int) async throws -> [QueryTimes] {
    let (end, tenth) = (ContinuousClock.now + .seconds(seconds), Duration.seconds(seconds) / 10)
    async let long = ask(longQueries, pause: tenth, until: end)
    return try await ask(shortQueries, pause: min(tenth, .milliseconds(250)), until: end) + long
  }

  private func ask(
    _ queries: [NamedQuery], pause: Duration, until end: ContinuousClock.Instant
  ) async throws -> [QueryTimes] {
    var times = queries.map { QueryTimes($0.name) }
    for turn in 0... {
      let (round, index) = turn.quotientAndRemainder(dividingBy: queries.count)
      guard round == 0 || ContinuousClock.now + pause < end else { break }
      try await Task.sleep(for: pause)
      let node = cluster.names[(round + index) % cluster.names.count]
      try await times[index].record { try await queries[index].ask(node) }
    }
    return times
  }

  private var shortQueries: [NamedQuery] {
    let show = "order show --client-id \(FirstTrades.clientIDs[1]) --account \(trades.early)"
    let commands = [
      command("status", "status --cluster"), command("hash", "hash --cluster"), command("funds audit", "funds audit"),
      command("order show", show),
    ]
    return commands
      + trades.earlyQueries.map { query -> NamedQuery in
        (query.name, { try await query.ask(cluster.gateway($0)) })
      }
  }

  private var longQueries: [NamedQuery] {
    let cursor = Mutex("0")
    let rows = cluster.nodes.directory.path + "/fills.jsonl"
    let export: @Sendable (String) async throws -> UInt64 = { node in
      let microseconds = try await run("export fills --after \(cursor.withLock { $0 })", at: node, into: rows)
      if let last = try RunningCommand.lastLines(of: rows).last.flatMap({ JSONTree($0)?["cursor"].text }) {
        cursor.withLock { $0 = last }
      }
      guard cursor.withLock({ $0 }) != "0" else { throw BenchFailure("it wrote no fill") }
      return microseconds
    }
    return [("export", export), command("backup", "backup -", into: "/dev/null")]
  }

  private func command(_ name: String, _ words: String, into path: String? = nil) -> NamedQuery {
    (name, { try await run(words, at: $0, into: path) })
  }

  /// - Parameter path: gets the command's output; nil keeps that with its messages.
  /// - Throws: `BenchFailure` with its last messages, unless it exits with 0.
  private func run(_ words: String, at node: String, into path: String?) async throws -> UInt64 {
    let arguments = words.split(separator: " ").map(String.init) + ["--to", "\(try cluster.address(node))"]
    let messagesPath = "\(cluster.nodes.directory.path)/\(arguments[0]).txt"
    let start = Timing.microseconds()
    let command = try RunningCommand(program, arguments, outputPath: path, messagesPath: messagesPath)
    do {
      try await command.finish(seconds: Self.commandSecondsMax)
    } catch let failure as BenchFailure {
      throw BenchFailure("at \(node), \(failure)")
    }
    return Timing.microseconds() - start
  }
}
