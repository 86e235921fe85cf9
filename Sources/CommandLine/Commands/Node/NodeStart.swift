import CommandSupport
import Provisioning
import RialtoClient
import Server

/// Starts a node with the port and the peer addresses that its data directory has saved from earlier runs.
struct NodeStart {
  /// Under a service manager, where a port that the system picks would help nobody.
  private static let servicePort: UInt16 = 7001

  let isListenGiven: Bool
  let isService: Bool

  /// - Throws: `CommandError` if the node in this directory has left its cluster.
  static func expectNotLeft(_ data: String, rejoins: Bool) throws {
    if rejoins { try LeftFile(in: data).remove() }
    guard LeftFile(in: data).exists else { return }
    throw CommandError(
      "the node in \(data) has left its cluster",
      advice: "To let it join again, start it once with --rejoin. A secure node also needs --cluster-secret, or "
        + "--join with a new invitation.")
  }

  func run(_ given: NodeConfiguration) async throws -> NodeServer {
    var configuration = given
    // A local cluster names the peers at each start, unless it is shared with other machines.
    let usesSaved = !given.isDemo || given.clusterSecret != nil
    configuration.remembersAddresses = usesSaved || given.isSecure
    let saved = usesSaved ? AddressFile.load(from: given.dataDirectory) : nil
    configuration.peers += (saved?.peers ?? []).filter { !given.peers.contains($0) }
    guard !isListenGiven, given.listen.port == 0 else { return try await NodeServer.start(configuration) }
    // Only the port is reused: a forgotten option must not expose the node to the network.
    configuration.listen = Address(host: given.listen.host, port: saved?.port ?? (isService ? Self.servicePort : 0))
    do {
      return try await NodeServer.start(configuration)
    } catch let error as StartError where error.isOfAddress && configuration.listen.port != 0 && !isService {
      // The system picked that port, and may have given it to another program since.
      given.logger.warning("port \(configuration.listen.port) of the last start is taken; using another one")
      configuration.listen = given.listen
      return try await NodeServer.start(configuration)
    }
  }
}
