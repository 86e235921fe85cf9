import EventLog
import Membership
import Primitives

/// Compatibility with nodes of version 0.1.0, which close the connection when they receive an unknown frame type.
///
/// Those nodes ignore a `served` message (the end of a response) if it names a log that does not exist. So a node
/// advertises its capabilities in such a message, and sends newer frame types only to peers that have done the same.
extension PeerMessage {
  private static let noOrigin = OriginIndex(UInt32(UInt16.max))
  private static let versionSequence: UInt64 = 1 << 62

  /// Advertises that the sender takes part in replicating the accounts' API keys among the nodes.
  package static let keysOffer = served(origin: noOrigin, through: (1 << 61) + 1)

  static func write(version rules: Rules, to writer: inout ByteWriter) {
    writer.writeFields(noOrigin, versionSequence + UInt64(rules.rawValue))
  }

  static func servedOrVersion(_ origin: OriginIndex, _ through: UInt64) -> PeerMessage {
    guard origin == noOrigin, through > versionSequence, let rules = UInt8(exactly: through - versionSequence)
    else { return .served(origin: origin, through: through) }
    return .version(Rules(rawValue: rules))
  }
}

/// The position and hash that an author's log will have after its next batch. Nodes of version 0.1.0 send this message,
/// and current nodes ignore it.
public struct SignedHead: Equatable, Sendable, ByteRecord {
  public var origin: OriginIndex
  public var view: UInt64
  public var head: Head
  /// The timestamp of the batch's last entry.
  public var stamp: Stamp
  public var signature: Signature

  public init(origin: OriginIndex, view: UInt64, head: Head, stamp: Stamp, signature: Signature) {
    self.origin = origin
    self.view = view
    self.head = head
    self.stamp = stamp
    self.signature = signature
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(
      origin: field(\.origin), view: field(\.view), head: field(\.head), stamp: field(\.stamp),
      signature: field(\.signature))
  }
}
