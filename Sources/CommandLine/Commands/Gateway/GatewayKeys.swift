import Gateway
import Logging
import RialtoClient

/// Keeps a gateway's account keys up to date, by merging the keys of a secure cluster with the keys of `--keys`.
///
/// It keeps no keys on disk. A client that logs in with a node's key does not verify who answers. So `rialto gateway`
/// subscribes to keys only with an admin key or the cluster secret.
actor GatewayKeys {
  private static let retryMilliseconds = 100
  /// How long a move waits for a page of keys.
  private static let pageMilliseconds = 2_000

  private let gateway: Gateway
  private let logger: Logger
  private var file: [AccountKey]
  private var fileLimits: [AccountID: AccountLimits]
  /// Merged from every node that was followed, so a node that is behind cannot bring a removed key back.
  private var shared = SharedKeys()
  private var undelivered: Set<KeyRecord.Subject> = []
  private var delivery: Task<Void, Never>?

  init(for gateway: Gateway, _ configuration: GatewayConfiguration) {
    (self.gateway, logger, file) = (gateway, configuration.logger, configuration.keys ?? [])
    fileLimits = AccountLimits.of(configuration.keys ?? [])
  }

  func setFile(_ keys: [AccountKey]) async {
    (file, fileLimits) = (keys, AccountLimits.of(keys))
    let table = GatewayKeyTable(shared.keys(andOfFile: file))
    await deliver { await $0.setKeys(table: table) }
  }

  /// Follows the keys of a node, and connects again whenever the connection ends.
  nonisolated func follow(_ connect: @escaping @Sendable () async throws -> RialtoClient) -> Task<Void, Never> {
    Task {
      var pause = Self.retryMilliseconds
      while !Task.isCancelled {
        if let client = try? await connect() {
          await follow(client)
          await client.close()
          pause = Self.retryMilliseconds
        } else {
          pause = min(2 * pause, 5 * Self.retryMilliseconds)
        }
        try? await Task.sleep(for: .milliseconds(pause))
      }
    }
  }

  private func follow(_ client: RialtoClient) async {
    // Serial numbers belong to one process, so each connection starts from the beginning.
    var (serial, isComplete): (UInt64, Bool) = (0, false)
    while client.isConnected, !Task.isCancelled {
      do {
        let page = try await client.keyChanges(after: serial, waits: isComplete)
        serial = page.through
        undelivered.formUnion(shared.merge(page.records).map(\.subject))
        guard page.isLast, !undelivered.isEmpty || !isComplete else { continue }
        await deliverChanges()
        if !isComplete { await gateway.noteKeysArrived() }
        isComplete = true
      } catch {
        guard case .requestRefused(let refusal) = error else { return }
        if refusal.cause == .unsupported { return await stay(with: client) }
        try? await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
      }
    }
  }

  /// Fetches the keys from the gateway's next node. The previous node may have been partitioned, and missed a removal.
  /// - Returns: the serial number that it has reached; nil if the node has not sent all keys.
  func catchUp(with client: RialtoClient, after start: UInt64) async -> UInt64? {
    var (serial, isComplete) = (start, false)
    while !isComplete {
      let query = Task { [serial] in try await client.keyChanges(after: serial, waits: false) }
      let timer = Task {
        try await Task.sleep(for: .milliseconds(Self.pageMilliseconds))
        query.cancel()
      }
      defer { timer.cancel() }
      do {
        let page = try await query.value
        (serial, isComplete) = (page.through, page.isLast)
        undelivered.formUnion(shared.merge(page.records).map(\.subject))
      } catch ClientError.requestRefused(let refusal) where refusal.cause == .unsupported {
        isComplete = true
      } catch {
        break
      }
    }
    await deliverChanges()
    return isComplete ? serial : nil
  }

  /// Fetches the changes since `catchUp`. Without them, any command in flight may belong to a removed key.
  func finishMove(to client: RialtoClient, after serial: UInt64?) async {
    if let serial, await catchUp(with: client, after: serial) != nil { return }
    logger.warning("\(client.welcome.nodeName) has not sent its account keys, so pending commands are not sent there")
    await gateway.withdrawAllCommands()
  }

  /// A node that shares no keys will not begin to before it restarts.
  private func stay(with client: RialtoClient) async {
    let level: Logger.Level = file.isEmpty || shared.count > 0 ? .warning : .info
    logger.log(
      level: level,
      """
      \(client.welcome.nodeName) is an observer or not secure, so it cannot send this gateway the cluster's account keys
      """)
    await gateway.noteKeysArrived()
    while client.isConnected, (try? await Task.sleep(for: .milliseconds(Self.retryMilliseconds))) != nil {}
  }

  /// Delivers only the changed keys and limits, so that adding a key does not get slower with their number.
  private func deliverChanges() async {
    var (keys, accounts): ([String: AccountKey?], Set<AccountID>) = ([:], [])
    for subject in exchange(&undelivered, with: []) {
      switch subject {
      case .key(let name):
        let key = shared.key(name, orOfFile: nil)
        keys.updateValue(key, forKey: name)
        if let key { accounts.insert(key.account) }
      case .limit(let account, _): accounts.insert(account)
      }
    }
    let limits = Dictionary(
      uniqueKeysWithValues: accounts.map { ($0, shared.limits(of: $0, andOfFile: fileLimits[$0])) })
    await deliver { [keys] in await $0.changeKeys(keys, limits: limits) }
  }

  /// Deliveries keep their order, so that an older one never undoes a newer one.
  private func deliver(_ change: @escaping @Sendable (Gateway) async -> Void) async {
    let task = Task { [before = delivery, gateway] in
      await before?.value
      await change(gateway)
    }
    delivery = task
    await task.value
  }
}
