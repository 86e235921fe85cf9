import Glibc

/// Formats a time as an HTTP date: `Sun, 06 Nov 1994 08:49:37 GMT`.
enum HTTPDate {
  static func text(seconds: Int) -> String { UTCTime.text(seconds: seconds, "%a, %d %b %Y %H:%M:%S GMT") }

  /// Caches the formatted current time, so that it is formatted at most once per second.
  struct Clock {
    private var last = (seconds: 0, text: "")

    mutating func now() -> String {
      let seconds = Glibc.time(nil)
      if seconds != last.seconds { last = (seconds, HTTPDate.text(seconds: seconds)) }
      return last.text
    }
  }
}
