import Primitives

/// An output of `SilenceWatch`: a message to send, or a change in whether a member is considered reachable.
package enum WatchAction: Equatable, Sendable {
  case send(to: OriginIndex, DetectorMessage)
  case suspected(OriginIndex)
  /// A member that was suspected or declared unreachable has shown that it is alive.
  case heardAgain(OriginIndex)
  /// The verdict. It proposes; only a decided view changes membership.
  case gaveUp(OriginIndex, Silence)
}

/// The evidence on which a member is declared unreachable.
public struct Silence: Equatable, Sendable {
  /// Without this node's own stalls.
  public var microseconds: UInt64
  /// The member has no link, and its addresses refuse a new one.
  public var isRefused: Bool
}

/// The failure detector. It records when each member was last heard, and declares a member unreachable after a timeout.
///
/// A broken link must not look like a crashed node. So after a third of the timeout, this node asks another member (the
/// source) when that member last heard the missing one. Relayed heartbeats cannot replace this query, because an idle
/// member's heartbeats never change.
///
/// The detector sends nothing while it hears all members. However many members are missing, a node sends at most 50
/// queries per second, and each query causes one reply.
/// - Source: `docs/internals/views.md`.
package struct SilenceWatch: Sendable {
  /// Heartbeats come every 200 ms at the latest. A pause of a second, after one that was due, must fit.
  static let timeoutMicrosecondsMin: UInt64 = 1_500_000
  static let timeoutMicrosecondsMax: UInt64 = 8_000_000
  /// The timeout from a refused connection on. A process that is merely starved refuses none.
  static let refusedMicroseconds: UInt64 = 500_000
  /// Added for members that were not heard since this node became one: they may start later.
  static let graceMicroseconds: UInt64 = 5_000_000
  /// A healthy member is never silent for this long.
  package static let unusualMicroseconds = timeoutMicrosecondsMin / 3
  /// Any further time between two ticks is a stall of this node.
  static let tickMicrosecondsMax: UInt64 = 100_000
  /// Other members may stall as this node or some member has. The timeout grows by this factor times the stall.
  static let ownStallFactor: UInt64 = 6
  static let memberStallFactor: UInt64 = 2
  /// The minimum intervals between any two probes, between two probes about one member, and between two probes about an
  /// unreachable member.
  static let queryMicroseconds: UInt64 = 20_000
  static let repeatMicroseconds: UInt64 = 100_000
  static let goneMicroseconds: UInt64 = 1_000_000

  enum State: Sendable { case alive, suspected, gone }

  enum Refusal: Equatable, Sendable {
    case since(microseconds: UInt64)
    /// The member has outlived it, so a firewall refuses. Further refusals prove nothing until there is a link.
    case disproved
  }

  struct Member: Sendable {
    let origin: OriginIndex
    var state = State.alive
    /// The time of its last heartbeat, and the sum of this node's stalls since.
    var heartbeat: (microseconds: UInt64, stalledMicroseconds: UInt64)?
    /// The time of its last sign of life, from any source.
    var aliveMicroseconds: UInt64?
    /// The same, moved forward by this node's stalls. Without a sign of life, the first tick sets it.
    var silentSinceMicroseconds: UInt64?
    var graceMicroseconds: UInt64 = 0
    var refusal: Refusal?
    /// The peer that last had news of this member, and whether the next probe goes to that peer.
    var source: OriginIndex?
    var asksSource = false
    var askAtMicroseconds: UInt64 = 0

    var refusedSinceMicroseconds: UInt64? { if case .since(let time) = refusal { time } else { nil } }

    func silence(at now: UInt64) -> UInt64 { now - min(now, (silentSinceMicroseconds ?? now) + graceMicroseconds) }
  }

  private(set) var view: UInt64 = 0
  /// In the order of the view's members.
  private(set) var members: [Member] = []
  /// A member's place by the value of its origin; -1 for nobody.
  private var places: [Int16] = []
  /// The time that recent stalls add to the timeout. It shrinks by half a second each second.
  private(set) var allowanceMicroseconds: UInt64 = 0
  private var tickedMicroseconds: UInt64?
  private var askAtMicroseconds: UInt64 = 0
  private var generator = SeededGenerator(seed: 0)

  package init(view: View) { enter(view) }

  /// Keeps the rows of members that are in both views.
  package mutating func enter(_ view: View) {
    self.view = view.number
    members = view.members.map { origin in place(origin).map { members[$0] } ?? Member(origin: origin) }
    places = Array(repeating: -1, count: view.members.last.map { $0.int + 1 } ?? 0)
    for (place, origin) in view.members.enumerated() { places[origin.int] = Int16(place) }
  }

  /// This node has become a member: it forgets its verdicts, and gives the others time to start.
  package mutating func begin(seed: UInt64) {
    generator = SeededGenerator(seed: seed)
    members = members.map {
      Member(origin: $0.origin, heartbeat: $0.heartbeat, graceMicroseconds: Self.graceMicroseconds)
    }
  }

  /// The member's place in the view.
  package func place(_ origin: OriginIndex) -> Int? {
    origin.int < places.count && places[origin.int] >= 0 ? Int(places[origin.int]) : nil
  }

  /// The time of a member's last heartbeat, and the sum of this node's stalls since.
  package func lastHeartbeat(at index: Int) -> (microseconds: UInt64, stalledMicroseconds: UInt64)? {
    members[index].heartbeat
  }

  /// For how long a member has given no sign of life, directly or through others, without this node's stalls.
  package func silence(of origin: OriginIndex, nowMicroseconds now: UInt64) -> UInt64 {
    place(origin).map { members[$0].silence(at: now) } ?? 0
  }

  // MARK: Evidence

  package mutating func heardHeartbeat(_ origin: OriginIndex, nowMicroseconds now: UInt64) {
    guard let place = place(origin) else { return }
    members[place].heartbeat = (now, 0)
    heard(origin, nowMicroseconds: now)
  }

  /// Any message of the member has arrived.
  package mutating func heard(_ origin: OriginIndex, nowMicroseconds now: UInt64) {
    guard let place = place(origin) else { return }
    let silence = members[place].silence(at: now)
    if silence >= Self.unusualMicroseconds, members[place].state != .gone {
      allow(Self.memberStallFactor * min(silence, Self.timeoutMicrosecondsMin))
    }
    lived(place, atMicroseconds: now)
  }

  package mutating func linkUp(_ origin: OriginIndex, nowMicroseconds now: UInt64) {
    guard let place = place(origin) else { return }
    members[place].refusal = nil
    // Its silence without a link was no stall.
    lived(place, atMicroseconds: now)
  }

  /// The member has no link, and nobody listens at its addresses.
  package mutating func refused(_ origin: OriginIndex, nowMicroseconds now: UInt64) {
    guard let place = place(origin), members[place].refusal == nil else { return }
    members[place].refusal = .since(microseconds: now)
  }

  private mutating func lived(_ index: Int, atMicroseconds time: UInt64) {
    members[index].aliveMicroseconds = time
    members[index].silentSinceMicroseconds = max(time, members[index].silentSinceMicroseconds ?? 0)
    members[index].graceMicroseconds = 0
    guard let since = members[index].refusedSinceMicroseconds else { return }
    // A node that stalls reads the last messages of a dead member late.
    let delay = min(allowanceMicroseconds, Self.timeoutMicrosecondsMin)
    if time >= since + Self.refusedMicroseconds + delay { members[index].refusal = .disproved }
  }

  private mutating func allow(_ microseconds: UInt64) {
    let most = Self.timeoutMicrosecondsMax - Self.timeoutMicrosecondsMin
    allowanceMicroseconds = max(allowanceMicroseconds, min(microseconds, most))
  }

  // MARK: The timeout

  /// MUST come at least every `tickMicrosecondsMax` while this node runs.
  /// - Parameter me: nil for a node that is no member, which judges nobody.
  /// - Complexity: O(members).
  package mutating func tick(
    me: OriginIndex?, nowMicroseconds now: UInt64, isLinked: (OriginIndex) -> Bool, _ actions: inout [WatchAction]
  ) {
    passTime(until: now)
    guard let me, let own = place(me) else { return }
    lived(own, atMicroseconds: now)
    let usual = Self.timeoutMicrosecondsMin + allowanceMicroseconds
    let silent = members.count {
      $0.state != .gone && $0.refusedSinceMicroseconds == nil && $0.silence(at: now) >= Self.unusualMicroseconds
    }
    // If many are silent at once, the fault is more likely on this side. Without a majority, a verdict could only drop
    // a healthy member once the network is back.
    let factor: UInt64 = silent <= max(1, members.count / 8) ? 1 : 2 * silent < members.count ? 2 : 4
    let timeout = min(factor * usual, Self.timeoutMicrosecondsMax)
    var due: (place: Int, rank: UInt64)?
    for place in members.indices {
      judge(place, timeout: timeout, now: now, &actions)
      let member = members[place]
      let limit = member.refusedSinceMicroseconds == nil ? usual : Self.refusedMicroseconds
      guard member.silence(at: now) >= limit / 3, member.askAtMicroseconds <= now else { continue }
      // Send the probe that has waited longest first, but do not let unreachable members starve the live ones.
      let rank = member.askAtMicroseconds + (member.state == .gone ? now : 0)
      if rank < due?.rank ?? .max { due = (place, rank) }
    }
    if let due, now >= askAtMicroseconds { ask(about: due.place, me: me, now: now, isLinked: isLinked, &actions) }
  }

  /// Takes a stall of this node out of everybody's silence.
  private mutating func passTime(until now: UInt64) {
    let gap = now - min(now, tickedMicroseconds ?? now)
    let stall = gap - min(gap, Self.tickMicrosecondsMax)
    tickedMicroseconds = now
    allowanceMicroseconds -= min(allowanceMicroseconds, (gap - stall) / 2)
    guard stall > 0 else { return }
    allow(Self.ownStallFactor * stall)
    for index in members.indices {
      let member = members[index]
      members[index].silentSinceMicroseconds = member.silentSinceMicroseconds.map { min(now, $0 + stall) }
      if let (time, stalled) = member.heartbeat {
        members[index].heartbeat = (time, min(now - min(now, time), stalled + stall))
      }
      if let since = member.refusedSinceMicroseconds {
        members[index].refusal = .since(microseconds: min(now, since + stall))
      }
    }
  }

  private mutating func judge(_ index: Int, timeout: UInt64, now: UInt64, _ actions: inout [WatchAction]) {
    if members[index].silentSinceMicroseconds == nil { members[index].silentSinceMicroseconds = now }
    let member = members[index]
    let silence = member.silence(at: now)
    guard silence >= Self.unusualMicroseconds else {
      guard member.state != .alive else { return }
      (members[index].state, members[index].askAtMicroseconds) = (.alive, 0)
      return actions.append(.heardAgain(member.origin))
    }
    let isRefused = member.refusedSinceMicroseconds.map { now >= $0 + Self.refusedMicroseconds } ?? false
    if member.state == .alive, isRefused || silence >= timeout / 2 {
      members[index].state = .suspected
      actions.append(.suspected(member.origin))
    }
    if member.state != .gone, isRefused || silence >= timeout {
      members[index].state = .gone
      actions.append(.gaveUp(member.origin, Silence(microseconds: silence, isRefused: isRefused)))
    }
  }

  // MARK: Queries

  /// Probes the source and a random member alternately, until one has news. A probe's number is its send time.
  private mutating func ask(
    about index: Int, me: OriginIndex, now: UInt64, isLinked: (OriginIndex) -> Bool, _ actions: inout [WatchAction]
  ) {
    let subject = members[index].origin
    let pause = members[index].state == .gone ? Self.goneMicroseconds : Self.repeatMicroseconds
    (askAtMicroseconds, members[index].askAtMicroseconds) = (now + Self.queryMicroseconds, now + pause)
    let known = members[index].asksSource ? members[index].source : nil
    members[index].asksSource.toggle()
    guard let source = known ?? drawSource(of: subject, me: me, now: now, isLinked: isLinked) else { return }
    actions.append(.send(to: source, DetectorMessage(view: view, kind: .pingRequest(sequence: now, subject: subject))))
  }

  private mutating func drawSource(
    of subject: OriginIndex, me: OriginIndex, now: UInt64, isLinked: (OriginIndex) -> Bool
  ) -> OriginIndex? {
    var best: (origin: OriginIndex, lot: UInt64)?
    for member in members where member.origin != me && member.origin != subject {
      guard let (time, stalled) = member.heartbeat, now < time + stalled + Self.unusualMicroseconds else { continue }
      let lot = generator.next()
      if lot >= best?.lot ?? 0, isLinked(member.origin) { best = (member.origin, lot) }
    }
    return best?.origin
  }

  /// Answers a member's probe, or processes its reply.
  package mutating func receive(
    _ message: DetectorMessage, from sender: OriginIndex, me: OriginIndex, nowMicroseconds now: UInt64,
    _ actions: inout [WatchAction]
  ) {
    guard sender != me, place(sender) != nil else { return }
    switch message.kind {
    case .pingRequest(let sequence, let subject):
      let age = subject == me ? 0 : ageMilliseconds(of: subject, now: now)
      let answer = DetectorMessage(view: view, kind: .ack(sequence: sequence, subject: subject, ageMilliseconds: age))
      actions.append(.send(to: sender, answer))
    case .ack(let asked, let subject, let age):
      guard let place = place(subject), let age, asked <= now else { return }
      // The age counts back from when the probe was sent, so relaying never makes a sign of life look more recent.
      let time = asked - min(asked, age * 1_000)
      guard time > members[place].aliveMicroseconds ?? 0 else { return }
      lived(place, atMicroseconds: time)
      (members[place].source, members[place].asksSource) = (sender, true)
    }
  }

  /// The age of a recent sign of life, with this node's stalls.
  private func ageMilliseconds(of subject: OriginIndex, now: UInt64) -> UInt64? {
    guard let place = place(subject), let alive = members[place].aliveMicroseconds,
      now < alive + Self.timeoutMicrosecondsMin / 2
    else { return nil }
    return (now - min(now, alive) + 999) / 1_000
  }
}
