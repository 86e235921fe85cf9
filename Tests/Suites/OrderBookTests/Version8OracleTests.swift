import Primitives
import TestSupport
import Testing

@testable import Oracle

/// Compares the engine with the oracle under protocol version 8 and across the upgrade to it, with rollbacks, scrubbing
/// and restarts from snapshots.
///
/// One seed is 2,800 entries over all profiles, of which two thirds follow the upgrade. For a million of those:
///
///     RIALTO_SEEDS=1-540 Scripts/test --filter Version8OracleTests
@Suite(.takesTurns) struct Version8OracleTests {
  @Test func agreesOnEveryBranch() {
    var tally = RoughComparison.Tally()
    for profile in FlowProfile.version8 {
      let failure = explore(profile, seeds: (1...14).inDebugOnly(2), entries: 400) {
        RoughComparison.difference($0, seed: $1, &tally)
      }
      #expect(failure == nil, "\(failure ?? "")")
    }
    let rare = RequestBranch.allCases.filter { tally.requestBranches[$0, default: 0] == 0 }
    #expect(rare.isEmpty || isDebugBuild, "rare: \(rare)")
    let counts = RequestBranch.allCases.map { "\($0) \(tally.requestBranches[$0, default: 0])" }
    print("version 8: \(tally.version8Entries) of \(tally.entries) entries, \(counts.joined(separator: ", "))")
  }
}
