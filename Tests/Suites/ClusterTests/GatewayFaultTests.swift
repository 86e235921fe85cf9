import Foundation
import FoundationNetworking
import TestSupport
import Testing

/// A standalone gateway whose nodes refuse its connection.
@Suite(.takesTurns, .endsIfItHangs) struct GatewayFaultTests {
  private func get(_ path: String, at process: RialtoProcess, port: String = "http") async throws -> String {
    try await eventually("it listens") { process.output.hasSuffix("\n") }
    let place = try #require(try process.output.jsonLines().first?[port] as? String)
    let url = try #require(URL(string: "http://\(place)\(path)"))
    let (data, response) = try await URLSession.shared.data(from: url)
    return "\((response as? HTTPURLResponse)?.statusCode ?? 0) \(String(decoding: data, as: UTF8.self))"
  }

  @Test func afterARestoreItAsksForARestart() async throws {
    try await withCluster(1) { cluster in
      let old = try cluster.launch("n1")
      let address = try await old.address().description
      let gateway = try RialtoProcess([
        "gateway", "--insecure", "--http", "127.0.0.1:0", "--metrics", "127.0.0.1:0", "--to", address, "--json",
      ])
      try await eventually("it is ready") { try await get("/rialto/v1/ready", at: gateway).hasPrefix("200") }
      try #require(try await rialto("instrument", "define", "BTC-USD", "--to", address).code == 0)
      let (file, data) = (cluster.path + "/backup", cluster.path + "/new")
      try #require(try await rialto("backup", file, "--to", address).code == 0)
      try #require(try await rialto("restore", file, "--data", data, "--name", "n1").code == 0)
      old.signal(SIGTERM)
      _ = try await old.outcome()
      #expect(try await get("/rialto/v1/live", at: gateway).hasPrefix("200"))

      let new = try RialtoProcess(node: ["--data", data, "--listen", address])
      try await eventually("the log says it") { gateway.errors.contains("restart this gateway") }
      for (path, port) in [("live", "http"), ("live", "metrics"), ("ready", "http")] {
        let answer = try await get("/rialto/v1/" + path, at: gateway, port: port)
        #expect(answer.hasPrefix("503") && answer.contains("needs a restart"), "\(answer)")
      }
      for process in [gateway, new] {
        process.signal(SIGTERM)
        _ = try await process.outcome()
      }
    }
  }

  @Test func aWrongSecretIsLoggedAndNotBlamedOnClients() async throws {
    try await withCluster(1) { cluster in
      let node = try cluster.launch("n1", more: ["--secure"])
      let (address, secret) = (try await node.address().description, cluster.path + "/secret")
      _ = try await shell(#"umask 077; head -c 32 /dev/urandom | base64 > "$1""#, [secret])
      let words = ["gateway", "--to", address, "--cluster-secret", secret, "--json", "--http"]
      let plain = try await rialto(words + ["0.0.0.0:0"])
      #expect(plain.code == 2 && plain.errors.contains("without TLS"), "\(plain)")

      let gateway = try RialtoProcess(words + ["127.0.0.1:0"])
      try await eventually("the log says it") { gateway.errors.contains("cannot log in at \(address)") }
      #expect(try await get("/api/v3/exchangeInfo", at: gateway).contains("this gateway's own key"))
      #expect(try await get("/rialto/v1/live", at: gateway).hasPrefix("200"))
      for process in [gateway, node] {
        process.signal(SIGTERM)
        _ = try await process.outcome()
      }
    }
  }
}
