import Primitives

/// Converts a recording in JSON to CSV, one line for each row.
///
/// A row is an array or object within an array, an object whose key is a time, or a line of JSON Lines. The objects
/// around the rows, in which APIs wrap their answers, are ignored. A file without rows is read column by column.
struct RecordingJSON {
  /// Plain values outside the rows: the elements of an array, or the members of an object.
  private struct List {
    let name: String
    var values: [JSONValue] = []
    /// The names of the members.
    var labels: [String] = []
  }

  static let bytesMax = 256 << 20
  private static let keysMax = 256

  private(set) var csv: [UInt8] = []
  private(set) var hasHeader = true
  /// Each with its key, if that is a time.
  private var rows: [(time: String?, value: JSONValue)] = []
  /// The key under which the rows are.
  private var rowsKey = ""
  private var lists: [List] = []

  /// An upper estimate of the memory that a piece of JSON takes while it is converted.
  static func memoryBytes(for text: ArraySlice<UInt8>) -> Int {
    4 * text.count + 160 * text.count { $0 == FlowRows.comma || $0 == UInt8(ascii: "[") || $0 == UInt8(ascii: "{") }
  }

  init(_ text: [UInt8]) throws(FlowFileError) {
    let documents = try Self.parse(Array(String(decoding: text, as: UTF8.self).utf8))
    // Pages of an API follow one another too, but they hold lists of rows.
    if documents.count > 1, !Self.hasListOfRows(documents[0]) {
      rows = documents.map { (nil, $0) }
    } else {
      for document in documents { try collect(document, key: "") }
    }
    guard let first = rows.first else {
      try writeColumns()
      return
    }
    if case .object = first.value.content { try writeObjects() } else { try writeArrays() }
  }

  private static func parse(_ text: [UInt8]) throws(FlowFileError) -> [JSONValue] {
    do throws(JSONValue.SyntaxError) {
      return try JSONValue.sequence(text)
    } catch {
      let lines = text[..<error.offset].split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
      let rest = text[error.offset...].withUnsafeBufferPointer(printable)
      throw Self.error(
        line: lines.count,
        rest.isEmpty
          ? "the JSON ends before its last bracket; is the file cut off?"
          : "the JSON is not valid at byte \((lines.last?.count ?? 0) + 1) of this line, '\(rest)'; correct it")
    }
  }

  private static func error(line: Int, _ reason: String) -> FlowFileError {
    FlowFileError(line: line, column: nil, .other(reason))
  }

  // MARK: Finding the rows

  private static func hasListOfRows(_ value: JSONValue) -> Bool {
    switch value.content {
    case .array(let elements): elements.first?.isPlain == false
    case .object(let members): members.contains { hasListOfRows($0.value) }
    case .string, .number, .boolean, .null: false
    }
  }

  private mutating func collect(_ wrapper: JSONValue, key: String) throws(FlowFileError) {
    switch wrapper.content {
    case .array(let elements) where elements.allSatisfy(\.isPlain) && (rows.isEmpty || key != rowsKey):
      lists.append(List(name: key, values: elements))
    case .array(let elements):
      for element in elements { try addRow(element, time: nil, under: key) }
    case .object(let members):
      let plain = members.filter(\.value.isPlain)
      lists.append(List(name: key, values: plain.map(\.value), labels: plain.map(\.name)))
      // pandas describes its columns in a list of objects.
      for member in members where !member.value.isPlain && member.name != "schema" {
        let name = ArraySlice(member.name.utf8)
        if case .object = member.value.content, name.first?.isDigit == true, RecordedTime.isTime(name) {
          try addRow(member.value, time: member.name, under: key)
        } else {
          try collect(member.value, key: member.name)
        }
      }
    case .string, .number, .boolean, .null:
      try addRow(wrapper, time: nil, under: rowsKey)
    }
  }

  private mutating func addRow(_ row: JSONValue, time: String?, under key: String) throws(FlowFileError) {
    guard !row.isPlain else { throw Self.error(line: rows.count + 1, Self.mixedRows) }
    if rows.isEmpty { rowsKey = key }
    guard key == rowsKey else {
      let keys = [rowsKey, key].map { Array("\"\($0)\"".utf8).withUnsafeBufferPointer(printable) }
      throw Self.error(
        line: rows.count + 1,
        "the JSON has rows under both \(keys[0]) and \(keys[1]); keep only one list of candles or trades")
    }
    rows.append((time, row))
  }

  // MARK: Writing them

  private static let mixedRows = "the rows must be all arrays or all objects"

  private mutating func writeArrays() throws(FlowFileError) {
    // pandas' `split` form: `{"columns": […], "index": […], "data": [[…], …]}`.
    let names = lists.first { $0.name == "columns" && !$0.values.isEmpty }?.values.map(\.text)
    let index = names == nil ? [] : lists.filter { $0.name == "index" }.flatMap(\.values)
    hasHeader = names != nil
    if let names { writeLine((index.isEmpty ? [] : ["index"]) + names) }
    for (position, row) in rows.enumerated() {
      guard case .array(let cells) = row.value.content else { throw Self.error(line: position + 1, Self.mixedRows) }
      guard cells.allSatisfy(\.isPlain) else {
        throw Self.error(line: position + 1, "a row must be a flat list such as [time, open, high, low, close, volume]")
      }
      let label = index.isEmpty ? [] : [position < index.count ? index[position].text : ""]
      writeLine(label + cells.map(\.text))
    }
  }

  /// The keys of the first row are the header.
  private mutating func writeObjects() throws(FlowFileError) {
    var names: [String] = []
    for (index, row) in rows.enumerated() {
      guard case .object(let members) = row.value.content else { throw Self.error(line: index + 1, Self.mixedRows) }
      let plain = members.filter(\.value.isPlain).map { (name: $0.name, text: $0.value.text) }
      let cells = (row.time.map { [(name: "index", text: $0)] } ?? []) + plain
      if index == 0 {
        for cell in cells.prefix(Self.keysMax) where !names.contains(cell.name) { names.append(cell.name) }
        guard !names.isEmpty else {
          throw Self.error(line: 1, "the row has no plain values; save the candles or trades as a flat list, or as CSV")
        }
        writeLine(names)
      }
      writeLine(names.map { name in cells.last { $0.name == name }?.text ?? "" })
    }
  }

  /// The longest lists are the columns, as pandas stores them by default.
  private mutating func writeColumns() throws(FlowFileError) {
    let named = lists.filter { !$0.name.isEmpty && !$0.values.isEmpty }
    let count = named.map(\.values.count).max() ?? 0
    let table = named.filter { $0.values.count == count }
    guard let labels = table.first?.labels, table.allSatisfy({ $0.labels == labels }) else {
      throw Self.error(
        line: 1, "the JSON has no list of candles or trades, such as [[time, open, high, low, close, volume], …]")
    }
    writeLine((labels.isEmpty ? [] : ["index"]) + table.map(\.name))
    for row in 0..<count { writeLine((labels.isEmpty ? [] : [labels[row]]) + table.map { $0.values[row].text }) }
  }

  private mutating func writeLine(_ cells: [String]) {
    let quote = UInt8(ascii: "\"")
    for (index, cell) in cells.enumerated() {
      if index > 0 { csv.append(FlowRows.comma) }
      csv.append(quote)
      // A line break would shift the numbers of the rows. No value that is read has one, or a quote.
      for byte in cell.utf8 { csv.append(byte < 0x20 || byte == quote ? UInt8(ascii: " ") : byte) }
      csv.append(quote)
    }
    csv.append(UInt8(ascii: "\n"))
  }
}

extension JSONValue {
  fileprivate var isPlain: Bool {
    switch content {
    case .array, .object: false
    case .string, .number, .boolean, .null: true
    }
  }
}
