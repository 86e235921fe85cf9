import Oracle
import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Compares the engine with the oracle on random flows: every event of every entry, and their complete state every few
/// entries.
@Suite(.takesTurns) struct OracleTests {
  /// Two million entries: every event is compared. Invariants are checked after each one in `agreesAfterEachEntry`.
  @Test(arguments: FlowProfile.all) func agrees(on profile: FlowProfile) {
    let failure = explore(profile, seeds: (1...630).inDebugOnly(5), entries: 400) { entries, seed in
      OracleComparison.difference(entries, settling: seed % 2 == 0, checksEvery: 8)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }

  @Test func agreesWhenFewIDsAreRemembered() {
    let failure = explore(seeds: (10_001...10_060).inDebugOnly(10), entries: 400) { entries, seed in
      OracleComparison.difference(entries, idsMax: 3, settling: seed % 2 == 0)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }

  @Test(arguments: [FlowProfile.deep, .deepIcebergs]) func agreesOnDeepQueues(of profile: FlowProfile) {
    let failure = explore(profile, seeds: (20_001...20_006).inDebugOnly(1), entries: 1500) { entries, seed in
      OracleComparison.difference(entries, idsMax: 50, settling: seed % 2 == 0, checksEvery: 1)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }

  /// States are compared after each entry here: what was wrong for a moment is seen.
  @Test(arguments: FlowProfile.all) func agreesAfterEachEntry(on profile: FlowProfile) {
    let failure = explore(profile, seeds: (30_001...30_006).inDebugOnly(1), entries: 150) { entries, seed in
      OracleComparison.difference(entries, settling: seed % 2 == 0, statesEvery: 1, checksEvery: 1)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }

  @Test(.needsOptimisedCode) func agreesOnTooManyInstruments() {
    let failure = OracleComparison.difference(CoverageTests.tooManyInstruments, statesEvery: .max, checksEvery: .max)
    #expect(failure == nil, "\(failure ?? "")")
  }
}
