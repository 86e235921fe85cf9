import Primitives

/// Detects gaps in the local logs, and decides when to request the missing entries and from which peer.
///
/// It tracks at most one request per origin, and bounds the total number. A request goes to a random peer that holds
/// the entries. While frames are being lost, a second peer may get a copy of the request.
struct Repairs: Sendable {
  /// The minimum grace period before this node requests a gap that no peer has announced. It lets pushes that are in
  /// flight fill the gap first. `isDue` lengthens it where pushes take longer to arrive.
  static let graceMicroseconds: UInt64 = 20_000
  /// The minimum grace period before this node requests a batch that a peer has announced, because another copy may be
  /// in flight. With broadcast trees, `isDue` lengthens it to the estimated time of one hop.
  static let announcedGraceMicroseconds: UInt64 = 3_000
  /// How long a request may make no progress before it is retried, with another peer if possible. This value applies
  /// until a response time has been measured, and always if authors push directly to all members. Otherwise the timeout
  /// follows the measured response time and backs off after repeated failures, within the two bounds below.
  static let timeoutMicroseconds: UInt64 = 300_000
  static let timeoutMicrosecondsMin: UInt64 = 50_000
  static let timeoutMicrosecondsMax: UInt64 = 2_000_000
  /// Measured response times are capped at this value.
  static let responseMicrosecondsMax: UInt64 = 1_000_000
  /// The node measures a round trip from sending a digest to receiving a version vector in reply. A peer whose state
  /// matches the digest sends no vector. So after this long, a later digest may start a new measurement.
  static let digestMicrosecondsMax: UInt64 = 500_000
  /// While frames are being lost, a request for at most this many entries is sent to two peers.
  static let duplicateRequestEntriesMax: UInt64 = 1_000
  static let roundsWhileLossy: UInt64 = 3
  /// The maximum number of logs with a request in flight. A joining node may lack the log of every origin that ever
  /// existed.
  static let requestsMax = 2 * Limits.membersMax

  /// A request whose response has not ended yet.
  private struct Request: Sendable {
    let peer: PeerIndex
    let from: UInt64
    let through: UInt64
    let sentMicroseconds: UInt64
    /// An earlier request to the same peer timed out. A response could belong to either request, so it is not used to
    /// measure the response time.
    let isRepeated: Bool
    var deadline: UInt64
    /// The last sequence number that this node held when it sent the request, or when the response last made progress.
    var held: UInt64
  }

  /// How far one origin's log is known to extend, and the state of fetching its missing entries.
  private struct FetchState: Sendable {
    /// The highest sequence number that is known to exist.
    var known: UInt64 = 0
    /// The sequence number at which a view change has ended the log. Later entries are discarded, and are never
    /// requested.
    var end = UInt64.max
    /// The peer that did not answer this node's last request in time. The next request avoids that peer, because its
    /// link may be broken in one direction.
    var avoided: PeerIndex?
    /// Whether this log is listed in `open`, the logs that may have a gap.
    var isOpen = false
    var missingSince: UInt64?
    /// The last sequence number that this node held when it noticed the gap, or when the gap last shrank.
    var heldWhenMissing: UInt64 = 0
    /// The shorter grace period applies, from `announcedSince`. A peer has announced the missing entries or pushed a
    /// later batch, or the caller of `learn` needs them soon, for example for a view change.
    var isAnnounced = false
    var announcedSince: UInt64?
    /// The last response may have stopped at its size limit, so any remaining entries are requested without a grace
    /// period.
    var isContinuing = false
    var request: Request?
    /// A request that has timed out, but whose response may still arrive.
    var timedOut: Request?
    /// The number of timeouts since a request for this gap last made progress. Stays 0 if authors push directly to all
    /// members.
    var failures: UInt64 = 0
  }

  private var states: [FetchState] = []
  /// The indices of the `states` that may have a gap, ascending.
  private var open: [Int] = []
  /// How long each node may buffer a batch before pushing it. `isDue` uses it to estimate how late a push may arrive.
  private let pushMicroseconds: UInt64
  /// The moving average of the response time. It is 0 until the first response has been measured.
  private(set) var responseMicroseconds: UInt64 = 0
  /// The send times of the requests whose responses have ended since the last call of `updateResponseTime`.
  private var answered: [UInt64] = []
  /// The send times of the requests whose responses ended only after their timeout. They raise the estimated response
  /// time.
  private var answeredLate: [UInt64] = []
  /// Whether frames are being lost. The node then sends each small request to two peers if it can, and runs
  /// anti-entropy rounds more often. With broadcast trees, it also waits less for pushes to fill a gap.
  var isLossy = false
  /// The node measures round trips by timing the reply to one anti-entropy digest at a time. These fields describe that
  /// digest: its receiver, its send time, and whether the reply has arrived.
  private var digestPeer: PeerIndex?
  private var digestMicroseconds: UInt64 = 0
  private var isDigestAnswered = false

  init(pushMicroseconds: UInt64 = 0) { self.pushMicroseconds = pushMicroseconds }

  private mutating func reserve(_ origin: OriginIndex) {
    while states.count <= origin.int { states.append(FetchState()) }
  }

  mutating func learn(_ origin: OriginIndex, exists sequence: UInt64, isAnnounced: Bool = false) {
    reserve(origin)
    states[origin.int].known = max(states[origin.int].known, min(sequence, states[origin.int].end))
    if isAnnounced { states[origin.int].isAnnounced = true }
    guard !states[origin.int].isOpen else { return }
    states[origin.int].isOpen = true
    open.insert(origin.int, at: open.leadingCount { $0 < origin.int })
  }

  /// Records that an origin's log ends at `sequence`, whatever peers report. Pass `.max` to let the log grow again.
  mutating func endLog(_ origin: OriginIndex, at sequence: UInt64) {
    reserve(origin)
    states[origin.int].end = sequence
    states[origin.int].known = min(states[origin.int].known, sequence)
  }

  /// The range of the origin's log that this node is currently requesting from the peer, if any.
  func requestedRange(_ origin: OriginIndex, of peer: PeerIndex) -> ClosedRange<UInt64>? {
    guard origin.int < states.count, let request = states[origin.int].request, request.peer == peer else { return nil }
    return request.from...max(request.from, request.through)
  }

  /// Records that the peer has ended its response to the last request for this origin.
  mutating func served(_ origin: OriginIndex, by peer: PeerIndex) {
    reserve(origin)
    let state = states[origin.int]
    if let request = state.request, request.peer == peer {
      states[origin.int].request = nil
      states[origin.int].isContinuing = state.isOpen
      if !request.isRepeated { answered.append(request.sentMicroseconds) }
    } else if let timedOut = state.timedOut, timedOut.peer == peer {
      states[origin.int].timedOut = nil
      answeredLate.append(timedOut.sentMicroseconds)
    }
  }

  /// Records that a digest is being sent to the peer, in order to measure the response time.
  mutating func recordDigestSent(to peer: PeerIndex, nowMicroseconds now: UInt64) {
    // With two digests in flight to one peer, a reply could belong to either. So measure the round trip of neither
    // (Karn and Partridge, 1987).
    guard digestPeer != peer else {
      digestPeer = nil
      return
    }
    // The next digest may be sent before the previous one is answered. In that case, keep measuring the round trip of
    // the previous one.
    guard digestPeer == nil || now >= digestMicroseconds + Self.digestMicrosecondsMax else { return }
    digestPeer = peer
    digestMicroseconds = now
    isDigestAnswered = false
  }

  /// Records the arrival of a version vector. A peer sends one when it connects, and in reply to a digest that differs
  /// from its own state.
  mutating func vectorReceived(from peer: PeerIndex) {
    if digestPeer == peer { isDigestAnswered = true }
  }

  /// Raises the estimated response time at once after a response that arrived after its timeout. The response was slow
  /// rather than lost, and retrying too early would slow responses down further.
  private mutating func recordLateResponse(_ microseconds: UInt64) {
    responseMicroseconds = max(responseMicroseconds, min(microseconds, Self.responseMicrosecondsMax))
  }

  private mutating func recordResponseTime(_ microseconds: UInt64) {
    let sample = min(microseconds, Self.responseMicrosecondsMax)
    responseMicroseconds = responseMicroseconds == 0 ? sample : (7 * responseMicroseconds + sample) / 8
  }

  private func timeout(failures: UInt64, _ isDirect: Bool) -> UInt64 {
    guard responseMicroseconds > 0, !isDirect else { return Self.timeoutMicroseconds }
    let base = max(Self.timeoutMicrosecondsMin, 3 * responseMicroseconds / 2 + Self.graceMicroseconds / 2)
    return min(Self.timeoutMicrosecondsMax, failures < 4 ? base : 2 * base)
  }

  mutating func disconnected(_ peer: PeerIndex) {
    if digestPeer == peer { digestPeer = nil }
    for index in open {
      if states[index].request?.peer == peer { states[index].request = nil }
      if states[index].timedOut?.peer == peer { states[index].timedOut = nil }
    }
  }

  /// Counts the entries that are known to exist but are not held here.
  func missing(held: (OriginIndex) -> UInt64) -> UInt64 {
    open.reduce(0) { count, index in
      let known = states[index].known
      let (sum, overflow) = count.addingReportingOverflow(known - min(known, held(OriginIndex(UInt32(index)))))
      return overflow ? .max : sum
    }
  }

  /// The requests to send now.
  /// - Parameters:
  ///   - isDirect: the cluster is small, so authors push directly to all members.
  ///   - held: returns the highest contiguous sequence number that this node holds of an origin's log.
  ///   - holders: returns the peers to ask for an origin's entries beyond a sequence number, in ascending order. Its
  ///     Boolean argument asks it to prefer gossip neighbours, and is true if the entries were announced or an earlier
  ///     request failed.
  mutating func dueRequests(
    nowMicroseconds now: UInt64, isDirect: Bool, held: (OriginIndex) -> UInt64,
    holders: (OriginIndex, UInt64, Bool) -> [PeerIndex],
    _ generator: inout SeededGenerator
  ) -> [(peer: PeerIndex, range: LogRange)] {
    updateResponseTime(nowMicroseconds: now)
    var requests: [(PeerIndex, LogRange)] = []
    var inFlight = 0
    for index in open where inFlight < Self.requestsMax {
      let origin = OriginIndex(UInt32(index))
      let heldSequence = held(origin)
      var state = states[index]
      defer {
        states[index] = state
        if state.request != nil { inFlight += 1 }
      }
      guard state.known > heldSequence else {
        state = FetchState(known: state.known, end: state.end, avoided: state.avoided)
        continue
      }
      guard !isInFlight(&state, heldSequence, isDirect, now), isDue(&state, heldSequence, isDirect, now) else {
        continue
      }
      var candidates = holders(origin, heldSequence, state.isAnnounced || state.failures > 0)
      if candidates.count > 1, let avoided = state.avoided { candidates.removeAll { $0 == avoided } }
      guard !candidates.isEmpty else {
        // No connected peer holds the entries, or a peer claimed to and then failed to deliver them. Forget the gap
        // until another peer reports the entries.
        state.known = heldSequence
        continue
      }
      let peer = candidates[Int(generator.below(UInt64(candidates.count)))]
      let range = LogRange(origin: origin, from: heldSequence + 1, through: state.known)
      state.request = Request(
        peer: peer, from: range.from, through: range.through, sentMicroseconds: now,
        isRepeated: state.timedOut?.peer == peer, deadline: now + timeout(failures: state.failures, isDirect),
        held: heldSequence)
      if state.timedOut?.peer == peer { state.timedOut = nil }
      state.isAnnounced = false
      state.announcedSince = nil
      state.isContinuing = false
      requests.append((peer, range))
      if isLossy, candidates.count > 1, range.through - range.from < Self.duplicateRequestEntriesMax {
        let others = candidates.filter { $0 != peer }
        let second = others[Int(generator.below(UInt64(others.count)))]
        // A response from this peer could now belong to either of two requests, so do not use it to measure the
        // response time.
        if state.timedOut?.peer == second { state.timedOut = nil }
        requests.append((second, range))
      }
    }
    open.removeAll { !states[$0].isOpen }
    return requests
  }

  private mutating func updateResponseTime(nowMicroseconds now: UInt64) {
    if isDigestAnswered {
      isDigestAnswered = false
      digestPeer = nil
      recordResponseTime(now - digestMicroseconds)
    }
    for sentAt in answered { recordResponseTime(now - sentAt) }
    answered.removeAll(keepingCapacity: true)
    for sentAt in answeredLate { recordLateResponse(now - sentAt) }
    answeredLate.removeAll(keepingCapacity: true)
  }

  /// Whether a request for this log is still in flight. Clears a request that is fulfilled or has timed out.
  private func isInFlight(_ state: inout FetchState, _ heldSequence: UInt64, _ isDirect: Bool, _ now: UInt64) -> Bool {
    guard var request = state.request else { return false }
    if heldSequence > request.held {
      request.held = heldSequence
      request.deadline = now + timeout(failures: 0, isDirect)
      state.failures = 0
      state.request = request
    }
    let isIncomplete = heldSequence < request.through
    // Recompute the timeout, because the estimated response time may have grown since the request was sent.
    let timeout = timeout(failures: state.failures, isDirect)
    if isIncomplete, now < max(request.deadline, request.sentMicroseconds + timeout) { return true }
    if !isDirect, isIncomplete, heldSequence == request.held { state.failures += 1 }
    state.avoided = isIncomplete ? request.peer : nil
    if isIncomplete { state.timedOut = request }
    state.request = nil
    return false
  }

  /// Whether to request the missing entries now: the gap has outlasted its grace period, or an earlier request has left
  /// it unfilled.
  private func isDue(_ state: inout FetchState, _ heldSequence: UInt64, _ isDirect: Bool, _ now: UInt64) -> Bool {
    // With broadcast trees, a shrinking gap suggests that the rest is still on its way through other peers, so progress
    // restarts the grace period. If authors push directly (`isDirect`), it does not.
    if state.missingSince == nil || (!isDirect && heldSequence > state.heldWhenMissing) {
      state.heldWhenMissing = heldSequence
      state.missingSince = now
      state.announcedSince = nil
    }
    if state.isAnnounced, state.announcedSince == nil { state.announcedSince = now }
    let trip = responseMicroseconds / 2 + pushMicroseconds
    // If authors push directly to all members, no batch is in flight through other peers, and the message that revealed
    // the gap was sent after the batch. So the grace period need not grow with the response time.
    let grace =
      isDirect ? Self.graceMicroseconds + pushMicroseconds : max(Self.graceMicroseconds, isLossy ? trip : 6 * trip)
    let announcedGrace = isDirect ? Self.announcedGraceMicroseconds : max(Self.announcedGraceMicroseconds, trip)
    let announcedSince = isDirect && state.isAnnounced ? state.missingSince : state.announcedSince
    return state.isContinuing || state.failures > 0 || state.missingSince.map { now >= $0 + grace } ?? false
      || announcedSince.map { now >= $0 + announcedGrace } ?? false
  }
}
