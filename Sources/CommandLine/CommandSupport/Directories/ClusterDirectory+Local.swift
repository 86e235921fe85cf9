import Foundation
import RialtoClient

/// The cluster that a command means when it is given neither `--dir` nor `--to`.
extension ClusterDirectory {
  package static let variable = "RIALTO_CLUSTER"
  static let pathDefault = "rialto-cluster"

  /// The directory in `RIALTO_CLUSTER`, or else `rialto-cluster`. It need not exist.
  static var usual: ClusterDirectory {
    ClusterDirectory(path: pathInVariable ?? ClusterDirectory.pathDefault)
  }

  /// As `usual`; but without the variable and without that directory, the user's oldest running demo.
  package static var local: ClusterDirectory {
    guard pathInVariable == nil, !usual.exists(usual.path) else { return usual }
    return DemoDirectory.running().first ?? usual
  }

  /// The nodes of `local` that can answer; without such a cluster, this host's node.
  /// - Throws: `CommandError` if there is none.
  package static func localAddresses() throws -> [Address] {
    let directory = local
    guard directory.exists(directory.settingsPath) else {
      if pathInVariable == nil, let address = try HostNode.choose() { return [address] }
      throw CommandError(
        pathInVariable.map { "there is no cluster in \($0), which \(variable) names" }
          ?? "no node was named, and no local cluster is running",
        advice: "Name a node with --to host:port, or start `rialto demo`.")
    }
    let running = try directory.running()
    guard !running.isEmpty else { throw directory.nothingRuns }
    let awake = running.filter { !ProcessTable.isStopped($0.pid) }
    return (awake.isEmpty ? running : awake).compactMap { Address($0.address) }
  }

  private static var pathInVariable: String? {
    ProcessInfo.processInfo.environment[variable].flatMap { try? DirectoryOption.plain($0) }
  }
}
