import Logging
import NIOCore
import NIOPosix
import RialtoClient

/// Speaks HTTP and WebSocket for a node, as a client of it.
///
/// One event loop does everything, and is the actor's executor: what a channel's handler calls with `assumeIsolated`
/// costs no hop, and work continues on the same thread after an `await` on the node's answer.
public actor Gateway {
  let configuration: GatewayConfiguration
  private let group: MultiThreadedEventLoopGroup
  nonisolated let loop: any EventLoop
  nonisolated let executor: LoopExecutor
  nonisolated let logger: Logger

  let chooser: NodeChooser
  /// Instruments, books, trades and candles.
  var market: MarketState
  let accounts: AccountSessions
  var keys: KeyRing
  var trust: GatewayTrust
  var limits: RateLimits
  var listenKeys = ListenKeys()
  var events = EventSubscribers()
  let survey: ClusterSurvey
  /// Actions of the demo cluster that are running.
  var demoActions = 0
  private(set) var listener: HTTPListener?
  /// Set while the process is near its memory limit.
  var memoryShortage: String?

  public nonisolated var unownedExecutor: UnownedSerialExecutor { executor.asUnownedSerialExecutor() }

  /// Neither listens nor follows the market: as it is, it only answers a `ProbeServer`.
  package init(reportingOn configuration: GatewayConfiguration) {
    precondition(!configuration.nodes.isEmpty, "a gateway without nodes")
    self.configuration = configuration
    market = MarketState(node: configuration.nodes[0])
    logger = configuration.logger
    group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    loop = group.next()
    executor = LoopExecutor(loop)
    chooser = NodeChooser(configuration, loop: loop)
    accounts = AccountSessions(
      loop, attemptsMax: configuration.isInNode ? NodeChooser.writersMax : configuration.nodes.count)
    keys = KeyRing(configuration.keys)
    trust = GatewayTrust(configuration)
    limits = RateLimits(configuration)
    // A local cluster names its nodes. Their first addresses would stay as unreachable nodes after a restart.
    let seeds = configuration.demo == nil || configuration.isInNode ? configuration.nodes : []
    survey = ClusterSurvey(seeds: seeds, demo: configuration.demo, credential: configuration.credential)
  }

  /// Listens at once; until a node answers, requests that need one are refused with the reason.
  /// - Returns: the gateway, and where it listens.
  /// - Throws: `GatewayError` if it cannot listen.
  public static func start(_ configuration: GatewayConfiguration) async throws -> (gateway: Gateway, address: Address) {
    let gateway = Gateway(reportingOn: configuration)
    do {
      return (gateway, try await gateway.open())
    } catch {
      try? await gateway.group.shutdownGracefully()
      throw error
    }
  }

  private func open() async throws -> Address {
    let (listener, address) = try await HTTPListener.open(configuration.listen, for: self)
    self.listener = listener
    await startMarket()
    return address
  }

  /// Tells the sockets, then closes everything.
  public nonisolated func stop() async {
    await close()
    // Nothing of this actor runs after its loop.
    try? await group.shutdownGracefully()
  }

  private func close() async {
    await listener?.close()
    listener = nil
    await stopMarket()
    await stopEvents()
    await closeAccounts()
  }

  // MARK: Operations

  /// The checks that come before those of the operation itself.
  func check(_ call: Call) throws(APIError) {
    try call.operation.check(call.parameters)
    if memoryShortage != nil { try refuseForMemory(call.operation) }
  }

  /// Answers a call, whichever way it came.
  func answer(_ call: Call) async throws(APIError) -> Answer {
    try check(call)
    return switch call.operation {
    case .ping: Answer(.raw("{}"))
    case .time: Answer(JSON.object { $0[time: "serverTime"] = NodeClock.machineMilliseconds })
    case .exchangeInfo: Answer(try await exchangeInfo(call))
    case .depth: Answer(try await depth(call))
    case .trades, .historicalTrades: Answer(try await trades(call))
    case .aggregateTrades: Answer(try await aggregateTrades(call))
    case .klines, .chartKlines: Answer(try await klines(call))
    case .averagePrice: Answer(try await averagePrice(call))
    case .ticker24Hours, .tickerWindow, .tickerTradingDay: Answer(try await tickers(call))
    case .tickerPrice: Answer(try await priceTicker(call))
    case .tickerBook: Answer(try await bookTicker(call))
    case .tradeFee: Answer(try await tradeFees(call))
    case .systemStatus: Answer(await systemStatus())
    // A delisting is never scheduled, and accounts are never frozen.
    case .delistSchedule: Answer(.raw("[]"))
    case .accountStatus: Answer(.raw(#"{"data":"Normal"}"#))
    case .keyRestrictions: Answer(keyRestrictions(call))
    case .placeOrder: try await placeOrder(call)
    case .testOrder: Answer(try await testOrder(call))
    case .order: Answer(try await order(call))
    case .cancelOrder: Answer(try await cancelOrder(call))
    case .openOrders: Answer(try await openOrders(call))
    case .cancelOpenOrders: Answer(try await cancelOpenOrders(call))
    case .allOrders: Answer(try await allOrders(call))
    case .cancelReplace: try await cancelReplace(call)
    case .amendOrder: Answer(try await amendOrder(call))
    case .account: Answer(try await account(call))
    case .accountTrades: Answer(try await accountTrades(call))
    case .commission: Answer(try await market(call).commissions)
    case .orderLimit: Answer(try orderLimit(call))
    case .createListenKey, .renewListenKey, .endListenKey: Answer(try listenKey(call))
    case .transfer: Answer(try await transfer(call))
    case .transfers: Answer(try await transfers(call))
    case .audit: Answer(try await audit(call))
    case .instruments: Answer(try await instruments())
    case .defineInstrument: Answer(try await defineInstrument(call))
    case .changeInstrument: Answer(try await changeInstrument(call))
    case .cancelAfter: Answer(try await cancelAfter(call))
    }
  }
}

/// Why a gateway cannot start; a sentence for a person.
public struct GatewayError: Error, CustomStringConvertible {
  public let description: String
  init(_ description: String) { self.description = description }
}
