import CommandSupport
import Formats
import Inspect
import RialtoClient

/// Formats balances, transfers and audits as text tables.
package enum LedgerText {
  /// A summary lists this many balances at most.
  private static let balancesShownMax = 20

  static func state(_ rejection: RejectCause?) -> String { rejection.map { "rejected (\($0))" } ?? "done" }

  static func lines(_ balances: [Balance], namesAccounts: Bool) -> [String] {
    let columns: [(heading: String, alignment: TextTable.Alignment)] = [
      ("account", .right), ("asset", .left), ("free", .right), ("locked", .right), ("total", .right),
    ]
    let skipped = namesAccounts ? 0 : 1
    var table = TextTable(Array(columns.dropFirst(skipped)))
    for balance in balances {
      let amounts = [balance.free, balance.locked, balance.total].map(\.description)
      table.add(Array((["\(balance.account)", "\(balance.asset)"] + amounts).dropFirst(skipped)))
    }
    return table.lines
  }

  static func lines(_ records: [TransferRecord]) -> [String] {
    var table = TextTable([
      ("time", .left), ("id", .left), ("type", .left), ("amount", .right), ("asset", .left), ("from", .right),
      ("to", .right), ("outcome", .left),
    ])
    for record in records {
      let transfer = record.transfer
      table.add([
        EntryText.time(record.stamp), "\(transfer.id)", transfer.kind.word, "\(transfer.amount)", "\(transfer.asset)",
        transfer.from?.description ?? "", transfer.to?.description ?? "", state(record.rejectCause),
      ])
    }
    return table.lines
  }

  package static func lines(_ audits: [AssetAudit]) -> [String] {
    var table = TextTable([
      ("asset", .left), ("supply", .right), ("free", .right), ("locked", .right), ("orders need", .right),
      ("accounts", .right), ("", .left),
    ])
    for audit in audits {
      let wrong = audit.wrongAccounts == 0 ? "" : ", \(audit.wrongAccounts.counted("wrong account"))"
      let amounts = [audit.supply, audit.free, audit.locked, audit.needed].map(\.description)
      let verdict = audit.isConserved ? "conserved" : "NOT CONSERVED\(wrong)"
      table.add(["\(audit.asset)"] + amounts + [audit.accounts.grouped, verdict])
    }
    return table.lines
  }

  /// The end of a replay's summary; nothing for a book without money.
  static func summary(_ balances: [Balance], _ audits: [AssetAudit]) -> [String] {
    guard !audits.isEmpty else { return [] }
    var text = balances.isEmpty ? [] : [""] + lines(Array(balances.prefix(balancesShownMax)), namesAccounts: true)
    if balances.count > balancesShownMax {
      text.append("and \((balances.count - balancesShownMax).grouped) more; --json lists all")
    }
    return text + [""] + lines(audits)
  }
}

extension JSONLine {
  /// Adds the ledger of a replay, unless its book has no money.
  mutating func add(_ balances: [Balance], _ audits: [AssetAudit]) {
    guard !audits.isEmpty else { return }
    add("balances", balances.map(\.json))
    add("audit", audits.map(\.json))
    add("conserved", audits.allSatisfy(\.isConserved))
  }
}

extension Balance {
  /// It wraps around in a corrupted ledger, which must still be shown.
  fileprivate var total: Amount { Amount(units: free.units &+ locked.units) }

  var json: JSONLine {
    JSONLine([
      "account": account, "asset": "\(asset)", "free": "\(free)", "locked": "\(locked)", "total": "\(total)",
    ])
  }
}

extension AssetAudit {
  package var json: JSONLine {
    JSONLine([
      "asset": "\(asset)", "supply": "\(supply)", "free": "\(free)", "locked": "\(locked)", "needed": "\(needed)",
      "accounts": accounts, "wrong_accounts": wrongAccounts, "conserved": isConserved,
    ])
  }
}

extension Transfer {

  /// - Parameter record: nil if the ledger does not hold this transfer, or that is not known.
  func json(state: String, reason: RejectCause?, record: TransferRecord?) -> JSONLine {
    JSONLine([
      "id": id.description, "type": kind.word, "account": account, "to_account": from == nil ? nil : to,
      "asset": "\(asset)", "amount": "\(amount)", "state": state, "reason": reason.map { "\($0)" },
      "entry": record?.entry.description, "stamp": record?.stamp.description,
    ])
  }
}

extension TransferRecord {
  var json: JSONLine {
    transfer.json(state: rejectCause == nil ? "done" : "rejected", reason: rejectCause, record: self)
  }
}
