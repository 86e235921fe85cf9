/// What entries cost a node, in units of roughly 0.1 µs. It paces the node, and never decides an outcome.
package enum Effort {
  /// About that of a fill, or of a plain command on its way through a node.
  static let ofCommand = 32
  /// Most entries take less. Their number alone bounds what they cost.
  static let ordinaryMax = 2 * ofCommand
  /// A turn starts no further entry beyond this.
  static let perTurnMax = 65_536
  /// The same for the entries ahead of finality: one turn may have to undo, redo or finalise them all.
  static let aheadMax = perTurnMax
  /// The same for the trials of a turn. They pay only for the engine.
  static let triedPerTurnMax = 4 * perTurnMax

  /// - Parameters:
  ///   - work: the engine's.
  ///   - words: of events, which everything after the engine has to read. A fill has ten.
  @inline(__always) static func of(work: UInt64, words: UInt64) -> Int { Int(truncatingIfNeeded: work &+ 2 &* words) }

  /// What entries take from a turn's budget. Plain ones count a third: turns of fewer would only make batches smaller.
  static func charge(_ effort: Int, entries: Int) -> Int { max(effort / 3, effort - entries * ofCommand / 2) }

  /// The effort beyond that of so many ordinary entries, counted in plain commands.
  static func surplus(_ effort: Int, entries: Int) -> Int { max(0, effort - entries * ordinaryMax) / ofCommand }
}

/// The effort that is left in a turn. It has no limit until the host begins a turn.
struct TurnBudget {
  var applying = Int.max
  var trying = Int.max
  /// Slices of the book hash that may stay unfinished.
  var hashSlices = Int.max
  /// Whether the copy of a book may get its next slice.
  var mayCopy = true
  /// Turns get no budget for entries.
  var isPaused = false
}
