import CommandSupport
import Foundation
import Provisioning
import Server
import Storage

/// The data directory that a restore fills. It may be a mount point, so the restore works in a subdirectory.
///
/// The subdirectory exists until every file is in place, and no node starts while it exists.
struct RestoreTarget {
  private static let workName = "restoring"
  /// The files that a restore moves into place.
  private static let names = ["key", "genesis.json", "secure", "accounts", Store.fileName]
  /// A directory with one of these has belonged to a node.
  private static let nodeNames = names + [TokenFile.name, "invitation", "journal", Store.fileName + "-wal"]

  let path: String

  var work: String { path + "/" + Self.workName }
  var isInterrupted: Bool { exists(work) }

  /// Locks the directory, and removes what an interrupted restore has left in it.
  /// - Returns: the lock, which also keeps a node from starting.
  func begin() throws -> FileLock {
    let manager = FileManager.default
    try check()
    try NodeDirectory(path: path).create()
    let lock = try FileLock.acquire(path + "/" + Store.lockFileName, secondsMax: 2)
    try check()
    if mkdir(work, 0o700) != 0 {
      guard errno == EEXIST else { throw Files.failure("cannot write to \(path)", advice: "Choose another --data.") }
      for name in Self.names where exists(path + "/" + name) { try manager.removeItem(atPath: path + "/" + name) }
      for name in try manager.contentsOfDirectory(atPath: work) { try manager.removeItem(atPath: work + "/" + name) }
    }
    try Store.syncDirectory(path)
    return lock
  }

  private func check() throws {
    // Only a node makes the other files, so they show that one was copied here after an interrupted restore.
    let signs = isInterrupted ? Self.nodeNames.filter { !Self.names.contains($0) } : Self.nodeNames
    guard let name = signs.last(where: { exists(path + "/" + $0) }) else { return }
    throw CommandError(
      "\(path) belongs to a node: it has '\(name)'",
      advice: "Restore into a new or empty directory; a restore overwrites nothing.")
  }

  /// Moves the files into place. Root gives them to the directory's owner, who will run the node.
  func finish() throws {
    var owner = stat()
    let givesAway = geteuid() == 0 && stat(path, &owner) == 0
    for name in Self.names where exists(work + "/" + name) {
      guard rename(work + "/" + name, path + "/" + name) == 0 else { throw Files.failure("cannot write to \(path)") }
    }
    for name in Self.names + [Store.lockFileName] where givesAway {
      _ = lchown(path + "/" + name, owner.st_uid, owner.st_gid)
    }
    try Store.syncDirectory(path)
    try FileManager.default.removeItem(atPath: work)
    for directory in [path, path + "/.."] { try Store.syncDirectory(directory) }
  }

  /// Frees the space of a restore that has failed. The folder stays, so that no node founds an empty cluster here.
  func abandon() {
    for name in (try? FileManager.default.contentsOfDirectory(atPath: work)) ?? [] {
      try? FileManager.default.removeItem(atPath: work + "/" + name)
    }
  }

  /// - Throws: if a restore is in progress, or has not finished.
  func expectNoRestore() throws {
    guard isInterrupted else { return }
    throw CommandError(
      "a restore into \(path) has not finished", advice: "Run `rialto restore` again, or empty the directory.")
  }

  private func exists(_ path: String) -> Bool { access(path, F_OK) == 0 }
}
