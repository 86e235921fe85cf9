/// Serves `/rialto/v1/transfers` and `/rialto/v1/audit`.
///
/// The gateway has full permissions at its node, so it must check the permissions of its own clients itself.
actor TransferRoutes: LoopActor {
  private let sessions: AccountSessions
  private let marketData: MarketData
  private let access: Access
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ marketData: MarketData, _ access: Access) {
    (self.sessions, self.marketData, self.access) = (sessions, marketData, access)
  }

  func transfer(_ call: Call) async throws(APIError) -> JSON {
    let transfer = try Transfer(call)
    let force = try isForced(transfer, call.parameters)
    let outcome = try await sessions.execute(as: try call.signer()) {
      try await $0.transfer(transfer, for: call.caller, force: force)
    }
    if transfer.kind == .deposit, !force, outcome.rejectCause == nil,
      let text = await warning(depositing: transfer.asset)
    {
      call.parameters.warn(text)
    }
    let json = outcome.record.map { record in
      JSON.object { json in
        record.write(to: &json)
        json["repeated"] = outcome.isRepeat
        // People move money with curl, which shows no headers.
        call.parameters.warnings().write(to: &json)
      }
    }
    guard let rejection = outcome.rejectCause else { return json ?? .raw("{}") }
    var error = rejection == .duplicateID ? .duplicateTransfer : rejection.apiError
    error.data = json
    throw error
  }

  private func isForced(_ transfer: Transfer, _ parameters: Parameters) throws(APIError) -> Bool {
    if transfer.kind == .deposit { return try parameters.flag("force") ?? false }
    guard parameters["force"] == nil else { throw .superfluous("force") }
    // The node does not know the keys of this gateway's file.
    return transfer.to.map(access.keys.accounts.contains) ?? false
  }

  private func warning(depositing asset: Asset) async -> String? {
    if let known = marketData.catalog.finalListings, known.warning(depositing: asset) == nil { return nil }
    if (try? await marketData.client?.briefStatus().isSecure) == true { return nil }
    // Its instrument may have been defined a moment ago.
    let listings = (try? await marketData.client?.listings(level: .tentative)) ?? marketData.catalog.finalListings
    return listings?.warning(depositing: asset).map { "The deposit is booked, but \($0)." }
  }

  /// One transfer by its id, or a page of an account's history.
  func transfers(_ call: Call) async throws(APIError) -> JSON {
    let (signer, account, parameters) = (try call.signer(), try call.subject(), call.parameters)
    guard parameters["id"] == nil else { return try await transfer(named: call, of: account) }
    try parameters.refuse { $0 == "type" }
    call.warnOfDefaultAccount()
    let before = try parameters.integer("before")
    let count = try parameters.limit(default: 100, max: TransferPage.countMax)
    let page = try await sessions.ask(signer) { try await $0.transfers(of: account, before: before, count: count) }
    return JSON.object { json in
      json.array("transfers") { for record in page.records { $0.element { record.write(to: &$0) } } }
      json[orNull: "next"] = page.next
    }
  }

  private func transfer(named call: Call, of account: AccountID) async throws(APIError) -> JSON {
    try call.parameters.refuse { $0 == "before" || $0 == "limit" }
    let (type, id) = (try call.parameters.transferType(), try call.parameters.clientOrderID("id"))
    if type == .payment { call.warnOfDefaultAccount() }
    let payer = type == .payment ? account : nil
    let isOfAnybody = call.isAdmin && call.parameters["account"] == nil
    let record = try await sessions.ask(try call.signer()) { client -> TransferRecord? in
      if isOfAnybody { return try await client.transfer(id: id, owner: payer) }
      return try await client.transfer(id: id, owner: payer, of: account)
    }
    guard let record else { throw .unknownTransfer }
    // Deposits and withdrawals share their ids.
    let found = TransferType(record.transfer.kind)
    guard found == type else { throw APIError(404, -1130, "This id belongs to a \(found.rawValue).") }
    return JSON.object { record.write(to: &$0) }
  }

  func audit(_ call: Call) async throws(APIError) -> JSON {
    let audit = try await sessions.ask(try call.signer()) { try await $0.auditFunds() }
    return JSON.object { json in
      json[time: "time"] = audit.stamp.milliseconds
      json["conserved"] = audit.isConserved
      json.array("assets") { for asset in audit.assets { $0.element { asset.write(to: &$0) } } }
    }
  }
}

private enum TransferType: String {
  case deposit = "DEPOSIT"
  case withdrawal = "WITHDRAWAL"
  case payment = "PAYMENT"

  init(_ kind: Transfer.Kind) {
    switch kind {
    case .deposit: self = .deposit
    case .withdrawal: self = .withdrawal
    case .payment: self = .payment
    }
  }
}

extension Transfer {
  /// - Throws: -2015 if the call's key may not make it; the error of a parameter that is missing or malformed.
  init(_ call: Call) throws(APIError) {
    let parameters = call.parameters
    let (type, account) = (try parameters.transferType(), try call.subject())
    let kind: Kind
    switch (type, try parameters.account("toAccount")) {
    case (.payment, let to?):
      guard to != account else { throw .invalid("toAccount", because: "An account cannot pay itself.") }
      kind = .payment(to: to)
    case (.payment, nil): throw .missing("toAccount")
    case (_, .some): throw .superfluous("toAccount")
    case (.deposit, nil): kind = .deposit
    case (.withdrawal, nil): kind = .withdrawal
    }
    guard type == .payment || call.isAdmin else { throw .permission }
    // An admin's key moves anybody's money, and its own account often holds the fees.
    guard !call.isAdmin || parameters["account"] != nil else { throw .missing("account") }
    let id = try parameters.clientOrderID("id")
    guard !id.isNone else { throw .missing("id") }
    guard let asset = try parameters.asset("asset") else { throw .missing("asset") }
    let amount = try Decimal.amount(try parameters.text("amount"), "amount")
    // The book would record the refusal, and so use the id up.
    guard amount > .zero else { throw .invalid("amount", because: "It is 0.") }
    self.init(kind, amount, asset, account: account, id: id)
  }
}

extension Parameters {
  fileprivate func transferType() throws(APIError) -> TransferType {
    guard let type = TransferType(rawValue: try text("type")) else {
      throw .invalid("type", because: "Send DEPOSIT, WITHDRAWAL or PAYMENT.")
    }
    return type
  }

  /// Unlike `integer`, it takes all 64 bits.
  func account(_ name: String) throws(APIError) -> AccountID? {
    guard let text = self[name] else { return nil }
    guard text.first?.isNumber == true, let number = UInt64(text) else {
      throw .illegal(name, range: Self.integerRange)
    }
    return AccountID(number)
  }

  func asset(_ name: String) throws(APIError) -> Asset? {
    guard let text = self[name] else { return nil }
    guard let asset = Asset(text) else { throw .illegal(name, range: Self.symbolRange) }
    return asset
  }
}

extension TransferRecord {
  fileprivate func write(to json: inout JSON) {
    json["id"] = transfer.id.description
    json["type"] = TransferType(transfer.kind).rawValue
    json.write(transfer.account, as: "account", text: "accountText")
    json.write(transfer.from == nil ? nil : transfer.to, as: "toAccount", text: "toAccountText")
    json["asset"] = transfer.asset.description
    json["amount"] = transfer.amount.description
    json["status"] = rejectCause == nil ? "DONE" : "REJECTED"
    json["reason"] = rejectCause?.word
    json[time: "time"] = stamp.milliseconds
    json["entry"] = entry.description
  }
}

extension AssetAudit {
  fileprivate func write(to json: inout JSON) {
    json["asset"] = asset.description
    json["supply"] = supply.description
    json["free"] = free.description
    json["locked"] = locked.description
    json["needed"] = needed.description
    json["accounts"] = accounts
    json["wrongAccounts"] = wrongAccounts
    json["conserved"] = isConserved
  }
}

extension APIError {
  fileprivate static let duplicateTransfer = APIError(400, -2010, "Another transfer has this id. Send a new id.")
  fileprivate static let unknownTransfer = APIError(404, -1130, "No transfer with this id is final.")
}
