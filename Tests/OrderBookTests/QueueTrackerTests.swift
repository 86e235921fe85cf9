import Oracle
import Primitives
import Testing

@testable import BookHarness
@testable import OrderBook

/// Under small budgets, the events alone show that lots are conserved, steps are bounded and queues are fair.
@Suite struct QueueTrackerTests {
  /// - Parameter told: changes the budget that the tracker believes in.
  private func problem(_ entries: [Entry], told: (inout StepBudget) -> Void = { _ in }) -> String? {
    var book = MatchingEngine()
    var tracker = QueueTracker()
    for (position, entry) in entries.enumerated() {
      let events = book.events(of: entry.command, at: entry.dot, stamp: entry.stamp)
      var command: EngineCommand? = entry.command
      if case .adoptRules(.budgets(var budget)) = command {
        told(&budget)
        command = .adoptRules(.budgets(budget))
      }
      do {
        try tracker.follow(command, at: entry.dot, stamp: entry.stamp, events)
      } catch {
        return "\(entry.dot) gave \(events): \(error.text)"
      }
      if position % 4 == 0, let text = tracker.lots.difference(book) { return "after \(entry.dot): \(text)" }
    }
    return tracker.lots.difference(book)
  }

  @Test(arguments: FlowProfile.budgeted) func theEngineIsFair(on profile: FlowProfile) {
    let failure = explore(profile, seeds: 43_001...43_006, entries: 400) { entries, _ in problem(entries) }
    #expect(failure == nil, "\(failure ?? "")")
  }

  @Test(arguments: [
    (0, 1, "should have been triggered"), (0, -1, "beyond the budget"), (0, -1, "beyond its taker's budget"),
    (1, 0, "more than the maker shows"), (-1, 0, "is only a slice"),
  ])
  func aBudgetThatIsOffByOneIsSeen(sliced: Int, steps: Int, words: String) {
    var isSeen = false
    _ = explore(FlowProfile.budgeted[0], seeds: 43_001...43_030, entries: 400) { entries, _ in
      if isSeen { return nil }
      let text = problem(entries) {
        $0 = StepBudget(slicedSteps: $0.slicedSteps + sliced, stepsMax: max(1, $0.stepsMax + steps))
      }
      isSeen = text?.contains(words) == true
      return nil
    }
    #expect(isSeen)
  }
}
