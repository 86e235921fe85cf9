/// The rules for connections between nodes, real or simulated.
package enum LinkRules {
  /// A link on which nothing came for this long is half-open, unless tallies name its peer as heard.
  static let silenceMicroseconds: UInt64 = 2_000_000

  /// Whether a new connection to a node takes the place of the one that there is.
  ///
  /// Two nodes may dial each other at once. Both keep the connection that the lesser one dialled, unless the other side
  /// has been restarted since: then the newer one is the live one.
  package static func replaces(isDialledHere: Bool, isLesser: Bool, isSameProcess: Bool) -> Bool {
    isDialledHere == isLesser || !isSameProcess
  }
}

/// The idle timeout of a node's links.
///
/// A node that has stalled extends the timeout for a while. An overloaded host stalls the node's peers too, and
/// reconnecting would add handshakes to the load.
package struct LinkTimeout: Sendable {
  /// A longer time between two checks is a stall.
  static let stallMicroseconds: UInt64 = 1_000_000
  /// The timeout after a stall. Even a node that keeps stalling closes a half-open link.
  static let microsecondsMax: UInt64 = 8_000_000

  private var checkedMicroseconds: UInt64?
  private var patientUntilMicroseconds: UInt64 = 0

  package init() {}

  /// Returns the timeout for a check at this time, in microseconds.
  package mutating func check(nowMicroseconds now: UInt64) -> UInt64 {
    if let checkedMicroseconds, now > checkedMicroseconds + Self.stallMicroseconds {
      patientUntilMicroseconds = now + LinkRules.silenceMicroseconds
    }
    checkedMicroseconds = now
    return now < patientUntilMicroseconds ? Self.microsecondsMax : LinkRules.silenceMicroseconds
  }
}
