import CommandSupport
import Experiments
import Foundation
import Load
import Measuring
import RialtoClient

/// Measures features on a cluster of one node, with a history of one size.
struct FeatureRun: Sendable {
  /// A feature is repeated until it has this many runs, or has taken this long.
  private static let repeats = (runsMax: 5, microsecondsMax: UInt64(1_000_000))
  private static let paymentsAtOnce = 2_000
  private static let payingAccountsMax = 50_000
  /// Frequent snapshots, and no log before them.
  private static let compacting = ["--snapshot", "2s", "--retain", "0"]

  let cluster: BenchCluster
  let program: String
  let size: Int
  let seed: UInt64

  private var directory: String { cluster.nodes.directory.path }
  private var patienceSeconds: Int { BenchCluster.patienceSeconds + size / 2_000 }

  func measure(_ features: [Feature]) async throws -> [FeatureCost] {
    try await wait(for: "the node") { try await cluster.all(isBrief: true) { status, _ in status.ready } }
    for words in [
      "instrument define BTC-USD", "order place buy 1 --price 1 --account 8 --client-id first --wait-final 1m",
      "order place sell 1 --price 1 --account 9 --wait-final 1m", "funds deposit 5 USD --account 8 --id first",
    ] { _ = try await run(.rialto(words + " --to $node")) }
    defer { Output.progress("") }
    var costs: [FeatureCost] = []
    for feature in features {
      Output.progress("\(size.grouped): \(feature.name)")
      do {
        var cost = try await median(of: feature.work, repeats: feature.repeats, expecting: feature.expected)
        cost.floorMicroseconds = try await median(of: feature.floor.work, repeats: true).microseconds
        costs.append(cost)
      } catch let failure as BenchFailure {
        throw BenchFailure("\(feature.name), at the size \(size.grouped): \(failure)")
      }
    }
    return costs
  }

  private func median(of work: Feature.Work, repeats: Bool, expecting text: String = "") async throws -> FeatureCost {
    var runs: [FeatureCost] = []
    repeat {
      try Task.checkCancellation()
      runs.append(try await run(work, expecting: text))
    } while repeats && runs.count < Self.repeats.runsMax
      && runs.reduce(0, { $0 + $1.microseconds }) < Self.repeats.microsecondsMax
    return runs.sorted { $0.microseconds < $1.microseconds }[(runs.count - 1) / 2]
  }

  // MARK: One run

  private func run(_ work: Feature.Work, expecting text: String = "") async throws -> FeatureCost {
    if case .step(_, let first) = work { try await first(self) }
    let (output, before) = (directory + "/output", try NodeWork(cluster))
    unlink(output)
    var cost: FeatureCost
    switch work {
    case .rialto(let words, let exitCode):
      var arguments: [String] = []
      for word in words.split(separator: " ") { arguments.append(try await filled(String(word))) }
      cost = try TimedCommand.run([program] + arguments, output: output, exitCode: exitCode)
    case .sqlite(let sql):
      let arguments = ["sqlite3", "-readonly", "-csv", cluster.nodes.directory.node("n1").storePath]
      cost = try await TimedCommand.run(arguments + [filled(sql)], output: output)
    case .hash(let path): cost = try await TimedCommand.run(["sha256sum", filled(path)], output: output)
    case .get(let path, let account): cost = try get(path, account: account, output: output)
    case .step(let step, _):
      let start = Timing.microseconds()
      try await step(self)
      cost = FeatureCost(microseconds: Timing.microseconds() - start)
    }
    try cost.add(NodeWork(cluster).since(before))
    guard try text.isEmpty || Data(contentsOf: URL(filePath: output), options: .mappedIfSafe).contains(text.utf8) else {
      throw BenchFailure("the output lacks '\(text)': \(try RunningCommand.lastLines(of: output).joined())")
    }
    return cost
  }

  private func filled(_ text: String) async throws -> String {
    guard let match = text.firstMatch(of: /\$([a-z]+)/) else { return text }
    let value =
      switch match.1 {
      case "node": try "\(cluster.address("n1"))"
      case "second": try "\(cluster.address("n2"))"
      case "data": cluster.nodes.directory.node("n1").path
      case "last": "0-\(size)"
      case "size": "\(size)"
      case "seed": "\(seed)"
      default: "\(directory)/\(match.1)"
      }
    return text.replacing(match.0, with: value)
  }

  private func get(_ path: String, account: Int?, output: String) throws -> FeatureCost {
    guard let address = cluster.nodes.process("n1")?.http.flatMap({ Address($0) }) else {
      throw BenchError("the node serves no HTTP")
    }
    var (target, head) = (path, "Host: 127.0.0.1\r\n")
    if let account {
      let key = AccountKey(
        key: "demo-\(account)", secret: Array("demo-\(account)".utf8), account: AccountID(UInt64(account)), scopes: [])
      target += (path.contains("?") ? "&" : "?") + "timestamp=\(Timing.wallMilliseconds())"
      target += "&signature=\(key.hmac.code(of: [Array(target.drop { $0 != "?" }.dropFirst().utf8)[...]]))"
      head += "X-MBX-APIKEY: \(key.key)\r\n"
    }
    let (socket, start) = (try HTTPSockets(address, count: 1), Timing.microseconds())
    let answer = try socket.ask(Array("GET \(target) HTTP/1.1\r\n\(head)\r\n".utf8))
    let cost = FeatureCost(microseconds: Timing.microseconds() - start)
    guard answer.status == 200 else { throw BenchFailure("status \(answer.status): \(answer.text)") }
    try answer.text.write(toFile: output, atomically: false, encoding: .utf8)
    return cost
  }

  // MARK: Steps

  func sendFlow() async throws {
    _ = try await run(.rialto("flow $flow --account 7 --to $node"))
    try await cluster.waitForHistory()
  }

  /// The book soon forgets them, so that only the history tables can answer.
  func sendPayments() async throws {
    let accounts = min(Self.payingAccountsMax, size / 20)
    try await cluster.ask("n1") { client in
      _ = try await client.rememberTransfers(seconds: 1)
      client.setUpdates(false)
      guard let asset = Asset("USD") else { return }
      var payments = RandomPayments(accounts: accounts, asset: asset, seed: seed)
      // The deposits must precede the payments, and a node may reorder the commands of different accounts.
      for end in [accounts, size] {
        while payments.count < end {
          try await client.submitAll(payments.next(min(Self.paymentsAtOnce, end - Int(payments.count))))
        }
      }
    }
    try await cluster.waitForHistory()
  }

  func restart(_ further: [String] = []) async throws {
    cluster.nodes.signal("n1", SIGTERM)
    try await cluster.waitForEnd(of: "n1")
    try await cluster.nodes.restart("n1", further: further)
    try await wait(for: "the restart", seconds: patienceSeconds, everyMilliseconds: 5) {
      try await cluster.all(isBrief: true) { status, _ in status.ready }
    }
  }

  /// Makes the node drop its log, so that a joiner must fetch a snapshot and the history.
  func compactLog() async throws {
    try await restart(Self.compacting)
    try await wait(for: "a compacted log", seconds: patienceSeconds, everyMilliseconds: 500) {
      // A node takes no snapshot without a new entry.
      _ = try await cluster.ask("n1") { try await $0.rememberTransfers(seconds: 1) }
      return try await cluster.all(isBrief: true) { status, _ in status.history.logBase.contains { $0 >= size } }
    }
  }

  func join() async throws {
    try await cluster.nodes.add("n2", further: Self.compacting)
    try await wait(for: "the joiner's history", seconds: patienceSeconds, everyMilliseconds: 50) {
      try await cluster.all(["n2"], isBrief: true) { status, _ in
        let history = status.history
        return status.ready && history.historySinceMilliseconds == 0 && history.wantsHistory != true
          && history.missingTransfers ?? 0 == 0 && history.auditLag == 0
      }
    }
  }
}
