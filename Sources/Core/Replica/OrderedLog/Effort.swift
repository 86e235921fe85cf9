/// An estimate of the CPU time that entries cost a node, in units of roughly 0.1 µs.
///
/// The node uses it to limit the work per turn (one iteration of the event loop). It never affects an order's outcome.
package enum Effort {
  /// The approximate cost of one fill, or of one plain command on its whole path through a node.
  static let ofCommand = 32
  /// Most entries cost less than this. For such entries, a limit on their number is enough to bound their cost.
  static let ordinaryMax = 2 * ofCommand
  /// A turn applies no further entry once it has spent this much effort.
  static let perTurnMax = 65_536
  /// The effort limit for all entries that are applied but not final. A single turn may have to undo, reapply or
  /// finalise all of them.
  static let aheadMax = perTurnMax
  /// The effort limit for the dry runs of one turn. A dry run applies commands and rolls them back to learn their cost.
  /// Nothing is stored or sent for it, so its limit is higher than `perTurnMax`.
  static let dryRunsPerTurnMax = 4 * perTurnMax

  /// The effort of applying entries, computed from the engine's counters.
  /// - Parameters:
  ///   - work: the increase of the engine's `work` counter.
  ///   - words: the size of the resulting events, in words. Every stage after the engine reads them. A fill has ten
  ///     words.
  @inline(__always) static func of(work: UInt64, words: UInt64) -> Int { Int(truncatingIfNeeded: work &+ 2 &* words) }

  /// How much of a turn's budget these entries use up. Cheap entries are charged a third of their effort, because fewer
  /// entries per turn would only make batches smaller.
  static func charge(_ effort: Int, entries: Int) -> Int { max(effort / 3, effort - entries * ofCommand / 2) }

  /// How far `effort` exceeds the maximum for this many ordinary entries, expressed as a number of plain commands.
  static func surplus(_ effort: Int, entries: Int) -> Int { max(0, effort - entries * ordinaryMax) / ofCommand }
}

/// The work that the current turn (one iteration of the event loop) may still do. `applying` and `dryRuns` are in units
/// of `Effort`. The budget is unlimited until the host begins its first turn.
struct TurnBudget {
  var applying = Int.max
  var dryRuns = Int.max
  /// How many more slices of book hashing this turn may run that do not finish the hash.
  var hashSlices = Int.max
  /// Whether this turn may still copy the next slice of a book that is being copied for a reader.
  var mayCopy = true
  /// While true, turns get no budget for applying entries or for dry runs.
  var isPaused = false
}
