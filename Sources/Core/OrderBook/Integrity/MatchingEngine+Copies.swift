import Primitives

/// Checks the values that matching reads in place of the hashed ones, from which they follow.
extension MatchingEngine {
  func areCopiesSound(ofBook index: UInt32) -> Bool {
    let book = books[index]
    guard books.isFound(index), book.listingChecksum == book.listing.hashValue, book.hasRules == book.listing.hasRules,
      book.hasTerms != book.terms.isDefault,
      BookMoney(book.instrument, in: ledger)?.isIdentical(to: book.money) == true
    else { return false }
    return Queue.allCases.allSatisfy { self[ofStops: $0.waits].isBestSound($0.row(of: index), $0.ladderSide) }
  }

  /// - Precondition: the order is open, and its links may be followed.
  func areCopiesSound(ofOrder slot: UInt32) -> Bool {
    let order = orders[slot]
    guard order.level / LevelPages.width < (order.isWaiting ? stops.pages.end : ladder.pages.end),
      book(of: slot) < books.count,
      isFoundByAccount(slot), paysFromItsAsset(slot)
    else { return false }
    guard order.terms != noSlot else { return true }
    let terms = orders.terms[order.terms]
    guard (terms.displayLots != 0) == order.flags.isIceberg,
      terms.protection.role == nil || hasSeenLists,
      terms.expiry == 0 || expiries.item(at: terms.expiryIndex)?.dot == order.dot
    else { return false }
    return terms.group == noSlot || isTriggerExpected(slot)
  }

  private func paysFromItsAsset(_ slot: UInt32) -> Bool {
    let (order, book) = (orders[slot], book(of: slot))
    guard order.balance == noSlot else { return ledger[order.balance].asset == books.tender(book, order.side).asset }
    guard books[book].money.isFunded, checksFunds else { return true }
    return isHeld(slot) || order.isWaiting && order.side == .buy && orders.terms[order.terms].limitTicks == 0
  }

  /// Whether a cancel-all would find the order, and the account's next stop would queue behind it.
  func isFoundByAccount(_ slot: UInt32) -> Bool {
    guard accounts.isKept else { return !hasBudgets || budgetsSince == .zero }
    guard let group = accounts.soundGroup(of: slot) else { return false }
    let ticket = ticket(of: slot) ?? Turns.interrupted
    return group.account == orders[slot].account && group.book == book(of: slot)
      && (ticket == Turns.interrupted || ticket == group.ticket)
  }
}
