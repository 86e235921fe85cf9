/// When each request of a load was sent, and when its final answer came. Times are `Timing.wallMicroseconds`.
package struct AnswerTimes: Sendable {
  struct Request: Sendable {
    var sent: UInt64
    /// Nil if no final answer came.
    var answered: UInt64?
  }

  var requests: [Request] = []

  /// The times between consecutive answers in the window. Its start and its end count as answers.
  package func gaps(in window: Range<UInt64>) -> [UInt64] {
    let times = requests.compactMap(\.answered).filter(window.contains).sorted()
    return zip([window.lowerBound] + times, times + [window.upperBound]).map { $1 - $0 }
  }

  /// The latencies of the requests that were sent in the window and answered at any time.
  package func latencies(in window: Range<UInt64>) -> [UInt64] {
    requests.filter { window.contains($0.sent) }.compactMap { request in request.answered.map { $0 - request.sent } }
  }

  package func unanswered(in window: Range<UInt64>) -> Int {
    requests.count { window.contains($0.sent) && $0.answered == nil }
  }
}
