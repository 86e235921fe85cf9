import RialtoClient

/// Everything that can be asked, whichever way the question comes.
enum Operation: CaseIterable, Sendable {
  case ping, time, exchangeInfo, depth, trades, historicalTrades, aggregateTrades, klines, chartKlines
  case averagePrice, ticker24Hours, tickerWindow, tickerTradingDay, tickerPrice, tickerBook
  case tradeFee, systemStatus, delistSchedule, accountStatus, keyRestrictions
  case placeOrder, testOrder, order, cancelOrder, openOrders, cancelOpenOrders, allOrders, cancelReplace, amendOrder
  case account, accountTrades, commission, orderLimit
  case createListenKey, renewListenKey, endListenKey

  enum Permission: Sendable {
    /// Needs neither key nor signature.
    case anybody
    /// The key alone, without a signature.
    case key
    case read
    case trade

    /// What a key must be good for.
    var scopes: AccountKey.Scopes {
      switch self {
      case .anybody: []
      case .key, .read: .read
      case .trade: .trade
      }
    }
  }

  /// Method, path and, in the WebSocket API, name.
  private var place: (method: String, path: String, name: String?) {
    switch self {
    case .ping: ("GET", "/api/v3/ping", "ping")
    case .time: ("GET", "/api/v3/time", "time")
    case .exchangeInfo: ("GET", "/api/v3/exchangeInfo", "exchangeInfo")
    case .depth: ("GET", "/api/v3/depth", "depth")
    case .trades: ("GET", "/api/v3/trades", "trades.recent")
    case .historicalTrades: ("GET", "/api/v3/historicalTrades", "trades.historical")
    case .aggregateTrades: ("GET", "/api/v3/aggTrades", "trades.aggregate")
    case .klines: ("GET", "/api/v3/klines", "klines")
    case .ticker24Hours: ("GET", "/api/v3/ticker/24hr", "ticker.24hr")
    case .chartKlines: ("GET", "/api/v3/uiKlines", "uiKlines")
    case .averagePrice: ("GET", "/api/v3/avgPrice", "avgPrice")
    case .tickerWindow: ("GET", "/api/v3/ticker", "ticker")
    case .tickerTradingDay: ("GET", "/api/v3/ticker/tradingDay", "ticker.tradingDay")
    case .tickerPrice: ("GET", "/api/v3/ticker/price", "ticker.price")
    case .tickerBook: ("GET", "/api/v3/ticker/bookTicker", "ticker.book")
    case .tradeFee: ("GET", "/sapi/v1/asset/tradeFee", nil)
    case .systemStatus: ("GET", "/sapi/v1/system/status", nil)
    case .delistSchedule: ("GET", "/sapi/v1/spot/delist-schedule", nil)
    case .accountStatus: ("GET", "/sapi/v1/account/status", nil)
    case .keyRestrictions: ("GET", "/sapi/v1/account/apiRestrictions", nil)
    case .placeOrder: ("POST", "/api/v3/order", "order.place")
    case .testOrder: ("POST", "/api/v3/order/test", "order.test")
    case .order: ("GET", "/api/v3/order", "order.status")
    case .cancelOrder: ("DELETE", "/api/v3/order", "order.cancel")
    case .openOrders: ("GET", "/api/v3/openOrders", "openOrders.status")
    case .cancelOpenOrders: ("DELETE", "/api/v3/openOrders", "openOrders.cancelAll")
    case .allOrders: ("GET", "/api/v3/allOrders", "allOrders")
    case .cancelReplace: ("POST", "/api/v3/order/cancelReplace", "order.cancelReplace")
    case .amendOrder: ("PUT", "/api/v3/order/amend/keepPriority", "order.amend.keepPriority")
    case .account: ("GET", "/api/v3/account", "account.status")
    case .accountTrades: ("GET", "/api/v3/myTrades", "myTrades")
    case .commission: ("GET", "/api/v3/account/commission", "account.commission")
    case .orderLimit: ("GET", "/api/v3/rateLimit/order", "account.rateLimits.orders")
    case .createListenKey: ("POST", "/api/v3/userDataStream", nil)
    case .renewListenKey: ("PUT", "/api/v3/userDataStream", nil)
    case .endListenKey: ("DELETE", "/api/v3/userDataStream", nil)
    }
  }

  var permission: Permission {
    switch self {
    case .ping, .time, .exchangeInfo, .depth, .trades, .historicalTrades, .aggregateTrades, .klines, .ticker24Hours,
      .tickerPrice, .tickerBook, .chartKlines, .averagePrice, .tickerWindow, .tickerTradingDay, .systemStatus,
      .delistSchedule:
      .anybody
    case .tradeFee, .accountStatus, .keyRestrictions: .read
    case .createListenKey, .renewListenKey, .endListenKey: .key
    case .order, .openOrders, .allOrders, .account, .accountTrades, .commission, .orderLimit: .read
    case .placeOrder, .testOrder, .cancelOrder, .cancelOpenOrders, .cancelReplace, .amendOrder: .trade
    }
  }

  /// By method and path: `GET /api/v3/depth`.
  static let byPath: [String: Operation] = Dictionary(
    uniqueKeysWithValues: allCases.map { ("\($0.place.method) \($0.place.path)", $0) })
  /// Those of all operations, whatever their method.
  static let paths = Set(allCases.map(\.place.path))
  /// By the name that it has in the WebSocket API.
  static let byName: [String: Operation] = Dictionary(
    uniqueKeysWithValues: allCases.compactMap { operation in operation.place.name.map { ($0, operation) } })
}

/// A question that may be asked: whoever needed to sign it has.
struct Call: Sendable {
  var operation: Operation
  var parameters: Parameters
  /// Of signed calls, and those with a key.
  var account: AccountKey?
  /// When it came, by this machine's clock, in milliseconds since 1970.
  var receivedMilliseconds: UInt64
}

/// What an operation answers: JSON text, the same over HTTP and over a socket.
struct Answer: Sendable {
  var status = 200
  var json: JSON
  /// New orders of the account in these ten seconds, after one was taken.
  var orderCount: Int?

  init(_ json: JSON, orderCount: Int? = nil) {
    self.json = json
    self.orderCount = orderCount
  }
}
