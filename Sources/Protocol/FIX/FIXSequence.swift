import DequeModule

/// The receiving half of a FIX session: the next expected MsgSeqNum, and the messages that arrived out of sequence.
struct FIXSequence: Sendable {
  var expected = 1
  /// Ascending by number.
  private var early: Deque<(number: Int, message: FIXMessage)> = []
  private var earlyBytes = 0
  /// A ResendRequest is in flight for the messages below this number.
  private var requestedBelow = 0

  var hasGap: Bool { !early.isEmpty }

  /// - Returns: false if too much waits.
  mutating func keep(_ message: FIXMessage, number: Int) -> Bool {
    let index = early.lastIndex { $0.number <= number }
    if let index, early[index].number == number { return true }
    early.insert((number, message), at: (index ?? -1) + 1)
    earlyBytes += message.byteCount
    return earlyBytes <= FIXLimits.earlyBytesMax
  }

  /// The kept message whose turn has come. It drops those that a SequenceReset has skipped.
  mutating func takeDue() -> FIXMessage? {
    while let (number, message) = early.first, number <= expected {
      early.removeFirst()
      earlyBytes -= message.byteCount
      if number == expected { return message }
    }
    return nil
  }

  /// - Returns: true once for each gap.
  mutating func takeNewGap() -> Bool {
    guard let first = early.first, first.number > expected, expected >= requestedBelow else { return false }
    requestedBelow = first.number
    return true
  }
}
