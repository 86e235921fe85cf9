import Foundation
import Reports
import RialtoClient
import Testing

@testable import Provisioning
@testable import Server

/// Two clusters with one secret meet. Both report it, and only a new one that the older one dials stops.
@Suite(.takesTurns, .endsIfItHangs) struct SecondClusterTests {
  private let secret: ClusterSecret

  init() throws { secret = try ClusterSecret(text: String(repeating: "c", count: 32), source: "a test") }

  /// - Parameter age: of the nodes, in milliseconds; nil for new ones.
  private func start(_ cluster: TestCluster, age: UInt64? = nil, dialling others: [Address] = []) async throws {
    for name in cluster.names {
      if let age {
        let file = FirstStartFile(milliseconds: NodeConfiguration.systemMilliseconds() - age, isFounder: true)
        try file.save(in: cluster.directory(name))
      }
      try await cluster.start(
        name, peers: name == "n1" ? [] : ["n1"], at: others,
        configure: { ($0.isSecure, $0.clusterSecret) = (true, secret) })
    }
    try await cluster.waitForMembers(cluster.names)
  }

  private func waitForVerdict(_ cluster: TestCluster, _ reason: ClusterVerdict.Reason) async throws {
    let survey = ClusterSurvey(seeds: try cluster.names.map { try cluster.address($0) }, credential: secret.credential)
    try await eventually("the verdict \(reason)") { () -> Bool in
      let verdict = await survey.look().verdict
      return verdict.reason == reason && (reason != .secondCluster || verdict.nodes.sorted() == cluster.names)
    }
    await survey.close()
  }

  @Test func allFoundersStopIfAnOlderClusterDialsOne() async throws {
    try await withCluster(3) { new in
      try await withCluster(1, salt: 2) { old in
        try await start(new)
        try await start(old, age: SecondCluster.newMilliseconds / 2, dialling: [try new.address("n1")])
        try await waitForVerdict(new, .secondCluster)
        try await waitForVerdict(old, .otherCluster)
        #expect(try await old.administrator().status().ready)
      }
    }
  }

  @Test(arguments: [false, true]) func theLeftoverOfADeadClusterStopsNothing(isObserver: Bool) async throws {
    try await withCluster(3) { own in
      try await withCluster(3, salt: 2) { dead in
        try await start(own)
        let (name, age) = (isObserver ? "observer" : "n1", SecondCluster.newMilliseconds / 2)
        try FileManager.default.createDirectory(atPath: dead.directory(name), withIntermediateDirectories: true)
        try FirstStartFile(milliseconds: NodeConfiguration.systemMilliseconds() - age, isFounder: !isObserver)
          .save(in: dead.directory(name))
        try await dead.start(
          name, at: [try own.address("n1")], follows: isObserver,
          configure: { ($0.isSecure, $0.clusterSecret) = (true, secret) })
        try await waitForVerdict(own, .otherCluster)
        #expect(try await own.administrator().status().obstacle != NodeStatus.secondCluster)
      }
    }
  }

  /// A newcomer dials a cluster of an hour, and an older node one that has run for more than a day.
  @Test(arguments: [(3_600_000, nil), (90_000_000, 900_000_000)] as [(UInt64, UInt64?)])
  func aStrayNodeStopsNothing(age: UInt64, strayAge: UInt64?) async throws {
    try await withCluster(1) { own in
      try await withCluster(1, salt: 2) { stray in
        try await start(own, age: age)
        try await start(stray, age: strayAge, dialling: [try own.address("n1")])
        for cluster in [own, stray] {
          try await waitForVerdict(cluster, .otherCluster)
          #expect(try await cluster.administrator().status().ready)
        }
      }
    }
  }
}
