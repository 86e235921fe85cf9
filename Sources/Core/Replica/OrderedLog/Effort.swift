/// An estimate of the CPU time that entries cost a node, in units of roughly 0.1 µs.
///
/// The node uses it to limit the work per turn. It never affects an order's outcome.
package enum Effort {
  /// The approximate cost of one fill, or of one simple command (such as an order that does not trade) on its whole
  /// path through a node.
  static let ofCommand = 32
  /// Most entries cost less than this. For such entries, a limit on their number is enough to bound their cost.
  static let ordinaryMax = 2 * ofCommand
  /// The budget for applying entries in one event-loop iteration. Cheap entries count at a discount; see `charge`.
  static let perTurnMax = 65_536
  /// The limit on the total effort of the entries that are applied but not final. It equals the budget of one event-
  /// loop iteration, which may have to undo, reapply or finalise them all. While finality is stalled, only effort
  /// beyond `ordinaryMax` per entry counts.
  static let aheadMax = perTurnMax
  /// The effort limit for the dry runs of one event-loop iteration. A dry run applies commands and rolls them back to
  /// learn their cost. A dry run stores and sends nothing, so this limit is higher than `perTurnMax`.
  static let dryRunsPerTurnMax = 4 * perTurnMax

  /// The effort of applying entries, computed from the engine's counters.
  /// - Parameters:
  ///   - work: the increase of the engine's `work` counter.
  ///   - words: the size of the resulting events, in 64-bit words; a fill takes ten. The size counts because every
  ///     stage after the engine has to read the events.
  @inline(__always) static func of(work: UInt64, words: UInt64) -> Int { Int(truncatingIfNeeded: work &+ 2 &* words) }

  /// How much these entries use up of the budget of one event-loop iteration. Expensive entries count almost in full.
  /// Cheap entries get a discount, because applying fewer of them per iteration would only make batches smaller.
  static func charge(_ effort: Int, entries: Int) -> Int { max(effort / 3, effort - entries * ofCommand / 2) }

  /// The excess cost of expensive entries: how far `effort` exceeds `ordinaryMax` per entry. The result is in units of
  /// one simple command (`ofCommand`).
  static func surplus(_ effort: Int, entries: Int) -> Int { max(0, effort - entries * ordinaryMax) / ofCommand }
}

/// The work that the current turn may still do. `applying` and `dryRuns` are in units of `Effort`. The budget is
/// unlimited until the first call of `Replica.beginTurn`.
struct TurnBudget {
  var applying = Int.max
  var dryRuns = Int.max
  /// The book hash is computed in slices of bounded work. This is how many more slices `Replica.prepareBookHash` may
  /// run in this event-loop iteration. A checkpoint's slice counts too, but a slice that finishes the hash does not.
  var hashSlices = Int.max
  /// A query for the whole book is answered from a copy that is made in slices. This says whether another slice may be
  /// copied in this event-loop iteration.
  var mayCopy = true
  /// While true, the node applies no entries and makes no dry runs, so that the book stays unchanged while it is
  /// hashed.
  var isPaused = false
}
