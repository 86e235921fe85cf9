import Foundation
import NIOCore
import Provisioning
import RialtoClient

extension ClusterDirectory {
  private static let anyPort = "127.0.0.1:0"

  /// Prepares a node's directory, and has the node run: in a new process, or in this one.
  /// - Parameters:
  ///   - further: more arguments for a new process.
  ///   - run: starts the node, and returns once it listens and has published its record.
  package func launch<Node>(
    _ name: String, further: [String] = [],
    _ run: (NodeLaunch) async throws -> (Node, http: String?, fix: String?)
  ) async throws -> Node {
    try await invite(name)
    let settings = try settings()
    let (lastPort, http, fix) = (settings.nodePorts?[name], settings.httpAddresses?[name], settings.fixAddresses?[name])
    // Clients, pages and monitors find a restarted node where it was, unless that port is taken by now.
    func plan(after failure: String = "") throws -> NodeLaunch {
      func isUsable(_ place: String) -> Bool { Self.isFree(place) && !failure.contains("cannot listen on \(place):") }
      func port(_ last: String?) -> String { last.flatMap { isUsable($0) ? $0 : nil } ?? Self.anyPort }
      var launch = try prepare(name, settings, further)
      let host = launch.listen.host
      let wanted = [lastPort, launch.listen.port].compactMap { $0.map { Address(host: host, port: $0) } }
      launch.listen = wanted.first { isUsable($0.description) } ?? Address(host: host, port: 0)
      if settings.fix == true { launch.fix = port(fix) }
      if settings.http == true {
        launch.http = port(http)
        launch.clusterPath = isShared ? nil : path
      }
      return launch
    }
    let asked = try plan()
    let started: (node: Node, http: String?, fix: String?)
    do {
      started = try await run(asked)
    } catch {
      // The system may have given a port to another socket, also to one that has ended with this node.
      guard !(error is CancellationError), let free = try? plan(after: "\(error)"),
        (free.listen, free.http, free.fix) != (asked.listen, asked.http, asked.fix)
      else { throw error }
      started = try await run(free)
    }
    let port = node(name).running.flatMap { Address($0.address) }?.port
    if (port ?? lastPort, started.http ?? http, started.fix ?? fix) != (lastPort, http, fix) {
      try set(port: port, http: started.http, fix: started.fix, of: name)
    }
    return started.node
  }

  /// Whether a node could listen there.
  private static func isFree(_ text: String) -> Bool {
    guard let address = Address(text), let place = try? SocketAddress(ipAddress: address.host, port: Int(address.port))
    else { return false }
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
    guard descriptor >= 0 else { return false }
    defer { close(descriptor) }
    var on: Int32 = 1
    setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, socklen_t(MemoryLayout<Int32>.size))
    return place.withSockAddr { bind(descriptor, $0, socklen_t($1)) == 0 }
  }

  private func prepare(_ name: String, _ settings: Settings, _ further: [String]) throws -> NodeLaunch {
    let files = node(name)
    // If the directory was lost, create it again: the node then rejoins.
    try make(files.path)
    // Remove the record of an earlier process, whose pid may be reused.
    files.removeStaleRunning()
    // A local cluster's settings say which nodes belong to it.
    try LeftFile(in: files.path).remove()
    var launch = NodeLaunch(name: name, files: files, genesisPath: genesisPath, settings: settings, further: further)
    // Any one address would do; those of the others that run are all given, since some may be about to stop.
    if !further.contains("--peer") { launch.peers = try running().filter { $0.name != name }.map(\.address) }
    if isShared {
      launch.peers += contacts.map(\.description)
      (launch.listen, launch.secretPath) = (Self.sharedListen, secretPath)
      return launch
    }
    // A local cluster is open unless somebody has secured it. Another program gets its mode from its caller.
    launch.isInsecure = program == nil && !further.contains("--secure") && !SecureFile(in: files.path).isRemembered
    return launch
  }
}
