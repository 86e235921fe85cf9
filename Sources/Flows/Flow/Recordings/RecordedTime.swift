import Primitives

/// Parses a time from 1970 to 2199, in the formats that market data and spreadsheets use.
package struct RecordedTime {
  /// The order of day and month in a date such as `1/2/2025`.
  enum DateOrder { case dayFirst, monthFirst, unknown }

  package static let forms = "a time from 1970 on, such as 2025-01-02T14:00 or 1735826400"
  private static let secondsMax: Int64 = 7_258_118_400
  private static let second: Int64 = 1_000_000_000
  private static let day = 86_400 * second
  private static let monthNames = "jan feb mar apr may jun jul aug sep oct nov dec".split(separator: " ")

  /// Since 1970. A date of unknown order is read with the month first.
  package private(set) var nanoseconds: Int64 = 0
  /// Nil if the form of the text allows only one.
  private(set) var order: DateOrder?
  /// The written digits of a number such as 1.73578E+15, which may have lost its others.
  private(set) var shortDigits: UInt128?

  /// - Returns: nil also for a date that can be read in two ways.
  package init?(_ text: String) {
    var text = text
    guard let time = text.withUTF8({ RecordedTime($0, countsDays: false) }), time.order != .unknown else { return nil }
    self = time
  }

  /// - Parameter countsDays: whether a number such as 45659.5 is a spreadsheet's count of days.
  init?(_ text: UnsafeBufferPointer<UInt8>, countsDays: Bool) {
    if let number = try? FlowNumber(text, habit: .point) {
      guard read(number, countsDays: countsDays) else { return nil }
    } else {
      var rest = text[...]
      guard readDate(&rest), readClock(&rest), rest.isEmpty else { return nil }
    }
    guard (0..<Self.secondsMax * Self.second).contains(nanoseconds) else { return nil }
  }

  /// The same time of day on the date with day and month exchanged.
  /// - Precondition: the day is 12 at most.
  static func swappingDayAndMonth(_ nanoseconds: Int64) -> Int64 {
    let days = UInt64(nanoseconds / day)
    let month = Months.month(ofDay: days)
    let swapped = Months.firstDay(ofMonth: month / 12 * 12 + days - Months.firstDay(ofMonth: month)) + month % 12
    return Int64(swapped) * day + nanoseconds % day
  }

  /// Seconds, milliseconds, microseconds or nanoseconds, by the number's size; or a date such as 20250102.
  private mutating func read(_ number: FlowNumber, countsDays: Bool) -> Bool {
    guard !number.isNegative, let billionths = number.rounded(decimals: 9) else { return false }
    if number.exponent > 0 { shortDigits = number.digits }
    let whole = Int64(clamping: billionths / UInt128(Self.second))
    if (19_700_101...21_991_231).contains(whole), setDate(whole / 10_000, whole / 100 % 100, whole % 100) {
      return true
    }
    if countsDays, (25_569..<100_000).contains(whole) {
      nanoseconds = (Int64(billionths) * 86_400 - 25_569 * Self.day + Self.second / 2) / Self.second * Self.second
      return true
    }
    var perSecond: Int64 = 1
    while perSecond < Self.second, whole >= 100_000_000_000 * perSecond { perSecond *= 1_000 }
    nanoseconds = Int64(clamping: billionths / UInt128(perSecond))
    return true
  }

  private mutating func setDate(_ year: Int64, _ month: Int64, _ day: Int64) -> Bool {
    guard (1_970..<2_200).contains(year), (1...12).contains(month), day > 0 else { return false }
    let months = UInt64((year - 1_970) * 12 + month - 1)
    let days = Months.firstDay(ofMonth: months) + UInt64(day - 1)
    guard days < Months.firstDay(ofMonth: months + 1) else { return false }
    nanoseconds = Int64(days) * Self.day
    return true
  }

  /// `2025-01-02`, `2025/01/02`, `02.01.2025`, `1/2/25`, `2 Jan 2025` or `Jan 2, 2025`.
  private mutating func readDate(_ rest: inout Text) -> Bool {
    var (parts, named, mark) = (SIMD3<Int64>(), nil as Int?, nil as UInt8?)
    for place in 0..<3 {
      if place == 1 { mark = rest.first }
      if place > 0 { rest.skip("-/., ") }
      if let number = rest.takeNumber() {
        parts[place] = number.value
      } else {
        let word = rest.takeWord().prefix(3)
        guard place < 2, named == nil, let month = Self.monthNames.firstIndex(of: word) else { return false }
        (parts[place], named) = (Int64(month + 1), place)
      }
    }
    if parts[0] > 31 { return setDate(parts[0], parts[1], parts[2]) }
    // 25-01-02 may begin with its year.
    if parts[2] < 100, named == nil, mark == UInt8(ascii: "-") { return false }
    let year = parts[2] >= 100 ? parts[2] : parts[2] + (parts[2] < 70 ? 2_000 : 1_900)
    if named == nil, mark != UInt8(ascii: "."), parts[0] != parts[1] {
      order = parts[0] > 12 ? .dayFirst : parts[1] > 12 ? .monthFirst : .unknown
    }
    let isDayFirst = order.map { $0 == .dayFirst } ?? (named != 0)
    return isDayFirst ? setDate(year, parts[1], parts[0]) : setDate(year, parts[0], parts[1])
  }

  /// Nothing, `T14:00:05.25+01:00`, `2:00 PM` or `02-PM`.
  private mutating func readClock(_ rest: inout Text) -> Bool {
    rest.skip("Tt, ")
    guard var hour = rest.takeNumber()?.value else { return true }
    guard let minute = rest.skip(":") ? rest.takeNumber()?.value : 0,
      let second = rest.skip(":") ? rest.takeNumber()?.value : 0,
      let fraction = rest.skip(".,") ? rest.takeNumber() : (0, 9), hour < 24, minute < 60, second < 61
    else { return false }
    rest.skip(" ")
    if rest.dropFirst().first ?? 0 > UInt8(ascii: "9") { rest.skip("-") }
    var word = rest.takeWord()
    if word == "am" || word == "pm" {
      guard hour <= 12 else { return false }
      hour = hour % 12 + (word == "pm" ? 12 : 0)
      rest.skip(" ")
      word = rest.takeWord()
    }
    guard word.isEmpty || word == "z" || word == "utc" || word == "gmt" else { return false }
    var zone: Int64 = 0
    let sign: Int64 = rest.first == UInt8(ascii: "-") ? -1 : 1
    // A zone could move the time to a day that `swappingDayAndMonth` does not expect.
    if order == nil, rest.skip("+-") {
      guard let first = rest.takeNumber(), let minutes = rest.skip(":") ? rest.takeNumber()?.value : 0 else {
        return false
      }
      zone = first.count > 2 ? first.value / 100 * 60 + first.value % 100 : first.value * 60 + minutes
    }
    guard zone <= 24 * 60 else { return false }
    nanoseconds += ((hour * 60 + minute - sign * zone) * 60 + second) * Self.second
    nanoseconds += (fraction.count..<9).reduce(fraction.value) { value, _ in value * 10 }
    return true
  }
}

private typealias Text = Slice<UnsafeBufferPointer<UInt8>>

extension Text {
  /// - Returns: whether any of these bytes was next.
  @discardableResult fileprivate mutating func skip(_ bytes: String) -> Bool {
    let before = count
    self = drop { bytes.utf8.contains($0) }
    return count < before
  }

  /// One to nine digits.
  fileprivate mutating func takeNumber() -> (value: Int64, count: Int)? {
    let digits = prefix(9).prefix { $0 &- UInt8(ascii: "0") < 10 }
    removeFirst(digits.count)
    return FlowNumbers.digits(base, digits.indices).map { ($0, digits.count) }
  }

  /// Letters, in lower case.
  fileprivate mutating func takeWord() -> String {
    let letters = prefix { ($0 | 0x20) &- UInt8(ascii: "a") < 26 }
    removeFirst(letters.count)
    return letters.isEmpty ? "" : String(decoding: letters, as: UTF8.self).lowercased()
  }
}
