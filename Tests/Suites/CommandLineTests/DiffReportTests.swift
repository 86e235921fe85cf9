import EventLog
import OrderBook
import Primitives
import Reports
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

  /// The log is equal, so it needs no repair. A running node repairs its fills by itself.
  @Test(arguments: [false, true]) func aMissingFillIsNamed(isRunning: Bool) {
    var divergence = Self.divergence(isRunning: isRunning)
    (divergence.verdict, divergence.cause, divergence.culprit) = (.divergent, .missing, .right)
    divergence.fill = Divergence.FillDifference(number: 3, fills: Divergence.Pair(Self.fill(5), nil))
    let found = Self.report(divergence).incident()
    #expect(found.reason == (isRunning ? .fill : .history) && found.impact == .fills)
    #expect(found.effect.contains("maker 0-2, taker 1-3"))
    #expect(found.next.hasPrefix(isRunning ? "n2 rebuilds its book" : "run `rialto verify n2 --repair`"))
  }

  @Test func aDifferenceWithoutACulpritSaysWhyAndWhatToDo() {
    var divergence = Self.divergence()
    (divergence.verdict, divergence.cause) = (.divergent, .sameLog)
    divergence.fill = Divergence.FillDifference(number: 3, fills: Divergence.Pair(Self.fill(5), Self.fill(6)))
    let found = Self.report(divergence).incident(doubt: "their logs cannot be replayed")
    #expect(found.reason == .book && found.step == .compare && found.cause.contains("logs are equal"))
    #expect(found.next.hasPrefix("their logs cannot be replayed; compare them with a third node"))
  }

  /// The damaged order has left the book.
  @Test func aFillOfAnotherQuantityNamesItsOrders() {
    var divergence = Self.divergence()
    (divergence.verdict, divergence.cause, divergence.culprit) = (.divergent, .sameLog, .right)
    divergence.fill = Divergence.FillDifference(number: 3, fills: Divergence.Pair(Self.fill(5), Self.fill(6)))
    let cause = Self.report(divergence).incident().cause
    #expect(cause.hasPrefix("its memory changed: order 0-2 traded 6") && cause.contains(" instead of 5"), "\(cause)")
  }

  @Test func memoryIsNotBlamedWithoutEvidence() {
    var divergence = Self.divergence()
    (divergence.verdict, divergence.cause, divergence.culprit) = (.divergent, .sameLog, .right)
    var other = Self.fill(5)
    other.maker = Dot("0-9")!
    divergence.fill = Divergence.FillDifference(number: 3, fills: Divergence.Pair(Self.fill(5), other))
    #expect(Self.report(divergence).incident().cause == "unknown: fill 3 differs")
    divergence.fill?.fills.right = Self.fill(6)
    #expect(Self.report(divergence).incident(isShared: true).cause.hasPrefix("unknown: order 0-2 traded 6"))
  }

  /// Fills can differ long after the books did.
  @Test(arguments: [false, true]) func laterFillsCountAsAnEffect(doFillsDiffer: Bool) {
    var divergence = Self.divergence()
    (divergence.verdict, divergence.cause, divergence.culprit) = (.divergent, .sameLog, .left)
    let fill = Divergence.FillDifference(number: 3, fills: Divergence.Pair(Self.fill(5), Self.fill(6)))
    divergence.book = Divergence.BookDifference(point: .now, roots: Divergence.Pair(nil, nil))
    divergence.laterFill = doFillsDiffer ? fill : nil
    let found = Self.report(divergence).incident()
    #expect(found.reason == .memory && (found.impact == .fills) == doFillsDiffer)
    #expect(found.effect.hasPrefix(doFillsDiffer ? "fills differ, starting with 6" : "no fill differs"))
  }

  /// No repair puts back the end of a log; the node itself has it sent again.
  @Test func aStoppedNodeThatLacksAnEntryIsToBeStarted() {
    var divergence = Self.divergence(isRunning: false)
    (divergence.verdict, divergence.cause, divergence.culprit) = (.divergent, .missing, .right)
    divergence.entry = Divergence.EntryDifference(
      dot: Dot("0-3")!, author: "n1", entries: Divergence.Pair(nil, nil), batches: Divergence.Pair(nil, nil))
    let found = Self.report(divergence).incident()
    #expect(found.cause.hasSuffix("entry 0-3 is missing") && found.next.hasPrefix("start its node"))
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
    #expect(report.json.text.contains("finding 4: a sum; repaired"))
    report.note([("n2", Self.finding("book_damage", "rebuilding"))])
    #expect(report.divergence.verdict == .divergent && report.divergence.cause == .sameLog)
    #expect(report.divergence.culprit == .right)
  }

  @Test func anOpenEquivocationBlamesItsAuthorAndNotTheNodeThatFoundIt() {
    var (report, finding) = (Self.report(Self.divergence()), Self.finding("equivocation", "unreconciled"))
    finding.member = "n3"
    report.note([("n2", finding)])
    #expect(report.divergence.verdict == .divergent && report.divergence.culprit == .author)
    #expect(report.culprit == "n3" && report.reporting.isEmpty)
  }
}
