import ArgumentParser
import Backups
import CommandSupport
import Formats
import Foundation
import Inspect
import Membership
import OperatorCommands
import Provisioning
import RialtoClient
import Server
import Storage

struct RestoreCommand: ParsableCommand, ReviewsOptions {
  static let configuration = CommandConfiguration(
    commandName: "restore", abstract: "Create a new cluster from a backup, or from a surviving node's directory.",
    discussion: """
      Use this command when a majority of the members have lost their disks. The new cluster has the same book, \
      balances, history and account keys, and one member: start it with `rialto node --data NEW`. If the old cluster \
      was not secure, add --secure or --insecure. Other nodes join it with empty directories.

      The new cluster has a new id, so it refuses nodes of the old cluster, and their node keys have no rights. Stop \
      the old nodes first: a majority of them would continue to trade. Withdrawals, payments and funded markets wait \
      until you run `rialto funds reconcile`, and each admin key waits for `rialto account confirm`. Everything that \
      happened after the copy was taken is lost, including cancels, so an order that was cancelled later is open \
      again. New trades and orders do not get the ids of lost ones.

      The source stays unchanged. It is verified first, and no node starts in NEW until the restore has finished.

      Examples:
        rialto restore monday.backup --data /var/lib/rialto
        rialto restore n1 --data n1-new --name n1

      Exit codes: 0 restored; 1 the source is damaged; 2 error.
      """)

  @Argument(help: ArgumentHelp("A backup, - for stdin, or a stopped node's directory.", valueName: "file|dir"))
  var source: String
  @Option(help: "A new or empty directory for the new cluster's first node.") var data: String
  @Option(help: "Name of that node. (default: the short host name)") var name: String?
  @Option(help: "Member list of the old cluster, for a directory. (default: genesis.json in it, or above it)")
  var genesis: String?
  @Option(
    help: ArgumentHelp(
      """
      The origin number of the new cluster's first node, which is the first part of new order ids. It must be above \
      every origin that was used since the copy was taken, including origins of an earlier restore. (default: a \
      random one, 1,000 to 5,000 above the origins in the copy)
      """, valueName: "origin"))
  var firstOrigin: Int?
  @Flag(
    help: """
      Restore a damaged copy without its damaged account keys, without the log before its newest intact snapshot, \
      with damaged rows of forgotten transfers, or against the hashes of a wrong majority, if the rest is intact.
      """)
  var unverified = false
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  func validate() throws {
    guard (1...Limits.nameBytesMax).contains(name?.utf8.count ?? 1) else {
      throw ValidationError("--name must have 1 to \(Limits.nameBytesMax) bytes")
    }
  }

  func review(_ options: inout OptionReview) {
    options.ignores("genesis", if: !DataDirectory.isDirectory(source), "with a backup, which has its own member list")
  }

  func run() throws {
    let target = RestoreTarget(path: data)
    guard source == "-" || access(source, R_OK) == 0 else { throw Files.failure("\(source) cannot be read") }
    let start = ContinuousClock.now
    let lock = try target.begin()
    defer { lock.release() }
    do {
      let (summary, founding) = try restore(into: target.work)
      let keys = try Backup.suspendAdminKeys(in: target.work)
      try target.finish()
      Output.result(asJSON: json, line(summary, founding, keys, .now - start), lines(summary, founding, keys))
    } catch {
      target.abandon()
      guard let error = error as? BackupError, error.isDamage else { throw error }
      throw ExitCode.notGood(error.description)
    }
  }

  private func restore(into work: String) throws -> (BackupSummary, Refounding) {
    let earlier = DataDirectory.isDirectory(source) ? try DataDirectory.genesis(genesis, near: source) : nil
    let summary = try Backup.unpackShowingProgress(source, into: work, genesis: earlier, dropsDamagedKeys: unverified)
    let key = try KeyFile.loadOrCreate(work + "/key")
    let warning = try verify(work, summary.genesis)
    let file = try NodeFile(work, genesis: summary.genesis)
    defer { file.store.close() }
    let founding = try Refounding(
      file, of: summary.genesis, key: key.publicKey, name: name ?? NodeName.ofHost, firstOrigin: firstOrigin,
      now: Stamp(milliseconds: UInt64(Date().timeIntervalSince1970 * 1_000)))
    file.store.close()
    try founding.rewrite(work, founder: key, token: .random())
    try OutputFile.write(GenesisFile.encode(founding.genesis), to: work + "/genesis.json")
    if let warning { Output.note(warning) }
    return (summary, founding)
  }

  /// Leaves a sound file in `work`. Nobody could join a node whose log has a hole, so `--unverified` drops that part.
  /// - Returns: a warning if it did that, or if forgotten transfers are damaged.
  private func verify(_ work: String, _ genesis: Genesis) throws -> String? {
    var options = Verification.Options()
    options.threads = ProcessInfo.processInfo.activeProcessorCount
    let file = try NodeFile(work, genesis: genesis)
    defer { file.store.close() }
    // The balances do not depend on those rows, and the copy may be the last one.
    func isFatal(_ damage: Damage) -> Bool {
      !unverified || damage.kind != .forgottenTransfers && !damage.isMajorityClaim
    }
    var report = try Verification.runShowingProgress(file, options)
    guard let damage = report.damages.first(where: isFatal) else {
      let flaw = report.damages.first.map { "\($0.isMajorityClaim ? "outvoted" : "damaged"): \($0.text)" }
      return flaw.map { "warning: \(source) is \($0)" }
    }
    func refusal(_ text: String, _ more: String = "") -> any Error {
      ExitCode.notGood(
        "\(source) is damaged, and nothing is restored: \(text)",
        advice: "Restore from another copy, or see `rialto verify \(source.quotedForShell)`\(more).")
    }
    guard unverified else { throw refusal(damage.text, " and --unverified") }
    guard let snapshot = try file.dropLogBeforeSnapshot(in: work) else {
      throw refusal("\(damage.text); it has no intact snapshot to start from")
    }
    let time = EntryText.time(snapshot.lastStamp)
    let rest = try NodeFile(work, genesis: genesis)
    defer { rest.store.close() }
    report = try Verification.runShowingProgress(rest, options)
    if let later = report.damages.first(where: isFatal) {
      throw refusal("\(later.text); its newest intact snapshot, of \(time), does not cover that")
    }
    return "warning: \(source) is damaged: \(damage.text). The log before its snapshot of \(time) is left out; the "
      + "orders and fills until then are kept, unverified"
  }

  // MARK: Output

  private func lines(_ summary: BackupSummary, _ founding: Refounding, _ keys: SharedKeys) -> [String] {
    let restore = founding.restore
    var lines = summary.lines
    if founding.laterEntries > 0 {
      lines.append(
        "also kept: \(founding.laterEntries.counted("entry")) up to \(EntryText.time(founding.newestStamp)), which the "
          + "copy did not know to be final; other nodes' may be missing among them")
    }
    if founding.droppedFills > 0 {
      lines.append(
        "left out: the last \(founding.droppedFills.counted("trade")), after \(EntryText.time(founding.newestStamp)); "
          + "the observer did not know all entries of their batches to be final")
    }
    if founding.renumberedFills > 0 {
      lines.append(
        "warning: these entries make \(founding.renumberedFills.counted("trade")) with new ids; customers may have "
          + "seen the same trades under other ids")
    }
    lines.append("restored as cluster \(founding.genesis.clusterID.prefix(12)), with the one member \(restore.name)")
    if let jump = restore.jump {
      lines.append(
        "new order ids begin at \(restore.origin)-1, and trade ids at \(jump.firstID), with fill \(jump.fills + 1)")
    }
    if keys.validKeyCount > 0 {
      lines.append(
        "warning: customers' keys that were removed since the copy are valid again; check `rialto account list` "
          + "before clients can connect")
    }
    if !keys.unconfirmed.isEmpty {
      lines.append(
        "suspended: \(keys.unconfirmed.count.counted("admin key")); confirm each that you still trust with "
          + "`rialto account confirm NAME`")
    }
    let start = "`rialto node --data \(data.quotedForShell)" + (summary.isSecure ? "`" : " --secure` (or --insecure)")
    return lines + ["next: start it with \(start), let empty nodes join, and run `rialto funds reconcile`"]
  }

  private func line(_ summary: BackupSummary, _ founding: Refounding, _ keys: SharedKeys, _ time: Duration) -> JSONLine
  {
    var line = JSONLine([
      "cluster": founding.genesis.clusterID.description, "name": founding.restore.name,
      "first_origin": founding.restore.origin.value, "later_entries": founding.laterEntries,
      "account_keys": keys.count > 0, "source": summary.json,
    ])
    line.add("first_trade_id", founding.restore.jump?.firstID)
    line.add("first_fill", founding.restore.jump.map { $0.fills + 1 })
    line.add("dropped_fills", founding.droppedFills)
    line.add("renumbered_fills", founding.renumberedFills)
    line.add("unconfirmed_keys", keys.unconfirmed.count)
    line.add("seconds", time)
    return line
  }
}
