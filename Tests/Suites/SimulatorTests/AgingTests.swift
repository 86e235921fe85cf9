import Simulator
import TestSupport
import Testing

@testable import Scenarios

@Suite(.takesTurns) struct AgingTests {
  @Test(.needsOptimisedCode) func anOldClusterRestartsJoinsAndCatchesUpAsANewOneDoes() {
    let result = AgingRun.run(origins: 300, seed: 1)
    #expect(result.failure == nil)
    #expect(result.origins >= 300 + AgingRun.missedOrigins)
    #expect(result.first.stop > 0 && result.first.kill > 0)
  }
}
