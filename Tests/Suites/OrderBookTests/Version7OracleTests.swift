import Primitives
import TestSupport
import Testing

@testable import Oracle

/// Compares the engine with the oracle under protocol version 7 and across the upgrade to it, with rollbacks, scrubbing
/// and restarts from snapshots.
///
/// One seed is 2,800 entries over all profiles, of which three quarters follow the upgrade. For a million of those:
///
///     RIALTO_SEEDS=1-520 Scripts/test --filter Version7OracleTests
@Suite(.takesTurns) struct Version7OracleTests {
  @Test(.needsOptimisedCode) func agreesOnEveryBranch() {
    var tally = RoughComparison.Tally()
    for profile in FlowProfile.version7 {
      let failure = explore(profile, seeds: 1...14, entries: 400) { RoughComparison.difference($0, seed: $1, &tally) }
      #expect(failure == nil, "\(failure ?? "")")
    }
    let rare = MarketBuyBranch.allCases.filter { tally.marketBuys[$0, default: 0] == 0 }
    #expect(rare.isEmpty, "rare: \(rare)")
    let counts = MarketBuyBranch.allCases.map { "\($0) \(tally.marketBuys[$0, default: 0])" }
    print("version 7: \(tally.version7Entries) of \(tally.entries) entries, \(counts.joined(separator: ", "))")
  }
}
