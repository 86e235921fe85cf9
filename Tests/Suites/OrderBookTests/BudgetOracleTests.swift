import Primitives
import TestSupport
import Testing

/// Compares the engine with the oracle under protocol version 5 and budgets of a few matching steps, with rollbacks,
/// scrubbing and restarts from snapshots.
///
/// One seed is 4,000 entries over all profiles. For a million entries:
///
///     RIALTO_SEEDS=1-250 Scripts/test --filter BudgetOracleTests
@Suite(.takesTurns) struct BudgetOracleTests {
  @Test func agrees() {
    var tally = RoughComparison.Tally()
    for profile in FlowProfile.budgeted {
      let failure = explore(profile, seeds: (1...12).inDebugOnly(2), entries: 400) {
        RoughComparison.difference($0, seed: $1, &tally)
      }
      #expect(failure == nil, "\(failure ?? "")")
    }
    #expect(
      tally.queued * 50 > tally.entries && min(tally.interrupted, tally.unsliced) * 500 > tally.entries, "\(tally)")
    print("budgets: \(tally)")
  }
}
