import Captures
import OrderBook
import Primitives

/// A query to a replica, used to compare that replica with another replica.
///
/// Answers are small and bounded, however long the history is. With each answer, a search narrows a range sixteenfold.
///
/// ```
/// query  kind u8, its fields
/// ```
/// A range excludes `after` and includes `through`.
package enum ComparisonQuery: Hashable, Sendable {
  case overview
  /// Numbers and hashes of kept checkpoints in a range, evenly spread, the last of them too.
  case checkpoints(after: UInt64, through: UInt64)
  case checkpoint(UInt64)
  /// The position of each log that has entries in a range of timestamps.
  case heads(after: Stamp, through: Stamp, isDeep: Bool)
  /// The batches that hold certain sequences of an origin.
  case places(OriginIndex, after: UInt64, Chain, at: [UInt64])
  /// The batch that holds a sequence, with what is needed to check it.
  case batch(OriginIndex, sequence: UInt64)
  /// Hashes over the fills up to certain numbers.
  case fillHashes(after: UInt64, at: [UInt64])
  case fills(from: UInt64, count: Int)
  /// The book at a point, to be asked about by its id. A running node keeps the orders of the named levels only.
  case book(BookPoint, BookHashing, levels: [LevelName])
  /// The levels of a queue between certain prices, added up.
  case levels(book: UInt64, QueueName, at: [UInt64])
  case orders(book: UInt64, LevelName, skipping: Int)
  case instruments
  case queues(book: UInt64, instrument: Dot)
  case checkpointHashes([UInt64])
  /// How an entry came to this node.
  case trace(Dot, Stamp)
  /// The outcome of an order.
  case fate(Dot)
  /// The first origin at or after one that is known to have signed two logs, with the proof.
  case fork(from: OriginIndex)
  /// The batch that held a sequence when it was found to be damaged.
  case damaged(OriginIndex, sequence: UInt64)
  /// The totals and the hash of a level.
  case level(book: UInt64, LevelName)
  /// The timestamps that are recorded in the row of a stored batch.
  case rowStamps(OriginIndex, sequence: UInt64)
  /// Fills as they follow from the log.
  case derivedFills(from: UInt64, count: Int)
  /// The fate of an entry beyond the end of a sealed log.
  case past(Dot)
  /// The ledger of a captured book.
  case ledger(book: UInt64)
  /// The digests of a branch's sixteen children.
  case digests(book: UInt64, LedgerBranch)
  case items(book: UInt64, LedgerBranch)
  /// An order's locks and fees, or the outcome of another command.
  case effect(Dot)

  /// The most sequence numbers, other numbers or prices in one query.
  package static let partsMax = 16
  package static let fillsMax = 256
  package static let namedLevelsMax = 4
  package static let ordersHashedMax = 250_000
  /// Balances and transfers that a running node copies for `BookHashing.rawIfSmall`.
  package static let ledgerCopiedMax = 250_000
  /// Client order ids and waiting cancels that it copies without `BookHashing.rawWithNames`.
  package static let namesCopiedMax = 100_000
}

extension ComparisonQuery: ByteMessage {
  package func write(to writer: inout ByteWriter) {
    switch self {
    case .overview: writer.write(1)
    case .checkpoints(let after, let through): writer.writeKind(2, after, through)
    case .checkpoint(let number): writer.writeKind(3, number)
    case .heads(let after, let through, let isDeep): writer.writeKind(4, after, through, isDeep)
    case .places(let origin, let after, let chain, let sequences):
      writer.writeKind(5, origin, after, chain, sequences)
    case .batch(let origin, let sequence): writer.writeKind(6, origin, sequence)
    case .fillHashes(let after, let numbers): writer.writeKind(7, after, numbers)
    case .fills(let first, let count): writer.writeKind(8, first, count)
    case .book(let point, let hashing, let levels): writer.writeKind(9, point, hashing, levels)
    case .levels(let book, let queue, let prices): writer.writeKind(10, book, queue, prices)
    case .orders(let book, let level, let skipping): writer.writeKind(11, book, level, skipping)
    case .instruments: writer.write(12)
    case .queues(let book, let instrument): writer.writeKind(13, book, instrument)
    case .checkpointHashes(let numbers): writer.writeKind(14, numbers)
    case .trace(let dot, let stamp): writer.writeKind(15, dot, stamp)
    case .fate(let dot): writer.writeKind(16, dot)
    case .fork(let origin): writer.writeKind(17, origin)
    case .damaged(let origin, let sequence): writer.writeKind(18, origin, sequence)
    case .level(let book, let level): writer.writeKind(19, book, level)
    case .rowStamps(let origin, let sequence): writer.writeKind(20, origin, sequence)
    case .derivedFills(let first, let count): writer.writeKind(21, first, count)
    case .past(let dot): writer.writeKind(22, dot)
    case .ledger(let book): writer.writeKind(23, book)
    case .digests(let book, let branch): writer.writeKind(24, book, branch)
    case .items(let book, let branch): writer.writeKind(25, book, branch)
    case .effect(let dot): writer.writeKind(26, dot)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    let kind = try reader.readByte("query")
    switch kind {
    case 1: self = .overview
    case 2: self = try reader.readFields(ComparisonQuery.checkpoints)
    case 3: self = try reader.readFields(ComparisonQuery.checkpoint)
    case 4: self = try reader.readFields(ComparisonQuery.heads)
    case 5:
      self = try .places(reader.readField(), after: reader.readField(), reader.readField(), at: reader.readRising())
    case 6: self = try reader.readFields(ComparisonQuery.batch)
    case 7: self = .fillHashes(after: try reader.readField(), at: try reader.readRising())
    case 8: self = .fills(from: try reader.readField(), count: try reader.readCount(upTo: Self.fillsMax))
    case 9:
      self = try .book(
        reader.readField(), reader.readField(), levels: reader.readList("levels", max: Self.namedLevelsMax))
    case 10: self = .levels(book: try reader.readField(), try reader.readField(), at: try reader.readRising())
    case 11:
      self = try .orders(book: reader.readField(), reader.readField(), skipping: reader.readCount(upTo: Int(Int32.max)))
    case 12: self = .instruments
    case 13: self = try reader.readFields(ComparisonQuery.queues)
    case 14: self = .checkpointHashes(try reader.readRising())
    case 15: self = try reader.readFields(ComparisonQuery.trace)
    case 16: self = try reader.readFields(ComparisonQuery.fate)
    case 17: self = try reader.readFields(ComparisonQuery.fork)
    case 18: self = try reader.readFields(ComparisonQuery.damaged)
    case 19: self = try reader.readFields(ComparisonQuery.level)
    case 20: self = try reader.readFields(ComparisonQuery.rowStamps)
    case 21: self = .derivedFills(from: try reader.readField(), count: try reader.readCount(upTo: Self.fillsMax))
    case 22: self = try reader.readFields(ComparisonQuery.past)
    case 23: self = try reader.readFields(ComparisonQuery.ledger)
    case 24: self = try reader.readFields(ComparisonQuery.digests)
    case 25: self = try reader.readFields(ComparisonQuery.items)
    case 26: self = try reader.readFields(ComparisonQuery.effect)
    default: throw .unknown(field: "query", value: UInt64(kind))
    }
  }
}

extension ByteReader {
  fileprivate mutating func readCount(upTo limit: Int) throws(CodecError) -> Int {
    try readVarint("count", in: 0...limit)
  }

  fileprivate mutating func readRising() throws(CodecError) -> [UInt64] {
    let numbers: [UInt64] = try readList("numbers", max: ComparisonQuery.partsMax)
    guard zip(numbers, numbers.dropFirst()).allSatisfy(<) else { throw .invalid(field: "rising numbers") }
    return numbers
  }
}

/// The point in the history at which a query wants to see the book.
package enum BookPoint: Hashable, Sendable, ByteCodable {
  /// 0: what is final at the moment; a node that is asked twice may answer with two books.
  case now
  /// 1: with everything up to this timestamp final, and nothing later applied. A node that is past it cannot answer.
  case at(Stamp)
  /// 2: as the snapshot of this number has it, as it is stored.
  case snapshot(UInt64)
  /// 3: as stored in the history tables.
  case tables
  /// 4: as the history tables should have it: derived from the log, up to their position.
  case derivedTables
  /// 5: as the snapshot of this number should have it: worked out from the log.
  case derivedSnapshot(UInt64)

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .now: writer.write(0)
    case .at(let stamp): writer.writeKind(1, stamp)
    case .snapshot(let number): writer.writeKind(2, number)
    case .tables: writer.write(3)
    case .derivedTables: writer.write(4)
    case .derivedSnapshot(let number): writer.writeKind(5, number)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    let kind = try reader.readByte("book point")
    switch kind {
    case 0: self = .now
    case 1: self = try reader.readFields(BookPoint.at)
    case 2: self = try reader.readFields(BookPoint.snapshot)
    case 3: self = .tables
    case 4: self = .derivedTables
    case 5: self = try reader.readFields(BookPoint.derivedSnapshot)
    default: throw .unknown(field: "book point", value: UInt64(kind))
    }
  }
}

/// Whether a query wants the cached hashes of price levels, or hashes that are recomputed from the orders.
package enum BookHashing: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  /// The hashes that a replica caches. They do not reveal memory corruption.
  case kept = 0
  /// As `raw`, unless the book exceeds `ComparisonQuery.ordersHashedMax` or `ledgerCopiedMax`: that would hold a node
  /// up.
  case rawIfSmall = 1
  /// Worked out from every order, balance and transfer.
  case raw = 2
  /// As `raw`, and it copies the names however many they are.
  case rawWithNames = 3
}

/// Whether a query wants a log's stored chain hashes, or hashes that are recomputed from the stored rows.
///
/// The encoding is a u8, followed by a hash if the u8 is 2.
package enum Chain: Hashable, Sendable, ByteCodable {
  /// 0: those that are stored.
  case stored
  /// 1: worked out from the stored rows, bytes and all that stands beside them, after what is stored of the place where
  /// they begin. They are compared with each other only: no author has signed them.
  case derived
  /// 2: the same after this hash.
  case derivedAfter(Hash256)

  package func write(to writer: inout ByteWriter) {
    switch self {
    case .stored: writer.write(0)
    case .derived: writer.write(1)
    case .derivedAfter(let hash): writer.writeKind(2, hash)
    }
  }

  package init(from reader: inout ByteReader) throws(CodecError) {
    switch try reader.readByte("chain") {
    case 0: self = .stored
    case 1: self = .derived
    case 2: self = try reader.readFields(Chain.derivedAfter)
    default: throw .invalid(field: "chain")
    }
  }
}
