import FIX
import Logging

/// Authenticates FIX Logons, and tracks which clients are logged on. Belongs to the gateway's event loop.
final class FIXLogons: @unchecked Sendable {
  /// Each report is written once for each session of its account.
  private static let sessionsPerAccountMax = 32

  let tasks: LoopTasks
  let turns: FIXTurns
  private let names = FIXOrderNames()
  private let cancelOnDisconnect: CancelOnDisconnect
  private let router: FIXRouter
  private let sessions: AccountSessions
  private let subscriptions: AccountSubscriptions
  private let freshness: Freshness
  private let marketData: MarketData
  private let listener: Listener
  private let access: Access
  private let logger: Logger
  private var clients: [AccountID: [FIXClient]] = [:]
  /// Their Logon is not answered yet. They keep their place until then, which bounds that work.
  private var arriving: Set<ObjectIdentifier> = []
  private var refusals = LogonRefusals()
  private(set) var slowReaders: UInt64 = 0

  init(
    _ router: FIXRouter, _ sessions: AccountSessions, _ subscriptions: AccountSubscriptions, _ freshness: Freshness,
    _ marketData: MarketData, _ listener: Listener, _ access: Access, _ tasks: LoopTasks, _ logger: Logger
  ) {
    (self.router, self.sessions, self.subscriptions, self.freshness) = (router, sessions, subscriptions, freshness)
    (self.marketData, self.listener, self.access, self.logger) = (marketData, listener, access, logger)
    (self.tasks, turns) = (tasks, FIXTurns(sessions.executor.loop))
    cancelOnDisconnect = CancelOnDisconnect(sessions, freshness, tasks)
  }

  func makeConnection(from address: ClientAddress) -> FIXConnection {
    FIXConnection(address, self, listener, access, sessions.slicer)
  }

  var count: Int { clients.values.reduce(0) { $0 + $1.count } }
  func countSlowReader() { slowReaders += 1 }

  func noteRefusal(_ cause: String, from address: ClientAddress) {
    if let line = refusals.note(cause, from: address.description, atMilliseconds: Uptime.milliseconds) { log(line) }
  }

  /// Called once a second.
  func tick() {
    cancelOnDisconnect.tick()
    for line in refusals.takeSummary(atMilliseconds: Uptime.milliseconds) { log(line) }
  }

  private func log(_ line: String) { logger.warning("\(line)") }

  /// Checks a Logon, and answers it once the account's reports flow.
  /// - Returns: nil if its key and SenderCompID are logged on already.
  func admit(_ logon: FIXMessage, on connection: FIXConnection) throws(APIError) -> FIXClient? {
    let option = logon.text(.cancelOrdersOnDisconnect) ?? "N"
    guard option == "Y" || option == "N" else { throw .value(of: .cancelOrdersOnDisconnect, mustBe: "Y or N") }
    guard !logon.isSet(.testMessageIndicator) || access.keys.takesDemoKeys else {
      throw .value(of: .testMessageIndicator, mustBe: "N or absent, because this gateway places real orders")
    }
    guard let name = logon.text(.username), let secret = logon[.password] else {
      throw APIError(401, APIError.noKey.code, "Send the key as Username (553), and its secret as Password (554).")
    }
    // A customer must be able to log on in order to cancel.
    try access.countRequest(of: connection.address, .cancelOrder) { _ in try? access.key(name, secret: secret) }
    let key = try access.key(name, secret: secret)
    access.noteRequest(of: key.account)
    guard option == "N" || key.scopes.allows(.orders) else { throw .lacking(.orders) }
    let (compID, others) = (logon.text(.senderCompID) ?? "", clients[key.account] ?? [])
    if others.contains(where: { $0.key.key == name && $0.compID == compID && !$0.connection.hasEnded }) { return nil }
    guard others.count < Self.sessionsPerAccountMax else {
      let limit = "\(Self.sessionsPerAccountMax) FIX sessions; end one and retry"
      throw .refused(RequestRefusal(.busy, limitOf: key.account, limit))
    }
    if let shortage = access.memoryShortage { throw .unavailable(shortage) }
    try listener.makeRoomToListen(for: .account(key.account))
    let client = FIXClient(key, compID: compID, on: connection, router, sessions, access, marketData, tasks, names)
    try access.attach(key, to: client) { connection.logOut("The key was removed or has changed.") }
    clients[key.account, default: []].append(client)
    arriving.insert(ObjectIdentifier(client))
    tasks.run { _ in await self.welcome(client, logon, cancelsOnDisconnect: option == "Y") }
    return client
  }

  private func welcome(
    _ client: FIXClient, _ logon: FIXMessage, cancelsOnDisconnect: Bool, isolation: isolated (any Actor)? = #isolation
  ) async {
    do throws(APIError) {
      _ = try await subscriptions.sessionForEntries(client.account)
      // Otherwise a node that lags would repeat reports that the client's last session has had.
      try await freshness.requireMajority(for: client.account)
      try await cancelOnDisconnect.prepare(client, isWanted: cancelsOnDisconnect)
      try await subscriptions.sessionForEntries(client.account).follow(entries: client)
      client.connection.accept(logon)
    } catch {
      client.connection.logOut(error.message)
    }
    arriving.remove(ObjectIdentifier(client))
    // A session that never began has not been lost.
    if client.connection.hasEnded { remove(client, hasLoggedOut: nil) }
  }

  /// - Parameter hasLoggedOut: nil if its Logon was never accepted.
  func remove(_ client: FIXClient, hasLoggedOut: Bool?) {
    guard !arriving.contains(ObjectIdentifier(client)) else { return }
    clients[client.account]?.removeAll { $0 === client }
    if clients[client.account]?.isEmpty == true { clients[client.account] = nil }
    access.detach(client)
    subscriptions.unfollow(client.account, client)
    client.subscriptions.endAll()
    cancelOnDisconnect.remove(client, hasLoggedOut: hasLoggedOut)
  }
}
