/// Which of the last few dozen announcements over one link came, by their numbers.
struct FrameLoss: Sendable {
  private(set) var came = 0
  private(set) var lost = 0
  private var highest: UInt64?
  /// Bit i is set if number `highest` − i has arrived or is not counted.
  private var seen = UInt64.max
  private static let remembered = 64
  /// A number counts as lost once one so much later has come: frames may overtake each other. With more it takes too
  /// long until a node knows that it loses some.
  private static let overtakenMax = 2
  /// More than that at once are no lost frames but a link that was cut, or a peer that counts as it likes.
  private static let gapMax: UInt64 = 8

  /// - Returns: whether that makes any number lost.
  mutating func receive(number: UInt64) -> Bool {
    let before = lost
    if let highest, number <= highest {
      let behind = highest - number
      guard behind < UInt64(Self.remembered), seen & 1 << behind == 0 else { return false }
      seen |= 1 << behind
      if behind >= UInt64(Self.overtakenMax) { lost = max(0, lost - 1) }
    } else {
      note(number)
    }
    came += 1
    let hasLost = lost > before
    if came + lost >= Self.remembered {
      came /= 2
      lost /= 2
    }
    return hasLost
  }

  private mutating func note(_ number: UInt64) {
    let step = highest.map { number - $0 } ?? .max
    highest = number
    guard step <= Self.gapMax else {
      seen = .max
      return
    }
    for _ in 0..<step {
      if seen & 1 << (Self.overtakenMax - 1) == 0 { lost += 1 }
      seen <<= 1
    }
    seen |= 1
  }

  mutating func forget() {
    came = 0
    lost = 0
  }
}

/// Estimates how badly this node's links lose frames.
struct LossWatch: Sendable {
  /// So many are lost that payloads are wanted over all links of the mesh. Otherwise a node requests its gaps.
  private(set) var isHeavy = false
  /// Enough that requests get lost as well: two peers are asked at once, with little grace, and rounds are shorter.
  private(set) var isThere = false
  /// Something was lost since the last look at the time.
  private var isFresh = false
  private var seenMicroseconds: UInt64 = 0

  /// Shares of all frames. A state ends when the loss falls to half of its threshold.
  private static let heavyPerMille = 100
  private static let perMille = 30
  /// Fewer say little.
  private static let lostMin = 3
  /// If nothing is lost for so long, nothing was.
  static let lossMicroseconds: UInt64 = 3_000_000

  mutating func look(came: Int, lost: Int, isNew: Bool) {
    isFresh = isFresh || isNew
    let share = lost * 1_000 / max(1, came + lost)
    let isEnough = lost >= Self.lostMin
    isHeavy = isHeavy ? 2 * share >= Self.heavyPerMille : isEnough && share >= Self.heavyPerMille
    isThere = isHeavy || (isThere ? 2 * share >= Self.perMille : isEnough && share >= Self.perMille)
  }

  /// - Returns: whether what is known of it is out of date.
  mutating func hasEnded(nowMicroseconds now: UInt64) -> Bool {
    if isFresh { seenMicroseconds = now }
    isFresh = false
    return isThere && now >= seenMicroseconds + Self.lossMicroseconds
  }
}
