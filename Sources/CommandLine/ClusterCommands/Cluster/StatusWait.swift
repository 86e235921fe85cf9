import CommandSupport
import RialtoClient

/// Polls a node that has just started. It reconnects, because a node that installs a snapshot closes its connections.
struct StatusWait {
  let seconds: Int
  var everyMilliseconds = 10
  let connect: () async throws -> RialtoClient

  /// - Returns: an open connection, and the wanted status; nil if that did not come in time.
  /// - Throws: if the node no longer listens.
  func until(_ isWanted: (NodeStatus) -> Bool) async throws -> (client: RialtoClient, status: NodeStatus?) {
    var connection: RialtoClient?
    let status = try await poll(seconds: seconds, everyMilliseconds: everyMilliseconds) { () -> NodeStatus? in
      do {
        let client = if let connection { connection } else { try await connect() }
        connection = client
        let status = try await client.briefStatus()
        return isWanted(status) ? status : nil
      } catch {
        switch error as? ClientError {
        case .goodbye?, .connectionLost?: connection = nil
        default: throw error
        }
        return nil
      }
    }
    if let connection { return (connection, status) }
    return (try await connect(), status)
  }
}
