import Foundation
import RialtoClient
import TestSupport
import Testing
import Wire

@testable import Provisioning
@testable import Server

/// Nodes that form a cluster from only a shared secret and each other's addresses.
@Suite(.takesTurns, .endsIfItHangs) struct ClusterSecretTests {
  private static let first = String(repeating: "a", count: 32)
  private static let second = String(repeating: "b", count: 32)

  private let place: TemporaryDirectory
  private let addresses: [Address]

  init() throws {
    (place, addresses) = (try TemporaryDirectory(), try ReservedPort.forServers(5))
    try write(Self.first, to: "secret")
  }

  private func path(_ name: String) -> String { place.path + "/" + name }
  private func write(_ text: String, to name: String) throws { try SecretFile.replace(path(name), text + "\n") }

  private func start(
    _ index: Int, peers: Range<Int> = 0..<3, expect: Int? = 3, secret: String = "secret", more: [String] = []
  ) throws -> RialtoProcess {
    var arguments = ["--data", path("n\(index)"), "--name", "n\(index)", "--listen", "\(addresses[index])"]
    arguments += ["--cluster-secret", path(secret)] + addresses[peers].flatMap { ["--peer", "\($0)"] }
    return try RialtoProcess(node: arguments + (expect.map { ["--expect", "\($0)"] } ?? []) + more)
  }

  private func status(_ index: Int, secret: String = first) async -> NodeStatus? {
    let credential = try? ClusterSecret(text: secret, source: "the test").credential
    return try? await RialtoClient.connect(to: addresses[index], account: AccountID(1), credential: credential).status()
  }

  private func waitUntilWriting(_ indices: [Int], at index: Int) async throws {
    let names = indices.map { "n\($0)" }
    try await eventually("n\(index) writes with \(names)") {
      guard let status = await status(index) else { return false }
      return status.ready && status.members.sorted() == names && status.writers.sorted() == names
    }
  }

  private func wipe(_ index: Int, _ process: RialtoProcess) async throws {
    process.signal(SIGKILL)
    _ = try await process.outcome()
    try FileManager.default.removeItem(atPath: path("n\(index)"))
  }

  /// A node never trims its heaps, so each would keep the memory of the largest backup that it has served.
  @Test func aNodeThatHadToFindItsClusterHasFewHeaps() async throws {
    let node = try start(0, peers: 0..<1, expect: 1, more: ["--metrics", "127.0.0.1:0", "--http", "127.0.0.1:0"])
    try await waitUntilWriting([0], at: 0)
    // A heap of glibc begins at a multiple of 64 MiB.
    let heaps = try await shell(#"grep -c '[048c]000000-.* rw-p 00000000 00:00' "/proc/$1/maps""#, ["\(node.pid)"])
    #expect(try #require(Int(heaps.output.dropLast())) < 8)
  }

  @Test func nodesFoundAClusterAndReplaceALostOne() async throws {
    var nodes = try (0..<2).map { try start($0) }
    try await eventually("n0 says why it waits") { nodes[0].errors.contains("no answer from \(addresses[2])") }
    let asked = try await rialto("status", "--to", "\(addresses[0])")
    #expect(asked.code == 2 && asked.errors.contains("n0 has no cluster yet"), "\(asked)")
    nodes[0].signal(SIGTERM)
    #expect(try await nodes[0].exitCode() == 0)
    nodes[0] = try start(0)
    nodes.append(try start(2))
    for index in 0..<3 { try await waitUntilWriting([0, 1, 2], at: index) }
    #expect(try await rialto("status", "--to", "\(addresses[0])").code == 2, "the cluster is secure")

    // With one node down, the replacement of another one has no majority.
    nodes[1].signal(SIGKILL)
    _ = try await nodes[1].outcome()
    try await wipe(2, nodes[2])
    nodes[2] = try start(2)
    try await eventually("n2 waits for the majority") { await status(2)?.ready == false }
    nodes[1] = try start(1)
    try await waitUntilWriting([0, 1, 2], at: 2)
    for node in nodes { node.signal(SIGTERM) }
    for node in nodes { #expect(try await node.exitCode() == 0) }
  }

  /// n0 founds a cluster alone, the two others join it, and n0 loses its disk.
  private func loseTheFounder() async throws -> [RialtoProcess] {
    let founder = try start(0, peers: 0..<0, expect: 1)
    let others = try (1..<3).map { try start($0, peers: 0..<1, expect: nil) }
    for index in 0..<3 { try await waitUntilWriting([0, 1, 2], at: index) }
    try await wipe(0, founder)
    return others
  }

  @Test func aLoneFounderJoinsTheMembersThatStillDialIt() async throws {
    let others = try await loseTheFounder()
    let again = try start(0, peers: 0..<0, expect: 1)
    try await waitUntilWriting([0, 1, 2], at: 0)
    #expect(!again.errors.contains("founded"), "\(again.errors)")
    withExtendedLifetime(others) {}
  }

  @Test func aLoneFounderThatMeetsItsMembersLaterStopsServing() async throws {
    func run(_ words: String...) async throws -> CommandOutcome {
      try await rialto(words + ["--to", "\(addresses[0])", "--cluster-secret", path("secret")])
    }
    var others = try await loseTheFounder()
    for node in others { node.signal(SIGKILL) }
    for node in others { _ = try await node.outcome() }
    var again = try start(0, peers: 0..<0, expect: 1)
    try await waitUntilWriting([0], at: 0)
    others = [try start(1, peers: 0..<1, expect: nil)]
    try await eventually("n0 stops serving") { await status(0)?.obstacle == NodeStatus.secondCluster }
    try await eventually("n0 stores that") { try FirstStartFile.load(from: path("n0"))?.isSecondCluster == true }

    for node in others + [again] { node.signal(SIGKILL) }
    for node in others + [again] { _ = try await node.outcome() }
    again = try start(0, peers: 0..<0, expect: 1)
    #expect(try await eventually("n0 answers") { await status(0) }.ready == false)
    let verdict = try await run("status")
    #expect(verdict.code == 1 && verdict.output.contains("n0 has founded a second cluster"), "\(verdict)")
    for outcome in [
      try await run("funds", "deposit", "5", "USD", "--account", "7", "--id", "a"),
      try await run("funds", "show", "--account", "7"),
    ] {
      #expect(outcome.code != 0 && "\(outcome)".contains("second cluster"), "\(outcome)")
    }
    withExtendedLifetime(again) {}
  }

  @Test func foundersJoinARestoredNodeThatDialsThem() async throws {
    let old = try start(0, peers: 0..<0, expect: 1)
    try await waitUntilWriting([0], at: 0)
    let admin = ["--to", "\(addresses[0])", "--cluster-secret", path("secret")]
    try #require(try await rialto(["instrument", "define", "A-B", "--unfunded"] + admin).code == 0)
    try #require(try await rialto(["backup", path("backup")] + admin).code == 0)
    try await wipe(0, old)
    try #require(try await rialto("restore", path("backup"), "--data", path("n3"), "--name", "n3").code == 0)
    let restored = try start(3, expect: nil)
    try await waitUntilWriting([3], at: 3)
    // It then misses nobody, and is not alone.
    let joiner = try start(4, peers: 3..<4, expect: nil)
    try await waitUntilWriting([3, 4], at: 3)
    let founders = try (0..<3).map { try start($0) }
    try await waitUntilWriting([0, 1, 2, 3, 4], at: 3)
    withExtendedLifetime((restored, joiner, founders)) {}
  }

  @Test func aWrongSecretIsNamedAndCanBeCorrected() async throws {
    try write(Self.second, to: "other")
    let nodes = [try start(0, peers: 0..<2, expect: 2), try start(1, peers: 0..<2, expect: 2, secret: "other")]
    for node in nodes {
      try await eventually("the cause is named") { node.errors.contains("cluster secret: it has another one") }
    }
    #expect(!FileManager.default.fileExists(atPath: path("n0/genesis.json")))
    try write(Self.first, to: "other")
    try await waitUntilWriting([0, 1], at: 1)

    try write(Self.second + "\n" + Self.first, to: "secret")
    try await eventually("the new secret is accepted") { await status(0, secret: Self.second) != nil }
    #expect(await status(0) != nil)
    try write(Self.second, to: "secret")
    try await eventually("the old secret is refused") { await status(0) == nil }
    #expect(!nodes.contains { $0.errors.contains(Self.first) || $0.errors.contains(Self.second) })
  }

  @Test func aNodeReturnsAfterAllMembersThatItKnewHaveGone() async throws {
    var nodes = try (0..<2).map { try start($0, peers: 0..<2, expect: 2) }
    try await waitUntilWriting([0, 1], at: 1)
    let secret = ["--cluster-secret", path("secret")]
    #expect(try await rialto(["leave", "--to", "\(addresses[1])"] + secret).code == 0)
    nodes.append(try start(2, peers: 0..<1))
    try await waitUntilWriting([0, 2], at: 2)
    nodes.append(try start(3, peers: 2..<3, expect: nil))
    try await waitUntilWriting([0, 2, 3], at: 3)
    #expect(try await rialto(["leave", "--to", "\(addresses[0])"] + secret).code == 0)
    nodes.append(try start(1, peers: 2..<3, more: ["--rejoin", "--join", path("missing")]))
    try await waitUntilWriting([1, 2, 3], at: 1)

    let expelled = try await rialto(["expel", "n1", "--to", "\(addresses[1]),\(addresses[2])"] + secret)
    #expect(expelled.code == 0 && expelled.errors.contains("still has the cluster secret"), "\(expelled)")
    withExtendedLifetime(nodes) {}
  }

  @Test func aNodeWithAMemberListJoinsUnderItsHostsName() async throws {
    let member = try start(0, peers: 0..<1, expect: 1)
    try await waitUntilWriting([0], at: 0)
    let joiner = try RialtoProcess(node: [
      "--data", path("the directory"), "--genesis", path("n0/genesis.json"), "--cluster-secret", path("secret"),
      "--listen", "\(addresses[1])", "--peer", "\(addresses[0])",
    ])
    let name = try await eventually("it joins") { await status(0)?.members.first { $0 != "n0" } }
    let host = try String(contentsOfFile: "/proc/sys/kernel/hostname", encoding: .utf8)
    #expect(host.contains(name) && !joiner.errors.contains("rialto invite"), "\(name): \(joiner.errors)")
    withExtendedLifetime(member) {}
  }

  @Test func anObserverLosesItsAccessWithItsSecret() async throws {
    func refusals(_ reason: Denial.Reason) async -> Bool {
      await status(0, secret: Self.second)?.refusals[reason.rawValue] ?? 0 > 0
    }
    let member = try start(0, peers: 0..<1, expect: 1)
    try write(Self.first, to: "old")
    var observer = try start(1, peers: 0..<1, expect: nil, secret: "old", more: ["--observe"])
    try await eventually("n1 follows") { await status(1)?.peers.contains(where: \.connected) == true }
    try write(Self.second, to: "secret")
    try await eventually("n0 drops n1") { await refusals(.expiredInvitation) }
    try await eventually("n1 says why") { observer.errors.contains("another cluster secret") }
    observer.signal(SIGTERM)
    #expect(try await observer.exitCode() == 0)

    observer = try start(1, peers: 0..<1, expect: nil, secret: "old")
    try await eventually("n0 refuses n1 as a member") { await refusals(.noInvitation) }
    #expect(await status(0, secret: Self.second)?.members == ["n0"])
    try write(Self.second, to: "old")
    try await eventually("n1 joins") { await status(0, secret: Self.second)?.members.count == 2 }
    withExtendedLifetime((member, observer)) {}
  }

  @Test(arguments: ["", "short", first + "\nshort", "-----BEGIN ENCRYPTED PRIVATE KEY-----\n" + first])
  func aWeakSecretIsRefused(text: String) {
    #expect(throws: StartError.self) { try ClusterSecret(text: text, source: "the test") }
  }
}
