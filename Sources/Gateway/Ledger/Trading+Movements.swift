import RialtoClient

/// The history of deposits and withdrawals in Binance's shapes, and the reads of statements.
extension Trading {
  private static let fiatRows = (usual: UInt64(100), max: UInt64(500))

  /// `capital/deposit/hisrec` and `capital/withdraw/history`.
  func capitalHistory(_ call: Call) async throws(APIError) -> JSON {
    let (parameters, isDeposit) = (call.parameters, call.operation == .deposits)
    var search = try ExternalTransferSearch(call, isDeposit: isDeposit, start: "startTime")
    let id = try parameters.clientOrderID(isDeposit ? "txId" : "withdrawOrderId")
    (search.asset, search.id) = (try parameters.asset("coin"), id.isNone ? nil : id)
    search.offset = try parameters.integer("offset") ?? 0
    search.count = try parameters.limit(default: TransferPage.countMax, max: TransferPage.countMax)
    try parameters.refuse { $0 == "idList" }
    // Only completed transfers are listed.
    let status: UInt64 = isDeposit ? 1 : 6
    guard try parameters.integer("status") ?? status == status else { return .raw("[]") }
    let records = try await find(search, call, size: "limit", paging: "offset").records
    return JSON.array { rows in
      for record in records {
        rows.element { json in
          let (id, time) = (record.transfer.id.description, record.stamp.milliseconds)
          json["id"] = id
          json["txId"] = id
          json["coin"] = record.transfer.asset.description
          json["amount"] = record.transfer.amount.description
          json["status"] = status
          if isDeposit {
            json[time: "insertTime"] = time
          } else {
            json["withdrawOrderId"] = id
            json["transactionFee"] = "0"
            json["applyTime"] = UTCTime(milliseconds: time).text("%Y-%m-%d %H:%M:%S")
          }
        }
      }
    }
  }

  /// `fiat/orders`. Rialto does not know which assets are state currencies, so it lists all.
  func fiatOrders(_ call: Call) async throws(APIError) -> JSON {
    let parameters = call.parameters
    guard let isDeposit = try parameters.word("transactionType", ["0": true, "1": false]) else {
      throw .missing("transactionType")
    }
    var search = try ExternalTransferSearch(call, isDeposit: isDeposit, start: "beginTime")
    let page = try parameters.integer("page") ?? 1
    let rows = try parameters.integer("rows") ?? Self.fiatRows.usual
    guard page > 0 else { throw .invalid("page", because: "The first page is 1.") }
    guard (1...Self.fiatRows.max).contains(rows) else {
      throw .invalid("rows", because: "Send 1 to \(Self.fiatRows.max).")
    }
    (search.offset, search.count) = (min(page - 1, UInt64(Limits.transfersForWithdrawalsMax)) * rows, Int(rows))
    // ccxt picks one currency from the rows of all assets, and asks for no second page.
    if parameters["rows"] == nil, parameters["page"] == nil { search.count = TransferPage.countMax }
    let found = try await find(search, call, size: "rows", paging: "page")
    return JSON.object { json in
      json["code"] = "000000"
      json["message"] = "success"
      json.array("data") { for record in found.records { $0.element { record.writeFiatOrder(to: &$0) } } }
      json["total"] = found.total
      json["success"] = true
    }
  }

  /// Warns a caller that has sent neither paging parameter, and does not get all rows.
  private func find(
    _ search: ExternalTransferSearch, _ call: Call, size: String, paging: String
  ) async throws(APIError) -> (records: [TransferRecord], total: UInt64) {
    let answer = try await ask(search.account) { (client) throws(ClientError) in
      try await client.askAboutMovements(.externalTransfers(search))
    }
    guard case .externalTransfers(let records, let total) = answer else {
      throw .unavailable("The node's answer does not match the question.")
    }
    if total > records.count, call.parameters[size] == nil, call.parameters[paging] == nil {
      call.parameters.warn(
        "These are the newest \(records.count) of \(total) rows. Send '\(size)' and '\(paging)' for older ones.")
    }
    return (records, total)
  }

  /// Takes the account's session for each question, since a statement may outlast an idle session.
  func askForStatement(_ question: MoneyQuestion, as account: AccountID) async throws(ClientError) -> MoneyAnswer {
    guard !Task.isCancelled else { throw .cancelled }
    let client: RialtoClient
    do { client = try await self.client(of: account) } catch { throw .connectionLost(reason: error.message) }
    return try await client.askAboutMovements(question)
  }
}

extension ExternalTransferSearch {
  /// - Parameter start: the name of the parameter that goes with `endTime`.
  fileprivate init(_ call: Call, isDeposit: Bool, start: String) throws(APIError) {
    self.init(account: try call.signer(), isDeposit: isDeposit)
    since = min(try call.parameters.time(start, roundsUp: true) ?? 0, HistoryWindow.timeMax)
    until = min(try call.parameters.time("endTime") ?? .max, HistoryWindow.timeMax)
    guard since <= until else { throw .invalid("endTime", because: "It is before '\(start)'.") }
  }
}

extension TransferRecord {
  fileprivate func writeFiatOrder(to json: inout JSON) {
    json["orderNo"] = transfer.id.description
    json["fiatCurrency"] = transfer.asset.description
    json["indicatedAmount"] = transfer.amount.description
    json["amount"] = transfer.amount.description
    json["totalFee"] = "0"
    json["status"] = "Successful"
    json[time: "createTime"] = stamp.milliseconds
    json[time: "updateTime"] = stamp.milliseconds
  }
}
