import Foundation
import RialtoClient
import Synchronization

/// Finds the node that runs as a service on this host, or in this container. `ClusterDirectory.hostNodeInstead` decides
/// when a command uses it.
package enum HostNode {
  static let variable = "RIALTO_DATA"
  private static let directoryDefault = "/var/lib/rialto"
  private static let chosen = Mutex<NodeDirectory?>(nil)

  /// Its key's file and its directory, once `choose` has found it. A user who can read that key needs no other.
  static var key: (path: String, directory: NodeDirectory)? {
    guard let files = chosen.withLock({ $0 }) else { return nil }
    let path = files.runningKeyPath
    return FileManager.default.isReadableFile(atPath: path) ? (path, files) : nil
  }

  static var pathInVariable: String? { ProcessInfo.processInfo.environment[variable].flatMap { $0.isEmpty ? nil : $0 } }

  /// The setting that selects the service's node; nil unless it has run, and this user can see that.
  static var settingOfService: String? {
    let hasRun = FileManager.default.fileExists(atPath: NodeDirectory(path: directoryDefault).storePath)
    return hasRun ? "\(variable)=\(directoryDefault)" : nil
  }

  /// Whether this host has such a directory.
  static var exists: Bool { pathInVariable != nil || FileManager.default.fileExists(atPath: directoryDefault) }

  /// Undoes `choose`.
  package static func forget() { chosen.withLock { $0 = nil } }

  /// - Returns: its address; nil if this host has no such directory.
  /// - Throws: `CommandError` if it has, and no node can be found there.
  static func choose() throws -> Address? {
    let given = pathInVariable
    let files = NodeDirectory(path: given ?? directoryDefault)
    guard exists else { return nil }
    if let address = files.running.flatMap({ Address($0.address) }) {
      chosen.withLock { $0 = files }
      return address
    }
    guard access(files.path, X_OK) == 0 || errno != EACCES else {
      throw CommandError(
        "no node was named, and this user may not look for one in \(files.path)",
        advice: "Run the command with sudo, name a node with --to host:port, or start `rialto demo`.")
    }
    throw CommandError(
      "no node was named, and none is running in \(files.path)" + (given == nil ? "" : ", which \(variable) names"),
      advice: "Start that node, or retry if it is starting. Or name one with --to host:port, or start `rialto demo`.")
  }
}
