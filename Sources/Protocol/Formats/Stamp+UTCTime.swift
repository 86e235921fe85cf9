import Primitives

extension Stamp {
  /// `2026-11-21T22:19:07Z`, rounded up.
  package var utcText: String { UTCTime.text(seconds: milliseconds / 1_000 + 1) }
}
