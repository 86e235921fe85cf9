import EventLog
import Primitives

extension Head: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(sequence: field(\.sequence), hash: field(\.hash))
  }
}

/// A writer's promise: "No entry of mine after `head` has a timestamp at or below `promise`."
public struct Beat: Equatable, Sendable, ByteRecord {
  public var promise: Stamp
  /// The end of a batch in the promising writer's log.
  public var head: Head
  public init(promise: Stamp, head: Head) {
    self.promise = promise
    self.head = head
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(promise: field(\.promise), head: field(\.head))
  }
}

/// A member's acknowledgement: "I have the first `head.sequence` entries of `origin` on my disk."
public struct Ack: Hashable, Sendable, ByteRecord {
  public var origin: OriginIndex
  public var head: Head
  public init(origin: OriginIndex, head: Head) {
    self.origin = origin
    self.head = head
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(origin: field(\.origin), head: field(\.head))
  }
}

/// A node's report of its clock. Peers derive the cluster time from these readings.
public struct ClockReading: Equatable, Sendable {
  /// The latest time that a timestamp can represent.
  public static let wallMillisecondsMax: UInt64 = (1 << 48) - 1

  /// The sender's own wall clock, without corrections from peers.
  ///
  /// The timestamp in the sender's `Beat` cannot serve as its clock reading. It comes from a hybrid logical clock,
  /// which follows other nodes' timestamps, so a node with a fast clock would see its own time reflected in it.
  public var wallMilliseconds: UInt64
  /// How far the sender's time, after correction by its peers' clocks, is ahead of its own wall clock, in milliseconds.
  /// Usually 0.
  public var leadMilliseconds: Int64
  public init(wallMilliseconds: UInt64, leadMilliseconds: Int64 = 0) {
    self.wallMilliseconds = wallMilliseconds
    self.leadMilliseconds = leadMilliseconds
  }

  /// Whether a timestamp can represent this time, both with and without the correction `leadMilliseconds`.
  fileprivate var fitsStamp: Bool {
    guard wallMilliseconds <= Self.wallMillisecondsMax else { return false }
    return (-Int64(wallMilliseconds)...Int64(Self.wallMillisecondsMax - wallMilliseconds)).contains(leadMilliseconds)
  }
}

/// A message with a member's acks and, from a writer, its promise (`Beat`) to log nothing more at or below a timestamp.
/// A node sends it periodically, and sooner when it has an update. Most heartbeats carry only the acks that changed.
///
/// A heartbeat without a promise and without acks still shows that the sender is alive, and which view it is in.
public struct Heartbeat: Equatable, Sendable, ByteRecord {
  public var view: UInt64
  /// The sender's member id, which also identifies its log. Nil if the sender is not a member.
  public var speaker: OriginIndex?
  public var beat: Beat?
  public var acks: [Ack]
  /// The sender's clock reading, if it included one.
  public var clock: ClockReading?
  /// The members from which the sender receives no heartbeats. The sender asks the receiver to relay those members'
  /// signed heartbeats.
  public var unheard: [OriginIndex]
  /// Asks the receiver to sign its heartbeats so that they can be relayed, because some node does not receive them
  /// directly.
  public var wantsSignature: Bool
  /// The next timestamp whose finality the sender or one of its peers waits for, for example for a read. The receiver
  /// should promise to log nothing more up to it, even if it is idle. Zero if nothing waits. Also zero while the sender
  /// has tentative entries, because all writers then promise anyway.
  public var awaited: Stamp
  /// Asks the receiver to send its heartbeats directly to the sender, not only through the writer that merges them (see
  /// `Tally`). The sender asks when tallies stop, when a link is silent, or when it needs its peers' clock readings.
  public var wantsDirect: Bool
  public init(
    view: UInt64, speaker: OriginIndex?, beat: Beat?, acks: [Ack], clock: ClockReading? = nil,
    unheard: [OriginIndex] = [], wantsSignature: Bool = false, awaited: Stamp = .zero, wantsDirect: Bool = false
  ) {
    self.view = view
    self.speaker = speaker
    self.beat = beat
    self.acks = acks
    self.clock = clock
    self.unheard = unheard
    self.wantsSignature = wantsSignature
    self.awaited = awaited
    self.wantsDirect = wantsDirect
  }

  private var flags: UInt8 {
    let fields: UInt8 = (speaker == nil ? 0 : 1) | (beat == nil ? 0 : 2) | (clock == nil ? 0 : 4)
    let requests: UInt8 = (unheard.isEmpty ? 0 : 8) | (wantsSignature ? 16 : 0) | (awaited == .zero ? 0 : 32)
    return fields | requests | (clock?.leadMilliseconds ?? 0 == 0 ? 0 : 64) | (wantsDirect ? 128 : 0)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    view = try field(\.view)
    let flags = try field.flags("heartbeat flags", known: 255, \.flags)
    speaker = try field.optional(\.speaker, if: flags & 1 != 0)
    beat = try field.optional(\.beat, if: flags & 2 != 0)
    let wall = try field.optional({ $0.clock?.wallMilliseconds }, if: flags & 4 != 0)
    let lead: Int64 = flags & 64 == 0 ? 0 : try field { $0.clock?.leadMilliseconds ?? 0 }
    clock = wall.map { ClockReading(wallMilliseconds: $0, leadMilliseconds: lead) }
    unheard = flags & 8 == 0 ? [] : try field.list(\.unheard, "unheard count", max: Limits.membersMax)
    wantsSignature = flags & 16 != 0
    wantsDirect = flags & 128 != 0
    awaited = flags & 32 == 0 ? .zero : try field(\.awaited)
    acks = try field.list(\.acks, "ack count", max: Limits.originsMax)
    try field.require(clock?.fitsStamp != false, "clock")
    // A field that has its default value must be left out.
    try field.require(flags == self.flags, "heartbeat flags")
  }
}

/// A summary of a replica's state at one instant. A node sends one to a random peer in each anti-entropy round.
public struct Digest: Equatable, Sendable, ByteRecord {
  public var view: UInt64
  public var finalStamp: Stamp
  /// The number and hash of the newest checkpoint. Both are zero if there is none, or if the sender's health keeps it
  /// from serving.
  public var checkpointNumber: UInt64
  public var checkpointHash: Hash256
  /// A hash that identifies which entries of each log the replica has applied.
  public var appliedHash: Hash256
  /// The hash of the book after exactly the entries that `appliedHash` identifies. Nil if the sender has not computed
  /// it, or if the sender's health keeps it from serving.
  public var bookHash: Hash256?
  /// True if this digest is a reply to another digest. A reply gets no further reply.
  public var isAnswer: Bool
  public init(
    view: UInt64, finalStamp: Stamp, checkpointNumber: UInt64 = 0, checkpointHash: Hash256 = .zero,
    appliedHash: Hash256, bookHash: Hash256?, isAnswer: Bool
  ) {
    self.view = view
    self.finalStamp = finalStamp
    self.checkpointNumber = checkpointNumber
    self.checkpointHash = checkpointHash
    self.appliedHash = appliedHash
    self.bookHash = bookHash
    self.isAnswer = isAnswer
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      view: field(\.view), finalStamp: field(\.finalStamp), checkpointNumber: field(\.checkpointNumber),
      checkpointHash: field(\.checkpointHash), appliedHash: field(\.appliedHash), bookHash: nil, isAnswer: false)
    let flags = try field.flags("digest flags", known: 3) { ($0.bookHash == nil ? 0 : 1) | ($0.isAnswer ? 2 : 0) }
    bookHash = try field.optional(\.bookHash, if: flags & 1 != 0)
    isAnswer = flags & 2 != 0
  }
}

/// An inclusive range of sequence numbers in one origin's log.
public struct LogRange: Equatable, Sendable, ByteRecord {
  public var origin: OriginIndex
  public var from: UInt64
  public var through: UInt64
  public init(origin: OriginIndex, from: UInt64, through: UInt64) {
    self.origin = origin
    self.from = from
    self.through = through
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(origin: field(\.origin), from: field(\.from), through: field(\.through))
    try field.require(from > 0 && from <= through && through <= UInt64.max >> 1, "range")
  }
}

/// A heartbeat that its author has signed, so that peers can relay it to nodes that have no working link to the author.
/// It holds all the author's acks, and its promise to log nothing more up to a timestamp. The wire protocol calls this
/// message a `word`.
///
/// Promises and acks only increase, and count only in their own view. So a signed heartbeat stays true, and is harmless
/// if it is delayed, duplicated or replayed.
///
/// Source: `docs/internals/protocol.md`.
public struct SignedHeartbeat: Equatable, Sendable, ByteRecord {
  /// The signed content. It names its author in `speaker`, and its request fields, such as `unheard`, are empty.
  public let heartbeat: Heartbeat
  public let signature: Signature

  /// - Precondition: the heartbeat has a `speaker`, carries no requests, and has at most `Limits.membersMax` acks.
  public init(heartbeat: Heartbeat, signature: Signature) {
    precondition(Self.mayBeSigned(heartbeat))
    self.heartbeat = heartbeat
    self.signature = signature
  }

  private static func mayBeSigned(_ heartbeat: Heartbeat) -> Bool {
    heartbeat.speaker != nil && heartbeat.unheard.isEmpty && !heartbeat.wantsSignature && !heartbeat.wantsDirect
      && heartbeat.awaited == .zero && heartbeat.acks.count <= Limits.membersMax
  }

  /// The bytes that the member signs: `"rialto.word.1" ‖ cluster id ‖ heartbeat`. The heartbeat includes the view and
  /// the sender.
  public static func signedBytes(_ heartbeat: Heartbeat, cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(
      signing: "rialto.word.1", cluster: cluster, reserving: 128 + 44 * heartbeat.acks.count)
    heartbeat.write(to: &writer)
    return writer.bytes
  }

  public func isValid(cluster: Hash256, key: PublicKey, signatures: any Signatures) -> Bool {
    signatures.isValid(signature, of: Self.signedBytes(heartbeat, cluster: cluster), by: key)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (heartbeat, signature) = try (field(\.heartbeat), field(\.signature))
    try field.require(Self.mayBeSigned(heartbeat), "word")
  }
}

/// A message that advertises batches without sending them: "I hold these log ranges. Request them if you lack them."
public struct Announcement: Equatable, Sendable, ByteRecord {
  /// The serial number of this announcement on its connection. A gap shows the receiver that frames are being lost.
  public var number: UInt64
  /// The sender is losing many incoming frames, and asks all its gossip neighbours to push all batches to it.
  public var losesFrames: Bool
  public var heads: [LogRange]
  public init(_ heads: [LogRange], number: UInt64 = 1, losesFrames: Bool = false) {
    self.heads = heads
    self.number = number
    self.losesFrames = losesFrames
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    number = try field(\.number)
    losesFrames = try field.flags("announcement flags", known: 1) { $0.losesFrames ? 1 : 0 } == 1
    heads = try field.list(\.heads, "announce count", max: Limits.originsMax)
  }
}
