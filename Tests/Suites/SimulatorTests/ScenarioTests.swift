import Foundation
import Grammar
import Membership
import Primitives
import ScenarioLanguage
import Simulator
import TestSupport
import Testing

@testable import Scenarios

/// Every file in Scenarios produces its golden transcript, meets its expectations, and violates no checker.
///
/// With `RIALTO_RECORD=1` in the environment, the tests write the transcripts instead. Explain every changed line in
/// the commit message.
@Suite(.takesTurns) struct ScenarioTests {
  static let folder = Repository.fixture("Scenarios")

  static let names: [String] = {
    let files = (try? FileManager.default.contentsOfDirectory(atPath: folder.path)) ?? []
    return files.filter { $0.hasSuffix(".scenario") }.map { String($0.dropLast(".scenario".count)) }.sorted()
  }()

  static func text(_ name: String) throws -> String {
    try String(contentsOf: folder.appendingPathComponent("\(name).scenario"), encoding: .utf8)
  }

  static let isRecording = ProcessInfo.processInfo.environment["RIALTO_RECORD"] != nil

  @Test("scenarios and transcripts belong together", .disabled(if: isRecording, "transcripts are being recorded"))
  func pairs() throws {
    #expect(Self.names.count >= 14, "the scenarios were not found in \(Self.folder.path)")
    let files = try FileManager.default.contentsOfDirectory(atPath: Self.folder.path)
    let transcripts = files.filter { $0.hasSuffix(".transcript") }.map { String($0.dropLast(".transcript".count)) }
    #expect(transcripts.sorted() == Self.names)
  }

  @Test("a scenario does what its transcript says", arguments: names.inDebugOnly(10))
  func runs(name: String) throws {
    let result = try ScenarioRun.run(Self.text(name))
    #expect(result.failure == nil, "\(name): \(result.failure ?? "")")
    let url = Self.folder.appendingPathComponent("\(name).transcript")
    let now = result.transcript.joined(separator: "\n") + "\n"
    let golden = (try? String(contentsOf: url, encoding: .utf8)) ?? ""
    if Self.isRecording, result.failure == nil {
      if now != golden { try now.write(to: url, atomically: true, encoding: .utf8) }
      return
    }
    #expect(now == golden, "\(name) does otherwise now:\n\(Self.difference(golden, now))")
  }

  @Test("a run is the same whenever it is repeated")
  func isRepeatable() throws {
    let text = try Self.text("lossy-network")
    #expect(try ScenarioRun.run(text) == ScenarioRun.run(text))
  }

  /// Lines that are gone (-) and new (+), each hunk with one line before it.
  static func difference(_ old: String, _ new: String) -> String {
    let old = old.components(separatedBy: "\n")
    let new = new.components(separatedBy: "\n")
    let changes = new.difference(from: old)
    var gone: Set<Int> = []
    var come: Set<Int> = []
    for case .remove(let offset, _, _) in changes { gone.insert(offset) }
    for case .insert(let offset, _, _) in changes { come.insert(offset) }
    var lines: [String] = []
    var (left, right) = (0, 0)
    var context: String?
    while left < old.count || right < new.count {
      let isGone = left < old.count && gone.contains(left)
      let isNew = right < new.count && come.contains(right)
      if isGone || isNew, let shown = context {
        lines.append("  \(shown)")
        context = nil
      }
      if isGone {
        lines.append("- \(old[left])")
        left += 1
      } else if isNew {
        lines.append("+ \(new[right])")
        right += 1
      } else {
        context = left < old.count ? old[left] : nil
        left += 1
        right += 1
      }
    }
    return lines.joined(separator: "\n")
  }

  // MARK: It can fail

  @Test("an expectation that does not hold is a failure, with its line")
  func failedExpectation() throws {
    let result = try ScenarioRun.run(
      """
      at 0 ms    n1 defines BTC-USD
      at 100 ms  n1 buy 10 @ 100 id a
      at 200 ms  expect n1 has bids 9 @ 100
      at 200 ms  expect all have a open 10
      """)
    #expect(result.failure == "line 3, ‘expect n1 has bids 9 @ 100’: n1 has bids 10 @ 100")
    #expect(result.transcript.filter { $0.contains("not so: ") }.count == 1)
  }

  @Test("what members promised to a majority of disks cannot be taken from all of them")
  func majorityWiped() throws {
    let result = try ScenarioRun.run("at 1 s wipe n1 for 100 ms\nat 1.01 s wipe n2 for 100 ms")
    #expect(result.failure?.hasPrefix("line 2, ‘wipe n2 for 100 ms’: it cannot happen now") == true)
  }

  @Test("a membership that is otherwise is a failure, and says how it is")
  func failedMembership() throws {
    let result = try ScenarioRun.run("spares 1\nat 1 s expect view 2 of n1 n2 n3\nat 1 s expect n4 follows")
    #expect(result.failure == "line 2, ‘expect view 2 of n1 n2 n3’: n1 is in view 1 of n1 n2 n3")
    #expect(result.transcript.last == "    1.000 s               not so: n4 is down")
  }

  @Test(
    "a broken variant is seen by its scenario", .needsOptimisedCode,
    arguments: [
      ("crash-before-the-sync", Defect.acknowledgesBeforeSync), ("crash-before-the-sync", .sendsBeforeSync),
      ("lost-batch-comes-late", .continuesTerm), ("join", .noWedge), ("joiner-with-a-slow-clock", .noFloor),
      ("cancel-of-a-void-dot", .resubmitsAfterCancel), ("sealed-twice", .forgetsFirstDot),
      ("cancelled-order-stays-away", .outlivesCancel), ("slow-node-passes-its-void-tail-on", .escapesCancelAll),
      ("void-tail-comes-again", .forgetsFirstDot), ("crash-while-the-tail-comes-again", .forgetsVoidTail),
      ("cut-link", .noRelay), ("one-way-link", .noRelay), ("clock-back", .ownClockAlone),
      ("clock-far-ahead", .ownClockAlone), ("clocks-back-and-restarts", .startsByClocks),
      ("stamps-far-ahead-are-dropped", .digestOfHeld), ("double-spend", .overdraws),
      ("double-spend", .repeatsTransfers),
      ("double-spend", .mintsFees), ("cancel-after", .outlivesCancelAfter),
      ("triggered-stop-keeps-its-money", .freesTriggeredStops), ("upgrade", .adoptsRulesEarly),
      ("upgrade", .neverAdoptsRules), ("upgrade", .raisesRulesEarly),
      ("freeze-across-a-partition", .keepsFrozenOrders), ("freeze-across-a-partition", .outlivesFreeze),
      ("freeze-across-a-partition", .paysWhileFrozen), ("cap-across-a-partition", .exceedsCap),
      ("list-sent-to-three-nodes", .repeatsLists), ("list-sent-to-three-nodes", .cancelsOneOfList),
      ("bracket-through-a-restore", .releasesUnfilled),
    ])
  func brokenVariants(name: String, defect: Defect?) throws {
    #expect(try ScenarioRun.run(Self.text(name), defect: defect).failure != nil)
  }

  @Test(
    "a broken change of views is seen by its scenario", .needsOptimisedCode,
    arguments: [
      ("proposer-dies", Defect.noTakeover), ("proposer-dies", .wedgeTimesOut),
      ("proposer-dies-late", .ignoresAccepted), ("what-a-survivor-holds", .baseWithoutAcks),
      ("joiner-dies-under-the-mutex", .leaseNotFenced), ("flipped-bit-in-anothers-log", .ignoresToken),
      ("proposal-reaches-nobody", .tooFewSigners),
    ])
  func brokenViews(name: String, defect: Defect?) throws {
    #expect(try ScenarioRun.run(Self.text(name), defect: defect).failure != nil)
  }

  // MARK: The language

  @Test(
    "what is no scenario is refused, with the line and what was expected",
    arguments: [
      (
        "node 3",
        "line 1: expected a setting (nodes, spares, seed, fanout, latency, sync, transport, loss, duplicates, "
          + "rules, steps, drop-after, remove-after, snapshots), or a step (at …), found ‘node’"
      ),
      ("rules 5", "line 1: expected a protocol version, 6 to 8, found ‘5’"),
      ("spares 14", "line 1: expected 16 nodes at most, spare ones among them, found ‘14’"),
      ("nodes 99", "line 1: expected a number of nodes, 1 to 16, found ‘99’"),
      ("latency 1", "line 1: expected us, ms, s, m, h or d, found the end of the line"),
      ("latency 5 ms to 1 ms", "line 1: expected a time that is not shorter, found ‘ms’"),
      ("transport pigeon", "line 1: expected stream or datagram, found ‘pigeon’"),
      ("loss 100 %", "line 1: expected a percentage, at most 90, found ‘100’"),
      ("at 0 s heal\nnodes 3", "line 2: expected a step (at …): settings come first, found ‘nodes’"),
      ("at 1.2345678 s heal", "line 1: expected a time such as 20 ms, found ‘s’"),
      ("at 2 s heal\nat 1 s heal", "line 2: expected a time that is not before the step above, found ‘s’"),
      (
        "at 0 s n4 buy 1 @ 1",
        "line 1: expected a node (n1 to n3), flow, a fault, heal, start, add, restart, resume or expect, found ‘n4’"
      ),
      ("fanout 0", "line 1: expected a fanout, 1 to 16, found ‘0’"),
      ("drop-after 1ms", "line 1: expected 10 ms to a minute, found ‘1ms’"),
      ("duplicates 5%", "line 1: expected the setting ‘transport datagram’ for this, found ‘duplicates’"),
      ("at 999999999d heal", "line 1: expected a time below 30 years, found ‘d’"),
      ("at 0s corrupt n1 for 1s", "line 1: expected nothing more, found ‘for’"),
      ("at 0s flow random", "line 1: expected ‘for’ and a time, such as ‘for 5s’, found the end of the line"),
      ("at 0s flow random for 1s tick 0.01", "line 1: expected for, rate, mix or to, found ‘tick’"),
      (
        "at 0s flow a.csv for 1s",
        "line 1: expected rate, to, tick, lot, format, columns, time-format or reuse-ids, found ‘for’"
      ),
      ("at 0s flow a.csv\nat 1s flow b.csv", "line 2: expected only one flow in a scenario, found ‘flow’"),
      ("at 0s flow \"a b.csv", "line 1: expected the closing quote, found the end of the line"),
      (
        "at 0s flow random for 1h",
        "line 1: expected a rate and a time that give at most 1000000 operations, found the end of the line"
      ),
      ("at 0 s n1 buy 1", "line 1: expected @, market, stop, take-profit or trail, found the end of the line"),
      ("at 0 s n1 oco: sell 1 stop 9", "line 1: expected ‘,’, found the end of the line"),
      ("at 0 s n1 buy ten @ 1", "line 1: expected a quantity, found ‘ten’"),
      ("at 0 s n1 buy 1 @ 1 id 0-1", "line 1: expected an id of at most 36 bytes that is no dot, found ‘0-1’"),
      ("at 0 s n1 deposit -1 USD id d", "line 1: expected an amount such as 12.5, found ‘-1’"),
      ("at 0 s n1 pay 1 USD id p", "line 1: expected ‘to’, found ‘id’"),
      ("at 0 s n1 cap account 7", "line 1: expected ‘at’, found the end of the line"),
      ("at 0 s n1 cancel a", "line 1: expected an account, or the id of an order of this script, found ‘a’"),
      ("at 0 s n1 replace a sell 1 @ 9", "line 1: expected ‘with’, found ‘sell’"),
      ("at 0 s n1 repeats a", "line 1: expected the id of an order above, found ‘a’"),
      ("at 0 s partition n1 | n2", "line 1: expected two sides, with each node on one of them, found ‘n2’"),
      ("at 0 s ADD N2", "line 1: expected a spare node (the setting `spares` adds some), found ‘N2’"),
      ("at 0 s cut n1 -> n1", "line 1: expected a node of the other side, found ‘n1’"),
      ("at 0 s crash n1 soon", "line 1: expected nothing more, found ‘soon’"),
      (
        "at 0 s expect n1 has a done",
        "line 1: expected pending, open, partially-filled, filled, cancelled, expired "
          + "or rejected, found ‘done’"
      ),
      ("at 0 s leave n4 for 1 s", "line 1: expected a node, n1 to n3, found ‘n4’"),
      ("at 0 s expect view 2 n1", "line 1: expected ‘of’, found ‘n1’"),
      ("at 0 s expect view of n1", "line 1: expected a view's number, found ‘of’"),
      (
        "at 0 s expect n1 is gone",
        "line 1: expected running, down, wedged, member, or out: and words of the reason, found ‘gone’"
      ),
      ("at 0 s expect n1 is member", "line 1: expected a member's number, found the end of the line"),
      ("at 0 s expect n1 has a rejected never", "line 1: expected a reason such as duplicateID, found ‘never’"),
    ])
  func errors(text: String, error: String) {
    #expect(throws: ScenarioError.self) { try Scenario(text) }
    do { _ = try Scenario(text) } catch let found { #expect("\(found)" == error) }
  }

  @Test("comments, blank lines and spaces mean nothing")
  func blanks() throws {
    let plain = try Scenario("nodes 3\nat 1 s heal\nat 1 s crash n1 for 300 ms")
    let airy = try Scenario("# Title\n\n  nodes   3 # three\n\nat 1000 ms  heal\nat 1.0 s\tcrash n1 for 0.3 s\n\n")
    #expect(plain.settings == airy.settings && plain.steps.map(\.at) == airy.steps.map(\.at))
    #expect(airy.steps.map(\.line) == [5, 6])
    #expect(airy.steps.map(\.text) == ["heal", "crash n1 for 0.3 s"])
  }

  @Test(
    "the words and durations of the commands mean the same as the older ones",
    arguments: [
      ("kill n1 for 20ms", "crash n1 for 20 ms"), ("add n3", "start n3"),
      ("remove n2 for 1.5m", "leave n2 for 90 s"), ("loss 5% for 1h", "loss 5 % for 3600 s"),
      ("EXPECT ALL HAVE BIDS 5 @ 100", "expect all have bids 5 @ 100"),
      ("partition n1,n2/n3", "partition n1 n2 | n3"), ("partition n1, n2 / n3", "partition n1 n2 | n3"),
      ("flow \"a.csv\" --rate 9 --tick 0.5 --to n1,n2", "flow a.csv rate 9 tick 0.5 to n1 n2"),
    ])
  func spellings(one: String, other: String) throws {
    let settings = "nodes 2\nspares 1\n"
    let (first, second) = (try Scenario(settings + "at 0s " + one), try Scenario(settings + "at 0 s " + other))
    #expect(first.steps[0].action == second.steps[0].action)
  }

  @Test("only what differs is shown")
  func differences() {
    #expect(Self.difference("a\nb\nc\nd", "a\nb\nx\nd") == "  b\n- c\n+ x")
    #expect(Self.difference("", "") == "")
  }
}
