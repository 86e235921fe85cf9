import Primitives

/// Holds the first damage that matching or a query has met. An engine and its containers share one latch.
///
/// A failed check cannot throw, since that would slow every order. It sets the latch, and the engine skips the damaged
/// item. So the events of that entry, and the result of that query, are worthless.
final class DamageLatch {
  @exclusivity(unchecked) private(set) var isSet = false
  var damage: BookDamage? { didSet { isSet = damage != nil } }

  @inline(never) func note(_ found: BookDamage) { if !isSet { damage = found.guarded(true) } }

  @inline(never) func noteBalance() { note(BookDamage(.balances)) }
  @inline(never) func noteBestPrice() { note(BookDamage(.book, of: "the best price of one side of a book")) }

  /// - Returns: a valid price in place of the damaged one, so that no arithmetic traps.
  @inline(never) @discardableResult func notePrice(_ ticks: Int64) -> Int64 {
    note(BookDamage(.level, of: "the price of a level"))
    return min(max(ticks, 1), Limits.priceTicksMax)
  }
}

extension BookDamage {
  func guarded(_ isGuarded: Bool) -> BookDamage {
    var damage = self
    damage.isGuarded = isGuarded
    return damage
  }
}
