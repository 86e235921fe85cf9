import Formats
import RialtoClient
import TestSupport
import Testing

@testable import CommandSupport
@testable import Workloads

@Suite("Output", .takesTurns)
struct OutputTests {
  @Test func jsonKeepsTheOrderOfItsKeys() {
    var inner = JSONLine()
    inner.add("name", "a")
    var line = JSONLine()
    line.add("zeta", 1)
    line.add("alpha", UInt128.max)
    line.add("good", true)
    line.add("none", String?.none)
    line.add("seconds", Duration.microseconds(1_000_020))
    line.add("nodes", [inner, inner])
    line.add("words", ["x", "y"])
    #expect(
      line.text == """
        {"zeta":1,"alpha":340282366920938463463374607431768211455,"good":true,"none":null,"seconds":1.000020,\
        "nodes":[{"name":"a"},{"name":"a"}],"words":["x","y"]}
        """)
    #expect(JSONLine().text == "{}")
  }

  @Test func jsonStringsAreEscaped() {
    let escaped = JSONLine(["k": "a\"b\\c\n\r\t\u{1b}\u{7f}\u{2028}é😀"])
    #expect(escaped.text == #"{"k":"a\"b\\c\n\r\t\u001b\u007f\u2028é😀"}"#)
  }

  @Test func controlCharactersBecomeEscapes() {
    let text = "a\u{1b}[2J\r\n\u{9b}\u{202e}\\é😀".printable
    #expect(text == #"a\u001b[2J\r\n\u009b\u202e\é😀"# && text.printable == text)
    var table = TextTable([("id", .left), ("side", .left)])
    table.add(["a\nb", "buy"])
    #expect(table.lines == ["id    side", #"a\nb  buy"#])
  }

  @Test func aCSVFieldIsNoFormula() {
    let fields = ["=1+1", " @a", "-A1", "+x,\"y\"", "-1.5", "a-b", "a\nb"].map(\.csvField)
    #expect(fields == ["'=1+1", "' @a", "'-A1", #""'+x,""y""""#, "-1.5", "a-b", #"a\nb"#])
  }

  @Test func aWorkloadSaysWhetherTheTablesKeptUp() {
    var workload = Workload("flow", accounts: 4, hasClientOrderIDs: true, gateways: 3)
    workload.count(cancels: 446, amends: 1, of: 1_000)
    workload.historyLag = Workload.HistoryLag(behind: 50_001, operationsPerSecond: 50_000)
    #expect(
      workload.text == """
        flow: 4 accounts, client order ids, 45 % cancels, 1 % amends; native protocol, no orders over HTTP, \
        3 gateways running; order history lagged (50,001 entries behind)
        """)
    #expect(Workload.HistoryLag(behind: 50_000, operationsPerSecond: 50_000).keptUp)
  }

  @Test func tablesAlign() {
    var table = TextTable([("node", .left), ("orders", .right), ("state", .left)])
    table.add(["alpha", "7", "ok"])
    table.add(["b", "12,345", ""])
    #expect(table.lines == ["node   orders  state", "alpha       7  ok", "b      12,345"])
  }

  @Test func durations() {
    #expect(Duration.microseconds(850).short == "850 µs")
    #expect(Duration.microseconds(12_345).short == "12.3 ms")
    #expect(Duration.microseconds(4_056_000).short == "4.05 s")
    #expect(Duration.microseconds(12_345).secondsText == "0.012345")
    #expect(Duration.seconds(2).perSecond(3_000_000) == 1_500_000)
    #expect(Duration.zero.perSecond(5) == 5_000_000)
    #expect(Duration.zero.perSecond(0) == 0)
  }
}
