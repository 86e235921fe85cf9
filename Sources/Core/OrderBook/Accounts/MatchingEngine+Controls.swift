import Primitives

/// An operator's controls of an account: its freeze, its cap on open orders and its own fees.
/// - Source: `docs/controls.md`.
extension MatchingEngine {
  /// Only a cluster on protocol version 4 logs this entry, so the entry also adopts that version. Lowering the cap
  /// cancels no order.
  @inline(never) mutating func applyAccountChange(_ change: AccountChange, _ dot: Dot, _ tape: inout EventTape) {
    adoptQuotas()
    let (account, before) = (change.account, accountTable[change.account])
    let terms = change.applied(to: before ?? AccountTerms())
    guard terms.isValid else { return tape.refuse(dot, .invalidTerms) }
    guard before != nil || accountTable.changed.count < Limits.accountsWithTermsMax else {
      return tape.refuse(dot, .tooManyAccounts)
    }
    undoLog.push(UndoRecord(.termsChanged, slot: formerTerms.insert(before), old: account.value))
    set(terms, of: account)
    if before == nil { controls.add(openOrders: Int32(clamping: openOrderCount(of: account)), of: account.value) }
    tape.append(.done(entry: dot))
    if terms.isFrozen, seam(.freeze, true) {
      for (_, slot) in slots(of: account.value, in: nil) { cancel(slot, .frozen, &tape) }
    } else if !terms.isFrozen, before?.isFrozen == true, seam(.thaw, true) {
      // A cut-off node may still hold orders from before the freeze, or from during it.
      var all = CancelAll(account: account)
      all.firstStamp = lastKey.stamp
      remember(all, dot)
    }
  }

  mutating func set(_ terms: AccountTerms?, of account: AccountID) {
    accountTable[account] = terms
    controls.set(terms, of: account.value)
    hasher.set(terms, of: account)
  }

  /// The accounts whose terms an admin has ever changed, in that order.
  /// - Complexity: O(such accounts).
  package var allAccountTerms: [(account: AccountID, terms: AccountTerms)] {
    accountTable.changed.map { ($0, accountTable[$0] ?? AccountTerms()) }
  }

  package var accountsWithTerms: Int { accountTable.changed.count }

  /// As `openOrderCount`, but 0 for an account that has no terms of its own, and so no cap.
  package func ordersUnderCap(of account: AccountID) -> Int { Int(controls[controls.find(account.value)].openOrders) }

  func isFrozen(_ account: AccountID) -> Bool { controls[controls.find(account.value)].isFrozen }

  /// Judges a new order by its account's terms.
  /// - Returns: false if the order has ended, which the tape then says.
  @inline(never) func passesControls(_ order: Order, _ dot: Dot, _ tape: inout EventTape) -> Bool {
    guard let cause = controlRefusal(of: order.account, opening: order.mayStayOpen ? 1 : 0) else { return true }
    if cause == .frozen, order.firstWord != 0 {
      tape.append(.accepted(order: dot))
      tape.append(.cancelled(order: dot, reason: .frozen, openLots: order.quantityLots))
    } else {
      tape.refuse(dot, cause)
    }
    return false
  }

  /// Why an account's terms forbid a command that may leave `count` more orders open; nil if they allow it.
  func controlRefusal(of account: AccountID, opening count: Int) -> RejectCause? {
    let row = controls[controls.find(account.value)]
    if row.isFrozen { return .frozen }
    return count == 0 || seam(.orderCap, Int(row.openOrders) + count <= row.openOrdersMax) ? nil : .tooManyOrders
  }

  /// The rates of a fill between two accounts.
  @inline(__always) func fees(in book: UInt32, maker: UInt64, taker: UInt64) -> FillFees {
    let usual = books[book].money.fees
    guard !controls.isEmpty, books[book].money.isFunded else { return usual }
    let takerFee = (controls[controls.find(taker)].takerFee ?? usual.taker).exact(usual.taker.isExact)
    let makerFee = (controls[controls.find(maker)].makerFee ?? usual.maker).exact(usual.maker.isExact)
    return FillFees(maker: seam(.rebate, true) ? makerFee.covered(by: takerFee) : makerFee, taker: takerFee)
  }
}

extension Order {
  /// Whether it can rest or wait, and so needs room under its account's cap.
  package var mayStayOpen: Bool { isStop || mayRest || protection.role?.isHeldAtFirst == true }
}
