import RialtoClient

/// `/rialto/v1/account`: an account as its operator sees it.
extension Trading {
  func customer(_ call: Call) async throws(APIError) -> JSON {
    let (signer, account) = (try call.signer(), try call.subject())
    call.warnOfDefaultAccount()
    try await requireMajority(for: signer)
    return try await describe(account, to: signer)
  }

  func customerOrders(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.subject()
    call.warnOfDefaultAccount()
    return try await openOrders(call, of: account)
  }

  func changeCustomer(_ call: Call) async throws(APIError) -> JSON {
    let (signer, change) = (try call.signer(), try AccountChange(call.parameters))
    try access.refuseReplay(call.parameters, of: signer)
    guard try await client(of: signer).features.contains(.shares) else { throw .refused(.hasNoTerms) }
    if let rejection = try await execute(.account(change), for: call).rejectCause { throw rejection.apiError }
    // The change has happened, so no error may say that nothing has.
    do { return try await describe(change.account, to: signer) } catch { throw .timeout }
  }

  private func describe(_ account: AccountID, to signer: AccountID) async throws(APIError) -> JSON {
    let usage = try await ask(signer) { (client) throws(ClientError) in try await client.usage(of: account) }
    let funds = try await ask(signer) { (client) throws(ClientError) in try await client.funds(of: account) }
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
