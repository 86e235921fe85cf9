import ArgumentParser
import Backups
import CommandSupport
import EventLog
import Formats
import Foundation
import Inspect
import Membership
import Provisioning
import Resources
import RialtoClient
import Storage
import Workloads

package struct VerifyCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "verify",
    abstract: "Check a backup or a node's database: log, signatures, checkpoints, snapshots and derived tables.",
    discussion: """
      DIR is a node's data directory. The check changes nothing in it, so the node may be running. It verifies every \
      batch and its hash chain, replays the log, compares the result with the stored data, and checks that the ledger \
      adds up. It also checks the indexes and the account keys. It rebuilds the history tables in a temporary \
      directory, which needs as much space as the originals.

      A file from `rialto backup`, or - for stdin, is unpacked into a temporary directory first, and then checked in \
      the same way. TMPDIR sets the location.

      --repair needs a stopped node. It fetches damaged or missing batches from running nodes, and accepts them only \
      if the hash chain and the author's signature match. Replaced rows are kept in the table void_log. It then \
      rebuilds the derived tables, drops damaged snapshots and checks everything again. A file with damaged pages is \
      rewritten from its readable parts; the old file stays as node.sqlite.damaged.

      Examples:
        rialto verify rialto-cluster/n1
        rialto verify monday.rialto --json
        rialto verify data --repair --from 127.0.0.1:7002,127.0.0.1:7003

      Exit codes: 0 intact (with --repair: intact now); 1 damaged; 2 undetermined.
      """)

  @Argument(help: "Data directory of a node, or a backup.", completion: .file()) var directory: String
  @Option(help: "Member list of the cluster. (default: genesis.json in DIR or above it)") var genesis: String?
  @Flag(help: "Repair the file where possible; the node must be stopped.") var repair = false
  @Option(
    help: ArgumentHelp(
      "With --repair: names or host:port of running nodes, separated by commas. (default: the nodes of the local "
        + "cluster that DIR is in)", valueName: "nodes"))
  var from: AddressList?
  @OptionGroup var secret: ClusterSecretOption
  @Option(help: "Maximum number of problems to list per kind; all are counted.") var list = 20
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  package init() {}

  package func validate() throws {
    guard (1...100_000).contains(list) else { throw ValidationError("--list must be 1 to 100000.") }
    guard from == nil || repair else { throw ValidationError("--from is for --repair.") }
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("cluster-secret", if: !repair, "without --repair")
  }

  package func run() async throws {
    guard directory == "-" || access(directory, F_OK) == 0 else {
      let reason = String(cString: strerror(errno))
      throw CommandError("\(directory) cannot be read: \(reason)", advice: "Name a node's data directory, or a backup.")
    }
    let start = ContinuousClock.now
    var options = Verification.Options()
    options.damagesMax = list
    options.threads = ControlGroup.own.processors(of: ProcessInfo.processInfo.activeProcessorCount)
    if isBackup { return try Backup.withScratch { try verifyBackup(options, in: $0) } }
    var done: [String] = []
    var (file, report) = try look(options)
    if repair, !report.isSound {
      file?.store.close()
      if !json { lines(report, file, .now - start).forEach { Output.result($0) } }
      if let damaged = report.damagedPages {
        let genesis = try DataDirectory.genesis(genesis, near: directory)
        _ = try FileSalvage.run(directory, identity: owner(genesis), genesis: genesis, after: damaged, isAsked: true)
        done.append("file: rewritten from what can be read; the old one is \(Salvager.damagedFileName) beside it")
        (file, report) = try look(options)
        file?.store.close()
      }
      if let cluster = file?.clusterID, !report.isSound { done += try await repairFile(report, of: cluster, options) }
      (file, report) = try look(options)
      if !json {
        Output.result("")
        done.forEach { Output.result("repair: " + $0) }
        Output.result("")
      }
    }
    if let damage = try Backup.keyDamage(in: directory) { report.addDamagedKeys(damage.description) }
    let duration = ContinuousClock.now - start
    Output.result(asJSON: json, line(report, file, duration, done), lines(report, file, duration))
    if !report.isSound { throw ExitCode.notGood }
  }

  // MARK: Backups

  /// A node's SQLite file is none: its user meant the directory.
  private var isBackup: Bool {
    directory == "-" || !DataDirectory.isDirectory(directory) && !directory.hasSuffix(Store.fileName)
  }

  private func verifyBackup(_ options: Verification.Options, in scratch: String) throws {
    guard !repair else { throw CommandError("a backup cannot be repaired", advice: "Take another one.") }
    let start = ContinuousClock.now
    let summary: BackupSummary
    do {
      summary = try Backup.unpackShowingProgress(directory, into: scratch)
    } catch let error as BackupError where error.isDamage {
      let damage = JSONLine(["kind": "backup", "text": error.description])
      let line = JSONLine(["verdict": "damaged", "damage_count": 1, "damages": [damage]])
      Output.result(asJSON: json, line, ["DAMAGED backup: \(error)", "damaged: 1 found"])
      throw ExitCode.notGood
    }
    let file = try DataDirectory.open(scratch, genesis: genesis, warns: false)
    let report = try Verification.runShowingProgress(file, options)
    var line = line(report, file, .now - start, [])
    line.add("backup", summary.json)
    Output.result(asJSON: json, line, summary.lines + [""] + lines(report, file, .now - start))
    if !report.isSound { throw ExitCode.notGood }
  }

  // MARK: Directories

  /// The file's owner according to the key and member list beside it. The file's own record may be lost.
  private func owner(_ genesis: Genesis?) -> StoreIdentity? {
    guard let genesis, let key = try? KeyFile.load(directory + "/key") else { return nil }
    return StoreIdentity(cluster: genesis.logID, node: key.publicKey.nodeID)
  }

  /// - Returns: no file if its pages are damaged.
  private func look(_ options: Verification.Options) throws -> (NodeFile?, VerificationReport) {
    do {
      let file = try DataDirectory.open(directory, genesis: genesis, warns: false)
      return (file, try Verification.runShowingProgress(file, options))
    } catch let error as Inconclusive {
      guard let damaged = error.damagedPages else { throw error }
      return (nil, VerificationReport(damaged))
    }
  }

  // MARK: Repair

  /// The running nodes of the background cluster to which the directory belongs; none if it belongs to none.
  private func neighbours() -> [Address] {
    let cluster = ClusterDirectory(path: directory + "/..")
    return ((try? cluster.running()) ?? []).compactMap { Address($0.address) }
  }

  private func repairFile(
    _ report: VerificationReport, of cluster: Hash256, _ options: Verification.Options
  ) async throws -> [String] {
    var repair = try Repair(directory, genesis: try DataDirectory.genesis(genesis, near: directory))
    defer { repair.close() }
    var peers: [(address: Address, client: RialtoClient)] = []
    try await repair.repairLog(report) { origin, first, last in
      if peers.isEmpty { peers = try await connect(cluster) }
      var answers: [(String, [SealedBatch])] = []
      for (address, client) in peers {
        var found: [SealedBatch] = []
        do {
          try await client.eachBatch(of: origin, from: first, through: last) { found.append($0) }
        } catch {
          Output.note("\(address) did not supply origin \(origin), \(first)–\(last): \(error)")
        }
        if !found.isEmpty { answers.append((address.description, found)) }
      }
      return answers
    }
    for peer in peers { await peer.client.close() }
    try repair.repairDerivedData(options)
    return repair.done
  }

  /// Connects to running nodes of a cluster.
  /// - Throws: `Inconclusive` if there is none: only a node can say that nobody has a batch.
  private func connect(_ cluster: Hash256) async throws -> [(address: Address, client: RialtoClient)] {
    let home = ClusterDirectory(path: directory + "/..")
    let addresses = try await from?.addresses(in: home.exists(home.settingsPath) ? home : nil) ?? neighbours()
    guard !addresses.isEmpty else {
      throw Inconclusive("batches have to be fetched: name running nodes with --from host:port")
    }
    var peers: [(address: Address, client: RialtoClient)] = []
    for address in addresses {
      do {
        let client = try await NodeConnector.connect(to: address)
        if client.clusterID == cluster {
          peers.append((address, client))
        } else {
          Output.note("\(address) is a node of another cluster, \(client.clusterID.prefix(16))")
          await client.close()
        }
      } catch {
        Output.note("\(address) was not reached: \(error)")
      }
    }
    guard !peers.isEmpty else {
      throw Inconclusive(
        "batches have to be fetched, but no node of cluster \(cluster.prefix(16)) was reached: name others with "
          + "--from, or start them")
    }
    return peers
  }

  // MARK: Output

  private func lines(_ report: VerificationReport, _ file: NodeFile?, _ duration: Duration) -> [String] {
    let counts = report.counts
    var table = TextTable([("node", .left), ((file?.nodeName ?? "unknown") + ", \(directory)", .left)])
    table.add(["cluster", file?.clusterID.prefix(16) ?? "unknown"])
    let log = [counts.batches.counted("batch"), counts.entries.counted("entry"), counts.bytes.byteText]
    table.add(["log", log.joined(separator: ", ")])
    table.add(["signatures", counts.signatures.grouped])
    if counts.setAside > 0 { table.add(["set aside", counts.setAside.counted("batch")]) }
    table.add(["replayed", "\(counts.replayed.counted("entry")), \(counts.fills.counted("fill"))"])
    table.add(["checkpoints", "\(counts.checkpoints.grouped), \(counts.attestations.counted("report")) by members"])
    table.add(["snapshots", counts.snapshots.grouped])
    if !report.assets.isEmpty {
      let balances = report.assets.reduce(0) { $0 + $1.accounts }.counted("balance")
      let verdict = report.count(.ledger) == 0 ? "conserved" : "NOT conserved"
      table.add(["ledger", "\(report.assets.count.counted("asset")), \(balances), \(verdict)"])
    }
    table.add(["table rows", counts.rows.grouped])
    table.add(["time", duration.short])
    var lines = table.lines + report.notes.map { "note: \($0)" }
    lines += report.damages.map { "DAMAGED \($0.kind.rawValue): \($0.text)" }
    let unlisted = report.damageCount - UInt64(report.damages.count)
    if unlisted > 0 { lines.append("and \(unlisted.grouped) more") }
    lines.append(report.isSound ? "intact" : "damaged: \(report.damageCount.grouped) found")
    if !report.isSound, !repair { lines.append(advice(report)) }
    return lines
  }

  private func advice(_ report: VerificationReport) -> String {
    if report.count(.ledger) > 0 {
      return """
        the log itself produces this ledger, so no repair can help: keep this file, stop withdrawals, and report the \
        fault
        """
    }
    if report.damages.allSatisfy(\.isMajorityClaim) {
      return "the majority may share a fault: keep this copy, and run `rialto diff`, which says who is wrong"
    }
    if isBackup { return "the node's own file had this damage: verify that node, and take a backup of another one" }
    if report.count(.forgottenTransfers) == report.damageCount {
      return "--repair cannot derive these rows: if all other members are intact, let this node join again with an "
        + "empty directory; otherwise restore an intact backup"
    }
    if report.count(.accountKeys) == report.damageCount {
      return "--repair cannot derive the keys: a running node fetches them from the other members"
    }
    if report.entriesLost > 0 {
      return "to repair it, start its node: the log has lost \(report.entriesLost.counted("entry")) at its end, and "
        + "other nodes will resend them"
    }
    // Only what follows from the log can be rebuilt from this file alone.
    let from = report.damages.contains { $0.origin != nil || $0.kind == .pages } ? " --from HOST:PORT" : ""
    return "to repair it, stop its node and run: rialto verify \(directory) --repair\(from)"
  }

  private func line(
    _ report: VerificationReport, _ file: NodeFile?, _ duration: Duration, _ done: [String]
  ) -> JSONLine {
    let counts = report.counts
    var line = JSONLine([
      "verdict": report.isSound ? "sound" : "damaged", "node": file?.nodeName, "cluster": file?.clusterID.description,
      "batches": counts.batches, "entries": counts.entries, "bytes": counts.bytes, "signatures": counts.signatures,
      "replayed": counts.replayed, "fills": counts.fills, "checkpoints": counts.checkpoints,
      "attestations": counts.attestations, "snapshots": counts.snapshots, "rows": counts.rows,
      "damage_count": report.damageCount, "damages": report.damages.map { Self.line($0, file) },
      "notes": report.notes,
    ])
    line.add("assets", report.assets.count)
    if repair { line.add("repairs", done) }
    line.add("seconds", duration)
    return line
  }

  private static func line(_ damage: Damage, _ file: NodeFile?) -> JSONLine {
    var line = JSONLine(["kind": damage.kind.rawValue])
    if let origin = damage.origin { line.add(present: ["origin": origin.value, "name": file?.name(origin)]) }
    line.add(present: [
      "first": damage.first, "last": damage.last, "checkpoint": damage.number, "order": damage.order?.description,
      "fill": damage.fill, "table": damage.table, "found": damage.found, "expected": damage.expected,
      "text": damage.text,
    ])
    return line
  }
}

extension Verification {
  package static func runShowingProgress(
    _ file: NodeFile, _ options: Options
  ) throws(Inconclusive) -> VerificationReport {
    var line = ProgressLine()
    defer { line.clear() }
    return try run(file, options) { progress in
      let share = progress.total > 0 ? " \(min(100, progress.done * 100 / progress.total)) %" : ""
      line.show("\(progress.phase.rawValue):\(share) (\(progress.done.grouped))")
    }
  }
}
