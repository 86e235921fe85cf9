import Foundation
import Reports
import RialtoClient
import Synchronization

/// The cluster that a command means when it is given neither `--dir` nor `--to`.
extension ClusterDirectory {
  private static let selected = Mutex<ClusterDirectory?>(nil)

  /// The file of the secret, if the command connects to a shared cluster.
  static var selectedSecretPath: String? { selected.withLock { $0 }.flatMap { $0.isShared ? $0.secretPath : nil } }

  /// Records that the command connects to this cluster, so that `ClientKey.given` finds its secret.
  @discardableResult
  func select() -> ClusterDirectory {
    Self.selected.withLock { $0 = self }
    return self
  }

  /// The directory in `RIALTO_CLUSTER`, or else `rialto-cluster`. It need not exist.
  static var usual: ClusterDirectory { ClusterDirectory(path: usualPath) }

  /// As `usual`; but without the variable and without that directory, the user's running demo.
  /// - Throws: `CommandError` if several could be meant.
  package static var local: ClusterDirectory {
    get throws {
      guard pathInVariable == nil else { return usual }
      let found = unnamed
      guard found.count <= 1 else { throw ambiguity(found.map(\.setting)) }
      return found.first ?? usual
    }
  }

  /// The node of this host, if a command means that and not `local`. A variable outranks whatever merely exists.
  /// - Throws: `CommandError` if several could be meant, or if the node is meant and does not run.
  package static func hostNodeInstead() throws -> Address? {
    switch (pathInVariable, HostNode.pathInVariable) {
    case (let cluster?, let node?):
      throw CommandError(
        "\(variable) names \(cluster), but \(HostNode.variable) names \(node)",
        advice: "Unset one of them, or name a node with --to host:port.")
    case (_?, nil): return nil
    case (nil, _?): return try HostNode.choose()
    case (nil, nil):
      // A script that sets a variable from another, unset one does not mean whatever cluster happens to run.
      let environment = ProcessInfo.processInfo.environment
      if let empty = ["RIALTO_TO", variable, HostNode.variable].first(where: { environment[$0] == "" }) {
        throw CommandError(
          "\(empty) is empty", advice: "Give it a value, unset it, or name a node with --to host:port.")
      }
      let found = unnamed.filter { $0.exists($0.settingsPath) }
      guard !found.isEmpty else { return try HostNode.choose() }
      guard let service = HostNode.settingOfService else { return nil }
      throw ambiguity(found.map(\.setting) + [service])
    }
  }

  /// The names of the nodes of all clusters that `local` could mean.
  static var localNames: [String] {
    let clusters = pathInVariable != nil ? [usual] : HostNode.pathInVariable != nil ? [] : unnamed
    return clusters.flatMap { (try? $0.settings().names) ?? [] }
  }

  /// The clusters that are found without a variable.
  private static var unnamed: [ClusterDirectory] {
    (usual.exists(usual.path) ? [usual] : []) + DemoDirectory.running()
  }

  private var setting: String { "\(Self.variable)=\(path.quotedForShell)" }

  private static func ambiguity(_ settings: [String]) -> CommandError {
    CommandError(
      "several clusters could be meant", quoted: settings.map { "export " + $0 },
      advice: "Choose one with one of these lines, or name it with --to or --dir.")
  }

  /// The nodes that can answer a command without `--to`.
  /// - Throws: `CommandError` if there is none, or if several clusters could be meant.
  package static func localAddresses() throws -> [Address] {
    if let address = try hostNodeInstead() { return [address] }
    let directory = try local.select()
    guard directory.exists(directory.settingsPath) else {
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

  /// Every node of this cluster, whether its process runs, is paused or has ended.
  package var demoNodes: [DemoNode] {
    ((try? settings().names) ?? []).map { name in
      let running = node(name).running
      return DemoNode(
        name: name, address: running.flatMap { Address($0.address) }, http: running?.http,
        isPaused: running.map { ProcessTable.isStopped($0.pid) } ?? false)
    }
  }
}
