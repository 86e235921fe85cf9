import EventLog
import Primitives

/// Names a node that this node is linked to: a member, or one that only follows. The owner of the links assigns it, in
/// no particular order, and may reuse it once the link is down.
public struct PeerIndex: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let value: UInt32
  public init(_ value: UInt32) { self.value = value }
  public var int: Int { Int(value) }
  public var description: String { String(value) }
  public static func < (left: PeerIndex, right: PeerIndex) -> Bool { left.value < right.value }
}

/// The requests that a heartbeat carries.
struct HeartbeatRequests: Equatable, Sendable {
  /// Members that the sender does not hear: it wants their signed heartbeats.
  var unheard: [OriginIndex] = []
  /// Somebody does not hear the receiver: it is to sign its heartbeats.
  var wantsWord = false
  /// Readers of the sender wait for promises up to here.
  var awaited = Stamp.zero
  /// Tallies do not serve the sender.
  var wantsDirect = false

  var concernsRelay: Bool { wantsWord || !unheard.isEmpty }

  /// A lower `awaited` is not news.
  func isNews(after told: HeartbeatRequests) -> Bool {
    unheard != told.unheard || wantsWord != told.wantsWord || awaited > told.awaited || wantsDirect != told.wantsDirect
  }
}

struct PeerState: Sendable {
  var isConnected = false
  /// It is a member of the present view. Others are given what members are, but nothing is expected of them.
  var isMember = false
  /// See `Mesh.Candidate`.
  var isNew = true
  var knowsRelease = false
  /// False while its queue of unsent bytes is over the limit: nothing is pushed to it then, it asks later.
  var isWritable = true
  /// On its disk, as it said.
  var acked = VersionVector()
  /// Handed to the present connection; with `acked`, what need not be sent again.
  var sent = VersionVector()
  /// Our acks that this connection has been told.
  var told = VersionVector()
  /// Our newest promise that it has been told.
  var toldPromise = Stamp.zero
  /// The view of our last heartbeat to it.
  var toldView: UInt64?
  var lastHeartbeatMicroseconds: UInt64 = 0
  /// Since when there is something that it has not been told.
  var newsMicroseconds: UInt64?
  /// The newest view of which it has sent a heartbeat over this connection.
  var heardView: UInt64?
  /// When it was told all acks last.
  var lastFullMicroseconds: UInt64 = 0
  /// When it last sent a heartbeat or a tally over this link; when a tally last named it as heard; the later of both.
  var spokeMicroseconds: UInt64 = 0
  var talliedMicroseconds: UInt64?
  var heardMicroseconds: UInt64 = 0
  /// The member as which it speaks.
  var speaker: OriginIndex?
  /// That member's place in the view, if it is a writer.
  var writerPlace: Int?
  /// Its latest requests, and our latest requests to it.
  var wants = HeartbeatRequests()
  var toldWishes = HeartbeatRequests()
  /// Signed heartbeats that it was sent, each member's newest.
  var relayed: [RelayedHeartbeat] = []
  /// Payloads and announcements on their way to it.
  var link = TreeLink()

  /// It was asked for `asked` and gave entries through `through`: less than nothing new means that it has no more.
  mutating func shown(_ origin: OriginIndex, through: UInt64, asked: ClosedRange<UInt64>?) {
    if let asked, through < asked.lowerBound { forgetHeld(past: through, of: origin) }
  }

  mutating func forgetHeld(past sequence: UInt64, of origin: OriginIndex) {
    if acked[origin] > sequence { acked[origin] = sequence }
    if sent[origin] > sequence { sent[origin] = sequence }
  }

  func isKnownToHold(_ origin: OriginIndex, _ sequence: UInt64) -> Bool {
    acked[origin] >= sequence || sent[origin] >= sequence
  }

  func isHeard(at now: UInt64) -> Bool { now < heardMicroseconds + Relay.silenceMicroseconds }

  func reach(_ origin: OriginIndex) -> UInt64 { max(acked[origin], sent[origin]) }
}
