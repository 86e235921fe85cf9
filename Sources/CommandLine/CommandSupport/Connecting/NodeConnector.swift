import ArgumentParser
import Foundation
import RialtoClient

/// The options that select the nodes that a command connects to, and the account that it acts for.
package struct NodeOptions<Scope: AccountScope>: ParsableArguments {
  package init() {}

  @Option(
    help: ArgumentHelp(
      """
      Node names or host:port, separated by commas; the port defaults to 7001. (default: what RIALTO_CLUSTER or \
      RIALTO_DATA names, else the only local cluster, demo or node of this host)
      """,
      valueName: "nodes"))
  var to: AddressList?
  @OptionGroup var secret: ClusterSecretOption
  @Option(name: .customLong("account"), help: Scope.help) package var givenAccount: UInt64?

  package var namesNodes: Bool { to != nil }
  package var account: UInt64 { givenAccount ?? NodeConnector.ownAccount.value }

  /// The addresses in `--to`, or else those of the running nodes of the local cluster.
  package func addresses() async throws -> [Address] {
    // A fault of the key's file must not look like a node's refusal.
    _ = try ClientKey.given()
    return try await to.addressesOrLocal()
  }

  /// Connects to the first node that is ready, or else to one that answers.
  package func connectToAny() async throws -> RialtoClient {
    try await NodeConnector.connect(toAny: addresses(), account: AccountID(account))
  }

  package func connect(to address: Address, cluster: Hash256? = nil) async throws(ClientError) -> RialtoClient {
    try await NodeConnector.connect(to: address, account: AccountID(account), cluster: cluster)
  }
}

package enum NodeConnector {
  package typealias Reached = (address: Address, client: RialtoClient)

  private static let oneClusterAdvice = "give --to the nodes of one cluster only"

  package static var ownAccount: AccountID { (try? ClientKey.given()?.account) ?? AccountID(1) }

  /// - Parameters:
  ///   - credential: instead of that of `ClientKey`.
  ///   - cluster: the only one to take; nil takes any.
  package static func connect(
    to address: Address, account: AccountID = AccountID(1), credential: Credential? = nil, cluster: Hash256? = nil,
    requestTimeoutMilliseconds: Int64 = 10_000
  ) async throws(ClientError) -> RialtoClient {
    var credential = credential
    do { credential = try credential ?? ClientKey.given()?.credential } catch {
      throw .refused(Refusal(.badProof, "\(error)"))
    }
    return try await RialtoClient.connect(
      to: address, account: account, name: "rialto", clusterID: cluster,
      requestTimeoutMilliseconds: requestTimeoutMilliseconds, credential: credential)
  }

  /// Connects to the first ready node of a list, or else to one that answers. It tries every address of a name.
  /// - Parameter subject: the name of a node that the request is about. A list of several addresses skips it.
  /// - Throws: if none answers, or if nodes of two clusters do.
  package static func connect(
    toAny addresses: [Address], account: AccountID, about subject: String? = nil
  ) async throws -> RialtoClient {
    guard !addresses.isEmpty else {
      throw CommandError("no address was given", advice: "name a node with --to host:port")
    }
    _ = try ClientKey.given()
    do throws(ClientError) {
      return try await NodeSearch.choose(among: addresses) { address throws(ClientError) in
        let client = try await connect(to: address, account: account)
        guard addresses.count > 1, client.welcome.nodeName == subject else { return client }
        await client.close()
        throw ClientError.connectFailed(address, reason: "this request needs another member")
      }
    } catch {
      guard case .refused(let refusal) = error, refusal.code == .cluster else { throw error }
      throw CommandError(refusal.text, advice: oneClusterAdvice)
    }
  }

  /// - Throws: `CommandError` if the nodes belong to two clusters.
  package static func expectOneCluster(_ nodes: [Reached]) throws {
    guard let first = nodes.first, let other = nodes.first(where: { $0.client.clusterID != first.client.clusterID })
    else { return }
    let names = [first, other].map { "\($0.client.welcome.nodeName) (\($0.address))" }
    throw CommandError("\(names[0]) and \(names[1]) belong to different clusters", advice: oneClusterAdvice)
  }

  /// Connects to all nodes at once; fails if one cannot be reached, or belongs to another cluster.
  /// - Returns: the clients, in the order of the addresses.
  package static func connect(toAll addresses: [Address], account: AccountID) async throws -> [RialtoClient] {
    let clients = try await addresses.mapAtOnce { try await connect(to: $0, account: account) }
    try expectOneCluster(zip(addresses, clients).map { ($0, $1) })
    return clients
  }
}

extension Array where Element: Sendable {
  /// Does something with all elements at once; fails if it fails with one.
  package func mapAtOnce<Value: Sendable>(
    _ body: @escaping @Sendable (Element) async throws -> Value
  ) async throws -> [Value] {
    try await withThrowingTaskGroup(of: (Int, Value).self) { group in
      for (index, element) in enumerated() { group.addTask { (index, try await body(element)) } }
      var values = [Value?](repeating: nil, count: count)
      for try await (index, value) in group { values[index] = value }
      return values.compactMap { $0 }
    }
  }
}

/// Reads `symbol`, which people may write in lower case.
package func parseSymbol(_ text: String) throws -> Symbol {
  guard let symbol = Symbol(text.uppercased()) else {
    throw CommandError(
      "'\(text)' is not a symbol",
      advice: "a symbol has 1 to \(Limits.symbolBytesMax) of the characters A-Z 0-9 - . _ /")
  }
  return symbol
}
