import Foundation
import Logging
import NIOCore
import Primitives
import Replica
import Transport
import Wire

/// What happens when more connect than there is room for: members keep their places, and who says nothing goes first.
extension NodeServer {
  /// A handshake takes milliseconds; who has not begun one after this says nothing.
  private static let speechlessMilliseconds: Int64 = 1_000
  /// Half of what an idle client has otherwise.
  private static let idleMilliseconds = clientSilenceMilliseconds / 2
  private static let complaintSeconds: Int64 = 60

  private var placesForClients: Int {
    network.places.count - network.places.forMembers(replica.viewValue.members.count)
  }

  /// Whether there is a place for another connection, of a client or a member.
  func hasPlace() -> Bool {
    if network.connections.count >= placesForClients { closeIdleConnections() }
    guard network.connections.count < network.places.count else {
      complainOfCrowd()
      return false
    }
    return true
  }

  /// Why a client is not let in now. Only those that were let in count: were all that come at once to count, each would
  /// be refused because of the others.
  func crowdRefusal() -> Refusal? {
    if network.connections.count > placesForClients { closeIdleConnections() }
    guard clients.sessions.count >= placesForClients else { return nil }
    complainOfCrowd()
    return Refusal(.busy, "this node has all the clients that it can serve; try another one")
  }

  /// The system could not accept a connection. It waits, and is tried again.
  func cannotAccept(_ error: IOError) {
    guard !phase.isStopping, [EMFILE, ENFILE].contains(error.errnoCode) else {
      return logger.debug("cannot accept a connection", metadata: ["error": "\(Sockets.reason(error))"])
    }
    closeIdleConnections()
    complainOfCrowd(files: ConnectionLimits.filesMax())
  }

  private func closeIdleConnections() {
    let now = NIODeadline.now()
    for connection in network.connections.values where connection.isOpen {
      let silence = now - connection.lastRead
      switch connection.established?.peer {
      case .member: continue
      case .client:
        guard silence > .milliseconds(Self.idleMilliseconds) else { continue }
        clients.sessions[SessionID(connection.tag)]?.drop("this node needs the place of a client that says nothing")
      case nil:
        guard connection.dialedAddress == nil, silence > .milliseconds(Self.speechlessMilliseconds) else { continue }
        connection.abort(reason: "no handshake, and its place is needed")
      }
    }
  }

  /// - Parameter files: how many this process may open, if that is the reason.
  private func complainOfCrowd(files: Int? = nil) {
    let now = NIODeadline.now()
    guard network.lastCrowd.map({ now - $0 > .seconds(Self.complaintSeconds) }) ?? true else { return }
    network.lastCrowd = now
    guard let files = files ?? network.places.files else {
      return logger.warning("all \(network.places.count) places for connections are taken: new clients must wait")
    }
    logger.warning(
      "no more files may be opened (\(files)): new clients must wait; raise `ulimit -n`, or the service's LimitNOFILE",
      metadata: ["connections": "\(network.connections.count)"])
  }
}
