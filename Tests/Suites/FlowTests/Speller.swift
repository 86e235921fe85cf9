import Flow
import OrderBook
import Primitives

/// Writes operations in the CSV dialects that people and tools use. A seed chooses one dialect for the whole file.
struct Speller {
  private enum Quoting: CaseIterable { case none, all, some }

  private var generator: SeededGenerator
  private let separator: String
  private let lineEnd: String
  private let quoting: Quoting
  private let padding: String
  private let hasCapitalHeader: Bool
  private let hasSmallValues: Bool
  private let spellsSides: Bool
  private let missing: String
  private let addsColumn: Bool
  private let endsWithSeparator: Bool
  private let isWide: Bool

  init(seed: UInt64) {
    var generator = SeededGenerator(seed: seed)
    func one<Value>(of values: [Value]) -> Value { values[generator.pick(0...values.count - 1)] }
    separator = one(of: [",", ";", "\t", "|"])
    lineEnd = one(of: ["\n", "\r\n", "\r"])
    quoting = one(of: Quoting.allCases)
    padding = one(of: ["", "", " ", "  "])
    hasCapitalHeader = one(of: [true, false])
    hasSmallValues = one(of: [true, false])
    spellsSides = one(of: [true, false])
    missing = one(of: ["", "", "NA", "nan", "NULL"])
    addsColumn = one(of: [true, false])
    endsWithSeparator = one(of: [true, false])
    isWide = generator.chance(1, of: 5)
    self.generator = generator
  }

  /// The whole file.
  mutating func file(_ operations: [FlowOperation]) -> [UInt8] {
    let plain = String(decoding: FlowFile.write(operations), as: UTF8.self).split(separator: "\n")
      .map { $0.split(separator: ",", omittingEmptySubsequences: false).map(String.init) }
    var order = Array(plain[0].indices)
    for index in order.indices.reversed() { order.swapAt(index, generator.pick(0...index)) }
    var lines: [String] = generator.chance(1, of: 4) ? ["Orders of a day", ""] : []
    for (number, row) in plain.enumerated() {
      var fields = order.map { field(row[$0], column: plain[0][$0], isHeader: number == 0) }
      if addsColumn { fields.insert(number == 0 ? "remarks" : "seen, \"twice\"", at: 2) }
      var line = fields.map { write($0) }.joined(separator: separator)
      if endsWithSeparator { line += separator }
      lines.append(line)
      if number > 0, generator.chance(1, of: 20) { lines.append("") }
      if number > 0, generator.chance(1, of: 20) { lines.append(String(repeating: separator, count: fields.count - 1)) }
      if number > 0, generator.chance(1, of: 20) { lines.append("# a remark, and more") }
    }
    let text = lines.joined(separator: lineEnd) + (generator.chance(1, of: 2) ? lineEnd : "")
    if isWide { return ([0xfeff] + text.utf16).flatMap { [UInt8(truncatingIfNeeded: $0), UInt8($0 >> 8)] } }
    return (generator.chance(1, of: 3) ? [0xef, 0xbb, 0xbf] : []) + text.utf8
  }

  private mutating func field(_ text: String, column: String, isHeader: Bool) -> String {
    if isHeader { return hasCapitalHeader ? text.uppercased() : text }
    if text.isEmpty { return column == "op" ? text : missing }
    if Int64(text) != nil { return column == "post_only" ? text : number(text) }
    if column == "side", spellsSides { return text == "B" ? "buy" : "Sell" }
    return hasSmallValues ? text.lowercased() : text
  }

  /// The same whole number.
  private mutating func number(_ text: String) -> String {
    switch generator.below(6) {
    case 0: return text + ".0"
    case 1: return text + ".00"
    case 2 where !text.hasPrefix("-"): return "+" + text
    case 3:
      let sign = text.hasPrefix("-") ? "-" : ""
      let digits = text.drop { $0 == "-" }
      let decimals = digits.dropFirst()
      return "\(sign)\(digits.prefix(1))\(decimals.isEmpty ? "" : ".")\(decimals)e+\(decimals.count)"
    default: return text
    }
  }

  private mutating func write(_ field: String) -> String {
    let mustQuote = field.contains { $0 == "\"" || $0 == "," || String($0) == separator }
    let quotes = mustQuote || quoting == .all || quoting == .some && generator.chance(1, of: 2)
    let text = quotes ? "\"\(field.replacing("\"", with: "\"\""))\"" : field
    return padding + text + padding
  }
}
