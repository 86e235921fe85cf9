import Logging
import NIOCore
import Synchronization

/// The gateway's single connection to the cluster, shared by market data and all accounts. The client library chooses
/// the node and fails over. This type logs the failovers, and records the refusals that need an operator.
final class Upstream: Sendable {
  private final class Observer: Sendable {
    let fault = Mutex<GatewayFault?>(nil)
    /// The last line that the log has about each node that refuses.
    private let complaints = Mutex<[Address: String]>([:])
    private let home: Address?
    private let logger: Logger
    /// A node takes orders only once it has caught up. Until this time, leaving it is part of a healthy start.
    private let startEnd = NIODeadline.now() + .seconds(60)

    init(home: Address?, _ logger: Logger) { (self.home, self.logger) = (home, logger) }

    func handle(_ event: SharedConnection.Event) {
      switch event {
      case .moved(let old, home, _): logger.notice("the gateway switches back from \(old) to its own node")
      case .moved(let old, let new, let reason):
        let isOfStart = old == home && .now() < startEnd
        logger.log(level: isOfStart ? .notice : .warning, "the gateway fails over from \(old) to \(new): \(reason)")
      case .dialled(let node, nil):
        complaints.withLock { $0[node] = nil }
        fault.withLock { if $0 == .credential { $0 = nil } }
      case .dialled(let node, .refused(let refusal)?): report(refusal, of: node)
      case .dialled: break
      }
    }

    private func report(_ refusal: Refusal, of node: Address) {
      var text =
        "the node at \(node) belongs to another cluster, and is not used" + (home == nil ? "; correct --to" : "")
      if home == nil, let found = GatewayFault(refusal) {
        fault.withLock { if $0 != .restored { $0 = found } }
        text = found.logLine(of: refusal, at: node)
      } else if refusal == .oldNode {
        text = "cannot use \(node): \(refusal.text)"
      } else if refusal.code != .cluster {
        return
      }
      if complaints.withLock({ $0.updateValue(text, forKey: node) }) != text { logger.error("\(text)") }
    }
  }

  let connection: SharedConnection
  private let observer: Observer

  init(_ configuration: GatewayConfiguration, loop: any EventLoop) {
    let (nodes, demo) = (configuration.nodes, configuration.demo)
    let home = configuration.isInNode ? nodes[0] : nil
    let observer = Observer(home: home, configuration.logger)
    // The nodes of a local cluster come back on other ports.
    let list = NodeChoice.any { demo?.nodes().filter { !$0.isPaused }.compactMap(\.address) ?? nodes }
    connection = SharedConnection(
      to: home.map(NodeChoice.home) ?? list, name: "gateway", credential: configuration.credential, on: loop,
      patienceMilliseconds: Int64(configuration.moveMilliseconds)
    ) { observer.handle($0) }
    self.observer = observer
  }

  /// A restore counts until a node of the gateway's own cluster is ready, a refused credential until a node takes it.
  var fault: GatewayFault? { observer.fault.withLock { $0 } }

  /// Why such commands could not become final at the node in use; nil if they could.
  /// - Parameter moves: see `SharedConnection.examine`.
  func obstacle(
    to purpose: ReadinessPurpose, moves: Bool, isolation: isolated (any Actor)? = #isolation
  ) async -> String? {
    let (status, obstacle) = await connection.examine(moves: moves)
    if let obstacle, !purpose.tolerates(status) { return fault?.text ?? obstacle }
    observer.fault.withLock { $0 = nil }
    return nil
  }

  /// The answer to a request that finds no node.
  func unreachable(_ reason: String) -> APIError {
    fault.map { .notReady($0.text) } ?? .unavailable(reason)
  }
}
