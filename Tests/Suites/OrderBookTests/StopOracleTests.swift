import Primitives
import TestSupport
import Testing

@testable import Oracle

/// Compares the engine with the oracle for stops and exit orders under protocol version 5, with rollbacks, scrubbing
/// and restarts from snapshots.
///
/// One seed is 2,000 entries over all profiles. For a million entries:
///
///     RIALTO_SEEDS=1-500 Scripts/test --filter StopOracleTests
@Suite(.takesTurns) struct StopOracleTests {
  @Test(.needsOptimisedCode) func agreesOnEveryBranch() {
    var tally = RoughComparison.Tally()
    for profile in FlowProfile.endangered {
      let failure = explore(profile, seeds: 1...12, entries: 500) { RoughComparison.difference($0, seed: $1, &tally) }
      #expect(failure == nil, "\(failure ?? "")")
    }
    let rare = StopBranch.allCases.filter { tally.branches[$0, default: 0] == 0 }
    #expect(rare.isEmpty && tally.rollbacks > 0 && tally.restarts > 0, "rare: \(rare)")
    let counts = StopBranch.allCases.map { "\($0) \(tally.branches[$0, default: 0])" }
    print("stops: \(tally.entries) entries, \(tally.fills) fills, \(counts.joined(separator: ", "))")
  }
}
