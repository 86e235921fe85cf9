/// The times of an order file. They matter only for the order of its rows.
struct RowTimes {
  /// Memory for a row while the rows are sorted.
  static let bytesEach = 96

  let position: Int
  let name: String
  let format: TimeFormat?
  var last: FlowRows.Field = 0..<0

  /// Whether this time lies before the one above it. Unreadable times lie before none.
  @inline(__always) mutating func runsBackwards(_ field: FlowRows.Field, in rows: FlowRows) -> Bool {
    guard !field.isEmpty else { return false }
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
    return time < earlier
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

  /// The places of the rows, from the last in time to the first. A row without a time stays below the row above it.
  func placesFromLast(in rows: FlowRows) throws(FlowFileError) -> [FlowRows.Place] {
    var rows = rows
    var timed: [(time: UInt128, place: FlowRows.Place)] = []
    while true {
      let place = rows.place
      guard let fields = try rows.next() else { break }
      var time = timed.last?.time ?? 0
      if position < fields.count, !rows.lacksValue(fields[position]) {
        guard let own = value(of: fields[position], in: rows) else {
          let advice = TimeFormat.advice(for: rows.text(rows.trimmed(fields[position])))
          throw rows.error(
            name, fields[position], .conflict("is not a time that Rialto can read in one way; " + advice))
        }
        time = own
      }
      timed.append((time, place))
    }
    // In a file that begins with its newest row, rows with the same time run backwards too.
    let isNewestFirst =
      timed.first?.time != timed.last?.time && zip(timed, timed.dropFirst()).allSatisfy { $0.time >= $1.time }
    if !isNewestFirst { timed.sort { ($0.time, $0.place.position) > ($1.time, $1.place.position) } }
    return timed.map(\.place)
  }
}
