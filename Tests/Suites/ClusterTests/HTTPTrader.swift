import Foundation
import FoundationNetworking
import Gateway
import Logging
import RialtoClient
import Testing

/// A client of a gateway that signs with the demo keys.
struct HTTPTrader: Sendable {
  struct Reply: @unchecked Sendable, CustomStringConvertible {
    let status: Int
    let description: String
    let warning: String?
    private let json: Any?

    init(_ status: Int, _ data: Data, warning: String? = nil) {
      (self.status, self.warning) = (status, warning)
      description = String(decoding: data, as: UTF8.self)
      json = try? JSONSerialization.jsonObject(with: data)
    }

    /// A member of an object as text; empty if there is none.
    subscript(_ name: String) -> String { (json as? [String: Any])?[name].map { "\($0)" } ?? "" }
    var rows: [Any] { json as? [Any] ?? [] }
    /// - Parameter member: the array of an object; nil for an answer that is an array itself.
    func column(_ name: String, in member: String? = nil) -> [String] {
      let rows = member.map { (json as? [String: Any])?[$0] as? [Any] ?? [] } ?? rows
      return rows.map { ($0 as? [String: Any])?[name].map { "\($0)" } ?? "" }
    }

    /// Free and locked together, of the answer about an account.
    func balance(_ asset: String) -> Double? {
      let all = (json as? [String: Any])?["balances"] as? [[String: String]]
      return all?.first { $0["asset"] == asset }.flatMap { balance in
        Double(balance["free"] ?? "").flatMap { free in Double(balance["locked"] ?? "").map { free + $0 } }
      }
    }
  }

  let address: Address
  /// The time that it signs; nil for the present.
  var timestamp: UInt64?

  /// - Parameter account: nil for a request that needs no key.
  func ask(_ method: String = "GET", _ path: String, _ query: String = "", as account: Int? = nil) async throws -> Reply
  {
    let query = signed(query, by: account)
    let path = path.hasPrefix("/") ? path : "/api/v3/" + path
    var request = URLRequest(url: try #require(URL(string: "http://\(address)\(path)?\(query)")))
    request.httpMethod = method
    if let account { request.setValue("demo-\(account)", forHTTPHeaderField: "X-MBX-APIKEY") }
    let (data, response) = try await URLSession.shared.data(for: request)
    let head = try #require(response as? HTTPURLResponse)
    return Reply(head.statusCode, data, warning: head.value(forHTTPHeaderField: "X-Rialto-Warning"))
  }

  private func signed(_ query: String, by account: Int?) -> String {
    var query = query
    if let account {
      query += (query.isEmpty ? "" : "&") + "recvWindow=60000&timestamp=\(timestamp ?? nowMilliseconds())"
      query += "&signature=\(HMAC(secret: Array("demo-\(account)".utf8)).code(of: [Array(query.utf8)[...]]))"
    }
    return query
  }

  /// Sends a request, and leaves its answer to the caller.
  func send(_ request: String, _ query: String, as account: Int?) throws -> RawConnection {
    let connection = try RawConnection(to: address)
    let key = account.map { "X-MBX-APIKEY: demo-\($0)\r\n" } ?? ""
    let head = "\(request)?\(signed(query, by: account)) HTTP/1.1\r\nHost: \(address)\r\n\(key)"
    connection.send(Array("\(head)Connection: close\r\nContent-Length: 0\r\n\r\n".utf8))
    return connection
  }

  /// As `ask`, for many slow requests at once: `URLSession` keeps a processor busy while it waits.
  func askOnOwnConnection(_ request: String, _ query: String, as account: Int?) async throws -> Reply {
    let connection = try send(request, query, as: account)
    var bytes: [UInt8] = []
    try await eventually("the answer to \(request)") { connection.bytesNow().map { bytes += $0 } == nil }
    let text = String(decoding: bytes, as: UTF8.self)
    let body = text.range(of: "\r\n\r\n").map { text[$0.upperBound...] } ?? ""
    // A download that breaks off lacks its last chunk.
    let isBroken = text.contains("chunked") && !text.hasSuffix("0\r\n\r\n")
    return Reply(isBroken ? 0 : Int(text.dropFirst("HTTP/1.1 ".count).prefix(3)) ?? 0, Data(body.utf8))
  }

  /// About the test cluster's instrument.
  func get(_ path: String, _ query: String = "", as account: Int? = nil) async throws -> Reply {
    try await ask("GET", path, "symbol=\(TestCluster.symbol)" + (query.isEmpty ? "" : "&" + query), as: account)
  }

  /// - Parameter price: nil for a market order.
  @discardableResult
  func place(
    _ side: String, _ quantity: Int, at price: Int?, as account: Int, _ more: String = ""
  ) async throws -> Reply {
    let kind = price.map { "type=LIMIT&timeInForce=GTC&price=\($0)" } ?? "type=MARKET"
    let terms = "symbol=\(TestCluster.symbol)&side=\(side)&quantity=\(quantity)&\(kind)&finalWithin=10000"
    return try await ask("POST", "order", terms + more, as: account)
  }
}

extension TestCluster {
  /// Runs `body` with a gateway in front of a node, once that shows the instrument's book and the node takes orders.
  func withGateway(
    at name: String, configure: (inout GatewayConfiguration) -> Void = { _ in },
    _ body: (HTTPTrader) async throws -> Void
  ) async throws {
    try await withOwnGateway(at: name, configure: configure) { _, trader in try await body(trader) }
  }

  /// The same for a test that looks into the gateway.
  func withOwnGateway(
    at name: String, configure: (inout GatewayConfiguration) -> Void = { _ in },
    _ body: (Gateway, HTTPTrader) async throws -> Void
  ) async throws {
    var configuration = GatewayConfiguration(
      listen: Address(host: "127.0.0.1", port: 0), nodes: [try address(name)],
      logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
    configure(&configuration)
    let (gateway, address) = try await Gateway.start(configuration)
    do {
      let trader = HTTPTrader(address: address)
      try await eventually("the gateway shows the book") { try await trader.get("depth").status == 200 }
      // After a restart the book comes first: orders wait until the clock has passed what the node promised.
      let client = try await connect(name)
      try await eventually("\(name) takes orders") { try await client.status().ready }
      try await body(gateway, trader)
    } catch {
      await gateway.stop()
      throw error
    }
    await gateway.stop()
  }
}
