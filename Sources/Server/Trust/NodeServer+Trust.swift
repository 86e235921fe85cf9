import Gossip
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import RialtoClient
import Transport
import Wire

/// Who may do what at a node, and what it has refused.
struct NodeTrust {
  var policy: AccessPolicy
  /// Of accounts that have limits. Looked up only.
  var allowances: [AccountID: AccountAllowance] = [:]
  /// How many departures each peer without TLS was told of, by the number of its process. Looked up only.
  var departuresTold: [UInt64: Int] = [:]
  var refusals = RefusalTally(reasons: Denial.Reason.allCases.map(\.rawValue))

  init(_ configuration: NodeConfiguration, expelled: [PublicKey]) {
    let isInTransition = configuration.isSecure && SecureFile(in: configuration.dataDirectory).isInTransition
    policy = AccessPolicy(configuration, expelled: expelled, isInTransition: isInTransition)
    allowances = AccountLimits.of(configuration.keys ?? []).mapValues(AccountAllowance.init)
  }

  mutating func setKeys(_ keys: [AccountKey]) {
    policy.setKeys(keys)
    var new = AccountLimits.of(keys).mapValues(AccountAllowance.init)
    for (account, old) in allowances where new[account]?.limits == old.limits { new[account] = old }
    allowances = new
  }
}

/// One connection at the door: asks the doorkeeper during its handshake, and remembers the answer.
final class Authenticator: HandshakeGate, @unchecked Sendable {
  private unowned let server: NodeServer
  private unowned let connection: Connection
  fileprivate(set) var principal = Principal.anonymous
  fileprivate var isDenied = false

  init(_ connection: Connection, at server: NodeServer) { (self.connection, self.server) = (connection, server) }

  func evidence(for peer: Hello, binding: Hash256) -> [UInt8] {
    peer.sender.role == .member ? server.trust.policy.evidence : []
  }

  func examine(_ peer: Hello, _ evidence: [UInt8], binding: Hash256?) throws(Refusal) -> [UInt8] {
    let (policy, view) = (server.trust.policy, server.replica.viewValue)
    var reply: [UInt8] = []
    do throws(Denial) {
      switch peer.sender {
      case .member(let key, _, _):
        principal = try policy.admit(node: key, evidence, overTLS: binding != nil, view, now: server.timeOfDay)
      case .client:
        (principal, reply) = try policy.admit(
          client: evidence, binding: binding, isOnSameHost: connection.isOnSameHost, view)
        if case .account(let key) = principal { try server.checkSockets(of: key.account) }
      }
    } catch {
      isDenied = true
      server.count(error.reason, from: connection)
      throw error.refusal
    }
    return reply
  }

  func confirm(_ reply: [UInt8], of peer: Hello, binding: Hash256?) throws(Refusal) {}
}

extension Connection {
  var authenticator: Authenticator? { gate as? Authenticator }
}

extension NodeServer {
  /// Milliseconds since 1970, by the time that stamps go by: most members agree on it.
  var timeOfDay: UInt64 { replica.time(now()).wallMilliseconds }

  /// With what this node asks others; nil in a cluster that needs nothing.
  package var credential: Credential? {
    configuration.isSecure || configuration.keys != nil ? Credential(node: configuration.key) : nil
  }

  /// What strangers can do; nil if they cannot reach this node, or are not let in.
  package var exposure: String? {
    guard !configuration.isSecure, network.listeners.isWildcard || !network.listeners.hosts.allSatisfy(\.isLoopback)
    else { return nil }
    return "other hosts reach this node, and it runs without --secure: anybody there may join the cluster, read all "
      + "orders and trade in any account's name"
  }

  /// Replaces the keys of accounts, and drops the clients whose key is gone or has changed.
  public func setKeys(_ keys: [AccountKey]) {
    loop.execute { [self] in
      let before = trust.allowances
      trust.setKeys(keys)
      for account in Set(keys.map(\.account)) {
        let limits = trust.allowances[account]?.limits ?? AccountLimits()
        guard let old = before[account]?.limits, limits.completed(by: old) != limits else { continue }
        logger.warning("account \(account) has lost a limit: none of its keys names it any more")
      }
      reviewConnections()
    }
  }

  /// Ends the transition once every other member is connected and secure. From then on this node refuses open nodes.
  func endTransitionIfDone() {
    guard trust.policy.isInTransition else { return }
    let secure = network.links.map { $0?.authenticator?.principal }
    let others = members.map(\.node.publicKey).filter { $0 != configuration.key.publicKey }
    guard others.allSatisfy({ secure.contains(.node($0)) }) else { return }
    trust.policy.isInTransition = false
    logger.notice("all members are secure; nodes without --secure are refused from now on")
    do { try SecureFile(in: configuration.dataDirectory).endTransition() } catch { logger.error("\(error)") }
  }

  // MARK: Connections

  func count(_ reason: Denial.Reason, times: Int = 1, from connection: Connection) {
    trust.refusals.count(reason.rawValue, times: times, from: connection.remote?.host ?? "an unknown address")
  }

  /// Counts what has ended a handshake before the doorkeeper was asked.
  func countFailure(of connection: Connection) {
    if let error = connection.tlsError, error != .notSpoken { count(.tls, from: connection) }
    if connection.ownRefusal?.code == .badProof, connection.authenticator?.isDenied == false {
      count(.proof, from: connection)
    }
  }

  fileprivate func checkSockets(of account: AccountID) throws(Denial) {
    guard let limit = trust.allowances[account]?.limits.sockets,
      clients.sessions.values.count(where: { $0.key?.account == account && !$0.isDropped }) >= limit
    else { return }
    let text = "\(limit.counted("socket")); come again when one is closed"
    throw Denial(.sockets, .busy, RequestRefusal(.busy, limitOf: account, text).text)
  }

  /// Ends the connections that have lost their right, and logs what was refused. Called once a second.
  func reviewConnections() {
    endTransitionIfDone()
    let (view, now) = (replica.viewValue, timeOfDay)
    for connection in network.connections.values where connection.isOpen && connection.established != nil {
      guard let authenticator = connection.authenticator else { continue }
      do throws(Denial) {
        if let key = connection.established?.publicKey, trust.policy.expelled.contains(key) { throw .expelled }
        authenticator.principal = try trust.policy.review(authenticator.principal, view, now: now)
      } catch {
        deny(connection, error)
      }
    }
    if let line = trust.refusals.takeLine() { logger.warning("\(line)") }
  }

  func deny(_ connection: Connection, _ denial: Denial) {
    count(denial.reason, from: connection)
    guard connection.established?.role == .client else { return connection.abort(reason: denial.refusal.text) }
    clients.sessions[SessionID(connection.tag)]?.drop(denial.refusal.text)
  }

  // MARK: Requests

  /// Refuses what a client's key is not good for.
  func permits(_ request: ClientRequest, _ session: ClientSession) -> Bool {
    guard let key = session.key else { return true }
    var needed = request.scopes
    // A cancel or an amend begins with a look at its order.
    if case .query(_, .order) = request, key.scopes == .trade { needed = .trade }
    guard let lack = key.lack(of: needed, for: session.account) else { return true }
    count(.scope, from: session.connection)
    session.refuse(request.numbers.first, count: request.numbers.count, .wrongAccount, lack)
    return false
  }

  /// Refuses the new orders that go beyond their account's limits. A cancel always gets through.
  /// - Returns: the places of the other commands, in runs.
  func runsWithinLimits(_ submit: SubmitRequest, _ session: ClientSession) -> [Range<Int>] {
    guard var allowance = trust.allowances[session.account] else { return [submit.commands.indices] }
    defer { trust.allowances[session.account] = allowance }
    let (account, now) = (session.account, NIODeadline.now())
    var (runs, taken): ([Range<Int>], Int) = ([], 0)
    for (place, command) in submit.commands.enumerated() {
      if case .order = command {
        let excess = allowance.takeOrder(of: account, now: now) {
          replica.openOrders(of: account, asOf: replica.viewStamp).count + clients.orders.count(of: account) + taken
        }
        if let excess {
          count(excess.reason, from: session.connection)
          session.refuse(submit.firstRequest + UInt64(place), excess.refusal.code, excess.refusal.text)
          continue
        }
        taken += 1
      } else {
        allowance.noteCancel()
      }
      let first = runs.last?.upperBound == place ? runs.removeLast().lowerBound : place
      runs.append(first..<place + 1)
    }
    return runs
  }
}
