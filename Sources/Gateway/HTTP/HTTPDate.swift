import Glibc

/// A time as HTTP writes it: `Sun, 06 Nov 1994 08:49:37 GMT`.
enum HTTPDate {
  static func text(seconds: Int) -> String {
    var (time, parts) = (time_t(seconds), tm())
    gmtime_r(&time, &parts)
    // The program never leaves the C locale, so the names are English.
    var text = [CChar](repeating: 0, count: 40)
    let count = strftime(&text, text.count, "%a, %d %b %Y %H:%M:%S GMT", &parts)
    return String(decoding: text.prefix(count).map { UInt8(bitPattern: $0) }, as: UTF8.self)
  }

  /// Formats the present time at most once a second.
  struct Clock {
    private var last = (seconds: 0, text: "")

    mutating func now() -> String {
      let seconds = Glibc.time(nil)
      if seconds != last.seconds { last = (seconds, HTTPDate.text(seconds: seconds)) }
      return last.text
    }
  }
}
