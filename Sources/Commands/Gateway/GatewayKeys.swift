import Gateway
import Logging
import RialtoClient
import Server

/// Gives a gateway its keys: those that the members of a secure cluster share, and those of `--keys`.
actor GatewayKeys {
  private static let retryMilliseconds = 100
  /// How long a move waits for a page of keys.
  private static let pageMilliseconds = 2_000

  private let gateway: Gateway
  private let logger: Logger
  private var file: [AccountKey]
  /// Merged from every node that was followed, so a node that is behind cannot bring a removed key back.
  private var shared = SharedKeys()
  private var delivery: Task<Void, Never>?

  init(for gateway: Gateway, _ configuration: GatewayConfiguration) {
    (self.gateway, logger, file) = (gateway, configuration.logger, configuration.keys ?? [])
  }

  func setFile(_ keys: [AccountKey]) async {
    file = keys
    await deliver()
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
    var (serial, isComplete, hasNews): (UInt64, Bool, Bool) = (0, false, false)
    while client.isConnected, !Task.isCancelled {
      do {
        let page = try await client.keyChanges(after: serial, waits: isComplete)
        serial = page.through
        if !shared.merge(page.records).isEmpty { hasNews = true }
        guard page.isLast, hasNews || !isComplete else { continue }
        await deliver()
        await gateway.noteKeysArrived()
        (isComplete, hasNews) = (true, false)
      } catch ClientError.requestRefused(let refusal) where refusal.code == .unsupported {
        return await stay(with: client)
      } catch ClientError.requestRefused {
        try? await Task.sleep(for: .milliseconds(Self.retryMilliseconds))
      } catch {
        return
      }
    }
  }

  /// Takes the keys of the gateway's next node. The last one may have been cut off, and have missed a removal.
  /// - Returns: the serial number that it has reached; nil if the node has not told all.
  func catchUp(with client: RialtoClient, after start: UInt64) async -> UInt64? {
    var (serial, isComplete, hasNews) = (start, false, false)
    while !isComplete {
      let question = Task { [serial] in try await client.keyChanges(after: serial, waits: false) }
      let timer = Task {
        try await Task.sleep(for: .milliseconds(Self.pageMilliseconds))
        question.cancel()
      }
      defer { timer.cancel() }
      do {
        let page = try await question.value
        (serial, isComplete) = (page.through, page.isLast)
        if !shared.merge(page.records).isEmpty { hasNews = true }
      } catch ClientError.requestRefused(let refusal) where refusal.code == .unsupported {
        isComplete = true
      } catch {
        break
      }
    }
    if hasNews { await deliver() }
    return isComplete ? serial : nil
  }

  /// Takes the changes since `catchUp`. Without them, any command under way may be that of a removed key.
  func finishMove(to client: RialtoClient, after serial: UInt64?) async {
    if let serial, await catchUp(with: client, after: serial) != nil { return }
    logger.warning("\(client.welcome.nodeName) has not told its account keys, so waiting commands are not sent there")
    await gateway.withdrawAllCommands()
  }

  /// A node that shares no keys will not begin to before it restarts.
  private func stay(with client: RialtoClient) async {
    let level: Logger.Level = file.isEmpty || !shared.all.isEmpty ? .warning : .info
    logger.log(
      level: level,
      """
      \(client.welcome.nodeName) is an observer, not secure or of an earlier version, so it cannot tell this gateway \
      the cluster's account keys
      """)
    await gateway.noteKeysArrived()
    while client.isConnected, (try? await Task.sleep(for: .milliseconds(Self.retryMilliseconds))) != nil {}
  }

  /// Deliveries keep their order, so that an older list never replaces a newer one.
  private func deliver() async {
    let task = Task { [before = delivery, table = GatewayKeyTable(shared.keys(andOfFile: file)), gateway] in
      await before?.value
      await gateway.setKeys(table: table)
    }
    delivery = task
    await task.value
  }
}

extension RialtoClient {
  func keyChanges(after serial: UInt64, waits: Bool) async throws -> KeyPage {
    try KeyPage(bytes: try await record(.keys(KeyRequest.changes(after: serial, waits: waits).bytes)))
  }
}
