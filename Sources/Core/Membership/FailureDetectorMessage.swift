import Primitives

/// A rumour about a member.
///
/// `refutations` is SWIM's incarnation number: how often the subject has refuted, as the speaker knows. Only the
/// subject raises it; it has nothing to do with an origin's incarnation.
public enum DetectorUpdate: Hashable, Sendable {
  /// "`accuser` cannot reach `subject`, neither itself nor through others."
  case suspect(OriginIndex, refutations: UInt32, accuser: OriginIndex)
  /// "I am alive", said by `subject` of itself and passed on.
  case refute(OriginIndex, refutations: UInt32)

  public var subject: OriginIndex {
    switch self {
    case .suspect(let subject, _, _): subject
    case .refute(let subject, _): subject
    }
  }
}

/// A message between failure detectors. Any message is also evidence that its sender lives.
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
    /// "Find out for me whether `subject` lives."
    case pingRequest(sequence: UInt64, subject: OriginIndex)
    /// "`subject` was heard this long ago"; nil for "I live, but do not hear it either" (Lifeguard's nack).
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

extension DetectorUpdate: ByteCodable {
  public func write(to writer: inout ByteWriter) {
    switch self {
    case .suspect(let subject, let refutations, let accuser): writer.writeKind(1, subject, UInt64(refutations), accuser)
    case .refute(let subject, let refutations): writer.writeKind(2, subject, UInt64(refutations))
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    let most = DetectorLimits.refutationsMax
    switch try reader.readByte("update") {
    case 1:
      let subject = try reader.readPlace("subject")
      // The subject must be able to refute it with a higher number.
      let refutations = try reader.readVarint("refutations", in: 0...most - 1)
      let accuser = try reader.readPlace("accuser")
      guard accuser != subject else { throw .invalid(field: "accuser") }
      self = .suspect(subject, refutations: refutations, accuser: accuser)
    case 2: self = try .refute(reader.readPlace("subject"), refutations: reader.readVarint("refutations", in: 0...most))
    case let kind: throw .unknown(field: "update", value: UInt64(kind))
    }
  }
}
