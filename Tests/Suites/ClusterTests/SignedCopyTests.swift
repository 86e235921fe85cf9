import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Sends every signed write to one gateway, and the same bytes to another after its effect was undone.
/// `SharedKeyTests` does so for keys.
@Suite(.takesTurns, .endsIfItHangs) struct SignedCopyTests {
  private let key = AccountKey(key: "demo-0", secret: Array("demo-0".utf8), account: AccountID(0), scopes: .admin)
  private let symbol = "symbol=\(TestCluster.symbol)"

  private var writes: [Operation] {
    Operation.allCases.filter {
      !$0.request.hasPrefix("GET") && $0.permission != .key && $0 != .testOrder && !$0.managesKeys
    }
  }

  /// - Parameters:
  ///   - order: the id of an open order, which the request may name.
  ///   - list: likewise.
  /// - Returns: nil for an operation that this test does not know yet.
  private func parameters(of operation: Operation, order: String, list: String) -> String? {
    let (market, bid) = (symbol + "&finalWithin=10000", "side=BUY&type=LIMIT_MAKER&quantity=2&price=10")
    let working = "workingType=LIMIT_MAKER&workingSide=BUY&workingPrice=10&workingQuantity=2&pendingSide=SELL"
    let legs = "pendingAboveType=LIMIT_MAKER&pendingAbovePrice=110&pendingBelowType=STOP_LOSS&pendingBelowStopPrice=4"
    return switch operation {
    case .placeOrder: "\(market)&\(bid)"
    case .cancelOrder: "\(market)&orderId=\(order)"
    case .cancelOpenOrders: market
    case .cancelReplace: "\(market)&\(bid)&cancelReplaceMode=ALLOW_FAILURE&cancelOrderId=\(order)"
    case .amendOrder: "\(market)&orderId=\(order)&newQty=1"
    case .placeOCO:
      "\(market)&side=SELL&quantity=2&aboveType=LIMIT_MAKER&abovePrice=110&belowType=STOP_LOSS&belowStopPrice=4"
    case .placeDeprecatedOCO: "\(market)&side=SELL&quantity=2&price=110&stopPrice=4"
    case .placeOTO: "\(market)&\(working)&pendingQuantity=2&pendingType=LIMIT_MAKER&pendingPrice=110"
    case .placeOTOCO: "\(market)&\(working)&pendingQuantity=2&\(legs)"
    case .cancelList: "\(market)&orderListId=\(list)"
    case .cancelAfter: "timeout=600000"
    case .changeCustomer: "account=0&maxOpenOrders=500"
    case .transfer: "type=DEPOSIT&id=d\(order)&asset=USD&amount=1&account=0"
    case .defineInstrument: "symbol=NEW-USD&tick=1&lot=1&funded=false"
    case .changeInstrument: "\(symbol)&priceStep=2"
    default: nil
    }
  }

  private func undo(_ operation: Operation, at http: HTTPTrader) async throws {
    let opposites: [Operation: (route: Operation, query: String)] = [
      .cancelAfter: (.cancelAfter, "timeout=0"), .changeCustomer: (.changeCustomer, "account=0&maxOpenOrders=NONE"),
      .defineInstrument: (.changeInstrument, "symbol=NEW-USD&status=DELISTED"),
      .changeInstrument: (.changeInstrument, "\(symbol)&priceStep=NONE"),
    ]
    if let (route, query) = opposites[operation] { try #require(try await send(route, query, to: http).status == 200) }
    try await http.place("BUY", 2, at: 10, as: 0)
  }

  private func send(_ operation: Operation, _ query: String, to http: HTTPTrader) async throws -> HTTPTrader.Reply {
    let words = operation.request.split(separator: " ").map(String.init)
    return try await http.ask(words[0], words[1], query, as: 0)
  }

  private func state(at http: HTTPTrader) async throws -> [String] {
    let orders = try await http.get("openOrders", as: 0)
    let account = try await send(.customer, "account=0", to: http)
    let instruments = try await http.ask("GET", "/rialto/v1/instruments")
    return orders.column("orderId") + orders.column("origQty") + [account.description, instruments.description]
  }

  @Test(arguments: [false, true]) func aCopyChangesNothing(overSocket: Bool) async throws {
    try await withCluster(1) { cluster in
      try await cluster.startMarket()
      try await cluster.withGateway(at: "n1", configure: { $0.keys = [key] }) { first in
        try await cluster.withGateway(at: "n1", configure: { $0.keys = [key] }) { second in
          for operation in writes { try await check(operation, first, second, overSocket: overSocket) }
        }
      }
    }
  }

  private func check(_ operation: Operation, _ first: HTTPTrader, _ second: HTTPTrader, overSocket: Bool) async throws {
    let order = try await first.place("BUY", 2, at: 10, as: 0)["orderId"]
    let oco = try #require(parameters(of: .placeOCO, order: "", list: ""))
    let list = try await send(.placeOCO, oco, to: first)["orderListId"]
    let query = try #require(parameters(of: operation, order: order, list: list), "add \(operation) to this test")
    let timestamp = nowMilliseconds()
    func status(at gateway: HTTPTrader) async throws -> Int {
      guard overSocket else {
        return try await send(operation, query, to: HTTPTrader(address: gateway.address, timestamp: timestamp)).status
      }
      let socket = try await SocketTrader(gateway.address, account: 0)
      socket.timestamp = timestamp
      return try await socket.ask((try #require(Operation.byName.first { $0.value == operation }).key, query))[0]
    }
    try #require(try await status(at: first) == 200, "\(operation)")
    try await undo(operation, at: first)
    let before = try await state(at: first)
    let answer = try await status(at: second)
    #expect(try await state(at: first) == before, "\(operation)")
    // A proxy's client may see only this answer, so it must not deny the effect.
    if [.cancelOpenOrders, .cancelAfter, .changeCustomer, .changeInstrument].contains(operation) {
      #expect(answer == APIError.earlierCopy.status, "\(operation)")
    }
  }
}
