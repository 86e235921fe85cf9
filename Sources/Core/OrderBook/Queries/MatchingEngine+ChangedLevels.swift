import Primitives

/// Changes to the public book since the last query.
extension MatchingEngine {
  /// Collect what `takeChangedLevels` returns? Off by default, and then without cost. Turning it on starts from
  /// nothing.
  public var tracksChangedLevels: Bool {
    get { ladder.pages.tracksChanges }
    set {
      if newValue == ladder.pages.tracksChanges { return }
      ladder.pages.tracksChanges = newValue
      vanishedLevels.removeAll()
      while let (level, _) = ladder.pages.takeChanged() { ladder.unmarked(level / LevelPages.width, undoLog) }
    }
  }

  /// The levels that `apply` or `rollback` touched since the last call, by instrument, side and price, as they are now.
  /// - Complexity: O(k log k) for k levels.
  public mutating func takeChangedLevels() -> [LevelChange] {
    var changes: [LevelChange] = []
    takeChangedLevels(into: &changes)
    return changes
  }

  /// As `takeChangedLevels`, into an array that keeps its memory from call to call.
  public mutating func takeChangedLevels(into changes: inout [LevelChange]) {
    changes.removeAll(keepingCapacity: true)
    while let (level, marks) = ladder.pages.takeChanged() {
      addChanges(of: level, marks, to: &changes)
      ladder.unmarked(level / LevelPages.width, undoLog)
    }
    changes += vanishedLevels
    changes.sort { $0.sortsBefore($1) }
    if vanishedLevels.isEmpty { return }
    vanishedLevels.removeAll()
    // The sort is stable, so a level that exists again comes first.
    changes = changes.indices.filter { $0 == 0 || !changes[$0].isSameLevel(changes[$0 - 1]) }.map { changes[$0] }
  }

  /// - Parameter marks: say on which sides it has changed.
  private func addChanges(of level: UInt32, _ marks: UInt32, to changes: inout [LevelChange]) {
    let row = ladder.pages.row(of: level)
    if row == LevelPages.noRow { return }
    for side in Side.allCases where marks & LevelMark.of(LevelMark.changed, side) != 0 {
      var change = LevelChange(
        instrument: books[row].dot, side: side, priceTicks: ladder.pages.price(of: level), quantityLots: 0, orders: 0)
      if ladder.pages.isOccupied(level, side) {
        let queue = checkedLevel(level)
        change.quantityLots = queue.total &- ladder.pages.hiddenLots(level)
        change.orders = Int(queue.count)
      }
      changes.append(change)
    }
  }

  /// The book is about to be removed, so subscribers must hear that its levels are gone.
  mutating func rememberVanishedLevels(of book: UInt32) {
    var gone: [LevelChange] = []
    for level in ladder.pages.changed.elements where ladder.pages.row(of: level) == book {
      addChanges(of: level, ladder.pages.marks(of: level), to: &gone)
    }
    vanishedLevels += gone
  }
}

extension LevelChange {
  func isSameLevel(_ other: LevelChange) -> Bool {
    instrument == other.instrument && side == other.side && priceTicks == other.priceTicks
  }

  func sortsBefore(_ other: LevelChange) -> Bool {
    if instrument != other.instrument { return instrument < other.instrument }
    if side != other.side { return side.rawValue < other.side.rawValue }
    return priceTicks < other.priceTicks
  }
}
