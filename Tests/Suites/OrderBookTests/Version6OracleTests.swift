import Primitives
import TestSupport
import Testing

@testable import Oracle

/// Compares the engine with the oracle under protocol version 6 and across the upgrade to it, with rollbacks, scrubbing
/// and restarts from snapshots.
///
/// One seed is 2,000 entries over all profiles, of which three quarters follow the upgrade. For a million of those:
///
///     RIALTO_SEEDS=1-700 Scripts/test --filter Version6OracleTests
@Suite(.takesTurns) struct Version6OracleTests {
  @Test(.needsOptimisedCode) func agreesOnEveryBranch() {
    var tally = RoughComparison.Tally()
    for profile in FlowProfile.version6 {
      let failure = explore(profile, seeds: 1...14, entries: 400) { RoughComparison.difference($0, seed: $1, &tally) }
      #expect(failure == nil, "\(failure ?? "")")
    }
    let rare = Version6Branch.allCases.filter { tally.version6Branches[$0, default: 0] == 0 }
    #expect(rare.isEmpty, "rare: \(rare)")
    #expect(tally.rollbacksInReplacement > 0 && tally.restartsInReplacement > 0)
    let counts = Version6Branch.allCases.map { "\($0) \(tally.version6Branches[$0, default: 0])" }
    print("version 6: \(tally.version6Entries) of \(tally.entries) entries, \(counts.joined(separator: ", "))")
  }
}
