import OrderBook
import Primitives

/// Each account's own share of names and tombstones, for those that the shared room has dropped early.
extension Oracle {
  /// Records that one of an account's tombstones was evicted.
  struct Loss {
    var account: AccountID
    var stoneSecond: UInt64
    var second: UInt64
    var number: UInt64
  }

  /// How many of `taken` the shared room has dropped.
  var droppedNames: Int { max(idsSet?.forgotten ?? 0, taken.count - idsMax) }
  /// The own names that have not expired.
  var liveOwnNames: [Int] { ownNames.filter { taken[$0].second + 600 >= second } }
  var stonesMax: Int { hasQuotas ? min(idsMax, ownLimits.inAll) : idsMax }

  mutating func append(_ name: Taken) {
    let before = droppedNames
    takenByOrder[name.dot, default: []].append(taken.count)
    taken.append(name)
    keepNames(droppedFrom: before)
  }

  mutating func keepNames(droppedFrom start: Int) {
    for index in start..<droppedNames where hasQuotas && taken[index].second + 600 >= second {
      let account = taken[index].content.account
      if taken[(index + 1)...].count(where: { $0.content.account == account }) >= ownLimits.perAccount { continue }
      let mine = ownNames.indices.filter { taken[ownNames[$0]].content.account == account }
      if mine.count == ownLimits.perAccount { ownNames.remove(at: mine[0]) }
      if ownNames.count == ownLimits.inAll { lose(through: taken[ownNames.removeFirst()].second) }
      taken[index].number = (ownNames.last.map { taken[$0].number } ?? 0) + 1
      ownNames.append(index)
    }
  }

  mutating func dropOldestStone() {
    var stone = stones.removeFirst()
    guard hasQuotas else { return }
    let mine = ownStones.indices.filter { ownStones[$0].account == stone.account }
    if mine.count == ownLimits.perAccount {
      let lost = ownStones.remove(at: mine[0])
      losses.removeAll { $0.account == stone.account }
      if losses.count == ownLimits.inAll { lose(through: losses.removeFirst().second) }
      losses.append(
        Loss(account: stone.account, stoneSecond: lost.second, second: second, number: (losses.last?.number ?? 0) + 1))
    }
    if ownStones.count == ownLimits.inAll { lose(through: ownStones.removeFirst().second) }
    stone.number = (ownStones.last?.number ?? 0) + 1
    ownStones.append(stone)
  }

  /// - Returns: the tombstones that it has removed.
  @discardableResult mutating func removeStones(where isMeant: (Stone) -> Bool) -> [Stone] {
    let found = ownStones.filter(isMeant) + stones.filter(isMeant)
    ownStones.removeAll(where: isMeant)
    stones.removeAll(where: isMeant)
    return found
  }

  mutating func forgetOld() {
    let now = second
    removeStones { $0.second + 600 < now }
    losses.removeAll { $0.second + 600 < now }
    guard exchange(&ownNamesSecond, with: now) != now else { return }
    ownNames.removeFirst(min(ownNames.count - liveOwnNames.count, ownLimits.expiredAtOnce))
  }

  /// At the adoption of rules 5.
  mutating func numberLists() {
    for index in stones.indices { stones[index].number = UInt64(index + 1) }
    for index in ownStones.indices { ownStones[index].number = UInt64(index + 1) }
    for index in ownNames.indices { taken[ownNames[index]].number = UInt64(index + 1) }
    for index in losses.indices { losses[index].number = UInt64(index + 1) }
  }

  /// The lists have nothing that was dropped before they began.
  mutating func beginOwnLists() {
    if taken.count >= idsMax, isRecent(taken.count - idsMax) { lose(through: taken[taken.count - idsMax].second) }
    if 2 * stones.count >= idsMax, let oldest = stones.first { lose(through: oldest.second) }
  }

  private mutating func lose(through second: UInt64) { lostBeforeSecond = max(lostBeforeSecond, second + 1) }
}
