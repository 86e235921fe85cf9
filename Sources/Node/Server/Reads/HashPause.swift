import NIOCore

/// Paces the reads that name the book hash while more has changed than one slice can hash.
///
/// Matching pauses for their slices, which could otherwise never catch up. Then the readers rest, so that polling
/// cannot take most of the time.
struct HashPause {
  private static let restFactor: Int64 = 4
  private static let restMax = TimeAmount.milliseconds(250)
  private static let readsPerPauseMax = 256

  /// When the pause began, and how many reads it still serves. Later ones wait for the next.
  private var pause: (start: NIODeadline, reads: Int)?
  private(set) var restEnd = NIODeadline.distantPast

  var isOn: Bool { pause != nil }

  /// - Parameter prepare: does a slice, and returns whether the hash is ready.
  /// - Returns: whether one of the waiting reads may run now.
  mutating func allowsRead(of waiting: Int, at now: NIODeadline, prepare: () -> Bool) -> Bool {
    guard now >= restEnd else { return false }
    guard prepare() else {
      pause = pause ?? (now, waiting)
      return false
    }
    if let (start, reads) = pause {
      let rest = min((now - start) * Self.restFactor, Self.restMax)
      pause = reads > 1 ? (start, min(reads - 1, Self.readsPerPauseMax)) : nil
      if pause == nil { restEnd = now + rest }
    }
    return true
  }
}
