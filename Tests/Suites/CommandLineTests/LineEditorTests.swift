import Primitives
import TestSupport
import Testing

@testable import CommandSupport

@Suite(.takesTurns) struct LineEditorTests {
  private func lines(_ keys: String) -> [String] {
    var editor = LineEditor()
    return keys.utf8.compactMap { if case .line(let line)? = editor.press($0) { line } else { nil } }
  }

  @Test(arguments: [
    ("bux\u{7f}y\t1\n", "buy 1"), ("aé€\u{7f}\u{8}b\n", "ab"), ("sell 1\u{15}book\n", "book"),
    ("buy 1 @ 5  \u{17}6\n", "buy 1 @ 6"), ("uy\u{1}b\u{5} 1\n", "buy 1"), ("uy\u{1b}[1~b\u{1b}OF 1\n", "buy 1"),
    ("b€y\u{1b}[D\u{1b}[D\u{1b}[3~u\u{1b}[Cs\n", "buys"), ("books\u{2}\u{b}\n", "book"),
    ("\u{1b}book\u{1b}[15~\u{1b}[1;5P\u{0}\n", "book"), ("a\nb\nb\n\n\u{1b}[A\u{1b}[A\u{1b}[A\n", "a"),
    ("a\ndraft\u{1b}[A\u{1b}[B\u{1b}[B\n", "draft"),
  ])
  func keysEditTheLine(keys: String, line: String) { #expect(lines(keys).last == line) }

  @Test func aLongLineStaysTooLong() {
    #expect(lines(String(repeating: "1", count: 5_000) + "\n").map(\.count) == [InputLines.bytesMax + 1])
  }

  @Test func theHistoryKeepsTheNewestLines() {
    let keys = (0...LineEditor.historyMax).map { "\($0)\n" }.joined() + String(repeating: "\u{10}", count: 500)
    #expect(lines(keys + "\n").last == "1")
  }

  @Test func theRowScrollsAndPlacesTheCursor() {
    var editor = LineEditor()
    #expect(editor.press(4) == .endOfInput)
    for key in "0123456789".utf8 { _ = editor.press(key) }
    #expect(editor.row(columns: 80) == "> 0123456789" && editor.row(columns: 7) == "> 6789")
    for key in "\u{1}\u{6}".utf8 { _ = editor.press(key) }
    #expect(editor.row(columns: 7) == "> 0123\r> 0")
  }

  @Test(arguments: 1...3 as ClosedRange<UInt64>)
  func noKeysMakeTheRowWrapOrReachTheTerminalAsControls(seed: UInt64) {
    var (editor, random) = (LineEditor(), SeededGenerator(seed: seed))
    for _ in 0..<3_000 {
      _ = editor.press(UInt8(random.pick(0...127)))
      let columns = random.pick(4...20)
      let parts = editor.row(columns: columns).split(separator: "\r")
      let fits = parts.allSatisfy { $0.count < columns && $0.utf8.allSatisfy { (0x20..<0x7f).contains($0) } }
      #expect(fits && parts.count <= 2, "seed \(seed): \(parts)")
    }
  }
}
