/// An index of each account's open orders, by book. Every update is O(1), and a lookup is linear in its results.
struct AccountIndex: ~Copyable {
  /// A node of the doubly linked list of a group's members.
  struct Link {
    var group = noSlot
    var previous = noSlot
    var next = noSlot
  }

  /// An account's orders in one book. A group is never empty.
  ///
  /// Each account also has a group for `allBooks`, whose members are the account's other groups.
  struct Group {
    var account: UInt64 = 0
    /// The level that its orders last had in the book's queue of triggered stops.
    var ticket: Int64 = 0
    var book: UInt32 = 0
    var first = noSlot
    /// Only the group for `allBooks` counts.
    var orders: UInt32 = 0
    var link = Link()
  }

  private static var allBooks: UInt32 { .max }

  /// Until this is set, the index is empty and orders do not pay for it.
  var isKept = false
  private(set) var groups = Pool<Group>(capacity: 1)
  /// By slot. A write to a missing neighbour goes to `noSlot`, here and in `groups`.
  private(set) var links = Slab<Link>(capacity: 1)
  private var table = NameTable(eighthsMax: 4)
  private let mixer = NameMixer()

  @inline(never) mutating func add(_ slot: UInt32, _ account: UInt64, book: UInt32) {
    var group = find(account, book)
    if group == noSlot { group = open(account, book) }
    if Int(slot) >= links.capacity { links.reserve(Int(slot) + 1) }
    let next = exchange(&groups[group].first, with: slot)
    links[slot] = Link(group: group, next: next)
    links[next].previous = slot
    groups[groups[group].link.group].orders &+= 1
  }

  @inline(never) mutating func remove(_ slot: UInt32) {
    let link = links[slot]
    links[link.next].previous = link.previous
    links[link.previous].next = link.next
    groups[groups[link.group].link.group].orders &-= 1
    guard link.previous == noSlot else { return }
    groups[link.group].first = link.next
    if link.next == noSlot { close(link.group) }
  }

  mutating func setTicket(_ ticket: Int64, ofGroupOf slot: UInt32) { groups[links[slot].group].ticket = ticket }

  /// 0 if the account has had none since its oldest open order in the book came.
  func ticket(of account: UInt64, in book: UInt32) -> Int64 { groups[find(account, book)].ticket }

  func count(of account: UInt64) -> Int { Int(groups[find(account, Self.allBooks)].orders) }

  /// Visits the slots of the account's orders in one book or in all, in no order that may be relied on.
  func forEachSlot(of account: UInt64, in book: UInt32?, _ visit: (UInt32) -> Void) {
    var group = find(account, book ?? Self.allBooks)
    if book == nil { group = groups[group].first }
    while group != noSlot {
      var slot = groups[group].first
      while slot != noSlot {
        visit(slot)
        slot = links[slot].next
      }
      group = book == nil ? groups[group].link.next : noSlot
    }
  }

  /// The group of an open order; nil unless its neighbours link back to it.
  func soundGroup(of slot: UInt32) -> Group? {
    guard slot < links.capacity else { return nil }
    let link = links[slot]
    guard link.group < groups.end, max(link.previous, link.next) < links.capacity,
      (link.previous == noSlot ? groups[link.group].first : links[link.previous].next) == slot,
      link.next == noSlot || links[link.next].previous == slot
    else { return nil }
    return groups[link.group]
  }

  // MARK: Groups

  @inline(__always) private func hash(_ account: UInt64, _ book: UInt32) -> UInt32 {
    UInt32(truncatingIfNeeded: mixer.mix(account, book: book))
  }

  @inline(__always) private func find(_ account: UInt64, _ book: UInt32) -> UInt32 {
    table[table.place(of: hash(account, book)) { groups[$0].account == account && groups[$0].book == book }].record
  }

  @inline(never) private mutating func open(_ account: UInt64, _ book: UInt32) -> UInt32 {
    let group = groups.insert(Group(account: account, book: book))
    table.add(group, hash: hash(account, book))
    guard book != Self.allBooks else { return group }
    var parent = find(account, Self.allBooks)
    if parent == noSlot { parent = open(account, Self.allBooks) }
    let next = exchange(&groups[parent].first, with: group)
    groups[group].link = Link(group: parent, next: next)
    groups[next].link.previous = group
    return group
  }

  @inline(never) private mutating func close(_ group: UInt32) {
    let link = groups[group].link
    table.remove(at: table.place(of: hash(groups[group].account, groups[group].book)) { $0 == group })
    groups.remove(group)
    guard link.group != noSlot else { return }
    groups[link.next].link.previous = link.previous
    groups[link.previous].link.next = link.next
    guard link.previous == noSlot else { return }
    groups[link.group].first = link.next
    if link.next == noSlot { close(link.group) }
  }
}
