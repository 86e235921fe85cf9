import Captures
import EventLog
import OrderBook
import Primitives

/// A replica's response to a comparison query (`ComparisonQuery`).
///
/// ```
/// answer  kind u8 as the query's, or 0; its fields
/// ```
/// Kind 0 is followed by a text that says why the replica cannot answer. `Records.swift` lists the fields in their
/// order.
package enum Answer: Hashable, Sendable {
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

  package static let headsMax = 1_024
  package static let ordersMax = 256
  package static let itemsMax = 32
  static let textBytesMax = 1_024
}

extension Answer: ByteMessage {
  package func write(to writer: inout ByteWriter) {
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

  package init(from reader: inout ByteReader) throws(CodecError) {
    let kind = try reader.readByte("answer")
    self =
      switch kind {
      case 0: try .unavailable(reader.readText("text", max: Self.textBytesMax))
      case 1: try reader.readFields(Answer.overview)
      case 2: try .checkpoints(reader.readList("checkpoints", max: ComparisonQuery.partsMax))
      case 3: try reader.readFields(Answer.checkpoint)
      case 4: try .heads(reader.readList("heads", max: Self.headsMax))
      case 5: try .places(reader.readList("places", max: ComparisonQuery.partsMax))
      case 6: try reader.readFields(Answer.batch)
      case 7: try .fillHashes(reader.readList("hashes", max: ComparisonQuery.partsMax))
      case 8: try .fills(Self.readFills(&reader))
      case 9: try reader.readFields(Answer.book)
      case 10: try .levels(reader.readList("levels", max: ComparisonQuery.partsMax))
      case 11: try .orders(reader.readList("orders", max: Self.ordersMax), isMore: reader.readField())
      case 12: try .instruments(reader.readList("instruments", max: Limits.instrumentsMax))
      case 13: try .queues(reader.readList("queues", max: ComparisonQuery.partsMax))
      case 14: try .checkpointHashes(reader.readList("hashes", max: ComparisonQuery.partsMax))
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
    try (reader.readList("fills", max: ComparisonQuery.fillsMax) as [ComparedFill]).map(\.fill)
  }
}

/// A replica's summary of its own state.
package struct Overview: Hashable, Sendable {
  package var name: String
  package var node: NodeID
  package var cluster: Hash256
  /// Else it is a directory.
  package var isRunning: Bool
  package var view: UInt64
  package var members: Int
  /// Everything up to here is final, and applied.
  package var finalStamp: Stamp
  package var finalEntries: UInt64
  /// Hash of the vector of final entries: equal hashes mean the same prefix of every log.
  package var finalVector: Hash256
  package var checkpoint: Checkpoint?
  /// 0 if there is none.
  package var attestedByMajority: UInt64
  /// Entries with earlier timestamps may have been dropped; zero if all entries are kept.
  package var logBegins: Stamp
  package var fills: UInt64
  /// Numbers of the snapshots that are kept, oldest first.
  package var snapshots: [UInt64]
  /// The newest entry whose effects are in the history tables.
  package var tables: OrderKey
  /// Empty if all is well.
  package var health: String

  package init(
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
package struct CheckpointName: Hashable, Sendable {
  package var number: UInt64
  package var hash: Hash256
  package init(number: UInt64, hash: Hash256) {
    self.number = number
    self.hash = hash
  }

  /// At most `ComparisonQuery.partsMax` of those that are kept, evenly spread, the last one too.
  package static func spread<Kept>(_ kept: [Kept]) -> [Kept] {
    let parts = ComparisonQuery.partsMax
    guard kept.count > parts else { return kept }
    return (1...parts).map { kept[$0 * kept.count / parts - 1] }
  }
}

/// A batch as a node stores it, with the hashes and the public key that are needed to verify it.
package struct StoredBatch: Hashable, Sendable {
  package var origin: Origin
  package var name: String
  package var publicKey: PublicKey
  package var firstSequence: UInt64
  package var lastSequence: UInt64
  /// The stored chain hash before this batch.
  package var previous: Hash256
  /// The stored chain hash including this batch.
  package var hash: Hash256
  package var sealed: SealedBatch
}

/// The timestamp columns of a stored batch. They must match the timestamps in the batch's bytes.
package struct RowStamps: Hashable, Sendable {
  package var first: Stamp
  package var last: Stamp
}

extension StoredFill {
  /// The fields by which two replicas' fills are compared: all but its number, and its fees, which no answer carries.
  package var content: StoredFill {
    var fill = self
    fill.number = 0
    fill.fees = .none
    return fill
  }
}

package struct NamedInstrument: Hashable, Sendable {
  package var dot: Dot
  package var instrument: Instrument
  package init(dot: Dot, instrument: Instrument) {
    self.dot = dot
    self.instrument = instrument
  }
}
