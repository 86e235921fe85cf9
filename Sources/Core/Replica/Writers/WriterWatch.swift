import Gossip
import Membership
import Primitives

/// A writer's observations of the other members: which writers delay finality, and which members could replace them.
struct WriterWatch: Sendable {
  /// Nodes start at different times. From when a majority is heard, the rest have this long.
  static let startMicroseconds: UInt64 = 3_000_000
  /// A node has this long from the opening of its link to its first heartbeat.
  static let firstBeatMicroseconds: UInt64 = 1_000_000
  /// A link that closes sooner may have given way to one that both sides dialled at the same time.
  static let settledLinkMicroseconds: UInt64 = 200_000
  /// Links return one by one after a partition. From when a majority is heard again, the rest have this long.
  static let healingMicroseconds: UInt64 = 700_000
  /// A member that does not repeat its offer for this long has not kept up.
  static let offerMicroseconds: UInt64 = 3 * Standby.offerMicroseconds

  struct Candidate: Sendable {
    let member: OriginIndex
    var offer: OfferToWrite
    var heardMicroseconds: UInt64
    /// Since when it has kept up.
    var sinceMicroseconds: UInt64
  }

  var lag = LagWatch()
  var limp: LimpWatch
  /// When this node last heard no majority, apart from its start.
  var cutOffMicroseconds: UInt64?
  /// Writers that have not beaten since this node started, and until when that is excused.
  var starting: [(writer: OriginIndex, untilMicroseconds: UInt64?)]
  /// Writers whose links have closed, and when.
  var closed: [(writer: OriginIndex, atMicroseconds: UInt64)] = []
  var candidates: [Candidate] = []
  /// Writers that the views entered in this run have dropped.
  private(set) var dropped: UInt64 = 0

  init(_ view: View, me: OriginIndex?, _ configuration: WriterConfiguration) {
    starting = view.writers.filter { $0 != me }.map { ($0, nil) }
    limp = LimpWatch(writers: view.writers, dropAfterMicroseconds: configuration.dropAfterMicroseconds)
  }

  mutating func enter(_ view: View, after before: View, wasWriter: Bool) {
    dropped += UInt64(before.writers.count { view.contains($0) && !view.isWriter($0) })
    lag.interrupt()
    limp.enter(writers: view.writers)
    starting.removeAll { !view.isWriter($0.writer) }
    // A node that did not write meanwhile has not seen whether finality needs that link.
    closed.removeAll { !view.isWriter($0.writer) || !wasWriter }
    candidates.removeAll { !view.contains($0.member) || view.isWriter($0.member) }
  }

  func wasCutOff(inLast span: UInt64, nowMicroseconds now: UInt64) -> Bool {
    cutOffMicroseconds.map { now < $0 + span } ?? false
  }

  mutating func linkUp(_ member: OriginIndex, nowMicroseconds now: UInt64) {
    closed.removeAll { $0.writer == member }
    guard let index = starting.firstIndex(where: { $0.writer == member }) else { return }
    starting[index].untilMicroseconds = now + Self.firstBeatMicroseconds
  }

  mutating func hear(_ offer: OfferToWrite, of member: OriginIndex, nowMicroseconds now: UInt64) {
    let known = candidates.first { $0.member == member && now < $0.heardMicroseconds + Self.offerMicroseconds }
    let since = known?.offer.probationMicroseconds == nil ? nil : known?.sinceMicroseconds
    candidates.removeAll { $0.member == member }
    candidates.append(Candidate(member: member, offer: offer, heardMicroseconds: now, sinceMicroseconds: since ?? now))
  }

  /// The offers that hold now.
  /// - Parameter isProven: only of members that have kept up for long enough.
  func offers(in view: View, isProven: Bool = false, nowMicroseconds now: UInt64) -> [WriterOffer] {
    // A slow writer is better than too few, so an offer holds for as long as its member counts as heard.
    let lifetime = isProven ? Self.offerMicroseconds : Replica.hearingMicroseconds
    return candidates.filter { candidate in
      guard candidate.offer.view == view.number, now < candidate.heardMicroseconds + lifetime else { return false }
      return !isProven || candidate.offer.probationMicroseconds.map { now >= candidate.sinceMicroseconds + $0 } ?? false
    }
    .map { WriterOffer(member: $0.member, token: $0.offer.token) }
  }
}
