/// Serves listen keys, the permissions of an API key, and `/rialto/v1/keys`, where an admin manages the keys of a
/// secure cluster.
///
/// An admin's requests use the market data lane of the connection, which closes when its node is lost. An account's
/// lane fails over to another node, and therefore refuses these requests.
actor KeyRoutes: LoopActor {
  /// How long an answer waits until its change has reached this gateway.
  private static let arrivalMilliseconds: Int64 = 2_000

  private let freshness: Freshness
  private let listener: Listener
  private let marketData: MarketData
  private let access: Access
  nonisolated var executor: LoopExecutor { marketData.executor }

  init(_ freshness: Freshness, _ listener: Listener, _ marketData: MarketData, _ access: Access) {
    (self.freshness, self.listener, self.marketData, self.access) = (freshness, listener, marketData, access)
  }

  func keyRestrictions(_ call: Call) -> JSON {
    let lacking: [StaticString] = [
      "ipRestrict", "permitsUniversalTransfer", "enableMargin", "enableFutures", "enableVanillaOptions",
      "enablePortfolioMarginTrading",
    ]
    let scopes = call.account?.scopes ?? []
    let hasFIX = access.speaksFIX && call.account?.hasSecret == true
    return JSON.object { json in
      // A gateway does not learn when a key was added.
      json["createTime"] = 0
      json["enableReading"] = true
      json["enableSpotAndMarginTrading"] = scopes.allows(.orders)
      json["enableInternalTransfer"] = scopes.contains(.trade)
      json["enableWithdrawals"] = scopes.contains(.admin)
      for name in lacking { json[name] = false }
      json["enableFixApiTrade"] = hasFIX && scopes.allows(.orders)
      json["enableFixReadOnly"] = hasFIX
    }
  }

  /// Creates, renews or ends the caller's listen key.
  func listenKey(_ call: Call) throws(APIError) -> JSON {
    guard let owner = call.account else { throw .noKey }
    call.parameters.warn(
      "Binance removed listen keys on 2026-02-20. Use userDataStream.subscribe.signature on /ws-api/v3, which works "
        + "at Binance and here.")
    if call.operation == .createListenKey {
      let name = try access.listenKeys.create(for: owner)
      return JSON.object { $0["listenKey"] = name }
    }
    let name = try call.parameters.text("listenKey")
    guard access.listenKeys.owner(of: name)?.key == owner.key else { throw .listenKey }
    if call.operation == .renewListenKey {
      access.listenKeys.renew(name, of: owner)
    } else {
      access.listenKeys.remove(name, of: owner)
    }
    return .raw("{}")
  }

  func listKeys(_ call: Call) async throws(APIError) -> JSON {
    let account = try call.parameters.account("account")
    try await freshness.requireCurrent()
    let client = try await marketData.connectedClient()
    do { return try await Self.list(of: account, from: client) } catch { throw APIError(aboutKeys: error) }
  }

  /// A long list must not block the event loop.
  @concurrent
  private static func list(of account: AccountID?, from client: RialtoClient) async throws(ClientError) -> JSON {
    let keys: [ListedKey]
    if let account { keys = try await client.keys(of: account) } else { keys = try await client.keys() }
    return JSON.object { json in json.array("keys") { for key in keys { $0.element { key.write(to: &$0) } } } }
  }

  func addKey(_ call: Call) async throws(APIError) -> JSON {
    let request = try call.parameters.newKey(caller: call.account?.name, seed: access.keySeed(of: call))
    let outcome = try await change(request, for: call)
    guard let key = outcome.key, let listed = outcome.listed else { throw .timeout }
    await waitUntil(key.key, isValid: true, call)
    return try KeyReceipt(outcome).answer { json in
      listed.write(to: &json)
      json["secret"] = key.secretText
    }
  }

  func removeKey(_ call: Call) async throws(APIError) -> JSON {
    let name = try call.parameters.text("key")
    guard name != call.account?.key else {
      throw .invalid("key", because: "A key cannot remove itself; sign with another admin key.")
    }
    let outcome = try await change(.remove(key: name, caller: call.account?.name), for: call)
    await waitUntil(name, isValid: false, call)
    return try KeyReceipt(outcome).answer { $0["removed"] = true }
  }

  private func change(_ request: KeyRequest, for call: Call) async throws(APIError) -> KeyOutcome {
    if let (field, rule) = request.flaw {
      throw .invalid(field, because: "It \(rule)" + (rule.hasSuffix(".") ? "" : "."))
    }
    try access.refuseReplay(call.parameters, of: try call.signer())
    let client = try await marketData.connectedClient()
    // The admin's own key may have been removed while the gateway looked for a node.
    guard call.account.map(access.keys.isValid) == true else { throw .permission }
    do { return try await client.changeKeys(request) } catch { throw APIError(aboutKeys: error) }
  }

  /// A node notifies its gateways before it stores a change, so this seldom waits.
  private func waitUntil(_ name: String, isValid: Bool, _ call: Call) async {
    let end = Uptime.milliseconds + Self.arrivalMilliseconds
    while (access.keys[name] != nil) != isValid {
      guard Uptime.milliseconds < end, listener.isOpen else {
        return call.parameters.warn("The change has not reached this gateway yet.")
      }
      try? await Task.sleep(for: .milliseconds(1))
    }
  }
}

extension Parameters {
  fileprivate func newKey(caller: KeyName?, seed: Hash256?) throws(APIError) -> KeyRequest {
    let label = try text("label")
    guard let account = try account("account") else { throw .missing("account") }
    let scopes = AccountKey.Scopes(words: try text("scopes")) ?? []
    func limit(_ name: String) throws(APIError) -> Int? { try integer(name).map { Int($0) } }
    let limits = try AccountLimits(
      ordersPerSecond: limit("ordersPerSecond"), openOrders: limit("openOrders"), sockets: limit("sockets"))
    return .add(
      label: label, account, scopes, comment: self["comment"] ?? "", LimitChange.setting(limits),
      publicKey: try publicKey(), caller: caller, seed: seed)
  }

  private func publicKey() throws(APIError) -> AccountPublicKey? {
    guard let text = self["publicKey"] else { return nil }
    do { return try AccountPublicKey(pem: text) } catch { throw .invalid("publicKey", because: error.description) }
  }
}

extension ListedKey {
  fileprivate func write(to json: inout JSON) {
    json["key"] = key
    json["label"] = label
    json["fingerprint"] = fingerprint
    json.write(account, as: "account", text: "accountText")
    json.array("scopes") { for word in scopes.words { $0.element(word) } }
    json["kind"] = kind
    json["comment"] = comment
    if !isConfirmed { json["unconfirmed"] = true }
    json[time: "createTime"] = addedMilliseconds
    let named: [(StaticString, Int?)] = [
      ("ordersPerSecond", limits.ordersPerSecond), ("openOrders", limits.openOrders), ("sockets", limits.sockets),
    ]
    for (name, limit) in named { if let limit { json[name] = limit } else { json[name] = nil } }
  }
}

extension KeyReceipt {
  /// - Throws: -1007 with the answer as its `data`, unless a majority has stored the change.
  fileprivate func answer(_ fields: (inout JSON) -> Void) throws(APIError) -> JSON {
    let json = JSON.object { json in
      fields(&json)
      json.array("storedBy") { for name in storedBy { $0.element(name) } }
      json.array("lacking") { for name in lacking { $0.element(name) } }
    }
    if isStoredByMajority { return json }
    throw APIError(
      APIError.timeout.status, APIError.timeout.code,
      "No majority has the change on disk. It is in force at the members that have it; bring the others back.",
      data: json)
  }
}

extension APIError {
  fileprivate init(aboutKeys error: ClientError) {
    switch error.refusalCode {
    case .unsupported?: self = .noSharedKeys
    case .notFound?: self = .invalid("key", because: "The cluster has no such key; give one that the list shows.")
    case .malformed? where error == .requestRefused(.repeatedKey): self = .earlierCopy
    case .malformed?: self = .invalid("key", because: "This gateway connects with it; give the gateway another first.")
    case .tooMany?: self = .rejected("Refused: \(error.cause).")
    default: self.init(executing: error)
    }
  }
}
