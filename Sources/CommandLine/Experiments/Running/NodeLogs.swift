import ClusterCommands
import CommandSupport
import Foundation
import Storage
import Synchronization

/// Keeps the node logs of the clusters that this process has run. The logs need keeping because a benchmark's verdict
/// is known only after the clusters' files are removed.
package enum NodeLogs {
  private static let copies = ScratchLocation.path("logs")
  private static let state = Mutex((clusters: 0, hasDrop: false))

  /// A cluster has dropped a writer that had no fault.
  package static func noteDrop() { state.withLock { $0.hasDrop = true } }

  /// Copies the logs of a cluster that has ended.
  /// - Parameter label: begins the names of the copies; nil numbers the clusters.
  package static func collect(of cluster: LocalCluster, as label: String? = nil) {
    guard !cluster.names.isEmpty else { return }
    let number = state.withLock { state in
      state.clusters += 1
      return state.clusters
    }
    try? FileManager.default.createDirectory(
      atPath: copies, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
    for name in cluster.names {
      let log = cluster.directory.node(name).logPath
      try? FileManager.default.copyItem(atPath: log, toPath: "\(copies)/\(label ?? "cluster\(number)")-\(name).log")
    }
  }

  /// After a failure or a drop, moves the copies to a place that outlasts this process, and names it.
  static func keepIfNeeded(hasFailed: Bool) {
    let (clusters, hasDrop) = state.withLock { exchange(&$0, with: (0, false)) }
    guard clusters > 0, hasFailed || hasDrop else { return }
    let place = ScratchLocation.parent + "/rialto-" + URL(fileURLWithPath: copies).lastPathComponent
    let outcome = rename(copies, place) == 0 ? "are in \(place)" : "could not be kept in \(place)"
    Output.note("\(hasDrop ? "a writer was dropped" : "the run failed"); the nodes' logs \(outcome)")
  }
}
