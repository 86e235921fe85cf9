import Foundation
import Logging
import NIOCore
import Replica
import RialtoClient
import Transport

/// All connections of a node, and their limit. Members have reserved slots, and idle connections are closed first.
final class ConnectionTable {
  /// A handshake takes milliseconds, so a connection that has not begun one by then is idle.
  private static let handshakeMilliseconds: Int64 = 1_000
  private static let idleMilliseconds = ClientSessions.silenceMilliseconds / 2
  /// At the limit, an account with more connections gives way to one with fewer.
  private static let quota = 8
  private static let warningSeconds: Int64 = 60

  private let limits = ConnectionLimits()
  private let sessions: ClientSessions
  private let logger: Logger
  private var connections: [ObjectIdentifier: Connection] = [:]
  private var lastWarning: NIODeadline?

  init(sessions: ClientSessions, logger: Logger) { (self.sessions, self.logger) = (sessions, logger) }

  var all: some Collection<Connection> { connections.values }

  /// - Parameter mayUseTLS: a dialled connection then does; for an accepted one, its first bytes decide.
  func add(_ connection: Connection, to channel: any Channel, mayUseTLS: Bool) {
    connections[ObjectIdentifier(connection)] = connection
    // The channel of a failed dial was never active, so its connection reports no end.
    channel.closeFuture.assumeIsolated().whenComplete { [weak self] _ in self?.remove(connection) }
    connection.awaitsTLS = mayUseTLS
    do {
      if mayUseTLS {
        let tls = try connection.dialedAddress == nil ? TLSContext.listening() : TLSContext.dialling()
        try channel.pipeline.syncOperations.addHandler(TLSHandler(tls))
      }
      try channel.pipeline.syncOperations.addHandler(connection)
    } catch {
      logger.error("cannot set up a connection", metadata: ["error": "\(error)"])
      channel.close(promise: nil)
    }
  }

  func remove(_ connection: Connection) { connections[ObjectIdentifier(connection)] = nil }

  /// Whether another connection fits, from a client or a member.
  /// - Parameter members: of the current view.
  func makeRoom(members: Int) -> Bool {
    if connections.count >= limits.forClients(members: members) { closeIdle() }
    if connections.count < limits.count { return true }
    warnOfLimit()
    return false
  }

  /// Why a client is refused now. Only open sessions count: otherwise the clients of a burst would all be refused
  /// because of each other.
  /// - Parameter account: nil for an admin.
  func clientRefusal(for account: AccountID?, members: Int) -> Refusal? {
    let limit = limits.forClients(members: members)
    if connections.count > limit { closeIdle() }
    guard sessions.all.count >= limit else { return nil }
    let open = sessions.all.filter { !$0.isDropped }
    guard open.count >= limit else { return nil }
    warnOfLimit()
    if displace(among: open, for: account) { return nil }
    return Refusal(.busy, "this node has reached its limit of clients; try another one")
  }

  /// Drops the newest connection of the account that has the most. Admins and gateways keep theirs.
  /// - Returns: whether it has.
  private func displace(among open: [ClientSession], for account: AccountID?) -> Bool {
    let customers = open.filter {
      $0.confinement != nil || $0.connection.authenticator?.principal == .anonymous && $0.link.lanes.count == 1
    }
    guard customers.count(where: { $0.holder == account }) < Self.quota,
      let largest = SharedLimit<AccountID>.largest(of: customers, quota: Self.quota, by: \.holder),
      let newest = largest.places.max(by: { $0.id < $1.id })
    else { return false }
    newest.drop("this node is full, and account \(largest.holder) has the most connections; use fewer")
    return true
  }

  /// Makes room if the system could not accept a connection for lack of file descriptors.
  /// - Returns: whether that was the reason.
  func makeRoom(after error: IOError) -> Bool {
    guard [EMFILE, ENFILE].contains(error.errnoCode) else { return false }
    closeIdle()
    warnOfLimit(files: ConnectionLimits.filesMax())
    return true
  }

  private func closeIdle() {
    let now = NIODeadline.now()
    for connection in connections.values where connection.isOpen {
      let silence = now - connection.lastRead
      switch connection.established?.peer {
      case .member: continue
      case .client:
        guard silence > .milliseconds(Self.idleMilliseconds) else { continue }
        sessions[connection]?.drop("idle client dropped: this node has reached its connection limit")
      case nil:
        guard connection.dialedAddress == nil, silence > .milliseconds(Self.handshakeMilliseconds) else { continue }
        connection.abort(reason: "no handshake, and the connection limit is reached")
      }
    }
  }

  /// - Parameter files: the limit of open files, if that is the reason.
  private func warnOfLimit(files: Int? = nil) {
    let now = NIODeadline.now()
    guard lastWarning.map({ now - $0 > .seconds(Self.warningSeconds) }) ?? true else { return }
    lastWarning = now
    guard let files = files ?? limits.files else {
      return logger.warning("the limit of \(limits.count) connections is reached: new clients must wait")
    }
    logger.warning(
      "open file limit reached (\(files)): new clients must wait; raise `ulimit -n`, or the service's LimitNOFILE",
      metadata: ["connections": "\(connections.count)"])
  }
}
