import Primitives
import TestSupport
import Testing

/// Lists and trailing stops against the oracle, with rollbacks, scrubbing and restarts from snapshots.
///
/// One seed is 2,000 entries over all profiles. For a million:
///
///     RIALTO_SEEDS=1-500 Scripts/test --filter ProtectionOracleTests
@Suite(.takesTurns) struct ProtectionOracleTests {
  @Test(arguments: FlowProfile.protective) func agrees(on profile: FlowProfile) {
    var tally = RoughComparison.Tally()
    let failure = explore(profile, seeds: (1...24).inDebugOnly(3), entries: 400) {
      RoughComparison.difference($0, seed: $1, &tally)
    }
    #expect(failure == nil, "\(failure ?? "")")
    #expect(tally.fills * 100 > tally.entries && tally.rollbacks > 0 && tally.restarts > 0, "\(tally)")
    #expect(tally.triggered > 0 && tally.released > 0, "\(tally)")
    print("\(profile.name): \(tally)")
  }
}
