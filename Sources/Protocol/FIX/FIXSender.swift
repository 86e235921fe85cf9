import DequeModule

/// The sending half of a FIX session. It numbers and frames messages, and keeps the newest reports to answer a
/// ResendRequest.
struct FIXSender: Sendable {
  var target = ""
  private(set) var output: [UInt8] = []
  private(set) var lastNumber = 0
  private(set) var sentAtMilliseconds: Int64 = 0
  private var kept: Deque<(number: Int, time: FIXTime, body: FIXBody)> = []
  private var keptBytes = 0
  /// The number of the newest report that is no longer kept.
  private var lastForgotten = 0

  mutating func takeOutput() -> [UInt8] { exchange(&output, with: []) }

  mutating func send(_ body: FIXBody, _ now: FIXSession.Moment) {
    lastNumber += 1
    write(body, number: lastNumber, firstSent: nil, now)
    guard body.type.isResent else { return }
    kept.append((lastNumber, now.time, body))
    keptBytes += body.bytes.count
    forget(beyondBytes: FIXLimits.keptBytesMax)
  }

  mutating func forget(beyondBytes limit: Int) {
    while keptBytes > limit, let oldest = kept.popFirst() {
      keptBytes -= oldest.body.bytes.count
      lastForgotten = oldest.number
    }
  }

  mutating func restartNumbers() { (lastNumber, kept, keptBytes, lastForgotten) = (0, [], 0, 0) }

  /// Sends the reports among these messages again, and gap-fills the others.
  /// - Returns: false, and sends nothing, if a gap fill might hide a report.
  mutating func resend(_ numbers: ClosedRange<Int>, _ now: FIXSession.Moment) -> Bool {
    guard numbers.lowerBound > lastForgotten else { return false }
    var next = numbers.lowerBound
    for (number, time, body) in kept where numbers.contains(number) {
      fillGap(next..<number, now)
      // The clock may have gone back, and a client rejects a message that was first sent in the future.
      write(body, number: number, firstSent: time.milliseconds < now.time.milliseconds ? time : now.time, now)
      next = number + 1
    }
    fillGap(next..<numbers.upperBound + 1, now)
    return true
  }

  private mutating func fillGap(_ gap: Range<Int>, _ now: FIXSession.Moment) {
    if gap.isEmpty { return }
    let fill = FIXBody(.sequenceReset) {
      $0.add(.gapFillFlag, true)
      $0.add(.newSeqNo, gap.upperBound)
    }
    write(fill, number: gap.lowerBound, firstSent: now.time, now)
  }

  private mutating func write(_ body: FIXBody, number: Int, firstSent: FIXTime?, _ now: FIXSession.Moment) {
    if output.isEmpty { output.reserveCapacity(960) }
    body.frame(from: FIXSession.compID, to: target, number: number, at: now.time, firstSent: firstSent, into: &output)
    sentAtMilliseconds = now.uptimeMilliseconds
  }
}
