import Primitives

/// A failure detector's query about a member that has not been heard, or the reply.
///
/// ```
/// 0x19 ping-request  view varint, sequence varint, subject varint, 0 u8
/// 0x1a ack           view varint, sequence varint, subject varint, heard u8, [age in ms varint], 0 u8
/// ```
public struct DetectorMessage: Hashable, Sendable {
  /// The oldest sign of life that an ack can name.
  static let ageMillisecondsMax: UInt64 = 60_000

  public enum Kind: Hashable, Sendable {
    /// "When did you last hear of `subject`?"
    case pingRequest(sequence: UInt64, subject: OriginIndex)
    /// "`subject` was heard this long ago"; nil for "I live, but do not hear it either".
    case ack(sequence: UInt64, subject: OriginIndex, ageMilliseconds: UInt64?)
  }

  public enum FrameType: UInt8, Sendable {
    case pingRequest = 0x19
    case ack
  }

  /// The sender's view.
  public var view: UInt64
  public var kind: Kind

  public init(view: UInt64, kind: Kind) {
    self.view = view
    self.kind = kind
  }

  public var frameType: UInt8 {
    let type: FrameType =
      switch kind {
      case .pingRequest: .pingRequest
      case .ack: .ack
      }
    return type.rawValue
  }

  /// Everything after the frame type.
  public var body: [UInt8] {
    var writer = ByteWriter(reserving: 64)
    switch kind {
    case .pingRequest(let sequence, let subject): writer.writeFields(view, sequence, subject)
    case .ack(let sequence, let subject, let age): writer.writeFields(view, sequence, subject, age)
    }
    writer.write(UInt8(0))
    return writer.bytes
  }

  /// - Throws: `CodecError`; `.unknown` for a frame type of a later version.
  public init(frameType: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) {
    var reader = ByteReader(body)
    view = try reader.readVarint("view")
    switch FrameType(rawValue: frameType) {
    case .pingRequest: kind = try .pingRequest(sequence: reader.readField(), subject: reader.readPlace("subject"))
    case .ack:
      let sequence = try reader.readVarint("sequence")
      let subject = try reader.readPlace("subject")
      let age: UInt64? = try reader.readFlag("heard") ? try reader.readVarint("age", max: Self.ageMillisecondsMax) : nil
      kind = .ack(sequence: sequence, subject: subject, ageMilliseconds: age)
    case nil: throw .unknown(field: "frame type", value: UInt64(frameType))
    }
    guard try reader.readByte("reserved") == 0 else { throw .invalid(field: "reserved") }
    try reader.expectEnd()
  }
}
