import OrderBook
import Primitives

/// Parses the rows of an order flow file in one pass. It must not outlive its buffer.
///
/// A method that runs for each row is `mutating`, so that no call copies this large value.
struct FlowParser {
  typealias Field = FlowRows.Field
  typealias Fields = UnsafeMutableBufferPointer<Field>

  /// Where the fields of a row are kept: first those of `FlowColumn`, then one that stays empty, then one for each
  /// position in the file.
  struct Slots {
    let type, newID, targetID, time: Int
    /// The columns that only amends use, each with the column that it replaces.
    let newValues: [(role: OrderRole, slot: Int, own: FlowColumn)]
    let unsupported: [Int]

    init(_ header: FlowHeader) {
      func slot(_ place: OrderRole) -> Int { Slots.slot(at: header.position(of: place)) }
      (type, newID, targetID, time) = (slot(.type), slot(.newID), slot(.targetID), slot(.time))
      let pairs: [(OrderRole, FlowColumn)] = [
        (.newPrice, .price), (.newQuantity, .quantity), (.newID, .id), (.targetID, .id),
      ]
      newValues = pairs.filter { header.has($0.0) }.map { (role: $0.0, slot: slot($0.0), own: $0.1) }
      unsupported = header.positions(of: .unsupported)
    }

    static func slot(at position: Int?) -> Int { FlowColumn.postOnly.index + 2 + (position ?? -1) }
  }

  var rows: FlowRows
  var numbers: FlowNumbers
  let header: FlowHeader
  let slots: Slots
  private(set) var units: FlowUnits
  /// Whether the caller has said what the units are: then the file's own tick and lot are no matter.
  private let hasGivenUnits: Bool
  /// Whether there are more columns than every file has.
  let hasFurther: Bool
  let hasLetters, hasOperations, hasIDs, hasAccounts, hasTraders, hasNewValues: Bool
  /// Whether a capital letter needs no look at other columns or at `--columns`.
  let hasOnlyLetters: Bool
  /// The instrument that the user has chosen, as `FlowRows.word` spells it.
  let only: String?
  var opWords, typeWords, sideWords, timeInForceWords: WordColumn

  /// The most rows that the file can have, and the memory for them.
  private(set) var rowCount = 0
  private var memory: (used: Int, max: Int)
  private(set) var operations = ContiguousArray<FlowOperation>()
  var placedOrders = PlacedOrders()
  var ids = FlowNames()
  var accounts = FlowNames()
  /// The id under which an order was placed, by the id that an amend has given it.
  var formerIDs: [UInt64: UInt64] = [:]
  /// What `FlowHeader.isUniform` has found, by position.
  var uniformColumns: [Int: Bool] = [:]
  private var times, clocks: RowTimes?
  /// Whether an order above the row could rest in the book.
  private(set) var hasRestingKinds = false
  var skippedRowCount = 0

  /// The current row's operation words, the id that it gives its order, and whether it has an unused value.
  var said = OrderWord()
  var newID: Field = 0..<0
  private(set) var hasSurplus = false

  /// The columns that name instruments, each with the first name in it. A transfer's asset is no instrument.
  var instruments: [(position: Int, isOfOrders: Bool, first: Field?)]
  private var hasLedgerRows = false
  private var hasControlRows = false
  /// A row may trail, or is another order with a distance. That order would enter at once, so it is refused.
  private var hasTrailRows = false
  private let hasTrailColumn: Bool
  /// Each `LedgerColumn`'s first value that its row does not use. It is an error only if the column is read.
  private var strays: [(column: LedgerColumn, error: FlowFileError)] = []
  /// About the first transfer of an asset that the file's instrument does not trade: it may be misspelt.
  private var assetNote: String?
  /// About the row `T`, and about what was assumed.
  private var otherNotes: [String] = []
  /// By the raw value of an operation: the columns in which it has skipped a value, and the first such line.
  private var skipped = [(columns: UInt16, ledgerColumns: [LedgerColumn], line: Int)](repeating: (0, [], 0), count: 128)
  /// About the first `expire` that looks like a point in time.
  private var lifetimeNote: String?

  /// Memory of what an operation keeps apart: an account, a stop price and so on.
  private static let furtherBytes = 96
  /// Over 31 years.
  private static let doubtfulLifetimeMilliseconds: Int64 = 1_000_000_000_000
  private static let cancelAfterMax = Int64(Limits.cancelAfterMillisecondsMax)
  private static let unitsLetter = UInt8(ascii: "T")

  /// - Parameter units: what the numbers are; nil if the file may say it.
  init(_ rows: FlowRows, units: FlowUnits?, reading: FileReading, memoryBytesMax: Int) throws(FlowFileError) {
    var rows = rows
    let header = try FlowHeader(reading: &rows, reading)
    (self.rows, self.header, slots) = (rows, header, Slots(header))
    (self.units, hasGivenUnits) = (units ?? FlowUnits(), units != nil)
    memory = (0, memoryBytesMax)
    numbers = FlowNumbers(separator: rows.separator)
    hasFurther = header.columns.contains { $0.map { !$0.isRequired } ?? false }
    hasTrailColumn = header.ledgerPositions.contains { $0.column == .trail }
    (hasLetters, hasOperations) = (header.hasLetters, header.has(.op) || header.has(.type))
    (hasIDs, hasAccounts, hasTraders) = (header.has(.id), header.has(.account), header.has(.trader))
    hasNewValues = !Slots(header).newValues.isEmpty
    hasOnlyLetters =
      header.hasLetters && !header.has(.type) && header.stated.words.isEmpty && header.roles.contains(.side)
    only = header.stated.only.map { FlowRows.word($0.utf8) }
    (opWords, typeWords) = (header.words(of: .op), header.words(of: .type))
    (sideWords, timeInForceWords) = (header.words(of: .side), header.words(of: .timeInForce))
    let assets = header.ledgerPositions.filter { $0.column == .asset }.map(\.position)
    instruments = (header.positions(of: .symbol) + assets).map {
      (position: $0, isOfOrders: assets.contains($0), first: nil)
    }
    times = header.position(of: .time).map {
      RowTimes(position: $0, name: header.name(at: $0), format: reading.timeFormat)
    }
    clocks = header.clockPosition.map { RowTimes(position: $0, name: header.name(at: $0), format: nil) }
    times?.action = header.position(of: .op) ?? header.position(of: .type)
    if header.roles.contains(.textID) { ids.form = .text }
    guard times != nil || reading.timeFormat == nil else {
      let reason = "--time-format is given, and no column has times; name one with --columns time=COLUMN"
      throw FlowFileError(line: header.line.number, column: nil, .other(reason))
    }
  }

  var notes: [String] {
    let named = skipped.flatMap(\.ledgerColumns)
    let unknown = header.notes { isRead($0) || named.contains($0) }
    let assumed = [
      assetNote, lifetimeNote, numbers.note,
      skippedRowCount == 0 ? nil : "skipped \(skippedRowCount.counted("row")), as --columns says",
      hasIDs && ids.form != .text ? nil : "the orders have no numbers as ids, so they are numbered from 1",
      accounts.form != .text ? nil : "the accounts are names, so they are numbered from \(SpareIDs.first + 1)",
    ]
    return unknown + otherNotes + assumed.compactMap(\.self) + skipped.indices.compactMap { note(ofSkipsBy: UInt8($0)) }
  }

  @inline(__always) mutating func noteOnce(_ note: String) {
    if !otherNotes.contains(note), otherNotes.count < 8 { otherNotes.append(note) }
  }

  /// - Throws: if this much more memory for each row is too much.
  mutating func reserve(bytesEach: Int) throws(FlowFileError) {
    memory.used += rowCount * bytesEach
    guard memory.used <= memory.max else {
      throw FlowFileError(line: rows.line, column: nil, .tooLarge(bytes: memory.used))
    }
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
    hasSurplus = true
  }

  private mutating func skip(ledgerColumn column: LedgerColumn, of letter: UInt8) {
    if skipped[Int(letter)].line == 0 { skipped[Int(letter)].line = rows.line }
    if !skipped[Int(letter)].ledgerColumns.contains(column) { skipped[Int(letter)].ledgerColumns.append(column) }
  }

  mutating func parse() throws(FlowFileError) -> ContiguousArray<FlowOperation> {
    rowCount = try rows.countRows(bytesEach: 0, memoryBytesMax: 0)
    try reserve(bytesEach: MemoryLayout<FlowOperation>.stride + (hasFurther || hasTrailColumn ? Self.furtherBytes : 0))
    if ids.form == .text { try reserve(bytesEach: FlowNames.bytesEach) }
    operations.reserveCapacity(rowCount)
    let fields = Fields.allocate(capacity: Slots.slot(at: header.roles.count))
    fields.initialize(repeating: 0..<0)
    defer { fields.deallocate() }
    let places = UnsafeMutableBufferPointer<Int>.allocate(capacity: header.roles.count)
    _ = places.initialize(from: header.columns.enumerated().map { $1?.index ?? Slots.slot(at: $0) })
    defer { places.deallocate() }
    do throws(FlowFileError) {
      try readRows(UnsafeBufferPointer(places), fields)
      try finish()
    } catch {
      throw explained(error, fields)
    }
    return operations
  }

  private mutating func readRows(_ places: UnsafeBufferPointer<Int>, _ fields: Fields) throws(FlowFileError) {
    // A user who names the times wants the rows in their order.
    let isSorted = header.isStated(.time) || times?.format != nil
    if isSorted { try reserve(bytesEach: RowTimes.bytesEach) }
    var sorted = try isSorted ? times?.placesFromLast(in: rows, clocks: clocks) ?? [] : []
    let checksTimes = times != nil && !isSorted
    let hasLedgerColumns = !header.ledgerPositions.isEmpty
    let isAlwaysLinked = !hasOnlyLetters || hasTraders || hasNewValues || header.isStated(.account)
    var list: ListRows?
    while !isSorted || !sorted.isEmpty {
      if isSorted { rows.place = sorted.removeLast() }
      fields[FlowColumn.stop.index] = 0..<0
      guard let row = try rows.next(places, into: fields) else { break }
      for position in row.count..<places.count { fields[places[position]] = 0..<0 }
      (newID, hasSurplus) = (0..<0, false)
      guard let kind = try kind(fields) else {
        if said.marks.contains(.units) { try readUnits(row, fields, isFirst: operations.isEmpty && list == nil) }
        continue
      }
      if row.count < places.count { try checkShortRow(row, kind, fields) }
      if !instruments.isEmpty, try !checkInstrument(kind, fields) { continue }
      if checksTimes { try checkTime(kind, fields) }
      if !slots.unsupported.isEmpty { try checkUnsupported(kind, fields) }
      if hasLedgerColumns { checkLedgerColumns(kind, fields) }
      if kind == .cancelAll || kind == .cancelAfter { try checkCancelAll(kind, fields) }
      if kind == .market, said.isLetter,
        !hasLetters || !isMissing(fields, .price) || fields[FlowColumn.side.index].isEmpty
      {
        try checkLetterM(fields)
      }
      let isOwn = hasLetters && said.marks == .letter && said.timeInForce == nil
      if !isOwn || hasNewValues { try translate(kind, fields) }
      let hasDetails = !isOwn && (said.timeInForce != nil || !said.marks.isDisjoint(with: [.stop, .postOnly]))
      let isPlain = !hasFurther && !hasDetails && !kind.hasTerms && kind != .cancelAfter && !kind.mayTrail
      var operation = isPlain ? try self.operation(kind, fields) : try furtherOperation(kind, fields)
      // A cancel that describes its order is the most frequent row of recorded flows.
      let isDescribed = kind == .cancel && !isMissing(fields, .price)
      if isAlwaysLinked || !isOwn || hasSurplus && !isDescribed { operation = try linked(operation, fields) }
      if kind == .limit { hasRestingKinds = true }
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
  }

  private func finish() throws(FlowFileError) {
    if let error = header.repeatedLedgerColumn(isRead) ?? strays.first(where: { isRead($0.column) })?.error {
      throw error
    }
    if let name = header.stated.only, instruments.allSatisfy({ $0.first == nil }) {
      throw FlowFileError(
        line: header.line.number, column: nil, .other("no row has the instrument '\(name)' of --columns"))
    }
    try numbers.finish()
  }

  @inline(__always) private mutating func checkTime(
    _ kind: FlowOperation.Kind, _ fields: Fields
  ) throws(FlowFileError) {
    let (time, above) = (fields[slots.time], times?.last ?? 0..<0)
    if times?.runsBackwards(time, isOrder: kind.isOrder, in: rows) == true { throw backwardsError(times, fields) }
    guard let position = clocks?.position else { return }
    if !time.isEmpty, !rows.bytes[above].elementsEqual(rows.bytes[time]) { clocks?.last = 0..<0 }
    if clocks?.runsBackwards(fields[Slots.slot(at: position)], isOrder: kind.isOrder, in: rows) == true {
      throw backwardsError(clocks, fields)
    }
  }

  private func backwardsError(_ column: RowTimes?, _ fields: Fields) -> FlowFileError {
    let position = column?.position ?? 0
    let (own, main) = (header.line.reference(to: position), header.line.reference(to: times?.position ?? 0))
    let text = "lies before the time above it, and rows are applied from the top"
    return rows.error(header.name(at: position), fields[Slots.slot(at: position)], .conflict(text)).suggesting(
      "skip=" + own, or: "skip=\(own) keeps the file's order; to sort the rows by time, give --columns time=\(main)")
  }

  // MARK: Rows

  /// A row may end after the last field that its operation needs: some spreadsheets leave out what is empty.
  /// - Throws: if a field may be missing in the middle of the row, or the file was cut off in it.
  private mutating func checkShortRow(
    _ row: FlowRows.Row, _ kind: FlowOperation.Kind, _ fields: Fields
  ) throws(FlowFileError) {
    let absent = header.columns[row.count...]
    let used = FlowColumn.allCases.filter { $0.isRequired && kind.uses($0) }
    let mayHaveShifted = FlowColumn.allCases.contains { !$0.isRequired && !rows.isBlank(fields[$0.index]) }
    let lacksValue = absent.contains { column in column.map { used.contains($0) } ?? false }
    if row.isLast || mayHaveShifted || lacksValue || kind.hasTerms || kind.mayTrail {
      throw FlowFileError(line: rows.line, column: header.name(at: row.count), .missingField)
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
      noteOnce("--tick or --lot replaces both tick and lot of the row T")
    }
    if units.funding != nil || !hasGivenUnits && units != FlowUnits() { noteOnce("only the last row T counts") }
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
    if row.count < header.roles.count {
      throw FlowFileError(line: rows.line, column: header.name(at: row.count), .missingField)
    }
    guard units.instrument?.isValid == true else {
      throw conflict(
        .op, fields, "defines a funded instrument, which needs a tick and a lot whose product has at most 18 decimals")
    }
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
    if number.isDoubtful { noteOnce(FlowNumbers.note(line: rows.line, rows.text(field), readWith: habit)) }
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
    let account = try account(fields)
    let plain = try kind.hasTerms ? ledgerOperation(kind, fields, account) : operation(kind, fields)
    let timeInForce = try timeInForce(fields, kind)
    let lifetime = try integerOrZero(fields, .expire)
    let display = try amountOrZero(fields, .display)
    let stop = try amountOrZero(fields, .stop)
    let selfTradePrevention = try selfTradePrevention(fields)
    let postOnly = try postOnly(fields) || kind.isOrder && said.marks.contains(.postOnly)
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
  private func isRead(_ column: LedgerColumn) -> Bool {
    column == .trail ? hasTrailRows : column.isControl ? hasControlRows : hasLedgerRows
  }

  private mutating func ledgerRow(_ fields: Fields) -> LedgerRow {
    LedgerRow(rows: rows, fields: header.ledgerPositions.map { ($0.column, fields[Slots.slot(at: $0.position)]) })
  }

  @inline(never) private mutating func checkLedgerColumns(_ kind: FlowOperation.Kind, _ fields: Fields) {
    for (column, position) in header.ledgerPositions {
      let field = fields[Slots.slot(at: position)]
      guard !field.isEmpty, !skipped[Int(kind.rawValue)].ledgerColumns.contains(column), !rows.isMissing(field),
        !kind.ledgerColumns.contains(column)
      else { continue }
      if column == .trail, kind.isOrder { hasTrailRows = true }
      skip(ledgerColumn: column, of: kind.rawValue)
      let row = ledgerRow(fields)
      strays += row.strays(besides: kind.ledgerColumns + strays.map(\.column), op: kind.word)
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
}
