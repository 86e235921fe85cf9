import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient

/// The exports of a soak. One export for each table follows the whole run, and the same rows are requested from each
/// node.
actor SoakExports {
  private static let pause = Duration.seconds(8)
  /// A node that takes longer is left out of a round.
  private static let roundSeconds = 8

  private let venue: SoakVenue
  private var followers: [String: RunningCommand] = [:]
  /// By table, the row after which the next round begins. It moves with the follower, so pruning cannot overtake it.
  private var starts: [String: (number: Int, cursor: String)] = [:]
  /// By table, the number of the newest row that a single node has given.
  private var newest: [String: Int] = [:]

  init(_ venue: SoakVenue) { self.venue = venue }

  private let tables = ["fills", "orders", "transfers", "admin"]
  private func path(of table: String) -> String { "\(venue.servers.directory)/\(table).csv" }

  func run() async throws {
    while !venue.isOver {
      try await follow()
      try await compare(isLast: false)
      try moveStarts()
      try await venue.rest(Self.pause)
    }
  }

  /// After the last entry: every node must export, and the followers must reach the end.
  func finish() async throws {
    try await follow()
    do { try await compare(isLast: true) } catch let failure as BenchFailure {
      venue.recorder.report(.export, failure.description)
    }
    for table in tables {
      guard let follower = followers[table] else { throw BenchFailure("`export \(table) --follow` does not start") }
      let (path, last) = (path(of: table), newest[table] ?? 0)
      let isWhole = try await poll(seconds: SoakVenue.patienceSeconds, everyMilliseconds: 100) { @Sendable in
        let number = try RunningCommand.lastLines(of: path).last.flatMap { Int($0.prefix { $0 != "," }) } ?? 0
        return !follower.isRunning ? false : number >= last ? true : nil
      }
      if isWhole != true { venue.recorder.report(.export, "following \(table) has stopped: \(follower.lastMessages)") }
      let lines = Self.lines(try String(contentsOfFile: path, encoding: .utf8))
      venue.recorder.record { $0.followed[table] = lines }
    }
    followers = [:]
  }

  /// Starts the followers that are missing. One that has written its header waits for nodes that are down.
  func follow() async throws {
    let servers = venue.servers
    for table in tables where followers[table] == nil {
      // The last node comes first, because a long run spares the first one.
      let arguments = ["export", table, "--format", "csv", "--follow"] + servers.options(for: servers.nodes.reversed())
      let follower = try RunningCommand(
        servers.program, arguments, outputPath: path(of: table), messagesPath: "\(servers.directory)/logs/\(table).log")
      let path = path(of: table)
      try await wait(for: "the header of \(path)", everyMilliseconds: 20) { @Sendable in
        try !follower.isRunning || !RunningCommand.lastLines(of: path).isEmpty
      }
      if follower.isRunning { followers[table] = follower }
    }
  }

  private func moveStarts() throws {
    for table in followers.keys {
      // The last line may not be whole yet.
      let cells = try RunningCommand.lastLines(of: path(of: table)).dropLast().last?.components(separatedBy: ",") ?? []
      if cells.count > 1, let number = Int(cells[0]) { starts[table] = (number, cells[1]) }
    }
  }

  private func compare(isLast: Bool) async throws {
    try await withThrowingDiscardingTaskGroup { [venue] group in
      for node in venue.servers.nodes {
        group.addTask {
          if isLast {
            try await venue.servers.insist(on: "the last export", at: [node]) { try await self.export(at: $0) }
          } else {
            do { try await self.export(at: node) } catch {
              venue.recorder.note(error, during: "export at \(node.name)")
            }
          }
        }
      }
    }
  }

  private func export(at node: SoakServer) async throws {
    for table in tables { try await export(table, starts[table] ?? (0, "0"), at: node) }
  }

  private func export(_ table: String, _ after: (number: Int, cursor: String), at node: SoakServer) async throws {
    let arguments = ["export", table, "--format", "csv", "--no-header", "--after", after.cursor]
    let lines = Self.lines(try await venue.servers.run(arguments, at: node, seconds: Self.roundSeconds))
    if let (line, number) = zip(lines, (after.number + 1)...).first(where: { !$0.hasPrefix("\($1),") }) {
      return venue.recorder.report(.export, "\(node.name) gives \(line) as row \(number) of \(table)")
    }
    venue.recorder.record {
      $0.exported[table, default: [:]].merge(lines.map { ($0, node.name) }) { first, _ in first }
    }
    venue.recorder.count("rows", lines.count)
    newest[table] = max(newest[table] ?? 0, after.number + lines.count)
  }

  private static func lines(_ text: String) -> [String] { text.components(separatedBy: "\n").dropLast() }
}
