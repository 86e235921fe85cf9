import OrderBook
import Primitives

/// The parts of a `LedgerImage`, with those that its frozen enum lacks. The raw value is part of the wire.
public enum LedgerPart: UInt8, Hashable, Sendable, CaseIterable, ByteCodable {
  case listings, transfers, balances, deadlines, supplies, accounts

  /// Causes come before their effects.
  static let causal: [LedgerPart] = [.listings, .accounts, .transfers, .balances, .deadlines, .supplies]

  /// Whether only a whole image has it.
  var mayBeLarge: Bool { self == .transfers || self == .balances || self == .accounts }
}

/// An item of a `LedgerPart`.
public enum LedgerFact: Hashable, Sendable {
  case listing(Listing)
  /// The record is nil if its memory is damaged.
  case transfer(number: UInt64, TransferRecord?)
  case balance(Balance)
  case deadline(Deadline)
  /// Deposits less withdrawals.
  case supply(Asset, Amount)
  case account(AccountID, AccountTerms)
}

extension LedgerImage {
  func marks(in part: LedgerPart) -> [Mark] { Part(rawValue: part.rawValue).map(marks(of:)) ?? accountMarks }

  func fact(in part: LedgerPart, at place: Int) -> LedgerFact {
    switch Part(rawValue: part.rawValue).map({ item(of: $0, at: place) }) {
    case .listing(let listing)?: .listing(listing)
    case .transfer(let number, let record)?: .transfer(number: number, record)
    case .balance(let balance)?: .balance(balance)
    case .deadline(let deadline)?: .deadline(deadline)
    case .supply(let asset, let amount)?: .supply(asset, amount)
    case nil: .account(accounts[place].account, accounts[place].terms)
    }
  }
}
