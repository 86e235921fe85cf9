/// A line for a terminal, with colours. Control characters are replaced, so user text cannot move the cursor.
package struct StyledText: ExpressibleByStringInterpolation {
  /// A colour or text attribute, as the parameters of an ANSI escape sequence.
  package struct Style: Hashable {
    let code: String

    static let plain = Style(code: "")
    package static let bold = Style(code: "1")
    package static let dim = Style(code: "2")
    package static let inverse = Style(code: "7")
    package static let red = Style(code: "31")
    package static let green = Style(code: "32")
    package static let yellow = Style(code: "33")
    package static let alarm = Style(code: "1;97;41")

    /// One of the 216 colours that terminals have; equal hashes get the same one.
    package static func of(hash: String) -> Style {
      Style(code: "38;5;\(16 + (Int(hash.prefix(6), radix: 16) ?? 0) % 216)")
    }
  }

  private var runs: [(text: String, style: Style)] = []

  package init(_ text: String, _ style: Style = .plain) {
    runs = [(text, style)]
    if text.isPlainASCII { return }
    let scalars = text.unicodeScalars.map {
      $0.properties.generalCategory == .control || $0.properties.isBidiControl ? "\u{fffd}" : $0
    }
    runs[0].text = String(String.UnicodeScalarView(scalars))
  }

  package init(stringLiteral text: String) { self.init(text) }

  package static func + (left: StyledText, right: StyledText) -> StyledText {
    var sum = left
    sum.runs += right.runs
    return sum
  }

  package var columns: Int {
    runs.reduce(0) { sum, run in
      run.text.isPlainASCII ? sum + run.text.utf8.count : run.text.reduce(sum) { $0 + $1.columns }
    }
  }

  /// The text, padded with spaces to this many columns.
  package func padded(to columns: Int, _ alignment: TextTable.Alignment = .left) -> StyledText {
    let spaces = StyledText(String(repeating: " ", count: max(0, columns - self.columns)))
    return alignment == .left ? self + spaces : spaces + self
  }

  /// The text, truncated to this many columns.
  package func cut(to columns: Int) -> StyledText {
    var (cut, left) = (self, columns)
    for index in runs.indices {
      cut.runs[index].text = String(
        runs[index].text.prefix { character in
          left -= character.columns
          return left >= 0
        })
    }
    return cut
  }

  package func text(hasColours: Bool) -> String {
    var text = runs.map { hasColours && $1 != .plain ? "\u{1b}[\($1.code)m\($0)\u{1b}[0m" : $0 }.joined()
    while text.last == " " { text.removeLast() }
    return text
  }

  /// Rows of cells, with two spaces between columns.
  package static func table(_ rows: [[StyledText]], _ alignments: [TextTable.Alignment]) -> [StyledText] {
    let widths = alignments.indices.map { column in rows.map { $0[column].columns }.max() ?? 0 }
    return rows.map { row in
      alignments.indices.reduce("") { $0 + ($1 == 0 ? "" : "  ") + row[$1].padded(to: widths[$1], alignments[$1]) }
    }
  }
}

extension String {
  /// Such text needs no lookup of Unicode properties, which would slow down a long table.
  fileprivate var isPlainASCII: Bool { utf8.allSatisfy { $0 >= 0x20 && $0 < 0x7f } }
}

extension Character {
  /// Emoji and the scripts of East Asia take two.
  fileprivate var columns: Int {
    let isWide = unicodeScalars.contains { scalar in
      scalar.properties.isEmojiPresentation || scalar.value == 0xfe0f || (0x2e80...0xd7a3).contains(scalar.value)
        || (0xff01...0xff60).contains(scalar.value)
    }
    return isWide ? 2 : 1
  }
}
