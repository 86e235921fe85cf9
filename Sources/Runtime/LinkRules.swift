/// The rules for connections between nodes, real or simulated.
package enum LinkRules {
  /// A link on which nothing came for this long is half-open, unless tallies name its peer as heard.
  package static let silenceMicroseconds: UInt64 = 2_000_000

  /// Whether a new connection to a node takes the place of the one that there is.
  ///
  /// Two nodes may dial each other at once. Both keep the connection that the lesser one dialled, unless the other side
  /// has been restarted since: then the newer one is the live one.
  package static func replaces(isDialledHere: Bool, isLesser: Bool, isSameProcess: Bool) -> Bool {
    isDialledHere == isLesser || !isSameProcess
  }
}
