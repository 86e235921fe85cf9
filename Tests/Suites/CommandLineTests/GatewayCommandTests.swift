import Foundation
import FoundationNetworking
import TestSupport
import Testing

@testable import CommandSupport

/// HTTP in front of nodes: `rialto gateway`, and the addresses that nodes of a local cluster have.
@Suite(.takesTurns, .endsIfItHangs) struct GatewayCommandTests {
  private func get(_ path: String, at host: String) async throws -> (status: Int, text: String) {
    let url = try #require(URL(string: "http://\(host)\(path)"))
    let (data, response) = try await URLSession.shared.data(from: url)
    return ((response as? HTTPURLResponse)?.statusCode ?? 0, String(decoding: data, as: UTF8.self))
  }

  private func places(_ output: String) throws -> [String?] {
    let said = try #require(try JSONSerialization.jsonObject(with: Data(output.utf8)) as? [String: Any], "\(output)")
    let nodes = try #require(said["nodes"] as? [[String: Any]])
    #expect(nodes.allSatisfy { $0.keys.contains("http") })
    return nodes.map { $0["http"] as? String }
  }

  @Test func eachNodeOfAClusterHasAnAddress() async throws {
    try await BackgroundCluster.with { background in
      let up = try await background.run("up", "--nodes", "2", "--json")
      let places = try places(up.output)
      #expect(Set(places).count == 2)
      for place in places { #expect(try await get("/api/v3/ping", at: #require(place)).text == "{}") }
      #expect(up.errors.contains("and http://"), "\(up.errors)")
      #expect(try await self.places(background.run("status", "--json").output) == places)
      let text = try await background.run("status").output
      #expect(text.contains("HTTP: n1 http://\(places[0] ?? "")"), "\(text)")

      let restarted = try await background.run("restart", "n1").output
      #expect(restarted.contains(" and http://127.0.0.1:"), "\(restarted)")
      #expect(up.errors.contains("watch it live: http://\(places[0] ?? "")/"), "\(up.errors)")
      #expect(try await background.run("down").code == 0)
      let without = try await background.run("up", "--no-http", "--json")
      #expect(try self.places(without.output) == [nil, nil])
      #expect(try await !background.run("restart", "n1").output.contains("http"))
    }
  }

  @Test func aGatewayContinuesWithTheNextNode() async throws {
    try await BackgroundCluster.with(nodes: 3) { background in
      let addresses = try ["n1", "n2", "n3"].map { try background.address($0).description }
      let gateway = try RialtoProcess([
        "gateway", "--insecure", "--http", "127.0.0.1:0", "--to", addresses.joined(separator: ","), "--json",
      ])
      try await eventually("it listens") { gateway.output.hasSuffix("\n") }
      struct Said: Decodable { var http: String }
      let place = try JSONDecoder().decode(Said.self, from: Data(gateway.output.utf8)).http
      try await eventually("it logs its address") { gateway.errors.contains("HTTP and WebSocket: http://\(place)") }
      func isReady() async throws -> Bool { try await get("/rialto/v1/ready", at: place).status == 200 }
      try await eventually("it has found a node", isReady)
      #expect(try await background.run("kill", "n1").code == 0)
      try await eventually("it has found another", isReady)
      gateway.signal(SIGTERM)
      #expect(try await gateway.exitCode() == 0)
    }
  }

  @Test func aGatewayServesFIXAlone() async throws {
    let node = try ReservedPort()
    let gateway = try RialtoProcess([
      "gateway", "--insecure", "--fix", "127.0.0.1:0", "--to", "\(node.address)", "--json",
    ])
    try await eventually("it listens") { gateway.output.hasSuffix("\n") }
    let said = try gateway.output.jsonLines()[0]
    let place = try #require(said["fix"] as? String)
    #expect(said["http"] is NSNull && !place.hasSuffix(":0"))
    gateway.signal(SIGTERM)
    let run = try await gateway.outcome()
    #expect(run.code == 0 && run.errors.contains("FIX 4.4: \(place)") && !run.errors.contains("http://"), "\(run)")
  }

  @Test(arguments: [
    (["node", "--data", "none", "--check-funds"], "require --http or --fix"),
    (["node", "--data", "none", "--fix", "0.0.0.0:0"], "Give --tls-cert and --tls-key"),
    (["node", "--data", "none", "--fix", "127.0.0.1:0", "--http-origin", "https://a"], "requires --http"),
    (["node", "--data", "none", "--fix", "127.0.0.1:1", "--http", "127.0.0.1:1"], "--fix and --http are both"),
    (["node", "--data", "none", "--fix", "127.0.0.1:1", "--metrics", "127.0.0.1:1"], "--metrics and --fix are both"),
    (["gateway", "--to", "127.0.0.1:1"], "requires --http or --fix"),
    (["gateway", "--fix", "[::]:0", "--to", "127.0.0.1:1"], "a Logon carries the key's secret"),
    (["gateway", "--fix", "9878", "--to", "127.0.0.1:1"], "--fix 9878 is not of the form host:port"),
    (["node", "--data", "none", "--keep", "90s"], "--keep must be at least twice --snapshot (60s)"),
    (["gateway", "--http", "8080", "--to", "127.0.0.1:1"], "--http 8080 is not of the form host:port"),
    (
      ["gateway", "--insecure", "--http", "127.0.0.1:0", "--to", "127.0.0.1:1", "--keys", "/none"], "cannot read /none"
    ),
    (["gateway", "--http", "127.0.0.1:0", "--to", "127.0.0.1:1", "--http-origin", "example.org"], "https://host"),
    (["gateway", "--http", "127.0.0.1:0", "--to", "127.0.0.1:1", "--requests-per-minute", "0"], "at least 1"),
  ])
  func whatIsWrongIsSaid(_ arguments: [String], _ text: String) async throws {
    let run = try await rialto(arguments)
    #expect(run.code == 2 && run.errors.contains(text), "\(run.errors)")
  }
}
