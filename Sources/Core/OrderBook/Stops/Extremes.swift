import Primitives

/// The trailing stops of one side of a book.
struct Trail {
  /// The ends of its chain of groups. An older group has a further extreme.
  var oldest = noSlot
  var newest = noSlot
  /// No stop's trigger price has a higher ladder key. It may be too high, which only costs one search.
  var triggerKeyMax = PriceLadder.noKey
  /// The furthest price to which a trade has moved extremes since the last search; 0 if none has.
  var movedTicks: Int64 = 0
  /// The sum of `Extremes.term` over its stops: their extremes, as the book hash of protocol version 4 includes them.
  var checksum: UInt64 = 0
  /// The hashes of its `ExtremeLeaves`, by extreme.
  var trie = TrieRoot()
}

/// A bound like `Trail.triggerKeyMax` for each band of trailing distances, which lets a search skip most bands.
///
/// The bounds do not include `Trail.movedTicks`.
struct TrailBands: ~Copyable {
  /// Basis points in a band.
  static var width: Int64 { 32 }
  private static var count: Int { Int(Protection.trailingBasisPointsRange.upperBound) / Int(width) + 1 }

  private var bounds = Slab<Int64>(capacity: 1)

  mutating func reserve(book: UInt32) { bounds.reserve(Self.place(book + 1, .buy, 0)) }

  subscript(book: UInt32, side: Side, distance: Int64) -> Int64 {
    get { bounds[Self.place(book, side, distance)] }
    set { bounds[Self.place(book, side, distance)] = newValue }
  }

  private static func place(_ book: UInt32, _ side: Side, _ distance: Int64) -> Int {
    (2 * Int(book) + Int(side.rawValue)) * count + Int(distance / width)
  }
}

/// The extremes of all active trailing stops. A stop's extreme is the highest trade price (for a sell) or the lowest
/// (for a buy) since the stop began to track.
///
/// Once a trade has passed the extremes of two stops, both have the same extreme for ever. So stops form groups that
/// only ever merge, and a trade updates one number for a whole group. The groups are a union-find structure with union
/// by size. It has no path compression, so that a merge can be rolled back.
///
/// The shape of the trees depends on history. The hash and the snapshot depend only on each stop's extreme.
struct Extremes: ~Copyable {
  struct Group {
    /// 0 before the instrument's first trade.
    var ticks: Int64 = 0
    /// The sum of the weights of its open stops, and their term of the checksum.
    var weight: UInt64 = 0
    var term: UInt64 = 0
    /// Groups that were merged into it, and itself.
    var size: UInt64 = 1
    var members: UInt32 = 0
    /// Slots that name it, removed ones included until their removal is settled; and groups whose parent it is.
    var references: UInt32 = 0
    /// Once it is set, the group's other fields stay as they were at the merge.
    var parent = noSlot
    /// Its neighbours in the chain, kept after it has left that.
    var older = noSlot
    var newer = noSlot
  }

  var groups = Pool<Group>(capacity: 4)
  var bands = TrailBands()
  var leaves = ExtremeLeaves()

  subscript(group: UInt32) -> Group { groups[group] }
  /// Groups in memory.
  var count: Int { groups.count }

  static func weight(of stop: Dot) -> UInt64 { stop.mix | 1 }
  static func term(weight: UInt64, ticks: Int64) -> UInt64 { weight &* mixed(UInt64(bitPattern: ticks) &+ 1) }

  /// - Complexity: O(log groups).
  @inline(__always) func root(of group: UInt32) -> UInt32 {
    var group = group
    while groups[group].parent != noSlot { group = groups[group].parent }
    return group
  }

  @inline(__always) func ticks(of group: UInt32) -> Int64 { groups[root(of: group)].ticks }

  /// Whether the links from a group lead to a root.
  func isReadable(_ group: UInt32) -> Bool {
    var group = group
    for _ in 0..<UInt64.bitWidth {
      guard group != noSlot, group < groups.end else { return false }
      if groups[group].parent == noSlot { return true }
      group = groups[group].parent
    }
    return false
  }

  /// Whether a group's extreme is the one in the checksum.
  /// - Precondition: `isReadable`.
  func isSound(_ group: UInt32) -> Bool {
    let root = groups[root(of: group)]
    return root.term == Self.term(weight: root.weight, ticks: root.ticks)
  }

  // MARK: Stops

  /// The group for a stop that begins to track. The stop must `enter` it next, and `release` it in the end.
  /// - Precondition: no group of the trail has a nearer extreme.
  mutating func retainGroup(at ticks: Int64, in trail: Trail, of book: UInt32, _ side: Side) -> UInt32 {
    let isKnown = trail.newest != noSlot && groups[trail.newest].ticks == ticks
    let group = isKnown ? trail.newest : groups.insert(Group(ticks: ticks, older: trail.newest))
    if !isKnown { leaves.open(group, book: book, side) }
    groups[group].references += 1
    return group
  }

  mutating func release(_ group: UInt32) {
    var group = group
    while group != noSlot {
      groups[group].references -= 1
      guard groups[group].references == 0 else { return }
      groups.remove(group)
      group = groups[group].parent
    }
  }

  /// Also undoes `leave`.
  mutating func enter(_ group: UInt32, _ stop: Dot, distance: Int64, _ trail: inout Trail) {
    let root = root(of: group)
    if groups[root].members == 0 { link(root, &trail) }
    groups[root].members += 1
    leaves.add(1, at: distance, to: root)
    groups[root].weight &+= Self.weight(of: stop)
    recount(root, &trail)
  }

  mutating func leave(_ group: UInt32, _ stop: Dot, distance: Int64, _ trail: inout Trail) {
    let root = root(of: group)
    groups[root].members -= 1
    leaves.add(-1, at: distance, to: root)
    groups[root].weight &-= Self.weight(of: stop)
    recount(root, &trail)
    if groups[root].members == 0 { unlink(root, &trail) }
  }

  // MARK: Trades

  mutating func move(_ root: UInt32, to ticks: Int64, _ trail: inout Trail) {
    groups[root].ticks = ticks
    leaves.touch(root)
    recount(root, &trail)
  }

  /// Merges the two newest groups, which have the same extreme.
  /// - Returns: the one that is no root any more.
  mutating func mergeNewest(_ trail: inout Trail) -> UInt32 {
    let (newer, older) = (trail.newest, groups[trail.newest].older)
    let (child, root) = groups[newer].size <= groups[older].size ? (newer, older) : (older, newer)
    unlink(child, &trail)
    let part = groups[child]
    groups[child].parent = root
    groups[root].weight &+= part.weight
    groups[root].term &+= part.term
    groups[root].size += part.size
    groups[root].members += part.members
    groups[root].references += 1
    leaves.merge(child, into: root, sign: 1)
    return child
  }

  mutating func undoMerge(of child: UInt32, _ trail: inout Trail) {
    let part = groups[child]
    groups[part.parent].weight &-= part.weight
    groups[part.parent].term &-= part.term
    groups[part.parent].size -= part.size
    groups[part.parent].members -= part.members
    groups[part.parent].references -= 1
    leaves.merge(child, into: part.parent, sign: -1)
    groups[child].parent = noSlot
    link(child, &trail)
  }

  private mutating func recount(_ root: UInt32, _ trail: inout Trail) {
    let term = Self.term(weight: groups[root].weight, ticks: groups[root].ticks)
    trail.checksum &+= term &- groups[root].term
    groups[root].term = term
  }

  private mutating func link(_ group: UInt32, _ trail: inout Trail) {
    let (older, newer) = (groups[group].older, groups[group].newer)
    if older == noSlot { trail.oldest = group } else { groups[older].newer = group }
    if newer == noSlot { trail.newest = group } else { groups[newer].older = group }
  }

  private mutating func unlink(_ group: UInt32, _ trail: inout Trail) {
    let (older, newer) = (groups[group].older, groups[group].newer)
    if older == noSlot { trail.oldest = newer } else { groups[older].newer = newer }
    if newer == noSlot { trail.newest = older } else { groups[newer].older = older }
  }
}
