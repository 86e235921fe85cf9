import OrderBook

/// Message files of LOBSTER, which order-book researchers use: what happened to the visible limit orders of one share.
/// Six columns without a header: time, type, order id, size, price, direction.
///
/// A book that is replayed has to trade by itself, so each message becomes the operation that causes it:
/// - A submission (1) is a limit order, a cancellation (2) a partial cancel, a deletion (3) a cancel.
/// - An execution of a visible order (4) means that an order of the other side came and traded. The file does not have
///   that order, only its remainder, as a submission. So an order comes that is immediate or cancel, with the price and
///   size of the execution. Its id is one of `SpareIDs`, by the number of the execution.
/// - Orders that were open before the file begins are placed first. Their size is what later messages take from them.
///   Order ids are given out in the order of submission, so these orders trade as early as they did. The same holds for
///   an order that was submitted outside the price range of a file: it enters when its id was given out.
/// - Executions of hidden orders (5), crosses (6) and halts (7) change no visible order and are passed over.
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
    return isMessage(fields, in: rows) || rows.word(fields[0]) == columns[0] && rows.word(fields[5]) == columns[5]
  }

  static func read(_ rows: FlowRows, units: FlowUnits?, memoryBytesMax: Int) throws(FlowFileError) -> FlowContent {
    var reader = try LobsterReader(rows, units: units)
    try reader.readMessages(memoryBytesMax: memoryBytesMax)
    return FlowContent(operations: reader.operations(), units: units ?? Self.units, notes: reader.notes)
  }
}
