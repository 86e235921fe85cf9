import Primitives

/// Slots sorted by key and stored in runs of bounded length, so that an update moves the items of only one run.
///
/// Two adjacent runs together have more than `runMax / 2` items. So a million items need at most 16,000 runs. The list
/// of runs changes only when a run is split, merged or emptied.
struct SortedSlots<Key: Comparable> {
  struct Item {
    var key: Key
    var slot: UInt32
  }

  static var runMax: Int { 256 }

  /// None is empty.
  private(set) var runs: ContiguousArray<ContiguousArray<Item>> = []
  /// Between each two runs, a key above all of the first and not above any of the second.
  private var fences: ContiguousArray<Key> = []

  var first: Item? { runs.first?.first }
  var last: Item? { runs.last?.last }
  var items: some Sequence<Item> { runs.joined() }

  /// The key's slot, or none.
  /// - Complexity: O(log n), like the next two.
  func slot(of key: Key) -> UInt32 {
    guard let item = first(from: key), item.key == key else { return noSlot }
    return item.slot
  }

  /// The first item whose key is at least `key`.
  func first(from key: Key) -> Item? {
    guard let (run, place) = position(of: key) else { return nil }
    if place < runs[run].count { return runs[run][place] }
    return run + 1 < runs.count ? runs[run + 1].first : nil
  }

  func last(below key: Key) -> Item? {
    guard let (run, place) = position(of: key) else { return nil }
    if place > 0 { return runs[run][place - 1] }
    return run > 0 ? runs[run - 1].last : nil
  }

  /// Does nothing if the key is there.
  mutating func insert(_ slot: UInt32, at key: Key) {
    guard let (run, place) = position(of: key) else { return runs.append([Item(key: key, slot: slot)]) }
    if place < runs[run].count, runs[run][place].key == key { return }
    runs[run].insert(Item(key: key, slot: slot), at: place)
    guard runs[run].count == Self.runMax else { return }
    let upper = ContiguousArray(runs[run].suffix(Self.runMax / 2))
    runs[run].removeLast(upper.count)
    runs.insert(upper, at: run + 1)
    fences.insert(upper[0].key, at: run)
  }

  /// Does nothing if the key is not there.
  mutating func remove(_ key: Key) {
    guard let (run, place) = position(of: key), place < runs[run].count, runs[run][place].key == key else { return }
    runs[run].remove(at: place)
    for lower in (max(run - 1, 0)..<min(run + 1, fences.count)).reversed() {
      let (left, right) = (runs[lower].count, runs[lower + 1].count)
      guard left + right <= Self.runMax / 2 || left == 0 || right == 0 else { continue }
      let upper = runs.remove(at: lower + 1)
      runs[lower] += upper
      fences.remove(at: lower)
    }
    if runs[0].isEmpty { runs.removeLast() }
  }

  /// Where the key is or belongs; nil if there is no run.
  private func position(of key: Key) -> (run: Int, place: Int)? {
    if runs.isEmpty { return nil }
    let run = fences.indices.firstInOrder { fences[$0] > key }
    let items = runs[run]
    return (run, items.indices.firstInOrder { items[$0].key >= key })
  }
}
