import Formats

extension UTCTime {
  /// From 2001 to 2286.
  private static let likelyMilliseconds: Range<UInt64> = 1_000_000_000_000..<10_000_000_000_000

  /// Whether a number that gave this time was probably meant otherwise: as seconds, or as the digits of a date.
  /// Clients send 0 or 1 for "from the beginning".
  package var isDoubtful: Bool { milliseconds > 1 && !Self.likelyMilliseconds.contains(milliseconds) }
}
