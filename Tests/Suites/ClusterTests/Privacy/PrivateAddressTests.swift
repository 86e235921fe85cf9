import Logging
import Testing

@testable import Gateway
@testable import RialtoClient
@testable import Server

/// The gateway of a secure cluster shows the members' addresses to admins only, whatever is down.
@Suite(.takesTurns, .endsIfItHangs) struct PrivateAddressTests {
  private static let admin = AccountKey(
    key: "demo-0", secret: Array("demo-0".utf8), account: AccountID(0), scopes: .admin)
  private static let paths =
    ["status", "cluster", "findings", "ready", "live", "hash"].map { OwnRoutes.prefix + $0 }
    + ["/", "/metrics", "/api/v3/exchangeInfo", "/api/v3/depth", "/sapi/v1/system/status"]

  @Test func noAnswerWithoutAKeyHasAnAddress() async throws {
    try await withSecureCluster(3, keys: [Self.admin]) { cluster in
      let addresses = try cluster.names.map(cluster.address)
      var configuration = GatewayConfiguration(
        listen: Address(host: "127.0.0.1", port: 0), nodes: addresses,
        logger: Logger(label: "gateway") { _ in SwiftLogNoOpLogHandler() })
      (configuration.keys, configuration.credential) = ([Self.admin], Credential(Self.admin))
      let (gateway, address) = try await Gateway.start(configuration)
      let http = HTTPTrader(address: address)

      func check(once path: String, has words: String) async throws {
        try await eventually("\(path) has '\(words)'") {
          try await text(http, OwnRoutes.prefix + path).contains(words)
        }
        for path in Self.paths {
          let answer = try await text(http, path)
          #expect(!addresses.contains { answer.contains("\($0)") }, "\(path): \(answer)")
        }
        let shown = try await text(http, OwnRoutes.prefix + "cluster", as: 0)
        #expect(addresses.allSatisfy { shown.contains("\($0)") }, "\(shown)")
      }
      try await attempt {
        try await check(once: "ready", has: "200 OK")
        try await checkEvents(http, addresses)
        for name in ["n2", "n3"] { try await cluster.stop(name) }
        try await check(once: "ready", has: "HOST:PORT")
        try await cluster.stop("n1")
        try await check(once: "cluster", has: "no node answers")
      } finally: {
        await gateway.stop()
      }
    }
  }

  private func text(_ http: HTTPTrader, _ path: String, as signer: Int? = nil) async throws -> String {
    let connection = try http.send("GET " + path, path.hasSuffix("depth") ? "symbol=BTCUSD" : "", as: signer)
    var text = ""
    try await eventually("the answer to \(path)") { !connection.appendText(to: &text) }
    return text
  }

  private func checkEvents(_ http: HTTPTrader, _ addresses: [Address]) async throws {
    let events = try http.send("GET /rialto/v1/events", "cluster", as: nil)
    var text = ""
    try await eventually("both kinds of event") {
      events.appendText(to: &text)
      return text.contains("event: status") && text.contains("event: cluster")
    }
    #expect(!addresses.contains { text.contains("\($0)") }, "\(text)")
  }

  @Test(arguments: ["10.0.0.1:7001", "a:7001", "node-1.example.org:7001", "[fd00::1]:7001", "10.0.0.1", "fd00::1"])
  func aTextLosesItsAddresses(address: String) {
    func text(_ place: String) -> String { "0.7.0 waits for n3 (\(place)), since 12:30:05; no link to \(place): 1:2" }
    #expect(text(address).withoutAddresses == text("HOST:PORT"))
  }
}
