import OrderBook

/// Reads LOBSTER message files, a format that order-book researchers use. A file records the events of one stock's
/// visible limit orders. It has six columns and no header: time, type, order id, size, price, direction.
///
/// In a replay, the book must produce the trades itself. So each message is converted to the operation that causes it:
/// - A submission (1) becomes a limit order, a cancellation (2) a partial cancel, and a deletion (3) a cancel.
/// - An execution of a visible order (4) means that an order of the other side arrived and traded. The file does not
///   contain that incoming order, only its unfilled remainder as a submission. So the reader generates an
///   immediate-or-cancel order with the price and size of the execution. Its id comes from `SpareIDs`, indexed by the
///   number of the execution.
/// - Orders that were open before the file begins are placed first. The size of such an order is the total that later
///   messages remove from it. The exchange assigns order ids in the order of submission, so these orders keep their
///   original time priority. An order that was submitted outside the file's price range is treated likewise: it enters
///   the book at the point at which its id was assigned.
/// - Executions of hidden orders (5), crosses (6) and halts (7) change no visible order, and are skipped.
/// - Source: lobsterdata.com/info/DataStructure.php; help.lobsterdata.com, "Market-able orders in LOBSTER messages",
///   "Event type 6".
enum LobsterFile {
  static let columns = ["time", "type", "order id", "size", "price", "direction"]
  /// A price is in dollars, times 10,000; a size in shares.
  static let units = FlowUnits(tick: Increment(mantissa: 1, scale: 4), lot: .one)

  /// The first row with the separator that gives it enough columns; nil if none does.
  static func firstRow(_ rows: FlowRows) -> (rows: FlowRows, fields: [FlowRows.Field])? {
    for separator in [FlowRows.comma, FlowRows.semicolon, FlowRows.tab] {
      var rows = rows
      rows.separator = separator
      if let fields = try? rows.next(), fields.count >= columns.count { return (rows, fields) }
    }
    return nil
  }

  /// Whether a row can be a message.
  static func isMessage(_ fields: [FlowRows.Field], in rows: FlowRows) -> Bool {
    let values = fields.prefix(columns.count).map { field in
      try? FlowNumber(UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(field)]), habit: .point)
    }
    let counts = values.map { try? $0?.count(of: nil) }
    return !values.contains(nil) && (1...7).contains(counts[1] ?? 0) && [-1, 1].contains(counts[5])
  }

  /// Whether the first row is a message, or names the columns of one: no other flow file starts so.
  static func isRecognized(_ rows: FlowRows) -> Bool {
    guard let (rows, fields) = firstRow(rows) else { return false }
    guard rows.word(fields[0]) == columns[0], rows.word(fields[5]) == columns[5] else {
      return isMessage(fields, in: rows)
    }
    // Other files with these two names have other columns between them, or words for their types.
    var below = rows
    guard let second = try? below.next() else { return true }
    return second.count >= columns.count && isMessage(second, in: below)
  }

  static func read(_ rows: FlowRows, units: FlowUnits?, memoryBytesMax: Int) throws(FlowFileError) -> FlowContent {
    var reader = try LobsterReader(rows, units: units)
    try reader.readMessages(memoryBytesMax: memoryBytesMax)
    return FlowContent(operations: reader.operations(), units: units ?? Self.units, notes: reader.notes)
  }
}
