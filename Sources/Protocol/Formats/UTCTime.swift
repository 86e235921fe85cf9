import Glibc

/// A time in UTC, to the millisecond.
package struct UTCTime: Hashable, Sendable, CustomStringConvertible {
  package static let forms = "a date or time in UTC, such as 2026-01-31 or 2026-01-31T12:00:00Z"

  /// Since 1970.
  package let milliseconds: UInt64

  package init(milliseconds: UInt64) { self.milliseconds = milliseconds }

  /// Reads `2026-01-31`, which may continue with `T12:00`, `:00`, `.000` and `Z`.
  /// - Returns: nil for any other text, and for a day that the calendar lacks.
  package init?(_ text: String) {
    let given = text.utf8.dropLast(text.utf8.last == UInt8(ascii: "Z") ? 1 : 0)
    guard [10, 16, 19, 23].contains(given.count) else { return nil }
    var whole = Array(given) + "0000-00-00T00:00:00.000Z".utf8.dropFirst(given.count)
    if whole[10] == UInt8(ascii: " ") { whole[10] = UInt8(ascii: "T") }
    func number(_ places: Range<Int>) -> Int32 { Int32(String(decoding: whole[places], as: UTF8.self)) ?? 0 }
    var parts = tm()
    (parts.tm_year, parts.tm_mon, parts.tm_mday) = (number(0..<4) - 1_900, number(5..<7) - 1, number(8..<10))
    (parts.tm_hour, parts.tm_min, parts.tm_sec) = (number(11..<13), number(14..<16), number(17..<19))
    milliseconds = UInt64(clamping: timegm(&parts) * 1_000 + Int(number(20..<23)))
    guard description.utf8.elementsEqual(whole) else { return nil }
  }

  /// `2026-01-31T12:00:00.000Z`
  package var description: String {
    text("%Y-%m-%dT%H:%M:%S.") + String(1_000 + milliseconds % 1_000).dropFirst() + "Z"
  }

  package func text(_ format: String) -> String { Self.text(seconds: milliseconds / 1_000, format) }

  /// - Parameter format: as `strftime` takes it. The program never leaves the C locale, so names are English.
  package static func text(seconds: some BinaryInteger, _ format: String = "%Y-%m-%dT%H:%M:%SZ") -> String {
    var (time, parts) = (time_t(clamping: seconds), tm())
    gmtime_r(&time, &parts)
    return String(unsafeUninitializedCapacity: 64) { room in
      room.withMemoryRebound(to: CChar.self) { text in
        text.baseAddress.map { strftime($0, text.count, format, &parts) } ?? 0
      }
    }
  }
}
