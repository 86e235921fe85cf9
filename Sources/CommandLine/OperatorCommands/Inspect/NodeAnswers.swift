import CommandSupport
import RialtoClient

/// The answers of one cluster's nodes to a request.
struct NodeAnswers<Row> {
  var rows: [Row] = []
  /// The node that gave each row, in the order of the rows. Nodes that gave only their status may follow.
  var nodes: [(address: Address, status: NodeStatus)] = []
  var failures: [(address: Address, error: any Error)] = []

  var unreachable: [String] { failures.map(\.address.description) }
  var missing: [MissingNode] { MissingNode.among(nodes.map(\.status)).sorted(byName: \.name) }

  /// Says on stderr which nodes were not reached.
  /// - Throws: if that is all of them.
  func reportFailures() throws {
    guard !rows.isEmpty else { throw failures.first?.error ?? CommandError("no node was reached") }
    for (address, error) in failures { Output.note("\(address): \(error)") }
  }

  /// A line for each missing node, with what ends that.
  var missingLines: [String] {
    let member = nodes.filter { $0.status.origin != nil }.max { $0.status.view < $1.status.view }
    return missing.map { node in
      if nodes.contains(where: { $0.status.name == node.name && $0.status.hasDiskOutage }) {
        return "\(node.name) runs, but cannot write to its disk"
      }
      if nodes.contains(where: { $0.status.name == node.name && $0.status.isObserver != true }) {
        return "\(node.name) runs, but the other nodes report it missing; it rejoins once it reaches a majority"
      }
      let place = node.address.isEmpty ? "" : " (\(node.address))"
      guard let member, !member.status.writerNames.contains(node.name) else {
        return "\(node.name)\(place) is down or cut off: start it, or repair the network"
      }
      return "\(node.name)\(place) is down or cut off: start it, or, if it will never return, run `rialto leave "
        + "\(node.name.quotedForShell) --to \(member.address)`"
    }
  }
}

extension NodeStatus {
  fileprivate var hasDiskOutage: Bool { self.health == Self.diskFull || self.tablesLock != nil && !self.ready }
}

extension NodeOptions {
  /// A missing node is usually down, so it gets little time.
  private static var missingMilliseconds: Int64 { 1_000 }

  /// The missing nodes that cannot write to their disks. Such a node drops its links, and so looks down to the others.
  func diskOutages(
    missedIn answers: NodeAnswers<RialtoClient>
  ) async throws -> [(address: Address, status: NodeStatus)] {
    let asked = answers.nodes.map(\.status.name)
    let addresses = answers.missing.filter { !asked.contains($0.name) }.compactMap { Address($0.address) }
    let (cluster, credential) = (answers.rows.first?.clusterID, try ClientKey.given()?.credential)
    let statuses = try await addresses.mapAtOnce { [account] address in
      try? await RialtoClient.connect(
        to: address, account: AccountID(account), name: "rialto", clusterID: cluster,
        timeoutMilliseconds: Self.missingMilliseconds, requestTimeoutMilliseconds: Self.missingMilliseconds,
        credential: credential
      ).briefStatus()
    }
    return zip(addresses, statuses).compactMap { address, status in
      status.flatMap { $0.hasDiskOutage ? (address, $0) : nil }
    }
  }

  /// Asks the given nodes, and with `isWhole` also the members that they know of.
  /// - Parameter body: gives what is wanted of a node, and its status.
  /// - Throws: if the given nodes belong to two clusters.
  func ask<Row>(
    isWhole: Bool, _ body: (RialtoClient, Address) async throws -> (Row, NodeStatus)
  ) async throws -> NodeAnswers<Row> {
    var answers = NodeAnswers<Row>()
    let given = try await addresses()
    var waiting = given
    var asked: Set<Address> = []
    var first: NodeConnector.Reached?
    while !waiting.isEmpty {
      let address = waiting.removeFirst()
      guard asked.insert(address).inserted else { continue }
      // A node of another cluster may listen where a member once did.
      let cluster = given.contains(address) ? nil : first?.client.clusterID
      let client: RialtoClient
      do { client = try await connect(to: address, cluster: cluster) } catch {
        answers.failures.append((address, error))
        continue
      }
      if let first {
        try NodeConnector.expectOneCluster([first, (address, client)])
      } else {
        first = (address, client)
      }
      do {
        let (row, status) = try await body(client, address)
        // A member that the others have dropped and lost is reported as missing. Asking it could take a timeout.
        let peers = status.peers.filter { $0.connected || status.writerNames.contains($0.name) }
        if isWhole { waiting += peers.compactMap { Address($0.address) } }
        // Two addresses may lead to one node.
        if let known = answers.nodes.firstIndex(where: { $0.status.nodeID == status.nodeID }) {
          // A name with several addresses, such as a Kubernetes service, is not the address of one node.
          let places = await NodeSearch.addresses(of: answers.nodes[known].address)
          if places.count(where: { HostReach(host: $0.host) == .network }) > 1 {
            answers.nodes[known].address = address
          }
          continue
        }
        answers.rows.append(row)
        answers.nodes.append((address, status))
      } catch {
        answers.failures.append((address, error))
      }
    }
    return answers
  }
}
