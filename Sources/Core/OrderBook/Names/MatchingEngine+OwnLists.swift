import Primitives

/// The capacity of the per-account lists of `NameLists` in protocol version 4. Only tests use other values.
package struct OwnListLimits: Checksummed, Sendable {
  /// This many of an account's newest client order ids are kept for the whole window, and as many of its tombstones.
  package var perAccount = 100
  /// Bounds memory and snapshots, however many accounts there are.
  package var inAll = 1_000_000
  /// Expired names that leave when the clock advances. The others wait for their turn, but no longer count.
  package var expiredAtOnce = 4_096

  package init() {}
}

/// Each account's own quota of remembered ids and tombstones.
///
/// All accounts share the ring of ids and the list of tombstones, so one account can fill them. In protocol version 4,
/// a record that they evict early moves to its account's own list. There, only records of the same account evict it,
/// until all lists together reach `OwnListLimits.inAll`.
extension MatchingEngine {
  var tombstones: NameLists.Ends { lists[.tombstones] }
  var tombstonesMax: Int { hasQuotas ? min(Int(ids.limit.recordsMax), ownLimits.inAll) : Int(ids.limit.recordsMax) }

  package var ownListCounts: (names: Int, tombstones: Int, losses: Int) {
    (lists[.ownNames].count, lists[.ownTombstones].count, lists[.losses].count)
  }

  /// Call it whenever the ring has grown or lost room. It does not even read the record of a busy account.
  @inline(__always) mutating func keepDroppedNames() {
    while ids.hasDropped {
      if ids.passDropped() < ownLimits.perAccount, hasQuotas { keepName(ids.record(passing: ids.counted - 1)) }
    }
  }

  @inline(never) private mutating func keepName(_ record: UInt32) {
    let name = ids[record]
    guard seam(.ownName, name.second + ClientIDIndex.windowSeconds >= second) else { return }
    let share = lists.share(of: name.account, in: .ownNames)
    if share.count >= ownLimits.perAccount { lift(share.oldest) }
    keep(
      ListRecord(
        id: name.id, list: .ownNames, account: name.account, second: name.second, value: name.fingerprint,
        sequence: name.sequence, origin: name.origin))
  }

  /// Drops the oldest tombstones of the shared list.
  mutating func dropTombstones(leaving count: Int) {
    while tombstones.count > count {
      var stone = lists[tombstones.oldest]
      lift(tombstones.oldest)
      guard hasQuotas else { continue }
      let share = lists.share(of: stone.account, in: .ownTombstones)
      if share.count >= ownLimits.perAccount { lose(tombstone: share.oldest) }
      stone.list = .ownTombstones
      keep(stone)
    }
  }

  private mutating func lose(tombstone slot: UInt32) {
    let stone = lists[slot]
    lift(slot)
    let earlier = lists.share(of: stone.account, in: .losses).newest
    if earlier != noSlot { lift(earlier) }
    keep(ListRecord(list: .losses, account: stone.account, second: second, value: stone.second))
  }

  private mutating func keep(_ record: ListRecord) {
    let ends = lists[record.list]
    if ends.count >= ownLimits.inAll {
      noteLoss(through: lists[ends.oldest].second)
      lift(ends.oldest)
    }
    lay(record)
  }

  /// Removes the records that the clock has left behind.
  mutating func expireLists() {
    for list in NameList.allCases {
      for _ in 0..<min(lists[list].count, list == .ownNames ? ownLimits.expiredAtOnce : .max) {
        guard lists[lists[list].oldest].second + ClientIDIndex.windowSeconds < second else { break }
        lift(lists[list].oldest)
      }
    }
  }

  // MARK: Losses

  /// The accounts' own lists lack everything that was evicted before protocol version 4.
  mutating func beginOwnLists() {
    if let second = ringLossSecond { noteLoss(through: second) }
    if let second = tombstoneLossSecond { noteLoss(through: second) }
  }

  private mutating func noteLoss(through second: UInt64) {
    guard second >= lostBeforeSecond else { return }
    undoLog.push(UndoRecord(.lost, slot: 0, old: lostBeforeSecond))
    lostBeforeSecond = second + 1
  }

  /// Whether a name or a tombstone of the account, of this second or a later one, may be gone for lack of room.
  func mayHaveLostRecord(of account: UInt64, since: UInt64) -> Bool {
    // The counts below say nothing of what another limit had no room for.
    if let set = ids.limit.setSecond, set >= since { return true }
    let hasRingDropped = ringLossSecond.map { $0 >= since } ?? false
    guard seam(.ownLosses, hasQuotas) else { return hasRingDropped || tombstoneLossSecond.map { $0 >= since } ?? false }
    let loss = lists.share(of: account, in: .losses).newest
    if since < lostBeforeSecond || loss != noSlot && lists[loss].value >= since { return true }
    guard hasRingDropped else { return false }
    // A client order id is evicted only by a full quota of newer ids. Unlike tombstones, these stay and can be counted.
    var (newer, slot) = (ids.count(of: account), lists.share(of: account, in: .ownNames).newest)
    while slot != noSlot, lists[slot].second >= since { (newer, slot) = (newer + 1, lists[slot].older) }
    return newer >= ownLimits.perAccount
  }

  /// The latest second of which the ring may have dropped a name.
  private var ringLossSecond: UInt64? {
    let start = ids.windowStart(at: second)
    return ids.total > start && ids.total - start == ids.limit.recordsMax ? ids[ids.record(at: start)].second : nil
  }

  /// Likewise for tombstones, before protocol version 4. Their number falls again as orders arrive, so half full counts
  /// as full.
  private var tombstoneLossSecond: UInt64? {
    tombstones.count != 0 && 2 * UInt64(tombstones.count) >= ids.limit.recordsMax
      ? lists[tombstones.oldest].second : nil
  }
}
