import OrderBook
import Primitives

/// One pass over the rows of a flow file. Valid only while its buffer is.
struct FlowParser {
  private typealias Field = FlowRows.Field
  private typealias Fields = UnsafeMutableBufferPointer<Field>

  private var rows: FlowRows
  private var numbers: FlowNumbers
  private let header: FlowHeader
  private(set) var units: FlowUnits
  /// Whether the caller has said what the units are: then the file's own tick and lot are no matter.
  private let hasGivenUnits: Bool
  /// Whether there are more columns than every file has.
  private let hasFurther: Bool

  /// By column that names instruments: the first name in it.
  private var instruments: [Field?]
  private var hasLedgerRows = false
  private var hasControlRows = false
  /// Each `LedgerColumn`'s first value that its row does not use. It is an error only if the column is read.
  private var strays: [(column: LedgerColumn, error: FlowFileError)] = []
  /// About the first transfer of an asset that the file's instrument does not trade: it may be misspelt.
  private var assetNote: String?
  /// About the row `T`.
  private var unitNotes: [String] = []
  /// By operation's letter: a bit for each column in which it has skipped a value, and the first such line.
  private var skipped = [(columns: UInt16, line: Int)](repeating: (0, 0), count: 128)

  /// Memory of what an operation keeps apart: an account, a stop price and so on.
  private static let furtherBytes = 96
  private static let unitNotesMax = 4
  private static let columnCount = FlowColumn.allCases.count
  private static let cancelAfterMax = Int64(Limits.cancelAfterMillisecondsMax)
  static let unitsLetter = UInt8(ascii: "T")

  /// - Parameter units: what the numbers are; nil if the file may say it.
  init(_ rows: FlowRows, units: FlowUnits?) throws(FlowFileError) {
    var rows = rows
    header = try FlowHeader(reading: &rows)
    self.rows = rows
    self.units = units ?? FlowUnits()
    hasGivenUnits = units != nil
    numbers = FlowNumbers(separator: rows.separator)
    hasFurther = header.columns.contains { $0.map { !$0.isRequired } ?? false }
    instruments = header.instrumentPositions.map { _ in nil }
  }

  var notes: [String] {
    header.notes(isRead) + unitNotes + [assetNote, numbers.note].compactMap(\.self)
      + skipped.enumerated().filter { $0.element.columns != 0 }.map { letter, found in
        let names = FlowColumn.allCases.filter { found.columns & 1 << $0.index != 0 }.map(\.rawValue)
        return
          "op \(UnicodeScalar(UInt8(letter))) ignores \(names.joined(separator: ", ")); first in line \(found.line)"
      }
  }

  private mutating func skip(_ column: FlowColumn, of letter: UInt8) {
    if skipped[Int(letter)].columns == 0 { skipped[Int(letter)].line = rows.line }
    skipped[Int(letter)].columns |= 1 << column.index
  }

  mutating func parse(memoryBytesMax: Int) throws(FlowFileError) -> ContiguousArray<FlowOperation> {
    var operations = ContiguousArray<FlowOperation>()
    let rowBytes = MemoryLayout<FlowOperation>.stride + (hasFurther ? Self.furtherBytes : 0)
    operations.reserveCapacity(try rows.countRows(bytesEach: rowBytes, memoryBytesMax: memoryBytesMax))
    // By column rather than by position; then one for all that are passed over, those that name instruments, and those
    // of rows about money.
    let fields = Fields.allocate(capacity: firstLedgerSlot + header.ledgerPositions.count)
    fields.initialize(repeating: 0..<0)
    defer { fields.deallocate() }
    let slots = UnsafeMutableBufferPointer<Int>.allocate(capacity: header.columns.count)
    _ = slots.initialize(from: header.columns.map { $0?.index ?? Self.columnCount })
    defer { slots.deallocate() }
    for (place, position) in header.instrumentPositions.enumerated() { slots[position] = Self.columnCount + 1 + place }
    for (place, column) in header.ledgerPositions.enumerated() { slots[column.position] = firstLedgerSlot + place }
    let hasLedgerColumns = !header.ledgerPositions.isEmpty
    while let row = try rows.next(UnsafeBufferPointer(slots), into: fields) {
      for position in row.count..<slots.count { fields[slots[position]] = 0..<0 }
      guard let kind = try kind(fields[0]) else {
        if !rows.isBlankRow { try readUnits(row, fields, isFirst: operations.isEmpty) }
        continue
      }
      if row.count < slots.count { try checkShortRow(row, kind, fields) }
      if !instruments.isEmpty { try checkInstrument(fields) }
      if hasLedgerColumns { checkLedgerColumns(kind, fields) }
      let isPlain = !hasFurther && !kind.hasTerms && kind != .cancelAfter
      operations.append(isPlain ? try operation(kind, fields) : try furtherOperation(kind, fields))
    }
    if let error = header.repeatedLedgerColumn(isRead) ?? strays.first(where: { isRead($0.column) })?.error {
      throw error
    }
    try numbers.finish()
    return operations
  }

  // MARK: Rows

  /// A row may end after the last field that its operation needs: some spreadsheets leave out what is empty.
  /// - Throws: if a field may be missing in the middle of the row, or the file was cut off in it.
  private func checkShortRow(_ row: FlowRows.Row, _ kind: FlowOperation.Kind, _ fields: Fields) throws(FlowFileError) {
    let absent = header.columns[row.count...]
    let used = FlowColumn.allCases.filter { $0.isRequired && kind.uses($0) }
    let mayHaveShifted = FlowColumn.allCases.contains { !$0.isRequired && !rows.isBlank(fields[$0.index]) }
    let lacksValue = absent.contains { column in column.map { used.contains($0) } ?? false }
    if row.isLast || mayHaveShifted || lacksValue || kind.hasTerms {
      throw FlowFileError(line: rows.line, column: header.names[row.count], .missingField)
    }
  }

  /// - Throws: if the row names another instrument than an earlier one: their orders would trade with each other.
  @inline(never) private mutating func checkInstrument(_ fields: Fields) throws(FlowFileError) {
    for place in instruments.indices {
      let field = rows.trimmed(fields[Self.columnCount + 1 + place])
      if let first = instruments[place], rows.bytes[first].elementsEqual(rows.bytes[field]) { continue }
      if field.isEmpty || rows.isMissing(field) { continue }
      if let first = instruments[place], rows.word(first) != rows.word(field) {
        throw rows.error(
          header.names[header.instrumentPositions[place]], field, .secondInstrument(first: rows.text(first)))
      }
      instruments[place] = field
    }
  }

  /// The row that says what one tick and one lot are worth, and whether the instrument is funded.
  private mutating func readUnits(_ row: FlowRows.Row, _ fields: Fields, isFirst: Bool) throws(FlowFileError) {
    guard isFirst else {
      throw FlowFileError(
        line: rows.line, column: FlowColumn.op.rawValue, value: "T",
        .conflict("defines tick and lot, and must be the first row"))
    }
    let found = FlowUnits(tick: try increment(fields, .price), lot: try increment(fields, .quantity))
    if hasGivenUnits, found.tick ?? units.tick != units.tick || found.lot ?? units.lot != units.lot {
      noteOfUnits("--tick or --lot replaces both tick and lot of the row T")
    }
    if units.funding != nil || !hasGivenUnits && units != FlowUnits() { noteOfUnits("only the last row T counts") }
    for column in FlowColumn.allCases where ![.op, .price, .quantity].contains(column) && !isMissing(fields, column) {
      skip(column, of: Self.unitsLetter)
    }
    if !hasGivenUnits { units = found }
    let ledger = ledgerRow(fields)
    units.funding = try ledger.funding(&numbers)
    strays = ledger.strays(besides: LedgerColumn.ofDefinition, op: "T")
    guard units.funding != nil else { return }
    hasLedgerRows = true
    if row.count < header.columns.count {
      throw FlowFileError(line: rows.line, column: header.names[row.count], .missingField)
    }
    guard units.instrument?.isValid == true else {
      throw conflict(
        .op, fields, "defines a funded instrument, which needs a tick and a lot whose product has at most 18 decimals")
    }
  }

  private mutating func noteOfUnits(_ note: String) {
    if unitNotes.count < Self.unitNotesMax { unitNotes.append(note) }
  }

  private mutating func increment(_ fields: Fields, _ column: FlowColumn) throws(FlowFileError) -> Increment? {
    let field = rows.trimmed(fields[column.index])
    if field.isEmpty { return nil }
    let bytes = UnsafeBufferPointer(rebasing: rows.bytes[field])
    let habit: FlowNumber.DecimalMark = bytes.contains(FlowRows.comma) ? .comma : .point
    guard let number = try? FlowNumber(bytes, habit: habit),
      let increment = number.increment
    else {
      throw invalid(column, fields, expected: "a positive decimal with at most \(Increment.scaleMax) decimals")
    }
    if let mark = number.mark { numbers.hint(mark) }
    if number.isDoubtful { noteOfUnits(FlowNumbers.note(line: rows.line, rows.text(field), readWith: habit)) }
    return increment
  }

  private mutating func operation(
    _ kind: FlowOperation.Kind, _ fields: Fields
  ) throws(FlowFileError) -> FlowOperation {
    let line = rows.line
    if !kind.usesSide || !kind.usesPrice || !kind.usesQuantity || !kind.usesID { try checkUnused(kind, fields) }
    if kind.mayOmitValues {
      return FlowOperation(
        kind, id: try id(fields), priceTicks: try amountOrZero(fields, .price),
        quantityLots: try amountOrZero(fields, .quantity), line: line)
    }
    return FlowOperation(
      kind, id: kind.usesID ? try id(fields) : 0, side: kind.usesSide ? try side(fields) : .buy,
      priceTicks: kind.usesPrice ? try amount(fields, .price) : 0,
      quantityLots: kind.usesQuantity ? try amount(fields, .quantity) : 0, line: line)
  }

  /// A row of a file with more columns. A field of a column that the file lacks is empty.
  @inline(never) private mutating func furtherOperation(
    _ kind: FlowOperation.Kind, _ fields: Fields
  ) throws(FlowFileError) -> FlowOperation {
    let account = try isMissing(fields, .account) ? nil : AccountID(UInt64(integer(fields, .account, from: 0)))
    let plain = try kind.hasTerms ? ledgerOperation(kind, fields, account) : operation(kind, fields)
    let timeInForce = try timeInForce(fields, kind)
    let lifetime = try integerOrZero(fields, .expire)
    let display = try amountOrZero(fields, .display)
    let stop = try amountOrZero(fields, .stop)
    let selfTradePrevention = try selfTradePrevention(fields)
    let postOnly = try postOnly(fields)
    if kind.isOrder, lifetime != 0 && timeInForce != .goodTillDate {
      throw conflict(.expire, fields, "needs tif GTD; write GTD there, or leave this field empty")
    }
    if kind == .quoteOrder, display != 0 || stop != 0 {
      throw conflict(stop != 0 ? .stop : .display, fields, "means nothing for op Q; leave this field empty")
    }
    if kind == .cancelAfter, isMissing(fields, .expire) || !(0...Self.cancelAfterMax).contains(lifetime) {
      throw lacking(.expire, fields, expected: "milliseconds from 0 to \(Self.cancelAfterMax)")
    }
    if !kind.isOrder {
      if timeInForce != nil { skip(.timeInForce, of: kind.rawValue) }
      if lifetime != 0, kind != .cancelAfter { skip(.expire, of: kind.rawValue) }
      if display != 0 { skip(.display, of: kind.rawValue) }
      if stop != 0 { skip(.stop, of: kind.rawValue) }
      if selfTradePrevention != .none { skip(.selfTradePrevention, of: kind.rawValue) }
      if postOnly { skip(.postOnly, of: kind.rawValue) }
    }
    return FlowOperation(
      kind, id: plain.id, side: plain.side, priceTicks: plain.priceTicks, quantityLots: plain.quantityLots,
      account: account, timeInForce: timeInForce, lifetimeMilliseconds: lifetime, displayLots: display,
      stopPriceTicks: stop, selfTradePrevention: selfTradePrevention, postOnly: postOnly, terms: plain.terms,
      line: rows.line)
  }

  /// Fields that the operation ignores are empty, or what their column holds: anything else is a row that has shifted.
  private mutating func checkUnused(_ kind: FlowOperation.Kind, _ fields: Fields) throws(FlowFileError) {
    do throws(FlowFileError) {
      if !kind.uses(.id), !isMissing(fields, .id), try id(fields) != 0 { skip(.id, of: kind.rawValue) }
      if !kind.usesSide, !isMissing(fields, .side) {
        _ = try side(fields)
        skip(.side, of: kind.rawValue)
      }
      if !kind.usesPrice, try amountOrZero(fields, .price) != 0 { skip(.price, of: kind.rawValue) }
      if !kind.usesQuantity, try amountOrZero(fields, .quantity) != 0 { skip(.quantity, of: kind.rawValue) }
    } catch {
      guard case .invalid(let expected) = error.problem else { throw error }
      var error = error
      error.problem = .invalid(expected: expected + "; it stays empty for \(kind.letter)")
      throw error
    }
  }
}

// MARK: - Money

extension FlowParser {
  private var firstLedgerSlot: Int { Self.columnCount + 1 + instruments.count }

  private func isRead(_ column: LedgerColumn) -> Bool { column.isControl ? hasControlRows : hasLedgerRows }

  private func ledgerRow(_ fields: Fields) -> LedgerRow {
    LedgerRow(rows: rows, fields: zip(header.ledgerPositions, fields[firstLedgerSlot...]).map { ($0.column, $1) })
  }

  @inline(never) private mutating func checkLedgerColumns(_ kind: FlowOperation.Kind, _ fields: Fields) {
    guard strays.allSatisfy(\.column.isControl), !fields[firstLedgerSlot...].allSatisfy(\.isEmpty) else { return }
    strays += ledgerRow(fields).strays(besides: kind.ledgerColumns + strays.map(\.column), op: kind.letter)
  }

  private mutating func ledgerOperation(
    _ kind: FlowOperation.Kind, _ fields: Fields, _ account: AccountID?
  ) throws(FlowFileError) -> FlowOperation {
    hasLedgerRows = true
    try checkUnused(kind, fields)
    let row = ledgerRow(fields)
    if kind.hasControlColumns { hasControlRows = true }
    if kind == .change || kind == .gridChange {
      if account != nil { skip(.account, of: kind.rawValue) }
      let change = kind == .change ? try row.change(&numbers) : try row.gridChange(in: units, &numbers)
      return FlowOperation(kind, id: 0, terms: .change(change))
    }
    if kind == .accountChange {
      guard let account else { throw lacking(.account, fields, expected: "the account whose terms change") }
      return FlowOperation(kind, id: 0, terms: .account(try row.change(of: account, &numbers)))
    }
    if kind == .quoteOrder {
      let terms = try row.quote(in: units, &numbers)
      return FlowOperation(kind, id: try id(fields), side: try side(fields), terms: terms)
    }
    // Money never goes to a default account.
    guard let account else { throw lacking(.account, fields, expected: "the account whose money moves") }
    let name = try row.transferID(fields[FlowColumn.id.index])
    let transfer = try row.transfer(kind, id: name, account: account, &numbers)
    if assetNote == nil, let funding = units.funding, transfer.asset != funding.base, transfer.asset != funding.quote {
      assetNote = "line \(rows.line) moves '\(transfer.asset)', which is neither \(funding.base) nor \(funding.quote)"
    }
    return FlowOperation(transfer)
  }

  private func lacking(_ column: FlowColumn, _ fields: Fields, expected: String) -> FlowFileError {
    header.columns.contains(column)
      ? invalid(column, fields, expected: expected)
      : FlowFileError(line: rows.line, column: column.rawValue, .absentColumn)
  }
}

// MARK: - Values

extension FlowParser {
  /// - Returns: nil for an empty field, and for the letter of a definition.
  @inline(__always) private func kind(_ field: Field) throws(FlowFileError) -> FlowOperation.Kind? {
    if field.count == 1, let kind = FlowOperation.Kind(rawValue: rows.bytes[field.lowerBound]) { return kind }
    return try spelledKind(field)
  }

  @inline(never) private func spelledKind(_ field: Field) throws(FlowFileError) -> FlowOperation.Kind? {
    let trimmed = rows.trimmed(field)
    if trimmed.isEmpty, rows.isBlankRow { return nil }
    if trimmed.count == 1 {
      let letter = rows.bytes[trimmed.lowerBound] & 0xdf
      if letter == Self.unitsLetter { return nil }
      if let kind = FlowOperation.Kind(rawValue: letter) { return kind }
    }
    let letters = FlowOperation.Kind.allCases.map { "\($0.letter)" }.joined(separator: ", ")
    throw rows.error(FlowColumn.op.rawValue, trimmed, .invalid(expected: "one of \(letters)"))
  }

  @inline(__always) private func side(_ fields: Fields) throws(FlowFileError) -> Side {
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

  @inline(__always) private mutating func id(_ fields: Fields) throws(FlowFileError) -> UInt64 {
    UInt64(try integer(fields, .id, from: 0))
  }

  @inline(__always) private mutating func integer(
    _ fields: Fields, _ column: FlowColumn, from minimum: Int64
  ) throws(FlowFileError) -> Int64 {
    if let value = FlowNumbers.digits(rows.bytes, fields[column.index]) { return value }
    let value = try numbers.count(fields[column.index], in: rows, column: column.rawValue, expected: Self.integers)
    guard value >= minimum else { throw invalid(column, fields, expected: Self.integers) }
    return value
  }

  private static let integers = "an integer from 0 to \(FlowFile.integerMax)"

  private mutating func integerOrZero(_ fields: Fields, _ column: FlowColumn) throws(FlowFileError) -> Int64 {
    isMissing(fields, column) ? 0 : try integer(fields, column, from: -FlowFile.integerMax)
  }

  /// A price in ticks, or a quantity in lots. The engine rejects those below 1.
  @inline(__always) private mutating func amount(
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

  private mutating func amountOrZero(_ fields: Fields, _ column: FlowColumn) throws(FlowFileError) -> Int64 {
    isMissing(fields, column) ? 0 : try amount(fields, column)
  }

  private static func range(_ increment: Increment?) -> String {
    guard let increment else { return "an integer from 1 to \(FlowFile.integerMax)" }
    return "a number from \(increment.decimal(Int64(1))) to \(increment.decimal(FlowFile.integerMax))"
  }

  /// - Returns: nil for what the operation stands for.
  private func timeInForce(_ fields: Fields, _ kind: FlowOperation.Kind) throws(FlowFileError) -> TimeInForce? {
    if isMissing(fields, .timeInForce) { return nil }
    let word = rows.word(fields[FlowColumn.timeInForce.index])
    guard let found = TimeInForce.allCases.first(where: { $0.word == word }) else {
      throw invalid(.timeInForce, fields, expected: "one of GTC, IOC, FOK, GTD")
    }
    let own = kind.timeInForce(isStop: false)
    guard !kind.isOrder || kind.choosesTimeInForce || found == own else {
      throw conflict(
        .timeInForce, fields,
        "contradicts op \(kind.letter), which is \(own.fileName); use op L, or leave this field empty")
    }
    return found
  }

  private func selfTradePrevention(_ fields: Fields) throws(FlowFileError) -> SelfTradePrevention {
    if isMissing(fields, .selfTradePrevention) { return .none }
    let word = rows.word(fields[FlowColumn.selfTradePrevention.index])
    let names = SelfTradePrevention.allCases
    guard let found = names.first(where: { $0.fileName == word }) else {
      let list = names.map(\.fileName).joined(separator: ", ")
      throw invalid(.selfTradePrevention, fields, expected: "one of \(list)")
    }
    return found
  }

  private func postOnly(_ fields: Fields) throws(FlowFileError) -> Bool {
    if isMissing(fields, .postOnly) { return false }
    if let flag = rows.flag(fields[FlowColumn.postOnly.index]) { return flag }
    throw invalid(.postOnly, fields, expected: "0, 1, false or true")
  }

  /// Whether a field is empty, or holds what some tools write for nothing.
  @inline(__always) private func isMissing(_ fields: Fields, _ column: FlowColumn) -> Bool {
    let field = fields[column.index]
    return field.isEmpty || !(48..<58).contains(rows.bytes[field.lowerBound]) && rows.isMissing(field)
  }

  private func invalid(_ column: FlowColumn, _ fields: Fields, expected: String) -> FlowFileError {
    rows.error(column.rawValue, fields[column.index], .invalid(expected: expected))
  }

  private func conflict(_ column: FlowColumn, _ fields: Fields, _ explanation: String) -> FlowFileError {
    rows.error(column.rawValue, fields[column.index], .conflict(explanation))
  }
}
