import Primitives

/// A UTCTimestamp: `20261229-05:12:57.250`.
package struct FIXTime: Equatable, Sendable {
  package static let dayMilliseconds: UInt64 = 86_400_000
  /// The end of the year 9999. Later times have no spelling.
  static let millisecondsMax: UInt64 = 253_402_300_799_999

  static let textBytes = 21

  /// Since 1970.
  package let milliseconds: UInt64

  package init(milliseconds: UInt64) { self.milliseconds = min(milliseconds, Self.millisecondsMax) }

  /// Reads a time with up to twelve decimals, and drops those beyond the millisecond.
  package init?(_ text: ArraySlice<UInt8>) {
    let start = text.startIndex
    func number(at index: Int, after mark: Unicode.Scalar, max: Int) -> Int? {
      guard text[start + index - 1] == UInt8(ascii: mark) else { return nil }
      return Int(digits: text[start + index..<start + index + 2]).flatMap { $0 <= max ? $0 : nil }
    }
    guard (17...30).contains(text.count), let day = FIXTime(date: text.prefix(8)),
      let hour = number(at: 9, after: "-", max: 23), let minute = number(at: 12, after: ":", max: 59),
      let second = number(at: 15, after: ":", max: 60)
    else { return nil }
    var fraction = 0
    if text.count > 17 {
      let digits = text.dropFirst(18)
      guard text[start + 17] == UInt8(ascii: "."), let value = Int(digits: digits) else { return nil }
      fraction = digits.indices.reduce(value * 1_000) { rest, _ in rest / 10 }
    }
    self.init(milliseconds: day.milliseconds + UInt64(((hour * 60 + minute) * 60 + second) * 1_000 + fraction))
  }

  /// The start of a day: `20261229`.
  package init?(date text: ArraySlice<UInt8>) {
    guard text.count == 8, let digits = Int(digits: text) else { return nil }
    let (year, month, day) = (digits / 10_000, digits / 100 % 100, digits % 100)
    guard year >= 1_970, (1...12).contains(month), day >= 1 else { return nil }
    let months = UInt64((year - 1_970) * 12 + month - 1)
    let days = Months.firstDay(ofMonth: months) + UInt64(day - 1)
    guard days < Months.firstDay(ofMonth: months + 1) else { return nil }
    self.init(milliseconds: days * Self.dayMilliseconds)
  }

  func write(to text: inout TextCursor) {
    writeDate(to: &text)
    text.write(byte: UInt8(ascii: "-"))
    writeTimeOfDay(to: &text)
  }

  func writeDate(to text: inout TextCursor) {
    let day = milliseconds / Self.dayMilliseconds
    let month = Months.month(ofDay: day)
    let dayOfMonth = day - Months.firstDay(ofMonth: month) + 1
    text.write(digitsOf: (1_970 + month / 12) * 10_000 + (month % 12 + 1) * 100 + dayOfMonth)
  }

  func writeTimeOfDay(to text: inout TextCursor) {
    text.write(milliseconds / 3_600_000 % 24, width: 2)
    text.write(byte: UInt8(ascii: ":"))
    text.write(milliseconds / 60_000 % 60, width: 2)
    text.write(byte: UInt8(ascii: ":"))
    text.write(milliseconds / 1_000 % 60, width: 2)
    text.write(byte: UInt8(ascii: "."))
    text.write(milliseconds % 1_000, width: 3)
  }
}
