import Captures
import EventLog
import OrderBook
import Primitives

/// The result of comparing two replicas.
public struct Divergence: Sendable {
  public enum Verdict: String, Sendable {
    case equal
    case divergent
    case undetermined
  }

  /// The reason why two replicas differ.
  public enum Cause: String, Sendable {
    /// One lacks what the other has.
    case missing
    /// One has what it should not have: its author's signature does not stand for it.
    case extra
    /// Both have it, and one of the two is not what its author signed.
    case altered
    /// Both have it, and its author signed both.
    case equivocation
    /// The logs are equal, but their results differ.
    case sameLog = "same log, different book"
    /// One is behind, or has a tentative tail that the other has not; that is never a divergence.
    case onlyLag = "only lag: no divergence"
  }

  public enum Culprit: Hashable, Sendable {
    case left
    case right
    /// An origin, which signed both.
    case author
  }

  public var verdict = Verdict.equal
  public var cause: Cause?
  public var left: Overview
  public var right: Overview
  /// Newest checkpoint that both have and have alike, before the first entry or fill that differs.
  public var agreed: CheckpointName?
  /// First kept checkpoint that both have and that differs.
  public var differing: Pair<Checkpoint>?
  /// The checkpoint interval of the first difference, by its entry's timestamp; otherwise the interval of `differing`.
  public var checkpoint: UInt64?
  public var entry: EntryDifference?
  public var fill: FillDifference?
  public var book: BookDifference?
  /// By rising origin: logs that were signed twice, as either side can prove; that alone is no divergence.
  public var forks: [Fork] = []
  /// Which side is at fault, if that can be determined.
  public var culprit: Culprit?
  /// The evidence for `culprit`; also anything that could not be compared, and why.
  public var remarks: [String] = []
  public var cost = SearchCost()

  public struct Pair<Value: Sendable>: Sendable {
    public var left: Value?
    public var right: Value?
    public init(_ left: Value?, _ right: Value?) {
      self.left = left
      self.right = right
    }
  }

  /// An entry that differs between the two replicas, or that only one of them has.
  public struct EntryDifference: Sendable {
    public var dot: Dot
    /// Name of its author.
    public var author: String
    public var entries: Pair<Entry>
    public var batches: Pair<CheckedBatch>
    /// Origins in whose logs something else differs as well.
    public var otherOrigins: [OriginIndex] = []

    /// The entry's key, from whichever side can be read.
    var key: OrderKey {
      OrderKey(stamp: (entries.left ?? entries.right)?.stamp ?? .zero, origin: dot.origin)
    }
  }

  /// A stored batch, with the results of verifying its stored hash and its author's signature.
  public struct CheckedBatch: Sendable {
    public var batch: StoredBatch
    public var entries = EntryList()
    /// Why its bytes cannot be read.
    public var unreadable: CodecError?
    /// The stored hash follows from the bytes.
    public var isLinked = false
    /// The author has signed exactly these bytes after exactly this history.
    public var isSigned = false
    /// The timestamp columns of its row; nil if they were not requested.
    public var stamps: RowStamps?

    /// Columns of its row that say otherwise than its bytes, as far as they can be read.
    /// - Parameter isOtherSigned: the same bytes are signed elsewhere.
    func wrongColumns(isOtherSigned: Bool) -> [String] {
      guard let first = entries.first, let last = entries.last else { return [] }
      var names: [String] = []
      if !isLinked { names.append("hash") }
      if !isSigned && isOtherSigned { names.append("signature") }
      if batch.lastSequence != batch.firstSequence &+ UInt64(entries.count) &- 1 { names.append("last_sequence") }
      if let stamps {
        if stamps.first != first.stamp { names.append("first_stamp") }
        if stamps.last != last.stamp { names.append("last_stamp") }
      }
      return names
    }
  }

  public struct FillDifference: Sendable {
    /// From 1, in the order of execution.
    public var number: UInt64
    public var fills: Pair<StoredFill>
  }

  /// The first difference between two books.
  public struct BookDifference: Sendable {
    public var point: BookPoint
    public var roots: Pair<Hash256>
    public var level: LevelName?
    public var levels = Pair<HashedLevel>(nil, nil)
    public var orders = Pair<ComparedOrder>(nil, nil)
    /// Levels and orders that differ besides the first.
    public var otherLevels = 0
    public var otherOrders = 0
    /// A difference outside the levels: last trade price, client order ids, instruments.
    public var other: String?
    /// One for each part of the ledger that differs, causes before effects.
    public var ledger: [LedgerDifference] = []
    /// Likewise for the rest of the state, and for the copies that matching reads.
    public var state: [LedgerDifference] = []
  }

  /// The first item that differs in one part of two ledgers, such as their transfers or their balances.
  public struct LedgerDifference: Sendable {
    public var part: LedgerPart
    /// Nil on a side that lacks it; on both if the search did not reach it.
    public var items = Pair<LedgerFact>(nil, nil)
    /// At least this many more items differ.
    public var others = 0
  }
}

extension Divergence {
  /// The id of the order that is worth inspecting, if there is one.
  public var order: Dot? {
    if let order = book?.orders.left ?? book?.orders.right { return order.resting.dot }
    // Where both have one, that of the side which is right.
    let fills = fill?.fills
    if let fill = culprit == .left ? fills?.right ?? fills?.left : fills?.left ?? fills?.right { return fill.taker }
    if let entry {
      if case .command(.order)? = (entry.entries.left ?? entry.entries.right)?.payload { return entry.dot }
    }
    return nil
  }
}
