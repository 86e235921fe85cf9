import RialtoClient

/// The settings of one start of a local cluster's node. A new process gets them as `arguments`; a peer turns them into
/// the configuration of the node in its own process.
package struct NodeLaunch: Sendable {
  package let name: String
  package let files: NodeDirectory
  package let genesisPath: String
  package let settings: ClusterDirectory.Settings
  /// More arguments for a new process.
  let further: [String]
  package var listen = Address(host: "127.0.0.1", port: 0)
  package var peers: [String] = []
  /// Where a gateway answers HTTP and FIX; nil if it does not.
  package var http: String?
  package var fix: String?
  package var isInsecure = false
  /// Whether the node accepts injected faults.
  package var isDemo = true
  /// The file of the cluster secret; nil if there is none.
  package var secretPath: String?
  /// The directory that the buttons of the node's page control; nil for a page without them.
  package var clusterPath: String?

  /// The arguments of `rialto node`.
  package var arguments: [String] {
    let options: KeyValuePairs<String, String?> = [
      "--data": files.path, "--genesis": genesisPath, "--listen": listen.description, "--fanout": "\(settings.fanout)",
      "--log-level": settings.logLevel, "--name": name, "--http": http, "--fix": fix, "--cluster-secret": secretPath,
      "--cluster-dir": clusterPath,
    ]
    var arguments: [String] = []
    for case (let option, let value?) in options { arguments += [option, value] }
    if isDemo { arguments.append("--demo") }
    if isInsecure { arguments.append("--insecure") }
    for peer in peers { arguments += ["--peer", peer] }
    for (option, value) in settings.nodeOptions ?? [:] { arguments += [option, value] }
    return arguments + further
  }
}
