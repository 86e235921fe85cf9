import Logging
import NIOCore
import Replica
import RialtoClient
import Transport

/// A client's connection. It multiplexes lanes, each of which is a separate session. Lane 0 is the session that the
/// handshake opened.
final class ClientLink {
  /// In a second, with a key that is no admin's.
  static let laneClosingsMax = 64

  let connection: Connection
  let name: String
  /// The weight of the final updates that wait for room on it.
  var waitingEvents = 0
  /// The last position that was named for all lanes.
  var reportedPosition: FeedPosition?
  fileprivate(set) var lanes: [UInt64: ClientSession] = [:]
  /// Whose requests arrive; nil if that lane was refused or closed.
  fileprivate var reading: ClientSession?
  private var writing: UInt64 = 0
  private var closings = (until: NIODeadline.distantPast, count: 0)
  private let outbox: Outbox

  fileprivate init(_ connection: Connection, name: String, _ outbox: Outbox) {
    (self.connection, self.name, self.outbox) = (connection, name, outbox)
  }

  /// - Returns: false beyond `laneClosingsMax`.
  func takeLaneClosing() -> Bool {
    if closings.until < .now() { closings = (.now() + .seconds(1), 0) }
    closings.count += 1
    return closings.count <= Self.laneClosingsMax
  }

  /// - Returns: how many bytes it has written.
  @discardableResult
  func write(onLane lane: UInt64, _ frames: (inout ByteWriter) -> Void) -> Int {
    outbox.add(self)
    let isOtherLane = exchange(&writing, with: lane) != lane
    return connection.write { writer in
      if isOtherLane { Response.lane(lane).write(to: &writer) }
      frames(&writer)
    }
  }
}

/// The open sessions of a node. A client connection's `tag` is the id of its first session.
final class ClientSessions {
  /// Clients ping when idle.
  static let silenceMilliseconds: Int64 = 60_000
  /// Each lane has its own subscriptions and queue. A key of one account gets what a gateway for that account needs.
  static let confinedLanesMax = 4

  private let outbox: Outbox
  private let logger: Logger
  private var sessions: [SessionID: ClientSession] = [:]
  private var firsts: [SessionID: ClientSession] = [:]
  private var lastID: UInt64 = 0

  init(outbox: Outbox, logger: Logger) { (self.outbox, self.logger) = (outbox, logger) }

  /// The first session of each connection.
  var all: some Collection<ClientSession> { firsts.values }

  subscript(id: SessionID) -> ClientSession? { sessions[id] }

  subscript(connection: Connection) -> ClientSession? {
    firsts[SessionID(connection.tag)].flatMap { $0.connection === connection ? $0 : nil }
  }

  func open(_ connection: Connection, account: AccountID, name: String) {
    let link = ClientLink(connection, name: name, outbox)
    let session = add(lane: 0, to: link, account, [])
    (connection.tag, firsts[session.id], link.reading) = (lastID, session, session)
    logger.debug("client connected", metadata: ["client": "\(name)", "account": "\(account)"])
  }

  private func add(lane: UInt64, to link: ClientLink, _ account: AccountID, _ features: Features) -> ClientSession {
    lastID += 1
    let session = ClientSession(id: SessionID(lastID), lane: lane, of: link, account: account, features, logger)
    (sessions[session.id], link.lanes[lane]) = (session, session)
    return session
  }

  /// Decodes a frame, and finds the session whose request it is.
  /// - Returns: nil if nothing more is to be done with it.
  func request(in frame: Frame, on connection: Connection) -> (Request, ClientSession)? {
    guard let first = self[connection], !first.isDropped else { return nil }
    let link = first.link
    guard let session = frame.type == Request.Kind.lane.rawValue ? first : link.reading,
      let request = session.decode(frame)
    else { return nil }
    guard case .lane(let lane, let account) = request else {
      return session.isDropped && request != .closeLane ? nil : (request, session)
    }
    let limit = first.confinement == nil ? ClientLimits.lanesMax : Self.confinedLanesMax
    link.reading =
      link.lanes[lane] ?? (link.lanes.count > limit ? nil : add(lane: lane, to: link, account, first.features))
    if link.reading == nil {
      link.write(onLane: lane) { Response.goodbye("this connection may have at most \(limit) lanes").write(to: &$0) }
    }
    return nil
  }

  func close(_ session: ClientSession) {
    session.close()
    (sessions[session.id], firsts[session.id], session.link.lanes[session.lane]) = (nil, nil, nil)
    if session.link.reading === session { session.link.reading = nil }
  }

  func dropAll(_ reason: String) { for session in all { session.drop(reason) } }

  /// Keeps an account from multiplying the limit of unsent bytes by its connections.
  func dropSlowAccounts() {
    var unsent: [AccountID: Int] = [:]
    for session in all where !session.isDropped {
      guard let account = session.confinement, !session.connection.isWritable else { continue }
      unsent[account, default: 0] += session.connection.queuedBytes
      guard unsent[account, default: 0] > ClientSession.sharedQueueBytesMax else { continue }
      session.drop("too slow: \(ClientSession.sharedQueueBytesMax >> 20) MiB wait to be read by this account")
    }
  }

  func dropSilent(at now: NIODeadline) {
    for session in all where now - session.connection.lastRead > .milliseconds(Self.silenceMilliseconds) {
      if session.connection.isPaused { continue }
      session.drop("nothing heard for \(Self.silenceMilliseconds / 1000) s; send pings when idle")
    }
  }
}

extension ClientSessions: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    status.queues.clientBytes = all.reduce(0) { $0 + UInt64($1.connection.queuedBytes) }
  }
}
