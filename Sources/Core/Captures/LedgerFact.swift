import OrderBook
import Primitives

/// A section of a `LedgerImage` that is compared separately. The raw value is part of the wire format.
package enum LedgerPart: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  case listings, transfers, balances, deadlines, supplies, accounts
  // One for each `ItemGroup`. Tables have none.
  case rules, markets, accountCopies, orders, clientIDs, nameLists

  /// Causes come before their effects.
  package static let causal: [LedgerPart] = [
    .listings, .accounts, .transfers, .balances, .deadlines, .supplies,
    .markets, .accountCopies, .orders, .clientIDs, .nameLists, .rules,
  ]

  /// Whether only a whole image has it.
  var mayBeLarge: Bool { [.transfers, .balances, .accounts, .accountCopies, .orders].contains(self) }
  package var group: ItemGroup? { ItemGroup(rawValue: Int(rawValue) - Int(Self.rules.rawValue)) }
}

/// An item of a `LedgerPart`.
package enum LedgerFact: Hashable, Sendable {
  case listing(Listing)
  /// The record is nil if its memory is damaged.
  case transfer(number: UInt64, TransferRecord?)
  case balance(Balance)
  case deadline(Deadline)
  /// Deposits less withdrawals.
  case supply(Asset, Amount)
  case account(AccountID, AccountTerms)
  case item(ComparedItem)
}

/// A public wrapper that lets a public enum carry the non-public `StateItem`.
package struct ComparedItem: Hashable, Sendable {
  package var state: StateItem
}

extension LedgerImage {
  func marks(in part: LedgerPart) -> [Mark] {
    part.group.map(marks(of:)) ?? Part(rawValue: part.rawValue).map(marks(of:)) ?? accountMarks
  }

  func fact(in part: LedgerPart, at index: Int) -> LedgerFact {
    if let group = part.group { return .item(ComparedItem(state: item(of: group, at: index))) }
    return switch Part(rawValue: part.rawValue).map({ item(of: $0, at: index) }) {
    case .listing(let listing)?: .listing(listing)
    case .transfer(let number, let record)?: .transfer(number: number, record)
    case .balance(let balance)?: .balance(balance)
    case .deadline(let deadline)?: .deadline(deadline)
    case .supply(let asset, let amount)?: .supply(asset, amount)
    case nil: .account(accounts[index].account, accounts[index].terms)
    }
  }
}
