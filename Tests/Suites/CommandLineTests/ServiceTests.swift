import Foundation
import FoundationNetworking
import RialtoClient
import Storage
import TestSupport
import Testing

@testable import CommandSupport
@testable import Commands
@testable import Directories
@testable import Server

/// A node under a service manager: its persisted settings, its probes, and its exit codes.
@Suite(.takesTurns, .endsIfItHangs) struct ServiceTests {
  private struct Said: Decodable {
    var address: String
    var metrics: String?
  }

  private let folder: TemporaryDirectory

  init() throws { folder = try TemporaryDirectory() }

  private func data(_ name: String) -> String { folder.path + "/" + name }
  private func arguments(_ name: String) -> [String] { ["--data", data(name), "--genesis", data("genesis.json")] }

  private func found(_ names: String...) async throws {
    var members: [String] = []
    for name in names { members.append("--member=\(name)=\(try await rialto("key", data(name)).output.dropLast())") }
    try #require(try await rialto(["genesis", "--out", data("genesis.json")] + members).code == 0)
  }

  private func start(_ name: String, _ more: String...) async throws -> (process: RialtoProcess, said: Said) {
    let node = try RialtoProcess(node: arguments(name) + more + ["--json"])
    try await eventually("\(name) listens") { node.output.hasSuffix("\n") || !node.isRunning }
    try #require(node.isRunning, "\(node.errors)")
    return (node, try JSONDecoder().decode(Said.self, from: Data(node.output.utf8)))
  }

  private func stop(_ nodes: RialtoProcess...) async throws {
    for node in nodes { node.signal(SIGTERM) }
    for node in nodes { #expect(try await node.exitCode() == 0) }
  }

  private func get(_ path: String, at host: String?) async throws -> (status: Int, text: String) {
    let (data, response) = try await URLSession.shared.data(from: #require(URL(string: "http://\(host ?? "")\(path)")))
    return ((response as? HTTPURLResponse)?.statusCode ?? 0, String(decoding: data, as: UTF8.self))
  }

  private func expectWhole(at address: String, members: Int) async throws {
    try await eventually("\(members) members write") {
      let status = try await rialto("status", "--cluster", "--json", "--to", address)
      return try status.code == 0 && (status.json()["nodes"] as? [Any])?.count == members
    }
  }

  @Test func nodesRememberTheirPortsAndPeersAndThatTheyHaveLeft() async throws {
    try await found("n1", "n2")
    let first = try await start("n1")
    let second = try await start("n2", "--peer", first.said.address)
    try await expectWhole(at: first.said.address, members: 2)
    try await stop(first.process, second.process)
    #expect(AddressFile.load(from: data("n2"))?.peers.map(\.description) == [first.said.address])

    let (one, two) = try await (start("n1"), start("n2"))
    // Another test may have got the port meanwhile.
    #expect(one.said.address == first.said.address || one.process.errors.contains("is taken"))
    try await expectWhole(at: one.said.address, members: 2)

    #expect(try await shell("RIALTO_DATA=$1 \"$0\" leave", [data("n2")]).code == 0)
    #expect(try await two.process.exitCode() == 0)
    let refused = try await RialtoProcess(node: arguments("n2")).outcome()
    #expect(refused.code == 2 && refused.errors.contains("--rejoin"), "\(refused)")
    #expect(try await RialtoProcess(node: arguments("n2") + ["--service"]).exitCode() == 78)
    let back = try await start("n2", "--rejoin")
    try await expectWhole(at: one.said.address, members: 2)
    try await stop(one.process, back.process)
  }

  @Test func aSecureNodeAnswersProbesWithoutACertificate() async throws {
    try await found("n1", "n2")
    let (node, said) = try await start("n1", "--secure", "--metrics", "127.0.0.1:0")
    #expect(try await get("/rialto/v1/live", at: said.metrics).status == 200)
    try await eventually("it says whom it waits for") {
      let ready = try await get("/rialto/v1/ready", at: said.metrics)
      return ready.status == 503 && ready.text.contains("n2")
    }
    for path in ["/", "/rialto/v1/status", "/api/v3/depth"] {
      #expect(try await get(path, at: said.metrics).status == 404)
    }
    let other = try await start("n2", "--secure", "--peer", said.address)
    try await eventually("it is ready") { try await get("/rialto/v1/ready", at: said.metrics).status == 200 }
    #expect(try await get("/metrics", at: said.metrics).text.contains("\nrialto_node_up 1\n"))
    // The host's node lends its key.
    let status = try await shell("RIALTO_DATA=$1 \"$0\" status", [data("n1")])
    #expect(status.code != 2 && status.output.contains("n1 "), "\(status)")
    try await stop(node, other.process)
  }

  @Test func aWaitingNodeHoldsItsHTTPAddressUntilTheGatewayNeedsIt() async throws {
    let address = try ReservedPort.forServers(1)[0]
    let probes = try await Probes(try ProbeOptions.parse([]), http: (address, nil))
    await probes.waiting("two peers are missing")
    #expect(try await get("/rialto/v1/live", at: address.description).status == 200)
    for path in ["/rialto/v1/ready", "/api/v3/ping"] {
      let answer = try await get(path, at: address.description)
      #expect(answer.status == 503 && answer.text.contains("two peers are missing"))
    }
    await probes.makeWay()
    _ = try await Probes(try ProbeOptions.parse(["--metrics", address.description]))
  }

  @Test func onlyErrorsThatNeedAPersonEndAService() async throws {
    #expect(try await rialto("node", "--service", "--data", data("n1"), "--nonsense").code == 78)
    try await found("n1")
    let (node, said) = try await start("n1")
    let taken = try await RialtoProcess(node: arguments("n1") + ["--service", "--listen", said.address]).outcome()
    #expect(taken.code == 2 && taken.errors.contains("cannot listen"), "\(taken)")
    try await stop(node)
    let passing: [any Error] = [
      StoreError.full(path: "f"), StoreError.inUse(path: "f"), PassingFailure(description: "a sync failed"),
      StartError("cannot write key: \(String(cString: strerror(ENOSPC)))"),
    ]
    #expect(passing.allSatisfy { !ServiceExit.isLasting($0) })
    #expect(ServiceExit.isLasting(StoreError.notADatabase(path: "f")))
  }

  @Test func aNodeInAnotherContainerIsFoundButNeverSignalled() async throws {
    try await found("n1")
    let (node, said) = try await start("n1")
    let files = NodeDirectory(path: data("n1"))
    var record = try #require(files.running)
    (record.pid, record.pidNamespace) = (1, "pid:[1]")
    try files.writeRunning(record)
    #expect(files.running?.address == said.address && files.process == nil)
    node.signal(SIGKILL)
    _ = try await node.outcome()
    #expect(files.running == nil)
  }
}
