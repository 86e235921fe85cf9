import CommandSupport
import Formats
import Foundation
import RialtoClient

/// The profit and loss of the user's accounts since the demo funded them.
struct DemoResults {
  typealias Prices = [(market: DemoMarket, ticks: Int64)]
  /// An account's balances, and all transfers that they include, also the demo's own deposits.
  typealias Account = (funds: AccountFunds, transfers: [Transfer])
  private typealias Amounts = [(asset: Asset, amount: Decimal)]

  private struct Row {
    let account: AccountID
    /// The net change of each balance, from trades and transfers.
    let changes: Amounts
    /// The part of the changes that transfers made.
    let transfers: Amounts
    /// The rest of them.
    let trades: Amounts
  }

  private let rows: [Row]
  /// In the quote asset. Any other asset counts for nothing.
  private let prices: Amounts
  private let quote: Asset
  private let skipped: [Range<Int64>]

  /// Reads the final balances, from a node that a majority confirms if there is one.
  init(of bank: DemoBank, in directory: ClusterDirectory, prices: Prices, skipped: [Range<Int64>]) async throws {
    var newest: (accounts: [Account], staleness: String?)?
    for node in try directory.running() {
      guard let client = try? await directory.connect(node.name, as: .fees, patienceMilliseconds: 4_000) else {
        continue
      }
      do {
        let staleness = try await client.staleness(askingMajority: true)
        let accounts = try await Array(DemoBank.accounts).mapAtOnce { try await Self.read(AccountID($0), at: client) }
        if staleness == nil || accounts[0].funds.stamp >= newest?.accounts[0].funds.stamp ?? .zero {
          newest = (accounts, staleness)
        }
        if staleness == nil { break }
      } catch { continue }
    }
    guard let newest else { throw CommandError("there are no results, because no node answers") }
    if let staleness = newest.staleness { Output.warning("the results may lack the last trades: \(staleness)") }
    self.init(newest.accounts, since: bank.allowance, prices: prices, skipped: skipped)
  }

  private static func read(_ account: AccountID, at client: RialtoClient) async throws -> Account {
    // A stale node answers only reads that say how far they reach.
    let funds = try await client.funds(of: account, level: .atLeast(.zero, waitMilliseconds: 1))
    let known = try await client.transferRetention()
    var (transfers, next) = ([Transfer](), UInt64?.some(known.forgotten + known.remembered))
    repeat {
      let page = try await client.transfers(of: account, before: next, count: TransferPage.countMax)
      transfers += page.records.filter { $0.rejectCause == nil && $0.stamp <= funds.stamp }.map(\.transfer)
      next = page.next
    } while next != nil
    return (funds, transfers)
  }

  /// - Parameter skipped: spans of recorded time.
  init(_ accounts: [Account], since allowance: DemoBank.Holdings, prices: Prices, skipped: [Range<Int64>] = []) {
    func decimal(_ text: String) -> Decimal { Decimal(string: text) ?? 0 }
    func difference(_ later: Amounts, _ earlier: Amounts) -> Amounts {
      let sums = Dictionary(later + earlier.map { ($0, -$1) }, uniquingKeysWith: +)
      return sums.filter { !$0.value.isZero }.map { ($0.key, $0.value) }.sorted(on: \.0)
    }
    let first: Amounts = allowance.map { ($1, decimal($0.description)) }
    rows = accounts.compactMap { funds, transfers in
      let held: Amounts = funds.balances.map { ($0.asset, decimal($0.wrappingTotal.description)) }
      let moved: Amounts = transfers.map {
        let sign = ($0.to == funds.account ? 1 : 0) - ($0.from == funds.account ? 1 : 0)
        return ($0.asset, Decimal(sign) * decimal($0.amount.description))
      }
      let row = Row(
        account: funds.account, changes: difference(held, first), transfers: difference(moved, first),
        trades: difference(held, moved))
      return row.transfers.isEmpty && row.trades.isEmpty ? nil : row
    }
    self.prices = prices.map { ($0.base, decimal($0.instrument.tick.decimal($1))) }
    (quote, self.skipped) = (prices[0].market.quote, skipped)
  }

  private func value(of amounts: Amounts) -> Decimal {
    amounts.reduce(0) { sum, one in
      sum + one.amount * (one.asset == quote ? 1 : prices.first { $0.asset == one.asset }?.amount ?? 0)
    }
  }

  var json: JSONLine {
    func object(_ amounts: Amounts) -> JSONLine {
      amounts.reduce(into: JSONLine()) { $0.add($1.asset.description, $1.amount.description) }
    }
    let results = rows.map { row in
      JSONLine([
        "account": row.account, "changes": object(row.changes), "profit": value(of: row.changes).description,
        "trading_profit": value(of: row.trades).description, "transfers": object(row.transfers),
      ])
    }
    var line = JSONLine(["results": results])
    if !skipped.isEmpty {
      line.add("skipped", skipped.map { JSONLine(["from_ms": $0.lowerBound, "until_ms": $0.upperBound]) })
    }
    return line
  }

  var lines: [String] {
    let accounts = "accounts \(DemoBank.accounts.lowerBound) to \(DemoBank.accounts.upperBound)"
    let notes = skipped.map {
      "An outage skipped the recording from \($0.lowerBound.timeText) to \($0.upperBound.timeText)."
    }
    guard !rows.isEmpty else { return ["Results: no balance of \(accounts) has changed."] + notes }
    func signed(_ amount: Decimal) -> String { (amount > 0 ? "+" : "") + amount.description }
    func list(_ amounts: Amounts) -> String {
      amounts.isEmpty ? "none" : amounts.map { "\(signed($0.amount)) \($0.asset)" }.joined(separator: ", ")
    }
    var table = TextTable([
      ("account", .right), ("trading profit in \(quote)", .right), ("from trades", .left), ("transfers", .left),
    ])
    for row in rows {
      table.add(["\(row.account)", signed(value(of: row.trades)), list(row.trades), list(row.transfers)])
    }
    let prices = prices.map { "\($0.asset) at \($0.amount)" }.joined(separator: ", ")
    return ["Results of \(accounts), after fees, with \(prices):"] + table.lines + notes
  }

  func print(asJSON isJSON: Bool) { Output.result(asJSON: isJSON, json, lines) }
}
