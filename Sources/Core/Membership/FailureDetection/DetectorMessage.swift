import Primitives

enum DetectorLimits {
  static let updatesPerMessageMax = 8
  static let refutationsMax: UInt32 = 1 << 31
  /// The oldest sign of life that an ack can name.
  static let ageMillisecondsMax: UInt64 = 60_000
}

/// A failure detector's query about a member that has not been heard, or the reply.
///
/// Pings, rumours and updates exist only for older nodes, which use SWIM.
///
/// ```
/// 0x18 ping          view varint, sequence varint, updates
/// 0x19 ping-request  view varint, sequence varint, subject varint, updates
/// 0x1a ack           view varint, sequence varint, subject varint, heard u8, [age in ms varint], updates
/// 0x1b rumours       view varint, updates (one at least)
/// updates            count varint (8 at most), then each: 1 u8, subject varint, refutations varint, accuser varint
///                                                     or  2 u8, subject varint, refutations varint
/// ```
public struct DetectorMessage: Hashable, Sendable {
  public enum Kind: Hashable, Sendable {
    /// "Answer me."
    case ping(sequence: UInt64)
    /// "When did you last hear of `subject`?"
    case pingRequest(sequence: UInt64, subject: OriginIndex)
    /// "`subject` was heard this long ago"; nil for "I live, but do not hear it either".
    case ack(sequence: UInt64, subject: OriginIndex, ageMilliseconds: UInt64?)
    case rumours
  }

  public enum FrameType: UInt8, Sendable {
    case ping = 0x18
    case pingRequest, ack, rumours
  }

  /// The sender's view. Updates count only in the same one.
  public var view: UInt64
  public var kind: Kind
  /// `DetectorLimits.updatesPerMessageMax` at most.
  public var updates: [DetectorUpdate]

  public init(view: UInt64, kind: Kind, updates: [DetectorUpdate] = []) {
    precondition(updates.count <= DetectorLimits.updatesPerMessageMax)
    self.view = view
    self.kind = kind
    self.updates = updates
  }

  public var frameType: UInt8 {
    let type: FrameType =
      switch kind {
      case .ping: .ping
      case .pingRequest: .pingRequest
      case .ack: .ack
      case .rumours: .rumours
      }
    return type.rawValue
  }

  /// Everything after the frame type.
  public var body: [UInt8] {
    var writer = ByteWriter(reserving: 64)
    switch kind {
    case .ping(let sequence): writer.writeFields(view, sequence, updates)
    case .pingRequest(let sequence, let subject): writer.writeFields(view, sequence, subject, updates)
    case .ack(let sequence, let subject, let age): writer.writeFields(view, sequence, subject, age, updates)
    case .rumours: writer.writeFields(view, updates)
    }
    return writer.bytes
  }

  /// - Throws: `CodecError`; `.unknown` for a frame type or an update of a later version.
  public init(frameType: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) {
    var reader = ByteReader(body)
    view = try reader.readVarint("view")
    switch FrameType(rawValue: frameType) {
    case .ping: kind = .ping(sequence: try reader.readVarint("sequence"))
    case .pingRequest: kind = try .pingRequest(sequence: reader.readField(), subject: reader.readPlace("subject"))
    case .ack:
      let sequence = try reader.readVarint("sequence")
      let subject = try reader.readPlace("subject")
      let age: UInt64? =
        try reader.readFlag("heard") ? try reader.readVarint("age", max: DetectorLimits.ageMillisecondsMax) : nil
      kind = .ack(sequence: sequence, subject: subject, ageMilliseconds: age)
    case .rumours: kind = .rumours
    case nil: throw .unknown(field: "frame type", value: UInt64(frameType))
    }
    updates = try reader.readList("update count", max: DetectorLimits.updatesPerMessageMax)
    if updates.isEmpty, kind == .rumours { throw .invalid(field: "update count") }
    try reader.expectEnd()
  }
}
