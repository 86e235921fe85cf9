import Reports
import RialtoClient
import Testing

@testable import Provisioning
@testable import Server

/// A rotation of the cluster secret ends at every member, and the verdict shows one that has not.
@Suite(.takesTurns, .endsIfItHangs) struct SecretRotationTests {
  private static func secret(_ letters: String...) throws -> ClusterSecret {
    try ClusterSecret(text: letters.map { String(repeating: $0, count: 32) }.joined(separator: "\n"), source: "a test")
  }

  private func start(_ name: String, in cluster: TestCluster, with secret: ClusterSecret?, peers: [String]) async throws
  {
    try await cluster.start(name, peers: peers, configure: { ($0.isSecure, $0.clusterSecret) = (true, secret) })
  }

  private func refusal(of secret: ClusterSecret, at name: String, in cluster: TestCluster) async -> ClientError? {
    do {
      try await cluster.connect(name, with: secret.credential).close()
      return nil
    } catch {
      return error as? ClientError
    }
  }

  private func waitForVerdict(_ cluster: TestCluster, _ isMeant: (ClusterVerdict) -> Bool) async throws {
    let survey = ClusterSurvey(seeds: [try cluster.address("n1")], credential: try cluster.server("n1").credential)
    try await eventually("the verdict") { isMeant(await survey.look().verdict) }
    await survey.close()
  }

  @Test func aMemberThatWasDownRefusesTheOldSecret() async throws {
    let (old, new) = (try Self.secret("a"), try Self.secret("b"))
    let withdrawn = ClientError.refused(Denial.withdrawnSecret.refusal)
    try await withCluster(3) { cluster in
      for name in cluster.names { try await start(name, in: cluster, with: old, peers: name == "n1" ? [] : ["n1"]) }
      try await cluster.waitForMembers(cluster.names)
      try cluster.server("n1").setClusterSecret(Self.secret("b", "a"))
      try await waitForVerdict(cluster) { $0.isGood && $0.summary.contains("rotation") }
      try cluster.server("n1").setClusterSecret(new)
      try await waitForVerdict(cluster) { $0.reason == .rotation && $0.nodes == ["n2", "n3"] }
      #expect(await refusal(of: old, at: "n3", in: cluster) == nil, "one member is no majority")

      // The file of n2 changes while n2 is down.
      for name in ["n2", "n3"] { try await cluster.stop(name) }
      try await start("n2", in: cluster, with: new, peers: ["n1"])
      try await start("n3", in: cluster, with: old, peers: ["n1"])
      try await eventually("n3 refuses the old secret") { await refusal(of: old, at: "n3", in: cluster) == withdrawn }
      try await waitForVerdict(cluster) { $0.reason == .rotation && $0.nodes == ["n3"] }
      try cluster.server("n3").setClusterSecret(new)
      try await waitForVerdict(cluster) { $0.isGood && !$0.summary.contains("rotation") }

      await cluster.end()
      try await start("n3", in: cluster, with: old, peers: [])
      #expect(await refusal(of: old, at: "n3", in: cluster) == withdrawn, "it needs no peer to remember that")
    }
  }

  @Test func aWrongFileIsUndoneButARotationIsNot() async throws {
    let (old, wrong, new) = (try Self.secret("a"), try Self.secret("w"), try Self.secret("b"))
    try await withCluster(1) { cluster in
      func restart(with secrets: ClusterSecret...) async throws {
        for secret in secrets {
          try await cluster.stop("n1")
          try await start("n1", in: cluster, with: secret, peers: [])
        }
      }
      try await restart(with: old, wrong, old)
      #expect(await refusal(of: old, at: "n1", in: cluster) == nil)
      #expect(await refusal(of: wrong, at: "n1", in: cluster) != nil)
      try await waitForVerdict(cluster) { $0.isGood }

      // The stale file returns in the middle of the rotation, and after it.
      try await restart(with: Self.secret("b", "a"), old, Self.secret("b", "a"), new, old)
      #expect(await refusal(of: old, at: "n1", in: cluster) == .refused(Denial.withdrawnSecret.refusal))
      try await waitForVerdict(cluster) { $0.reason == .rotation && $0.summary.contains("no longer valid") }
      try await restart(with: new)
      #expect(await refusal(of: new, at: "n1", in: cluster) == nil)
      try await waitForVerdict(cluster) { $0.isGood }
    }
  }

  @Test func aReplacedSecretIsRefusedUntilAMajorityHasItAgain() async throws {
    let (old, new) = (try Self.secret("a"), try Self.secret("b"))
    try await withCluster(3) { cluster in
      for name in cluster.names { try await start(name, in: cluster, with: old, peers: name == "n1" ? [] : ["n1"]) }
      try await cluster.waitForMembers(cluster.names)
      for name in ["n1", "n2"] { try cluster.server(name).setClusterSecret(new) }
      try await eventually("n3 refuses it") { await refusal(of: old, at: "n3", in: cluster) != nil }
      for name in ["n1", "n2"] { try cluster.server(name).setClusterSecret(old) }
      for name in cluster.names {
        try await eventually("\(name) accepts it") { await refusal(of: old, at: name, in: cluster) == nil }
      }
      try await waitForVerdict(cluster) { $0.isGood }
    }
  }

  @Test func onlyMembersWithASecretCount() throws {
    let keys = try (1...4).map { try #require(Ed25519(seed: Array(repeating: UInt8($0), count: 32))).publicKey }
    let (old, new) = (SHA256().hash([1]), SHA256().hash([2]))
    var records = SecretRecords()
    records.hold([old, new])
    records.hold([new])
    records.note(records.own, of: keys[0])
    records.settle(among: keys)
    #expect(records.own.withdrawn == [], "three silent members may have the old secret")
    records.note(SecretReport(), of: keys[1])
    records.settle(among: keys)
    #expect(records.own.withdrawn == [], "two of four are no majority")
    records.note(SecretReport(), of: keys[2])
    records.settle(among: keys)
    #expect(records.own.withdrawn == [old])
    #expect(try SecretRecords(bytes: records.bytes) == records)
  }

  @Test func aStartWithoutTheFileWithdrawsNothing() {
    var records = SecretRecords()
    for lines in [[Hash256.zero], [], [Hash256.zero]] {
      records.hold(lines)
      records.settle(among: [])
    }
    #expect(records.own.lost == [] && records.own.withdrawn == [])
  }
}
