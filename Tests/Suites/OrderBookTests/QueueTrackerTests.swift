import Oracle
import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// Under small budgets of matching steps, the events alone show that lots are conserved, steps are bounded and queues
/// are fair.
@Suite(.takesTurns) struct QueueTrackerTests {
  /// - Parameter told: changes the budget that the tracker believes in.
  private func problem(_ entries: [Entry], reported: (inout StepBudget) -> Void = { _ in }) -> String? {
    var book = MatchingEngine()
    var tracker = QueueTracker()
    for (position, entry) in entries.enumerated() {
      let events = book.events(of: entry.command, at: entry.dot, stamp: entry.stamp)
      var command: EngineCommand? = entry.command
      if case .adoptRules(.budgets(var budget)) = command {
        reported(&budget)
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

  @Test(arguments: FlowProfile.budgeted + FlowProfile.endangered + FlowProfile.version6 + FlowProfile.version7)
  func theEngineIsFair(on profile: FlowProfile) {
    let failure = explore(profile, seeds: (43_001...43_006).inDebugOnly(1), entries: 400) { entries, _ in
      problem(entries)
    }
    #expect(failure == nil, "\(failure ?? "")")
  }

  /// The first stop runs out of steps. The second only draws a ticket for one that is placed later.
  @Test func aLaterStopDoesNotInheritTheTurnOfACancelledOne() throws {
    func dot(_ sequence: UInt64) -> Dot { Dot(origin: OriginIndex(1), sequence: sequence) }
    func order(_ account: UInt64, _ side: Side, _ lots: Int64, isStop: Bool = false) -> EngineCommand {
      var order = Order(
        instrument: dot(1), account: AccountID(account), side: side, priceTicks: 100, quantityLots: lots)
      if isStop { (order.type, order.stopPriceTicks) = (.stopLimit, 100) }
      return .order(order)
    }
    var commands: [EngineCommand] = [
      .instrument(Instrument(symbol: try #require(Symbol("A")))),
      .adoptRules(.budgets(StepBudget(slicedSteps: 1, stepsMax: 2))),
      order(8, .sell, 4, isStop: true), order(8, .sell, 1, isStop: true), order(7, .sell, 1, isStop: true),
    ]
    commands += Array(repeating: order(9, .buy, 1), count: 7)
    commands += [order(8, .sell, 1), order(8, .sell, 1, isStop: true)]
    commands.append(.cancel(Cancel(account: AccountID(8), target: .dot(dot(4)), targetStamp: Stamp(4))))
    var book = MatchingEngine()
    var tracker = QueueTracker()
    for (number, command) in zip(UInt64(1)..., commands) {
      let events = book.events(of: command, at: dot(number), stamp: Stamp(number))
      try tracker.follow(command, at: dot(number), stamp: Stamp(number), events)
    }
    let first = book.events(of: EngineCommand.tick, at: dot(16), stamp: Stamp(16))
    let second = book.events(of: EngineCommand.tick, at: dot(17), stamp: Stamp(17))
    #expect(first.first == .triggered(order: dot(5)) && second.first == .triggered(order: dot(14)))
    var verdict = ""
    do { try tracker.follow(.tick, at: dot(16), stamp: Stamp(16), second) } catch { verdict = error.text }
    #expect(verdict.contains("the later stop"))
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
