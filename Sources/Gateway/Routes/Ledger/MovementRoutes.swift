/// Serves the history of deposits and withdrawals in Binance's formats.
actor MovementRoutes: LoopActor {
  private static let fiatRows = (usual: UInt64(100), max: UInt64(500))

  private let sessions: AccountSessions
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions) { self.sessions = sessions }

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
    // ccxt knows only some state currencies, and asks here for the others by name.
    var allAssets: UInt64 = 0
    if search.asset == nil, search.id == nil {
      var counting = search
      (counting.offset, counting.count) = (0, 1)
      allAssets = try await find(counting).total
      search.isStateCurrency = false
    }
    let found = try await find(search)
    if allAssets > found.total {
      parameters.warn("State currencies are left out. Ask /sapi/v1/fiat/orders for them, or name one in 'coin'.")
    }
    parameters.warnOfOlderRows(than: found, size: "limit", paging: "offset")
    return JSON.array { rows in
      for record in found.records { rows.element { record.writeCapitalRow(status: status, to: &$0) } }
    }
  }

  /// `fiat/orders`.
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
    // ccxt picks one currency from the rows of all, and asks for no second page.
    if parameters["rows"] == nil, parameters["page"] == nil { search.count = TransferPage.countMax }
    search.isStateCurrency = true
    let found = try await find(search)
    parameters.warnOfOlderRows(than: found, size: "rows", paging: "page")
    return JSON.object { json in
      json["code"] = "000000"
      json["message"] = "success"
      json.array("data") { for record in found.records { $0.element { record.writeFiatOrder(to: &$0) } } }
      json["total"] = found.total
      json["success"] = true
    }
  }

  private func find(_ search: ExternalTransferSearch) async throws(APIError) -> ExternalPage {
    try await sessions.ask(search.account) { try await $0.externalTransfers(search) }
  }
}

private typealias ExternalPage = (records: [TransferRecord], total: UInt64)

extension ExternalTransferSearch {
  /// - Parameter start: the name of the parameter that goes with `endTime`.
  fileprivate init(_ call: Call, isDeposit: Bool, start: String) throws(APIError) {
    self.init(account: try call.signer(), isDeposit: isDeposit)
    since = min(try call.parameters.time(start, roundsUp: true) ?? 0, HistoryWindow.timeMax)
    until = min(try call.parameters.time("endTime") ?? .max, HistoryWindow.timeMax)
    guard since <= until else { throw .invalid("endTime", because: "It is before '\(start)'.") }
  }
}

extension Parameters {
  /// Warns a caller that has sent neither paging parameter, and does not get all rows.
  fileprivate func warnOfOlderRows(than page: ExternalPage, size: String, paging: String) {
    guard page.total > page.records.count, self[size] == nil, self[paging] == nil else { return }
    warn("These are only the newest \(page.records.count) rows. Send '\(size)' and '\(paging)' for older ones.")
  }
}

/// Rialto knows no chain or bank. Their fields are empty or 0, since clients with fixed types demand them.
extension TransferRecord {
  fileprivate func writeCapitalRow(status: UInt64, to json: inout JSON) {
    let id = transfer.id.description
    json["id"] = id
    json["txId"] = id
    json["coin"] = transfer.asset.description
    json["amount"] = transfer.amount.description
    json["status"] = status
    json["network"] = ""
    json["address"] = ""
    json["transferType"] = 0
    json["walletType"] = 0
    if transfer.kind == .deposit {
      json[time: "insertTime"] = stamp.milliseconds
      json[time: "completeTime"] = stamp.milliseconds
      json["addressTag"] = ""
      json["confirmTimes"] = "0/0"
      json["unlockConfirm"] = 0
      json["travelRuleStatus"] = 0
    } else {
      let time = UTCTime(milliseconds: stamp.milliseconds).text("%Y-%m-%d %H:%M:%S")
      json["withdrawOrderId"] = id
      json["transactionFee"] = "0"
      json["applyTime"] = time
      json["completeTime"] = time
      json["info"] = ""
      json["confirmNo"] = 0
      json["txKey"] = ""
    }
  }

  fileprivate func writeFiatOrder(to json: inout JSON) {
    json["orderNo"] = transfer.id.description
    json["fiatCurrency"] = transfer.asset.description
    json["indicatedAmount"] = transfer.amount.description
    json["amount"] = transfer.amount.description
    json["totalFee"] = "0"
    json["method"] = ""
    json["status"] = "Successful"
    json[time: "createTime"] = stamp.milliseconds
    json[time: "updateTime"] = stamp.milliseconds
  }
}
