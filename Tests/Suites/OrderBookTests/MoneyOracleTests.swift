import Primitives
import TestSupport
import Testing

/// The funded engine against the oracle, with rollbacks and restarts from snapshots.
///
/// One seed is 4,000 entries over all tests. For a million:
///
///     RIALTO_SEEDS=1-250 Scripts/test --filter MoneyOracleTests
@Suite(.takesTurns) struct MoneyOracleTests {
  @Test(arguments: FlowProfile.funded + FlowProfile.controlled) func agrees(on profile: FlowProfile) {
    var tally = RoughComparison.Tally()
    let failure = explore(profile, seeds: (1...20).inDebugOnly(4), entries: 400) {
      RoughComparison.difference($0, seed: $1, &tally)
    }
    #expect(failure == nil, "\(failure ?? "")")
    #expect(tally.fills * 100 > tally.entries && tally.rollbacks > 0 && tally.restarts > 0, "\(tally)")
    #expect(tally.slicedSnapshots > 20, "\(tally)")
    print("\(profile.name): \(tally)")
  }

  @Test func agreesOnTheShortWay() {
    var tally = RoughComparison.Tally()
    let failure = explore(
      "funded market", seeds: (1...20).inDebugOnly(5), problem: { RoughComparison.difference($0, seed: $1, &tally) },
      entries: { seed in
        var flow = MarketFlow(seed: seed, MoneyProfile(transfers: 60, changes: 8, cancelAfters: 8, depositLots: 200))
        return flow.entries(400)
      })
    #expect(failure == nil, "\(failure ?? "")")
    #expect(tally.audits * 100 > tally.entries, "\(tally)")
    #expect(tally.short * 10 > tally.entries, "\(tally)")
    print("funded market: \(tally)")
  }

  @Test func agreesOnTheShortWayUnderControls() {
    var tally = RoughComparison.Tally()
    let money = MoneyProfile(transfers: 60, changes: 4, cancelAfters: 4, depositLots: 200)
    let failure = explore(
      "controlled market", seeds: (1...20).inDebugOnly(5),
      problem: { RoughComparison.difference($0, seed: $1, &tally) },
      entries: { seed in
        var flow = MarketFlow(seed: seed, seed % 4 == 0 ? nil : money, withControls: true)
        return flow.entries(400)
      })
    #expect(failure == nil, "\(failure ?? "")")
    #expect(tally.short * 25 > tally.entries, "\(tally)")
    print("controlled market: \(tally)")
  }
}
