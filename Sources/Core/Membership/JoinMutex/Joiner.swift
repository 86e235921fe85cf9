import Primitives

/// A node's way to membership. It takes the join mutex and asks members, one after the other, to sponsor it.
///
/// ```
/// resting ─ due ─▶ asking ─ majority of grants ─▶ holding ─ admitted ─▶ gone
///    ▲               │ no majority in 200 ms        │ lease over
///    └───────────────┴──────────────────────────────┘
/// ```
/// After a failed attempt the joiner backs off for a random time. Members that refuse say how long their votes stay
/// lent. If a majority of the votes is free before the back-off ends, the joiner retries then. It adds a short delay
/// that depends on its node id, so that joiners do not all retry at once.
struct Joiner: Sendable {
  enum State: Sendable {
    /// Can transition to: asking.
    case resting(untilMicroseconds: UInt64)
    /// Can transition to: holding, resting.
    case asking(sinceMicroseconds: UInt64)
    /// Can transition to: resting.
    case holding(untilMicroseconds: UInt64, nextJoinMicroseconds: UInt64)
  }

  var name: String
  let token: StoreToken
  var state: State
  private(set) var ballot: LeaseBallot
  var votes: [Certificate.Vote] = []
  /// Electors that have refused this attempt.
  private(set) var denials: [Denial] = []
  /// When those that have not answered are asked again.
  var nextRequestMicroseconds: UInt64 = 0
  /// The highest round that anybody has mentioned.
  private(set) var roundSeen: UInt64 = 0
  /// How often a majority did not answer in time.
  var attempts: UInt64 = 0
  /// Which member is asked next, by rank.
  var sponsor: Int

  struct Denial: Sendable {
    var member: OriginIndex
    /// Until when its vote is lent, as far as it has said.
    var untilMicroseconds: UInt64
  }

  init(name: String, token: StoreToken, node: NodeID, sponsor: Int, nowMicroseconds now: UInt64) {
    self.name = name
    self.token = token
    self.sponsor = sponsor
    state = .resting(untilMicroseconds: now)
    ballot = LeaseBallot(round: 0, node: node)
  }

  var isResting: Bool { if case .resting = state { true } else { false } }

  mutating func ask(round: UInt64, nowMicroseconds now: UInt64) {
    ballot = LeaseBallot(round: round, node: ballot.node)
    votes.removeAll()
    denials.removeAll()
    state = .asking(sinceMicroseconds: now)
  }

  func hasDenial(of member: OriginIndex) -> Bool { denials.contains { $0.member == member } }

  mutating func noteDenial(by member: OriginIndex, highest: LeaseBallot, untilMicroseconds: UInt64) {
    roundSeen = max(roundSeen, highest.round)
    if isResting || hasDenial(of: member) { return }
    denials.append(Denial(member: member, untilMicroseconds: untilMicroseconds))
  }

  /// Waits for the next attempt.
  /// - Parameter left: see `leftMicroseconds`.
  mutating func rest(leftMicroseconds left: UInt64?, nowMicroseconds now: UInt64, _ generator: inout SeededGenerator) {
    // Each failed attempt doubles the spread, so that even many joiners find a turn each.
    let spread = ViewLimits.leaseBackoffMicroseconds << min(attempts, ViewLimits.leaseBackoffDoublingsMax)
    var wait = ViewLimits.leaseBackoffMicroseconds + generator.below(spread)
    // The end of the leases only shortens the wait: their holder may release them earlier.
    if let left { wait = min(wait, left + jitter(ViewLimits.leaseReturnMicroseconds)) }
    attempts += 1
    state = .resting(untilMicroseconds: now + wait)
  }

  /// How long it takes until a majority of the votes can be had; nil if the denials leave a majority free.
  /// - Complexity: O(electors²).
  func leftMicroseconds(of electors: [OriginIndex], needed: Int, nowMicroseconds now: UInt64) -> UInt64? {
    let ends = electors.map { elector in denials.first { $0.member == elector }?.untilMicroseconds ?? 0 }
    let last = ends.sorted(on: \.self)[needed - 1]
    return last > now ? last - now : nil
  }

  /// A delay from 1 to `bound`. It differs from joiner to joiner, and from attempt to attempt.
  private func jitter(_ bound: UInt64) -> UInt64 {
    var bits: UInt64 = 0xCBF2_9CE4_8422_2325 ^ attempts
    for byte in ballot.node.hash.bytes { bits = (bits ^ UInt64(byte)) &* 0x100_0000_01B3 }
    return 1 + (bits ^ bits &>> 32) % bound
  }

  /// The fencing token under which this node holds the mutex now.
  func held(nowMicroseconds now: UInt64) -> LeaseBallot? {
    guard case .holding(let until, _) = state, now < until else { return nil }
    return ballot
  }
}
