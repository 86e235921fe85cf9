import Gossip
import Membership
import Primitives

/// A member's own state while it stops being a writer, and until it becomes a writer again.
struct Standby: Sendable {
  /// The interval at which a member repeats its offer to write.
  static let offerMicroseconds: UInt64 = 100_000
  /// A writer's probation doubles if it is dropped again within this time of its return, or within its probation time.
  static let soonMicroseconds: UInt64 = 30_000_000
  /// A member has to keep up continuously for at most this factor times its first probation.
  static let proofFactorMax: UInt64 = 4
  /// A stopping node waits this long for its entries to become final, and twice as long in total.
  static let handOverMicroseconds: UInt64 = 500_000

  /// Whether a view that closes this member's log has been decided, but not entered yet.
  var isClosing = false
  /// How long this member has to keep up before it writes again.
  private var probationMicroseconds: UInt64
  private var droppedMicroseconds: UInt64 = 0
  private let firstProbationMicroseconds: UInt64
  /// When this member last became a writer again after a drop, since the process started.
  private var returnedMicroseconds: UInt64?
  private var wasDropped = false
  /// The offer that was sent last, and when.
  var offered: (offer: OfferToWrite, atMicroseconds: UInt64)?
  /// When the node began to stop.
  var stoppingSinceMicroseconds: UInt64?
  var hasHandedOver = false

  init(_ configuration: WriterConfiguration) {
    firstProbationMicroseconds = min(configuration.probationMicroseconds, OfferToWrite.probationMicrosecondsMax)
    probationMicroseconds = firstProbationMicroseconds / 10
  }

  mutating func dropped(nowMicroseconds now: UInt64) {
    let isSoon = returnedMicroseconds.map { now < $0 + max(Self.soonMicroseconds, probationMicroseconds) } ?? false
    probationMicroseconds =
      isSoon ? min(2 * probationMicroseconds, OfferToWrite.probationMicrosecondsMax) : firstProbationMicroseconds
    wasDropped = true
    droppedMicroseconds = now
  }

  /// For how long the writers should have seen this member keep up; nil while it is too early.
  ///
  /// Only the end of a long probation has to be flawless: no real machine runs flawlessly for ten minutes.
  func proofMicroseconds(nowMicroseconds now: UInt64) -> UInt64? {
    let proof = min(probationMicroseconds, Self.proofFactorMax * firstProbationMicroseconds)
    return now + proof >= droppedMicroseconds + probationMicroseconds ? proof : nil
  }

  mutating func returned(nowMicroseconds now: UInt64) { if wasDropped { returnedMicroseconds = now } }
}

/// Being dropped, offering to write again, and handing over before a stop.
/// - Source: `docs/internals/views.md`.
extension Replica {
  /// Whether this node is a member whose log is open.
  public var isWriter: Bool { me.map { view.isWriter($0) } == true && !standby.isClosing }

  /// Whether the cluster can admit another origin.
  public var hasOriginsLeft: Bool { register.count < views.value.originsMax }

  // MARK: Being dropped

  /// Handles the decision of a later view. If the view closes this member's log, the member stops writing, because
  /// further entries would be void.
  mutating func stopWriting(ifClosedBy value: ViewValue) {
    guard isWriter, let me, value.contains(me), !value.isWriter(me) else { return }
    sealOpenBatch()
    standby.isClosing = true
    // Do not penalise a node that learns after a restart that it was dropped while it was down.
    if own.hasSentBeat { standby.dropped(nowMicroseconds: now.monotonicMicroseconds) }
    if standby.stoppingSinceMicroseconds == nil { notify(.dropped(me)) }
  }

  /// Called when this member has become a writer, under its old origin or a new one.
  mutating func startWriting() {
    standby.returned(nowMicroseconds: now.monotonicMicroseconds)
    membership.isApplyingBase = true
    clock.merge(seam(.floor, views.value.floor))
  }

  // MARK: Offering

  /// Sends the writers this member's offer to become a writer.
  mutating func offerToWrite(_ me: OriginIndex, _ micros: UInt64) {
    guard !view.isWriter(me), views.mayVote, !views.isBehind, membership.holdsBase, clock.median.isSet,
      standby.stoppingSinceMicroseconds == nil, !membership.isLeaving, seam(.offer, true)
    else { return }
    // This origin's promises would force timestamps that peers reject as too far ahead. Only the floor binds a new
    // origin.
    if !own.term.isOver, clock.isTooFarAhead(clock.last), clock.last > views.value.floor { spendOrigin(me) }
    var token: StoreToken?
    if own.term.isOver {
      guard hasOriginsLeft else { return noticeNoOrigins() }
      if views.successorToken == nil { change(.chooseSuccessor(token: StoreToken(generator.next() | 1))) }
      token = views.successorToken
      guard token != nil else { return }
    }
    let isFit =
      !awaitsLinks(micros) && health.state.serves && !snapshots.isNeeded && (token != nil || clock.isPastCeiling)
      && missingEntries + orderedLog.unapplied <= Self.joinMissingMax
    let offer = OfferToWrite(
      view: view.number, token: token,
      probationMicroseconds: isFit ? standby.proofMicroseconds(nowMicroseconds: micros) : nil)
    if let last = standby.offered, last.offer == offer, micros < last.atMicroseconds + Standby.offerMicroseconds {
      return
    }
    standby.offered = (offer, micros)
    for writer in view.writers { if let peer = peer(of: writer) { send(.offer(offer), to: peer) } }
  }

  /// Whether a partition has just healed and some link is still down. Two writers without a link see each other as
  /// late.
  private func awaitsLinks(_ micros: UInt64) -> Bool {
    writers.wasCutOff(inLast: Self.redialMicroseconds, nowMicroseconds: micros)
      && view.writers.contains { peer(of: $0) == nil || gossip.isRelayed($0) }
  }

  /// Reports once that this node cannot write, because it would need a new origin.
  mutating func noticeNoOrigins() {
    if !exchange(&membership.hasNoticedNoOrigins, with: true) { notify(.noOriginsLeft) }
  }

  // MARK: Handing over

  /// Whether this writer is stopping, and has waited for the commands that it accepted to become final.
  var isReadyToHandOver: Bool {
    guard let since = standby.stoppingSinceMicroseconds, isWriter, let me else { return false }
    return orderedLog[me].final == orderedLog[me].held.sequence && own.open.isEmpty
      || now.monotonicMicroseconds >= since + Standby.handOverMicroseconds
  }

  /// Lets a stopping node exit once it is no longer a writer, or cannot be dropped.
  mutating func finishHandOver(_ micros: UInt64) {
    guard let since = standby.stoppingSinceMicroseconds, !standby.hasHandedOver else { return }
    if let me, view.isWriter(me), views.hearsMajority, micros < since + 2 * Standby.handOverMicroseconds {
      guard isReadyToHandOver, !views.isWedged, !views.isBehind else { return }
      if view.rules >= .writers, views.mayVote, isFeasible(MembershipRequest(drops: [me])) { return }
    }
    standby.hasHandedOver = true
    effects.append(.handedOver)
  }
}
