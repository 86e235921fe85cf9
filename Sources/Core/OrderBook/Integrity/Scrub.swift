/// One incremental step of the self-check of a book's memory.
///
/// It validates each link before it follows it, so a corrupted link cannot crash it. It does not check every index:
/// corruption there shows only when it changes an outcome, and thus a checkpoint.
struct Scrub {
  /// Damages that one slice reports.
  static var damagesMax: Int { 16 }

  var cursor: ScrubCursor
  /// Units of work, about one for each order.
  var left: Int
  var damages: [BookDamage]

  var mayContinue: Bool { left > 0 && damages.count < Self.damagesMax }

  mutating func expect(_ isSound: Bool, _ kind: BookDamage.Kind, _ item: String) {
    if !isSound { damages.append(BookDamage(kind, of: item)) }
  }

  /// Continues with the items of one stage of a part. Items that are added meanwhile wait for the next pass.
  /// - Parameter units: for each item.
  /// - Returns: whether the stage is done.
  @inline(__always) mutating func each(
    stage: Int, _ items: Range<Int>, units: Int = 1, _ damage: (Int) -> BookDamage?
  ) -> Bool {
    guard cursor.stage == stage else { return true }
    if cursor.inner == 0 { (cursor.place, cursor.inner) = (items.lowerBound, items.upperBound) }
    while cursor.place < min(cursor.inner, items.upperBound) {
      guard mayContinue else { return false }
      if let found = damage(cursor.place) { damages.append(found) }
      cursor.place += 1
      left -= units
    }
    cursor.enter(stage: stage + 1)
    return true
  }
}

/// Checks that the state in memory is still what was hashed. The kept hashes would hide a flipped bit.
extension MatchingEngine {
  /// About how many units of `scrub` one whole pass takes; 0 for an empty book.
  /// - Complexity: O(1).
  public var scrubUnits: Int { StateParts.all.reduce(0) { $0 + $1.checkedUnits(self) } }

  /// Does about `unitsMax` units of work, one for each order. The next call continues from there.
  ///
  /// - Parameters:
  ///   - cursor: where to continue. A call ends with the pass.
  ///   - damages: what was found is appended.
  /// - Complexity: O(unitsMax), plus `LevelWalk.ordersAtOnce` orders and the kept hashes of one level.
  public mutating func scrub(_ cursor: inout ScrubCursor, unitsMax: Int, _ damages: inout [BookDamage]) {
    var scrub = Scrub(cursor: cursor, left: unitsMax, damages: damages)
    while scrub.cursor.part < StateParts.all.count, StateParts.all[scrub.cursor.part].check(&self, &scrub) {
      scrub.cursor.part += 1
      scrub.cursor.enter(stage: 0)
    }
    (cursor, damages) = (scrub.cursor, scrub.damages)
    if cursor.part == StateParts.all.count { cursor.skip() } else { cursor.units += unitsMax - scrub.left }
  }
}
