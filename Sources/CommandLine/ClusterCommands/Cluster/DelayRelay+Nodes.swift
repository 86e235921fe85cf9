import Measuring

extension DelayRelay {
  /// Relays between the nodes of a local cluster until `stop`.
  /// - Parameter names: one for each member of the relay.
  /// - Returns: the arguments with which the node of each name uses the relay, at every start.
  package func start(between names: [String]) throws -> @Sendable (String) -> [String] {
    let ports = try PeerPrograms.freePorts(names.count)
    let dialled = try start(to: ports).map { "127.0.0.1:\($0)" }
    return { name in
      let index = names.firstIndex(of: name) ?? 0
      // A node without a peer would dial the running nodes at their own ports.
      let peers = index == 0 ? dialled.dropFirst().prefix(1) : dialled[..<index]
      return ["--listen", "127.0.0.1:\(ports[index])", "--advertise", dialled[index]]
        + peers.flatMap { ["--peer", $0] }
    }
  }
}
