import Gateway
import Logging
import RialtoClient
import Synchronization
import Testing

/// One column of the matrix of reads and faults: a node, and a gateway that knows no other node.
final class MatrixNode: Sendable {
  enum Fault: Hashable {
    case stalled(DiskStage)
    /// The node still believes that it is current.
    case freshCut
    /// The node knows that it is stale.
    case oldCut
    case rebuild
    case joinFromSnapshot
  }

  let cluster: TestCluster
  let name: String
  let fault: Fault?
  let gateway: Gateway
  let http: HTTPTrader
  /// A session answers one request at a time. They log on before the fault, because a logon needs a majority.
  let fix: [FIXTrader]
  private let connection = Mutex<RialtoClient?>(nil)

  init(_ name: String, _ fault: Fault?, in cluster: TestCluster) async throws {
    let anyPort = Address(host: "127.0.0.1", port: 0)
    var configuration = GatewayConfiguration(
      listen: anyPort, nodes: [try cluster.address(name)],
      logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
    configuration.fix = anyPort
    let (gateway, address) = try await Gateway.start(configuration)
    let http = HTTPTrader(address: address)
    (self.cluster, self.name, self.fault, self.gateway, self.http) = (cluster, name, fault, gateway, http)
    try await eventually("the gateway of \(name) shows the book") { try await http.get("depth").status == 200 }
    let fixAddress = try #require(await gateway.fixAddress)
    fix = try await Array(0..<(fault == nil ? 1 : 6)).concurrently { _ in try await FIXTrader.loggedOn(to: fixAddress) }
  }

  /// The connection that queries share.
  func client() async throws -> RialtoClient {
    if let client = connection.withLock({ $0 }), client.isConnected { return client }
    let client = try await connect()
    connection.withLock { $0 = client }
    return client
  }

  /// `TestCluster.connect` searches the whole log each time, which is too slow for every cell.
  func connect() async throws -> RialtoClient {
    try await RialtoClient.connect(
      to: cluster.address(name), account: AccountID(1), timeoutMilliseconds: Patience.milliseconds,
      requestTimeoutMilliseconds: Patience.milliseconds)
  }
}
