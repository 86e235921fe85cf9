import EventLog
import Primitives

/// Identifies a connected peer, which may or may not be a member. The code that manages the connections assigns the
/// indices in no particular order, and may reuse an index once its connection has closed.
public struct PeerIndex: Hashable, Comparable, Sendable, CustomStringConvertible {
  public let value: UInt32
  public init(_ value: UInt32) { self.value = value }
  public var int: Int { Int(value) }
  public var description: String { String(value) }
  public static func < (left: PeerIndex, right: PeerIndex) -> Bool { left.value < right.value }
}

/// The requests that a heartbeat carries.
struct HeartbeatRequests: Equatable, Sendable {
  /// The members from which the sender receives no heartbeats. The sender asks the receiver to relay those members'
  /// signed heartbeats.
  var unheard: [OriginIndex] = []
  /// Asks the receiver to sign its heartbeats so that they can be relayed, because some node does not receive them
  /// directly.
  var wantsSignature = false
  /// The next timestamp whose finality the heartbeat's sender or one of its peers waits for, for example to answer
  /// a read.
  var awaited = Stamp.zero
  /// Asks the receiver to send its heartbeats directly to the sender, not only through the writer that merges them. See
  /// `Heartbeat.wantsDirect`.
  var wantsDirect = false

  var concernsRelay: Bool { wantsSignature || !unheard.isEmpty }

  /// Whether these requests differ from those last sent. The `awaited` timestamp counts only if it has increased.
  func needsSending(after sent: HeartbeatRequests) -> Bool {
    unheard != sent.unheard || wantsSignature != sent.wantsSignature || awaited > sent.awaited
      || wantsDirect != sent.wantsDirect
  }
}

/// The gossip state for one peer: what the peer holds, what this node has sent to it, and when it was last heard.
struct PeerState: Sendable {
  var isConnected = false
  /// Whether the peer is a member of the current view. Non-members receive batches too, but finality never waits for
  /// them.
  var isMember = false
  /// Whether the peer has connected, or become a member, since this node last picked gossip neighbours.
  var isNew = true
  /// False while the peer's send queue is over its limit (backpressure). No batches are pushed to the peer then, and it
  /// requests them later.
  var isWritable = true
  /// How much of each log the peer has acked as being on its disk.
  var acked = VersionVector()
  /// How much of each log the peer is assumed to hold, because this node sent it over the current connection or the
  /// peer's messages showed it. Entries covered by `sent` or `acked` need not be sent again.
  var sent = VersionVector()
  /// This node's acks that have been sent over the current connection. Cleared to make the node resend them all.
  var acksSent = VersionVector()
  /// The timestamp in the last `Beat` sent to the peer: this node has promised to log nothing more at or below it.
  var promiseSent = Stamp.zero
  /// The view number in this node's last heartbeat to the peer.
  var viewSent: UInt64?
  var lastHeartbeatMicroseconds: UInt64 = 0
  /// Since when a new `Beat` or ack has been waiting to be sent to the peer.
  var updatePendingSinceMicroseconds: UInt64?
  /// The highest view number that the peer has reported over this connection, in a heartbeat or a `Tally`.
  var heardView: UInt64?
  /// When this node last sent all its acks to the peer, rather than only the changed acks.
  var lastFullAcksMicroseconds: UInt64 = 0
  /// When the peer last showed that it is alive. `heardDirectlyMicroseconds` is when it last sent a heartbeat or a
  /// tally (merged heartbeats) over this connection. `talliedMicroseconds` is when any writer's tally last reported it
  /// as alive. `heardMicroseconds` is the later of that report and the peer's last heartbeat.
  var heardDirectlyMicroseconds: UInt64 = 0
  var talliedMicroseconds: UInt64?
  var heardMicroseconds: UInt64 = 0
  /// The peer's member id, according to its last heartbeat.
  var speaker: OriginIndex?
  /// The peer's position in `View.members`. Nil unless the peer is a writer.
  var writerPosition: Int?
  /// The requests in the peer's last heartbeat, and those in this node's last heartbeat to the peer. A `Tally` from the
  /// peer also sets `requestsReceived.awaited`.
  var requestsReceived = HeartbeatRequests()
  var requestsSent = HeartbeatRequests()
  /// For each member, which of its signed heartbeats this node last relayed to the peer, and when. Used to limit
  /// resending.
  var relayed: [RelayedHeartbeat] = []
  /// The link's broadcast-tree state, including the batches and announcements that wait to be sent.
  var link = TreeLink()

  /// Handles the end of the peer's response to a request for the range `requested`. If the response ends before that
  /// range begins, the peer holds nothing after `through`.
  mutating func requestServed(_ origin: OriginIndex, through: UInt64, requested: ClosedRange<UInt64>?) {
    if let requested, through < requested.lowerBound { forgetHeld(past: through, of: origin) }
  }

  mutating func forgetHeld(past sequence: UInt64, of origin: OriginIndex) {
    if acked[origin] > sequence { acked[origin] = sequence }
    if sent[origin] > sequence { sent[origin] = sequence }
  }

  func isKnownToHold(_ origin: OriginIndex, _ sequence: UInt64) -> Bool {
    acked[origin] >= sequence || sent[origin] >= sequence
  }

  func isHeard(at now: UInt64) -> Bool { now < heardMicroseconds + Relay.silenceMicroseconds }

  func knownHeld(_ origin: OriginIndex) -> UInt64 { max(acked[origin], sent[origin]) }
}
