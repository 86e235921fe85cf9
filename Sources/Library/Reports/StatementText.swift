import Formats
import RialtoClient

/// Formats an account statement incrementally. Only the last piece has the closing balances and the end marker, so a
/// truncated statement never looks complete.
package struct StatementText {
  package enum Format: String, CaseIterable, Sendable {
    case text, csv, json
  }

  private static let csvColumns = [
    "time", "account", "type", "asset", "amount", "balance", "entry", "id", "other_account", "trade", "symbol",
  ]
  private static let jsonColumns = [
    "time", "type", "asset", "amount", "balance", "entry", "id", "other_account", "other_account_text", "trade",
    "symbol",
  ]
  /// In the text for people. A longer number shifts the rest of its line.
  private static let numberWidth = 26

  private let statement: AccountStatement
  private let format: Format
  private let warnings: [String]
  private let assetWidth: Int
  private var count = 0
  private var writer: RowWriter

  /// - Parameter warnings: about the request. Only JSON has a place for them.
  /// - Throws: the errors of `write`, and `ClientError`.
  package static func write(
    _ statement: AccountStatement, as format: Format, warnings: [String] = [], _ write: ([UInt8]) async throws -> Void
  ) async throws {
    var (text, movements) = (StatementText(statement, format, warnings), statement.makeAsyncIterator())
    try await write(Array(text.head.utf8))
    while let page = try await movements.nextPage() {
      if !page.isEmpty { try await write(text.rows(page)) }
    }
    try await write(Array(text.foot.utf8))
  }

  private init(_ statement: AccountStatement, _ format: Format, _ warnings: [String]) {
    (self.statement, self.format, self.warnings) = (statement, format, warnings)
    assetWidth = statement.opening.reduce("asset".count) { max($0, $1.asset.description.count) }
    writer =
      format == .json ? RowWriter(.jsonElements, columns: Self.jsonColumns) : RowWriter(.csv, columns: Self.csvColumns)
  }

  private var since: String { UTCTime(milliseconds: statement.sinceMilliseconds).description }
  private var until: String { UTCTime(milliseconds: statement.untilMilliseconds).description }

  private var head: String {
    let opening = balances("opening", statement.opening, at: since)
    switch format {
    case .text:
      let start = statement.sinceMilliseconds == 0 ? "its beginning" : since
      return "Statement of account \(statement.account), from \(start) until \(until)\n\n"
        + line("time", "type", "asset", "amount", "balance", "reference") + opening
    case .csv: return Self.csvColumns.joined(separator: ",") + "\n" + row(since, "start") + opening
    case .json:
      return """
        {"account":\(statement.account),"account_text":"\(statement.account)","since":"\(since)","until":"\(until)",\
        "verified":\(statement.isVerified),"opening":\(opening),"movements":[
        """
    }
  }

  private var foot: String {
    let closing = balances("closing", statement.closing, at: until)
    switch format {
    case .text:
      let check = statement.isVerified ? "The account's whole history adds up to the ledger." : Self.unverified
      return closing + "\nEnd of the statement: \(count.counted("movement")). \(check)\n"
    case .csv: return closing + row(until, "end")
    case .json:
      let list = JSON.array { json in for text in warnings { json.element(text) } }
      return "],\"closing\":\(closing)" + (warnings.isEmpty ? "" : ",\"warnings\":" + list.text) + "}\n"
    }
  }

  static let unverified = """
    The opening balances are the ledger's less all later movements: no member that answered keeps the earlier \
    history, or it is too long to add up.
    """

  private func balances(_ type: String, _ totals: [AccountStatement.Total], at time: String) -> String {
    let texts = totals.map { (asset: $0.asset.description, balance: $0.amount.description) }
    switch format {
    case .text: return texts.map { line("", type, $0.asset, "", $0.balance, "") }.joined()
    case .csv: return texts.map { row(time, type, asset: $0.asset, balance: $0.balance) }.joined()
    case .json: return JSON.array(texts.map { JSON(JSONLine(["asset": $0.asset, "balance": $0.balance])) }).text
    }
  }

  // MARK: Movements

  private mutating func rows(_ movements: [AccountStatement.Movement]) -> [UInt8] {
    var lines = ""
    for movement in movements {
      let time = writer.time(milliseconds: movement.stamp.milliseconds)
      let amount = (movement.isCredit ? "" : "-") + movement.amount.description
      if format == .text {
        lines += line(
          time, movement.kind.description, movement.asset.description, amount, movement.balance.description,
          Self.reference(of: movement).printable)
      } else {
        put(movement, at: time, amount: amount)
      }
    }
    count += movements.count
    return Array((lines + writer.takeText()).utf8)
  }

  private mutating func put(_ movement: AccountStatement.Movement, at time: String, amount: String) {
    let other = movement.otherAccount?.description
    writer.put(time)
    if format == .csv { writer.put(bare: statement.account.description) }
    writer.put(movement.kind.description)
    writer.put(text: movement.asset.description)
    writer.put(amount)
    writer.put(movement.balance.description)
    writer.put(movement.entry?.description)
    writer.put(text: movement.transferID?.description)
    writer.put(bare: other)
    if format == .json { if let other { writer.put(other) } else { writer.omit() } }
    writer.put(bare: movement.trade?.description)
    writer.put(text: movement.symbol?.description)
    writer.endRow()
  }

  /// The id comes last, so that its text cannot pass for another part.
  private static func reference(of movement: AccountStatement.Movement) -> String {
    var parts: [String] = []
    if let trade = movement.trade, let symbol = movement.symbol {
      parts.append("\(symbol) trade \(trade)")
      if let order = movement.entry { parts.append("order \(order)") }
    }
    if let other = movement.otherAccount { parts.append("\(movement.isCredit ? "from" : "to") account \(other)") }
    if let id = movement.transferID { parts.append("id \(id)") }
    return parts.joined(separator: ", ")
  }

  /// A line of CSV that is no movement.
  private func row(_ time: String, _ type: String, asset: String? = nil, balance: String? = nil) -> String {
    var row = RowWriter(.csv, columns: Self.csvColumns)
    let values = [time, statement.account.description, type, asset, nil, balance]
    for index in Self.csvColumns.indices { row.put(text: index < values.count ? values[index] : nil) }
    row.endRow()
    return row.takeText()
  }

  /// A line for people.
  private func line(
    _ time: String, _ type: String, _ asset: String, _ amount: String, _ balance: String, _ reference: String
  ) -> String {
    func gap(_ text: String, _ width: Int) -> String { String(repeating: " ", count: max(0, width - text.utf8.count)) }
    let words = "\(time)\(gap(time, 24))  \(type)\(gap(type, 10))  \(asset)\(gap(asset, assetWidth))"
    let numbers = "\(gap(amount, Self.numberWidth))\(amount)  \(gap(balance, Self.numberWidth))\(balance)"
    return "\(words)  \(numbers)\(reference.isEmpty ? "" : "  ")\(reference)\n"
  }
}

extension AccountStatement {
  /// Sentences about what a reader might not expect.
  /// - Parameter until: the end that was asked for.
  package func caveats(askedUntil until: UInt64?) -> [String] {
    var all = isVerified ? [] : [StatementText.unverified]
    if until ?? 0 > untilMilliseconds {
      all.append("The period is not over, so the statement ends at \(UTCTime(milliseconds: untilMilliseconds)).")
    }
    return all
  }
}
