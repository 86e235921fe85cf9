import EventLog
import Primitives

/// A member's word: its beat and all its acks, signed, for those who do not hear it. Others pass it on.
///
/// What it says is a fact whenever it is heard: beats and acks only grow, and count in their own view only. So a word
/// that comes late, twice or again means nothing new.
/// Source: `docs/internals/protocol.md`.
public struct SignedHeartbeat: Hashable, Sendable {
  /// It names its speaker, and asks for nothing.
  public let heartbeat: Heartbeat
  public let signature: Signature

  /// - Precondition: the heartbeat names its speaker, asks for nothing and acks no more logs than a view has members.
  public init(heartbeat: Heartbeat, signature: Signature) {
    precondition(Self.mayBeSigned(heartbeat))
    self.heartbeat = heartbeat
    self.signature = signature
  }

  private static func mayBeSigned(_ heartbeat: Heartbeat) -> Bool {
    heartbeat.speaker != nil && heartbeat.unheard.isEmpty && !heartbeat.wantsWord
      && heartbeat.awaited == .zero && heartbeat.acks.count <= Limits.membersMax
  }

  /// `"rialto.word.1" ‖ cluster id ‖ heartbeat`; view and speaker are in the heartbeat.
  public static func signedBytes(_ heartbeat: Heartbeat, cluster: Hash256) -> [UInt8] {
    var writer = ByteWriter(
      signing: "rialto.word.1", cluster: cluster, reserving: 128 + 44 * heartbeat.acks.count)
    heartbeat.write(to: &writer)
    return writer.bytes
  }

  public func isValid(cluster: Hash256, key: PublicKey, signatures: any Signatures) -> Bool {
    signatures.isValid(signature, of: Self.signedBytes(heartbeat, cluster: cluster), by: key)
  }

  func write(to writer: inout ByteWriter) {
    heartbeat.write(to: &writer)
    writer.write(signature.bytes)
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    heartbeat = try Heartbeat(from: &reader)
    guard Self.mayBeSigned(heartbeat) else { throw .invalid(field: "word") }
    signature = try reader.readSignature()
  }
}

/// The head that an author's log will have with its next batch. Nodes of the first versions send it while they sync; it
/// is read, and means nothing.
public struct SignedHead: Hashable, Sendable {
  public var origin: OriginIndex
  public var view: UInt64
  public var head: Head
  /// Of the batch's last entry.
  public var stamp: Stamp
  public var signature: Signature

  public init(origin: OriginIndex, view: UInt64, head: Head, stamp: Stamp, signature: Signature) {
    self.origin = origin
    self.view = view
    self.head = head
    self.stamp = stamp
    self.signature = signature
  }

  func write(to writer: inout ByteWriter) {
    writer.write(origin)
    writer.writeVarint(view)
    head.write(to: &writer)
    writer.writeVarint(stamp.value)
    writer.write(signature.bytes)
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    origin = try OriginIndex(from: &reader)
    view = try reader.readVarint("view")
    head = try Head(from: &reader)
    stamp = Stamp(try reader.readVarint("stamp"))
    signature = try reader.readSignature()
  }
}

/// "I hold these heads; ask if you lack them."
public struct Announcement: Hashable, Sendable {
  /// Counts the announcements over this connection: a gap tells the receiver that frames are being lost.
  public var number: UInt64
  /// The sender misses frames from others: it wants payloads over each of its busy links.
  public var losesFrames: Bool
  public var heads: [LogRange]
  public init(_ heads: [LogRange], number: UInt64 = 1, losesFrames: Bool = false) {
    self.heads = heads
    self.number = number
    self.losesFrames = losesFrames
  }

  func write(to writer: inout ByteWriter) {
    writer.writeVarint(number)
    writer.write(losesFrames ? 1 : 0)
    writer.write(heads)
  }

  init(from reader: inout ByteReader) throws(CodecError) {
    number = try reader.readVarint("announcement number")
    let flags = try reader.readByte("announcement flags")
    guard flags < 2 else { throw .invalid(field: "announcement flags") }
    losesFrames = flags == 1
    heads = try reader.readList("announce count", max: Limits.originsMax)
  }
}
