import NIOCore

/// Paces the fetching of older history rows: decides when a fetcher runs its next step.
struct FetchPace {
  static let restMin = TimeAmount.milliseconds(250)
  static let restMax = TimeAmount.seconds(60)
  /// While the node takes orders, a write is followed by a pause of this many times its length.
  private static let pauseFactor: Int64 = 4

  var nextStep = NIODeadline.now()
  private(set) var nextRest = FetchPace.restMin
  /// Counts the resets, so that a late answer is ignored.
  private(set) var generation = 0

  /// Whether the other members have been asked in vain four times.
  var hasAskedInVain: Bool { nextRest >= Self.restMin * 16 }

  mutating func reset() { (nextStep, nextRest, generation) = (.now(), Self.restMin, generation + 1) }

  mutating func pause(afterWriting time: TimeAmount, isNodeIdle: Bool, at now: NIODeadline) {
    nextStep = now + (isNodeIdle ? .zero : time * Self.pauseFactor)
  }

  /// Each rest is twice as long as the one before.
  mutating func rest() { (nextStep, nextRest) = (.now() + nextRest, min(nextRest * 2, Self.restMax)) }
}
