import EventLog
import Membership
import Primitives

/// A message that nodes exchange after the handshake. The numeric frame types are part of the wire protocol.
///
/// ```
/// 0x10 batch      sealed batch
/// 0x11 heartbeat  view varint, flags u8 (1 speaker, 2 beat, 4 clock, 8 unheard, 16 wants signed heartbeats,
///                 32 awaited, 64 lead, 128 wants direct heartbeats),
///                 [speaker varint], [promise varint, sequence varint, hash 32], [clock varint], [lead signed varint],
///                 [count varint, origin varint…], [awaited varint], count varint, (origin varint, sequence varint,
///                 hash 32)…
/// 0x12 announce   number varint, flags u8 (1 loses frames), count varint, (origin varint, from varint,
///                 through varint)…
/// 0x13 request    origin varint, from varint, through varint
/// 0x14 digest     view varint, final varint, checkpoint varint, checkpoint hash 32, applied hash 32, flags u8
///                 (1 book hash, 2 answer), [book hash 32]
/// 0x15 vector     version vector of the entries that the sender acks
/// 0x16 addresses  count varint, address records
/// 0x17 served     origin varint, last sequence varint: ends the response to a request
/// 0x17 version    65,535 varint, 2^62 + protocol version varint
/// 0x17 keys offer 65,535 varint, 2^61 + 1 varint
/// 0x19–0x1a       failure detection, see `DetectorMessage`
/// 0x1c word       a heartbeat with speaker, signature 64: relayed to nodes that do not hear the speaker directly
/// 0x1d prune      count varint, origins varint: "announce their batches to me, I get them sooner from others"
/// 0x1e proof      two conflicting batches that one author signed for one log position, see `Equivocation`
/// 0x20–0x2b       view change, see `ViewMessage`
/// 0x2c recall     protocol version varint, view varint, count varint, (origin varint, sequence varint)…
/// 0x2d offer      view varint, flags u8 (1 token, 2 probation), [token u64], [probation microseconds varint]
/// 0x2e voids      void commands for a writer to log, see `VoidCommands`
/// 0x2f logs       known origins varint, count varint, (origin varint, sequence varint)…
/// 0x30–0x34       snapshots, see `SnapshotMessage`
/// 0x35–0x36       the archive of origins, see `ArchiveMessage`
/// 0x37 tally      merged heartbeats, see `Tally`
/// 0x38 graft      count varint, origins varint: undoes a prune
/// 0x39 release    empty: removes the link from the mesh
/// ```
public enum PeerMessage: Equatable, Sendable {
  case batch(SealedBatch)
  case heartbeat(Heartbeat)
  case announce(Announcement)
  case request(LogRange)
  case digest(Digest)
  case vector(VersionVector)
  case addresses([AddressRecord])
  case served(origin: OriginIndex, through: UInt64)
  /// "Stop pushing the batches of these origins to me, and only announce them: I get them sooner from others."
  case prune([OriginIndex])
  /// "Push the batches of these origins to me again."
  case graft([OriginIndex])
  /// "Remove the link between us from the gossip mesh."
  case release
  indirect case detector(DetectorMessage)
  indirect case view(SignedViewMessage)
  indirect case word(SignedHeartbeat)
  indirect case snapshot(SnapshotMessage)
  /// "Here is proof that this author has signed two conflicting logs."
  indirect case proof(Equivocation)
  /// The first message on a connection. It states the newest protocol version that the sender supports. The peer
  /// replies with `recall`, which says what the sender may have acked, so that a restarted sender can detect data lost
  /// from its disk.
  case version(Rules)
  indirect case recall(Recall)
  indirect case offer(OfferToWrite)
  /// "A view change discarded these commands from my log, and I cannot log them again because I am not a writer. Append
  /// them to your log."
  case voids(VoidCommands)
  case logs(ActiveLogs)
  indirect case archive(ArchiveMessage)
  indirect case tally(Tally)

  public enum FrameType {
    public static let batch: UInt8 = 0x10
    public static let heartbeat: UInt8 = 0x11
    public static let announce: UInt8 = 0x12
    public static let request: UInt8 = 0x13
    public static let digest: UInt8 = 0x14
    public static let vector: UInt8 = 0x15
    public static let addresses: UInt8 = 0x16
    public static let served: UInt8 = 0x17
    public static let word: UInt8 = 0x1C
    public static let prune: UInt8 = 0x1d
    public static let proof: UInt8 = 0x1E
    public static let recall: UInt8 = 0x2C
    public static let offer: UInt8 = 0x2D
    public static let voids: UInt8 = 0x2E
    public static let logs: UInt8 = 0x2F
    public static let tally: UInt8 = 0x37
    public static let graft: UInt8 = 0x38
    public static let release: UInt8 = 0x39
  }

  public var frameType: UInt8 {
    switch self {
    case .batch: FrameType.batch
    case .heartbeat: FrameType.heartbeat
    case .announce: FrameType.announce
    case .request: FrameType.request
    case .digest: FrameType.digest
    case .vector: FrameType.vector
    case .addresses: FrameType.addresses
    case .served, .version: FrameType.served
    case .prune: FrameType.prune
    case .graft: FrameType.graft
    case .release: FrameType.release
    case .detector(let message): message.frameType
    case .view(let message): message.frameType
    case .word: FrameType.word
    case .snapshot(let message): message.frameType
    case .proof: FrameType.proof
    case .recall: FrameType.recall
    case .offer: FrameType.offer
    case .voids: FrameType.voids
    case .logs: FrameType.logs
    case .tally: FrameType.tally
    case .archive(let message): message.frameType
    }
  }

  /// The encoded message, without the frame type.
  public var body: [UInt8] {
    var writer = ByteWriter(reserving: 128)
    writeBody(to: &writer)
    return writer.bytes
  }

  package func writeBody(to writer: inout ByteWriter) {
    switch self {
    case .batch(let batch): batch.write(to: &writer)
    case .heartbeat(let heartbeat): heartbeat.write(to: &writer)
    case .announce(let announcement): announcement.write(to: &writer)
    case .request(let range): range.write(to: &writer)
    case .digest(let digest): digest.write(to: &writer)
    case .vector(let vector): vector.write(to: &writer)
    case .addresses(let records): records.write(to: &writer)
    case .served(let origin, let through): writer.writeFields(origin, through)
    case .prune(let origins), .graft(let origins): origins.write(to: &writer)
    case .release: break
    case .detector(let message): writer.write(message.body)
    case .view(let message): writer.write(message.body)
    case .word(let word): word.write(to: &writer)
    case .snapshot(let message): writer.write(message.body)
    case .proof(let proof): proof.write(to: &writer)
    case .version(let rules): writer.writeFields(Self.noOrigin, Self.versionSequence + UInt64(rules.rawValue))
    case .recall(let recall): recall.write(to: &writer)
    case .offer(let offer): offer.write(to: &writer)
    case .voids(let voids): voids.write(to: &writer)
    case .tally(let tally): tally.write(to: &writer)
    case .logs(let logs): logs.write(to: &writer)
    case .archive(let message): message.write(to: &writer)
    }
  }

  /// - Throws: `CodecError`. The error is `.unknown` for a frame type that a later version introduced.
  public init(frameType: UInt8, body: UnsafeRawBufferPointer) throws(CodecError) {
    if DetectorMessage.FrameType(rawValue: frameType) != nil {
      self = .detector(try DetectorMessage(frameType: frameType, body: body))
    } else if ViewMessage.FrameType(rawValue: frameType) != nil {
      self = .view(try SignedViewMessage(frameType: frameType, body: body))
    } else if SnapshotMessage.FrameType(rawValue: frameType) != nil {
      self = .snapshot(try SnapshotMessage(frameType: frameType, body: body))
    } else if let type = ArchiveMessage.FrameType(rawValue: frameType) {
      self = try body.decode { (reader) throws(CodecError) in .archive(try .init(frameType: type, from: &reader)) }
    } else {
      self = try body.decode { (reader) throws(CodecError) in try Self.read(frameType, &reader) }
    }
  }

  private static func read(_ frameType: UInt8, _ reader: inout ByteReader) throws(CodecError) -> PeerMessage {
    switch frameType {
    case FrameType.batch: .batch(try reader.readField())
    case FrameType.heartbeat: .heartbeat(try reader.readField())
    case FrameType.announce: .announce(try reader.readField())
    case FrameType.request: .request(try reader.readField())
    case FrameType.digest: .digest(try reader.readField())
    case FrameType.vector: .vector(try reader.readField())
    case FrameType.addresses: .addresses(try reader.readList("address count", max: Limits.originsMax))
    case FrameType.served: try servedOrVersion(reader.readField(), reader.readField())
    case FrameType.word: .word(try reader.readField())
    case FrameType.prune: .prune(try reader.readList("prune count", max: Limits.originsMax))
    case FrameType.graft: .graft(try reader.readList("graft count", max: Limits.membersMax))
    case FrameType.release: .release
    case FrameType.proof: .proof(try reader.readField())
    case FrameType.recall: .recall(try reader.readField())
    case FrameType.offer: .offer(try reader.readField())
    case FrameType.voids: .voids(try reader.readField())
    case FrameType.logs: .logs(try reader.readField())
    case FrameType.tally: .tally(try reader.readField())
    default: throw .unknown(field: "frame type", value: UInt64(frameType))
    }
  }
}

/// The version and the keys offer are encoded as `served` messages for a log that cannot exist.
extension PeerMessage {
  private static let noOrigin = OriginIndex(UInt32(UInt16.max))
  private static let versionSequence: UInt64 = 1 << 62

  /// Advertises that the sender takes part in replicating the accounts' API keys among the nodes.
  package static let keysOffer = served(origin: noOrigin, through: (1 << 61) + 1)

  private static func servedOrVersion(_ origin: OriginIndex, _ through: UInt64) -> PeerMessage {
    guard origin == noOrigin, through > versionSequence, let rules = UInt8(exactly: through - versionSequence)
    else { return .served(origin: origin, through: through) }
    return .version(Rules(rawValue: rules))
  }
}
