/// The lists of plain values in a JSON file that is stored column by column, as pandas does by default.
///
/// Such a file's first row is complete only at the end of the file, so the values have to stay in memory.
struct JSONColumns {
  /// Values and keys each end with a line feed.
  private struct Column {
    let name: [UInt8]
    var values: [UInt8] = []
    var labels: [UInt8] = []
    var count = 0
  }

  private static let bytesMax = 256 << 20
  private static let lineFeed = UInt8(ascii: "\n")

  private var lists: [Column] = []
  private var isOpen = false
  private var bytes = 0
  /// In pandas' `split` form, the list of row labels, and the position of the next one.
  private var index: (list: Int, position: Int)?

  /// - Parameter key: nil for an element of an array.
  mutating func add(_ value: [UInt8], key: [UInt8]?, to name: [UInt8]) throws(FlowFileError) {
    if !isOpen {
      lists.append(Column(name: name))
      (isOpen, bytes) = (true, bytes + name.count + 256)
    }
    let last = lists.count - 1
    lists[last].values.append(contentsOf: value)
    lists[last].values.append(Self.lineFeed)
    if let key {
      lists[last].labels.append(contentsOf: key)
      lists[last].labels.append(Self.lineFeed)
    }
    lists[last].count += 1
    bytes += value.count + (key?.count ?? 0) + 2
    guard bytes <= Self.bytesMax else {
      throw Self.error("JSON that is stored by columns may have \(Self.bytesMax >> 20) MiB; save the table as CSV")
    }
  }

  /// The next value belongs to another list.
  mutating func end() { isOpen = false }

  private static func error(_ reason: String) -> FlowFileError { FlowFileError(line: 1, column: nil, .other(reason)) }

  /// Copies the value at a position, and moves the position to the next one.
  private static func copy(from values: [UInt8], at position: inout Int, to lines: inout [UInt8]) {
    guard let end = values[position...].firstIndex(of: lineFeed) else { return }
    lines.append(contentsOf: values[position..<end])
    position = end + 1
  }

  // MARK: Names and labels that stand before the rows

  /// The header line for pandas' `split` form: `{"columns": […], "index": […], "data": [[…], …]}`.
  mutating func splitHeader() -> [UInt8]? {
    func list(_ name: String) -> Int? { lists.firstIndex { $0.name.elementsEqual("\"\(name)\"".utf8) } }
    guard let names = list("columns") else { return nil }
    index = list("index").map { ($0, 0) }
    let header = lists[names].values.dropLast().map { $0 == Self.lineFeed ? FlowRows.comma : $0 }
    return (index == nil ? [] : Array("index,".utf8)) + header + [Self.lineFeed]
  }

  mutating func appendSplitIndex(to lines: inout [UInt8]) {
    guard case (let list, var position)? = index else { return }
    Self.copy(from: lists[list].values, at: &position, to: &lines)
    lines.append(FlowRows.comma)
    index = (list, position)
  }

  // MARK: Whole tables

  /// The longest lists as the columns of a CSV file.
  func table() throws(FlowFileError) -> [UInt8] {
    let named = lists.filter { !$0.name.isEmpty }
    let count = named.map(\.count).max() ?? 0
    var table = named.filter { $0.count == count }
    guard let first = table.first, table.allSatisfy({ $0.labels == first.labels }) else {
      throw Self.error("the JSON has no list of candles or trades, such as [[time, open, high, low, close, volume], …]")
    }
    if !first.labels.isEmpty { table.insert(Column(name: Array("index".utf8), values: first.labels), at: 0) }
    var lines = Array(table.map(\.name).joined(separator: [FlowRows.comma])) + [Self.lineFeed]
    var positions = table.map { _ in 0 }
    for _ in 0..<count {
      for place in table.indices {
        Self.copy(from: table[place].values, at: &positions[place], to: &lines)
        lines.append(place + 1 < table.count ? FlowRows.comma : Self.lineFeed)
      }
    }
    return lines
  }
}
