import Primitives

/// The sender or receiver of a `ViewMessage`: either an origin that some view has admitted, or a node identified by its
/// key.
public enum ViewPeer: Equatable, Sendable {
  case origin(OriginIndex)
  case node(PublicKey)
}

/// A message of the view-change protocol, exchanged by members and joining nodes. The frame type numbers are part of
/// the wire format.
///
/// ```
/// 0x20 prepare   view, ballot, fenced u8, [lease ballot]
/// 0x21 promise   view, ballot, ack count, head…, ceiling, checkpoint count, (number, hash 32)…, fork count,
///                fork…, accepted u8, [ballot, value]
/// 0x22 nack      view, ballot, promised ballot, fenced u8, [lease ballot]
/// 0x23 accept    view, ballot, value
/// 0x24 accepted  view, ballot, value hash 32, vote 64
/// 0x25 decided   decision
/// 0x26 ask       view
/// 0x27 lease     view, lease ballot
/// 0x28 grant     view, lease ballot, vote 64
/// 0x29 denied    view, lease ballot, highest lease ballot, µs until the obstacle expires
/// 0x2a release   view, lease ballot
/// 0x2b join      view, lease ballot, name, token u64, certificate
/// ```
/// Numbers are varints. A ballot is a round and a rank. A lease ballot is a round and a node id (32 bytes). A fork is
/// origin, head, flags u8 (1 has a branch, 2 final), [hash 32].
/// - Source: `docs/internals/views.md`.
public indirect enum ViewMessage: Hashable, Sendable {
  case prepare(view: UInt64, Ballot, fence: LeaseBallot?)
  case promise(view: UInt64, Ballot, ViewFacts, accepted: Accepted?)
  /// "I have promised a higher ballot", or "the joiner for whom this is has lost its lease".
  case nack(view: UInt64, Ballot, promised: Ballot, fence: LeaseBallot?)
  case accept(view: UInt64, Ballot, ViewValue)
  case accepted(view: UInt64, Ballot, valueHash: Hash256, vote: Signature)
  case decided(Decision)
  /// "I am in this view; if there is a later one, show me."
  case ask(view: UInt64)
  case lease(view: UInt64, LeaseBallot)
  case grant(view: UInt64, LeaseBallot, vote: Signature)
  /// "My vote is out, or was", and for how long it is lent yet: microseconds, at most a lease; 0 if that is not why.
  case denied(view: UInt64, LeaseBallot, highest: LeaseBallot, leftMicroseconds: UInt64)
  case release(view: UInt64, LeaseBallot)
  case join(view: UInt64, LeaseBallot, name: String, token: StoreToken, Certificate)

  public struct Accepted: Hashable, Sendable {
    public let ballot: Ballot
    public let value: ViewValue
  }

  public enum FrameType: UInt8, Sendable {
    case prepare = 0x20
    case promise, nack, accept, accepted, decided, ask, lease, grant, denied, release, join
  }

  var frameType: FrameType {
    switch self {
    case .prepare: .prepare
    case .promise: .promise
    case .nack: .nack
    case .accept: .accept
    case .accepted: .accepted
    case .decided: .decided
    case .ask: .ask
    case .lease: .lease
    case .grant: .grant
    case .denied: .denied
    case .release: .release
    case .join: .join
    }
  }

  /// The view that is being changed; of a decision, the one before it.
  public var view: UInt64 {
    switch self {
    case .prepare(let view, _, _), .promise(let view, _, _, _), .nack(let view, _, _, _), .accept(let view, _, _),
      .accepted(let view, _, _, _), .ask(let view), .lease(let view, _), .grant(let view, _, _),
      .denied(let view, _, _, _), .release(let view, _), .join(let view, _, _, _, _):
      view
    case .decided(let decision): decision.number == 0 ? 0 : decision.number - 1
    }
  }

  func write(to writer: inout ByteWriter) {
    switch self {
    case .prepare(let view, let ballot, let fence): writer.writeFields(view, ballot, fence)
    case .promise(let view, let ballot, let facts, let accepted): writer.writeFields(view, ballot, facts, accepted)
    case .nack(let view, let ballot, let promised, let fence): writer.writeFields(view, ballot, promised, fence)
    case .accept(let view, let ballot, let value): writer.writeFields(view, ballot, value)
    case .accepted(let view, let ballot, let hash, let vote): writer.writeFields(view, ballot, hash, vote)
    case .decided(let decision): writer.writeFields(decision)
    case .ask(let view): writer.writeFields(view)
    case .lease(let view, let ballot), .release(let view, let ballot): writer.writeFields(view, ballot)
    case .grant(let view, let ballot, let vote): writer.writeFields(view, ballot, vote)
    case .denied(let view, let ballot, let highest, let left): writer.writeFields(view, ballot, highest, left)
    case .join(let view, let ballot, let name, let token, let certificate):
      writer.writeFields(view, ballot, name, token, certificate)
    }
  }

  init(frameType: FrameType, from reader: inout ByteReader) throws(CodecError) {
    self =
      switch frameType {
      case .prepare: try reader.readFields(ViewMessage.prepare)
      case .promise: try reader.readFields(ViewMessage.promise)
      case .nack: try reader.readFields(ViewMessage.nack)
      case .accept: try reader.readFields(ViewMessage.accept)
      case .accepted: try reader.readFields(ViewMessage.accepted)
      case .decided: try reader.readFields(ViewMessage.decided)
      case .ask: try reader.readFields(ViewMessage.ask)
      case .lease: try reader.readFields(ViewMessage.lease)
      case .grant: try reader.readFields(ViewMessage.grant)
      case .denied: try reader.readFields(ViewMessage.denied)
      case .release: try reader.readFields(ViewMessage.release)
      case .join:
        try .join(
          view: reader.readField(), reader.readField(), name: reader.readText("name", max: Limits.nameBytesMax),
          token: reader.readField(), reader.readField())
      }
    guard view <= ViewLimits.numberMax else { throw .invalid(field: "view") }
    if case .denied(_, _, _, let left) = self, left > ViewLimits.leaseMicroseconds { throw .invalid(field: "lease") }
  }
}

/// A `ViewMessage` with its sender and signature, as it is sent over the network.
///
/// ```
/// sender kind u8 (0 origin varint, 1 public key 32), signature 64, message
/// ```
public struct SignedViewMessage: Equatable, Sendable {
  public let sender: ViewPeer
  public let message: ViewMessage
  public let signature: Signature

  init(sender: ViewPeer, _ message: ViewMessage, cluster: Hash256, signatures: any Signatures) {
    self.sender = sender
    self.message = message
    signature = signatures.sign(Self.signedBytes(sender: sender, message, cluster: cluster))
  }

  /// `"rialto.view-message.1" ‖ cluster id ‖ frame type u8 ‖ view u64 ‖ sender ‖ message`.
  private static func signedBytes(sender: ViewPeer, _ message: ViewMessage, cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(signing: "rialto.view-message.1", cluster: cluster)
    writer.write(message.frameType.rawValue)
    writer.writeFixed(message.view)
    sender.write(to: &writer)
    message.write(to: &writer)
    return writer.bytes
  }

  func isValid(cluster: Hash256, key: PublicKey, signatures: any Signatures) -> Bool {
    signatures.isValid(signature, of: Self.signedBytes(sender: sender, message, cluster: cluster), by: key)
  }

  public var frameType: UInt8 { message.frameType.rawValue }

  /// Everything after the frame type.
  public var body: [UInt8] {
    var writer = ByteWriter(reserving: 256)
    writer.writeFields(sender, signature)
    message.write(to: &writer)
    return writer.bytes
  }

  /// - Throws: `CodecError`; `.unknown` for a frame type of a later version.
  public init(frameType: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) {
    var reader = ByteReader(body)
    sender = try ViewPeer(from: &reader)
    signature = try reader.readSignature()
    guard let type = ViewMessage.FrameType(rawValue: frameType) else {
      throw .unknown(field: "frame type", value: UInt64(frameType))
    }
    message = try ViewMessage(frameType: type, from: &reader)
    try reader.expectEnd()
  }
}

extension ViewPeer: ByteCodable {
  public func write(to writer: inout ByteWriter) {
    switch self {
    case .origin(let origin): writer.writeKind(0, origin)
    case .node(let key): writer.writeKind(1, key)
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    self = try reader.readFlag("sender kind") ? .node(reader.readField()) : .origin(reader.readField())
    if case .origin(let origin) = self, origin.int >= ViewLimits.admissionsMax { throw .invalid(field: "origin") }
  }
}

extension ViewMessage.Accepted: ByteRecord {
  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(ballot: field(\.ballot), value: field(\.value))
  }
}
