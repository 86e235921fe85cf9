import Captures
import EventLog
import OrderBook
import Primitives

/// A replica's response to a comparison query (`Question`).
///
/// ```
/// answer  kind u8 as the question's, or 0; its fields
/// ```
/// Kind 0 is followed by a text that says why the replica cannot answer. `Records.swift` lists the fields in their
/// order.
public enum Answer: Hashable, Sendable {
  case unavailable(String)
  case overview(Overview)
  /// By rising number.
  case checkpoints([CheckpointName])
  case checkpoint(Checkpoint?)
  /// By rising origin: the run of batches in the range.
  case heads([LogPosition])
  case places([LogPosition?])
  case batch(StoredBatch?)
  /// Nil where there are fewer fills.
  case fillHashes([Hash256?])
  case fills([StoredFill])
  case book(BookSummary)
  case levels([LevelRange])
  case orders([ComparedOrder], isMore: Bool)
  case instruments([NamedInstrument])
  case queues([QueueOutline])
  /// Nil if it is not known any more, or not yet; zero if that second held nothing.
  case checkpointHashes([Hash256?])
  case trace(EntryTrace)
  /// Nil if the history tables have no such order.
  case fate(OrderOutcome?)
  case fork(ForkedLog?)
  /// As it was when it was found.
  case damaged(StoredBatch?)
  /// Nil if there is no such level.
  case level(HashedLevel?)
  case rowStamps(RowStamps?)
  case derivedFills([StoredFill])
  /// Nil if its log was not ended before it, as far as this node knows.
  case past(VoidEntry?)
  case ledger(LedgerSummary)
  case digests([LedgerDigest])
  case items([KeyedItem])
  case effect(EntryEffect)

  public static let headsMax = 1_024
  public static let ordersMax = 256
  public static let itemsMax = 32
  static let textBytesMax = 1_024
}

extension Answer: ByteMessage {
  public func write(to writer: inout ByteWriter) {
    switch self {
    case .unavailable(let reason): writer.writeKind(0, reason.clipped(utf8Max: Self.textBytesMax))
    case .overview(let overview): writer.writeKind(1, overview)
    case .checkpoints(let names): writer.writeKind(2, names)
    case .checkpoint(let checkpoint): writer.writeKind(3, checkpoint)
    case .heads(let heads): writer.writeKind(4, heads)
    case .places(let places): writer.writeKind(5, places)
    case .batch(let batch): writer.writeKind(6, batch)
    case .fillHashes(let hashes): writer.writeKind(7, hashes)
    case .fills(let fills): writer.writeKind(8, fills.map(ComparedFill.init(fill:)))
    case .book(let summary): writer.writeKind(9, summary)
    case .levels(let ranges): writer.writeKind(10, ranges)
    case .orders(let orders, let isMore): writer.writeKind(11, orders, isMore)
    case .instruments(let instruments): writer.writeKind(12, instruments)
    case .queues(let queues): writer.writeKind(13, queues)
    case .checkpointHashes(let hashes): writer.writeKind(14, hashes)
    case .trace(let trace): writer.writeKind(15, trace)
    case .fate(let fate): writer.writeKind(16, fate)
    case .fork(let fork): writer.writeKind(17, fork)
    case .damaged(let batch): writer.writeKind(18, batch)
    case .level(let level): writer.writeKind(19, level)
    case .rowStamps(let stamps): writer.writeKind(20, stamps)
    case .derivedFills(let fills): writer.writeKind(21, fills.map(ComparedFill.init(fill:)))
    case .past(let past): writer.writeKind(22, past)
    case .ledger(let summary): writer.writeKind(23, summary)
    case .digests(let digests): writer.writeKind(24, digests)
    case .items(let items): writer.writeKind(25, items)
    case .effect(let effect): writer.writeKind(26, effect)
    }
  }

  public init(from reader: inout ByteReader) throws(CodecError) {
    let kind = try reader.readByte("answer")
    self =
      switch kind {
      case 0: try .unavailable(reader.readText("text", max: Self.textBytesMax))
      case 1: try reader.readFields(Answer.overview)
      case 2: try .checkpoints(reader.readList("checkpoints", max: Question.partsMax))
      case 3: try reader.readFields(Answer.checkpoint)
      case 4: try .heads(reader.readList("heads", max: Self.headsMax))
      case 5: try .places(reader.readList("places", max: Question.partsMax))
      case 6: try reader.readFields(Answer.batch)
      case 7: try .fillHashes(reader.readList("hashes", max: Question.partsMax))
      case 8: try .fills(Self.readFills(&reader))
      case 9: try reader.readFields(Answer.book)
      case 10: try .levels(reader.readList("levels", max: Question.partsMax))
      case 11: try .orders(reader.readList("orders", max: Self.ordersMax), isMore: reader.readField())
      case 12: try .instruments(reader.readList("instruments", max: Limits.instrumentsMax))
      case 13: try .queues(reader.readList("queues", max: Question.partsMax))
      case 14: try .checkpointHashes(reader.readList("hashes", max: Question.partsMax))
      case 15: try reader.readFields(Answer.trace)
      case 16: try reader.readFields(Answer.fate)
      case 17: try reader.readFields(Answer.fork)
      case 18: try reader.readFields(Answer.damaged)
      case 19: try reader.readFields(Answer.level)
      case 20: try reader.readFields(Answer.rowStamps)
      case 21: try .derivedFills(Self.readFills(&reader))
      case 22: try reader.readFields(Answer.past)
      case 23: try reader.readFields(Answer.ledger)
      case 24: try .digests(reader.readList("digests", max: LedgerBranch.children))
      case 25: try .items(reader.readList("items", max: Self.itemsMax))
      case 26: try reader.readFields(Answer.effect)
      default: throw .unknown(field: "answer", value: UInt64(kind))
      }
  }

  private static func readFills(_ reader: inout ByteReader) throws(CodecError) -> [StoredFill] {
    try (reader.readList("fills", max: Question.fillsMax) as [ComparedFill]).map(\.fill)
  }
}

/// A replica's summary of its own state.
public struct Overview: Hashable, Sendable {
  public var name: String
  public var node: NodeID
  public var cluster: Hash256
  /// Else it is a directory.
  public var isRunning: Bool
  public var view: UInt64
  public var members: Int
  /// Everything up to here is final, and applied.
  public var finalStamp: Stamp
  public var finalEntries: UInt64
  /// Hash of the vector of final entries: equal hashes mean the same prefix of every log.
  public var finalVector: Hash256
  public var checkpoint: Checkpoint?
  /// 0 if there is none.
  public var attestedByMajority: UInt64
  /// Entries with earlier timestamps may have been dropped; zero if all entries are kept.
  public var logBegins: Stamp
  public var fills: UInt64
  /// Numbers of the snapshots that are kept, oldest first.
  public var snapshots: [UInt64]
  /// The newest entry whose effects are in the history tables.
  public var tables: OrderKey
  /// Empty if all is well.
  public var health: String

  public init(
    name: String, node: NodeID, cluster: Hash256, isRunning: Bool, view: UInt64, members: Int, finalStamp: Stamp,
    finalEntries: UInt64, finalVector: Hash256, checkpoint: Checkpoint?, attestedByMajority: UInt64,
    logBegins: Stamp, fills: UInt64, snapshots: [UInt64], tables: OrderKey, health: String
  ) {
    self.name = name
    self.node = node
    self.cluster = cluster
    self.isRunning = isRunning
    self.view = view
    self.members = members
    self.finalStamp = finalStamp
    self.finalEntries = finalEntries
    self.finalVector = finalVector
    self.checkpoint = checkpoint
    self.attestedByMajority = attestedByMajority
    self.logBegins = logBegins
    self.fills = fills
    self.snapshots = snapshots
    self.tables = tables
    self.health = health
  }
}

/// A checkpoint's number and hash.
public struct CheckpointName: Hashable, Sendable {
  public var number: UInt64
  public var hash: Hash256
  public init(number: UInt64, hash: Hash256) {
    self.number = number
    self.hash = hash
  }

  /// At most `Question.partsMax` of those that are kept, evenly spread, the last one too.
  public static func spread<Kept>(_ kept: [Kept]) -> [Kept] {
    let parts = Question.partsMax
    guard kept.count > parts else { return kept }
    return (1...parts).map { kept[$0 * kept.count / parts - 1] }
  }
}

/// A batch as a node stores it, with the hashes and the public key that are needed to verify it.
public struct StoredBatch: Hashable, Sendable {
  public var origin: Origin
  public var name: String
  public var publicKey: PublicKey
  public var firstSequence: UInt64
  public var lastSequence: UInt64
  /// The stored chain hash before this batch.
  public var previous: Hash256
  /// The stored chain hash including this batch.
  public var hash: Hash256
  public var sealed: SealedBatch
}

/// The timestamp columns of a stored batch. They must match the timestamps in the batch's bytes.
public struct RowStamps: Hashable, Sendable {
  public var first: Stamp
  public var last: Stamp
}

extension StoredFill {
  /// The fields by which two replicas' fills are compared: all but its number, and its fees, which no answer carries.
  public var content: StoredFill {
    var fill = self
    fill.number = 0
    fill.fees = .none
    return fill
  }
}

public struct NamedInstrument: Hashable, Sendable {
  public var dot: Dot
  public var instrument: Instrument
  public init(dot: Dot, instrument: Instrument) {
    self.dot = dot
    self.instrument = instrument
  }
}
