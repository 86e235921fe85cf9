import EventLog
import OrderBook
import Primitives

@testable import Captures
@testable import Inspect
@testable import Storage

/// Seeded random queries and answers about a node's history, with both small and extreme values.
struct RandomInspections {
  private var random: SeededGenerator

  init(seed: UInt64) { random = SeededGenerator(seed: seed) }

  static func seeds(_ make: (inout RandomInspections) -> [UInt8]) -> [[UInt8]] {
    var inspections = RandomInspections(seed: 1)
    return (0..<100).map { _ in make(&inspections) }
  }

  mutating func number() -> UInt64 { random.next() >> random.below(64) }
  mutating func flag() -> Bool { random.chance(1, of: 2) }
  private mutating func signed() -> Int64 { Int64(bitPattern: random.next()) >> Int64(random.below(64)) }
  private mutating func stamp() -> Stamp { Stamp(number()) }
  private mutating func origin() -> OriginIndex { OriginIndex(UInt32(random.below(UInt64(Limits.originsMax)))) }
  private mutating func dot() -> Dot { Dot(origin: origin(), sequence: number()) }

  private mutating func hash() -> Hash256 {
    Hash256(word0: random.next(), word1: random.next(), word2: random.next(), word3: random.next())
  }

  private mutating func text() -> String { String("n1 is away, ✗ and 𝄞".prefix(random.pick(0...18))) }

  private mutating func list<Element>(max: Int = 8, _ make: (inout RandomInspections) -> Element) -> [Element] {
    (0..<random.pick(0...max)).map { _ in make(&self) }
  }

  private mutating func optional<Value>(_ make: (inout RandomInspections) -> Value) -> Value? {
    flag() ? make(&self) : nil
  }

  private mutating func pick<Value>(_ values: [Value]) -> Value { values[random.pick(0...values.count - 1)] }

  /// Rising.
  private mutating func numbers() -> [UInt64] {
    Set(list(max: ComparisonQuery.partsMax) { $0.number() }).sorted()
  }

  private mutating func queue() -> QueueName { QueueName(dot(), pick(BookQueue.allCases)) }
  private mutating func level() -> LevelName { LevelName(queue(), priceTicks: Int64(number() >> 1)) }

  mutating func query() -> ComparisonQuery {
    switch random.below(22) {
    case 0: .overview
    case 1: .checkpoints(after: number(), through: number())
    case 2: .checkpoint(number())
    case 3: .heads(after: stamp(), through: stamp(), isDeep: flag())
    case 4: .places(origin(), after: number(), pick([.stored, .derived, .derivedAfter(hash())]), at: numbers())
    case 5: .batch(origin(), sequence: number())
    case 6: .fillHashes(after: number(), at: numbers())
    case 7: .fills(from: number(), count: random.pick(0...ComparisonQuery.fillsMax))
    case 8:
      .book(
        pick([.now, .at(stamp()), .snapshot(number()), .tables, .derivedTables, .derivedSnapshot(number())]),
        pick([.kept, .rawIfSmall, .raw]),
        levels: list(max: ComparisonQuery.namedLevelsMax) { $0.level() })
    case 9: .levels(book: number(), queue(), at: numbers())
    case 10: .orders(book: number(), level(), skipping: Int(random.below(1 << 31)))
    case 11: .instruments
    case 12: .queues(book: number(), instrument: dot())
    case 13: .checkpointHashes(numbers())
    case 14: .trace(dot(), stamp())
    case 15: .fate(dot())
    case 16: .fork(from: origin())
    case 17: .damaged(origin(), sequence: number())
    case 18: .level(book: number(), level())
    case 19: .rowStamps(origin(), sequence: number())
    case 20: .derivedFills(from: number(), count: random.pick(0...ComparisonQuery.fillsMax))
    default: .past(dot())
    }
  }

  mutating func answer() -> Answer {
    switch random.below(23) {
    case 0: .unavailable(text())
    case 1: .overview(overview())
    case 2: .checkpoints(list(max: ComparisonQuery.partsMax) { CheckpointName(number: $0.number(), hash: $0.hash()) })
    case 3: .checkpoint(optional { $0.checkpoint() })
    case 4: .heads(list { $0.position() })
    case 5: .places(list(max: ComparisonQuery.partsMax) { $0.optional { $0.position() } })
    case 6: .batch(optional { $0.batch() })
    case 7: .fillHashes(list(max: ComparisonQuery.partsMax) { $0.optional { $0.hash() } })
    case 8: .fills(list { $0.fill() })
    case 9: .book(book())
    case 10: .levels(list(max: ComparisonQuery.partsMax) { $0.range() })
    case 11: .orders(list { $0.order() }, isMore: flag())
    case 12: .instruments(list { $0.instrument() })
    case 13: .queues([])
    case 14: .checkpointHashes(list(max: ComparisonQuery.partsMax) { $0.optional { $0.hash() } })
    case 15: .trace(trace())
    case 16: .fate(optional { $0.fate() })
    case 17: .fork(optional { $0.fork() })
    case 18: .damaged(optional { $0.batch() })
    case 19:
      .level(
        optional {
          HashedLevel(
            priceTicks: $0.signed(), orders: Int($0.random.below(1 << 31)),
            sumLots: UInt128($0.number()) << 64 | UInt128($0.number()), hash: $0.hash())
        })
    case 20: .rowStamps(optional { RowStamps(first: $0.stamp(), last: $0.stamp()) })
    case 21: .derivedFills(list { $0.fill() })
    default:
      .past(
        optional {
          VoidEntry(
            end: $0.number(), view: $0.optional { $0.number() }, batch: $0.optional { $0.batch() },
            again: $0.optional { $0.dot() })
        })
    }
  }

  // MARK: Parts

  private mutating func checkpoint() -> Checkpoint {
    Checkpoint(
      number: max(1, number()), previous: hash(), bookHash: hash(), logHash: hash(), fillsHash: hash(),
      fills: number(), SHA256())
  }

  private mutating func overview() -> Overview {
    Overview(
      name: text(), node: NodeID(hash()), cluster: hash(), isRunning: flag(), view: number(),
      members: random.pick(0...Limits.membersMax), finalStamp: stamp(), finalEntries: number(), finalVector: hash(),
      checkpoint: optional { $0.checkpoint() }, attestedByMajority: number(), logBegins: stamp(), fills: number(),
      snapshots: list { $0.number() }, tables: OrderKey(stamp: stamp(), origin: origin()), health: text())
  }

  private mutating func position() -> LogPosition {
    LogPosition(
      origin: origin(), firstSequence: number(), lastSequence: number(), batches: number(), hash: hash())
  }

  private mutating func batch() -> StoredBatch {
    StoredBatch(
      origin: Origin(node: NodeID(hash()), incarnation: UInt32(random.below(1 << 32))), name: text(),
      publicKey: PublicKey(bytes: (0..<32).map { _ in UInt8(random.below(256)) })!, firstSequence: number(),
      lastSequence: number(), previous: hash(), hash: hash(),
      sealed: SealedBatch(
        bytes: list { UInt8($0.random.below(256)) }, view: number(),
        signature: Signature(bytes: (0..<64).map { _ in UInt8(random.below(256)) })!))
  }

  private mutating func fork() -> ForkedLog {
    ForkedLog(origin: origin(), sequence: number(), first: batch(), second: batch(), end: optional { $0.number() })
  }

  private mutating func fill() -> StoredFill {
    StoredFill(
      number: number(), instrument: dot(), maker: dot(), taker: dot(), priceTicks: signed(),
      quantityLots: signed(), takerSide: pick(Side.allCases), stamp: stamp())
  }

  private mutating func book() -> BookSummary {
    let (id, stamp, vector, root) = (number(), stamp(), hash(), hash())
    let books = list { BookName(instrument: $0.dot(), lastTradeTicks: $0.signed(), hash: $0.hash()) }
    return BookSummary(
      id: id, stamp: stamp, finalVector: vector, root: root, ids: hash(), stones: hash(), books: books)
  }

  private mutating func range() -> LevelRange {
    LevelRange(levels: number(), lowest: signed(), highest: signed(), hash: hash())
  }

  private mutating func order() -> ComparedOrder {
    let resting = RestingOrder(
      dot: dot(), instrument: dot(), account: AccountID(number()), side: pick(Side.allCases),
      type: pick(OrderType.allCases), timeInForce: pick(TimeInForce.allCases),
      selfTradePrevention: pick(SelfTradePrevention.allCases), postOnly: flag(), priceTicks: signed(),
      openLots: signed(), filledLots: signed(), displayLots: signed(), visibleLots: signed(),
      stopPriceTicks: signed(), expiry: stamp(), clientOrderID: pick([.none, ClientOrderID(number())]))
    return ComparedOrder(resting, quantityLots: signed())
  }

  private mutating func instrument() -> NamedInstrument {
    NamedInstrument(dot: dot(), instrument: Instrument(symbol: Symbol("BTC-USD")!))
  }

  private mutating func trace() -> EntryTrace {
    EntryTrace(
      name: text(), arrivedMilliseconds: optional { $0.number() }, source: text(), isHeld: flag(), isFinal: flag(),
      finalMilliseconds: optional { $0.number() },
      rollbacks: list { EntryTrace.Rollback(milliseconds: $0.number(), entries: $0.number()) })
  }

  private mutating func fate() -> OrderOutcome {
    OrderOutcome(
      status: pick(OrderStatus.allCases), reason: UInt8(random.below(256)), openLots: signed(), filledLots: signed(),
      changedBy: dot(), changedStamp: stamp(), triggeredStamp: stamp(),
      fills: list {
        OrderOutcome.AttestedFill(
          fill: $0.fill(), attestation: $0.optional { $0.dot() }, attestedStamp: $0.stamp())
      }, fillsTotal: number())
  }
}
