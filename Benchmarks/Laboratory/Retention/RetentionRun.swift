import CSQLite
import CommandSupport
import Experiments
import Foundation
import Measuring
import RialtoClient

/// Runs `bench retention` on a cluster of one node.
struct RetentionRun: Sendable {
  private typealias Copy = RetentionBenchReport.Copy

  /// A node that fetches rows must get further within this time.
  private static let standstillSeconds = 180

  let plan: BenchCommand.Retention
  let cluster: BenchCluster

  private var directory: String { cluster.nodes.directory.path }
  /// The accounts whose statements are compared.
  private var watched: [AccountID] { [1, plan.accounts / 2 + 1, plan.accounts].map { AccountID(UInt64($0)) } }

  func measure() async throws -> RetentionBenchReport {
    var report = RetentionBenchReport(
      transfers: plan.transfers, accounts: plan.accounts, retentionSeconds: plan.retention)
    try await wait(for: "protocol version 6") { try await cluster.all { status, _ in status.rules ?? 0 >= 6 } }
    try await setRetention(plan.retention)
    var load = TransferLoad(accounts: plan.accounts, watched: watched, random: SeededGenerator(seed: plan.seed))
    for share in [8, 4, 2, 1] {
      var point = try await send(&load, until: plan.transfers / share)
      // From now on the book keeps what it has, so the other nodes get both remembered and forgotten transfers.
      if share == 1 { try await setRetention(0) }
      try await restart(&point)
      Output.note(point.text)
      report.points.append(point)
    }
    report.movements = load.movements
    guard try await cluster.ask("n1", { try await $0.transferRetention().forgotten }) > 0 else {
      throw BenchFailure("the node has forgotten no transfer")
    }
    // The first node must answer both before it depends on the second one for its majority.
    async let backup = command("backup", directory + "/backup", "--to", "\(cluster.address("n1"))")
    report.copies = [try await copy("first", at: cluster.address("n1"), took: nil)]
    Output.note("backup in \((try await backup / 1_000).grouped) ms")
    async let restored = restore()
    report.copies += try await [join(), repair(), restored]
    return report
  }

  // MARK: The load

  private func setRetention(_ seconds: Int) async throws {
    let outcome = try await cluster.ask("n1") { try await $0.rememberTransfers(seconds: UInt64(seconds)) }
    if let cause = outcome.rejectCause { throw BenchFailure("the retention is rejected: \(cause)") }
  }

  /// Sends at the plan's rate, or as fast as the node writes its history tables.
  private func send(_ load: inout TransferLoad, until end: Int) async throws -> RetentionBenchReport.Point {
    var point = RetentionBenchReport.Point(transfers: end)
    let client = try await cluster.nodes.connect("n1", account: BenchCluster.account)
    client.setUpdates(false)
    let (start, before, pid) = (Timing.microseconds(), load.sent, cluster.nodes.process("n1")?.pid ?? 0)
    var due = ContinuousClock.now
    while load.sent < end {
      let commands = load.next(min(end - load.sent, plan.rate / 10))
      for case .refused(let refusal) in try await client.submit(commands) {
        throw BenchFailure("a transfer was refused: \(refusal)")
      }
      point.memoryBytesMax = max(point.memoryBytesMax, try ProcessFigures(pid).anonymousBytes)
      try await cluster.waitForHistory(within: UInt64(2 * plan.rate))
      // The load makes up for a second at most, so that no burst follows a stall.
      due = max(due + .seconds(commands.count) / plan.rate, .now - .seconds(1))
      try await Task.sleep(until: due)
    }
    point.perSecond = (end - before) * 1_000_000 / Int(max(1, Timing.microseconds() - start))
    point.remembered = Int(try await client.transferRetention().remembered)
    await client.close()
    return point
  }

  private func restart(_ point: inout RetentionBenchReport.Point) async throws {
    try await cluster.waitForHistory()
    guard let status = try await cluster.statuses(isBrief: true).first else { throw BenchFailure("n1 does not answer") }
    point.snapshotBytes = UInt64(status.snapshotBytes ?? 0)
    point.replayedEntries = status.entries - min(status.entries, status.snapshotEntries)
    cluster.nodes.signal("n1", SIGTERM)
    try await cluster.waitForEnd(of: "n1")
    let start = Timing.microseconds()
    try await cluster.nodes.restart("n1", further: plan.firstNodeOptions)
    try await wait(for: "n1 after its restart", everyMilliseconds: 10) {
      try await cluster.all(isBrief: true) { status, _ in status.ready }
    }
    point.restartMicroseconds = Timing.microseconds() - start
  }

  // MARK: Copies of the history

  private func copy(_ name: String, at node: Address, took microseconds: UInt64?) async throws -> Copy {
    let copy = Copy(
      name: name, microseconds: microseconds, history: try await TransferHistory(at: node, accounts: watched))
    Output.note(copy.text)
    return copy
  }

  private func join() async throws -> Copy {
    let start = Timing.microseconds()
    try await cluster.nodes.add("n2", further: plan.joinerOptions)
    try await waitForSecondNode()
    // It deletes no entry by itself.
    guard try await cluster.statuses(["n2"], isBrief: true).first?.logBase.contains(where: { $0 > 0 }) == true else {
      throw BenchError("n2 has joined without a snapshot; raise --transfers")
    }
    return try await copy("joined", at: cluster.address("n2"), took: Timing.microseconds() - start)
  }

  private func repair() async throws -> Copy {
    let start = Timing.microseconds()
    _ = try await cluster.ask("n2") { try await $0.inject(.corrupt(.bitflipBalance, seed: plan.seed)) }
    try await wait(for: "the repair of n2", seconds: 10 * BenchCluster.patienceSeconds) {
      try await cluster.all(["n2"], isBrief: true) { it, _ in it.findingsTotal > 0 && it.findingsOpen == 0 && it.serves
      }
    }
    try await waitForSecondNode()
    return try await copy("repaired", at: cluster.address("n2"), took: Timing.microseconds() - start)
  }

  private func restore() async throws -> Copy {
    let (start, data) = (Timing.microseconds(), directory + "/restored")
    _ = try await command("restore", directory + "/backup", "--data", data)
    let arguments = ["node", "--data", data, "--listen", "127.0.0.1:0", "--insecure", "--json", "--stop-with-stdin"]
    let node = try BenchChild("the restored node", executable: Program.rialto.path(), arguments)
    defer { withExtendedLifetime(node) {} }
    let line = try await node.waiting { try $0.nextLine() }
    guard let address = JSONTree(line)?["address"].text.flatMap({ Address($0) }) else {
      throw BenchFailure("the restored node names no address: \(line)")
    }
    let client = try await NodeConnector.connect(to: address, account: BenchCluster.account)
    try await wait(for: "the restored node") { try await client.briefStatus().ready }
    await client.close()
    return try await copy("restored", at: address, took: Timing.microseconds() - start)
  }

  /// - Returns: how long it took, in microseconds.
  private func command(_ arguments: String...) async throws -> UInt64 {
    let start = Timing.microseconds()
    let running = try RunningCommand(
      Program.rialto.path(), arguments, outputPath: nil, messagesPath: "\(directory)/\(arguments[0]).txt")
    do { try await running.finish(seconds: BenchCluster.patienceSeconds + plan.transfers / 1_000) } catch let failure
      as BenchFailure
    {
      throw BenchFailure("rialto \(arguments[0]): \(failure)")
    }
    return Timing.microseconds() - start
  }

  /// Waits until the second node has fetched all transfers, and both nodes are members with the same book.
  private func waitForSecondNode() async throws {
    var (rows, noted) = (storedTransfers(at: "n2"), ContinuousClock.now)
    while rows < plan.transfers {
      try await wait(for: "more than \(rows.counted("transfer")) at n2", seconds: Self.standstillSeconds) {
        storedTransfers(at: "n2") > rows
      }
      try await Task.sleep(for: .milliseconds(500))
      rows = storedTransfers(at: "n2")
      guard noted.duration(to: .now) > .seconds(30) else { continue }
      Output.note("n2 has \(rows.counted("transfer"))")
      noted = .now
    }
    try await wait(for: "two members with the same book") {
      try await cluster.all(isBrief: true) { $0.ready && $0.members.count == 2 && $0.bookHash == $1.bookHash }
    }
  }

  /// How many rows the node's table `transfers` has, without counting them; 0 if the file cannot be read yet.
  private func storedTransfers(at name: String) -> Int {
    let sql = "SELECT (SELECT max(number) FROM transfers) - (SELECT total(last - first + 1) FROM transfer_gaps)"
    var (database, statement): (OpaquePointer?, OpaquePointer?)
    defer {
      sqlite3_finalize(statement)
      sqlite3_close(database)
    }
    let path = cluster.nodes.directory.node(name).storePath
    guard sqlite3_open_v2(path, &database, SQLITE_OPEN_READONLY, nil) == SQLITE_OK,
      sqlite3_prepare_v2(database, sql, -1, &statement, nil) == SQLITE_OK, sqlite3_step(statement) == SQLITE_ROW
    else { return 0 }
    return Int(sqlite3_column_int64(statement, 0))
  }
}

/// A deposit for each account, and then payments that it always covers.
private struct TransferLoad {
  private static let depositUnits: UInt128 = 1 << 80

  let accounts: Int
  let watched: [AccountID]
  var random: SeededGenerator
  private(set) var sent = 0
  /// Those of the watched accounts.
  private(set) var movements = 0

  mutating func next(_ count: Int) -> [EngineCommand] {
    let (asset, accounts) = (Asset("USD")!, UInt64(accounts))
    return (0..<count).map { _ in
      sent += 1
      let id = UInt64(sent)
      var transfer = Transfer(
        .deposit, Amount(units: Self.depositUnits), asset, account: AccountID(id), id: TransferID(id))
      if id > accounts {
        let payer = random.below(accounts)
        transfer.kind = .payment(to: AccountID((payer + 1 + random.below(accounts - 1)) % accounts + 1))
        (transfer.account, transfer.amount) = (AccountID(payer + 1), Amount(units: UInt128(random.below(1 << 48)) + 1))
      }
      for account in watched where transfer.account == account || transfer.to == account { movements += 1 }
      return .transfer(transfer)
    }
  }
}
