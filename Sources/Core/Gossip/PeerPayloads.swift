import EventLog
import Primitives

extension Head: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(sequence: field(\.sequence), hash: field(\.hash))
  }
}

/// "No entry of mine after `head` has a stamp at or below `promise`."
public struct Beat: Equatable, Sendable, ByteRecord {
  public var promise: Stamp
  /// End of a batch of the promising origin.
  public var head: Head
  public init(promise: Stamp, head: Head) {
    self.promise = promise
    self.head = head
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(promise: field(\.promise), head: field(\.head))
  }
}

/// "I hold `head.sequence` entries of `origin` on my disk."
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

public struct ClockReading: Equatable, Sendable {
  /// The latest time that a stamp can hold.
  public static let wallMillisecondsMax: UInt64 = (1 << 48) - 1

  /// The speaker's own clock, without corrections from peers.
  ///
  /// Not its promise: promises follow the stamps that others give, so a fast clock would hear itself in them.
  public var wallMilliseconds: UInt64
  /// How far the time that the speaker uses is ahead of that clock, in milliseconds; mostly 0.
  public var leadMilliseconds: Int64
  public init(wallMilliseconds: UInt64, leadMilliseconds: Int64 = 0) {
    self.wallMilliseconds = wallMilliseconds
    self.leadMilliseconds = leadMilliseconds
  }

  /// Whether a stamp can hold this time, with and without the lead.
  fileprivate var fitsStamp: Bool {
    guard wallMilliseconds <= Self.wallMillisecondsMax else { return false }
    return (-Int64(wallMilliseconds)...Int64(Self.wallMillisecondsMax - wallMilliseconds)).contains(leadMilliseconds)
  }
}

/// A member's promise and its changed acks. It sends one after a commit, and periodically.
///
/// Without promise and acks it only says that the speaker is there, and in which view.
public struct Heartbeat: Equatable, Sendable, ByteRecord {
  public var view: UInt64
  /// The member that speaks; nil for a node that only follows.
  public var speaker: OriginIndex?
  public var beat: Beat?
  public var acks: [Ack]
  /// Nil if the speaker does not say.
  public var clock: ClockReading?
  /// Members that the speaker does not hear: the receiver relays their signed heartbeats.
  public var unheard: [OriginIndex]
  /// Somebody does not hear the receiver: it is to sign its heartbeats.
  public var wantsWord: Bool
  /// Readers at the speaker wait until everything up to this stamp is final: the receiver promises as much, although
  /// nothing is written. Zero if there are none.
  public var awaited: Stamp
  /// Tallies do not serve the speaker: the receiver sends it heartbeats.
  public var wantsDirect: Bool
  public init(
    view: UInt64, speaker: OriginIndex?, beat: Beat?, acks: [Ack], clock: ClockReading? = nil,
    unheard: [OriginIndex] = [], wantsWord: Bool = false, awaited: Stamp = .zero, wantsDirect: Bool = false
  ) {
    self.view = view
    self.speaker = speaker
    self.beat = beat
    self.acks = acks
    self.clock = clock
    self.unheard = unheard
    self.wantsWord = wantsWord
    self.awaited = awaited
    self.wantsDirect = wantsDirect
  }

  private var flags: UInt8 {
    let fields: UInt8 = (speaker == nil ? 0 : 1) | (beat == nil ? 0 : 2) | (clock == nil ? 0 : 4)
    let wishes: UInt8 = (unheard.isEmpty ? 0 : 8) | (wantsWord ? 16 : 0) | (awaited == .zero ? 0 : 32)
    return fields | wishes | (clock?.leadMilliseconds ?? 0 == 0 ? 0 : 64) | (wantsDirect ? 128 : 0)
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
    wantsWord = flags & 16 != 0
    wantsDirect = flags & 128 != 0
    awaited = flags & 32 == 0 ? .zero : try field(\.awaited)
    acks = try field.list(\.acks, "ack count", max: Limits.originsMax)
    try field.require(clock?.fitsStamp != false, "clock")
    // A field that has its default value must be left out.
    try field.require(flags == self.flags, "heartbeat flags")
  }
}

/// Summary of a replica's state at one instant, exchanged each round.
public struct Digest: Equatable, Sendable, ByteRecord {
  public var view: UInt64
  public var finalStamp: Stamp
  /// Newest checkpoint; 0 and zero where there is none.
  public var checkpointNumber: UInt64
  public var checkpointHash: Hash256
  /// Hash of the vector of applied entries.
  public var appliedHash: Hash256
  /// Hash of the book at that vector, if it is known already.
  public var bookHash: Hash256?
  /// True in the answer to a digest; it is not answered again.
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

/// A member's word: its beat and all its acks, signed, for those who do not hear it. Others pass it on.
///
/// It is true whenever it arrives: beats and acks only grow, and count in their own view only. So a word
/// that comes late, twice or again means nothing new.
/// Source: `docs/internals/protocol.md`.
public struct SignedHeartbeat: Equatable, Sendable, ByteRecord {
  /// It names its speaker, and asks for nothing.
  public let heartbeat: Heartbeat
  public let signature: Signature

  /// - Precondition: the heartbeat names its speaker, asks for nothing and acks no more logs than a view has members.
  public init(heartbeat: Heartbeat, signature: Signature) {
    precondition(Self.mayBeSigned(heartbeat))
    self.heartbeat = heartbeat
    self.signature = signature
  }

  private static func mayBeSigned(_ heartbeat: Heartbeat) -> Bool {
    heartbeat.speaker != nil && heartbeat.unheard.isEmpty && !heartbeat.wantsWord && !heartbeat.wantsDirect
      && heartbeat.awaited == .zero && heartbeat.acks.count <= Limits.membersMax
  }

  /// `"rialto.word.1" ‖ cluster id ‖ heartbeat`; view and speaker are in the heartbeat.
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

/// "I hold these heads; ask if you lack them."
public struct Announcement: Equatable, Sendable, ByteRecord {
  /// Counts the announcements over this connection: a gap tells the receiver that frames are being lost.
  public var number: UInt64
  /// The sender misses frames from others: it wants payloads over each link of its mesh.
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
