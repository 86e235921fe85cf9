import ArgumentParser
import Backups
import CommandSupport
import Glibc
import Inspect
import Primitives
import Resources
import RialtoClient

package struct BackupCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "backup", abstract: "Write a cluster's state and history into one file.",
    discussion: """
      Any running node can send a backup while it trades. The backup ends at a checkpoint, and holds everything that \
      was final when the command began: book, balances, orders, fills and log. In a secure cluster it also holds the \
      keys of `rialto account`, so keep it secret. It holds neither a node's key nor the cluster secret.

      --data also accepts the directory of a stopped node. That backup holds every entry that the node had stored.

      FILE appears only when it is complete, and only its owner can read it. It is not compressed.

      Even with --force, the command does not overwrite a backup that has more entries. Nor does it overwrite a backup \
      of another cluster, unless this cluster was restored from that cluster. So a new, empty cluster cannot overwrite \
      the backups of a lost cluster.

      Examples:
        rialto backup monday.rialto --to 10.0.0.1:7001
        rialto backup - | zstd > monday.rialto.zst
        rialto verify monday.rialto
        rialto restore monday.rialto --data new

      Exit codes: 0 written; 1 written, but the node could not confirm that it has the newest entries; 2 not written.
      """)

  private static let currentMilliseconds: UInt64 = 5_000

  @Argument(help: "The file to write, or - for stdout.", completion: .file()) var file: String
  @OptionGroup var member: MemberOptions
  @Flag(help: "Replace FILE if it exists.") var force = false
  @Flag(help: "Check the backup as `rialto verify` does, and write FILE only if the check passes.") var verify = false
  @Flag(help: "Print the result as one JSON object on one line; on stderr if FILE is -.") var json = false

  package init() {}

  package func run() async throws {
    let start = ContinuousClock.now
    var output = try BackupOutputFile(file, replaces: force)
    guard !verify || output.draftPath != nil else {
      throw CommandError("--verify needs a regular file", advice: "Name one, or pipe into `rialto verify -`.")
    }
    var isCurrent: Bool?
    var sender: RialtoClient?
    let summary: BackupSummary
    if let data = member.data, !NodeDirectory(path: data).isInUse {
      summary = try copy(stopped: data, to: &output)
    } else {
      let client = try await member.connect()
      do {
        isCurrent = try await catchUp(client)
        summary = try await client.backup { try output.write($0) }
      } catch let error as ClientError {
        Output.progress("")
        throw failure(error, client.welcome.nodeName)
      }
      sender = client
    }
    if let draft = output.draftPath {
      if force, access(file, F_OK) == 0 { try Backup.expectReplaceable(file, by: summary) }
      if verify { try Backup.withScratch { try expectSound(draft, in: $0) } }
    }
    try output.commit()
    // The file of an observer has no name.
    let node = sender?.welcome.nodeName ?? summary.nodeName
    do { if isCurrent == true { try await sender?.confirmBackup() } } catch {
      Output.warning("the backup is written, but the metrics of \(node) will not show it: \(error)")
    }
    await sender?.close()
    var line = summary.json
    line.add("file", file)
    line.add("bytes", output.byteCount)
    line.add("current", isCurrent)
    line.add("seconds", .now - start)
    let written =
      "wrote \(output.byteCount.byteText) to \(output.isStdout ? "stdout" : file) in \((.now - start).short)"
    (json ? [line.text] : summary.lines + [written]).forEach(output.isStdout ? Output.note : Output.result)
    guard isCurrent == false else { return }
    throw ExitCode.notGood(
      "the backup is written, but \(node) is behind or reaches no majority: others may have newer entries",
      advice: "Check `rialto status --cluster`, and take another backup from a node that is ready.")
  }

  private func copy(stopped directory: String, to output: inout BackupOutputFile) throws -> BackupSummary {
    let source = try BackupSource(stopped: directory, genesis: nil)
    try source.checkKeys(of: directory)
    while let bytes = try source.next() { try output.write(bytes) }
    return source.summary
  }

  private func expectSound(_ draft: String, in scratch: String) throws {
    let summary = try Backup.unpackShowingProgress(draft, into: scratch)
    var options = Verification.Options()
    options.threads = ControlGroup.own.processors(of: sysconf(Int32(_SC_NPROCESSORS_ONLN)))
    let report = try Verification.runShowingProgress(try NodeFile(scratch, genesis: summary.genesis), options)
    guard let damage = report.damages.first else { return }
    throw CommandError(
      "the backup is damaged, so \(file) is not written: \(damage.text)",
      advice: "Take it from another node, and check this one with `rialto verify`.")
  }

  /// Waits until the current time is final at the node. The node then has every entry that any client has seen as
  /// final.
  /// - Returns: false if that does not happen in time.
  private func catchUp(_ client: RialtoClient) async throws(ClientError) -> Bool {
    let now = Stamp(milliseconds: try await client.clock().nowMilliseconds)
    do {
      _ = try await client.finalStamp(level: .atLeast(now, waitMilliseconds: Self.currentMilliseconds))
      return true
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.cause == .timedOut else { throw error }
      return false
    }
  }

  private func failure(_ error: ClientError, _ node: String) -> CommandError {
    guard case .requestRefused(let refusal) = error else {
      return CommandError(
        "the backup from \(node) was interrupted: \(error.cause)", advice: "Retry, or name another node.")
    }
    return CommandError("the backup from \(node) failed: \(refusal.text)")
  }
}

/// The output file of a backup, written atomically and fsynced in small steps.
private struct BackupOutputFile {
  /// One large sync at the end would stall the commits of a node on the same disk.
  private static let unsyncedBytesMax = 2 << 20

  let isStdout: Bool
  private(set) var byteCount = 0
  private let file: OutputFile
  private let replaces: Bool
  private var syncedBytes = 0
  private var progress = ProgressLine()

  init(_ path: String, replaces: Bool) throws {
    (isStdout, self.replaces) = (Files.isStdout(path), replaces)
    guard !isStdout || isatty(STDOUT_FILENO) == 0 else {
      throw CommandError("stdout is a terminal", advice: "Redirect it, or name a file.")
    }
    try OutputPaths.check(["FILE": path])
    var status = stat()
    if !isStdout, stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG {
      guard status.st_size == 0 || Files.descriptor(at: path) == nil else {
        throw CommandError("\(path) is an open file that is not empty", advice: "Give its name, to replace it.")
      }
      guard replaces || Files.descriptor(at: path) != nil else {
        throw CommandError("\(path) exists", advice: "Give another name, or --force to replace it.")
      }
    }
    file = try OutputFile(path, isSecret: true)
  }

  var draftPath: String? { file.draftPath }

  mutating func write(_ bytes: [UInt8]) throws {
    try file.write(bytes)
    byteCount += bytes.count
    progress.show("written \(byteCount.byteText)")
    guard byteCount - syncedBytes >= Self.unsyncedBytesMax else { return }
    try file.sync()
    syncedBytes = byteCount
  }

  func commit() throws {
    progress.clear()
    try file.commit(replacing: replaces)
  }
}
