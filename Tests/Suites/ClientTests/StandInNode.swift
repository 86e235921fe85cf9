import Synchronization
import TestSupport

@testable import RialtoClient

/// A scripted node that reports its status. A test can make it unready, unresponsive or dead.
final class StandInNode: Sendable {
  struct State {
    var obstacle: String?
    var isSilent = false
    /// It ends every connection at its next request, and admits no new one.
    var isDead = false
    var changeStatus: @Sendable (inout NodeStatus) -> Void = { _ in }
  }

  final class Shared: Sendable { let state = Mutex(State()) }
  /// Returns whether the script has handled the request. Otherwise the node accepts commands, and answers other queries
  /// with "not found".
  typealias Script = @Sendable (Request, ScriptedNode.Connection, Shared) -> Bool

  let node: ScriptedNode
  private let shared = Shared()

  init(
    obstacle: String? = nil, isOld: Bool = false,
    clusterID: Hash256 = ScriptedNode.clusterID,
    script: @escaping Script = { _, _, _ in false }
  ) async throws {
    let shared = shared
    shared.state.withLock { $0.obstacle = obstacle }
    node = try await ScriptedNode.start(
      admission: { _ in shared.state.withLock { $0.isDead } ? Refusal(.notReady, "dead") : nil },
      isOld: isOld, clusterID: clusterID
    ) { request, connection in
      let state = shared.state.withLock { $0 }
      if state.isDead { return connection.close() }
      if state.isSilent || Self.answerProbe(request, connection, state) || script(request, connection, shared) {
        return
      }
      if case .submit(let submit) = request {
        guard let obstacle = state.obstacle else { return connection.accept(submit) }
        connection.refuse(submit.firstRequest, count: submit.engineCommands.count, .notReady, obstacle)
      } else if case .query(let number, _) = request {
        connection.refuse(number, .notFound, "nothing")
      }
    }
  }

  deinit { Task { [node] in await node.stop() } }

  private static func answerProbe(_ request: Request, _ link: ScriptedNode.Connection, _ state: State) -> Bool {
    if case .ping(let nonce) = request {
      link.send(.pong(nonce: nonce))
      return true
    }
    guard case .query(let number, let query) = request, query == .briefStatus || query == .status else {
      return false
    }
    var status = NodeStatus(
      name: "a", nodeID: "", clusterID: "", origin: 1, view: 1, entries: 0, orders: 0, fills: 0, applied: 0,
      tentative: 0, finalStamp: 0, lagMilliseconds: 0, bookHash: "", tradesHash: "", vector: [], peers: [],
      uptimeSeconds: 0, version: "")
    (status.ready, status.obstacle) = (state.obstacle == nil, state.obstacle)
    status.isWriter = true
    status.clockMilliseconds = NodeClock.machineMilliseconds
    state.changeStatus(&status)
    link.send(.answer(request: number, QueryAnswer.status(status)!))
    return true
  }

  var address: Address { node.address }
  var submits: [SubmitRequest] { node.asked.compactMap { if case .submit(let submit) = $0 { submit } else { nil } } }
  var commands: [EngineCommand] { submits.flatMap(\.engineCommands) }

  func set(_ change: (inout State) -> Void) { shared.state.withLock { change(&$0) } }

  /// A script that dies at its first command, without an answer.
  static let diesAtCommand: Script = { request, connection, shared in
    guard case .submit = request else { return false }
    shared.state.withLock { $0.isDead = true }
    connection.close()
    return true
  }
}

extension ScriptedNode.Connection {
  func refuse(_ number: UInt64, count: Int = 1, _ code: RefusalCause, _ text: String) {
    send(.refused(RefusedRun(firstRequest: number, count: count, refusal: RequestRefusal(code, text))))
  }
}

/// Connects a reconnecting client to the first node. The others admit it only afterwards.
func reconnectingClient(
  _ nodes: StandInNode..., requestMilliseconds: Int64 = Patience.milliseconds,
  policy: ReconnectPolicy = ReconnectPolicy(giveUpAfterMilliseconds: nil, silenceMilliseconds: Patience.milliseconds)
) async throws -> RialtoClient {
  for node in nodes.dropFirst() { node.set { $0.isDead = true } }
  defer { for node in nodes { node.set { $0.isDead = false } } }
  return try await RialtoClient.connect(
    toAny: nodes.map(\.address), account: AccountID(7), timeoutMilliseconds: Patience.milliseconds,
    requestTimeoutMilliseconds: requestMilliseconds, reconnect: policy)
}
