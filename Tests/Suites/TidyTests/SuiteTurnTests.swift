import Foundation
import Synchronization
import TestSupport
import Testing

@Suite(.takesTurns, .endsIfItHangs) struct SuiteTurnTests {
  @Test(arguments: [(places: 1, atOnce: 3), (places: 3, atOnce: 1)])
  func onlyTheSuitesThatFitRunAndAFailedOneFreesItsPlaces(places: Int, atOnce: Int) async throws {
    let (test, queue) = (try #require(Test.current), SuiteQueue(capacity: 3))
    let started = Mutex(0)
    let mayEnd = DispatchSemaphore(value: 0)
    let suite: @Sendable () throws -> Void = {
      started.withLock { $0 += 1 }
      mayEnd.wait()
      throw CancellationError()
    }
    let suites = (0..<5).map { _ in
      Task { try await SuiteTurn(places: places, in: queue).provideScope(for: test, testCase: nil, performing: suite) }
    }
    try await eventually("each suite runs or waits") { await queue.waitingCount + started.withLock { $0 } == 5 }
    #expect(started.withLock { $0 } == atOnce)
    for _ in suites { mayEnd.signal() }
    for suite in suites { await #expect(throws: CancellationError.self) { try await suite.value } }
    #expect(started.withLock { $0 } == 5)
  }
}
