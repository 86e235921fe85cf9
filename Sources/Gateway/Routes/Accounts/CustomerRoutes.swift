/// Serves `/rialto/v1/account`, the operator's view of an account, and `/rialto/v1/changes`, the record of admin
/// changes.
actor CustomerRoutes: LoopActor {
  private let sessions: AccountSessions
  private let freshness: Freshness
  private let access: Access
  private let catalog: MarketCatalog
  nonisolated var executor: LoopExecutor { sessions.executor }

  init(_ sessions: AccountSessions, _ freshness: Freshness, _ access: Access, _ catalog: MarketCatalog) {
    (self.sessions, self.freshness, self.access, self.catalog) = (sessions, freshness, access, catalog)
  }

  func customer(_ call: Call) async throws(APIError) -> JSON {
    let (signer, account) = (try call.signer(), try call.subject())
    call.warnOfDefaultAccount()
    try await freshness.requireMajority(for: signer)
    return try await describe(account, to: signer)
  }

  func changeCustomer(_ call: Call) async throws(APIError) -> JSON {
    let (signer, change) = (try call.signer(), try AccountChange(call.parameters))
    let command = EngineCommand.account(change).with(requestID: try access.requestID(of: call))
    if let rejection = try await sessions.execute(command, for: call).rejectCause { throw .rejectedRequest(rejection) }
    // The change has happened, so no error may say that nothing has.
    do { return try await describe(change.account, to: signer) } catch { throw .timeout }
  }

  private func describe(_ account: AccountID, to signer: AccountID) async throws(APIError) -> JSON {
    let usage = try await sessions.ask(signer) { try await $0.usage(of: account) }
    let funds = try await sessions.ask(signer) { try await $0.funds(of: account) }
    let balances = funds.balances.map(catalog.assets.balance)
    return JSON.object { json in
      json.write(account, as: "account", text: "accountText")
      usage.terms.writeControls(to: &json)
      json["openOrders"] = usage.openOrders
      json["maxUnbackedOrders"] = usage.terms.unbackedOrdersMax
      json["unbackedOrders"] = usage.unbackedOrders
      json["maxPayments"] = usage.terms.paymentsMax
      json["payments"] = usage.payments
      json["maxRefusedPayments"] = usage.terms.refusedPaymentsMax
      json["refusedPayments"] = usage.refusedPayments
      json.array("balances") {
        for balance in balances { $0.element { balance.write("asset", "free", "locked", to: &$0) } }
      }
      json.write(cancelTime: funds.deadline?.milliseconds)
    }
  }

  /// `GET /rialto/v1/changes`: admin entries, newest first.
  func changes(_ call: Call) async throws(APIError) -> JSON {
    let before = try call.parameters.integer("before")
    let count = try call.parameters.limit(default: 100, max: AdminPage.countMax)
    let page = try await sessions.ask(try call.signer()) { try await $0.adminEntries(before: before, count: count) }
    return JSON.object { json in
      json.array("changes") { for entry in page.entries { $0.element { entry.write(to: &$0) } } }
      json[orNull: "next"] = page.next
    }
  }
}

extension AccountTerms {
  func writeControls(to json: inout JSON) {
    json["frozen"] = isFrozen
    json["makerFee"] = makerFee?.description
    json["takerFee"] = takerFee?.description
    json[orNull: "maxOpenOrders"] = openOrdersMax
  }
}

extension AccountChange {
  /// The account has no default, or an admin could freeze its own by mistake.
  init(_ parameters: Parameters) throws(APIError) {
    guard let account = try parameters.account("account") else { throw .missing("account") }
    let cap = try parameters.term("maxOpenOrders") { (_, name) throws(APIError) in try parameters.integer(name) }
    try self.init(
      account: account, isFrozen: parameters.flag("frozen"),
      makerFee: parameters.term("makerFee", Decimal.signedFeeRate),
      takerFee: parameters.term("takerFee", Decimal.signedFeeRate), openOrdersMax: cap,
      unbackedOrdersMax: parameters.integer("maxUnbackedOrders"), paymentsMax: parameters.integer("maxPayments"),
      refusedPaymentsMax: parameters.integer("maxRefusedPayments"))
    if case .set(let rate) = takerFee, rate.isNegative {
      throw .invalid("takerFee", because: "Only 'makerFee' may be negative.")
    }
    guard self != AccountChange(account: account) else {
      throw APIError(400, -1102, "Send at least one of '\(Self.parameters.joined(separator: "', '"))'.")
    }
  }
}

extension AdminEntry {
  fileprivate func write(to json: inout JSON) {
    json["number"] = number
    json[time: "time"] = stamp.milliseconds
    json["entry"] = entry.description
    json["author"] = author?.label
    json["authorFingerprint"] = author?.fingerprint
    json["via"] = via?.label
    json["viaFingerprint"] = via?.fingerprint
    json["action"] = action
    json.write(account, as: "account", text: "accountText")
    json.write(toAccount, as: "toAccount", text: "toAccountText")
    json["symbol"] = symbol?.description
    json["asset"] = asset?.description
    json["amount"] = amount?.description
    json["id"] = id?.description
    json["terms"] = terms
    json["status"] = rejectCause == nil ? "DONE" : "REJECTED"
    json["reason"] = rejectCause?.word
  }
}
