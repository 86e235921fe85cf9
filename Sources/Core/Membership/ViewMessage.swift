import EventLog
import Primitives

/// Sender or receiver of a message of the view change: an origin that was admitted once, or a node by its key.
public enum ViewPeer: Hashable, Sendable {
  case origin(OriginIndex)
  case node(PublicKey)
}

/// What members and joiners tell each other to get from one view to the next. The raw frame types are part of the
/// protocol.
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
/// 0x29 denied    view, lease ballot, highest lease ballot, µs left of what stands in the way
/// 0x2a release   view, lease ballot
/// 0x2b join      view, lease ballot, name, token u64, certificate
/// ```
/// Numbers are varints; a ballot is round and rank, a lease ballot round and node id (32 bytes). A fork is origin,
/// head, flags u8 (1 has a branch, 2 final), [hash 32].
/// Source: `docs/internals/views.md`.
public enum ViewMessage: Hashable, Sendable {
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
    if case .decided(let decision) = self { return decision.write(to: &writer) }
    writer.writeVarint(view)
    switch self {
    case .decided, .ask: break
    case .prepare(_, let ballot, let fence):
      ballot.write(to: &writer)
      writer.write(fence)
    case .promise(_, let ballot, let facts, let accepted):
      ballot.write(to: &writer)
      facts.write(to: &writer)
      writer.write(accepted)
    case .nack(_, let ballot, let promised, let fence):
      ballot.write(to: &writer)
      promised.write(to: &writer)
      writer.write(fence)
    case .accept(_, let ballot, let value):
      ballot.write(to: &writer)
      value.write(to: &writer)
    case .accepted(_, let ballot, let hash, let vote):
      ballot.write(to: &writer)
      writer.write(hash)
      writer.write(vote.bytes)
    case .lease(_, let ballot), .release(_, let ballot): ballot.write(to: &writer)
    case .grant(_, let ballot, let vote):
      ballot.write(to: &writer)
      writer.write(vote.bytes)
    case .denied(_, let ballot, let highest, let left):
      ballot.write(to: &writer)
      highest.write(to: &writer)
      writer.writeVarint(left)
    case .join(_, let ballot, let name, let token, let certificate):
      ballot.write(to: &writer)
      writer.writePrefixed(Array(name.utf8))
      writer.writeFixed(token.value)
      certificate.write(to: &writer)
    }
  }

  init(frameType: FrameType, from reader: inout ByteReader) throws(CodecError) {
    if frameType == .decided {
      self = .decided(try Decision(from: &reader))
      return
    }
    let view = try reader.readViewNumber()
    switch frameType {
    case .decided, .ask: self = .ask(view: view)
    case .prepare: self = .prepare(view: view, try Ballot(from: &reader), fence: try reader.readOptional("has fence"))
    case .promise:
      self = .promise(
        view: view, try Ballot(from: &reader), try ViewFacts(from: &reader),
        accepted: try reader.readOptional("has accepted"))
    case .nack:
      self = .nack(
        view: view, try Ballot(from: &reader), promised: try Ballot(from: &reader),
        fence: try reader.readOptional("has fence"))
    case .accept: self = .accept(view: view, try Ballot(from: &reader), try ViewValue(from: &reader))
    case .accepted:
      self = .accepted(
        view: view, try Ballot(from: &reader), valueHash: try reader.readHash("value hash"),
        vote: try reader.readSignature())
    case .lease: self = .lease(view: view, try LeaseBallot(from: &reader))
    case .grant: self = .grant(view: view, try LeaseBallot(from: &reader), vote: try reader.readSignature())
    case .denied:
      self = .denied(
        view: view, try LeaseBallot(from: &reader), highest: try LeaseBallot(from: &reader),
        leftMicroseconds: try reader.readVarint("left of a lease", max: ViewLimits.leaseMicroseconds))
    case .release: self = .release(view: view, try LeaseBallot(from: &reader))
    case .join:
      self = .join(
        view: view, try LeaseBallot(from: &reader), name: try reader.readText("name", max: Limits.nameBytesMax),
        token: StoreToken(try reader.readFixed("join token")), try Certificate(from: &reader))
    }
  }
}

/// A message with its sender and signature, as it travels.
///
/// ```
/// sender kind u8 (0 origin varint, 1 public key 32), signature 64, message
/// ```
public struct SignedViewMessage: Hashable, Sendable {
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
    sender.write(to: &writer)
    writer.write(signature.bytes)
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

extension ViewPeer: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    switch self {
    case .origin(let origin):
      writer.write(UInt8(0))
      writer.write(origin)
    case .node(let key):
      writer.write(UInt8(1))
      writer.write(key.bytes)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    self =
      try reader.readFlag("sender kind") ? .node(try reader.readPublicKey()) : .origin(try reader.readViewOrigin())
  }
}

extension ViewMessage.Accepted: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    ballot.write(to: &writer)
    value.write(to: &writer)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    ballot = try Ballot(from: &reader)
    value = try ViewValue(from: &reader)
  }
}

extension ViewFacts: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    writer.writeVarint(UInt64(acks.count))
    for head in acks { writer.write(head) }
    writer.writeVarint(ceiling.value)
    writer.write(checkpoints)
    writer.write(forks)
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    acks = []
    for _ in 0..<(try reader.readCount("promise acks", max: ViewLimits.admissionsMax)) {
      acks.append(try reader.readViewHead())
    }
    ceiling = Stamp(try reader.readVarint("ceiling"))
    checkpoints = try reader.readList("checkpoints", max: ViewLimits.checkpointsMax)
    forks = try reader.readList("forks", max: ViewLimits.forksMax)
  }
}

extension ForkReport: CanonicalField {
  package func write(to writer: inout ByteWriter) {
    writer.write(origin)
    writer.write(before)
    writer.write((branch == nil ? 0 : 1) | (isFinal ? 2 : 0) as UInt8)
    if let branch { writer.write(branch) }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    origin = try reader.readViewOrigin()
    before = try reader.readViewHead()
    let flags = try reader.readByte("fork flags")
    guard flags < 4 else { throw .invalid(field: "fork flags") }
    branch = flags & 1 == 0 ? nil : try reader.readHash("branch")
    isFinal = flags & 2 != 0
  }
}
