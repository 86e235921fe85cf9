import CommandSupport
import Formats
import Foundation
import RialtoClient

/// The profit and loss of the user's accounts since the demo funded them.
struct DemoResults {
  typealias Prices = [(market: DemoMarket, ticks: Int64)]

  private struct Row {
    let account: AccountID
    let changes: [(asset: Asset, amount: Decimal)]
    let profit: Decimal
  }

  private let rows: [Row]
  /// In the quote asset. Any other asset counts for nothing.
  private let prices: [(asset: Asset, amount: Decimal)]
  private let quote: Asset

  /// Reads the final balances, from a node that a majority confirms if there is one.
  init(of bank: DemoBank, in directory: ClusterDirectory, prices: Prices) async throws {
    var newest: (funds: [AccountFunds], staleness: String?)?
    for node in try directory.running() {
      guard let client = try? await directory.connect(node.name, as: .fees, patienceMilliseconds: 4_000) else {
        continue
      }
      do {
        let staleness = try await client.staleness(askingMajority: true)
        let funds = try await Array(DemoBank.accounts).mapAtOnce { try await client.funds(of: AccountID($0)) }
        if staleness == nil || funds[0].stamp >= newest?.funds[0].stamp ?? .zero { newest = (funds, staleness) }
        if staleness == nil { break }
      } catch { continue }
    }
    guard let newest else { throw CommandError("there are no results, because no node answers") }
    if let staleness = newest.staleness { Output.warning("the results may lack the last trades: \(staleness)") }
    self.init(newest.funds, since: bank.allowance, prices: prices)
  }

  init(_ funds: [AccountFunds], since allowance: DemoBank.Holdings, prices: Prices) {
    func decimal(_ text: String) -> Decimal { Decimal(string: text) ?? 0 }
    let quote = prices[0].market.quote
    let prices = prices.map { ($0.base, decimal($0.instrument.tick.decimal($1))) }
    rows = funds.compactMap { funds in
      var sums: [Asset: Decimal] = [:]
      for balance in funds.balances { sums[balance.asset] = decimal(balance.wrappingTotal.description) }
      for (amount, asset) in allowance { sums[asset, default: 0] -= decimal(amount.description) }
      let changes = sums.filter { !$0.value.isZero }.map { ($0.key, $0.value) }.sorted(on: \.0)
      let profit = prices.reduce(sums[quote] ?? 0) { $0 + $1.1 * (sums[$1.0] ?? 0) }
      return changes.isEmpty ? nil : Row(account: funds.account, changes: changes, profit: profit)
    }
    (self.prices, self.quote) = (prices, quote)
  }

  var json: JSONLine {
    let results = rows.map { row in
      var changes = JSONLine()
      for (asset, amount) in row.changes { changes.add(asset.description, amount.description) }
      return JSONLine(["account": row.account, "changes": changes, "profit": row.profit.description])
    }
    return JSONLine(["results": results])
  }

  var lines: [String] {
    let accounts = "accounts \(DemoBank.accounts.lowerBound) to \(DemoBank.accounts.upperBound)"
    guard !rows.isEmpty else { return ["Results: no balance of \(accounts) has changed."] }
    func signed(_ amount: Decimal) -> String { (amount > 0 ? "+" : "") + amount.description }
    var table = TextTable([("account", .right), ("profit in \(quote)", .right), ("changes", .left)])
    for row in rows {
      let changes = row.changes.map { "\(signed($0.amount)) \($0.asset)" }
      table.add(["\(row.account)", signed(row.profit), changes.joined(separator: ", ")])
    }
    let prices = prices.map { "\($0.asset) at \($0.amount)" }.joined(separator: ", ")
    return ["Results of \(accounts), after fees, with \(prices):"] + table.lines
  }

  func print(asJSON isJSON: Bool) { Output.result(asJSON: isJSON, json, lines) }
}
