import Captures
import EventLog
import OrderBook
import Primitives

/// The result of comparing two replicas.
package struct Divergence: Sendable {
  package enum Verdict: String, Sendable {
    case equal
    case divergent
    case undetermined
  }

  /// The reason why two replicas differ.
  package enum Cause: String, Sendable {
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

  package enum Culprit: Hashable, Sendable {
    case left
    case right
    /// An origin, which signed both.
    case author
  }

  package var verdict = Verdict.equal
  package var cause: Cause?
  package var left: Overview
  package var right: Overview
  /// Newest checkpoint that both have and have alike, before the first entry or fill that differs.
  package var agreed: CheckpointName?
  /// First kept checkpoint that both have and that differs.
  package var differing: Pair<Checkpoint>?
  /// The checkpoint interval of the first difference, by its entry's timestamp; otherwise the interval of `differing`.
  package var checkpoint: UInt64?
  package var entry: EntryDifference?
  package var fill: FillDifference?
  package var book: BookDifference?
  /// Of two running nodes: the first fill that differs after their books did.
  package var laterFill: FillDifference?
  /// Of two running nodes with a different fill: how their books differ now.
  package var bookBesidesFill: BookDifference?
  /// By rising origin: logs that were signed twice, as either side can prove; that alone is no divergence.
  package var forks: [Fork] = []
  /// Which side is at fault, if that can be determined.
  package var culprit: Culprit?
  /// The evidence for `culprit`; also anything that could not be compared, and why.
  package var remarks: [String] = []
  package var cost = SearchCost()

  package struct Pair<Value: Sendable>: Sendable {
    package var left: Value?
    package var right: Value?
    package init(_ left: Value?, _ right: Value?) {
      self.left = left
      self.right = right
    }
  }

  /// An entry that differs between the two replicas, or that only one of them has.
  package struct EntryDifference: Sendable {
    package var dot: Dot
    /// Name of its author.
    package var author: String
    package var entries: Pair<Entry>
    package var batches: Pair<CheckedBatch>
    /// Origins in whose logs something else differs as well.
    package var otherOrigins: [OriginIndex] = []

    /// The entry's key, from whichever side can be read.
    var key: OrderKey {
      OrderKey(stamp: (entries.left ?? entries.right)?.stamp ?? .zero, origin: dot.origin)
    }
  }

  /// A stored batch, with the results of verifying its stored hash and its author's signature.
  package struct CheckedBatch: Sendable {
    package var batch: StoredBatch
    package var entries = EntryList()
    /// Why its bytes cannot be read.
    package var unreadable: CodecError?
    /// The stored hash follows from the bytes.
    package var isLinked = false
    /// The author has signed exactly these bytes after exactly this history.
    package var isSigned = false
    /// The timestamp columns of its row; nil if they were not requested.
    package var stamps: RowStamps?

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

  package struct FillDifference: Sendable {
    /// From 1, in the order of execution.
    package var number: UInt64
    package var fills: Pair<StoredFill>
  }

  /// The first difference between two books.
  package struct BookDifference: Sendable {
    package var point: BookPoint
    package var roots: Pair<Hash256>
    package var level: LevelName?
    package var levels = Pair<HashedLevel>(nil, nil)
    package var orders = Pair<ComparedOrder>(nil, nil)
    /// The level's hashes, computed from its orders. Only if the cached book hashes hide the difference.
    package var levelHashes: Pair<Hash256>?
    /// Levels and orders that differ besides the first.
    package var otherLevels = 0
    package var otherOrders = 0
    /// A difference outside the levels: last trade price, client order ids, instruments.
    package var other: String?
    /// One for each part of the ledger that differs, causes before effects.
    package var ledger: [LedgerDifference] = []
    /// Likewise for the rest of the state, and for the copies that matching reads.
    package var state: [LedgerDifference] = []
  }

  /// The first item that differs in one part of two ledgers, such as their transfers or their balances.
  package struct LedgerDifference: Sendable {
    package var part: LedgerPart
    /// Nil on a side that lacks it; on both if the search did not reach it.
    package var items = Pair<LedgerFact>(nil, nil)
    /// At least this many more items differ.
    package var others = 0
  }
}

extension Divergence {
  /// The id of the order that is worth inspecting, if there is one.
  package var order: Dot? {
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
