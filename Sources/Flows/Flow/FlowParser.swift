import OrderBook
import Primitives

/// Parses the rows of an order flow file in one pass. It must not outlive its buffer.
struct FlowParser {
  typealias Field = FlowRows.Field
  typealias Fields = UnsafeMutableBufferPointer<Field>

  var rows: FlowRows
  var numbers: FlowNumbers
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
  /// A row may trail, or is another order with a distance. That order would enter at once, so it is refused.
  private var hasTrailRows = false
  private let hasTrailColumn: Bool
  /// Each `LedgerColumn`'s first value that its row does not use. It is an error only if the column is read.
  private var strays: [(column: LedgerColumn, error: FlowFileError)] = []
  /// About the first transfer of an asset that the file's instrument does not trade: it may be misspelt.
  private var assetNote: String?
  /// About the row `T`.
  private var unitNotes: [String] = []
  /// By the raw value of an operation: the columns in which it has skipped a value, and the first such line.
  private var skipped = [(columns: UInt16, ledgerColumns: [LedgerColumn], line: Int)](repeating: (0, [], 0), count: 128)
  /// About the first `expire` that looks like a point in time.
  private var lifetimeNote: String?

  /// Memory of what an operation keeps apart: an account, a stop price and so on.
  private static let furtherBytes = 96
  private static let unitNotesMax = 4
  /// Over 31 years.
  private static let doubtfulLifetimeMilliseconds: Int64 = 1_000_000_000_000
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
    hasTrailColumn = header.ledgerPositions.contains { $0.column == .trail }
    instruments = header.instrumentPositions.map { _ in nil }
  }

  var notes: [String] {
    let named = skipped.flatMap(\.ledgerColumns)
    let unknown = header.notes { isRead($0) || named.contains($0) }
    return unknown + unitNotes + [assetNote, lifetimeNote, numbers.note].compactMap(\.self)
      + skipped.indices.compactMap { note(ofSkipsBy: UInt8($0)) }
  }

  private func note(ofSkipsBy letter: UInt8) -> String? {
    let (found, kind) = (skipped[Int(letter)], FlowOperation.Kind(rawValue: letter))
    guard found.line != 0 else { return nil }
    let further = LedgerColumn.allCases.filter { found.ledgerColumns.contains($0) }
    let names = FlowColumn.allCases.filter { found.columns & 1 << $0.index != 0 }.map(\.rawValue)
    let list = (names + further.map(\.rawValue)).joined(separator: ", ")
    return "op \(kind?.word ?? "T") ignores \(list); first in line \(found.line)"
  }

  private mutating func skip(_ column: FlowColumn, of letter: UInt8) {
    if skipped[Int(letter)].line == 0 { skipped[Int(letter)].line = rows.line }
    skipped[Int(letter)].columns |= 1 << column.index
  }

  private mutating func skip(ledgerColumn column: LedgerColumn, of letter: UInt8) {
    if skipped[Int(letter)].line == 0 { skipped[Int(letter)].line = rows.line }
    if !skipped[Int(letter)].ledgerColumns.contains(column) { skipped[Int(letter)].ledgerColumns.append(column) }
  }

  mutating func parse(memoryBytesMax: Int) throws(FlowFileError) -> ContiguousArray<FlowOperation> {
    var operations = ContiguousArray<FlowOperation>()
    let rowBytes = MemoryLayout<FlowOperation>.stride + (hasFurther || hasTrailColumn ? Self.furtherBytes : 0)
    operations.reserveCapacity(try rows.countRows(bytesEach: rowBytes, memoryBytesMax: memoryBytesMax))
    // By column rather than by position; then one for all that are passed over, those that name instruments, and those
    // of rows about money.
    let fields = Fields.allocate(capacity: firstLedgerSlot + header.ledgerPositions.count)
    fields.initialize(repeating: 0..<0)
    defer { fields.deallocate() }
    let slots = UnsafeMutableBufferPointer<Int>.allocate(capacity: header.columns.count)
    _ = slots.initialize(from: header.columns.map { $0?.index ?? Self.columnCount })
    defer { slots.deallocate() }
    for (index, position) in header.instrumentPositions.enumerated() { slots[position] = Self.columnCount + 1 + index }
    for (index, column) in header.ledgerPositions.enumerated() { slots[column.position] = firstLedgerSlot + index }
    let hasLedgerColumns = !header.ledgerPositions.isEmpty
    var list: ListRows?
    while let row = try rows.next(UnsafeBufferPointer(slots), into: fields) {
      for position in row.count..<slots.count { fields[slots[position]] = 0..<0 }
      guard let kind = try kind(fields[0]) else {
        if !rows.isBlankRow { try readUnits(row, fields, isFirst: operations.isEmpty && list == nil) }
        continue
      }
      if row.count < slots.count { try checkShortRow(row, kind, fields) }
      if !instruments.isEmpty { try checkInstrument(fields) }
      if hasLedgerColumns { checkLedgerColumns(kind, fields) }
      let isPlain = !hasFurther && !kind.hasTerms && kind != .cancelAfter && !kind.mayTrail
      let operation = isPlain ? try operation(kind, fields) : try furtherOperation(kind, fields)
      if list == nil, !kind.isList {
        operations.append(operation)
      } else if list == nil {
        list = ListRows(operation)
      } else if let whole = try list?.add(operation) {
        operations.append(whole)
        list = nil
      }
    }
    if let list { throw list.unfinished }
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
    if row.isLast || mayHaveShifted || lacksValue || kind.hasTerms || kind.mayTrail {
      throw FlowFileError(line: rows.line, column: header.names[row.count], .missingField)
    }
  }

  /// - Throws: if the row names another instrument than an earlier one: their orders would trade with each other.
  @inline(never) private mutating func checkInstrument(_ fields: Fields) throws(FlowFileError) {
    for index in instruments.indices {
      let field = rows.trimmed(fields[Self.columnCount + 1 + index])
      if let first = instruments[index], rows.bytes[first].elementsEqual(rows.bytes[field]) { continue }
      if field.isEmpty || rows.isMissing(field) { continue }
      // Different invalid bytes are read as the same character.
      if let first = instruments[index], rows.word(first) != rows.word(field) || rows.text(field).contains("\u{fffd}") {
        throw rows.error(
          header.names[header.instrumentPositions[index]], field, .secondInstrument(first: rows.text(first)))
      }
      instruments[index] = field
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
    for stray in strays { skip(ledgerColumn: stray.column, of: Self.unitsLetter) }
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
    if kind.mayOmitPrice {
      return FlowOperation(
        kind, id: try id(fields), side: kind.usesSide ? try side(fields) : .buy,
        priceTicks: try amountOrZero(fields, .price),
        quantityLots: try kind.mayOmitQuantity ? amountOrZero(fields, .quantity) : amount(fields, .quantity), line: line
      )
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
    let trail = try kind.mayTrail ? trailingBasisPoints(kind, fields, stop: stop) : 0
    if kind.isOrder, lifetime != 0 && timeInForce != .goodTillDate {
      throw conflict(.expire, fields, "needs tif GTD; write GTD there, or leave this field empty")
    }
    if kind == .quoteOrder, display != 0 || stop != 0 {
      throw conflict(stop != 0 ? .stop : .display, fields, "means nothing for op Q; leave this field empty")
    }
    if kind == .amend || kind == .replace, stop != 0 {
      throw conflict(.stop, fields, "cannot change; leave this field empty, or cancel the order and place a new one")
    }
    if kind == .cancelAfter, isMissing(fields, .expire) || !(0...Self.cancelAfterMax).contains(lifetime) {
      throw lacking(.expire, fields, expected: "milliseconds from 0 to \(Self.cancelAfterMax)")
    }
    if kind.isOrder, lifetime >= Self.doubtfulLifetimeMilliseconds, lifetimeNote == nil {
      lifetimeNote = "line \(rows.line): expire \(lifetime) counts milliseconds from the order on, not from 1970"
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
      stopPriceTicks: stop, selfTradePrevention: selfTradePrevention, postOnly: postOnly,
      trailingBasisPoints: trail, terms: plain.terms, line: rows.line)
  }

  private mutating func trailingBasisPoints(
    _ kind: FlowOperation.Kind, _ fields: Fields, stop: Int64
  ) throws(FlowFileError) -> Int64 {
    hasTrailRows = true
    let trail = try ledgerRow(fields).trailingBasisPoints(of: kind, &numbers)
    guard trail != 0 || stop != 0 else {
      throw lacking(.stop, fields, expected: "the price that triggers the take-profit, unless it has a trail_bps")
    }
    return trail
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
      error.problem = .invalid(expected: expected + "; it stays empty for \(kind.word)")
      throw error
    }
  }
}

// MARK: - Money

extension FlowParser {
  private var firstLedgerSlot: Int { Self.columnCount + 1 + instruments.count }

  private func isRead(_ column: LedgerColumn) -> Bool {
    column == .trail ? hasTrailRows : column.isControl ? hasControlRows : hasLedgerRows
  }

  private func ledgerRow(_ fields: Fields) -> LedgerRow {
    LedgerRow(rows: rows, fields: zip(header.ledgerPositions, fields[firstLedgerSlot...]).map { ($0.column, $1) })
  }

  @inline(never) private mutating func checkLedgerColumns(_ kind: FlowOperation.Kind, _ fields: Fields) {
    for (index, (column, _)) in header.ledgerPositions.enumerated() {
      let field = fields[firstLedgerSlot + index]
      guard !field.isEmpty, !skipped[Int(kind.rawValue)].ledgerColumns.contains(column), !rows.isMissing(field),
        !kind.ledgerColumns.contains(column)
      else { continue }
      if column == .trail, kind.isOrder { hasTrailRows = true }
      skip(ledgerColumn: column, of: kind.rawValue)
      strays += ledgerRow(fields).strays(besides: kind.ledgerColumns + strays.map(\.column), op: kind.word)
    }
  }

  private mutating func ledgerOperation(
    _ kind: FlowOperation.Kind, _ fields: Fields, _ account: AccountID?
  ) throws(FlowFileError) -> FlowOperation {
    hasLedgerRows = true
    try checkUnused(kind, fields)
    let row = ledgerRow(fields)
    if kind.hasControlColumns { hasControlRows = true }
    if kind == .change || kind == .gridChange {
      let change = kind == .change ? try row.change(&numbers) : try row.gridChange(in: units, &numbers)
      if account != nil, change.makerFee != nil || change.takerFee != nil {
        throw conflict(.account, fields, "must be empty: op U sets the fees of all accounts; for one account use op N")
      }
      if account != nil { skip(.account, of: kind.rawValue) }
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
