import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs in which amends give orders new client order ids.
@Suite(.takesTurns) struct SimulatedRenamesTests {
  private enum Case: CaseIterable {
    case renamedTwice, repeated, takenID, inList, overtaken, void, resubmitted, copyOfOrder
  }

  private func cases(in simulation: Simulation) -> Set<Case> {
    var (met, renamed, resubmitted): (Set<Case>, Set<Dot>, Set<Dot>) = ([], [], [])
    let caseByCause: [RejectCause: Case] = [.repeated: .repeated, .duplicateID: .takenID, .onlyReducible: .inList]
    for item in simulation.history.entries {
      if item.entry.command?.copiedDot != nil { resubmitted.insert(item.dot) }
      guard case .amend(let amend)? = item.entry.command, amend.renames else {
        for case .rejected(_, .repeated, let first) in item.events where renamed.contains(first) {
          met.insert(.copyOfOrder)
        }
        continue
      }
      if let found = item.rejection.flatMap({ caseByCause[$0] }) { met.insert(found) }
      guard let order = item.renaming?.order else { continue }
      if !renamed.insert(order).inserted { met.insert(.renamedTwice) }
      if resubmitted.contains(order) { met.insert(.resubmitted) }
      for case .cancelled(order, .tombstone, _) in item.events { met.insert(.overtaken) }
    }
    for entry in simulation.acknowledged.joined() where simulation.views.isVoid(entry.dot) {
      if case .amend(let amend) = entry.command, amend.renames { met.insert(.void) }
    }
    return met
  }

  @Test(.needsOptimisedCode) func everyCaseIsMet() {
    var missing = Set(Case.allCases)
    for seed in 1...UInt64(30) where !missing.isEmpty {
      let profile = SimulationRecipe(seed: seed, name: .renames, nodes: 3, seconds: 5).profile
      let simulation = Simulation(seed: seed, profile: profile)
      simulation.run()
      #expect(simulation.violation == nil, "seed \(seed): \(simulation.violation?.description ?? "")")
      missing.subtract(cases(in: simulation))
    }
    #expect(missing.isEmpty)
  }
}
