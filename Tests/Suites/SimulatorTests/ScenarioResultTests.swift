import Flow
import OrderBook
import Primitives
import ScenarioLanguage
import Scenarios
import TestSupport
import Testing

/// The table that a simulated scenario ends with.
@Suite(.takesTurns) struct ScenarioResultTests {
  /// Runs a scenario whose flow is random.
  private func measure(_ text: String) throws -> ScenarioResult {
    let scenario = try Scenario(text)
    var flow: ScenarioFlow?
    if let plan = scenario.flow, case .generated(let mix, let microseconds) = plan.source {
      let symbol = try #require(Symbol("BTC-USD"))
      flow = ScenarioFlow(
        instrument: Instrument(symbol: symbol), seed: scenario.settings.seed, mix: mix, microseconds: microseconds,
        ratePerSecond: plan.ratePerSecond)
    }
    return ScenarioRun.run(scenario, flow: flow, keepsTranscript: false).measured
  }

  @Test func countsTheCorrectionsThatTheTranscriptShows() throws {
    let result = try ScenarioRun.run(ScenarioTests.text("late-entry-corrects-a-fill"))
    let row = try #require(result.measured.faults.first)
    #expect(result.transcript.filter { $0.contains(" corrects ") }.count == 2)
    #expect(row.at == 100_000 && row.lasted == 500_000 && row.counts.corrections == 2 && row.counts.voidOrders == 0)
    // The transcript has the last order final at n3 two milliseconds after the cut.
    let agreedAfter = try #require(row.agreedAfter)
    #expect(agreedAfter >= 2_000 && agreedAfter < 3_000)
    let whole = try #require(result.measured.wholeRun)
    #expect(whole.lasted == 2_000_000 && whole.counts.messages > row.counts.messages && row.counts.messages > 0)
    #expect(row.counts.bytes > 5 * row.counts.messages)
  }

  /// An ask stays in the book if its bid overtakes it.
  @Test func aFileKeepsItsOrder() throws {
    var operations = ContiguousArray([FlowOperation(.limit, id: 1, side: .sell, priceTicks: 900, quantityLots: 1)])
    for pair in UInt64(1)...200 {
      operations.append(FlowOperation(.limit, id: 2 * pair, side: .sell, priceTicks: 100, quantityLots: 1))
      operations.append(FlowOperation(.immediateOrCancel, id: 2 * pair + 1, priceTicks: 100, quantityLots: 1))
    }
    let flow = ScenarioFlow(instrument: Instrument(symbol: try #require(Symbol("BTC-USD"))), operations: operations)
    let scenario = try Scenario("at 0s flow a.csv rate 20000\nat 1s expect n1 has asks 1 @ 900")
    let result = ScenarioRun.run(scenario, flow: flow, keepsTranscript: false).measured
    #expect(result.failure == nil && result.flow?.accepted == operations.count)
  }

  @Test func countsTheVoidOrdersOfAMinority() throws {
    let result = try measure(
      """
      at 0s    n1 defines BTC-USD
      at 100ms partition n1 n2 | n3 for 1s
      at 200ms n3 buy 1 @ 5
      at 210ms n3 buy 1 @ 6 ioc
      at 300ms n1 buy 1 @ 7
      """)
    #expect(result.failure == nil)
    #expect(result.faults.map(\.counts.voidOrders) == [2])
    #expect(result.wholeRun?.lasted == 1_100_000, "the scenario lasts until its partition is over")
  }

  @Test func agreementDoesNotWaitForAVoidOrder() throws {
    let result = try measure(ScenarioTests.text("stamps-far-ahead-are-dropped"))
    #expect(result.faults.count == 3 && result.faults.allSatisfy { $0.agreedAfter != nil })
  }

  @Test func aFaultLastsUntilTheStepThatEndsIt() throws {
    let result = try measure(
      """
      spares 1
      at 0s  flow random for 14s rate 20
      at 1s  kill n2
      at 2s  restart n2
      at 4s  pause n3
      at 4.5s resume n3
      at 7s  add n4
      at 9s  restart n1
      at 11s partition n1 | n2 n3 n4
      at 13s heal
      at 13.5s kill n2
      """)
    #expect(result.failure == nil)
    #expect(result.faults.map(\.line) == [3, 5, 7, 8, 9, 11])
    #expect(result.faults.dropLast().map(\.lasted) == [1_000_000, 500_000, 0, 0, 2_000_000])
    #expect(result.faults.allSatisfy { ($0.agreedAfter ?? 0) > 0 })
    #expect(result.flow == ScenarioResult.FlowCounts(accepted: 280, unaccepted: 0))
  }

  @Test func aNodeThatAnotherFaultKeepsDownDoesNotCount() throws {
    let result = try measure("nodes 5\nat 0s flow random for 6s rate 20\nat 100ms kill n5\nat 1s kill n1 for 100ms")
    #expect(result.failure == nil)
    let agreedAfter = try #require(result.faults.last?.agreedAfter)
    #expect(agreedAfter < 4_000_000)
  }

  @Test func aCorruptedBookAgreesOnceItIsRepaired() throws {
    let result = try measure("at 0s n1 defines BTC-USD\nat 100ms n1 buy 5 @ 9\nat 200ms corrupt n2")
    #expect(result.failure == nil)
    let agreedAfter = try #require(result.faults.first?.agreedAfter)
    #expect(agreedAfter > 0 && agreedAfter < 5_000_000)
  }

  @Test(arguments: ["basic", "all", "protective"]) func everyMixSurvivesFaultsAndIsRepeatable(mix: String) throws {
    let text = """
      latency 5ms
      at 0s flow random for 2s rate 200 mix \(mix)
      at 300ms partition n1 n2 | n3 for 500ms
      at 1500ms kill n1 for 100ms
      """
    let result = try measure(text)
    #expect(result.failure == nil && result.flow?.accepted == 400)
    #expect((result.wholeRun?.counts.corrections ?? 0) > 0)
    let again = try measure(text)
    #expect(again == result)
  }

  @Test func stepsThatCannotHappenFail() throws {
    let stuck = try measure("at 0s kill n1\nat 0s flow random for 1s rate 10 to n1")
    #expect(stuck.failure == "no node accepted 10 operations of the flow")
    let resumed = try measure("at 0s resume n1")
    #expect(resumed.failure == "line 1, ‘resume n1’: n1 is not paused")
    let empty = try measure("at 0s corrupt n1")
    #expect(empty.failure?.contains("has a resting order") == true)
  }
}
