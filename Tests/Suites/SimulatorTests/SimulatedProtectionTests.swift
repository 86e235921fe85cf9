import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Scenarios
@testable import Simulator

/// Runs with protective orders. Every fault occurs while an order list is open, and a single checker detects each
/// injected defect.
@Suite(.takesTurns) struct SimulatedProtectionTests {
  private func run(_ seed: UInt64, seconds: UInt64, defect: Defect? = nil, only: (any Checker)? = nil) -> Simulation {
    var profile = SimulationRecipe(seed: seed, name: .protection, nodes: 3, seconds: seconds).profile
    profile.hasRetention = false
    // A checker that runs alone must not depend on the tracker of queues, which a defect may stop.
    if only != nil { (profile.stepsMax, profile.hasReplacements) = (SimulationProfile().stepsMax, false) }
    let simulation = Simulation(seed: seed, profile: profile, defect: defect, checkers: only.map { [$0] })
    simulation.run()
    return simulation
  }

  @Test(.needsOptimisedCode) func everyCaseIsMet() {
    var missing = ProtectionCount.allCases
    for seed in 1...UInt64(30) where !missing.isEmpty {
      let simulation = run(seed, seconds: 7)
      #expect(simulation.violation == nil, "seed \(seed): \(simulation.violation?.description ?? "")")
      let counts = simulation.protectionCounts
      missing.removeAll { counts[$0] != nil }
    }
    #expect(missing.isEmpty)
  }

  @Test(
    .needsOptimisedCode,
    arguments: [
      (Defect.keepsOtherLeg, "one leg", "both legs"), (.keepsOtherLeg, "whole lists", "its other leg"),
      (.dropsLegLock, "funds", "its open orders need"), (.repeatsLists, "one leg", "under the list id"),
      (.repeatsLists, "double entry", "and again as"), (.cancelsOneOfList, "whole lists", "stays open"),
      (.undoKeepsExtreme, "triggers", "extreme"), (.releasesUnfilled, "held orders", "is not filled"),
      (.bandEndsStop, "stops", "ends as priceBand"), (.keepsExitSize, "stops", "ends as releaseUnfunded"),
      (.judgesTwice, "stops", "ends as release"), (.targetEndsStop, "stops", "ends as releaseRefused"),
    ])
  func aDefectIsSeen(_ defect: Defect, by name: String, words: String) throws {
    let checker = try #require(Checkers.all(nodes: 4).first { $0.name == name })
    for seed in 1...DefectTests.seedsMax {
      // Nodes that roll back differ from each other too, which every run checks. With a defect none repairs itself.
      guard let seen = run(seed, seconds: 3, defect: defect, only: checker).violation,
        !["convergence", "liveness"].contains(seen.checker)
      else { continue }
      print("\(defect): seed \(seed), \(seen)")
      #expect(seen.checker == name && seen.message.contains(words), "\(seen)")
      #expect(run(seed, seconds: 3, only: checker).violation == nil)
      return
    }
    Issue.record("no seed shows \(defect)")
  }

  /// A stop that trades had no reason to end just before, and an adjusted one had none to lose another lot.
  @Test func aForgedEndOfAStopIsSeen() {
    let world = run(1, seconds: 4, only: StopsChecker())
    var (checker, orders) = (StopsChecker(), FinalOrders())
    var (ends, cuts) = (0, 0)
    for entry in world.history.entries {
      for (index, event) in entry.events.enumerated() {
        var lies: [EngineEvent] = []
        if case .filled(let fill) = event, ends < 20, orders.hasRules5, let stop = orders[fill.taker],
          stop.order.isStop, stop.order.timeInForce.rests, stop.order.selfTradePrevention == .none
        {
          lies = CancelCause.allCases.map { .cancelled(order: stop.dot, reason: $0, openLots: stop.openLots) }
          lies.append(.expired(order: stop.dot, openLots: stop.openLots))
          lies.append(.reduced(order: stop.dot, lots: 1, openLots: stop.openLots - 1))
          ends += 1
        } else if case .adjusted(let dot, let ticks, let lots, let cut) = event, orders[dot]?.order.isStop == true {
          lies = [.adjusted(order: dot, priceTicks: ticks, openLots: lots - 1, reducedLots: cut + 1)]
          cuts += 1
        }
        for lie in lies {
          var (forged, judge) = (entry, checker)
          forged.events = entry.events.prefix(index) + [lie]
          #expect(judge.finalised(forged, world.nodes[0], world) != nil, "\(lie)")
        }
        orders.follow(event, of: entry)
      }
      orders.finish(entry)
      #expect(checker.finalised(entry, world.nodes[0], world) == nil)
    }
    #expect(ends == 20 && cuts > 0)
  }
}
