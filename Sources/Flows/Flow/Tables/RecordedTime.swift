import Primitives

/// Parses a time from 1970 to 2199, in the formats that market data and spreadsheets use.
package struct RecordedTime {
  /// The order of day and month in a date such as `1/2/2025`.
  enum DateOrder { case dayFirst, monthFirst, unknown }

  /// The place of the year in a date such as `13-01-02`.
  enum YearPosition { case first, last }

  /// What only a whole column of times can show about their spelling.
  struct Format {
    /// The user's format overrules all others.
    var stated: TimeFormat?
    /// Whether a number such as 45659.5 is a spreadsheet's count of days.
    var countsDays = false
    /// Whether a number such as 202501021400 is a date and a time of day.
    var isCompact = false
    var order = DateOrder.unknown
    /// Nil if the rows do not show it. The year then counts as last, except in a date with hyphens.
    var shortYear: YearPosition?
    /// How many digits a separate time of day without colons has, with its leading zeros; 0 if it has colons.
    var clockDigits = 0
  }

  package static let forms = "a time from 1970 on, such as 2025-01-02T14:00 or 1735826400"
  private static let secondsMax: Int64 = 7_258_118_400
  private static let second: Int64 = 1_000_000_000
  static let day = 86_400 * second
  private static let weekdayNames = "mon tue wed thu fri sat sun".split(separator: " ")

  /// Since 1970. A date of unknown order is read with the month first.
  package internal(set) var nanoseconds: Int64 = 0
  /// Nil if the form of the text allows only one.
  private(set) var order: DateOrder?
  /// The written digits of a number such as 1.73578E+15, which may have lost its others.
  var shortDigits: UInt128?

  /// - Returns: nil also for a date that can be read in two ways.
  package init?(_ text: String) {
    var text = text
    guard let time = text.withUTF8({ RecordedTime($0, format: Format()) }), time.order != .unknown else { return nil }
    self = time
  }

  /// - Parameter clock: the time of day, if it has a column of its own.
  init?(_ text: UnsafeBufferPointer<UInt8>, clock: UnsafeBufferPointer<UInt8>? = nil, format: Format) {
    if let stated = format.stated {
      guard read(text, as: stated) else { return nil }
    } else if !format.isCompact, let number = try? FlowNumber(text, habit: .point) {
      guard read(number, countsDays: format.countsDays) else { return nil }
    } else {
      var rest = text[...]
      guard readDate(&rest, format: format) else { return nil }
      rest.skip("Tt, D_")
      guard rest.isEmpty || readClock(rest) else { return nil }
    }
    guard (0..<Self.secondsMax * Self.second).contains(nanoseconds) else { return nil }
    if let clock {
      guard readClock(clock[...], digits: format.clockDigits), nanoseconds >= 0 else { return nil }
    }
  }

  static func isTime(_ text: ArraySlice<UInt8>) -> Bool {
    text.withUnsafeBufferPointer { RecordedTime($0, format: Format()) != nil }
  }

  /// The same time of day on the date with day and month exchanged.
  /// A date whose day is above 12 stays as it is.
  static func swappingDayAndMonth(_ nanoseconds: Int64) -> Int64 {
    let days = UInt64(nanoseconds / day)
    let month = Months.month(ofDay: days)
    let dayOfMonth = days - Months.firstDay(ofMonth: month)
    guard dayOfMonth < 12 else { return nanoseconds }
    let swapped = Months.firstDay(ofMonth: month / 12 * 12 + dayOfMonth) + month % 12
    return Int64(swapped) * day + nanoseconds % day
  }

  static func isFirstOfMonth(_ nanoseconds: Int64) -> Bool {
    let days = UInt64(nanoseconds / day)
    return days == Months.firstDay(ofMonth: Months.month(ofDay: days))
  }

  /// Seconds, milliseconds, microseconds or nanoseconds, by the number's size; or a date such as 20250102.
  private mutating func read(_ number: FlowNumber, countsDays: Bool) -> Bool {
    guard !number.isNegative, let billionths = number.rounded(decimals: 9) else { return false }
    if number.exponent > 0 { shortDigits = number.digits }
    let whole = Int64(clamping: billionths / UInt128(Self.second))
    if setDate(whole / 10_000, whole / 100 % 100, whole % 100) { return true }
    if countsDays, (25_569..<100_000).contains(whole) {
      nanoseconds = (Int64(billionths) * 86_400 - 25_569 * Self.day + Self.second / 2) / Self.second * Self.second
      return true
    }
    var perSecond: Int64 = 1
    while perSecond < Self.second, whole >= 100_000_000_000 * perSecond { perSecond *= 1_000 }
    nanoseconds = Int64(clamping: billionths / UInt128(perSecond))
    return true
  }

  static func fullYear(_ year: Int64) -> Int64 { year >= 100 ? year : year + (year < 70 ? 2_000 : 1_900) }

  mutating func setDate(_ year: Int64, _ month: Int64, _ day: Int64) -> Bool {
    guard (1_970..<2_200).contains(year), (1...12).contains(month), day > 0 else { return false }
    let months = UInt64((year - 1_970) * 12 + month - 1)
    let days = Months.firstDay(ofMonth: months) + UInt64(day - 1)
    guard days < Months.firstDay(ofMonth: months + 1) else { return false }
    nanoseconds = Int64(days) * Self.day
    return true
  }

  /// `2025-01-02`, `2025/01/02`, `02.01.2025`, `1/2/25`, `20250102`, `Thu, 2 Jan 2025` or `Jan 2, 2025`.
  private mutating func readDate(_ rest: inout TimeText, format: Format) -> Bool {
    if rest.count >= 8, let date = FlowNumbers.digits(rest.base, rest.indices.prefix(8)) {
      rest.removeFirst(8)
      return setDate(date / 10_000, date / 100 % 100, date % 100)
    }
    if var after = rest.first?.isDigit == false ? rest : nil, Self.weekdayNames.contains(after.takeWord().prefix(3)) {
      after.skip("., ")
      rest = after
    }
    var (parts, named, mark) = (SIMD3<Int64>(), nil as Int?, nil as UInt8?)
    for index in 0..<3 {
      if index == 1 { mark = rest.first }
      if index > 0 { rest.skip("-/., ") }
      if let number = rest.takeNumber() {
        parts[index] = number.value
      } else {
        guard index < 2, named == nil, let month = rest.takeMonth() else { return false }
        (parts[index], named) = (month, index)
      }
    }
    let isShort = parts[2] < 100 && named == nil
    if isShort, format.shortYear == .first { return setDate(Self.fullYear(parts[0]), parts[1], parts[2]) }
    if parts[0] > 31 { return setDate(parts[0], parts[1], parts[2]) }
    if isShort, format.shortYear == nil, mark == UInt8(ascii: "-") { return false }
    let year = Self.fullYear(parts[2])
    if named == nil, parts[0] != parts[1] {
      order = parts[0] > 12 || mark == UInt8(ascii: ".") ? .dayFirst : parts[1] > 12 ? .monthFirst : format.order
    }
    let isDayFirst = order.map { $0 == .dayFirst } ?? (named != 0)
    return isDayFirst ? setDate(year, parts[1], parts[0]) : setDate(year, parts[0], parts[1])
  }

  /// - Parameter digits: as `Format.clockDigits`.
  mutating func readClock(_ text: TimeText, digits: Int = 0) -> Bool {
    // A zone could move the time to a day that `swappingDayAndMonth` does not expect.
    text.timeOfDay(digits: digits, mayHaveZone: order != .unknown).map { nanoseconds += $0 } != nil
  }
}

typealias TimeText = Slice<UnsafeBufferPointer<UInt8>>

extension TimeText {
  typealias Clock = (hour: Int64, minute: Int64, second: Int64, nanosecond: Int64)
  private static let monthNames = "jan feb mar apr may jun jul aug sep oct nov dec".split(separator: " ")

  /// Since midnight in UTC, for a zone in minutes; nil if a part is too large.
  static func nanoseconds(_ clock: Clock, isAfternoon: Bool?, zone: Int64) -> Int64? {
    guard clock.hour < 24, clock.minute < 60, clock.second < 61, abs(zone) <= 24 * 60 else { return nil }
    let hour = isAfternoon.map { clock.hour % 12 + ($0 ? 12 : 0) } ?? clock.hour
    return ((hour * 60 + clock.minute - zone) * 60 + clock.second) * 1_000_000_000 + clock.nanosecond
  }

  /// `14:00:05.25+01:00`, `140005`, `2:00 PM` or `02-PM`, and nothing after it.
  func timeOfDay(digits: Int, mayHaveZone: Bool = true) -> Int64? {
    var rest = self
    guard let clock = rest.takeClock(digits: digits) else { return nil }
    rest.skip(" ")
    if rest.dropFirst().first ?? 0 > UInt8(ascii: "9") { rest.skip("-") }
    var (word, isAfternoon) = (rest.takeWord(), nil as Bool?)
    if word == "am" || word == "pm", clock.hour <= 12 {
      rest.skip(" ")
      (isAfternoon, word) = (word == "pm", rest.takeWord())
    }
    guard word.isEmpty || word == "z" || word == "utc" || word == "gmt" else { return nil }
    guard let zone = rest.isEmpty ? 0 : mayHaveZone ? rest.takeZone() : nil else { return nil }
    return Self.nanoseconds(clock, isAfternoon: isAfternoon, zone: zone)
  }

  /// - Returns: whether any of these bytes was next.
  @discardableResult mutating func skip(_ bytes: String) -> Bool {
    let before = count
    self = drop { bytes.utf8.contains($0) }
    return count < before
  }

  private mutating func takeClock(digits: Int) -> Clock? {
    guard let (value, count) = takeNumber() else { return nil }
    var clock: Clock = (value, 0, 0, 0)
    switch isEmpty && digits > 0 ? (count <= digits ? digits : 0) : count {
    case 1, 2:
      // Some countries write 14.00.05.
      let isDotted = first == UInt8(ascii: ".")
      guard skip(isDotted ? "." : ":") else { return clock }
      guard let minute = takeNumber(), minute.count == 2 || !isDotted else { return nil }
      clock.minute = minute.value
      guard skip(isDotted ? "." : ":") else { return clock }
      guard let second = takeNumber() else { return nil }
      clock.second = second.value
    case 4: return (value / 100, value % 100, 0, 0)
    case 6: clock = (value / 10_000, value / 100 % 100, value % 100, 0)
    case 9: return (value / 10_000_000, value / 100_000 % 100, value / 1_000 % 100, value % 1_000 * 1_000_000)
    default: return nil
    }
    guard skip(".,") else { return clock }
    return takeFraction().map { (clock.hour, clock.minute, clock.second, $0) }
  }

  /// The digits after the point of a second, in nanoseconds.
  mutating func takeFraction() -> Int64? { takeNumber().map { ($1..<9).reduce($0) { value, _ in value * 10 } } }

  /// An offset from UTC that ends the text, in minutes. The zone's name may follow: `+0100 (CET)`.
  mutating func takeZone() -> Int64? {
    let sign: Int64 = first == UInt8(ascii: "-") ? -1 : 1
    guard skip("+-"), let hours = takeNumber(), let minutes = skip(":") ? takeNumber()?.value : 0 else { return nil }
    guard isEmpty || skip(" ([") && !contains(where: \.isDigit) else { return nil }
    return sign * (hours.count > 2 ? hours.value / 100 * 60 + hours.value % 100 : hours.value * 60 + minutes)
  }

  mutating func takeNumber(digitsMax: Int = 9) -> (value: Int64, count: Int)? {
    let digits = prefix(digitsMax).prefix(while: \.isDigit)
    removeFirst(digits.count)
    return FlowNumbers.digits(base, digits.indices).map { ($0, digits.count) }
  }

  mutating func takeMonth() -> Int64? { Self.monthNames.firstIndex(of: takeWord().prefix(3)).map { Int64($0 + 1) } }

  /// Letters, in lower case.
  mutating func takeWord() -> String {
    let letters = prefix { ($0 | 0x20) &- UInt8(ascii: "a") < 26 }
    removeFirst(letters.count)
    return letters.isEmpty ? "" : String(decoding: letters, as: UTF8.self).lowercased()
  }
}
