import OrderBook

/// Reads single fields.
extension FlowParser {
  /// - Returns: nil for an empty field, and for the letter of a definition.
  @inline(__always) func kind(_ field: Field) throws(FlowFileError) -> FlowOperation.Kind? {
    if field.count == 1, let kind = FlowOperation.Kind(letter: rows.bytes[field.lowerBound]) { return kind }
    return try spelledKind(field)
  }

  @inline(never) private func spelledKind(_ field: Field) throws(FlowFileError) -> FlowOperation.Kind? {
    let trimmed = rows.trimmed(field)
    if trimmed.isEmpty, rows.isBlankRow { return nil }
    if trimmed.count == 1 {
      let letter = rows.bytes[trimmed.lowerBound] & 0xdf
      if letter == Self.unitsLetter { return nil }
      if let kind = FlowOperation.Kind(letter: letter) { return kind }
    }
    if let kind = FlowOperation.Kind(word: rows.word(trimmed)) { return kind }
    let words = FlowOperation.Kind.allCases.map(\.word).joined(separator: ", ")
    throw rows.error(FlowColumn.op.rawValue, trimmed, .invalid(expected: "one of \(words)"))
  }

  @inline(__always) func side(_ fields: Fields) throws(FlowFileError) -> Side {
    let field = fields[FlowColumn.side.index]
    if field.count == 1 {
      if rows.bytes[field.lowerBound] == UInt8(ascii: "B") { return .buy }
      if rows.bytes[field.lowerBound] == UInt8(ascii: "S") { return .sell }
    }
    return try spelledSide(fields)
  }

  @inline(never) private func spelledSide(_ fields: Fields) throws(FlowFileError) -> Side {
    switch rows.word(fields[FlowColumn.side.index]) {
    case "b", "buy", "bid": return .buy
    case "s", "sell", "ask", "offer": return .sell
    default: throw invalid(.side, fields, expected: "B or S")
    }
  }

  @inline(__always) mutating func id(_ fields: Fields) throws(FlowFileError) -> UInt64 {
    UInt64(try integer(fields, .id, from: 0))
  }

  @inline(__always) mutating func integer(
    _ fields: Fields, _ column: FlowColumn, from minimum: Int64
  ) throws(FlowFileError) -> Int64 {
    if let value = FlowNumbers.digits(rows.bytes, fields[column.index]) { return value }
    let value = try numbers.count(fields[column.index], in: rows, column: column.rawValue, expected: Self.integers)
    guard value >= minimum else { throw invalid(column, fields, expected: Self.integers) }
    return value
  }

  private static let integers = "an integer from 0 to \(FlowFile.integerMax)"

  mutating func integerOrZero(_ fields: Fields, _ column: FlowColumn) throws(FlowFileError) -> Int64 {
    isMissing(fields, column) ? 0 : try integer(fields, column, from: -FlowFile.integerMax)
  }

  /// A price in ticks, or a quantity in lots. The engine rejects those below 1.
  @inline(__always) mutating func amount(
    _ fields: Fields, _ column: FlowColumn
  ) throws(FlowFileError) -> Int64 {
    let field = fields[column.index]
    let increment = units.increment(of: column)
    if let increment {
      if let value = numbers.decimal(rows.bytes, field, of: increment) { return value }
    } else if let value = FlowNumbers.digits(rows.bytes, field) {
      return value
    }
    return try numbers.count(
      field, in: rows, column: column.rawValue, of: increment, isAmount: true, expected: Self.range(increment))
  }

  mutating func amountOrZero(_ fields: Fields, _ column: FlowColumn) throws(FlowFileError) -> Int64 {
    isMissing(fields, column) ? 0 : try amount(fields, column)
  }

  private static func range(_ increment: Increment?) -> String {
    guard let increment else { return "an integer from 1 to \(FlowFile.integerMax)" }
    return "a number from \(increment.decimal(Int64(1))) to \(increment.decimal(FlowFile.integerMax))"
  }

  /// - Returns: nil for what the operation stands for.
  func timeInForce(_ fields: Fields, _ kind: FlowOperation.Kind) throws(FlowFileError) -> TimeInForce? {
    if isMissing(fields, .timeInForce) { return nil }
    let word = rows.word(fields[FlowColumn.timeInForce.index])
    guard let found = TimeInForce.allCases.first(where: { $0.word == word }) else {
      throw invalid(.timeInForce, fields, expected: "one of GTC, IOC, FOK, GTD")
    }
    let own = kind.timeInForce(isStop: false)
    guard !kind.isOrder || kind.choosesTimeInForce || found == own else {
      throw conflict(
        .timeInForce, fields,
        "contradicts op \(kind.word), which is \(own.fileName); use op L, or leave this field empty")
    }
    return found
  }

  func selfTradePrevention(_ fields: Fields) throws(FlowFileError) -> SelfTradePrevention {
    if isMissing(fields, .selfTradePrevention) { return .none }
    let word = rows.word(fields[FlowColumn.selfTradePrevention.index])
    let names = SelfTradePrevention.allCases
    guard let found = names.first(where: { $0.fileName == word }) else {
      let list = names.map(\.fileName).joined(separator: ", ")
      throw invalid(.selfTradePrevention, fields, expected: "one of \(list)")
    }
    return found
  }

  func postOnly(_ fields: Fields) throws(FlowFileError) -> Bool {
    if isMissing(fields, .postOnly) { return false }
    if let flag = rows.flag(fields[FlowColumn.postOnly.index]) { return flag }
    throw invalid(.postOnly, fields, expected: "0, 1, false or true")
  }

  /// Whether a field is empty, or holds what some tools write for nothing.
  @inline(__always) func isMissing(_ fields: Fields, _ column: FlowColumn) -> Bool {
    let field = fields[column.index]
    return field.isEmpty || !(48..<58).contains(rows.bytes[field.lowerBound]) && rows.isMissing(field)
  }

  func invalid(_ column: FlowColumn, _ fields: Fields, expected: String) -> FlowFileError {
    rows.error(column.rawValue, fields[column.index], .invalid(expected: expected))
  }

  func conflict(_ column: FlowColumn, _ fields: Fields, _ explanation: String) -> FlowFileError {
    rows.error(column.rawValue, fields[column.index], .conflict(explanation))
  }
}
