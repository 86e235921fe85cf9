import EventLog
import OrderBook
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Inspect
@testable import OperatorCommands

/// The verdict and the advice that `diff` derives from the results of its search and from the nodes' answers.
@Suite(.takesTurns) struct DiffReportTests {
  private static func divergence(isRunning: Bool = true) -> Divergence {
    let overview = Overview(
      name: "n1", node: NodeID(.zero), cluster: .zero, isRunning: isRunning, view: 0, members: 3, finalStamp: .zero,
      finalEntries: 0, finalVector: .zero, checkpoint: nil, attestedByMajority: 0, logBegins: .zero, fills: 0,
      snapshots: [], tables: OrderKey(stamp: .zero, origin: OriginIndex(0)), health: "")
    return Divergence(left: overview, right: overview)
  }

  private static func report(_ divergence: Divergence) -> DiffReport {
    DiffReport(divergence: divergence, left: "n1", right: "n2", text: EntryText([]), milliseconds: 1)
  }

  private static func fill(_ lots: Int64) -> StoredFill {
    StoredFill(
      number: 3, instrument: Dot("0-1")!, maker: Dot("0-2")!, taker: Dot("1-3")!, priceTicks: 10, quantityLots: lots,
      takerSide: .buy, stamp: .zero)
  }

  private static func advice(_ divergence: Divergence) -> String {
    report(divergence).lines.drop { !$0.hasPrefix("what to do") }.joined()
  }

  /// The log is alike: it needs no repair. A running node repairs its table by itself.
  @Test(arguments: [Divergence.Cause.missing, .sameLog], [true, false])
  func aWrongTableOfFillsIsNamed(_ cause: Divergence.Cause, _ isRunning: Bool) {
    var divergence = Self.divergence(isRunning: isRunning)
    divergence.verdict = .divergent
    divergence.cause = cause
    divergence.culprit = cause == .missing ? .right : nil
    divergence.fill = Divergence.FillDifference(
      number: 3, fills: Divergence.Pair(Self.fill(5), cause == .missing ? nil : Self.fill(6)))
    let advice = Self.advice(divergence)
    #expect(advice.contains("the fills table of \(cause == .missing ? "n2" : "one of the two") is wrong"))
    #expect(!advice.contains("the log of") && advice.contains("rialto verify DIR --repair") == !isRunning)
    #expect(advice.contains("within seconds") == isRunning)
  }

  /// No repair puts back the end of a log; the node itself has it sent again.
  @Test func aStoppedNodeThatLacksAnEntryIsToBeStarted() {
    var divergence = Self.divergence(isRunning: false)
    divergence.verdict = .divergent
    divergence.cause = .missing
    divergence.culprit = .right
    #expect(Self.advice(divergence).contains("the log of n2 is wrong. Start its node"))
  }

  /// To compare them again would say the same.
  @Test func replicasOfTwoClustersAreNotToBeComparedAgain() {
    var divergence = Self.divergence()
    divergence.right.cluster = SHA256().hash([1])
    divergence.verdict = .undetermined
    let advice = Self.advice(divergence)
    #expect(advice.contains("of one cluster") && !advice.contains("compare again"))
  }

  /// Not all that an entry has is in its text.
  @Test func versionsThatReadAlikeAreToldApart() {
    func cancel(_ counter: UInt64) -> Entry {
      let cancel = Cancel(account: AccountID(1), target: .dot(Dot("0-2")!), targetStamp: Stamp(counter))
      return Entry(stamp: Stamp(9), payload: .command(.cancel(cancel)))
    }
    var divergence = Self.divergence()
    divergence.verdict = .divergent
    divergence.entry = Divergence.EntryDifference(
      dot: Dot("0-3")!, author: "n1", entries: Divergence.Pair(cancel(1), cancel(2)), batches: Divergence.Pair(nil, nil)
    )
    let lines = Self.report(divergence).lines
    for (name, counter) in [("n1", 1), ("n2", 2)] as [(String, UInt64)] {
      let line = lines.first { $0.contains("\(name)  cancel 0-2") }
      #expect(line?.contains("target stamp \(Stamp(counter))") == true, "\(lines)")
    }
  }

  private static func finding(_ cause: String, _ state: String) -> NodeFinding {
    NodeFinding(number: 4, cause: cause, state: state, noticedAt: 1, changedAt: 2, text: "finding 4: a sum; \(state)")
  }

  /// Of what no comparison shows, as a level's sum, the node's own word is told; until it is done with it, it differs.
  @Test func whatANodeHasFoundIsTold() {
    var report = Self.report(Self.divergence())
    report.note([("n2", Self.finding("book_damage", "repaired"))])
    #expect(report.divergence.verdict == .equal)
    #expect(report.lines.contains { $0.hasPrefix("at n2") && $0.contains("finding 4: a sum; repaired") })
    report.note([("n2", Self.finding("book_damage", "rebuilding"))])
    #expect(report.divergence.verdict == .divergent && report.divergence.cause == .sameLog)
    #expect(report.divergence.culprit == .right)
  }

  @Test func anOpenEquivocationBlamesItsAuthorAndNotTheNodeThatFoundIt() {
    var (report, finding) = (Self.report(Self.divergence()), Self.finding("equivocation", "unreconciled"))
    finding.member = "n3"
    report.note([("n2", finding)])
    #expect(report.divergence.verdict == .divergent && report.divergence.culprit == .author)
    #expect(report.lines.contains { $0.contains("n3 has signed two histories") })
  }

  /// An earlier repair has nothing to do with the present difference.
  @Test(arguments: [false, true]) func whatIsPastIsNotToldOfADifference(isPast: Bool) {
    var divergence = Self.divergence()
    divergence.verdict = .divergent
    var report = Self.report(divergence)
    let found = [(node: "n2", finding: Self.finding("book_damage", "repaired"))]
    report.note(found, before: isPast ? found : [("n2", Self.finding("book_damage", "rebuilding"))])
    #expect(report.lines.contains { $0.contains("finding 4") } == !isPast)
  }
}
