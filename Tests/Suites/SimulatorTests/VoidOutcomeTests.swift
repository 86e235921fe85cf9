import Simulator
import TestSupport
import Testing

@testable import Scenarios

/// A command takes effect at one node, and its client sends it again to a partitioned node.
@Suite(.takesTurns) struct VoidOutcomeTests {
  private func script(_ command: String) -> String {
    """
    at 0 ms    n1 defines BTC-USD
    at 100 ms  n2 sell 10 @ 100
    at 100 ms  n2 deposit 1 USD id first
    at 200 ms  partition n3 | n1 n2
    at 300 ms  n1 \(command) id once account 7
    at 4 s     n3 repeats once
    at 4.1 s   heal
    at 6 s     expect agreement
    """
  }

  @Test(
    arguments: [
      "buy 1 market", "buy 1 @ 100 ioc", "buy 1 @ 100 fok", "buy 1 stop 200", "buy 1 @ 100 until 3.75 s",
      "deposit 5 USD",
    ].inDebugOnly(2))
  func itIsToldAsARepeat(command: String) throws {
    let result = try ScenarioRun.run(script(command))
    #expect(result.failure == nil)
    #expect(result.transcript.contains { $0.hasSuffix("(repeated, 0-3 (once)), final") })
  }

  @Test(arguments: ["buy 1 market", "deposit 5 USD"]) func aNodeThatDecidesAloneIsNoticed(command: String) throws {
    let failure = try ScenarioRun.run(script(command), defect: .sealsWithoutBook).failure
    #expect(failure?.contains("outcomes") == true, "\(failure ?? "")")
  }

  private func script(renamingAgain amend: String) -> String {
    """
    at 0 ms    n1 defines BTC-USD
    at 500 ms  n1 buy 5 @ 100 id a
    at 500 ms  n1 buy 5 @ 100 id other
    at 700 ms  partition n3 | n1 n2
    at 800 ms  n1 amend a price 99 id b
    at 4 s     n3 amend \(amend)
    at 4.1 s   heal
    at 6 s     expect all have bids 5 @ 100, 5 @ 99
    """
  }

  @Test(arguments: [
    ("a price 99 id b", "repeated"), ("a price 98 id b", "sealed"), ("other price 99 id b", "sealed"),
    ("a price 99 id c", "sealed"),
  ])
  func anAmendIsARepeatIfTheSameChangesTookItsID(amend: String, reason: String) throws {
    let result = try ScenarioRun.run(script(renamingAgain: amend))
    #expect(result.failure == nil)
    #expect(result.transcript.contains { $0.contains("(\(reason)") && $0.hasSuffix("final") })
  }

  @Test func aNodeThatSealsARepeatedAmendIsNoticed() throws {
    let failure = try ScenarioRun.run(script(renamingAgain: "a price 99 id b"), defect: .sealsWithoutBook).failure
    #expect(failure?.contains("it repeats") == true, "\(failure ?? "")")
  }
}
