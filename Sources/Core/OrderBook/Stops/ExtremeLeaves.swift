import Primitives

/// The number of trailing stops at each trailing distance.
struct DistanceCounts {
  /// By rising distance; no count is 0.
  private(set) var items: ContiguousArray<(distance: UInt16, count: Int32)> = []

  mutating func add(_ count: Int32, at distance: UInt16) {
    let index = items.indices.firstInOrder { items[$0].distance >= distance }
    guard index < items.count, items[index].distance == distance else {
      return items.insert((distance, count), at: index)
    }
    items[index].count &+= count
    if items[index].count == 0 { items.remove(at: index) }
  }
}

/// The Merkle leaves for trailing stops in the book hash of protocol version 5. Each extreme (see `Extremes`) has one
/// leaf, which counts its stops by trailing distance.
///
/// Within a level, an older stop's extreme is never nearer than a newer stop's. So levels and leaves together determine
/// every stop's extreme, and a trade that moves the extreme of a million stops changes only one leaf.
struct ExtremeLeaves: ~Copyable {
  struct Leaf {
    var counts = DistanceCounts()
    var book: UInt32 = 0
    var side = Side.buy
    /// The extreme under which its trail's trie has it; nil if it has changed since.
    var hashedTicks: Int64?
    /// It is in `changed`.
    var isListed = false
  }

  /// By group.
  private var leaves: ContiguousArray<Leaf> = []
  private var changed = SlabList<UInt32>(capacity: 1)
  /// They leave the tries before any leaf enters, since another group may have their extreme by then.
  private var outdated = SlabList<(book: UInt32, side: Side, ticks: Int64)>(capacity: 1)

  /// The extra work of merging or hashing a group that has many distances.
  func size(of group: UInt32) -> Int { leaves[Int(group)].counts.items.count / 8 }

  /// A new group has taken this slot.
  mutating func open(_ group: UInt32, book: UInt32, _ side: Side) {
    while leaves.count <= group { leaves.append(Leaf()) }
    leaves[Int(group)] = Leaf(book: book, side: side, isListed: leaves[Int(group)].isListed)
  }

  mutating func add(_ count: Int32, at distance: Int64, to group: UInt32) {
    touch(group)
    leaves[Int(group)].counts.add(count, at: UInt16(truncatingIfNeeded: distance))
  }

  /// - Parameter sign: 1 for a merge, and -1 to undo it.
  /// - Complexity: O(distances of the child).
  mutating func merge(_ child: UInt32, into root: UInt32, sign: Int32) {
    touch(child)
    for item in leaves[Int(child)].counts.items { add(sign &* item.count, at: Int64(item.distance), to: root) }
  }

  @inline(__always) mutating func touch(_ group: UInt32) { if !leaves[Int(group)].isListed { list(Int(group)) } }

  @inline(never) private mutating func list(_ group: Int) {
    if let ticks = leaves[group].hashedTicks.take() { outdated.append((leaves[group].book, leaves[group].side, ticks)) }
    leaves[group].isListed = true
    changed.append(UInt32(group))
  }

  /// Brings the tries of the trails up to date, while units are left.
  /// - Returns: whether they are.
  mutating func refresh(
    _ groups: borrowing Pool<Extremes.Group>, _ books: inout BookTable, _ hasher: inout BookHasher, _ left: inout Int
  ) -> Bool {
    while outdated.count > 0, left > 0 {
      let (book, side, ticks) = outdated.removeLast()
      if book < books.count { hasher.trie.update(UInt64(bitPattern: ticks), nil, &books[book].trails[side].trie) }
      left -= SliceUnits.node
    }
    while changed.count > 0, left > 0 {
      let slot = changed.removeLast()
      let (group, leaf) = (groups[slot], leaves[Int(slot)])
      leaves[Int(slot)].isListed = false
      left -= 1
      guard group.parent == noSlot, group.members > 0 else { continue }
      let hash = hasher.leaf(extreme: group.ticks, leaf.counts)
      hasher.trie.update(UInt64(bitPattern: group.ticks), hash, &books[leaf.book].trails[leaf.side].trie)
      leaves[Int(slot)].hashedTicks = group.ticks
      left -= SliceUnits.level + size(of: slot)
    }
    return outdated.count == 0 && changed.count == 0
  }

  /// True unless the group was hashed, and gives another leaf now.
  func isSound(
    _ group: UInt32, _ groups: borrowing Pool<Extremes.Group>, _ books: borrowing BookTable, _ hasher: inout BookHasher
  ) -> Bool {
    let leaf = leaves[Int(group)]
    guard let ticks = leaf.hashedTicks else { return true }
    guard leaf.book < books.count, leaf.counts.items.reduce(0, { $0 &+ $1.count }) == groups[group].members else {
      return false
    }
    let kept = hasher.trie.soundLeaf(UInt64(bitPattern: ticks), root: books[leaf.book].trails[leaf.side].trie.node)
    return hasher.leaf(extreme: groups[group].ticks, leaf.counts) == kept
  }
}

extension BookHasher {
  fileprivate mutating func leaf(extreme ticks: Int64, _ counts: DistanceCounts) -> Hash256 {
    input.put(HashTag.extreme)
    input.put(ticks)
    for item in counts.items {
      input.put(item.distance)
      input.put(item.count)
    }
    return input.hash(with: sha)
  }
}

extension MatchingEngine {
  /// `Trail.trie` from the stops themselves, in another hasher.
  func recomputedTrie(ofTrailing side: Side, in book: UInt32, _ hasher: inout BookHasher) -> TrieRoot {
    var stops: [(ticks: Int64, distance: UInt16)] = []
    forEachOrder(in: Queue(trailing: side), of: book) {
      stops.append((extreme(of: $0), UInt16(protection(of: $0).trailingBasisPoints)))
    }
    var (rest, root) = (stops.sorted(by: <)[...], TrieRoot())
    while let ticks = rest.first?.ticks {
      var counts = DistanceCounts()
      while rest.first?.ticks == ticks { counts.add(1, at: rest.removeFirst().distance) }
      let hash = hasher.leaf(extreme: ticks, counts)
      hasher.trie.update(UInt64(bitPattern: ticks), hash, &root)
    }
    return root
  }
}
