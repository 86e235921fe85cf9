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

  @Test(arguments: [1, 2, 3]) func aNewClusterIsReadyOnlyUnderTheNewRules(nodes: Int) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: 1, rules: .newest)
    for _ in 0..<200 {
      let isEarly = cluster.nodes.contains { $0.replica.isReady && $0.replica.adoptedRules != .newest }
      try #require(!isEarly)
      cluster.run(milliseconds: 1)
    }
    let statuses = cluster.nodes.map { $0.replica.status }
    #expect(statuses.allSatisfy { $0.isReady && $0.view == 1 })
    #expect(cluster.rest())
    #expect(adoptions(cluster).map(\.origin.int) == [nodes - 1] && isAdopted(.newest, in: cluster))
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
    #expect(rules(cluster) == [.newest] && refusal(of: newer, cluster) == nil)
  }

  @Test func theRulesRiseAsFarAsAllProgramsKnowThem() throws {
    let cluster = try VirtualCluster(nodes: 2, seed: 3, rules: .first)
    upgrade(0, in: cluster)
    #expect(rules(cluster) == [.first])
    upgrade(1, to: .writers, in: cluster)
    #expect(rules(cluster) == [.writers] && adoptions(cluster).isEmpty)
    upgrade(1, to: .shares, in: cluster)
    #expect(rules(cluster) == [.shares] && isAdopted(.shares, in: cluster))
    upgrade(1, to: .budgets, in: cluster)
    #expect(rules(cluster) == [.budgets] && isAdopted(.shares, .budgets(.standard), in: cluster))
    upgrade(1, to: .version6, in: cluster)
    #expect(rules(cluster) == [.version6] && isAdopted(.shares, .budgets(.standard), .version6(.standard), in: cluster))
    upgrade(1, in: cluster)
    #expect(rules(cluster) == [.version7])
    #expect(isAdopted(.shares, .budgets(.standard), .version6(.standard), .version7(.standard), in: cluster))
    upgrade(0, 1, in: cluster)
    #expect(adoptions(cluster).count == 4, "a restart logs no further entry")
  }

  @Test func commandsOfRules4PassWhileTheRulesRiseFurther() throws {
    let cluster = try VirtualCluster(nodes: 1, observers: 1, seed: 5, rules: .shares)
    cluster.run(milliseconds: 200)
    upgrade(0, in: cluster)
    #expect(rules(cluster) == [.shares], "a lone member is not taken for a restored one")
    cluster.programs[1] = .budgets
    cluster.restart(1)
    var checks = 0
    for _ in 0..<6_000 where cluster.nodes[0].replica.adoptedRules < .budgets {
      if cluster.nodes[0].replica.viewValue.rules == .budgets {
        #expect(refusal(of: .account(AccountChange(account: AccountID(1))), cluster) == nil)
        checks += 1
      }
      cluster.run(milliseconds: 1)
    }
    #expect(checks > 0 && isAdopted(.shares, .budgets(.standard), in: cluster))
  }

  @Test func anotherWriterLogsTheEntryIfTheFirstIsCutOff() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 4)
    #expect(refusal(of: .tick, cluster) == nil)
    upgrade(1, 2, in: cluster)
    cluster.programs[0] = .newest
    cluster.restart(0)
    for _ in 0..<6_000 where !rules(cluster).contains(.newest) { cluster.run(milliseconds: 1) }
    cluster.cut = [2_000, 2_001]
    cluster.run(milliseconds: 4_000)
    let hasAdopted = cluster.nodes[0].replica.adoptedRules == .newest
    #expect(hasAdopted && adoptions(cluster).map(\.origin.int) == [1])
  }
}
