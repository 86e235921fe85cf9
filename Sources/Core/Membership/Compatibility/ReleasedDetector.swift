import Primitives

// Serves nodes of 0.1.0 and 0.3.0, whose failure detector is SWIM: they ping silent members, and spread suspicions.

extension SilenceWatch {
  /// Answers a ping, and refutes a suspicion of this node. The sender spreads the refutation.
  func answerReleasedNode(
    _ message: DetectorMessage, from sender: OriginIndex, me: OriginIndex, _ actions: inout [WatchAction]
  ) {
    var refutations: UInt32 = 0
    for case .suspect(me, let number, _) in message.updates { refutations = max(refutations, number + 1) }
    let updates: [DetectorUpdate] = refutations > 0 ? [.refute(me, refutations: refutations)] : []
    if case .ping(let sequence) = message.kind {
      let ack = DetectorMessage.Kind.ack(sequence: sequence, subject: me, ageMilliseconds: 0)
      actions.append(.send(to: sender, DetectorMessage(view: view, kind: ack, updates: updates)))
    } else if !updates.isEmpty {
      actions.append(.send(to: sender, DetectorMessage(view: view, kind: .rumours, updates: updates)))
    }
  }
}

/// A SWIM rumour about whether a member is alive.
///
/// `refutations` is SWIM's incarnation number: how often the subject has refuted a suspicion, as far as the sender
/// knows. Only the subject increments it. It is unrelated to an origin's incarnation.
public enum DetectorUpdate: Hashable, Sendable {
  /// "`accuser` cannot reach `subject`, neither itself nor through others."
  case suspect(OriginIndex, refutations: UInt32, accuser: OriginIndex)
  /// "I am alive", said by `subject` of itself and passed on.
  case refute(OriginIndex, refutations: UInt32)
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
