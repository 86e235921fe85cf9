/// The limits of a FIX session. docs/reference/fix.md#limits says what happens when each is exceeded.
package enum FIXLimits {
  static let bodyBytesMax = 16 * 1024
  /// For the ids that many answers repeat.
  static let idBytesMax = 128
  static let logonMillisecondsMax: Int64 = 5_000
  package static let heartbeatSecondsRange = 1...3_600
  static let clockErrorMillisecondsMax: UInt64 = 120_000
  /// Received messages that wait for a gap to close.
  static let earlyBytesMax = 256 * 1024
  /// Garbled bytes since the last message that arrived in sequence.
  static let garbledBytesMax = 4 * bodyBytesMax
  /// Messages since the last one that arrived in sequence. A client that fills a gap also repeats the messages that
  /// waited, with longer headers.
  static let outOfSequenceBytesMax = 4 * earlyBytesMax
  /// Sent reports that are kept for a ResendRequest.
  static let keptBytesMax = 256 * 1024
  /// A short request may cost all those bytes.
  static let resendRequestsPerMinuteMax = 10
}
