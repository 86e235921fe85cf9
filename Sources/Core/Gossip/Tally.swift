import Primitives

/// A set of the members of one view, stored as a bit mask. Bit i stands for the member at index i of `View.members`.
public struct MemberSet: OptionSet, Hashable, Sendable, ByteRecord {
  public let rawValue: UInt128

  public init(rawValue: UInt128) { self.rawValue = rawValue }
  public init(place: Int) { rawValue = 1 << place }
  /// The set of all members of a view that has `count` members.
  public init(first count: Int) { rawValue = ~(.max << count) }

  public var count: Int { rawValue.nonzeroBitCount }
  public func contains(place: Int) -> Bool { rawValue >> place & 1 == 1 }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    let low = try field { UInt64(truncatingIfNeeded: $0.rawValue) }
    let high = try field { UInt64($0.rawValue >> 64) }
    rawValue = UInt128(high) << 64 | UInt128(low)
  }
}

/// An ack, together with the set of members that have all sent that same ack.
public struct SharedAck: Equatable, Sendable, ByteRecord {
  public var ack: Ack
  public var members: MemberSet

  public init(_ ack: Ack, by members: MemberSet) { (self.ack, self.members) = (ack, members) }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(field(\.ack), by: field(\.members))
  }
}

/// A writer's promise (`Beat`) in compact form. It omits the hash of the log's head, because the acks carry that hash.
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

/// The promises and acks of all members, merged into one message by the collector: the writer that currently collects
/// the heartbeats of a large view.
///
/// Promises and acks only increase, and count only in their own view. So a tally stays true however late it arrives.
/// - Source: `docs/internals/protocol.md`.
public struct Tally: Equatable, Sendable, ByteRecord {
  /// For each log, a tally holds at most one ack per member, plus one ack whose hash the collector cannot check yet.
  static let acksMax = Limits.membersMax * (Limits.membersMax + 1)

  public var view: UInt64
  /// The position in the rotation of collectors, which determines the collector from now on. A collector's last tally
  /// already carries the next turn.
  public var turn: UInt64
  /// The members from which the collector has recently received a heartbeat directly.
  public var heard: MemberSet
  /// The timestamp that readers on the collector need the writers to promise; see `Heartbeat.awaited`.
  public var awaited: Stamp
  /// Up to two beats per writer: its newest beat whose log prefix a majority has acked, followed by its newest beat
  /// overall.
  public var beats: [WriterBeat]
  /// The acks of the logs whose acks have changed since the previous tally. The first tally of a turn has the acks of
  /// all logs.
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
