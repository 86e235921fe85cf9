import Experiments
import Load
import Measuring
import RialtoClient
import TraderCommands

/// Trades of two accounts before a load begins, so that queries about old history have known answers.
struct FirstTrades: Sendable {
  /// A signed request, and a test of its answer.
  struct SignedQuery: Sendable {
    let name: String
    let account: AccountID
    let route: String
    var parameters = ""
    let isRight: @Sendable (JSONTree) -> Bool
  }

  static let clientIDs = (0..<10).map { String(repeating: "f", count: 31) + "\($0)" }
  /// Above the accounts of every load.
  private static let earlyBase: UInt64 = 10_000_000
  private static let pageRows = 500
  private static let noSuchOrder = -2013

  /// It sells, and never trades again.
  let early: AccountID
  /// It buys, and is an account of the market.
  let busy: AccountID

  /// - Parameter pair: from 1; each has accounts of its own.
  init(pair: Int) { (early, busy) = (AccountID(Self.earlyBase + UInt64(pair)), AccountID(UInt64(pair))) }

  /// - Precondition: the book is empty.
  func make(_ instrument: Dot, in cluster: BenchCluster) async throws {
    for (account, side) in [(early, Side.sell), (busy, .buy)] {
      let client = try await cluster.nodes.connect(cluster.names[0], account: account)
      let orders = Self.clientIDs.compactMap { ClientOrderID($0) }.map {
        Order(
          instrument: instrument, account: account, side: side, priceTicks: 6_000_000, quantityLots: 1_000_000,
          clientOrderID: $0, clientTimeMilliseconds: Timing.wallMicroseconds() / 1_000)
      }
      try await client.submitAll(orders.map(EngineCommand.order))
      await client.close()
    }
  }

  var earlyQueries: [SignedQuery] { queries("early account", early) { $0 == Self.clientIDs.count } }
  var busyQueries: [SignedQuery] { queries("busy account", busy) { $0 >= Self.clientIDs.count } }

  var unknownQueries: [SignedQuery] {
    ["allOrders", "myTrades"].map {
      SignedQuery(name: "unknown account: \($0)", account: AccountID(early.value * 2), route: $0) { $0.json == "[]" }
    }
  }

  private func queries(
    _ name: String, _ account: AccountID, isCount: @escaping @Sendable (Int) -> Bool
  ) -> [SignedQuery] {
    // A full page has the newest rows. Any other has all, and so begins with the first trades.
    func list(
      _ route: String, mayLack: Int = 0, isFirst: @escaping @Sendable (JSONTree, _ clientID: String) -> Bool
    ) -> SignedQuery {
      SignedQuery(name: "\(name): \(route)", account: account, route: route) { answer in
        let rows = answer.items
        let times = rows.compactMap { $0["time"].integer }
        let isFull = (0...mayLack).contains(Self.pageRows - rows.count)
        return isCount(times.count) && times == times.sorted()
          && (isFull || zip(rows, Self.clientIDs).allSatisfy { isFirst($0, $1) })
      }
    }
    func lookup(_ kind: String, _ id: String, isRight: @escaping @Sendable (JSONTree) -> Bool) -> SignedQuery {
      SignedQuery(
        name: "\(name): \(kind) client id", account: account, route: "order", parameters: "&origClientOrderId=\(id)",
        isRight: isRight)
    }
    return [
      list("allOrders") { Self.isFilled($0, $1) },
      // A page has both sides of a self-trade, or neither.
      list("myTrades", mayLack: 1) { row, _ in row["price"].text == "60000.00" && row["qty"].text == "0.01000000" },
      lookup("oldest", Self.clientIDs[0]) { Self.isFilled($0, Self.clientIDs[0]) },
      lookup("unknown", String(repeating: "e", count: 32)) { $0["code"].integer == Self.noSuchOrder },
    ]
  }

  private static func isFilled(_ order: JSONTree, _ clientID: String) -> Bool {
    order["clientOrderId"].text == clientID && order["status"].text == "FILLED"
  }
}

extension FirstTrades.SignedQuery {
  private static let quotedCharactersMax = 300

  /// Asks with the account's demo key.
  /// - Returns: the microseconds from the request to the end of the answer.
  /// - Throws: `BenchFailure` if the answer is wrong.
  func ask(_ gateway: Address) async throws -> UInt64 {
    try await onThread {
      let (key, socket) = ("demo-\(account)", try HTTPSockets(gateway, count: 1))
      let query = "symbol=\(Instruments.defaultSymbol)\(parameters)&timestamp=\(Timing.wallMicroseconds() / 1_000)"
      let signature = HMAC(secret: Array(key.utf8)).code(of: [Array(query.utf8)[...]])
      let request =
        "GET /api/v3/\(route)?\(query)&signature=\(signature) HTTP/1.1\r\nHost: 127.0.0.1\r\n"
        + "X-MBX-APIKEY: \(key)\r\n\r\n"
      let start = Timing.microseconds()
      let answer = try socket.ask(Array(request.utf8))
      let microseconds = Timing.microseconds() - start
      guard let tree = JSONTree(#"{"answer":\#(answer.text)}"#), isRight(tree["answer"]) else {
        throw BenchFailure("wrong answer: \(answer.text.prefix(Self.quotedCharactersMax))")
      }
      return microseconds
    }
  }
}

extension RialtoClient {
  /// - Throws: `BenchFailure` unless the node accepts all of them.
  func submitAll(_ commands: [EngineCommand]) async throws {
    for outcome in try await submit(commands) {
      guard case .accepted = outcome else { throw BenchFailure("a command was not accepted: \(outcome)") }
    }
  }
}
