import Logging
import Resources

/// The settings with which a gateway starts.
package struct GatewayConfiguration: Sendable {
  /// Port 0 lets the system pick one.
  package var listen: Address
  /// If false, `listen` is not used.
  package var servesHTTP = true
  /// Whether it serves HTTP to other hosts without TLS. Otherwise it binds no such address.
  package var isExposed = false
  /// Where it speaks FIX. Beyond loopback that needs `tls`.
  package var fix: Address?
  /// Nodes to ask; of several, the next one is taken when one is lost.
  package var nodes: [Address]
  /// The gateway runs in the process of its only node. While that is no writer, it uses a member that is.
  package var isInNode = false
  /// The patience of its `SharedConnection`.
  var moveMilliseconds: UInt64 = 1_000
  /// The keys that may sign requests; nil accepts the demo keys.
  package var keys: [AccountKey]?
  /// More keys will come from a node. The gateway is not ready before `Gateway.noteKeysArrived`.
  package var awaitsKeys = false
  /// The credential for connecting to nodes. It must be valid for every account.
  package var credential: Credential?
  /// With it, clients must speak TLS.
  package var tls: TLSContext?
  /// Pages of other origins that may sign requests.
  package var origins: [String] = []
  /// An account's initial balance in every asset that the ledger does not know. It holds for this gateway only.
  package var credit: UInt64 = 1_000_000
  /// Whether to refuse orders of unfunded instruments that cost more than their account's credit.
  package var checksFunds = false
  /// Requests a minute of one address, and new orders in ten seconds of one account.
  package var requestsPerMinute = 1_200_000
  package var ordersPerTenSeconds = 1_000_000
  package var logger: Logger
  /// How many lines of its log this process has dropped, for the metrics.
  package var droppedLogLines: @Sendable () -> UInt64 = { 0 }
  /// How near the process is to its memory limit; nil without one.
  package var memoryUse: @Sendable () -> MemoryUse? = { nil }
  /// Asks a node how an entry reached it; nil without an answer. `explain` supplies it, so that this module need not
  /// import a node's internals.
  package var traceEntry: @Sendable (RialtoClient, Dot, Stamp) async -> JSON? = { _, _, _ in nil }
  /// The local cluster that the page may control; nil for any other.
  package var demo: (any DemoCluster)?
  /// By listing: what candles and tickers show of the time before its first trade.
  package var pasts: [Dot: any MarketPast] = [:]
  /// Only `rialto demo --faults` sets it. No option of a node or of `rialto gateway` may.
  package var faults: FaultInjector?

  package init(listen: Address, nodes: [Address], logger: Logger) {
    self.listen = listen
    self.nodes = nodes
    self.logger = logger
  }
}

/// Why a gateway cannot start, as a human-readable message.
package struct GatewayError: Error, CustomStringConvertible {
  package let description: String
  init(_ description: String) { self.description = description }
}
