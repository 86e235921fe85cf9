import EventLog
import Membership
import Primitives

/// "No entry of mine after `head` has a stamp at or below `promise`."
public struct Beat: Hashable, Sendable {
  public var promise: Stamp
  /// End of a batch of the promising origin.
  public var head: Head
  public init(promise: Stamp, head: Head) {
    self.promise = promise
    self.head = head
  }
}

/// "I hold `head.sequence` entries of `origin` on my disk."
public struct Ack: Hashable, Sendable {
  public var origin: OriginIndex
  public var head: Head
  public init(origin: OriginIndex, head: Head) {
    self.origin = origin
    self.head = head
  }
}

public struct ClockReading: Hashable, Sendable {
  /// What a stamp can hold.
  public static let wallMillisecondsMax: UInt64 = (1 << 48) - 1

  /// Its own clock as it is, not as others correct it.
  ///
  /// Not its promise: promises follow the stamps that others give, so a fast clock would hear itself in them.
  public var wallMilliseconds: UInt64
  /// By how much the time that it goes by is ahead of that clock, in milliseconds; mostly 0.
  public var leadMilliseconds: Int64
  public init(wallMilliseconds: UInt64, leadMilliseconds: Int64 = 0) {
    self.wallMilliseconds = wallMilliseconds
    self.leadMilliseconds = leadMilliseconds
  }
}

/// What a member tells every other on each commit, and from time to time: its promise, and what changed of its acks.
///
/// Without promise and acks it only says that the speaker is there, and in which view.
public struct Heartbeat: Hashable, Sendable {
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
  public init(
    view: UInt64, speaker: OriginIndex?, beat: Beat?, acks: [Ack], clock: ClockReading? = nil,
    unheard: [OriginIndex] = [], wantsWord: Bool = false, awaited: Stamp = .zero
  ) {
    self.view = view
    self.speaker = speaker
    self.beat = beat
    self.acks = acks
    self.clock = clock
    self.unheard = unheard
    self.wantsWord = wantsWord
    self.awaited = awaited
  }
}

/// Summary of a replica's state at one instant, exchanged each round.
public struct Digest: Hashable, Sendable {
  public var view: UInt64
  public var finalStamp: Stamp
  /// Newest checkpoint; 0 and zero where there is none.
  public var checkpointNumber: UInt64
  public var checkpointHash: Hash256
  /// Hash of the vector of applied entries.
  public var appliedHash: Hash256
  /// Of the book at that vector, if it is known already.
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
}

public struct LogRange: Hashable, Sendable {
  public var origin: OriginIndex
  public var from: UInt64
  public var through: UInt64
  public init(origin: OriginIndex, from: UInt64, through: UInt64) {
    self.origin = origin
    self.from = from
    self.through = through
  }
}

/// What members send each other once the handshake is done. The raw frame types are part of the protocol.
///
/// ```
/// 0x10 batch      sealed batch
/// 0x11 heartbeat  view varint, flags u8 (1 speaker, 2 beat, 4 clock, 8 unheard, 16 wants a word, 32 awaited),
///                 [speaker varint], [promise varint, sequence varint, hash 32], [clock varint],
///                 [count varint, origin varint…], [awaited varint], count varint, (origin varint, sequence varint,
///                 hash 32)…
/// 0x12 announce   number varint, flags u8 (1 loses frames), count varint, (origin varint, from varint,
///                 through varint)…
/// 0x13 request    origin varint, from varint, through varint
/// 0x14 digest     view varint, final varint, checkpoint varint, checkpoint hash 32, applied hash 32, flags u8
///                 (1 book hash, 2 answer), [book hash 32]
/// 0x15 vector     version vector of what is held
/// 0x16 addresses  count varint, address records
/// 0x17 served     origin varint, last sequence varint: ends the answer to a request
/// 0x1d prune      count varint, origins varint: "announce their batches to me, I get them sooner from others"
/// 0x18–0x1b       failure detection, see `DetectorMessage`
/// 0x1c word       a heartbeat with speaker, and its signature 64: passed on to those who do not hear the speaker
/// 0x1e proof      two batches that one author has signed for one place, see `Equivocation`
/// 0x1f head       origin varint, view varint, sequence varint, hash 32, stamp varint, signature 64, see `SignedHead`
/// 0x20–0x2b       view change, see `ViewMessage`
/// 0x30–0x34       snapshots, see `SnapshotMessage`
/// ```
public enum PeerMessage: Hashable, Sendable {
  case batch(SealedBatch)
  case heartbeat(Heartbeat)
  case announce(Announcement)
  case request(LogRange)
  case digest(Digest)
  case vector(VersionVector)
  case addresses([AddressRecord])
  case served(origin: OriginIndex, through: UInt64)
  /// "Announce the batches of these origins to me from now on: I get them sooner from others."
  case prune([OriginIndex])
  case detector(DetectorMessage)
  case view(SignedViewMessage)
  case word(SignedHeartbeat)
  case snapshot(SnapshotMessage)
  /// "This author has signed two logs."
  case proof(Equivocation)
  /// "This is how my log goes on, once I have it on disk."
  case head(SignedHead)

  public enum FrameType {
    public static let batch: UInt8 = 0x10
    public static let heartbeat: UInt8 = 0x11
    public static let announce: UInt8 = 0x12
    public static let request: UInt8 = 0x13
    public static let digest: UInt8 = 0x14
    public static let vector: UInt8 = 0x15
    public static let addresses: UInt8 = 0x16
    public static let served: UInt8 = 0x17
    public static let word: UInt8 = 0x1C
    public static let prune: UInt8 = 0x1d
    public static let proof: UInt8 = 0x1E
    public static let head: UInt8 = 0x1F
  }

  public var frameType: UInt8 {
    switch self {
    case .batch: FrameType.batch
    case .heartbeat: FrameType.heartbeat
    case .announce: FrameType.announce
    case .request: FrameType.request
    case .digest: FrameType.digest
    case .vector: FrameType.vector
    case .addresses: FrameType.addresses
    case .served: FrameType.served
    case .prune: FrameType.prune
    case .detector(let message): message.frameType
    case .view(let message): message.frameType
    case .word: FrameType.word
    case .snapshot(let message): message.frameType
    case .proof: FrameType.proof
    case .head: FrameType.head
    }
  }

  /// Everything after the frame type.
  public var body: [UInt8] {
    var writer = ByteWriter(reserving: 128)
    switch self {
    case .batch(let batch): batch.write(to: &writer)
    case .heartbeat(let heartbeat): heartbeat.write(to: &writer)
    case .announce(let announcement): announcement.write(to: &writer)
    case .request(let range): range.write(to: &writer)
    case .digest(let digest): digest.write(to: &writer)
    case .vector(let vector): vector.write(to: &writer)
    case .addresses(let records): writer.write(records)
    case .served(let origin, let through):
      writer.write(origin)
      writer.writeVarint(through)
    case .prune(let origins): writer.write(origins)
    case .detector(let message): return message.body
    case .view(let message): return message.body
    case .word(let word): word.write(to: &writer)
    case .snapshot(let message): return message.body
    case .proof(let proof): proof.write(to: &writer)
    case .head(let head): head.write(to: &writer)
    }
    return writer.bytes
  }

  /// - Throws: `CodecError`; `.unknown` for a frame type of a later version.
  public init(frameType: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) {
    if DetectorMessage.FrameType(rawValue: frameType) != nil {
      self = .detector(try DetectorMessage(frameType: frameType, body: body))
      return
    }
    if ViewMessage.FrameType(rawValue: frameType) != nil {
      self = .view(try SignedViewMessage(frameType: frameType, body: body))
      return
    }
    if SnapshotMessage.FrameType(rawValue: frameType) != nil {
      self = .snapshot(try SnapshotMessage(frameType: frameType, body: body))
      return
    }
    var reader = ByteReader(body)
    switch frameType {
    case FrameType.batch: self = .batch(try SealedBatch(from: &reader))
    case FrameType.heartbeat: self = .heartbeat(try Heartbeat(from: &reader))
    case FrameType.announce: self = .announce(try Announcement(from: &reader))
    case FrameType.request: self = .request(try LogRange(from: &reader))
    case FrameType.digest: self = .digest(try Digest(from: &reader))
    case FrameType.vector: self = .vector(try VersionVector(from: &reader))
    case FrameType.addresses: self = .addresses(try reader.readList("address count", max: Limits.originsMax))
    case FrameType.served:
      self = .served(origin: try OriginIndex(from: &reader), through: try reader.readVarint("served"))
    case FrameType.word: self = .word(try SignedHeartbeat(from: &reader))
    case FrameType.prune:
      self = .prune(try reader.readList("prune count", max: Limits.originsMax, OriginIndex.init(from:)))
    case FrameType.proof: self = .proof(try Equivocation(from: &reader))
    case FrameType.head: self = .head(try SignedHead(from: &reader))
    default: throw .unknown(field: "frame type", value: UInt64(frameType))
    }
    try reader.expectEnd()
  }
}

extension Head: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    writer.writeVarint(sequence)
    writer.write(hash)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    self.init(sequence: try reader.readVarint("head sequence"), hash: try reader.readHash("head hash"))
  }
}

extension Ack: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    writer.write(origin)
    head.write(to: &writer)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    origin = try OriginIndex(from: &reader)
    head = try Head(from: &reader)
  }
}

extension LogRange: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    writer.write(origin)
    writer.writeVarint(from)
    writer.writeVarint(through)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    origin = try OriginIndex(from: &reader)
    from = try reader.readVarint("range start")
    through = try reader.readVarint("range end")
    guard from > 0, from <= through, through <= UInt64.max >> 1 else { throw .invalid(field: "range") }
  }
}

extension ClockReading {
  func write(to writer: inout ByteWriter) {
    writer.writeVarint(wallMilliseconds)
    if leadMilliseconds != 0 { writer.writeSigned(leadMilliseconds) }
  }

  /// - Parameter hasLead: whether the speaker's time is another than its clock's.
  init(from reader: inout ByteReader, hasLead: Bool) throws(CodecError) {
    let most = Self.wallMillisecondsMax
    wallMilliseconds = try reader.readVarint("clock", max: most)
    leadMilliseconds = hasLead ? try reader.readSigned("lead") : 0
    // One way to write each.
    let leads = -Int64(wallMilliseconds)...Int64(most - wallMilliseconds)
    guard !hasLead || leadMilliseconds != 0 && leads.contains(leadMilliseconds) else { throw .invalid(field: "lead") }
  }
}

extension Heartbeat {
  func write(to writer: inout ByteWriter) {
    writer.writeVarint(view)
    writer.write(
      (speaker == nil ? 0 : 1) | (beat == nil ? 0 : 2) | (clock == nil ? 0 : 4) | (unheard.isEmpty ? 0 : 8)
        | (wantsWord ? 16 : 0) | (awaited == .zero ? 0 : 32) | (clock?.leadMilliseconds ?? 0 == 0 ? 0 : 64))
    if let speaker { writer.write(speaker) }
    if let beat {
      writer.writeVarint(beat.promise.value)
      beat.head.write(to: &writer)
    }
    clock?.write(to: &writer)
    if !unheard.isEmpty { writer.write(unheard) }
    if awaited != .zero { writer.writeVarint(awaited.value) }
    writer.write(acks)
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    view = try reader.readVarint("view")
    let flags = try reader.readByte("heartbeat flags")
    guard flags < 128, flags & 64 == 0 || flags & 4 != 0 else { throw .invalid(field: "heartbeat flags") }
    speaker = flags & 1 != 0 ? try OriginIndex(from: &reader) : nil
    beat =
      flags & 2 != 0 ? Beat(promise: Stamp(try reader.readVarint("promise")), head: try Head(from: &reader)) : nil
    clock = flags & 4 != 0 ? try ClockReading(from: &reader, hasLead: flags & 64 != 0) : nil
    unheard = []
    if flags & 8 != 0 {
      for _ in 0..<(try reader.readVarint("unheard count", max: UInt64(Limits.membersMax))) {
        unheard.append(try OriginIndex(from: &reader))
      }
    }
    awaited = flags & 32 != 0 ? Stamp(try reader.readVarint("awaited stamp")) : .zero
    // One way to write each.
    guard flags & 8 == 0 || !unheard.isEmpty, flags & 32 == 0 || awaited != .zero else {
      throw .invalid(field: "heartbeat flags")
    }
    wantsWord = flags & 16 != 0
    acks = try reader.readList("ack count", max: Limits.originsMax)
  }
}

extension Digest {
  func write(to writer: inout ByteWriter) {
    writer.writeVarint(view)
    writer.writeVarint(finalStamp.value)
    writer.writeVarint(checkpointNumber)
    writer.write(checkpointHash)
    writer.write(appliedHash)
    writer.write((bookHash == nil ? 0 : 1) | (isAnswer ? 2 : 0))
    if let bookHash { writer.write(bookHash) }
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    view = try reader.readVarint("view")
    finalStamp = Stamp(try reader.readVarint("final stamp"))
    checkpointNumber = try reader.readVarint("checkpoint")
    checkpointHash = try reader.readHash("checkpoint hash")
    appliedHash = try reader.readHash("applied hash")
    let flags = try reader.readByte("digest flags")
    guard flags < 4 else { throw .invalid(field: "digest flags") }
    bookHash = flags & 1 != 0 ? try reader.readHash("book hash") : nil
    isAnswer = flags & 2 != 0
  }
}
