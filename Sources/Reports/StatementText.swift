import Formats
import RialtoClient

/// Writes a statement piece by piece. Only the last piece has the closing balances and the mark of the end, so a text
/// that was cut never looks whole.
package struct StatementText {
  package enum Format: String, CaseIterable, Sendable {
    case text, csv, json
  }

  private static let columns = "time,account,type,asset,amount,balance,entry,id,other_account,trade,symbol"
  /// In the text for people. A longer number shifts the rest of its line.
  private static let numberWidth = 26

  private let statement: AccountStatement
  private let format: Format
  private let warnings: [String]
  private let assetWidth: Int
  private var count = 0
  /// Most movements have the time of the one before.
  private var lastTime = (milliseconds: UInt64.max, text: "")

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
    case .csv: return Self.columns + "\n" + row(since, "start") + opening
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

  package static let unverified = """
    The opening balances are the ledger's less all later movements: no member that answered keeps the earlier \
    history, or it is too long to add up.
    """

  private func balances(_ type: String, _ totals: [AccountStatement.Total], at time: String) -> String {
    let texts = totals.map { (asset: $0.asset.description, balance: $0.amount.description) }
    switch format {
    case .text: return texts.map { line("", type, $0.asset, "", $0.balance, "") }.joined()
    case .csv: return texts.map { row(time, type, [$0.asset.csvField, nil, $0.balance]) }.joined()
    case .json: return JSON.array(texts.map { JSON(JSONLine(["asset": $0.asset, "balance": $0.balance])) }).text
    }
  }

  // MARK: Movements

  private mutating func rows(_ movements: [AccountStatement.Movement]) -> [UInt8] {
    var all = ""
    for movement in movements {
      let milliseconds = movement.stamp.milliseconds
      if lastTime.milliseconds != milliseconds {
        lastTime = (milliseconds, UTCTime(milliseconds: milliseconds).description)
      }
      if format == .json, count > 0 { all += "," }
      all += text(movement, at: lastTime.text)
      count += 1
    }
    return Array(all.utf8)
  }

  private func text(_ movement: AccountStatement.Movement, at time: String) -> String {
    let (type, asset, balance) = (movement.kind.description, movement.asset.description, movement.balance.description)
    let amount = (movement.isCredit ? "" : "-") + movement.amount.description
    let (entry, id) = (movement.entry?.description, movement.transferID?.description)
    let symbol = movement.symbol?.description
    switch format {
    case .text: return line(time, type, asset, amount, balance, Self.reference(of: movement).printable)
    case .csv:
      let (other, trade) = (movement.otherAccount?.description, movement.trade?.description)
      return row(time, type, [asset.csvField, amount, balance, entry, id?.csvField, other, trade, symbol?.csvField])
    case .json:
      return JSON.object { json in
        json["time"] = time
        json["type"] = type
        json["asset"] = asset
        json["amount"] = amount
        json["balance"] = balance
        json["entry"] = entry
        json["id"] = id
        json.write(movement.otherAccount, as: "other_account", text: "other_account_text")
        json[orNull: "trade"] = movement.trade
        json["symbol"] = symbol
      }.text.printable
    }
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

  /// A line of CSV.
  /// - Parameter rest: the first of the eight columns from `asset` on.
  private func row(_ time: String, _ type: String, _ rest: [String?] = []) -> String {
    var text = time + "," + statement.account.description + "," + type
    for column in 0..<8 {
      text += ","
      if column < rest.count, let field = rest[column] { text += field }
    }
    return text + "\n"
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
