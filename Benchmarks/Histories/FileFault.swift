import Primitives

/// An exact description of a fault that was injected into a node's directory.
package struct FileFault: Hashable, Sendable {
  package enum Kind: String, Hashable, Sendable, CaseIterable {
    /// A bit of a resting order in the newest snapshot's book.
    case bitflipBook = "bitflip-book"
    /// A bit in a row of `orders`.
    case bitflipOrders = "bitflip-orders"
    /// A bit of a batch's bytes.
    case bitflipLog = "bitflip-log"
    /// A batch is gone.
    case dropEntry = "drop-entry"
    /// A bit of each of several batches that follow each other in one log, as a bad sector does it.
    case bitflipRun = "bitflip-run"
    /// Several batches that follow each other are gone.
    case dropRun = "drop-run"
    /// In a consecutive run, the first and some others are altered, and the rest are dropped.
    case mixedRun = "mixed-run"
    /// An entry is another one, and the chain was rebuilt over it; signatures are as they were.
    case alterEntry = "alter-entry"
    /// Like `alterEntry`, but signed again with the author's key.
    case equivocate = "equivocate"
    /// A bit of what stands beside a batch's bytes: hash, signature, first stamp or last sequence.
    case bitflipColumn = "bitflip-column"
    /// A fill was never derived.
    case skipFill = "skip-fill"
    /// A fill too many at the end of the table.
    case extraFill = "extra-fill"
    /// Two fills in a row stand in each other's place.
    case swapFills = "swap-fills"
  }

  package var kind: Kind
  /// The affected batch.
  package var origin: OriginIndex?
  package var first: UInt64?
  package var last: UInt64?
  /// The affected entry, which is an order.
  package var entry: Dot?
  package var stamp: Stamp?
  package var order: Dot?
  package var fill: UInt64?
  /// The number of the affected snapshot or checkpoint.
  package var number: UInt64?
  package var before: String?
  package var after: String?
  package var text: String
}
