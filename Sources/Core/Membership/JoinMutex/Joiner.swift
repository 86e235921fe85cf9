import Primitives

/// The state machine of a node that wants to become a member. The node acquires the join mutex, and then asks one
/// member after another to sponsor it, which means to propose a view that includes it.
///
/// ```
/// backingOff ─ timer ─▶ requesting ─ majority of grants ─▶ holding ─ admitted ─▶ done
///     ▲                     │ refused, or timed out           │ lease expired, or refused
///     └─────────────────────┴─────────────────────────────────┘
/// ```
/// After a failed attempt the joiner backs off for a random time. A member that refuses reports how long its vote stays
/// leased. If a majority of the votes becomes free before the back-off ends, the joiner retries at that time. It adds a
/// short delay that depends on its node id, so that joiners do not all retry at once.
struct Joiner: Sendable {
  enum State: Sendable {
    /// Waits before the next attempt. Can transition to: requesting.
    case backingOff(untilMicroseconds: UInt64)
    /// Collects votes. Can transition to: holding, backingOff.
    case requesting(sinceMicroseconds: UInt64)
    /// Holds the mutex, and asks members to propose a view that admits this node. Can transition to: backingOff.
    case holding(untilMicroseconds: UInt64, nextJoinMicroseconds: UInt64)
  }

  var name: String
  let token: StoreToken
  var state: State
  private(set) var ballot: LeaseBallot
  var votes: [Certificate.Vote] = []
  /// The voters that have refused the current attempt.
  private(set) var denials: [Denial] = []
  /// When to resend the request to the voters that have not answered.
  var nextRequestMicroseconds: UInt64 = 0
  /// The highest ballot round that any refusal has reported.
  private(set) var roundSeen: UInt64 = 0
  /// The number of failed attempts. The back-off and the request timeout grow with it, each up to a limit.
  var attempts: UInt64 = 0
  /// Selects the member that is asked to propose this node's admission. It advances round robin with each request.
  var sponsor: Int

  struct Denial: Sendable {
    var member: OriginIndex
    /// Until when the member cannot grant its vote, because it has leased it to another joiner or has just restarted.
    var untilMicroseconds: UInt64
  }

  init(name: String, token: StoreToken, node: NodeID, sponsor: Int, nowMicroseconds now: UInt64) {
    self.name = name
    self.token = token
    self.sponsor = sponsor
    state = .backingOff(untilMicroseconds: now)
    ballot = LeaseBallot(round: 0, node: node)
  }

  var isBackingOff: Bool { if case .backingOff = state { true } else { false } }

  mutating func beginAttempt(round: UInt64, nowMicroseconds now: UInt64) {
    ballot = LeaseBallot(round: round, node: ballot.node)
    votes.removeAll()
    denials.removeAll()
    state = .requesting(sinceMicroseconds: now)
  }

  func hasDenial(of member: OriginIndex) -> Bool { denials.contains { $0.member == member } }

  mutating func recordDenial(by member: OriginIndex, highest: LeaseBallot, untilMicroseconds: UInt64) {
    roundSeen = max(roundSeen, highest.round)
    if isBackingOff || hasDenial(of: member) { return }
    denials.append(Denial(member: member, untilMicroseconds: untilMicroseconds))
  }

  /// Ends a failed attempt, and schedules the next attempt after a random back-off.
  /// - Parameter remaining: the time until a majority of the votes is free again. Nil if it is free now.
  mutating func backOff(
    leftMicroseconds remaining: UInt64?, nowMicroseconds now: UInt64, _ generator: inout SeededGenerator
  ) {
    // Exponential back-off with a cap: a wider random range makes competing joiners less likely to collide again.
    let spread = ViewLimits.leaseBackoffMicroseconds << min(attempts, ViewLimits.leaseBackoffDoublingsMax)
    var wait = ViewLimits.leaseBackoffMicroseconds + generator.below(spread)
    // Retry sooner if the other joiners' leases expire sooner. Never wait longer for them to expire, because their
    // holders may release them early.
    if let remaining { wait = min(wait, remaining + jitter(ViewLimits.leaseReturnMicroseconds)) }
    attempts += 1
    state = .backingOff(untilMicroseconds: now + wait)
  }

  /// The time until enough leases expire for `needed` votes to be free. Nil if, judging by the refusals, that many
  /// votes are free now.
  /// - Complexity: O(electors²).
  func microsecondsUntilQuorum(of electors: [OriginIndex], needed: Int, nowMicroseconds now: UInt64) -> UInt64? {
    let ends = electors.map { elector in denials.first { $0.member == elector }?.untilMicroseconds ?? 0 }
    let last = ends.sorted(on: \.self)[needed - 1]
    return last > now ? last - now : nil
  }

  /// A pseudo-random delay from 1 to `bound`, derived from the node id and the number of attempts.
  private func jitter(_ bound: UInt64) -> UInt64 {
    var bits: UInt64 = 0xCBF2_9CE4_8422_2325 ^ attempts
    for byte in ballot.node.hash.bytes { bits = (bits ^ UInt64(byte)) &* 0x100_0000_01B3 }
    return 1 + (bits ^ bits &>> 32) % bound
  }

  /// The ballot (fencing token) with which this node holds the mutex now. Nil if it does not hold the mutex.
  func heldBallot(nowMicroseconds now: UInt64) -> LeaseBallot? {
    guard case .holding(let until, _) = state, now < until else { return nil }
    return ballot
  }
}
