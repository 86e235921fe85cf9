import Formats
import Logging
import Membership
import NIOCore
import Replica
import RialtoClient
import Transport

/// Enforces the `AccessPolicy` and the limits of accounts, and counts refusals.
final class AccessControl: NodePart {
  /// From member to member: `count · public key…` of all nodes that the sender knows to be expelled, and the marks of
  /// `Departure`. Without TLS only the marks count.
  static let expelledFrameType: UInt8 = 0x3f

  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let sessions: ClientSessions
  private let connections: ConnectionTable
  private let links: PeerLinks
  private let secureFile: SecureFile
  private(set) var policy: AccessPolicy
  /// For accounts that have limits. Looked up only.
  private var allowances: [AccountID: AccountAllowance]
  /// The limits of the key file. Looked up only.
  private var fileLimits: [AccountID: AccountLimits]
  /// The accounts for which removed keys could trade, kept until the replica is notified; nil stands for all accounts.
  private var revoked: Set<AccountID?> = []
  private(set) var refusals = RefusalTally(reasons: Denial.Reason.allCases.map(\.rawValue))

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ sessions: ClientSessions, _ connections: ConnectionTable,
    _ links: PeerLinks, expelled: [PublicKey]
  ) {
    (self.driver, self.disk, self.sessions, self.connections, self.links) = (driver, disk, sessions, connections, links)
    secureFile = SecureFile(in: driver.configuration.dataDirectory)
    let isInTransition = driver.configuration.isSecure && secureFile.isInTransition
    policy = AccessPolicy(driver.configuration, expelled: expelled, isInTransition: isInTransition)
    fileLimits = AccountLimits.of(driver.configuration.keys ?? [])
    allowances = fileLimits.mapValues(AccountAllowance.init)
  }

  var roster: Roster {
    Roster(view: replica.viewValue, expelled: policy.expelled, firstOrigin: configuration.genesis.firstOrigin)
  }

  /// Replaces the keys of the key file.
  func setKeys(_ keys: [AccountKey]) {
    let held = (policy.keys ?? [:]).keys.compactMap(policy.key)
    policy.setKeys(keys)
    noteRemovals(among: held)
    let before = exchange(&fileLimits, with: AccountLimits.of(keys))
    let keyed = Set(keys.map(\.account))
    for account in keyed.union(before.keys) {
      let old = allowances[account]?.limits
      let limits = renewLimits(of: account)
      guard keyed.contains(account), limits.completed(by: old) != limits else { continue }
      logger.warning("account \(account) has lost a limit: none of its keys sets that limit any more")
    }
  }

  private func noteRemovals(among held: [AccountKey]) {
    for key in held where key.scopes.allows(.orders) && policy.key(key.key)?.grantsSame(as: key) != true {
      revoked.insert(key.onlyAccount)
    }
  }

  /// Called when a key was removed and this node cannot determine its account.
  func revokeAll() { revoked.insert(nil) }

  func takeRevoked() -> [AccountID?] { revoked.isEmpty ? [] : Array(exchange(&revoked, with: [])) }

  /// An account whose limits are unchanged keeps its counts.
  @discardableResult
  private func renewLimits(of account: AccountID) -> AccountLimits {
    let limits = policy.shared.limits(of: account, andOfFile: fileLimits[account])
    if allowances[account]?.limits != limits {
      allowances[account] = limits == AccountLimits() ? nil : AccountAllowance(limits)
    }
    return limits
  }

  /// Takes the cluster's keys as they are on disk. They admit nobody before `noteKeysAreCurrent`.
  func beginSharing(_ keys: SharedKeys) {
    (policy.shared, policy.sharesKeys, policy.awaitsKeys) = (keys, true, true)
    for case .limit(let account, _, _) in keys.inForce { renewLimits(of: account) }
  }

  /// Whether the account has a key or a limit.
  func knows(_ account: AccountID) -> Bool {
    policy.shared.keyedAccounts.contains(account) || policy.accountsOfFile.contains(account)
      || allowances[account] != nil
  }

  func noteKeysAreCurrent() { policy.awaitsKeys = false }

  /// Takes changes of the cluster's keys.
  /// - Returns: whether a key has changed.
  func merge(_ records: [KeyRecord]) -> Bool {
    var (added, removed, limits) = (0, 0, 0)
    let held = records.compactMap { if case .key(let name) = $0.subject { policy.key(name) } else { nil } }
    defer { noteRemovals(among: held) }
    for record in policy.shared.merge(records) {
      switch record {
      case .key, .unconfirmed: added += 1
      case .removal: removed += 1
      case .limit(let account, _, _):
        limits += 1
        renewLimits(of: account)
      }
    }
    guard added + removed + limits > 0 else { return false }
    logger.notice(
      "the cluster's account keys have changed",
      metadata: ["added": "\(added)", "removed": "\(removed)", "limits": "\(limits)"])
    return added + removed > 0
  }

  func setClusterSecret(_ valid: ClusterSecret?, withdrawn: ClusterSecret?) {
    (policy.clusterSecret, policy.withdrawnSecret) = (valid, withdrawn)
  }

  func accept(_ invitation: AcceptedInvitation) -> Bool { policy.accept(invitation) }

  /// Ends the transition to a secure cluster once every other member is connected and secure.
  func endTransitionIfDone() {
    guard policy.isInTransition else { return }
    let principals = links.all.map { $0.link.authenticator?.principal }
    let others = roster.members.map(\.node.publicKey).filter { $0 != configuration.key.publicKey }
    guard others.allSatisfy({ principals.contains(.node($0)) }) else { return }
    policy.endTransition()
    logger.notice("all members are secure; nodes without --secure are refused from now on")
    do {
      try disk.writeSmallFile { [secureFile] () throws(StartError) in try secureFile.endTransition() }
    } catch {
      logger.error("\(error)")
    }
  }

  // MARK: Connections

  func count(_ reason: Denial.Reason, from connection: Connection) {
    refusals.count(reason.rawValue, times: 1, from: connection.remote?.host ?? "an unknown address")
  }

  /// Counts a handshake that failed before the policy was consulted.
  func countFailure(of connection: Connection) {
    if let error = connection.tlsError, error != .notSpoken { count(.tls, from: connection) }
    if connection.ownRefusal?.code == .badProof, connection.authenticator?.isDenied == false {
      count(.proof, from: connection)
    }
  }

  func checkSockets(of account: AccountID) throws(Denial) {
    guard let limit = allowances[account]?.limits.sockets,
      sessions.all.count(where: { $0.key?.account == account && !$0.isDropped }) >= limit
    else { return }
    let text = "\(limit.counted("socket")); come again when one is closed"
    throw Denial(.sockets, .busy, RequestRefusal(.busy, limitOf: account, text).text)
  }

  /// Closes the connections that have lost their right, and logs recent refusals.
  func reviewConnections() {
    endTransitionIfDone()
    let (view, now) = (replica.viewValue, driver.timeOfDay)
    for connection in connections.all where connection.isOpen && connection.established != nil {
      do { try connection.authenticator?.review(view, now: now) } catch { deny(connection, error) }
    }
    if let line = refusals.takeLine() { logger.warning("\(line)") }
  }

  func deny(_ connection: Connection, _ denial: Denial) {
    // The link of a member that leaves ends like this, which is no cause for a warning.
    if denial != .departed { count(denial.reason, from: connection) }
    if connection.established?.role == .client {
      sessions[connection]?.drop(denial.refusal.text)
    } else if denial == .departed {
      // It waits for its own mark as a confirmation.
      sendExpelled(over: connection)
      connection.close(reason: denial.refusal.text)
    } else {
      connection.abort(reason: denial.refusal.text)
    }
  }

  // MARK: Requests

  /// Refuses a request that the client's key does not allow.
  func permits(_ request: Request, _ session: ClientSession) -> Bool {
    guard let key = session.key else { return true }
    let needed = request.scopes(of: key, for: session.account)
    guard let lack = key.lack(of: needed, for: session.account) else { return true }
    count(.scope, from: session.connection)
    session.refuse(request.numbers.first, count: request.numbers.count, RequestRefusal(.wrongAccount, lack))
    return false
  }

  /// Refuses the new orders, lists, replacements and payments that go beyond their account's limits. A cancel always
  /// gets through, except in a block, which ends at its first refusal.
  /// - Parameter openOrders: counts an account's orders that rest or wait for the end of the turn.
  /// - Returns: the indices of the other commands, in runs; nil if no limits apply.
  func runsWithinLimits(
    of submit: SubmitRequest, _ session: ClientSession, openOrders: (AccountID) -> Int
  ) -> [Range<Int>]? {
    guard submit.isBlock ? !allowances.isEmpty : allowances[session.account] != nil else { return nil }
    let now = NIODeadline.now()
    var (runs, taken, next): ([Range<Int>], [AccountID: Int], Int) = ([], [:], 0)
    for index in submit.engineCommands.indices where index >= next {
      let (command, group) = (submit.engineCommands[index], submit.engineCommands.group(at: index))
      next = group.upperBound
      let account = if case .transfer = command { session.account } else { command.account ?? session.account }
      guard var allowance = allowances[account] else {
        runs.join(group)
        continue
      }
      var excess: AccountAllowance.Excess?
      if case .order = command {
        let (orders, earlier) = (max(1, command.followers), taken[account] ?? 0)
        excess = allowance.takeOrders(orders, of: account, now: now) { openOrders(account) + earlier }
        if excess == nil { taken[account] = earlier + orders }
      } else if command.isReplacement {
        // The book places the new order only if it cancels an open one.
        excess = allowance.takeTurns(1, of: account, now: now)
        allowance.noteCancel()
      } else if case .transfer(let transfer) = command, transfer.idOwner == account {
        // The ledger keeps every payment's id, and its capacity for them is limited.
        excess = allowance.takeTurns(1, of: account, now: now)
      } else {
        allowance.noteCancel()
      }
      allowances[account] = allowance
      guard let excess else {
        runs.join(group)
        continue
      }
      // The earlier commands of a block may close orders, so only its first command exceeds a limit for certain.
      let isCertain = !submit.isBlock || index == 0
      if isCertain {
        count(excess.reason, from: session.connection)
        session.refuse(submit.firstRequest + UInt64(index), count: group.count, excess.refusal)
      }
      guard submit.isBlock else { continue }
      endBlock(submit, before: isCertain ? next : index, session, atLimitOf: account)
      break
    }
    return runs
  }

  private func endBlock(_ block: SubmitRequest, before end: Int, _ session: ClientSession, atLimitOf owner: AccountID) {
    guard end < block.engineCommands.count else { return }
    let refusal = RequestRefusal(.busy, "the block has reached a limit of account \(owner); send its remainder again")
    session.refuse(block.firstRequest + UInt64(end), count: block.engineCommands.count - end, refusal)
  }

  // MARK: Expelled nodes

  /// - Returns: whether any key is new.
  func expel(_ keys: [PublicKey]) -> Bool {
    guard policy.expel(keys) else { return false }
    logger.notice("a node has left or is expelled", metadata: ["in_all": "\(policy.expelled.count)"])
    return true
  }

  /// Also called for every new link, so that a member that was down learns the list.
  func sendExpelled(over link: Connection) {
    let keys = policy.expelled.filter { link.isSecure || Departure.isMark($0) }
    guard !keys.isEmpty else { return }
    var writer = ByteWriter()
    writer.writeList(keys) { $0.write($1.bytes) }
    link.write(type: Self.expelledFrameType, body: writer.bytes)
    link.flush()
  }

  /// The keys of a peer's list that this node accepts from that peer.
  func credibleKeys(in frame: Frame, from link: Connection, _ view: ViewValue) throws(CodecError) -> [PublicKey] {
    let nodes = try [UInt8](frame.body.readableBytesView).decode { (reader) throws(CodecError) in
      try reader.readList("expelled nodes", max: Limits.originsMax) { (reader) throws(CodecError) in
        try reader.readPublicKey()
      }
    }
    // The link of a new member still has the principal of an invitee, until it is reviewed.
    if link.isSecure, let key = link.established?.publicKey, policy.knows(key, view) { return nodes }
    // A joining node may not know the sender yet. Departure marks ban nobody, and without `--secure` anybody could join
    // and send them. Marks for origins far beyond the known ones would only fill the list.
    let marksMax = view.origins.count + ViewLimits.firstAdmissionsMax
    var invitedName: String?
    if case .invitee(_, let grant)? = link.authenticator?.principal, !grant.isForObserver { invitedName = grant.name }
    return nodes.filter { key in
      // An invited node may report that the member with its name is gone.
      if let origin = Departure.origin(of: key), let invitedName, view.register[origin]?.name == invitedName {
        return !view.isWriter(origin)
      }
      return !policy.isSecure && Departure.origin(of: key).map { $0.int < marksMax } == true
    }
  }
}

extension AccessControl: StatusSource {
  func addStatus(to status: inout NodeStatus, _ context: StatusContext) {
    status.dropped = absentNodes.prefix(Self.droppedMax).reversed().map { origin, node in
      MissingNode(name: node.name, address: replica.address(of: origin, onSameHost: context.isOnSameHost) ?? "")
    }
    status.refusals = refusals.totals
    status.isSecure = configuration.isSecure
    guard configuration.isSecure else { return }
    status.formerMembers = roster.formerMembers.suffix(256).map { FormerMember(name: $0.name, id: $0.shortID) }
  }

  /// A status names at most this many dropped nodes.
  private static let droppedMax = 64

  /// The missing nodes that `peers` does not show as such. A node that is no member need not be linked to every
  /// member, so it misses only those that do not write either.
  private var absentNodes: [Roster.Node] {
    guard replica.member == nil else { return roster.dropped }
    let linked = links.all.compactMap { replica.origin(of: $0.peer) }
    let own = configuration.key.publicKey
    return roster.members.filter { origin, node in
      !replica.viewValue.isWriter(origin) && !linked.contains(origin) && node.publicKey != own
    } + roster.dropped
  }
}
