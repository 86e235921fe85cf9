import RialtoClient

/// Finds orders by their names, and calls one unknown only with a majority behind the node.
extension Trading {
  /// How long to keep searching where a majority's word leaves open that another node has just taken the item.
  private static let searchMilliseconds: Int64 = 250
  private static let searchPauseMilliseconds: Int64 = 25

  /// Finds an order in its final state. An order that is not final yet is shown without its outcome.
  /// - Parameters:
  ///   - references: its possible names, the likeliest first.
  ///   - isOpen: only an open order is of use, so history that is behind or lacking does not matter.
  /// - Returns: nil if a majority has confirmed that there is none.
  /// - Throws: -2013 with the reason, if only history that no node has could have it.
  package func find(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool = false
  ) async throws(APIError) -> AccountOrder? {
    let (order, lack) = try await search(references, of: account, findsTentative: true) { session, reference in
      session[reference]
    } atNode: { (client, reference) throws(ClientError) in
      try await client.find(reference, isOpen: isOpen)
    }
    if let lack { throw .unknownOrder(because: lack) }
    guard isOpen, references.hasClientID, let open = order, !open.detail.status.isTerminal,
      let session = accounts.all[account], session[.dot(open.dot)] == nil
    else { return order }
    // The node has named a resubmitted order by its copy, but the account's events use its first dot.
    return (try? await session.client?.finalOrder(.dot(open.dot)))?.order ?? open
  }

  /// As `find`, for a cancel or an amend. Before an order that has ended is called unknown, a majority must confirm
  /// that no newer one has its client order id.
  func findToChange(
    _ references: [OrderReference], of account: AccountID, isOpen: Bool
  ) async throws(APIError) -> AccountOrder? {
    let found = try await find(references, of: account, isOpen: isOpen)
    guard found?.detail.status.isTerminal == true, references.hasClientID else { return found }
    try await requireMajority(for: account)
    return try await find(references, of: account, isOpen: isOpen)
  }

  /// Looks again, with a majority behind the node, if the order has another name than the request gives it. Another
  /// node may have renamed it.
  func confirming(
    _ naming: OrderNaming, of account: AccountID, _ look: () async throws(APIError) -> AccountOrder?
  ) async throws(APIError) -> AccountOrder? {
    let found = try await look()
    guard let found, !naming.names(found) else { return found }
    try await requireMajority(for: account)
    return try await look()
  }

  /// The order that an HTTP request wants to cancel or amend.
  func findToChange(_ naming: OrderNaming, of account: AccountID) async throws(APIError) -> AccountOrder? {
    try await confirming(naming, of: account) { () throws(APIError) in
      try await findToChange(naming.references, of: account, isOpen: true)
    }
  }

  /// Whether the book may still take an order or list with the id of one that has ended for a repeat.
  func holdsClientID(placedAt stamp: Stamp) -> Bool {
    stamp.milliseconds + Limits.clientOrderIDWindowMilliseconds > catalog.milliseconds
  }

  /// Looks for an order or a list until it is found, or a node with a majority behind it has none.
  /// - Parameter findsTentative: whether `atNode` also finds what is not final yet.
  /// - Returns: without a find, what history the node lacks, if any.
  func search<Found: Sendable>(
    _ references: [OrderReference], of account: AccountID, findsTentative: Bool,
    inSession: (AccountSession, OrderReference) -> Found?,
    atNode: (RialtoClient, OrderReference) async throws(ClientError) -> (Found?, String?)
  ) async throws(APIError) -> (found: Found?, lack: String?) {
    let end = Uptime.milliseconds + Self.searchMilliseconds
    var isConfirmed = false
    while !references.isEmpty {
      let session = try await session(account)
      for reference in references { if let found = inSession(session, reference) { return (found, nil) } }
      var lack: String?
      for reference in references {
        let (found, missing) = try await ask(account) { (client) throws(ClientError) in
          try await atNode(client, reference)
        }
        if let found { return (found, nil) }
        lack = lack ?? missing
      }
      guard exchange(&isConfirmed, with: true) else {
        try await requireMajority(for: account)
        continue
      }
      // Every writer has promised since the question came, so this node holds all that they had accepted.
      let isCertain = findsTentative && session.client?.features.contains(.freshness) == true
      guard !isCertain, Uptime.milliseconds < end else { return (nil, lack) }
      try? await Task.sleep(for: .milliseconds(Self.searchPauseMilliseconds))
    }
    return (nil, nil)
  }
}

extension RialtoClient {
  /// - Returns: without an order, what history the node lacks, if any.
  package func find(
    _ reference: OrderReference, isOpen: Bool
  ) async throws(ClientError) -> (order: AccountOrder?, lack: String?) {
    do throws(ClientError) {
      if !isOpen, let final = try await finalOrder(reference) { return (final.order, nil) }
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.code == .notFound else { throw error }
      return (nil, refusal.text)
    }
    do throws(ClientError) {
      return (AccountOrder(try await order(reference)), nil)
    } catch {
      guard error.refusalCode == .notFound || isOpen && error.refusalCode == .busy else { throw error }
      return (nil, nil)
    }
  }
}
