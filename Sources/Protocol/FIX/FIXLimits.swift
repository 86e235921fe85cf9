/// The bounds of a session. docs/reference/fix.md#limits says what happens beyond each.
package enum FIXLimits {
  package static let bodyBytesMax = 16 * 1024
  /// For the ids that many answers repeat.
  package static let idBytesMax = 128
  package static let logonMillisecondsMax: Int64 = 5_000
  package static let heartbeatSecondsRange = 1...3_600
  package static let clockErrorMillisecondsMax: UInt64 = 120_000
  /// Received messages that wait for a gap to close.
  package static let earlyBytesMax = 256 * 1024
  /// Sent reports that are kept for a ResendRequest.
  package static let keptBytesMax = 256 * 1024
  /// A short request may cost all those bytes.
  package static let resendRequestsPerMinuteMax = 10
}
