import Backups
import CommandSupport
import Formats
import Foundation
import Inspect
import Membership
import Primitives
import Storage

extension Backup {
  /// Lends the path of a directory to unpack into. It is removed afterwards, also after a signal.
  static func withScratch(_ body: (String) throws -> Void) rethrows {
    let scratch = ScratchLocation.path("rialto-backup")
    defer { try? FileManager.default.removeItem(atPath: scratch) }
    // The copy is as large as a node's file, and may hold keys.
    let signals = StopSignals { number in
      try? FileManager.default.removeItem(atPath: scratch)
      ScratchLocation.removeAll()
      signal(number, SIG_DFL)
      kill(getpid(), number)
    }
    defer { signals.cancel() }
    try body(scratch)
  }

  /// As `unpack`, with its progress on stderr.
  package static func unpackShowingProgress(
    _ source: String, into directory: String, genesis: Genesis? = nil, dropsDamagedKeys: Bool = false
  ) throws -> BackupSummary {
    guard source != "-" || isatty(STDIN_FILENO) == 0 else {
      throw CommandError("stdin is a terminal", advice: "Pipe a backup into the command, or name its file.")
    }
    var line = ProgressLine()
    defer { line.clear() }
    do {
      return try unpack(source, into: directory, genesis: genesis, dropsDamagedKeys: dropsDamagedKeys) { progress in
        switch progress {
        case .reading(let bytes, let total):
          line.show("read \(bytes.byteText)" + (total.map { " of \($0.byteText)" } ?? ""))
        case .indexing(let done, let total): line.show("building index \(done + 1) of \(total)")
        }
      }
    } catch {
      guard case .full? = error as? StoreError else { throw error }
      throw CommandError(
        "there is no room in \(directory)", advice: "A backup unpacks to about four times its size: free that much.")
    }
  }
}

extension BackupSummary {
  /// A table for people, and notes on anything that the backup lacks.
  package var lines: [String] {
    let node = nodeName.isEmpty ? "an observer" : nodeName
    var table = TextTable([("taken", .left), ("\(Self.utc(takenMilliseconds)) from \(node)", .left)])
    table.add(["cluster", genesis.clusterID.prefix(16) + (isSecure ? ", secure" : "")])
    let counts = [entries.counted("entry"), orders.counted("order"), fills.counted("fill")]
    table.add(["holds", (counts + [transfers.counted("transfer")]).joined(separator: ", ")])
    if finalStamp > .zero {
      let end = isCut ? "checkpoint \(checkpointHash.prefix(16))" : "and all later entries that the node had stored"
      table.add(["up to", "\(Self.utc(finalStamp.milliseconds + 1)), \(end)"])
    }
    table.add(["history", historyBegins.map { "only after \(Self.utc($0.milliseconds + 1_000))" } ?? "whole"])
    return table.lines + notes.map { "note: \($0)" }
  }

  package var json: JSONLine {
    let hasCheckpoint = checkpointNumber > 0
    return JSONLine([
      "node": nodeName, "cluster": genesis.clusterID.description, "secure": isSecure, "taken_ms": takenMilliseconds,
      "final_stamp": finalStamp.description, "checkpoint": hasCheckpoint ? checkpointNumber : nil,
      "checkpoint_hash": hasCheckpoint ? checkpointHash.description : nil, "ends_at_checkpoint": isCut,
      "entries": entries, "orders": orders, "fills": fills, "transfers": transfers,
      "history_begins": historyBegins?.description, "notes": notes,
    ])
  }

  private static func utc(_ milliseconds: UInt64) -> String { EntryText.time(seconds: milliseconds / 1_000) }
}
