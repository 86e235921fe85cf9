import ArgumentParser
import CommandSupport
import Server

/// The gateway of `rialto peer`, which serves its live page, HTTP and FIX. A `Peer` in another program has none.
struct PeerPage: Sendable {
  let gateway: RunningGateway
  private let keyWatch: Task<Void, Never>?

  /// - Returns: nil if the cluster's nodes run without a gateway.
  init?(_ launch: NodeLaunch, _ configuration: NodeConfiguration, _ server: NodeServer) async throws {
    let options = try NodeCommand.parse(launch.arguments)
    let ports = try options.gateway.ports(http: options.http, fix: options.fix)
    guard let gateway = try await RunningGateway(options.gatewayConfiguration(ports, beside: configuration), in: server)
    else { return nil }
    (self.gateway, keyWatch) = (gateway, gateway.followKeys(of: server))
  }

  /// Call it once.
  func close() async {
    await [keyWatch].end()
    await gateway.gateway.stop()
  }
}
