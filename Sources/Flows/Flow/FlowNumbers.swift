import OrderBook

/// Converts the numbers of a file to integer counts, such as ticks and lots. It checks that the whole file uses one
/// number format.
struct FlowNumbers {
  private struct Dispute {
    var error: FlowFileError
    var mark: FlowNumber.DecimalMark
    /// Whether that holds if nothing else in the file says otherwise.
    var isUsual: Bool
  }

  private let separator: UInt8
  /// This file's decimal separator, and the line that shows it.
  private var habit: FlowNumber.DecimalMark?
  private var habitLine = 0
  private var doubt: Dispute?
  /// Decimal marks of the row `T` and of plain decimals. They bind no other number, but they may contradict a guess.
  private var hints = (point: false, comma: false)
  /// Whether a plain decimal such as 72.50 has shown that a comma in `2,500` separates thousands.
  private var hasPlainPoint = false
  /// The first number that can be read in two ways, and the decimal mark that it was read with.
  private var guess: (error: FlowFileError, mark: FlowNumber.DecimalMark)?

  private static let powersOfTen = (0...18).map { exponent in
    (0..<exponent).reduce(Int64(1)) { power, _ in power * 10 }
  }

  /// - Parameter habit: the file's decimal separator and the line that shows it, if the caller has looked ahead.
  init(separator: UInt8, habit: (mark: FlowNumber.DecimalMark, line: Int)? = nil) {
    (self.separator, self.habit, habitLine) = (separator, habit?.mark, habit?.line ?? 0)
  }

  /// Up to 18 digits and nothing else, as most fields are; nil for any other field.
  @inline(__always) static func digits(_ bytes: UnsafeBufferPointer<UInt8>, _ field: Range<Int>) -> Int64? {
    guard !field.isEmpty, field.count <= 18 else { return nil }
    var value: Int64 = 0
    for index in field {
      let digit = bytes[index] &- UInt8(ascii: "0")
      guard digit < 10 else { return nil }
      value = value &* 10 &+ Int64(digit)
    }
    return value
  }

  /// The count of a plain decimal such as `236.47`; nil for one that has to be looked at more closely.
  mutating func decimal(_ bytes: UnsafeBufferPointer<UInt8>, _ field: Range<Int>, of increment: Increment) -> Int64? {
    guard !field.isEmpty, field.count <= 18, habit == .point || habit == nil && separator != FlowRows.semicolon else {
      return nil
    }
    var value: Int64 = 0
    var point: Int?
    for index in field {
      let digit = bytes[index] &- UInt8(ascii: "0")
      if digit < 10 {
        value = value &* 10 &+ Int64(digit)
      } else {
        guard point == nil, bytes[index] == UInt8(ascii: ".") else { return nil }
        point = index
      }
    }
    let decimals = point.map { field.upperBound - $0 - 1 } ?? 0
    guard decimals <= increment.scale, decimals != 3 || habit == .point, field.count > 1 || point == nil else {
      return nil
    }
    if point != nil { (hints.point, hasPlainPoint) = (true, true) }
    let (product, overflow) = value.multipliedReportingOverflow(by: Self.powersOfTen[Int(increment.scale) - decimals])
    guard !overflow, product <= FlowFile.integerMax else { return nil }
    if increment.mantissa == 1 { return product }
    let (count, rest) = product.quotientAndRemainder(dividingBy: Int64(increment.mantissa))
    return rest == 0 ? count : nil
  }

  /// Any number that people and tools write.
  /// - Parameters:
  ///   - increment: what is counted; nil counts ones.
  ///   - isAmount: whether it is a price or quantity, which elsewhere may be a decimal.
  ///   - expected: what the column holds, for an error.
  mutating func count(
    _ field: FlowRows.Field, in rows: FlowRows, column: String, of increment: Increment? = nil, isAmount: Bool = false,
    expected: @autoclosure () -> String
  ) throws(FlowFileError) -> Int64 {
    try read(field, in: rows, column: column, of: increment, isAmount: isAmount, expected: expected) {
      (number) throws(FlowNumber.Flaw) in try number.count(of: increment)
    }
  }

  /// A decimal from 0 on, times 10^`decimals`: an amount of money, or a fee rate.
  mutating func units(
    _ field: FlowRows.Field, in rows: FlowRows, column: String, decimals: Int, max: UInt128, expected: String
  ) throws(FlowFileError) -> UInt128 {
    let unit = Increment(mantissa: 1, scale: UInt8(decimals))
    return try read(field, in: rows, column: column, of: unit, isAmount: true, expected: { expected }) {
      (number) throws(FlowNumber.Flaw) in
      let units = try number.magnitude(of: unit)
      guard !number.isNegative, units <= max else { throw .outOfRange }
      return units
    }
  }

  /// A measured value times 10^`decimals`, rounded.
  mutating func rounded(
    _ field: FlowRows.Field, in rows: FlowRows, column: String, decimals: Int, range: ClosedRange<UInt128>,
    expected: String
  ) throws(FlowFileError) -> UInt128 {
    // Once the file has shown its decimal point, a plain decimal can tell nothing new.
    if habit == .point, decimals < Self.powersOfTen.count, let unit = Increment(mantissa: 1, scale: UInt8(decimals)),
      let units = decimal(rows.bytes, field, of: unit), range.contains(UInt128(units))
    {
      return UInt128(units)
    }
    return try read(field, in: rows, column: column, of: .one, isAmount: true, expected: { expected }) {
      (number) throws(FlowNumber.Flaw) in
      guard let units = number.rounded(decimals: decimals), !number.isNegative, range.contains(units) else {
        throw .outOfRange
      }
      return units
    }
  }

  private mutating func read<Value>(
    _ field: FlowRows.Field, in rows: FlowRows, column: String, of increment: Increment?, isAmount: Bool,
    expected: () -> String, _ convert: (FlowNumber) throws(FlowNumber.Flaw) -> Value
  ) throws(FlowFileError) -> Value {
    let field = rows.trimmed(field)
    let bytes = UnsafeBufferPointer(rebasing: rows.bytes[field])
    // In a file with commas between its fields, a comma within one separates thousands.
    let usual: FlowNumber.DecimalMark =
      separator != FlowRows.comma && !hasPlainPoint && bytes.contains(FlowNumber.DecimalMark.comma.rawValue)
      ? .comma : .point
    func failure(_ problem: FlowFileError.Problem) -> FlowFileError {
      rows.error(column, field, problem)
    }
    let reading = habit ?? usual
    let number: FlowNumber
    let result: Value
    do throws(FlowNumber.Flaw) {
      number = try FlowNumber(bytes, habit: reading)
      result = try convert(number)
    } catch {
      let refusal = failure(Self.problem(error, increment, isAmount: isAmount, expected: expected()))
      // 23.360 is no count, and 23,360 is: so it is for the rest of the file to show that a point separates thousands.
      guard habit == nil, error == .offGrid, let other = try? FlowNumber(bytes, habit: reading.other),
        other.isDoubtful, let count = try? convert(other)
      else { throw refusal }
      try remember(Dispute(error: refusal, mark: reading.other, isUsual: false))
      return count
    }
    if let mark = number.mark, mark != habit {
      if habit != nil {
        throw failure(.conflict("uses a different decimal mark from line \(habitLine); use the same one throughout"))
      }
      if let doubt, doubt.mark != mark { throw doubt.error }
      habit = mark
      habitLine = rows.line
    }
    if number.isDoubtful, guess == nil { guess = (failure(.conflict(Self.doubtText)), reading) }
    if number.isDoubtful, habit == nil {
      let isPoint = bytes.contains(FlowNumber.DecimalMark.point.rawValue)
      try remember(
        Dispute(
          error: failure(.conflict(Self.doubtText)), mark: reading,
          isUsual: increment != nil && isPoint && separator != FlowRows.semicolon))
    }
    return result
  }

  /// Remembers the first number that can be read in two ways; all others must be read in the same way.
  private mutating func remember(_ next: Dispute) throws(FlowFileError) {
    guard let first = doubt else {
      doubt = next
      return
    }
    guard first.mark == next.mark else { throw next.error }
    if first.isUsual && !next.isUsual { doubt = next }
  }

  /// Call it after the last number.
  /// - Throws: if a number can be read in two ways, and no other number shows which is right.
  func finish() throws(FlowFileError) {
    if habit == nil, let doubt, !doubt.isUsual, !hasPlainPoint || doubt.mark != .point { throw doubt.error }
    if let guess, !isShown(guess.mark), isShown(guess.mark.other) { throw guess.error }
  }

  mutating func hint(_ mark: FlowNumber.DecimalMark) {
    if mark == .point { hints.point = true } else { hints.comma = true }
  }

  private func isShown(_ mark: FlowNumber.DecimalMark) -> Bool {
    habit == mark || (mark == .point ? hints.point : hints.comma)
  }

  /// Says what was assumed, if the other numbers show no decimal mark, or both.
  var note: String? {
    guard let guess, isShown(.point) == isShown(.comma) else { return nil }
    return Self.note(line: guess.error.line, guess.error.value, readWith: guess.mark)
  }

  static func note(line: Int, _ text: String, readWith mark: FlowNumber.DecimalMark) -> String {
    "line \(line): '\(text)' may have decimals or thousands; the decimal mark is assumed to be the \(mark)"
  }

  private static let doubtText =
    "has a mark that could separate decimals or thousands; write it without a thousands separator, or with "
    + "another number of decimals"

  private static func problem(
    _ flaw: FlowNumber.Flaw, _ increment: Increment?, isAmount: Bool, expected: String
  ) -> FlowFileError.Problem {
    switch flaw {
    case .malformed, .outOfRange: return .invalid(expected: expected)
    case .offGrid:
      if let increment { return .conflict("is not a multiple of \(increment.decimal(Int64(1)))") }
      return isAmount ? .decimal : .invalid(expected: expected)
    case .shortened:
      let form = increment == nil ? "whole numbers" : "decimals"
      return .conflict("may have been rounded by a program; save the column as \(form) with all digits, no exponents")
    }
  }
}
