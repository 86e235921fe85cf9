/// Counts the received and the lost frames on one link, from gaps in the serial numbers of the last few dozen
/// `Announcement` messages.
struct FrameLoss: Sendable {
  private(set) var received = 0
  private(set) var lost = 0
  private var highest: UInt64?
  /// Bit i is set if the announcement numbered `highest` − i has arrived, or must not be counted as lost.
  private var seen = UInt64.max
  private static let windowSize = 64
  /// Frames may be reordered, so a missing number counts as lost only once a number this much higher has arrived. A
  /// larger value would make the node too slow to detect loss.
  private static let reorderingMax = 2
  /// A larger jump in the numbers does not count as frame loss. It indicates an interrupted link, or a peer that
  /// numbers its announcements incorrectly.
  private static let gapMax: UInt64 = 8

  /// Records the arrival of an announcement.
  /// - Returns: whether an earlier announcement now counts as lost.
  mutating func receive(number: UInt64) -> Bool {
    let before = lost
    if let highest, number <= highest {
      let behind = highest - number
      guard behind < UInt64(Self.windowSize), seen & 1 << behind == 0 else { return false }
      seen |= 1 << behind
      if behind >= UInt64(Self.reorderingMax) { lost = max(0, lost - 1) }
    } else {
      advance(number)
    }
    received += 1
    let hasLost = lost > before
    if received + lost >= Self.windowSize {
      received /= 2
      lost /= 2
    }
    return hasLost
  }

  private mutating func advance(_ number: UInt64) {
    let step = highest.map { number - $0 } ?? .max
    highest = number
    guard step <= Self.gapMax else {
      seen = .max
      return
    }
    for _ in 0..<step {
      if seen & 1 << (Self.reorderingMax - 1) == 0 { lost += 1 }
      seen <<= 1
    }
    seen |= 1
  }

  mutating func reset() {
    received = 0
    lost = 0
  }
}

/// Classifies the frame loss on this node's links as negligible, noticeable (`isLossy`) or heavy (`isHeavy`).
struct LossEstimator: Sendable {
  /// Loss is so high that this node asks its peers to push every batch to it over all its gossip links. With less loss,
  /// the node only requests the batches that it misses.
  private(set) var isHeavy = false
  /// Loss is high enough to affect repair requests too, so the node repairs gaps more eagerly. See `Repairs.isLossy`.
  private(set) var isLossy = false
  /// Whether a frame was lost since the last call of `hasExpired`.
  private var hasNewLoss = false
  private var lastLossMicroseconds: UInt64 = 0

  /// The thresholds for `isHeavy` and `isLossy`, in lost frames per thousand. Each state ends when the loss falls below
  /// half of its threshold.
  private static let heavyPerMille = 100
  private static let lossyPerMille = 30
  /// The minimum number of lost frames before `isLossy` or `isHeavy` is set. Fewer are too small a sample.
  private static let lostMin = 3
  /// The estimate expires when no frame has been lost for this long.
  static let expiryMicroseconds: UInt64 = 3_000_000

  mutating func update(received: Int, lost: Int, isNew: Bool) {
    hasNewLoss = hasNewLoss || isNew
    let lostPerMille = lost * 1_000 / max(1, received + lost)
    let isEnough = lost >= Self.lostMin
    isHeavy = isHeavy ? 2 * lostPerMille >= Self.heavyPerMille : isEnough && lostPerMille >= Self.heavyPerMille
    isLossy =
      isHeavy || (isLossy ? 2 * lostPerMille >= Self.lossyPerMille : isEnough && lostPerMille >= Self.lossyPerMille)
  }

  /// - Returns: whether the estimate still says lossy, although no frame has been lost for `expiryMicroseconds`.
  mutating func hasExpired(nowMicroseconds now: UInt64) -> Bool {
    if hasNewLoss { lastLossMicroseconds = now }
    hasNewLoss = false
    return isLossy && now >= lastLossMicroseconds + Self.expiryMicroseconds
  }
}
