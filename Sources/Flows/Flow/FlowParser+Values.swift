import OrderBook

/// Reads single fields.
extension FlowParser {
  @inline(__always) mutating func id(_ fields: Fields) throws(FlowFileError) -> UInt64 {
    if ids.form == .numbers, let value = FlowNumbers.digits(rows.bytes, fields[FlowColumn.id.index]) {
      return UInt64(value)
    }
    return try spelledID(fields)
  }

  @inline(never) private mutating func spelledID(_ fields: Fields) throws(FlowFileError) -> UInt64 {
    let (field, isOrder) = (rows.trimmed(fields[FlowColumn.id.index]), said.kind?.isOrder == true)
    if !hasIDs {
      guard isOrder else { throw FlowFileError(line: rows.line, column: FlowColumn.id.rawValue, .absentColumn) }
      return UInt64(operations.count) + 1
    }
    if isOrder, !said.isLetter, rows.lacksValue(field) { return SpareIDs.first + UInt64(2 * rowCount + rows.line) }
    if said.kind?.usesID == true, !rows.lacksValue(field) {
      if ids.form == .unknown { ids.form = try form(of: field) }
      if ids.form == .text {
        return ids.number(of: try name(field, .id), isSmall: said.kind?.isList == true || isOrder)
      }
    }
    do throws(FlowFileError) {
      return UInt64(try integer(fields, .id, from: 0))
    } catch {
      guard case .invalid = error.problem, !error.value.isEmpty else { throw error }
      throw error.suggesting(header.position(of: .id).map { "text_id=" + header.line.reference(to: $0) })
    }
  }

  /// A name gets a number that no customer has, so that no row spends a stranger's money.
  mutating func account(_ fields: Fields) throws(FlowFileError) -> AccountID? {
    let field = fields[FlowColumn.account.index]
    if isMissing(fields, .account) || rows.lacksValue(field) { return nil }
    if accounts.form == .unknown { accounts.form = try form(of: rows.trimmed(field)) }
    guard accounts.form == .text, FlowNumbers.digits(rows.bytes, field) == nil else {
      return AccountID(UInt64(try integer(fields, .account, from: 0)))
    }
    if said.kind?.hasTerms == true, said.kind != .quoteOrder {
      throw invalid(.account, fields, expected: "an account's number")
    }
    return AccountID(accounts.number(of: try name(rows.trimmed(field), .account), isSmall: false))
  }

  private mutating func form(of field: Field) throws(FlowFileError) -> FlowNames.Form {
    guard (try? FlowNumber(UnsafeBufferPointer(rebasing: rows.bytes[field]), habit: .point)) == nil else {
      return .numbers
    }
    try reserve(bytesEach: FlowNames.bytesEach)
    return .text
  }

  private mutating func name(_ field: Field, _ column: FlowColumn) throws(FlowFileError) -> String {
    guard field.count <= Self.nameBytesMax, let name = String(validating: rows.bytes[field], as: UTF8.self) else {
      throw rows.error(
        column.rawValue, field, .invalid(expected: "a text of at most \(Self.nameBytesMax) bytes in UTF-8"))
    }
    return name
  }

  private static let nameBytesMax = 80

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

  mutating func selfTradePrevention(_ fields: Fields) throws(FlowFileError) -> SelfTradePrevention {
    if isMissing(fields, .selfTradePrevention) { return .none }
    let word = rows.word(fields[FlowColumn.selfTradePrevention.index])
    let names = SelfTradePrevention.allCases
    guard let found = names.first(where: { $0.fileName == word }) else {
      let list = names.map(\.fileName).joined(separator: ", ")
      throw invalid(.selfTradePrevention, fields, expected: "one of \(list)")
    }
    return found
  }

  mutating func postOnly(_ fields: Fields) throws(FlowFileError) -> Bool {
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

  func lacking(_ column: FlowColumn, _ fields: Fields, expected: String) -> FlowFileError {
    header.columns.contains(column)
      ? invalid(column, fields, expected: expected)
      : FlowFileError(line: rows.line, column: column.rawValue, .absentColumn)
  }

  func conflict(_ column: FlowColumn, _ fields: Fields, _ explanation: String) -> FlowFileError {
    rows.error(column.rawValue, fields[column.index], .conflict(explanation))
  }

  /// Gives an error the file's own name of its column, and a remedy where its kind has one.
  func explained(_ error: FlowFileError, _ fields: Fields) -> FlowFileError {
    var error = error
    let column = error.column.flatMap { FlowColumn(rawValue: $0) }
    if let column, [.price, .stop, .quantity, .display].contains(column), error.remedy == nil {
      let bytes = Array(error.value.utf8)
      let habit: FlowNumber.DecimalMark = bytes.contains(FlowRows.comma) ? .comma : .point
      let scale = bytes.withUnsafeBufferPointer { try? FlowNumber($0, habit: habit) }?.increment?.scale ?? 0
      let isPrice = column == .price || column == .stop
      // A cluster's standard tick is 0.01.
      if scale > 0 { error.remedy = .decimals(isPrice: isPrice, count: isPrice ? max(scale, 2) : scale) }
    }
    // Without columns for money, such a letter is another program's.
    if error.remedy == nil, error.line == rows.line, said.isLetter, said.kind?.hasTerms == true,
      header.ledgerPositions.isEmpty
    {
      let letter = operationText(fields)
      error = error.suggesting(Self.likelyMeaning(of: letter.lowercased()).map { "\($0)=\(letter)" })
    }
    let place = error.problem == .missingField ? nil : error.column.flatMap { OrderRole(rawValue: $0) }
    if let place, !place.mayRepeat, place != .time, let position = header.position(of: place) {
      error.column = header.name(at: position)
    }
    return error
  }
}
