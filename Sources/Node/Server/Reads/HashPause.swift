import NIOCore

/// Throttles the reads that need the book hash, when more of the book has changed than can be hashed in one time slice.
///
/// Matching pauses while the hash is updated for these reads, because otherwise the hash might never catch up.
/// Afterwards such reads are delayed for a while, so that polling clients cannot consume most of the node's time.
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
