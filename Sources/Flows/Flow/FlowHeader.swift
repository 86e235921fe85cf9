import Primitives

/// The meaning of each column in an order flow file.
struct FlowHeader {
  private static let listedMax = 8
  static let skipChoices =
    "skip= plays all orders without it; if it matters, give --columns its meaning, such as symbol=, is_market=, "
    + "target_id=, stop= or display="

  let line: TableLine
  let stated: StatedOrders
  /// By position; nil for a column that is unknown, or one of `ledgerPositions`.
  private(set) var roles: [OrderRole?]
  private(set) var columns: [FlowColumn?] = []
  /// Positions of the columns of rows about money.
  private(set) var ledgerPositions: [(column: LedgerColumn, position: Int)] = []
  /// The first column whose name means the same as an earlier one's.
  private var repeated: FlowFileError?
  private var linesAbove = 0

  /// Finds the header and the separator; then `rows` is at the first row below it.
  init(reading rows: inout FlowRows, _ reading: FileReading) throws(FlowFileError) {
    let stated = StatedOrders(reading)
    var lines = TableLines(rows, separators: TableLines.separators + [UInt8(ascii: " ")])
    var best: FlowHeader?
    var firstRow: TableLine?
    while let line = lines.next() {
      guard line.keys.count > 1 else { continue }
      let isRow = line.isNumber.contains(true) && !line.isOfNumbers && line.keys.count > 2
      let unnamed = isRow ? line.unnamed(count: RowSample(line.start).width) : nil
      firstRow = firstRow ?? unnamed
      // Only numbers in `--columns` fit a line without names.
      let named = (stated.columns.isEmpty ? nil : unnamed?.stating(stated.columns)) ?? line.stating(stated.columns)
      guard let named else { continue }
      var header = FlowHeader(named, stated)
      if header.hasRowNames, let shifted = line.shifted.stating(stated.columns) { header = FlowHeader(shifted, stated) }
      if header.missing.isEmpty {
        try header.check()
        self = header
        (linesAbove, rows) = (line.number - (lines.firstNumber ?? line.number), header.line.below)
        return
      }
      if !isRow || named.width == 0, header.knownCount > best?.knownCount ?? 1 { best = header }
    }
    if let best {
      try best.checkStatedNames()
      throw FlowFileError(line: best.line.number, column: nil, .missingColumns(best.missing)).suggesting(
        best.completion)
    }
    guard let number = lines.firstNumber else { throw FlowFileError(line: 1, column: nil, .empty) }
    guard stated.columns.isEmpty else { throw FileReading.absence(of: stated.columns, line: number) }
    let roles = firstRow.flatMap {
      ColumnAdvice(sample: RowSample($0.below)).orderRoles(besides: $0.keys.map { _ in nil })
    }
    throw lines.openQuote
      ?? FlowFileError(line: number, column: nil, .noHeader).suggesting(roles?.map(\.rawValue).joined(separator: ","))
  }

  private init(_ line: TableLine, _ stated: StatedOrders) {
    (self.line, self.stated) = (line, stated)
    // A separator at the end of each line makes no column.
    roles = Array(repeating: nil, count: line.width == 0 ? line.keys.count : line.width)
    for (role, names) in UsualNames.orderColumns where role.mayRepeat || !has(role.place) {
      if role == .trader, has(.account) { continue }
      let best = candidates(for: role, names)
      guard !best.isEmpty else { continue }
      for position in role.mayRepeat ? best : [best[0]] { roles[position] = role }
      guard role.column != nil, best.count > 1, repeated == nil else { continue }
      let likelier = line.keys[best[1]].count > line.keys[best[0]].count ? best[1] : best[0]
      repeated = error(at: best[1], value: line.names[best[1]], .repeatedColumn)
        .suggesting("\(role.rawValue)=\(line.reference(to: likelier))")
    }
    columns = roles.map { $0?.column }
    for position in roles.indices where roles[position] == nil && (has(.op) || has(.type)) {
      let column = LedgerColumn.allCases.first { UsualNames.key($0.rawValue.utf8) == line.keys[position] }
      if let column { ledgerPositions.append((column, position)) }
    }
  }

  /// The free columns with the best names for a role. A column that the user has named excludes all others.
  private func candidates(for role: OrderRole, _ names: [String]) -> [Int] {
    func free(_ names: [String]) -> [[Int]] {
      UsualNames.columns(named: names, among: line.keys).map { $0.filter { $0 < roles.count && roles[$0] == nil } }
    }
    let groups = free(names)
    if !role.mayRepeat, !stated.columns.isEmpty {
      let rivals = UsualNames.orderColumns.filter { $0.role.place == role.place }.flatMap(\.names)
      if let position = free(rivals).joined().first(where: { line.isStated[$0] }) {
        return groups.joined().contains(position) ? [position] : []
      }
    }
    return groups.first { !$0.isEmpty } ?? []
  }

  // MARK: Columns

  func position(of place: OrderRole) -> Int? { roles.firstIndex { $0?.place == place } }

  func positions(of role: OrderRole) -> [Int] { roles.indices.filter { roles[$0] == role } }

  func has(_ place: OrderRole) -> Bool { position(of: place) != nil }

  func isStated(_ place: OrderRole) -> Bool { position(of: place).map { line.isStated[$0] } ?? false }

  /// Whether the column of operations may have all of Rialto's letters.
  var hasLetters: Bool { position(of: .op).map { line.keys[$0] == "op" } ?? false }

  /// As messages show it.
  func name(at position: Int) -> String { line.names[position].isEmpty ? "\(position + 1)" : line.names[position] }

  func error(at position: Int, value: String = "", _ problem: FlowFileError.Problem) -> FlowFileError {
    FlowFileError(line: line.number, column: name(at: position), value: value, problem)
  }

  func words(of place: OrderRole) -> WordColumn {
    let words = stated.words.filter { entry in
      let home = entry.meaning.home
      return has(home) && !entry.meaning.marks.contains(.skipped) ? home == place : place == .op || place == .type
    }
    let isOperation = place == .op || place == .type
    return WordColumn(
      role: position(of: place).flatMap { roles[$0] } ?? place, stated: words,
      letters: place == .op && hasLetters ? nil : isOperation ? ["l", "m", "c"] : [],
      hasSides: place == .side || isOperation && !has(.side))
  }

  /// The column with the time of day, if the column of times has only the date.
  var clockPosition: Int? {
    guard let date = position(of: .time), UsualNames.key(line.names[date].utf8).hasSuffix("date") else { return nil }
    return UsualNames.columns(named: [UsualNames.orderClocks], among: line.keys)[0]
      .first { $0 < roles.count && roles[$0] == nil }
  }

  /// Whether a column has one value in the whole file, which is no order's attribute such as `IOC` or `AON`. Only a
  /// row without a quantity may lack it.
  func isUniform(_ position: Int) -> Bool {
    var rows = line.below
    var first: FlowRows.Field?
    let quantity = self.position(of: .quantity) ?? 0
    while let fields = try? rows.next() {
      let field = position < fields.count && !rows.lacksValue(fields[position]) ? rows.trimmed(fields[position]) : 0..<0
      if field.isEmpty, quantity >= fields.count || rows.lacksValue(fields[quantity]) { continue }
      guard rows.bytes[first ?? field].elementsEqual(rows.bytes[field]) else { return false }
      first = field
    }
    let key = UsualNames.key(rows.bytes[first ?? 0..<0])
    let attributes = UsualNames.orderColumns.filter { $0.role == .unsupported }.flatMap(\.names)
    return (key.count == 1 || OrderWord(key: key) == nil) && UsualNames.columns(named: attributes, among: [key]) == [[]]
  }

  private var knownCount: Int { roles.count { $0 != nil && $0 != .skip } }

  private var unknownPositions: [Int] {
    roles.indices.filter { position in roles[position] == nil && !ledgerPositions.contains { $0.position == position } }
  }

  // MARK: Checks

  /// The columns that every file needs and this one lacks. The operation may say the side.
  private var missing: [FlowColumn] {
    let words = [position(of: .op), position(of: .type)].compactMap(\.self)
    let hasSide = has(.side) || words.contains { RowSample(line.below).holdsSides($0) }
    return (hasSide ? [] : [.side]) + (has(.price) ? [] : [.price]) + (has(.quantity) ? [] : [.quantity])
  }

  /// Pairs for `--columns` that name the missing columns.
  private var completion: String? {
    let known = roles.indices.map { position in roles[position] ?? (isRemark(position) ? .skip : nil) }
    guard let all = ColumnAdvice(sample: RowSample(line.below)).orderRoles(besides: known) else { return nil }
    let pairs = all.indices.filter { known[$0] == nil }.map { "\(all[$0].rawValue)=\(line.reference(to: $0))" }
    return pairs.isEmpty ? nil : pairs.joined(separator: ",")
  }

  private func isRemark(_ position: Int) -> Bool {
    position == 0 && line.names[0].isEmpty && line.width > 0
      || !UsualNames.columns(named: [UsualNames.remarkColumns], among: [line.keys[position]])[0].isEmpty
  }

  /// R names the rows of a table in a first column, and leaves that column out of the header.
  private var hasRowNames: Bool {
    guard line.width > 0, let index = position(of: .op) ?? position(of: .side), let row = try? TableLine(line.below),
      row.keys.count == roles.count + 1
    else { return false }
    func isWord(_ key: String) -> Bool { FlowOperation.Kind(word: key) != nil || OrderWord(key: key) != nil }
    return !isWord(row.keys[index]) && isWord(row.keys[index + 1])
  }

  private func checkStatedNames() throws(FlowFileError) {
    let names = UsualNames.orderColumns.filter { $0.role != .unsupported }.flatMap(\.names)
    for entry in stated.columns where UsualNames.columns(named: names, among: [entry.key]).allSatisfy(\.isEmpty) {
      if LedgerColumn.allCases.contains(where: { UsualNames.key($0.rawValue.utf8) == entry.key }) { continue }
      let roles = OrderRole.allCases.filter { $0 != .trader && $0 != .unsupported }
      throw FileReading.unknownName(entry, known: roles.map(\.rawValue) + ["only"] + OrderWord.names)
    }
  }

  /// - Throws: for an unknown column that may say what its rows do. Without a column `op`, any may.
  private func check() throws(FlowFileError) {
    try checkStatedNames()
    if let repeated { throw repeated }
    let unknown = unknownPositions.filter { !isRemark($0) && $0 != clockPosition }.prefix(64)
    guard !unknown.isEmpty else { return }
    let advice = ColumnAdvice(sample: RowSample(line.below))
    var taken = roles.map { $0?.place }
    let doubts = unknown.filter { position in
      let isUsed = !hasLetters && !isUniform(position)
      taken[position] = advice.wordRole(position, besides: taken) ?? (isUsed ? .skip : nil)
      return taken[position] != nil
    }
    guard let first = doubts.first else { return }
    let pairs = doubts.map { "\((taken[$0] ?? .skip).rawValue)=\(line.reference(to: $0))" }
    let skipped = doubts.filter { taken[$0] == .skip }.prefix(Self.listedMax).map { "'\(name(at: $0))'" }
    let choices = "check \(skipped.joined(separator: ", ")): " + Self.skipChoices
    throw error(at: first, .other("Rialto does not know this column, and it could change the result"))
      .suggesting(pairs.joined(separator: ","), or: skipped.isEmpty ? nil : choices)
  }

  /// The error for a column that is read, and that the header has twice; nil if there is none.
  func repeatedLedgerColumn(_ isRead: (LedgerColumn) -> Bool) -> FlowFileError? {
    ledgerPositions.first { later in
      isRead(later.column) && ledgerPositions.contains { $0.column == later.column && $0.position < later.position }
    }
    .map { error(at: $0.position, value: name(at: $0.position), .repeatedColumn) }
  }

  func notes(_ isKnown: (LedgerColumn) -> Bool) -> [String] {
    var notes: [String] = []
    if linesAbove > 0 { notes.append("skipped \(linesAbove.counted("line")) above the header") }
    if !has(.op), !has(.type) { notes.append("no column names an operation, so each row places an order") }
    var known = ledgerPositions.filter { isKnown($0.column) }.map(\.position)
    if let clockPosition { known.append(clockPosition) }
    let unknown = roles.indices.filter { [nil, .trader, .unsupported].contains(roles[$0]) && !known.contains($0) }
    if !unknown.isEmpty {
      let listed = unknown.prefix(Self.listedMax)
        .map { line.names[$0].isEmpty ? "column \($0 + 1), which has no name" : "'\(line.names[$0])'" }
        .joined(separator: ", ")
      let more = unknown.count > Self.listedMax ? " and \(unknown.count - Self.listedMax) more" : ""
      notes.append("skipped unknown columns: \(listed)\(more)")
    }
    return notes
  }
}
