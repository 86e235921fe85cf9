import Primitives

/// Finds out what is missing here and whom to ask for it: one request an origin at a time, bounded, from a random peer
/// that has it.
struct Repairs: Sendable {
  /// A gap is left this long, or three answers' time, to the pushes that are under way.
  static let graceMicroseconds: UInt64 = 20_000
  /// An offered batch is requested only after this long, or half an answer's time: another copy may be on its way.
  static let offerGraceMicroseconds: UInt64 = 3_000
  /// A request that brings nothing for this long is given to another peer, as long as it is not known how long answers
  /// take. Then it is half as long again as they do, and the double from the fourth time on.
  static let patienceMicroseconds: UInt64 = 300_000
  static let patienceMicrosecondsMin: UInt64 = 50_000
  static let patienceMicrosecondsMax: UInt64 = 2_000_000
  /// Longer answers count as long as this.
  static let answerMicrosecondsMax: UInt64 = 1_000_000
  /// A digest that no vector has answered for so long has found no difference: another one is timed.
  static let digestMicrosecondsMax: UInt64 = 500_000
  /// Entries that are asked of two peers at most.
  static let askedTwiceMax: UInt64 = 1_000
  static let roundsWhileLossy: UInt64 = 3
  /// Logs that are asked for at one time. A joiner may lack those of all origins that there ever were.
  static let requestsMax = 2 * Limits.membersMax

  /// A request that a peer has not finished answering.
  private struct Request: Sendable {
    let peer: PeerIndex
    let from: UInt64
    let through: UInt64
    let askedMicroseconds: UInt64
    /// The peer had been left for another one: which of its two requests it answers cannot be told.
    let isRepeated: Bool
    var deadline: UInt64
    /// Held when it was asked, or since.
    var held: UInt64
  }

  /// How far one origin's log is known to reach, and the state of fetching it.
  private struct Want: Sendable {
    /// Highest sequence known to exist.
    var known: UInt64 = 0
    /// Where the log ends; what is beyond is void.
    var cut = UInt64.max
    /// The peer that was asked last and brought nothing in time: its link may be dead one way.
    var avoided: PeerIndex?
    /// It is in `open`.
    var isOpen = false
    var missingSince: UInt64?
    /// Held when the gap was noticed, or grew smaller last.
    var heldWhenMissing: UInt64 = 0
    /// Somebody offered it: little grace, from when that was noticed.
    var isOffered = false
    var offeredSince: UInt64?
    /// The last answer was cut at its limit: ask for the rest at once.
    var isContinuing = false
    var request: Request?
    /// A request that was given up and may be answered still.
    var left: Request?
    /// Requests for this gap that brought nothing.
    var failures: UInt64 = 0
  }

  private var wants: [Want] = []
  /// Places of wants that may have to be looked at, ascending.
  private var open: [Int] = []
  /// How long payloads may wait at each node on their way: copies that come by themselves are given that much more.
  private let pushMicroseconds: UInt64
  /// How long answers take, smoothed; 0 before the first.
  private(set) var answerMicroseconds: UInt64 = 0
  /// When those requests were made whose answers have ended since the last look.
  private var answered: [UInt64] = []
  /// The same of requests that were given up before.
  private var answeredLate: [UInt64] = []
  /// Frames are being lost: two peers are asked at once, with little grace, and rounds are shorter.
  var isLossy = false
  /// The peer that the last digest went to, when, and whether its vector has come.
  private var digestPeer: PeerIndex?
  private var digestMicroseconds: UInt64 = 0
  private var isDigestAnswered = false

  init(pushMicroseconds: UInt64 = 0) { self.pushMicroseconds = pushMicroseconds }

  private mutating func reserve(_ origin: OriginIndex) {
    while wants.count <= origin.int { wants.append(Want()) }
  }

  mutating func learn(_ origin: OriginIndex, exists sequence: UInt64, offered: Bool = false) {
    reserve(origin)
    wants[origin.int].known = max(wants[origin.int].known, min(sequence, wants[origin.int].cut))
    if offered { wants[origin.int].isOffered = true }
    guard !wants[origin.int].isOpen else { return }
    wants[origin.int].isOpen = true
    open.insert(origin.int, at: open.leadingCount { $0 < origin.int })
  }

  /// An origin's log ends at `sequence`, whatever anybody says; `.max` lets it grow again.
  mutating func cut(_ origin: OriginIndex, at sequence: UInt64) {
    reserve(origin)
    wants[origin.int].cut = sequence
    wants[origin.int].known = min(wants[origin.int].known, sequence)
  }

  /// The range of the open request to this peer, if there is one.
  func asked(_ origin: OriginIndex, of peer: PeerIndex) -> ClosedRange<UInt64>? {
    guard origin.int < wants.count, let request = wants[origin.int].request, request.peer == peer else { return nil }
    return request.from...max(request.from, request.through)
  }

  /// The peer has answered all that it will of the last request.
  mutating func served(_ origin: OriginIndex, by peer: PeerIndex) {
    reserve(origin)
    let want = wants[origin.int]
    if let request = want.request, request.peer == peer {
      wants[origin.int].request = nil
      wants[origin.int].isContinuing = want.isOpen
      if !request.isRepeated { answered.append(request.askedMicroseconds) }
    } else if let left = want.left, left.peer == peer {
      wants[origin.int].left = nil
      answeredLate.append(left.askedMicroseconds)
    }
  }

  /// A digest goes to that peer.
  mutating func sendsDigest(to peer: PeerIndex, nowMicroseconds now: UInt64) {
    // Which of two is answered cannot be told (Karn and Partridge, 1987).
    guard digestPeer != peer else {
      digestPeer = nil
      return
    }
    // Rounds may be shorter than answers take.
    guard digestPeer == nil || now >= digestMicroseconds + Self.digestMicrosecondsMax else { return }
    digestPeer = peer
    digestMicroseconds = now
    isDigestAnswered = false
  }

  /// A vector is the answer to a digest that differs.
  mutating func vectorCame(from peer: PeerIndex) {
    if digestPeer == peer { isDigestAnswered = true }
  }

  /// Nothing was lost, answers only take that long. Asking again too soon would slow them down.
  private mutating func learnLateAnswer(_ microseconds: UInt64) {
    answerMicroseconds = max(answerMicroseconds, min(microseconds, Self.answerMicrosecondsMax))
  }

  private mutating func learnAnswer(_ microseconds: UInt64) {
    let sample = min(microseconds, Self.answerMicrosecondsMax)
    answerMicroseconds = answerMicroseconds == 0 ? sample : (7 * answerMicroseconds + sample) / 8
  }

  private func patience(failures: UInt64, _ isDirect: Bool) -> UInt64 {
    guard answerMicroseconds > 0, !isDirect else { return Self.patienceMicroseconds }
    let once = max(Self.patienceMicrosecondsMin, 3 * answerMicroseconds / 2 + Self.graceMicroseconds / 2)
    return min(Self.patienceMicrosecondsMax, failures < 4 ? once : 2 * once)
  }

  mutating func disconnected(_ peer: PeerIndex) {
    if digestPeer == peer { digestPeer = nil }
    for index in open {
      if wants[index].request?.peer == peer { wants[index].request = nil }
      if wants[index].left?.peer == peer { wants[index].left = nil }
    }
  }

  /// Counts the entries that are known to exist but are not held here.
  func missing(held: (OriginIndex) -> UInt64) -> UInt64 {
    open.reduce(0) { count, index in
      let known = wants[index].known
      let (sum, overflow) = count.addingReportingOverflow(known - min(known, held(OriginIndex(UInt32(index)))))
      return overflow ? .max : sum
    }
  }

  /// The requests to send now.
  /// - Parameters:
  ///   - isDirect: authors push to everybody.
  ///   - held: contiguous sequence held of an origin.
  ///   - holders: connected peers that hold more than that of an origin, ascending; the flag tells whether the news
  ///     came by an offer.
  mutating func due(
    nowMicroseconds now: UInt64, isDirect: Bool, held: (OriginIndex) -> UInt64,
    holders: (OriginIndex, UInt64, Bool) -> [PeerIndex],
    _ generator: inout SeededGenerator
  ) -> [(peer: PeerIndex, range: LogRange)] {
    timeAnswers(nowMicroseconds: now)
    var requests: [(PeerIndex, LogRange)] = []
    var asked = 0
    for index in open where asked < Self.requestsMax {
      let origin = OriginIndex(UInt32(index))
      let have = held(origin)
      var want = wants[index]
      defer {
        wants[index] = want
        if want.request != nil { asked += 1 }
      }
      guard want.known > have else {
        want = Want(known: want.known, cut: want.cut, avoided: want.avoided)
        continue
      }
      guard !isAnswering(&want, have, isDirect, now), isDue(&want, have, isDirect, now) else { continue }
      var candidates = holders(origin, have, want.isOffered || want.failures > 0)
      if candidates.count > 1, let avoided = want.avoided { candidates.removeAll { $0 == avoided } }
      guard !candidates.isEmpty else {
        // No connected peer has it, or one claimed to and could not show it. The next one that has it will say so.
        want.known = have
        continue
      }
      let peer = candidates[Int(generator.below(UInt64(candidates.count)))]
      let range = LogRange(origin: origin, from: have + 1, through: want.known)
      want.request = Request(
        peer: peer, from: range.from, through: range.through, askedMicroseconds: now,
        isRepeated: want.left?.peer == peer, deadline: now + patience(failures: want.failures, isDirect), held: have)
      if want.left?.peer == peer { want.left = nil }
      want.isOffered = false
      want.offeredSince = nil
      want.isContinuing = false
      requests.append((peer, range))
      if isLossy, candidates.count > 1, range.through - range.from < Self.askedTwiceMax {
        let rest = candidates.filter { $0 != peer }
        let second = rest[Int(generator.below(UInt64(rest.count)))]
        // Its answer could belong to either of its requests.
        if want.left?.peer == second { want.left = nil }
        requests.append((second, range))
      }
    }
    open.removeAll { !wants[$0].isOpen }
    return requests
  }

  private mutating func timeAnswers(nowMicroseconds now: UInt64) {
    if isDigestAnswered {
      isDigestAnswered = false
      digestPeer = nil
      learnAnswer(now - digestMicroseconds)
    }
    for asked in answered { learnAnswer(now - asked) }
    answered.removeAll(keepingCapacity: true)
    for asked in answeredLate { learnLateAnswer(now - asked) }
    answeredLate.removeAll(keepingCapacity: true)
  }

  /// Whether a request for it is under way still; one that takes too long is given up.
  private func isAnswering(_ want: inout Want, _ have: UInt64, _ isDirect: Bool, _ now: UInt64) -> Bool {
    guard var request = want.request else { return false }
    if have > request.held {
      request.held = have
      request.deadline = now + patience(failures: 0, isDirect)
      want.failures = 0
      want.request = request
    }
    let isLeft = have < request.through
    // Answers may have been found to take longer meanwhile.
    let patience = patience(failures: want.failures, isDirect)
    if isLeft, now < max(request.deadline, request.askedMicroseconds + patience) { return true }
    if !isDirect, isLeft, have == request.held { want.failures += 1 }
    want.avoided = isLeft ? request.peer : nil
    if isLeft { want.left = request }
    want.request = nil
    return false
  }

  /// Whether it has been missing for long enough to ask for it.
  private func isDue(_ want: inout Want, _ have: UInt64, _ isDirect: Bool, _ now: UInt64) -> Bool {
    // Batches that keep arriving through others need no request, so the grace starts again whenever the gap shrinks.
    if want.missingSince == nil || (!isDirect && have > want.heldWhenMissing) {
      want.heldWhenMissing = have
      want.missingSince = now
      want.offeredSince = nil
    }
    if want.isOffered, want.offeredSince == nil { want.offeredSince = now }
    let trip = answerMicroseconds / 2 + pushMicroseconds
    // Where authors reach everybody nothing is on its way over others, and what shows a gap came after it.
    let grace =
      isDirect ? Self.graceMicroseconds + pushMicroseconds : max(Self.graceMicroseconds, isLossy ? trip : 6 * trip)
    let offerGrace = isDirect ? Self.offerGraceMicroseconds : max(Self.offerGraceMicroseconds, trip)
    let offeredSince = isDirect && want.isOffered ? want.missingSince : want.offeredSince
    return want.isContinuing || want.failures > 0 || want.missingSince.map { now >= $0 + grace } ?? false
      || offeredSince.map { now >= $0 + offerGrace } ?? false
  }
}
