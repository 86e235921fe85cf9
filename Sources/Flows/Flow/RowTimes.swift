/// The times of an order file. They matter only for the order of its rows.
struct RowTimes {
  /// Memory for a row while the rows are sorted.
  static let bytesEach = 128
  private static let hour: UInt128 = 3_600_000_000_000

  let position: Int
  let name: String
  let format: TimeFormat?
  /// The position of the column that says what a row does.
  var action: Int?
  var last: FlowRows.Field = 0..<0

  /// Whether this time lies before the one above it. Unreadable times lie before none. Only an order has the time 0.
  @inline(__always) mutating func runsBackwards(_ field: FlowRows.Field, isOrder: Bool, in rows: FlowRows) -> Bool {
    guard !rows.lacksValue(field), isOrder || rows.bytes[field.lowerBound] > UInt8(ascii: "0") || !rows.isVoid(field)
    else { return false }
    defer { last = field }
    // Nearly all times show by their text that they are later, so they need no parsing.
    var offset = 0
    let common = min(last.count, field.count)
    var hasMark = false
    while offset < common, rows.bytes[last.lowerBound + offset] == rows.bytes[field.lowerBound + offset] {
      if rows.bytes[field.lowerBound + offset] == UInt8(ascii: ".") { hasMark = true }
      offset += 1
    }
    let isLater =
      offset == last.count
      || offset < common && rows.bytes[last.lowerBound + offset] < rows.bytes[field.lowerBound + offset]
    if isLater, hasMark { return false }
    while offset < common, rows.bytes[last.lowerBound + offset].isDigit == rows.bytes[field.lowerBound + offset].isDigit
    {
      offset += 1
    }
    if isLater, offset == last.count, offset == field.count { return false }
    guard let earlier = value(of: last, in: rows), let time = value(of: field, in: rows) else { return false }
    // Times of day begin again at midnight. Plain numbers may also count something else, so they must fall further.
    let hours: UInt128 = rows.bytes[field].contains(UInt8(ascii: ":")) ? 12 : 23
    return time < earlier && (earlier >= 24 * Self.hour || earlier - time < hours * Self.hour)
  }

  /// A plain number needs no unit here.
  @inline(never) private func value(of field: FlowRows.Field, in rows: FlowRows) -> UInt128? {
    let text = UnsafeBufferPointer(rebasing: rows.bytes[rows.trimmed(field)])
    if format == nil, let number = try? FlowNumber(text, habit: text.contains(FlowRows.comma) ? .comma : .point) {
      return number.isNegative ? nil : number.rounded(decimals: 9)
    }
    let stated = format ?? (text.prefix(3).contains(UInt8(ascii: ":")) ? TimeFormat.clock : nil)
    guard let time = RecordedTime(text, format: RecordedTime.Format(stated: stated)), time.order != .unknown else {
      return nil
    }
    return UInt128(time.nanoseconds)
  }

  /// - Returns: nil if the row has no time.
  private func time(in fields: [FlowRows.Field], of rows: FlowRows) throws(FlowFileError) -> UInt128? {
    guard position < fields.count, !rows.lacksValue(fields[position]) else { return nil }
    if let action, action < fields.count, rows.isVoid(fields[position]) {
      let word = rows.word(fields[action])
      let kind = FlowOperation.Kind(word: word) ?? OrderWord(key: UsualNames.key(word.utf8))?.kind
      if kind == .cancel || kind == .cancelAll { return nil }
    }
    if let time = value(of: fields[position], in: rows) { return time }
    let advice = TimeFormat.advice(for: rows.text(rows.trimmed(fields[position])))
    throw rows.error(name, fields[position], .conflict("is not a time that Rialto can read in one way; " + advice))
  }

  /// The places of the rows, from the last in time to the first. A row without a time stays below the row above it.
  /// - Parameter clocks: the times of day, if these times are dates.
  func placesFromLast(in rows: FlowRows, clocks: RowTimes?) throws(FlowFileError) -> [FlowRows.Place] {
    var rows = rows
    var timed: [(time: (UInt128, UInt128), place: FlowRows.Place)] = []
    var last: (UInt128, UInt128) = (0, 0)
    while true {
      let place = rows.place
      guard let fields = try rows.next() else { break }
      if let own = try time(in: fields, of: rows), own != last.0 { last = (own, 0) }
      if let clock = try clocks?.time(in: fields, of: rows) { last.1 = clock }
      timed.append((last, place))
    }
    // In a file that begins with its newest row, rows with the same time run backwards too.
    let first = timed.first?.time ?? last
    let isNewestFirst = first != last && zip(timed, timed.dropFirst()).allSatisfy { $0.time >= $1.time }
    if !isNewestFirst { timed.sort { $0.time == $1.time ? $0.place.position > $1.place.position : $0.time > $1.time } }
    return timed.map(\.place)
  }
}
