import Primitives

/// A set of the members of one view, stored as a bit mask. Bit i stands for the member at index i of `View.members`.
public struct MemberSet: OptionSet, Hashable, Sendable, ByteRecord {
  public let rawValue: UInt128

  public init(rawValue: UInt128) { self.rawValue = rawValue }
  public init(position: Int) { rawValue = 1 << position }
  /// The set of all members of a view that has `count` members.
  public init(first count: Int) { rawValue = ~(.max << count) }

  public var count: Int { rawValue.nonzeroBitCount }
  public func contains(position: Int) -> Bool { rawValue >> position & 1 == 1 }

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

/// A writer's promise that its entries after `sequence` will all have timestamps later than `promise`. It is a compact
/// form of `Beat` without the log's hash, which the acks already carry.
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

/// The heartbeats of all writers, merged into one message. In a large view the writers take turns at collecting and
/// merging them, and the writer that currently does so is called the collector. The message holds the members' acks,
/// and each writer's promise to log nothing more up to a timestamp.
///
/// Promises and acks only increase, and count only in their own view. So a tally stays true however late it arrives.
/// - Source: `docs/internals/protocol.md`.
public struct Tally: Equatable, Sendable, ByteRecord {
  /// For each log, the message holds at most one ack per member, plus one ack of entries that the sender has not
  /// received yet.
  static let acksMax = Limits.membersMax * (Limits.membersMax + 1)

  public var view: UInt64
  /// The writers take turns at collecting heartbeats. This counter determines which writer collects from now on. In a
  /// writer's last message of its turn, the counter already points to the next writer.
  public var turn: UInt64
  /// The sender itself, and the writers from which it has recently received a heartbeat or a tally directly.
  public var heard: MemberSet
  /// The next timestamp whose finality some node is waiting for; see `Heartbeat.awaited`.
  public var awaited: Stamp
  /// The writers' promises to log nothing more up to a timestamp. Each writer has up to two: its newest promise whose
  /// preceding entries a majority has acked, followed by its newest promise overall.
  public var beats: [WriterBeat]
  /// The acks for each log that has received new acks since the sender's previous `Tally`. The sender includes all logs
  /// in the first message of its turn, and after a peer has reconnected or entered the view.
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
