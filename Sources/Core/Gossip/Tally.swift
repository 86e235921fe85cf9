import Primitives

/// Members of one view, by their places in `View.members`.
public struct MemberSet: OptionSet, Hashable, Sendable, ByteRecord {
  public let rawValue: UInt128

  public init(rawValue: UInt128) { self.rawValue = rawValue }
  public init(place: Int) { rawValue = 1 << place }
  /// All members of a view of this size.
  public init(first count: Int) { rawValue = ~(.max << count) }

  public var count: Int { rawValue.nonzeroBitCount }
  public func contains(place: Int) -> Bool { rawValue >> place & 1 == 1 }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let low = try field { UInt64(truncatingIfNeeded: $0.rawValue) }
    let high = try field { UInt64($0.rawValue >> 64) }
    rawValue = UInt128(high) << 64 | UInt128(low)
  }
}

/// One ack that several members have made.
public struct SharedAck: Equatable, Sendable, ByteRecord {
  public var ack: Ack
  public var members: MemberSet

  public init(_ ack: Ack, by members: MemberSet) { (self.ack, self.members) = (ack, members) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.ack), by: field(\.members))
  }
}

/// A writer's beat without the hash of its head, which the acks carry.
public struct WriterBeat: Hashable, Sendable, ByteRecord {
  public var writer: OriginIndex
  public var promise: Stamp
  public var sequence: UInt64

  public init(writer: OriginIndex, promise: Stamp, sequence: UInt64) {
    (self.writer, self.promise, self.sequence) = (writer, promise, sequence)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(writer: field(\.writer), promise: field(\.promise), sequence: field(\.sequence))
  }
}

/// The members' heartbeats, merged by the writer whose turn it is to collect them.
///
/// Its beats and acks are true whenever it arrives: they only grow, and count in their own view only.
/// - Source: `docs/internals/protocol.md`.
public struct Tally: Equatable, Sendable, ByteRecord {
  /// For each log, one ack of each member and one that the collector cannot compare yet.
  static let acksMax = Limits.membersMax * (Limits.membersMax + 1)

  public var view: UInt64
  /// Names the collector from here on. The last tally of a turn names the next turn.
  public var turn: UInt64
  /// Members whose own heartbeats have reached the collector lately.
  public var heard: MemberSet
  /// As in `Heartbeat`.
  public var awaited: Stamp
  /// Each writer's newest beat that a majority has acked, and then its newest of all.
  public var beats: [WriterBeat]
  /// Those of the logs with new acks; of all logs in the first tally of a turn.
  public var acks: [SharedAck]

  public init(
    view: UInt64, turn: UInt64, heard: MemberSet, awaited: Stamp = .zero, beats: [WriterBeat] = [],
    acks: [SharedAck] = []
  ) {
    (self.view, self.turn, self.heard, self.awaited) = (view, turn, heard, awaited)
    (self.beats, self.acks) = (beats, acks)
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      view: field(\.view), turn: field(\.turn), heard: field(\.heard),
      awaited: field(\.awaited), beats: field.list(\.beats, "beat count", max: 2 * Limits.membersMax),
      acks: field.list(\.acks, "ack count", max: Self.acksMax))
  }
}
