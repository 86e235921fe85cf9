import EventLog
import Membership
import OrderBook
import Primitives
import Testing

@testable import Replica

@Suite struct RulesUpgradeTests {
  private func adoptions(_ cluster: VirtualCluster) -> [Batch] {
    cluster.nodes[0].log.filter { $0.entries.contains { $0.payload == .command(.adoptRules) } }
  }

  private func rules(_ cluster: VirtualCluster) -> Set<Rules> { Set(cluster.nodes.map { $0.replica.status.rules }) }

  private func refusal(of command: EngineCommand, _ cluster: VirtualCluster) -> RefusalReason? {
    let submission = Submission(session: SessionID(1), firstRequest: 1, commands: [command], wantsReports: false)
    cluster.give(.submit(submission), to: 0)
    return cluster.nodes[0].refused.popLast()
  }

  private func upgrade(_ nodes: Int..., to rules: Rules = .shares, in cluster: VirtualCluster) {
    for node in nodes {
      cluster.programs[node] = rules
      cluster.restart(node)
      cluster.run(milliseconds: 2_000)
    }
    cluster.run(milliseconds: 2_500)
  }

  @Test(arguments: [1, 2, 3]) func aNewClusterIsReadyOnlyUnderTheNewRules(nodes: Int) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: 1, rules: .shares)
    for _ in 0..<200 {
      let isEarly = cluster.nodes.contains { $0.replica.isReady && !$0.replica.hasAdoptedRules }
      try #require(!isEarly)
      cluster.run(milliseconds: 1)
    }
    let statuses = cluster.nodes.map { $0.replica.status }
    #expect(statuses.allSatisfy { $0.isReady && $0.view == 1 })
    #expect(cluster.rest())
    #expect(adoptions(cluster).map(\.origin.int) == [nodes - 1] && adoptions(cluster).map(\.entries.count) == [1])
  }

  @Test func anOlderObserverHoldsTheRulesBackButNotTrading() throws {
    let cluster = try VirtualCluster(nodes: 1, observers: 1, seed: 2)
    #expect(refusal(of: .tick, cluster) == nil)
    cluster.run(milliseconds: 100)
    upgrade(0, in: cluster)
    let newer = EngineCommand.account(AccountChange(account: AccountID(1)))
    #expect(rules(cluster) == [.writers] && adoptions(cluster).isEmpty)
    #expect(refusal(of: newer, cluster) == .olderRules && refusal(of: .tick, cluster) == nil)
    upgrade(1, in: cluster)
    #expect(rules(cluster) == [.shares] && refusal(of: newer, cluster) == nil)
  }

  @Test func theRulesRiseAsFarAsAllProgramsKnowThem() throws {
    let cluster = try VirtualCluster(nodes: 2, seed: 3, rules: .first)
    upgrade(0, in: cluster)
    #expect(rules(cluster) == [.first])
    upgrade(1, to: .writers, in: cluster)
    #expect(rules(cluster) == [.writers] && adoptions(cluster).isEmpty)
    upgrade(1, in: cluster)
    #expect(rules(cluster) == [.shares] && adoptions(cluster).count == 1)
  }

  @Test func anotherWriterLogsTheEntryIfTheFirstIsCutOff() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 4)
    #expect(refusal(of: .tick, cluster) == nil)
    upgrade(1, 2, in: cluster)
    cluster.programs[0] = .shares
    cluster.restart(0)
    for _ in 0..<6_000 where !rules(cluster).contains(.shares) { cluster.run(milliseconds: 1) }
    cluster.cut = [2_000, 2_001]
    cluster.run(milliseconds: 4_000)
    let hasAdopted = cluster.nodes[0].replica.hasAdoptedRules
    #expect(hasAdopted && adoptions(cluster).map(\.origin.int) == [1])
  }
}
