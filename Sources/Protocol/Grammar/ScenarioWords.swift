import OrderBook
import Primitives

/// A tokeniser for one line of a scenario, or of a peer's prompt. Keywords match in any letter case.
package struct ScenarioWords {
  private static let microsecondsMax: UInt64 = 1_000_000_000_000_000

  package let line: Int
  /// Prices and quantities are decimals of this instrument. Without one they are whole ticks and lots, and may be 0, so
  /// that a scenario can show a rejection.
  package var market: Instrument?
  private var words: [String] = []
  private var next = 0

  package init(_ text: some StringProtocol, line: Int = 1) {
    self.line = line
    let code = String(text.prefix { $0 != "#" })
    // A comma, a colon, and an @ between numbers are words of their own, so that lines read as people write them.
    for word in code.split(whereSeparator: \.isWhitespace) {
      let hasMark = word.count > 1 && (word.last == "," || word.last == ":")
      let bare = word.dropLast(hasMark ? 1 : 0)
      words += Self.splitIntoNodes(bare) ?? Self.splitAtPrice(bare)
      if hasMark { words.append(String(word.suffix(1))) }
    }
  }

  /// Splits `n1,n2/n3`, as `cluster partition` takes it; nil for any other word.
  private static func splitIntoNodes(_ word: Substring) -> [String]? {
    let groups = word.split(omittingEmptySubsequences: false) { $0 == "/" || $0 == "|" }
    var words: [String] = []
    for group in groups {
      let names = group.split(separator: ",", omittingEmptySubsequences: false).map { String($0) }
      guard names.allSatisfy({ node($0, of: .max) != nil }) else { return nil }
      words += (words.isEmpty ? [] : ["|"]) + names
    }
    return words
  }

  private static func splitAtPrice(_ word: Substring) -> [String] {
    let parts = word.split(separator: "@", omittingEmptySubsequences: false).map { String($0) }
    guard parts.count == 2, parts.allSatisfy({ $0.isEmpty || DecimalText($0) != nil }) else { return [String(word)] }
    return [parts[0], "@", parts[1]].filter { !$0.isEmpty }
  }

  package var isAtEnd: Bool { next == words.count }
  package var peek: String? { next < words.count ? words[next] : nil }

  package func error(_ expected: String) -> ScenarioError { ScenarioError(line: line, expected: expected, word: peek) }

  /// As `error`, of the word that was taken last.
  package func errorBefore(_ expected: String) -> ScenarioError {
    ScenarioError(line: line, expected: expected, word: next > 0 ? words[next - 1] : nil)
  }

  package mutating func word(_ expected: String) throws(ScenarioError) -> String {
    guard next < words.count else { throw error(expected) }
    next += 1
    return words[next - 1]
  }

  /// The next word in lower case.
  package mutating func keyword(_ expected: String) throws(ScenarioError) -> String { try word(expected).lowercased() }

  /// Consumes this word if it is next.
  package mutating func accept(_ word: String) -> Bool {
    guard peek?.lowercased() == word else { return false }
    next += 1
    return true
  }

  package mutating func expect(_ word: String) throws(ScenarioError) {
    guard accept(word) else { throw error("‘\(word)’") }
  }

  package mutating func end() throws(ScenarioError) {
    guard isAtEnd else { throw error("nothing more") }
  }

  /// All words that are left.
  package mutating func rest(_ expected: String) throws(ScenarioError) -> String {
    guard !isAtEnd else { throw error(expected) }
    defer { next = words.count }
    return words[next...].joined(separator: " ").replacing(" :", with: ":").replacing(" ,", with: ",")
  }

  // MARK: Values

  /// Parses the next word.
  package mutating func value<Value>(_ expected: String, _ parse: (String) -> Value?) throws(ScenarioError) -> Value {
    guard let value = parse(try word(expected)) else { throw errorBefore(expected) }
    return value
  }

  /// Looks the next word up in a table.
  package mutating func choice<Value>(_ table: KeyValuePairs<String, Value>) throws(ScenarioError) -> Value {
    let names = table.map(\.key)
    let expected = names.dropLast().joined(separator: ", ") + " or " + names.suffix(1).joined()
    return try value(expected) { word in table.first { $0.key == word.lowercased() }?.value }
  }

  package mutating func number(_ expected: String, max: UInt64 = UInt64(Int64.max)) throws(ScenarioError) -> UInt64 {
    try value(expected) { UInt64($0).flatMap { $0 <= max ? $0 : nil } }
  }

  package mutating func account() throws(ScenarioError) -> AccountID { AccountID(try number("an account")) }

  package mutating func orderName() throws(ScenarioError) -> OrderName { OrderName(try word("an order's id or dot")) }

  /// Parses the id of an order or a transfer.
  package mutating func id() throws(ScenarioError) -> ClientOrderID {
    let expected = "an id of at most \(Limits.clientOrderIDBytesMax) bytes that is no dot"
    return try value(expected) { Dot($0) == nil ? ClientOrderID($0) : nil }
  }

  package mutating func lots() throws(ScenarioError) -> Int64 {
    try count("a quantity", of: market?.lot ?? .one, max: Limits.quantityLotsMax)
  }

  package mutating func ticks() throws(ScenarioError) -> Int64 {
    try count("a price", of: market?.tick ?? .one, max: Limits.priceTicksMax)
  }

  private mutating func count(_ expected: String, of increment: Increment, max: Int64) throws(ScenarioError) -> Int64 {
    if market == nil, accept("0") { return 0 }
    let text = try word(expected)
    do throws(GridError) {
      return try increment.count(of: text, max: max)
    } catch {
      switch error {
      case .malformed: throw errorBefore(expected)
      case .offGrid(_, let step): throw errorBefore("\(expected) in steps of \(step)")
      case .outOfRange(_, let limit): throw errorBefore("\(expected) above 0 and at most \(limit)")
      }
    }
  }

  /// Takes the next word's leading number. Its unit may follow without a space, and is then the next word.
  private mutating func numberBeforeUnit(_ expected: String) throws(ScenarioError) -> Substring {
    let text = try word(expected)
    let digits = text.prefix { $0.isNumber || $0 == "." }
    if !digits.isEmpty, digits.count < text.count {
      words.replaceSubrange(next - 1..<next, with: [String(digits), String(text.dropFirst(digits.count))])
    }
    return digits
  }

  /// A time in microseconds: a number, whole or decimal, and `us` or a unit of the command line.
  package mutating func time() throws(ScenarioError) -> UInt64 {
    let expected = "a time such as 20 ms"
    let parts = try numberBeforeUnit(expected).split(separator: ".", omittingEmptySubsequences: false)
    guard parts.count <= 2, let whole = UInt64(parts[0]) else { throw errorBefore(expected) }
    let unit: UInt64 = try choice([
      "us": 1, "ms": 1_000, "s": 1_000_000, "m": 60_000_000, "h": 3_600_000_000, "d": 86_400_000_000,
    ])
    guard whole < Self.microsecondsMax / unit else { throw errorBefore("a time below 30 years") }
    var fraction: UInt64 = 0
    if parts.count == 2 {
      var scale = unit
      for digit in parts[1].utf8 {
        guard (48...57).contains(digit), scale % 10 == 0 else { throw errorBefore(expected) }
        scale /= 10
        fraction += UInt64(digit - 48) * scale
      }
    }
    return whole * unit + fraction
  }

  /// Two times with `to` between them, or one that is both.
  package mutating func times() throws(ScenarioError) -> ClosedRange<UInt64> {
    let low = try time()
    guard accept("to") else { return low...low }
    let high = try time()
    guard low <= high else { throw errorBefore("a time that is not shorter") }
    return low...high
  }

  /// A percentage, as parts of a thousand.
  package mutating func percent() throws(ScenarioError) -> UInt64 {
    let expected = "a percentage, at most 90"
    guard let value = UInt64(try numberBeforeUnit(expected)), value <= 90 else { throw errorBefore(expected) }
    try expect("%")
    return value * 10
  }

  package mutating func symbol() throws(ScenarioError) -> Symbol {
    try value("a symbol such as BTC-USD") { Symbol($0.uppercased()) }
  }

  // MARK: Nodes

  package static func node(_ word: String, of count: Int) -> Int? {
    guard word.first == "n" || word.first == "N", let number = Int(word.dropFirst()), (1...count).contains(number)
    else { return nil }
    return number - 1
  }

  package mutating func node(of count: Int) throws(ScenarioError) -> Int {
    try value("a node, n1 to n\(count)") { Self.node($0, of: count) }
  }

  /// One node or more, or `all`.
  package mutating func nodes(of count: Int) throws(ScenarioError) -> [Int] {
    if accept("all") { return Array(0..<count) }
    var nodes = [try node(of: count)]
    while accept(",") || peek.flatMap({ Self.node($0, of: count) }) != nil { nodes.append(try node(of: count)) }
    return nodes
  }
}
