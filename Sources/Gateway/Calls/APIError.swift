/// An error response of the API. Client libraries distinguish errors by their texts, so the texts must not change.
struct APIError: Error, Hashable, Sendable {
  var status: Int
  var code: Int
  var message: String
  /// JSON text of the member `data`.
  var data: JSON?
  /// What to do, for an error whose message must be Binance's.
  var hint: String?
  /// Seconds after which it may be tried again.
  var retryAfter: Int?
  /// The answer reaches back before the history that members keep, so a retry would not help.
  var isBeforeHistory = false
  /// The new order of a replacement whose cancel has failed.
  var placed: PlacedOrder?

  init(_ status: Int, _ code: Int, _ message: String, data: JSON? = nil, retryAfter: Int? = nil) {
    self.status = status
    self.code = code
    // These errors quote nodes and connections, and anybody may get them.
    self.message = status == 503 ? message.withoutAddresses : message
    self.data = data
    self.retryAfter = retryAfter
  }

  /// `"code":…,"msg":…` and, if there are any, `"hint":…` and `"data":…`.
  func write(to json: inout JSON) {
    json["code"] = code
    json["msg"] = message
    if let hint { json["hint"] = hint }
    if let data { json.member("data", data) }
  }

  var json: JSON { JSON.object { write(to: &$0) } }

  /// Writes the members of `data` that stand in for the header `Retry-After`, which a socket does not have.
  func writeRetryTime(now: UInt64, to json: inout JSON) {
    guard let retryAfter else { return }
    json[time: "serverTime"] = now
    json[time: "retryAfter"] = now + UInt64(retryAfter) * 1_000
  }

  /// The same with the times of `data` in a client's unit.
  func converted(to unit: TimeUnit) -> APIError {
    var error = self
    error.data = data?.converted(to: unit)
    return error
  }
}

extension APIError {
  static let symbol = APIError(400, -1121, "Invalid symbol.")
  static let symbolStatus = APIError(400, -1122, "Invalid symbolStatus.")
  static let otherStatus = APIError(
    400, -1220, "The symbol's status does not match the requested symbolStatus.")
  static let timeInForce = APIError(400, -1115, "Invalid timeInForce.")
  static let orderType = APIError(400, -1116, "Invalid orderType.")
  static let side = APIError(400, -1117, "Invalid side.")
  static let interval = APIError(400, -1120, "Invalid interval.")
  static let priceFilter = APIError(400, -1013, "Filter failure: PRICE_FILTER")
  static let lotSize = APIError(400, -1013, "Filter failure: LOT_SIZE")
  static let notional = APIError(400, -1013, "Filter failure: NOTIONAL")
  static let priceBand = APIError(400, -1013, "Filter failure: PERCENT_PRICE_BY_SIDE")
  static let orderCap = APIError(400, -1013, "Filter failure: EXCHANGE_MAX_NUM_ORDERS")
  static let unbackedOrders = APIError(400, -1013, "Filter failure: EXCHANGE_MAX_NUM_ALGO_ORDERS")
  static let icebergParts = APIError(400, -1013, "Filter failure: ICEBERG_PARTS")
  static let trailingDelta = APIError(400, -1013, "Filter failure: TRAILING_DELTA")
  static let selfTradeMode = APIError(
    400, -1013, "This symbol does not allow the specified self-trade prevention mode.")
  static let combination = APIError(400, -1014, "Unsupported order combination.")
  static let duplicate = APIError(400, -2010, "Duplicate order sent.")
  static let wouldTrade = APIError(400, -2010, "Order would immediately match and take.")
  static let wouldTrigger = APIError(400, -2010, "Stop price would trigger immediately.")
  static let cancelledID = APIError(400, -2010, "Duplicate order sent. A cancel waits for this client order id.")
  static let icebergQuantity = APIError(400, -2010, "IcebergQty exceeds QTY.")
  static let legPrices = APIError(400, -2010, "The relationship of the prices for the orders is not correct.")
  static let funds = APIError(400, -2010, "Account has insufficient balance for requested action.")
  static let frozen = APIError(400, -2010, "This action is disabled on this account.")
  static let marketClosed = APIError(400, -2010, "Market is closed.")
  static let unknownToCancel = APIError(400, -2011, "Unknown order sent.")
  static let cancelRestricted = APIError(400, -2011, "Order was not canceled due to cancel restrictions.")
  static let unknownOrder = APIError(400, -2013, "Order does not exist.")
  static let unknownList = APIError(400, -2018, "Order list does not exist.")
  static let late = APIError(400, -1021, "Timestamp for this request is outside of the recvWindow.")
  static let early = APIError(400, -1021, "Timestamp for this request was 1000ms ahead of the server's time.")
  static let signature = APIError(400, -1022, "Signature for this request is not valid.")
  static let noKey = APIError(401, -2014, "API-key format invalid.")
  static let permission = APIError(401, -2015, "Invalid API-key, IP, or permissions for action.")
  static let unknownPath = APIError(404, -1020, "This operation is not supported.")
  static let otherMethod = APIError(405, -1020, "This operation is not supported.")
  static let listenKey = APIError(400, -1125, "This listenKey does not exist.")
  static let subscribed = APIError(400, -2035, "User Data Stream subscription already active.")
  static let noRequest = APIError(400, -1135, "Invalid JSON Request")
  static let bodyTooLong = APIError(413, -1130, "Data sent for parameter 'body' is not valid.")
  static let headersTooLong = APIError(431, -1130, "Data sent for parameter 'headers' is not valid.")
  /// No HTTP.
  static let unreadable = APIError(400, -1130, "Data sent for parameter 'request' is not valid.")
  static let timeout = APIError(
    504, -1007, "Timeout waiting for response from backend server. Send status unknown; execution status unknown.")

  static func missing(_ name: String) -> APIError {
    APIError(400, -1102, "Mandatory parameter '\(name)' was not sent, was empty/null, or malformed.")
  }
  static func empty(_ name: String) -> APIError { APIError(400, -1105, "Parameter '\(name)' was empty.") }
  static let tooManyParameters = APIError(400, -1101, "Too many parameters sent for this endpoint.")
  static func repeated(_ name: String) -> APIError {
    var error = APIError(400, -1101, "Duplicate values for a parameter detected.")
    error.hint = "Send '\(name)' once."
    return error
  }
  static func neither(_ one: String, _ other: String) -> APIError {
    APIError(400, -1102, "Param '\(one)' or '\(other)' must be sent, but both were empty/null!")
  }
  static func illegal(_ name: String, range: String) -> APIError {
    APIError(400, -1100, "Illegal characters found in parameter '\(name)'; legal range is '\(range)'.")
  }
  static func overflow(_ name: String) -> APIError { APIError(400, -1108, "Parameter '\(name)' overflowed.") }
  static func tooPrecise(_ name: String) -> APIError {
    APIError(400, -1111, "Parameter '\(name)' has too much precision.")
  }
  static func superfluous(_ name: String) -> APIError {
    APIError(400, -1106, "Parameter '\(name)' sent when not required.")
  }
  static func invalid(_ name: String) -> APIError {
    APIError(400, -1130, "Data sent for parameter '\(name)' is not valid.")
  }
  static func invalid(_ name: String, because reason: String) -> APIError {
    APIError(400, -1130, invalid(name).message + " " + reason)
  }
  static func invalid(_ name: String, above limit: some BinaryInteger, _ unit: String) -> APIError {
    invalid(name, because: "It is above the limit of \(limit) \(unit).")
  }
  /// The book has rejected a command that only Rialto has.
  static func rejected(_ reason: String) -> APIError { APIError(400, -1130, reason) }
  static func noStream(_ name: String) -> APIError {
    APIError(400, -1130, "Data sent for parameter 'streams' is not valid. No such stream: \(name)")
  }
  static func exclusive(_ one: String, _ other: String) -> APIError {
    APIError(400, -1128, "Combination of optional parameters invalid. Send either '\(one)' or '\(other)'.")
  }
  /// Nothing has happened; another node may take it.
  static func unavailable(_ reason: String) -> APIError {
    APIError(503, -1001, "Internal error; unable to process your request. Please try again. \(reason)")
  }
  static func tooManyRequests(limit: Int, retryAfter: Int) -> APIError {
    APIError(
      429, -1003, "Too much request weight used; current limit is \(limit) request weight per 1 MINUTE.",
      retryAfter: retryAfter)
  }
  static func tooManyOrders(limit: Int, retryAfter: Int) -> APIError {
    APIError(
      429, -1015, "Too many new orders; current limit is \(limit) orders per 10 SECOND.", retryAfter: retryAfter)
  }

  /// As `unavailable`, without the words that only trading libraries need.
  static func notReady(_ reason: String) -> APIError { APIError(503, -1001, reason) }

  static let lacksTimes = APIError(reading: .requestRefused(.lacksTimes))
  static let listExceedsMemory = notReady(
    "This gateway is too near its memory limit for this many orders. Ask for one symbol, or use another gateway.")
  static let accountExceedsMemory = notReady(
    "This gateway is too near its memory limit for the account's open orders. Use another gateway.")
  /// Libraries take every other error for a request without effect.
  static let cancelsExceedMemory = APIError(
    timeout.status, timeout.code, "The orders are cancelled. This gateway is too near its memory limit to list them.")
}
