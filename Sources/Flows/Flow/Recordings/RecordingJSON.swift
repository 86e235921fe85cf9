/// Incrementally converts JSON to CSV, one line for each row.
///
/// A row is an array or object within an array, an object whose key is a time, or a line of JSON Lines. The objects
/// around the rows, in which APIs wrap their answers, are ignored. A file without rows is read column by column.
struct RecordingJSON {
  private enum Kind { case wrapper, row, ignored }

  private struct Container {
    let kind: Kind
    let isObject: Bool
  }

  private static let depthMax = 32
  private static let keysMax = 256
  private static let quote = UInt8(ascii: "\"")
  private static let space = UInt8(ascii: " ")
  private static let indexName = Array("index".utf8)

  private let isLines: Bool
  private var open: [Container] = []
  /// The key of each open wrapper.
  private var path: [[UInt8]] = []
  /// The value that is being read, and the last key. Strings keep their quotes, which suit CSV as well.
  private var token: [UInt8] = []
  private var key: [UInt8] = []
  private var string = (isOpen: false, isEscaped: false)
  private var lines: [UInt8] = []
  private var rowCount = 0
  /// The key of the wrapper that holds the rows.
  private var rowsKey: [UInt8] = []
  /// The keys of the first row.
  private var names: [[UInt8]] = []
  /// The values of an object that is a row, and their ranges in the order of `names`.
  private var row: (text: [UInt8], cells: [Range<Int>], next: Int) = ([], [], 0)
  private var columns = JSONColumns()
  private(set) var hasHeader = false

  /// - Parameter start: the file's first bytes, in UTF-8 or UTF-16.
  init(_ start: [UInt8]) {
    let marks = start.filter { $0 > Self.space && $0 < 0x80 }
    // In JSON Lines, the first value ends before another begins. Pages of an API do too, but they hold lists of rows.
    var depth = 0
    let end = marks.firstIndex { byte in
      depth += byte | 0x20 == UInt8(ascii: "{") ? 1 : byte | 0x20 == UInt8(ascii: "}") ? -1 : 0
      return depth == 0
    }
    isLines =
      end.map { end in
        end + 1 < marks.count && !(0..<end).contains { marks[$0] == UInt8(ascii: "[") && marks[$0 + 1] | 0x20 == 123 }
      } ?? false
  }

  mutating func convert(_ text: [UInt8], isLast: Bool) throws(FlowFileError) -> [UInt8] {
    lines.reserveCapacity(text.count)
    var index = 0
    while index < text.count {
      let start = index
      while !string.isEscaped, index < text.count, isPlain(text[index]) { index += 1 }
      if index > start, !open.isEmpty { text.withUnsafeBufferPointer { token += $0[start..<index] } }
      // Only a byte order mark may stand outside all brackets.
      if open.isEmpty, text[start..<index].contains(where: { $0 < 0x80 }) { throw error(Self.invalid) }
      guard index < text.count else { break }
      if string.isOpen { readInString(text[index]) } else { try read(mark: text[index]) }
      index += 1
    }
    guard max(token.count, row.text.count) <= RecordingReader.lineBytesMax else {
      throw error("the row has more than \(RecordingReader.lineBytesMax >> 20) MiB; is a quote not closed?")
    }
    guard !isLast || open.isEmpty else { throw error("the JSON ends before its last bracket; is the file cut off?") }
    if isLast, rowCount == 0 { (lines, hasHeader) = (try exchange(&columns, with: JSONColumns()).table(), true) }
    return exchange(&lines, with: [])
  }

  // MARK: Tokens

  private static let invalid = "the JSON is not valid here"

  private func error(_ reason: String) -> FlowFileError {
    FlowFileError(line: rowCount + 1, column: nil, .other(reason))
  }

  @inline(__always) private func isPlain(_ byte: UInt8) -> Bool {
    if byte &- UInt8(ascii: "-") <= UInt8(ascii: "9") - UInt8(ascii: "-") { return true }
    if string.isOpen { return byte >= Self.space && byte != Self.quote && byte != UInt8(ascii: "\\") }
    // Bit 5 is all that tells square brackets from braces.
    return byte > Self.space && byte != Self.quote && byte != FlowRows.comma && byte != UInt8(ascii: ":")
      && byte | 0x20 != UInt8(ascii: "{") && byte | 0x20 != UInt8(ascii: "}")
  }

  private mutating func readInString(_ byte: UInt8) {
    if string.isEscaped || byte < Self.space {
      // No value that is read needs an escape, except for the `\/` of a date or a symbol.
      token.append(byte == UInt8(ascii: "/") ? byte : Self.space)
      string.isEscaped = false
    } else if byte == Self.quote {
      token.append(byte)
      string.isOpen = false
    } else {
      string.isEscaped = true
    }
  }

  private mutating func read(mark: UInt8) throws(FlowFileError) {
    switch mark {
    case UInt8(ascii: "["), UInt8(ascii: "{"): try begin(isObject: mark == UInt8(ascii: "{"))
    case UInt8(ascii: "]"), UInt8(ascii: "}"):
      guard open.last?.isObject == (mark == UInt8(ascii: "}")) else { throw error(Self.invalid) }
      try endValue()
      try end()
    case FlowRows.comma:
      try endValue()
      if let last = open.last, last.kind == .row, !last.isObject { lines.append(mark) }
    case UInt8(ascii: ":") where open.last?.isObject == true:
      guard token.first == Self.quote, token.last == Self.quote else { throw error(Self.invalid) }
      swap(&key, &token)
      token.removeAll(keepingCapacity: true)
    case UInt8(ascii: ":"), Self.quote:
      guard !open.isEmpty, token.isEmpty || mark != Self.quote else { throw error(Self.invalid) }
      token.append(mark)
      string.isOpen = mark == Self.quote
    default:
      // Two values without a comma must not merge into one.
      if let last = token.last, last != Self.space, last != Self.quote { token.append(Self.space) }
    }
  }

  // MARK: Rows

  private mutating func begin(isObject: Bool) throws(FlowFileError) {
    guard token.isEmpty, open.count < Self.depthMax else { throw error(Self.invalid) }
    var kind = Kind.wrapper
    if let parent = open.last, parent.kind != .wrapper {
      guard parent.isObject || parent.kind == .ignored else {
        throw error("a row must be a flat list such as [time, open, high, low, close, volume]")
      }
      kind = .ignored
    } else if open.last?.isObject == true {
      // pandas describes its columns in a list of objects.
      if key.elementsEqual("\"schema\"".utf8) { kind = .ignored }
      if isObject, key.count > 2, key[1].isDigit, RecordedTime.isTime(key.dropFirst().dropLast()) { kind = .row }
    } else if !open.isEmpty || isLines {
      kind = .row
    }
    let isKeyed = open.last?.isObject == true
    open.append(Container(kind: kind, isObject: isObject))
    if kind == .row { try beginRow(isObject: isObject, isKeyed: isKeyed) }
    guard kind == .wrapper else { return }
    path.append(isKeyed ? key : [])
    columns.end()
  }

  private mutating func beginRow(isObject: Bool, isKeyed: Bool) throws(FlowFileError) {
    if rowCount == 0 {
      (rowsKey, hasHeader) = (path.last ?? [], isObject)
      if !isObject, let header = columns.splitHeader() { (lines, hasHeader) = (lines + header, true) }
    }
    guard path.last ?? [] == rowsKey else {
      let keys = [rowsKey, path.last ?? []].map { $0.withUnsafeBufferPointer(printable) }
      throw error("the JSON has rows under both \(keys[0]) and \(keys[1]); keep only one list of candles or trades")
    }
    guard rowCount == 0 || isObject != names.isEmpty else { throw error("the rows must be all arrays or all objects") }
    if !isObject { columns.appendSplitIndex(to: &lines) }
    guard isKeyed else { return }
    swap(&key, &token)
    key.removeAll(keepingCapacity: true)
    key += Self.indexName
    try endValue()
  }

  private mutating func endValue() throws(FlowFileError) {
    guard !token.isEmpty, let container = open.last else { return }
    switch container.kind {
    case .row where container.isObject: addCell()
    case .row: lines.append(contentsOf: token)
    case .wrapper where rowCount == 0:
      try columns.add(token, key: container.isObject ? key : nil, to: path[path.count - 1])
    case .wrapper where !container.isObject && path[path.count - 1] == rowsKey: throw error(Self.invalid)
    case .wrapper, .ignored: break
    }
    token.removeAll(keepingCapacity: true)
  }

  private mutating func addCell() {
    // Most files have their keys in the same order in every row.
    var place = row.next < names.count && names[row.next] == key ? row.next : names.firstIndex(of: key)
    if place == nil, rowCount == 0, names.count < Self.keysMax {
      place = names.count
      names.append(key)
      row.cells.append(0..<0)
    }
    guard let place else { return }
    (row.cells[place], row.next) = (row.text.count..<row.text.count + token.count, place + 1)
    row.text.append(contentsOf: token)
  }

  private mutating func end() throws(FlowFileError) {
    let container = open.removeLast()
    if container.kind == .wrapper {
      path.removeLast()
      columns.end()
    }
    guard container.kind == .row else { return }
    if container.isObject {
      guard !names.isEmpty else {
        throw error("the row has no plain values; save the candles or trades as a flat list, or as CSV")
      }
      if rowCount == 0 { lines += names.joined(separator: [FlowRows.comma]) + [UInt8(ascii: "\n")] }
      for place in row.cells.indices {
        if place > 0 { lines.append(FlowRows.comma) }
        lines.append(contentsOf: row.text[exchange(&row.cells[place], with: 0..<0)])
      }
      row.text.removeAll(keepingCapacity: true)
      row.next = 0
    }
    lines.append(UInt8(ascii: "\n"))
    rowCount += 1
  }
}
