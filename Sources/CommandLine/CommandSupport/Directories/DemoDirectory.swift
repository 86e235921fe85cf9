import Foundation
import Storage

/// The temporary directory of one running demo. The directory and its nodes are removed when the demo ends, even if the
/// demo is killed.
///
/// All demos of a user share one parent directory, where other commands find them. A demo keeps its directory locked,
/// so an unlocked directory is left over from a demo that has ended.
package final class DemoDirectory: @unchecked Sendable {
  package let cluster: ClusterDirectory
  private let lock: FileLock
  /// A shell that waits for the end of its input. It cleans up after a demo that was killed.
  private let janitor = Process()
  private let janitorInput = Pipe()

  private static var parent: String {
    URL(fileURLWithPath: "\(ScratchLocation.parent)/rialto-demo-\(geteuid())").standardized.path
  }

  /// Removes leftovers, and creates an empty directory.
  package init() async throws {
    let parent = Self.parent
    guard mkdir(parent, 0o700) == 0 || errno == EEXIST else {
      throw Files.failure("cannot create \(parent)", advice: "Set TMPDIR to a writable directory.")
    }
    guard Self.isPrivate(parent) else {
      throw CommandError(
        "\(parent) is not a directory that only you can write", advice: "Remove it, or set TMPDIR to another place.")
    }
    // Another demo must not take the new directory for a leftover before it is locked.
    let turn = try FileLock.acquire(parent + "/lock")
    defer { turn.release() }
    for leftover in Self.all() where !FileLock.isHeld(leftover.path) {
      _ = try await leftover.stop(leftover.nodesOnDisk())
      try? FileManager.default.removeItem(atPath: leftover.path)
    }
    // A demo in another process namespace may have this number.
    var path = "\(parent)/\(getpid())"
    while mkdir(path, 0o700) != 0 {
      guard errno == EEXIST else { throw Files.failure("cannot create \(path)", advice: "Is the disk full?") }
      path += "0"
    }
    cluster = ClusterDirectory(path: path)
    do throws(FileError) {
      let lock = try FileLock(opening: path, flags: O_RDONLY | O_DIRECTORY)
      try lock.lock()
      self.lock = lock
    } catch {
      throw CommandError("\(path) cannot be locked: \(error)")
    }
    try startJanitor()
  }

  private func startJanitor() throws {
    let script = #"trap '' HUP INT TERM; read -r _; "$0" cluster down --remove --dir "$1"; rm -rf -- "$1""#
    janitor.executableURL = URL(fileURLWithPath: "/bin/sh")
    janitor.arguments = ["-c", script, try Program.rialto.path(), cluster.path]
    janitor.standardInput = janitorInput
    janitor.standardOutput = FileHandle.nullDevice
    janitor.standardError = FileHandle.nullDevice
    try janitor.run()
  }

  /// Call it once the nodes and their files are gone.
  package func dismissJanitor() {
    if janitor.isRunning { kill(janitor.processIdentifier, SIGKILL) }
    janitor.waitUntilExit()
  }

  /// The clusters of this user's running demos, the oldest first.
  static func running() -> [ClusterDirectory] {
    all().filter { FileLock.isHeld($0.path) }
      .compactMap { cluster in
        let attributes = try? FileManager.default.attributesOfItem(atPath: cluster.genesisPath)
        return (attributes?[.modificationDate] as? Date).map { (cluster: cluster, created: $0) }
      }
      .sorted { $0.created < $1.created }.map(\.cluster)
  }

  private static func all() -> [ClusterDirectory] {
    guard isPrivate(parent), let names = try? FileManager.default.contentsOfDirectory(atPath: parent) else { return [] }
    return names.filter { $0.allSatisfy(\.isNumber) }.map { ClusterDirectory(path: parent + "/" + $0) }
  }

  /// In a shared place, another user could have put a directory or a link there first.
  private static func isPrivate(_ path: String) -> Bool {
    var status = stat()
    return lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR && status.st_uid == geteuid()
      && status.st_mode & 0o022 == 0
  }
}
