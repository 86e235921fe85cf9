import Glibc

/// A time as HTTP writes it: `Sun, 06 Nov 1994 08:49:37 GMT`.
enum HTTPDate {
  static func text(seconds: Int) -> String { UTCTime.text(seconds: seconds, "%a, %d %b %Y %H:%M:%S GMT") }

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
