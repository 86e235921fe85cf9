// Serves nodes of earlier releases.

extension RialtoClient {
  /// Whether the node has `rejections` or `accounts`. The two releases called 0.1.0 differ in these, and show it only
  /// in their status.
  package func nodeHas(_ feature: Features) async -> Bool {
    guard features.isEmpty, let status = try? await status() else { return features.contains(feature) }
    let told: Features = [
      status.tellsRejections == true ? .rejections : [], status.tellsAccounts == true ? .accounts : [],
    ]
    return told.contains(feature)
  }
}

extension NodeDialler {
  /// The hello leaves before the node's version is known, and 0.3.0 recognises `reroutes` only by the client's name.
  var helloName: String { features.contains(.reroutes) ? Hello.reroutingName : name }
}

extension EngineCommand {
  /// Whether it is part of a list, a take-profit or a trailing stop.
  var isProtective: Bool {
    if case .order(let order) = self { return !order.protection.isNone }
    if case .list = self { return true }
    return false
  }
}

extension RequestRefusal {
  static let hasNoLists = RequestRefusal(
    .unsupported, "this node's version has no take-profits, trailing stops or order lists; upgrade every member")

  static let renamesNoOrders = RequestRefusal(
    .unsupported, "this node's version cannot give an order a new client order id; upgrade every member")

  package static let replacesNoOrders = RequestRefusal(
    .unsupported,
    "replacing an order atomically needs protocol version 6; upgrade every node, observers included: `rialto status` "
      + "names those to upgrade or start")

  static let hasNoShares = RequestRefusal(
    .unsupported,
    "this node's version has no exact fees, terms of accounts, steps, price bands or status post-only; "
      + "upgrade every member")

  static let keepsNoMoney = RequestRefusal(
    .unsupported,
    "this node's version has no balances, funded instruments, instrument changes, quote orders or cancel-after; "
      + "upgrade every member")
}

extension Features {
  /// Nil if a node with these features can decode the commands. It would end the connection at any other.
  func refusal(of commands: [EngineCommand]) -> RequestRefusal? {
    if !contains(.budgets), commands.contains(where: \.isOfIncident) { return .knowsNoIncidents }
    if !contains(.version6), commands.contains(where: \.isReplacement) { return .replacesNoOrders }
    if contains(.lists) { return nil }
    if commands.contains(where: \.isProtective) { return .hasNoLists }
    for case .amend(let amend) in commands where amend.renames { return .renamesNoOrders }
    guard contains(.money) else { return commands.allSatisfy(\.isOfFirstRules) ? nil : .keepsNoMoney }
    return contains(.shares) || !commands.contains(where: \.needsShares) ? nil : .hasNoShares
  }

  /// Nil for a released node: it logs no authors, and would end the connection at a caller's name.
  func readable(_ caller: KeyName?) -> KeyName? { contains(.shares) ? caller : nil }
}
