import OrderBook
import Primitives

/// Amends that give their order a new client order id.
extension Oracle {
  /// - Returns: true if the amend's new id is taken, and the amend is rejected.
  mutating func rejectsTakenID(of amend: Amend, _ dot: Dot) -> Bool {
    guard amend.renames, let first = taken(amend.account, amend.newClientOrderID) else { return false }
    var target = taken(amend.account, amend.target)?.dot ?? .none
    var isKnown = !target.isNone
    if case .dot(let named) = amend.target, !isKnown || isOpen(named) { (target, isKnown) = (named, isApplied(named)) }
    if first.content == Self.content(amend), !isKnown || target == first.dot {
      reject(dot, .repeated, first.dot)
    } else {
      reject(dot, .duplicateID, target)
    }
    return true
  }

  /// - Returns: true if a cancel waited for the id.
  mutating func takeID(of amend: Amend, for order: Dot) -> Bool {
    let name = OrderReference.client(amend.newClientOrderID)
    lastTaken[Name(account: amend.account, name: name)] = taken.count
    append(Taken(dot: order, name: name, content: Self.content(amend), second: second))
    return !removeStones { $0.account == amend.account && $0.target == name }.isEmpty
  }

  /// The newest id that an amend gave an order.
  func newID(of order: Dot) -> Taken? { allNames(of: order).last { $0.content.amend != nil } }

  private static func content(_ amend: Amend) -> Content {
    var changes = amend
    (changes.target, changes.targetStamp, changes.newClientOrderID) = (.dot(.none), .zero, .none)
    if changes.quantityLots == nil { changes.quantityMeaning = .total }
    let owner = Order(instrument: .none, account: amend.account, side: .buy, priceTicks: 0, quantityLots: 0)
    return Content(orders: [owner], amend: changes)
  }
}
