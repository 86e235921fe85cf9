import Primitives

/// The parsed header of an order flow file: its columns and their separator.
struct FlowHeader {
  /// Lines that may stand above the header: a title, details of an export.
  private static let linesAboveMax = 20
  private static let listedMax = 8
  private static let separators = [
    FlowRows.comma, FlowRows.semicolon, FlowRows.tab, UInt8(ascii: "|"), UInt8(ascii: " "),
  ]
  /// Names in full of columns whose names are short.
  private static let fullNames: [String: FlowColumn] = [
    "order_id": .id, "quantity": .quantity, "time_in_force": .timeInForce, "stop_price": .stop,
    "self_trade_prevention": .selfTradePrevention,
  ]
  /// Names that other tools give to a column of instruments.
  private static let instrumentNames: Set<String> = [
    "symbol", "sym", "ticker", "instrument", "instrument_id", "instrument_name", "pair", "market", "product",
    "product_id", "security", "security_id", "contract", "isin",
  ]

  /// By position; nil for a column that is passed over.
  private(set) var columns: [FlowColumn?] = []
  /// As the file writes them, by position.
  private(set) var names: [String] = []
  /// Positions of the columns that name an instrument.
  private(set) var instrumentPositions: [Int] = []
  /// Positions of the columns of rows about money. They are nil in `columns`.
  private(set) var ledgerPositions: [(column: LedgerColumn, position: Int)] = []
  private(set) var linesAbove = 0
  private var line = 1

  /// Finds the header and the separator; then `rows` is at the first row below it.
  init(reading rows: inout FlowRows) throws(FlowFileError) {
    var best: (known: Int, header: FlowHeader)?
    var firstLine: Int?
    var flaw: FlowFileError?
    for _ in 0...Self.linesAboveMax {
      var following = rows
      for separator in Self.separators {
        var probe = rows
        probe.separator = separator
        let fields: [FlowRows.Field]
        do throws(FlowFileError) {
          guard let row = try probe.next() else { continue }
          fields = row
        } catch {
          // A line that cannot be split is no header. Its quotes matter only if it names columns.
          firstLine = firstLine ?? error.line
          if flaw == nil, Self.namesColumns(rows) { flaw = error }
          continue
        }
        if separator == FlowRows.comma { following = probe }
        if probe.isBlankRow { continue }
        firstLine = firstLine ?? probe.line
        let header = FlowHeader(fields, in: probe)
        let known = header.columns.count { $0 != nil }
        if header.missing.isEmpty {
          try header.checkRepeats()
          self = header
          linesAbove = header.line - (firstLine ?? header.line)
          rows = probe
          addRowNames(probe)
          return
        }
        if known > best?.known ?? 0 { best = (known, header) }
      }
      guard following.position > rows.position else { break }
      following.separator = rows.separator
      rows = following
    }
    guard let best, best.known > 1 else {
      throw flaw ?? FlowFileError(line: firstLine ?? 1, column: nil, firstLine == nil ? .empty : .noHeader)
    }
    throw FlowFileError(line: best.header.line, column: nil, .missingColumns(best.header.missing))
  }

  /// Whether the next line has the names of all required columns in it, however it is split.
  private static func namesColumns(_ rows: FlowRows) -> Bool {
    let line = rows.bytes[rows.position...].prefix(1_024).prefix { $0 != 10 && $0 != 13 }
    let words = String(decoding: line, as: UTF8.self).lowercased().split { !$0.isLetter && $0 != "_" }
    let named = words.compactMap { FlowColumn(rawValue: String($0)) ?? fullNames[String($0)] }
    return FlowColumn.allCases.allSatisfy { !$0.isRequired || named.contains($0) }
  }

  private init(_ fields: [FlowRows.Field], in rows: FlowRows) {
    line = rows.line
    var fields = fields
    // A separator at the end of each line makes no column.
    while let last = fields.last, rows.isBlank(last) { fields.removeLast() }
    names = fields.map { rows.text(rows.trimmed($0)) }
    columns = fields.map { field in
      let word = rows.word(field)
      return FlowColumn(rawValue: word) ?? Self.fullNames[word]
    }
    instrumentPositions = fields.indices.filter { Self.instrumentNames.contains(rows.word(fields[$0])) }
    ledgerPositions = fields.indices.compactMap { position in
      LedgerColumn(rawValue: rows.word(fields[position])).map { ($0, position) }
    }
  }

  /// The columns that every file has and this one lacks.
  private var missing: [FlowColumn] { FlowColumn.allCases.filter { $0.isRequired && !columns.contains($0) } }

  /// R names the rows of a table in a first column, and leaves that column out of the header.
  private mutating func addRowNames(_ rows: FlowRows) {
    var rows = rows
    guard let fields = try? rows.next(), fields.count == columns.count + 1, let index = columns.firstIndex(of: .op),
      FlowOperation.Kind(word: rows.word(fields[index])) == nil,
      FlowOperation.Kind(word: rows.word(fields[index + 1])) != nil
    else { return }
    columns.insert(nil, at: 0)
    names.insert("", at: 0)
    instrumentPositions = instrumentPositions.map { $0 + 1 }
    ledgerPositions = ledgerPositions.map { ($0.column, $0.position + 1) }
  }

  private func checkRepeats() throws(FlowFileError) {
    for (index, column) in columns.enumerated() where column != nil && columns[..<index].contains(column) {
      throw FlowFileError(line: line, column: names[index], value: names[index], .repeatedColumn)
    }
  }

  /// The error for a column that is read, and that the header has twice; nil if there is none.
  func repeatedLedgerColumn(_ isRead: (LedgerColumn) -> Bool) -> FlowFileError? {
    ledgerPositions.first { later in
      isRead(later.column) && ledgerPositions.contains { $0.column == later.column && $0.position < later.position }
    }
    .map { FlowFileError(line: line, column: names[$0.position], value: names[$0.position], .repeatedColumn) }
  }

  func notes(_ isKnown: (LedgerColumn) -> Bool) -> [String] {
    var notes: [String] = []
    if linesAbove > 0 {
      notes.append("skipped \(linesAbove.counted("line")) above the header")
    }
    let known = ledgerPositions.filter { isKnown($0.column) }.map(\.position)
    let unknown = columns.indices.filter { columns[$0] == nil && !known.contains($0) }
    if !unknown.isEmpty {
      let listed = unknown.prefix(Self.listedMax)
        .map { names[$0].isEmpty ? "column \($0 + 1), which has no name" : "'\(names[$0])'" }
        .joined(separator: ", ")
      let more = unknown.count > Self.listedMax ? " and \(unknown.count - Self.listedMax) more" : ""
      notes.append("skipped unknown columns: \(listed)\(more)")
    }
    return notes
  }
}
