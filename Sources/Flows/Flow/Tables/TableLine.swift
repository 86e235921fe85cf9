/// One of the first lines of a file, as one separator splits it: a title, a header, or the first row of values.
struct TableLine {
  /// The file's rows from this line on, and those below it.
  let start: FlowRows
  var below: FlowRows
  let number: Int
  /// The fields as messages show them.
  var names: [String]
  /// The fields as `UsualNames` compares them.
  var keys: [String]
  /// Whether a column has its key from `--columns` or from a known layout.
  private(set) var isStated: [Bool]
  let isNumber: [Bool]

  /// - Returns: nil at the end of the text.
  init?(_ start: FlowRows) throws(FlowFileError) {
    var rest = start
    guard let fields = try rest.next() else { return nil }
    let names = fields.map { start.text(start.trimmed($0)) }
    let letters = Set(names.filter { $0.utf8.count == 1 })
    (self.start, below, number, self.names) = (start, rest, rest.line, names)
    keys = zip(names, fields).map { name, field in
      let bytes = start.bytes[start.trimmed(field)].prefix(256)
      let key = bytes.contains(0) ? "" : UsualNames.columnKey(bytes)
      // Beside `t`, `l` and `v`, an API's `T`, `L` and `V` mean something else.
      return name != key && letters.contains(name) && letters.contains(key) ? "" : key
    }
    isStated = fields.map { _ in false }
    isNumber = fields.map { start.bytes[start.bareNumber($0).field].first?.isDigit ?? false }
  }

  /// The number of fields, without empty ones at the end.
  var width: Int { (names.lastIndex { !$0.isEmpty } ?? -1) + 1 }

  /// Whether it is the header that pandas gives to columns without names: 0, 1, 2 and so on.
  var isOfNumbers: Bool {
    let numbers = names.drop(while: \.isEmpty)
    return numbers.count > 2 && numbers.enumerated().allSatisfy { "\($0)" == $1 }
  }

  /// An empty header of this many columns, above this line.
  func unnamed(count: Int) -> TableLine {
    var line = self
    line.names = Array(repeating: "", count: count)
    (line.keys, line.isStated, line.below) = (line.names, Array(repeating: false, count: count), start)
    return line
  }

  /// The same header with a first column that has no name.
  var shifted: TableLine {
    var line = self
    (line.names, line.keys, line.isStated) = ([""] + names, [""] + keys, [false] + isStated)
    return line
  }

  mutating func state(_ key: String, at position: Int) {
    for other in keys.indices where isStated[other] && keys[other] == key && key != "symbol" { keys[other] = "skip" }
    (keys[position], isStated[position]) = (key, true)
  }

  /// The columns whose names fit, in groups from best to worst. A stated column excludes the others.
  func columns(named groups: [String]) -> [[Int]] {
    let found = UsualNames.columns(named: groups, among: keys)
    return found.joined().contains { isStated[$0] } ? found.map { $0.filter { isStated[$0] } } : found
  }
}

/// The lines that may be a file's header, as each separator splits them.
struct TableLines {
  /// Lines that may stand above the header: a title, details of an export.
  private static let linesAboveMax = 20
  /// The comma is last, because a file with other separators may have decimal commas.
  static let separators = [FlowRows.semicolon, FlowRows.tab, UInt8(ascii: "|"), FlowRows.comma]

  private var rows: FlowRows?
  private let separators: [UInt8]
  private var splits: [TableLine] = []
  private var count = 0
  /// The number of the first line that is not blank.
  private(set) var firstNumber: Int?
  /// About the first line with a quote that is never closed.
  private(set) var openQuote: FlowFileError?

  init(_ rows: FlowRows, separators: [UInt8] = TableLines.separators) {
    (self.rows, self.separators) = (rows, separators)
  }

  mutating func next() -> TableLine? {
    while splits.isEmpty, count <= Self.linesAboveMax, var start = rows.take() {
      count += 1
      for separator in separators {
        start.separator = separator
        do throws(FlowFileError) {
          guard let line = try TableLine(start) else { continue }
          if rows == nil || separator == FlowRows.comma { rows = line.below }
          guard !line.below.isBlankRow else { continue }
          firstNumber = firstNumber ?? line.number
          splits.append(line)
        } catch {
          firstNumber = firstNumber ?? error.line
          if openQuote == nil, error.problem == .openQuote { openQuote = error }
        }
      }
    }
    return splits.isEmpty ? nil : splits.removeFirst()
  }
}
