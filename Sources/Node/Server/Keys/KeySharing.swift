import NIOCore
import Replica
import RialtoClient
import Transport

/// Manages the account keys that secure members share. It handles requests to change the keys or subscribe to them, and
/// exchanges the keys with peers.
final class KeySharing: NodePart, @unchecked Sendable {
  let driver: ReplicaDriver
  private let links: PeerLinks
  private let access: AccessControl
  private let batcher: Batcher
  /// Nil unless this node is a secure member.
  private let keyExchange: SharedKeyExchange?
  /// Nil unless this node is an observer with the cluster secret.
  private let observed: ObservedKeys?

  init(_ driver: ReplicaDriver, _ links: PeerLinks, _ access: AccessControl, _ batcher: Batcher) {
    (self.driver, self.links, self.access, self.batcher) = (driver, links, access, batcher)
    keyExchange = driver.configuration.sharesKeys ? SharedKeyExchange(driver.configuration, access: access) : nil
    let observes = driver.configuration.clusterSecret != nil && !driver.configuration.wantsMembership
    observed = observes ? ObservedKeys(driver.configuration) : nil
  }

  private var file: SharedKeyFile? { keyExchange?.file ?? observed?.file }

  /// Nil unless this node has failed to read or write its file. Anybody may read the text, so it names no path.
  var fileFault: String? {
    guard file?.hasFailed == true else { return nil }
    return "it cannot store the account keys: its file `\(SharedKeyFile.name)` is damaged or cannot be written; its "
      + "log says what to do"
  }

  func start() {
    file?.onWritten = { [weak self, loop = driver.loop] in
      loop.execute { [weak self] in
        guard let self, phase.isServing else { return }
        share()
        driver.scheduleTurn()
      }
    }
    share()
  }

  func close() { file?.close() }

  /// MUST precede everything else on a link. The caller flushes it.
  func offer(over link: Connection, to key: PublicKey) { keyExchange?.offer(over: link, to: key) }

  /// Called at every tick, and after each message, request or write about keys.
  func share() {
    if phase.isActive { batcher.withdraw(revoked: access.takeRevoked()) }
    observed?.tend { access.policy.knows($0, replica.viewValue) }
    guard let keyExchange else { return }
    if access.policy.awaitsKeys || !keyExchange.file.isIntact, hasComparedKeys(keyExchange) {
      access.noteKeysAreCurrent()
      keyExchange.file.noteIntact()
    }
    let now = NIODeadline.now()
    let areCompared = replica.hasVoidCommands && hasKeysOfPeers(keyExchange)
    if replica.areKeysSynced != areCompared { driver.input(.keysCompared(areCompared)) }
    // In the file a removal replaces its key, and does not name the account.
    keyExchange.tend(replica.viewValue, mayStore: replica.hasStoredRevocations || phase.outage != nil, now: now)
    guard !keyExchange.calls.isEmpty else { return }
    keyExchange.calls.answer(access.policy.shared, now: now) { progress(through: $0, keyExchange) }
  }

  /// Whether this node has compared its keys over its present links: with a majority, or with all that it can reach.
  private func hasKeysOfPeers(_ exchange: SharedKeyExchange) -> Bool {
    let sharing = links.all.map(\.link).filter(exchange.isShared)
    return !access.policy.awaitsKeys && (sharing.allSatisfy(exchange.isCompared) || hasComparedKeys(exchange))
  }

  func receive(_ frame: Frame, from link: Connection) {
    do {
      try observed?.receive(frame, from: link)
      if try keyExchange?.receive(frame, from: link) == true { access.reviewConnections() }
    } catch {
      return link.abort(reason: "unreadable frame: \(error)")
    }
    share()
    driver.scheduleTurn()
  }

  /// Whether this node has every change that a majority has stored, as far as any member still has it.
  private func hasComparedKeys(_ exchange: SharedKeyExchange) -> Bool {
    // The view of a joiner, or of a node with a new disk, may be of any age.
    guard replica.member != nil else { return false }
    var compared = [configuration.key.publicKey]
    var intact = exchange.file.isIntact ? compared : []
    for (peer, link) in links.all {
      let isShared = exchange.isShared(over: link)
      guard let key = link.established?.publicKey,
        isShared ? exchange.isCompared(over: link) : replica.rules(of: peer) != nil
      else { continue }
      compared.append(key)
      // A peer that shares no keys has stored none, and so has lost none.
      if !isShared || exchange.isIntact(over: link) { intact.append(key) }
    }
    let roster = access.roster
    guard roster.isMajority(compared) else { return false }
    let members = roster.members.map(\.node.publicKey)
    // Half of the members include one of every majority. The members of a new cluster have no files, and no records.
    return 2 * members.count(where: intact.contains) >= roster.view.members.count
      || members.allSatisfy(compared.contains) || access.policy.shared.count == 0
  }

  private func progress(through serial: UInt64, _ exchange: SharedKeyExchange) -> [KeyOutcome.Member] {
    let (view, linked) = (replica.viewValue, links.all)
    return view.members.compactMap { view.register[$0.origin] }.map { node in
      let progress: KeyOutcome.Progress
      if node.publicKey == configuration.key.publicKey {
        let pending: KeyOutcome.Progress = exchange.file.isIntact ? .unconfirmed : .notIntact
        progress = exchange.file.stored >= serial ? .stored : exchange.file.hasFailed ? .cannotStore : pending
      } else if let (peer, link) = linked.first(where: { $0.link.established?.publicKey == node.publicKey }) {
        if exchange.isShared(over: link) {
          let pending: KeyOutcome.Progress = exchange.isIntact(over: link) ? .unconfirmed : .notIntact
          progress = exchange.isStored(serial, over: link) ? .stored : pending
        } else {
          progress = replica.rules(of: peer) == nil ? .notConnected : .notSharing
        }
      } else {
        progress = .notConnected
      }
      return KeyOutcome.Member(name: node.name, progress: progress)
    }
  }

  // MARK: Requests

  func answer(_ request: KeyRequest, _ call: ClientCall) throws(RequestRefusal) {
    guard let exchange = keyExchange else {
      let state = configuration.isSecure ? "an observer" : "not secure"
      throw RequestRefusal(
        .unsupported, "\(configuration.name) is \(state), and only the members of a secure cluster keep account keys")
    }
    guard !access.policy.awaitsKeys else { throw RequestRefusal(.notReady, Denial.staleKeys.refusal.text) }
    let records: [KeyRecord]
    var added: KeyRecord?
    let account: AccountID?
    var news: (verb: String, key: AccountKey, caller: KeyName?)?
    switch request {
    case .changes(let serial, let waits):
      if waits, serial == access.policy.shared.serial { return try exchange.calls.follow(call, after: serial) }
      return call.answer(.record(access.policy.shared.pageForGateways(after: serial).bytes))
    case .inForce(let serial, let owner):
      return call.answer(.record(access.policy.shared.pageInForce(after: serial, of: owner).bytes))
    case .add(let label, let owner, let scopes, let comment, let limits, let publicKey, let caller, let seed):
      let new = AccountKey(label: label, account: owner, scopes: scopes, publicKey: publicKey, seed: seed)
      guard access.policy.shared[.key(new.key)] == nil else { throw .repeatedKey }
      let key = KeyRecord.key(new, comment: comment, version: driver.timeOfDay)
      // A key must not work anywhere before its limits do.
      records = access.policy.shared.records(changing: limits, of: owner, now: driver.timeOfDay) + [key]
      (added, account, news) = (key, owner, ("added", new, caller))
      try checkAddition(records, exchange)
    case .limit(let owner, let limits):
      (records, account) = (access.policy.shared.records(changing: limits, of: owner, now: driver.timeOfDay), owner)
      try checkAddition(records, exchange)
    case .confirm(let name):
      guard call.session.key == nil else {
        throw RequestRefusal(.wrongAccount, "only a node's key or the cluster secret can confirm an admin key")
      }
      switch access.policy.shared[.key(name)] {
      case .unconfirmed(let key, let comment, let version)?:
        records = [.key(key, comment: comment, version: version &+ 1)]
        news = ("confirmed", key, nil)
      case .key?: records = []
      default: throw RequestRefusal(.notFound, "the cluster has no such key")
      }
      account = nil
      try checkAddition(records, exchange)
    // A removal needs no majority to begin: it is better in force at some members than at none.
    case .remove(let key, let caller):
      guard access.policy.shared[.key(key)] != nil else {
        throw RequestRefusal(.notFound, "the cluster has no such key")
      }
      guard call.session.key?.key != key else {
        throw RequestRefusal(.malformed, "a key cannot remove itself: connect with another admin key")
      }
      (records, account) = ([.removal(key: key)], nil)
      news = access.policy.key(key).map { ("removed", $0, caller) }
    }
    try exchange.calls.checkRoomForChange()
    if let (verb, key, caller) = news {
      // This is the only record of the change's author, so the default level must show it.
      logger.warning(
        "key \(verb)",
        metadata: [
          "key": "\(key.name)", "account": "\(key.account)", "scopes": "\(key.scopes.words.joined(separator: ","))",
          "by": "\(access.author(of: call.session, naming: caller)?.description ?? "unknown")",
        ])
    }
    if access.merge(records) { access.reviewConnections() }
    let limits = account.map { LimitChange.setting(access.policy.shared.limits(of: $0)) } ?? []
    exchange.calls.add(KeyCalls.Change(call: call, serial: access.policy.shared.serial, added: added, limits: limits))
    share()
  }

  private func checkRoom(for records: [KeyRecord]) throws(RequestRefusal) {
    let new = records.count { $0.isKey && access.policy.shared[$0.subject] == nil }
    guard new > 0, access.policy.shared.validKeyCount + new > SharedKeys.keysMax else { return }
    throw RequestRefusal(
      .tooMany, "a cluster keeps \(SharedKeys.keysMax.grouped) valid keys at most; remove a key, or use --keys")
  }

  private func checkAddition(_ records: [KeyRecord], _ exchange: SharedKeyExchange) throws(RequestRefusal) {
    try checkRoom(for: records)
    let members = progress(through: .max, exchange)
    let absent = members.filter { $0.progress != .unconfirmed }
    guard members.count - absent.count <= members.count / 2 else { return }
    let causes = absent.map { "\($0.name) \($0.progress.text)" }.joined(separator: ", ")
    throw RequestRefusal(.notReady, "nothing was changed, because no majority could store it: \(causes)")
  }
}

extension KeyOutcome.Progress {
  /// Follows the member's name.
  package var text: String {
    switch self {
    case .stored: "has it on disk"
    case .notConnected: "is not connected"
    case .notSharing: "runs with --insecure"
    case .unconfirmed: "has not confirmed that it is on its disk"
    case .notIntact: "has no intact file `\(SharedKeyFile.name)`, and waits for the keys of more members"
    case .cannotStore: "cannot write the file `\(SharedKeyFile.name)` in its directory"
    }
  }
}

extension KeySharing: StatusSource {
  func addStatus(to status: inout NodeStatus, _: StatusContext) {
    if configuration.isSecure { status.keyCount = access.policy.shared.validKeyCount }
    status.keyFileFault = fileFault
  }
}
