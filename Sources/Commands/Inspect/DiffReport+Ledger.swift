import Inspect
import OrderBook
import RialtoClient

/// Differences in money, for people and for scripts.
extension DiffReport {
  func ledgerLines(_ difference: Divergence.LedgerDifference) -> [String] {
    let (title, items) = (Self.word(difference.part), difference.items)
    guard let item = items.left ?? items.right else { return section(title, "differs; the first one was not found") }
    var lines = section(title, name(item)) + pair(items.left.map(content), items.right.map(content))
    if difference.others > 0 { lines += section("", "also different: at least \(difference.others.grouped) more") }
    return lines
  }

  func json(_ difference: Divergence.LedgerDifference) -> JSONLine {
    let items = difference.items
    var line = JSONLine(["part": Self.word(difference.part)])
    switch items.left ?? items.right {
    case .listing(let listing)?: line.add("instrument", listing.dot.description)
    case .transfer(let number, let record)?:
      line.add(present: ["number": number + 1, "entry": record?.entry.description])
    case .balance(let balance)?:
      line.add(present: ["account": balance.account.value, "asset": balance.asset.description])
    case .deadline(let deadline)?: line.add("account", deadline.account.value)
    case .supply(let asset, _)?: line.add("asset", asset.description)
    case nil: break
    }
    let (left, right): (String?, String?) = (items.left.map(content), items.right.map(content))
    line.add(present: ["left": left, "right": right, "others_min": difference.others])
    return line
  }

  private static func word(_ part: LedgerImage.Part) -> String {
    switch part {
    case .listings: "instrument"
    case .transfers: "transfer"
    case .balances: "balance"
    case .deadlines: "cancel-after"
    case .supplies: "supply"
    }
  }

  private func name(_ item: LedgerItem) -> String {
    switch item {
    case .listing(let listing): "\(listing.dot)"
    case .transfer(let number, _): "number \((number + 1).grouped)"
    case .balance(let balance): "\(balance.asset) of account \(balance.account)"
    case .deadline(let deadline): "of account \(deadline.account)"
    case .supply(let asset, _): "of \(asset): deposits less withdrawals"
    }
  }

  private func content(_ item: LedgerItem) -> String {
    switch item {
    case .listing(let listing): return "\(text.describe(listing.instrument)), \(EntryText.word(listing.tradingStatus))"
    case .transfer(_, nil): return "a record that cannot be read"
    case .transfer(_, let record?):
      let outcome = record.rejectCause.map { "rejected (\($0))" } ?? "done"
      return "\(text.describe(record.transfer)): \(outcome), entry \(record.entry) at \(record.stamp)"
    case .balance(let balance): return "free \(balance.free), locked \(balance.locked)"
    case .deadline(let deadline):
      return "until \(EntryText.time(deadline.stamp)) (\(deadline.stamp)), set by \(deadline.entry)"
    case .supply(_, let amount): return "\(amount)"
    }
  }
}
