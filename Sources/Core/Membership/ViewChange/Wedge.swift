import EventLog
import Primitives

/// Tracks the period in which a node sends no heartbeats or acks because a view change is in progress.
///
/// It also holds the timeout after which a member starts its own ballot to end that period.
struct Wedge: Sendable {
  var isActive = false
  private var sinceMicroseconds: UInt64?
  private var deadlineMicroseconds: UInt64?
  /// Ballots of this member that were to end a wedge. Half of them count in the next view: where the last change took
  /// long, the next one will.
  var attempts: UInt64 = 0
  /// How long changes take here of late.
  private(set) var changeMicroseconds: UInt64 = 0

  mutating func begin(nowMicroseconds now: UInt64) {
    isActive = true
    sinceMicroseconds = sinceMicroseconds ?? now
  }

  func isOverdue(nowMicroseconds now: UInt64) -> Bool { deadlineMicroseconds.map { now >= $0 } ?? false }

  /// Starts the wait for its end again.
  /// - Parameter rank: this member's; the first ones lose patience first.
  mutating func rearm(rank: UInt32, nowMicroseconds now: UInt64, _ generator: inout SeededGenerator) {
    // Where answers take long, taking over early only makes the change begin again, without whom it was to admit.
    let patience = min(max(ViewLimits.wedgeMicroseconds, changeMicroseconds / 2), ViewLimits.wedgeMicrosecondsMax)
    let wait = patience + Self.stagger(rank) + generator.below(ViewLimits.wedgeJitterMicroseconds)
    deadlineMicroseconds = now + wait << min(attempts, ViewLimits.wedgeDoublingsMax)
  }

  /// By how much a member acts later than the first one, so that seldom two propose the same.
  static func stagger(_ rank: UInt32) -> UInt64 {
    min(UInt64(rank), ViewLimits.ranksStaggeredMax) * ViewLimits.wedgeMicrosecondsPerRank
  }

  /// The change is complete.
  mutating func measure(nowMicroseconds now: UInt64) {
    changeMicroseconds = max(now - (sinceMicroseconds ?? now), changeMicroseconds / 2)
  }

  mutating func leaveView() {
    isActive = false
    deadlineMicroseconds = nil
    sinceMicroseconds = nil
    attempts /= 2
  }
}

/// Tracks new members that have not sent a heartbeat yet, and the deadline at which each is proposed for removal.
/// - Source: `docs/internals/views.md`.
struct NewcomerWatch: Sendable {
  private var deadlines: [(member: OriginIndex, atMicroseconds: UInt64)] = []

  var isEmpty: Bool { deadlines.isEmpty }

  mutating func heard(_ member: OriginIndex) { deadlines.removeAll { $0.member == member } }

  /// - Parameter changeMicroseconds: how long view changes take. If admitting a member is slow, its first heartbeat is
  ///   slow too.
  mutating func enter(
    _ value: ViewValue, after before: ViewValue, me: OriginIndex?, changeMicroseconds: UInt64,
    nowMicroseconds now: UInt64
  ) {
    let members = value.view.members
    guard let me, let rank = members.firstIndex(of: me) else { return deadlines.removeAll() }
    // A member that came one view earlier and has said nothing yet has had some of its time.
    let lastChance = now + ViewLimits.firstBeatMicroseconds / 2
    deadlines = deadlines.filter { members.contains($0.member) }.map { ($0.member, max($0.atMicroseconds, lastChance)) }
    if value.rules > .first {
      // Another node may have received a heartbeat that this node missed. So this node judges only joins that it has
      // seen, and only while the new log is empty.
      deadlines.removeAll { value.base[$0.member.int].sequence > 0 }
      guard value.number == before.number + 1 else { return deadlines.removeAll() }
    }
    for member in members where member.int >= before.origins.count && member != me {
      let key = value.origins[member.int].publicKey
      // A member that has only changed its origin stays one, however long it is silent.
      if value.rules > .first, before.members.contains(where: { before.origins[$0.origin.int].publicKey == key }) {
        continue
      }
      // A node that was admitted before and never wrote a word may be far away rather than dead.
      let failures = value.origins.indices.suffix(Limits.membersMax).count {
        $0 < member.int && value.origins[$0].publicKey == key && value.base[$0].sequence == 0
      }
      let usual = ViewLimits.firstBeatMicroseconds << min(UInt64(failures), ViewLimits.firstBeatDoublingsMax)
      let longest = ViewLimits.firstBeatMicroseconds << ViewLimits.firstBeatDoublingsMax
      let patience = min(max(usual, 2 * changeMicroseconds), longest)
      deadlines.append((member, now + patience + Wedge.stagger(UInt32(rank))))
    }
  }

  /// - Returns: members that have been silent for too long. They remain monitored, because a view change in progress
  ///   may end without removing them.
  mutating func takeSilent(nowMicroseconds now: UInt64) -> [OriginIndex] {
    let silent = deadlines.filter { now >= $0.atMicroseconds }.map(\.member)
    let again = now + ViewLimits.wedgeMicroseconds
    deadlines = deadlines.map { silent.contains($0.member) ? ($0.member, again) : $0 }
    return silent
  }
}
