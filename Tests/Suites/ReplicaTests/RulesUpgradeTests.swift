import EventLog
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

@Suite(.takesTurns) struct RulesUpgradeTests {
  private func adoptions(_ cluster: VirtualCluster) -> [Batch] {
    cluster.nodes[0].log.filter { if case .command(.adoptRules) = $0.entries[0].payload { true } else { false } }
  }

  private func isAdopted(_ rules: BookRules..., in cluster: VirtualCluster) -> Bool {
    let entries = adoptions(cluster).flatMap(\.entries).sorted { $0.stamp < $1.stamp }
    return entries.map(\.payload) == rules.map { .command(.adoptRules($0)) }
  }

  private func rules(_ cluster: VirtualCluster) -> Set<Rules> { Set(cluster.nodes.map { $0.replica.status.rules }) }

  private func refusal(of command: EngineCommand, _ cluster: VirtualCluster) -> RefusalReason? {
    let submission = Submission(session: SessionID(1), firstRequest: 1, commands: [command], wantsReports: false)
    cluster.give(.submit(submission), to: 0)
    return cluster.nodes[0].refused.popLast()
  }

  private func upgrade(_ nodes: Int..., to rules: Rules = .newest, in cluster: VirtualCluster) {
    for node in nodes {
      cluster.programs[node] = rules
      cluster.restart(node)
      cluster.run(milliseconds: 2_000)
    }
    cluster.run(milliseconds: 2_500)
  }

  /// Takes the last node away from the others, as if it were down.
  private func isolateLast(in cluster: VirtualCluster) {
    let last = cluster.nodes.count - 1
    for node in 0..<last {
      cluster.cut.formUnion([last * 1_000 + node, node * 1_000 + last])
      cluster.give(.linkDown(cluster.peer(last)), to: node)
      cluster.give(.linkDown(cluster.peer(node)), to: last)
    }
  }

  private func bringBackLast(in cluster: VirtualCluster) {
    cluster.cut = []
    upgrade(cluster.nodes.count - 1, in: cluster)
  }

  @Test(arguments: [1, 2, 3], [Rules.first, .writers, .shares, .budgets])
  func anEmptyClusterIsReadyOnlyUnderTheNewestRules(nodes: Int, stored: Rules) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: 1, stored: stored)
    for _ in 0..<200 {
      if cluster.nodes[0].replica.adoptedRules != .newest { try #require(refusal(of: .tick, cluster) == .notReady) }
      let isEarly = cluster.nodes.contains { $0.replica.isReady && $0.replica.adoptedRules != .newest }
      try #require(!isEarly)
      cluster.run(milliseconds: 1)
    }
    let statuses = cluster.nodes.map { $0.replica.status }
    #expect(statuses.allSatisfy { $0.isReady && $0.view == 1 })
    #expect(cluster.rest())
    #expect(adoptions(cluster).map(\.origin.int) == [nodes - 1] && isAdopted(.newest, in: cluster))
  }

  @Test(arguments: [Rules.writers, .shares, .budgets])
  func aQuorumRisesToVersion6AndWaitsForTheOthersToRiseFurther(stored: Rules) throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 6, stored: stored)
    isolateLast(in: cluster)
    cluster.run(milliseconds: 9_000)
    #expect(rules(cluster) == [.version6, stored] && refusal(of: .tick, cluster) == nil)
    #expect(cluster.nodes[0].replica.status.members.count == 3 && !cluster.nodes[2].replica.status.isReady)
    bringBackLast(in: cluster)
    #expect(rules(cluster) == [.newest] && isAdopted(.version6(.standard), .newest, in: cluster))
  }

  @Test func version1WaitsForAllMembersAndRemovesNone() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 7, stored: .first)
    isolateLast(in: cluster)
    cluster.run(milliseconds: 9_000)
    #expect(cluster.nodes[0].replica.status.view == 0 && refusal(of: .tick, cluster) == .notReady)
    #expect(cluster.nodes[0].replica.membersAwaitedForUpgrade == [cluster.origin(2)])
    bringBackLast(in: cluster)
    #expect(rules(cluster) == [.newest] && refusal(of: .tick, cluster) == nil)
  }

  @Test func anOlderFounderKeepsANewClusterAtVersion6() throws {
    let cluster = try VirtualCluster(nodes: 2, seed: 3, stored: .assumed)
    upgrade(1, to: .version6, in: cluster)
    #expect(rules(cluster) == [.version6] && isAdopted(.version6(.standard), in: cluster))
    upgrade(1, in: cluster)
    #expect(rules(cluster) == [.newest] && isAdopted(.version6(.standard), .newest, in: cluster))
    upgrade(0, 1, in: cluster)
    #expect(adoptions(cluster).count == 2, "a restart logs no further entry")
  }

  @Test func requestIDsEnterTheLogOnlyOnceAllMembersCanReadThem() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 5, rules: .version7)
    let signed = EngineCommand.cancelAfter(CancelAfter(account: AccountID(1), milliseconds: 0)).with(requestID: 9)
    upgrade(0, 1, in: cluster)
    #expect(rules(cluster) == [.version7] && refusal(of: signed, cluster) == nil)
    upgrade(2, in: cluster)
    #expect(isAdopted(.version7(.standard), .newest, in: cluster) && refusal(of: signed, cluster) == nil)
    cluster.run(milliseconds: 500)
    let payloads = cluster.nodes[0].log.flatMap(\.entries).map(\.payload)
    #expect(
      [signed.with(requestID: 0), signed].map { command in payloads.count { $0 == .command(command) } } == [1, 1])
  }

  @Test func anOlderObserverHoldsTheRulesBackButNotTrading() throws {
    let cluster = try VirtualCluster(nodes: 1, observers: 1, seed: 2, rules: .version6)
    upgrade(0, in: cluster)
    #expect(rules(cluster) == [.version6], "a lone member is not taken for a restored one")
    cluster.programs[1] = .newest
    cluster.restart(1)
    var checks = 0
    for _ in 0..<6_000 where cluster.nodes[0].replica.adoptedRules < .newest {
      #expect(cluster.nodes[0].replica.status.isReady)
      if cluster.nodes[0].replica.viewValue.rules == .newest {
        #expect(refusal(of: .tick, cluster) == nil)
        checks += 1
      }
      cluster.run(milliseconds: 1)
    }
    #expect(checks > 0 && isAdopted(.version6(.standard), .newest, in: cluster))
  }

  @Test func anotherWriterLogsTheEntryIfTheFirstIsCutOff() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 4, rules: .version6)
    upgrade(1, 2, in: cluster)
    cluster.programs[0] = .newest
    cluster.restart(0)
    for _ in 0..<6_000 where !rules(cluster).contains(.newest) { cluster.run(milliseconds: 1) }
    cluster.cut = [2_000, 2_001]
    cluster.run(milliseconds: 4_000)
    let hasAdopted = cluster.nodes[0].replica.adoptedRules == .newest
    #expect(hasAdopted && adoptions(cluster).map(\.origin.int) == [2, 1])
  }
}
