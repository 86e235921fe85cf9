import ArgumentParser
import Foundation
import RialtoClient

/// An argument with one or more nodes, separated by commas: node names, hosts or `host:port`.
package struct AddressList: ExpressibleByArgument {
  package let words: [String]

  package init?(argument: String) {
    words = argument.split(separator: ",", omittingEmptySubsequences: false)
      .map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }
    guard words.allSatisfy({ (try? Address.peer($0)) != nil }) else { return nil }
  }

  /// Whether a word may be the name of a node.
  package var hasNames: Bool { words.contains(where: NodeNames.mayBeName) }

  /// An address for each word. See `NodeNames.resolve`.
  /// - Throws: `CommandError` also if a named node is not running.
  package func addresses(in directory: ClusterDirectory? = nil, asksHostNode: Bool = true) async throws -> [Address] {
    try await NodeNames.resolve(words, in: directory, asksHostNode: asksHostNode).map { place in
      switch place {
      case .address(let address): return address
      case .stopped(let name, let path):
        let cluster = ClusterDirectory(path: String(path.dropLast(name.count + 1)))
        throw CommandError(
          "\(name) is not running", advice: "Name another node, or start it with `rialto cluster up\(cluster.option)`.")
      }
    }
  }
}

extension AddressList? {
  /// The addresses in `--to`, or else those of the running nodes of the local cluster.
  package func addressesOrLocal() async throws -> [Address] {
    guard let self else { return try ClusterDirectory.localAddresses() }
    return try await self.addresses()
  }
}

package enum NodePlace: Equatable, Sendable {
  case address(Address)
  /// A node of a local cluster that is not running, and its data directory.
  case stopped(name: String, directory: String)
}

/// Finds the nodes that words on a command line stand for.
package enum NodeNames {
  static func mayBeName(_ word: String) -> Bool { !word.contains(":") && IPAddress(word) == nil }

  /// A word without a port is a node of the cluster that a command without `--to` would use, or else a host.
  /// - Parameters:
  ///   - directory: the local cluster, if an option names it.
  ///   - asksHostNode: whether this host's node may be asked for its members. If they are meant, `ClientKey.given`
  ///     returns that node's key from now on.
  /// - Returns: a place for each word.
  /// - Throws: `CommandError` if a word could be a node and a host, or if it is neither.
  package static func resolve(
    _ words: [String], in directory: ClusterDirectory? = nil, asksHostNode: Bool = true
  ) async throws -> [NodePlace] {
    let addresses = try words.map { word in
      guard let address = try? Address.peer(word) else {
        throw CommandError("'\(word)' is neither a node's name nor host:port")
      }
      return address
    }
    if let members = await membersOfSharedCluster(words, addresses, in: directory) {
      return members.map(NodePlace.address)
    }
    let asHosts = addresses.map(NodePlace.address)
    guard words.contains(where: mayBeName) else { return asHosts }
    let localNames = try directory?.settings().names ?? ClusterDirectory.localNames
    guard !localNames.isEmpty || asksHostNode && HostNode.exists else { return asHosts }
    let unresolved = try await Array(zip(words, addresses)).mapAtOnce { word, address in
      mayBeName(word) && (try? address.lookUp()) == nil ? [word] : []
    }.flatMap(\.self)

    if localNames.isEmpty {
      guard !unresolved.isEmpty, let members = await membersOfHostNode() else { return asHosts }
      let found = words.compactMap { members[$0] }
      if found.count == words.count { return found.map(NodePlace.address) }
      // Hosts that the user has named must not get the node's key.
      HostNode.forget()
      guard unresolved.count == words.count, let word = words.first(where: { members[$0] == nil }) else {
        return asHosts
      }
      throw unknown(word, in: "this host's cluster", Array(members.keys))
    }

    // A list of hosts stays usable while one of them does not resolve.
    guard words.contains(where: localNames.contains) || unresolved.count == words.count else { return asHosts }
    // This throws if several clusters could be meant.
    if directory == nil { _ = try ClusterDirectory.hostNodeInstead() }
    let cluster = try directory ?? ClusterDirectory.local
    if words.allSatisfy(localNames.contains) { cluster.select() }
    return try zip(words, addresses).map { word, host in
      guard localNames.contains(word) else {
        if unresolved.contains(word) { throw unknown(word, in: "the cluster in \(cluster.path)", localNames) }
        return .address(host)
      }
      let address = cluster.node(word).running.flatMap { Address($0.address) }
      guard unresolved.contains(word) else {
        throw CommandError(
          "'\(word)' is both a host and a node of the cluster in \(cluster.path)",
          advice: "Write \(host) for the host" + (address.map { ", or \($0) for the node." } ?? "."))
      }
      return address.map(NodePlace.address) ?? .stopped(name: word, directory: cluster.node(word).path)
    }
  }

  private static func unknown(_ word: String, in cluster: String, _ names: [String]) -> CommandError {
    CommandError(
      "'\(word)' is neither a node of \(cluster) nor a known host",
      advice: "Name one of \(names.sorted(byName: \.self).joined(separator: ", ")), or give host:port.")
  }

  /// The addresses that this host's node knows, by name; nil if it cannot be asked.
  private static func membersOfHostNode() async -> [String: Address]? {
    guard let home = try? ClusterDirectory.hostNodeInstead(),
      let client = try? await NodeConnector.connect(to: home, account: NodeConnector.ownAccount)
    else {
      HostNode.forget()
      return nil
    }
    return await members(knownTo: client)
  }

  /// Selects the local cluster if it is shared, and if each word is the name or the address of one of its members.
  /// - Returns: the addresses of those members; nil if the cluster is not meant.
  private static func membersOfSharedCluster(
    _ words: [String], _ addresses: [Address], in directory: ClusterDirectory?
  ) async -> [Address]? {
    guard let cluster = directory ?? (HostNode.pathInVariable == nil ? try? ClusterDirectory.local : nil),
      let credential = cluster.credential, let line = try? cluster.joinLine(),
      let home = cluster.demoNodes.first(where: { $0.address != nil && !$0.isPaused })?.address,
      let client = try? await NodeConnector.connect(to: home, credential: credential)
    else { return nil }
    let members = await members(knownTo: client)
    let known = line.addresses + Array(members.values)
    let found = zip(words, addresses).compactMap { word, address -> Address? in
      if known.contains(address) { return address }
      // A word that is a host too is ambiguous.
      return members[word].flatMap { (try? address.lookUp()) == nil ? $0 : nil }
    }
    guard found.count == words.count else { return nil }
    cluster.select()
    return found
  }

  /// The addresses by name. It closes the client.
  private static func members(knownTo client: RialtoClient) async -> [String: Address] {
    var members = [client.welcome.nodeName: client.address]
    for peer in (try? await client.peers()) ?? [] where members[peer.name] == nil {
      if let address = Address(peer.address), address.port > 0 { members[peer.name] = address }
    }
    await client.close()
    return members
  }
}
