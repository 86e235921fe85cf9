import EventLog
import Primitives

/// The messages that transfer a snapshot to a node that lacks entries which its peers have already compacted.
///
/// ```
/// 0x30 query      empty: which snapshots do you have?
/// 0x31 offer      count varint (`Limits.snapshotsMax` at most), info…, oldest first
/// 0x32 request    hash 32, offset varint: requests one piece of this snapshot
/// 0x33 piece      hash 32, offset varint, bytes; no bytes if the sender does not have the piece
/// 0x34 compacted  origin varint, sequence varint: the sender has compacted the entries up to this sequence number;
///                 ends the response to a request for entries
/// ```
public enum SnapshotMessage: Equatable, Sendable {
  case query
  case offer([SnapshotInfo])
  /// `offset` is a multiple of `Limits.snapshotPieceBytes`.
  case request(hash: Hash256, offset: UInt64)
  case piece(hash: Hash256, offset: UInt64, bytes: [UInt8])
  case compacted(origin: OriginIndex, through: UInt64)

  public enum FrameType: UInt8, Sendable {
    case query = 0x30
    case offer, request, piece, compacted
  }

  public var frameType: UInt8 {
    let type: FrameType =
      switch self {
      case .query: .query
      case .offer: .offer
      case .request: .request
      case .piece: .piece
      case .compacted: .compacted
      }
    return type.rawValue
  }

  /// The encoded message, without the frame type.
  public var body: [UInt8] {
    var writer = ByteWriter(reserving: 64)
    switch self {
    case .query: break
    case .offer(let infos): writer.writeFields(infos)
    case .request(let hash, let offset): writer.writeFields(hash, offset)
    case .piece(let hash, let offset, let bytes):
      writer.writeFields(hash, offset)
      writer.write(bytes)
    case .compacted(let origin, let through): writer.writeFields(origin, through)
    }
    return writer.bytes
  }

  /// - Throws: `CodecError`.
  public init(frameType: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) {
    var reader = ByteReader(body)
    switch FrameType(rawValue: frameType) {
    case .query: self = .query
    case .offer:
      let infos: [SnapshotInfo] = try reader.readList("offers", max: Limits.snapshotsMax)
      guard zip(infos, infos.dropFirst()).allSatisfy({ $0.number < $1.number }) else { throw .invalid(field: "offers") }
      self = .offer(infos)
    case .request: self = try .request(hash: reader.readField(), offset: reader.readOffset())
    case .piece:
      let hash = try reader.readHash("snapshot hash")
      let offset = try reader.readOffset()
      guard reader.remaining <= Limits.snapshotPieceBytes else { throw .invalid(field: "piece") }
      self = .piece(hash: hash, offset: offset, bytes: try reader.readBytes(reader.remaining, "piece"))
    case .compacted:
      self = try .compacted(origin: reader.readField(), through: reader.readVarint("compacted", max: UInt64.max >> 1))
    case nil: throw .unknown(field: "frame type", value: UInt64(frameType))
    }
    try reader.expectEnd()
  }
}

extension ByteReader {
  fileprivate mutating func readOffset() throws(CodecError) -> UInt64 {
    let offset = try readVarint("offset", max: UInt64(Limits.snapshotBytesMax))
    guard offset % UInt64(Limits.snapshotPieceBytes) == 0 else { throw .invalid(field: "offset") }
    return offset
  }
}
