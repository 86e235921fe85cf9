import Synchronization

/// Listings, balances and transfers. A node that joined late gives the same answers.
extension RialtoClient {
  /// Returns all instruments with their status and current terms, including delisted ones, sorted by id.
  public func listings(level: ReadLevel = .final) async throws(ClientError) -> [Listing] {
    var all: [Listing] = []
    while true {
      let page = try await ask(.listings(after: all.last?.dot ?? .none, level)) {
        if case .listings(let page) = $0 { page } else { nil }
      }
      all += page
      if try isLast(page, of: all, limit: Limits.instrumentsMax) { return all }
    }
  }

  /// Returns an account's balances and its cancel-after deadline.
  ///
  /// More than 1,536 balances are fetched in several pages, and later pages may be newer than `stamp`.
  /// - Parameter account: nil for this connection's account. Another account requires the scope `admin`.
  public func funds(
    of account: AccountID? = nil, level: ReadLevel = .final
  ) async throws(ClientError) -> AccountFunds {
    var whole: AccountFunds?
    while true {
      let page = try await ask(.funds(account ?? self.account, after: whole?.balances.last?.asset, level)) {
        if case .funds(let funds) = $0 { funds } else { nil }
      }
      whole?.balances += page.balances
      let funds = whole ?? page
      if try isLast(page.balances, of: funds.balances, limit: Limits.assetsMax) { return funds }
      whole = funds
    }
  }

  /// Totals each asset in the final ledger. Requires the scope `admin`.
  public func auditFunds() async throws(ClientError) -> FundsAudit {
    var whole: FundsAudit?
    while true {
      let page = try await ask(.audit(after: whole?.assets.last?.asset)) {
        if case .audit(let audit) = $0 { audit } else { nil }
      }
      whole?.assets += page.assets
      let audit = whole ?? page
      if try isLast(page.assets, of: audit.assets, limit: Limits.assetsMax) { return audit }
      whole = audit
    }
  }

  // MARK: Transfers

  /// Moves funds, and waits until the outcome is final.
  ///
  /// A withdrawal also waits until a majority of the members has attested the same book, which takes about a second.
  ///
  /// Transfers are idempotent. After any error it is safe to send the same transfer again, to any node: its id takes
  /// effect only once. That holds for ever, or for the retention that an admin has set (`rialto funds retention`).
  /// Deposits and withdrawals require the scope `admin`. A payment requires the permission to trade for the paying
  /// account.
  /// - Throws: the same errors as `execute`. A secure cluster refuses as `notFound` a deposit of an asset that no
  ///   funded instrument names and nobody holds, and a customer's payment to an account without a key, a balance or a
  ///   setting.
  public func transfer(
    _ transfer: Transfer, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> TransferOutcome {
    try await self.transfer(transfer, for: nil, timeoutMilliseconds: timeoutMilliseconds)
  }

  /// As above, but with `force` an admin may deposit an asset that no funded instrument names and nobody holds.
  public func transfer(
    _ transfer: Transfer, force: Bool, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> TransferOutcome {
    try await self.transfer(transfer, for: nil, force: force, timeoutMilliseconds: timeoutMilliseconds)
  }

  /// - Parameter caller: the admin for whom a gateway sends it.
  package func transfer(
    _ transfer: Transfer, for caller: KeyName?, force: Bool = false, timeoutMilliseconds: UInt64 = 10_000
  ) async throws(ClientError) -> TransferOutcome {
    // The client may fail over between the permission and the transfer.
    var permissionsLeft = force ? 2 : 0
    while true {
      do throws(ClientError) {
        return try await settle(transfer, for: caller, timeoutMilliseconds: timeoutMilliseconds).transfer
      } catch {
        guard error.refusalCode == .notFound, permissionsLeft > 0 else { throw error }
      }
      permissionsLeft -= 1
      try await self.force(transfer)
    }
  }

  /// Lets this connection send a transfer whose asset or payee the node does not know. Requires the scope `admin`.
  package func force(_ transfer: Transfer) async throws(ClientError) { _ = try await record(.money(.force(transfer))) }

  /// - Returns: the outcome of the command's own entry, and that of the first transfer with its id.
  func settle(
    _ transfer: Transfer, for caller: KeyName?, timeoutMilliseconds: UInt64
  ) async throws(ClientError) -> (entry: FinalOutcome, transfer: TransferOutcome) {
    let deadline = ContinuousClock.now + .milliseconds(min(timeoutMilliseconds, ClientLimits.waitMillisecondsMax))
    var entry = try await execute([.transfer(transfer)], for: caller, timeoutMilliseconds: timeoutMilliseconds)
    let confirmed = try await confirm(entry, of: transfer, until: deadline)
    // The node may have repaired its book since it reported the entry.
    if confirmed.record?.entry == entry.acceptance.dot { entry.rejectCause = confirmed.rejectCause }
    return (entry, confirmed)
  }

  private func confirm(
    _ outcome: FinalOutcome, of transfer: Transfer, until deadline: ContinuousClock.Instant
  ) async throws(ClientError) -> TransferOutcome {
    let (entry, rejection) = (outcome.acceptance, outcome.rejectCause)
    if transfer.id.isNone || rejection == .tooManyTransfers {
      return TransferOutcome(record: nil, isRepeat: false, rejection: rejection)
    }
    guard rejection == .repeated || rejection == .duplicateID || transfer.kind == .withdrawal else {
      let record = TransferRecord(transfer, entry: entry.dot, stamp: entry.stamp, rejection: rejection)
      return TransferOutcome(record: record, isRepeat: false, rejection: rejection)
    }
    let first: TransferRecord?
    do throws(ClientError) {
      first = try await self.transfer(id: transfer.id, owner: transfer.idOwner, until: deadline)
    } catch .requestRefused(let refusal) {
      // Any other code would say that the transfer has had no effect.
      throw .requestRefused(RequestRefusal(.timedOut, refusal.text))
    }
    guard let first else {
      throw .protocolViolation("the node does not know the first transfer of an id that is taken")
    }
    // After a reconnect, a node that is behind may know only an earlier use of an id that has expired.
    guard rejection == .repeated || rejection == .duplicateID || first.stamp >= entry.stamp else {
      throw .requestRefused(RequestRefusal(.timedOut, "this node has not seen the withdrawal yet"))
    }
    guard first.transfer == transfer else {
      return TransferOutcome(record: first, isRepeat: false, rejection: .duplicateID)
    }
    return TransferOutcome(record: first, isRepeat: first.entry != entry.dot, rejection: first.rejectCause)
  }

  /// Returns the first transfer with this id; nil if none is final. For a withdrawal, it waits until a majority has
  /// confirmed the withdrawal. It also finds a transfer whose id has expired, unless that id was used again.
  /// All deposits and withdrawals share their ids, so compare the record's `transfer` with yours before you pay out.
  /// - Parameter owner: the paying account of a payment; nil for a deposit or withdrawal. Without the scope `admin`,
  ///   only this account's transfers are found.
  /// - Throws: `requestRefused` with `notReady` instead of returning nil, unless a majority confirms that the node is
  ///   up to date.
  public func transfer(id: TransferID, owner: AccountID?) async throws(ClientError) -> TransferRecord? {
    try await transfer(id: id, owner: owner, until: .now + .seconds(10))
  }

  /// As above, but finds only this account's newest transfer with the id, even if another account has reused it.
  package func transfer(
    id: TransferID, owner: AccountID?, of account: AccountID
  ) async throws(ClientError) -> TransferRecord? {
    try await transfer(id: id, owner: owner, of: account, until: .now + .seconds(10))
  }

  private func transfer(
    id: TransferID, owner: AccountID?, of account: AccountID? = nil, until deadline: ContinuousClock.Instant
  ) async throws(ClientError) -> TransferRecord? {
    while true {
      do throws(ClientError) {
        return try await ask(.transfer(id, owner: owner, of: account)) { answer -> TransferRecord?? in
          if case .transfer(let record) = answer { .some(record) } else { nil }
        }
      } catch {
        guard error.refusalCode == .timedOut, .now < deadline else { throw error }
        guard (try? await Task.sleep(for: .milliseconds(50))) != nil else { throw .cancelled }
      }
    }
  }

  /// Returns a page of an account's final transfers, newest first: those that it made, including refused ones, and the
  /// payments that it received.
  /// - Parameters:
  ///   - account: nil for this connection's account. Another account requires the scope `admin`.
  ///   - before: the `next` of an earlier page, from any node; nil begins with the newest transfer.
  ///   - count: `1...TransferPage.countMax`. A page is shorter only if there are no older transfers, or
  ///     if no member has them; then it has a `next`, and the query for that page is refused.
  public func transfers(
    of account: AccountID? = nil, before: UInt64? = nil, count: Int = 100
  ) async throws(ClientError) -> TransferPage {
    let query = MoneyQuery.transfers(
      account ?? self.account, before: before, count: min(max(count, 1), TransferPage.countMax))
    return try await ask(query) { if case .transfers(let page) = $0 { page } else { nil } }
  }

  // MARK: Following

  /// Subscribes to this account's final balances and transfers. The stream otherwise behaves like `accountUpdates`.
  ///
  /// An update arrives after the `AccountUpdate`s of the entries that it covers. After a reconnect, one update contains
  /// the balances that changed in the meantime, and the transfers that were missed.
  public func fundsUpdates() async throws(ClientError) -> AsyncThrowingStream<FundsUpdate, any Error> {
    try await resuming(FundsResumer()) { () throws(ClientError) in try await self.stream(.funds) }
  }

  /// Yields the whole catalog immediately, and again after each final change. A slow reader receives only the newest
  /// catalog.
  public func catalogUpdates() async throws(ClientError) -> AsyncThrowingStream<Catalog, any Error> {
    try await resuming(CatalogResumer()) { () throws(ClientError) in try await self.catalogStream() }
  }

  private func catalogStream() async throws(ClientError) -> AsyncThrowingStream<Catalog, any Error> {
    let (stream, reader) = AsyncThrowingStream.makeStream(of: Catalog.self, bufferingPolicy: .bufferingNewest(1))
    let id = try await followCatalog { _ = reader.yield(with: $0.mapError { $0 as any Error }) }
    // The stream keeps the client.
    reader.onTermination = { _ in self.unfollow(id) }
    return stream
  }

  /// As `catalogUpdates`, on the event loop; `tell` must not block.
  /// - Returns: the id for `unfollow`.
  package func followCatalog(
    _ notify: @escaping @Sendable (Result<Catalog, ClientError>) -> Void
  ) async throws(ClientError) -> UInt64 {
    let known = Mutex(Catalog())
    return try await follow(.catalog) { result in
      do throws(ClientError) {
        let update = try CatalogUpdate(received: result.get())
        let catalog = known.withLock { known in
          let changed = Set(update.listings.map(\.dot))
          let listings = known.listings.filter { !changed.contains($0.dot) } + update.listings
          known = Catalog(
            listings: listings.sorted(on: \.dot), assets: (known.assets + update.assets).sorted())
          return known
        }
        if !update.isTruncated { notify(.success(catalog)) }
      } catch {
        notify(.failure(error))
      }
    }
  }

  func ask<Value>(
    _ query: MoneyQuery, _ pick: (MoneyAnswer) -> Value?
  ) async throws(ClientError) -> Value {
    guard let value = pick(try await answer(to: query)) else { throw .mismatchedAnswer }
    return value
  }

  @inline(never) private func answer(to query: MoneyQuery) async throws(ClientError) -> MoneyAnswer {
    try await MoneyAnswer(received: record(.money(query)))
  }

  private func isLast<Row>(_ page: [Row], of all: [Row], limit: Int) throws(ClientError) -> Bool {
    guard all.count <= limit else { throw .protocolViolation("a list of more than \(limit) rows") }
    return page.count < MoneyAnswer.rowsMax
  }
}
