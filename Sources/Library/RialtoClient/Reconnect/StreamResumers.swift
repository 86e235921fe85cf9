/// Resumes a stream of final data after a reconnect, by joining the new connection's feed to the updates already
/// delivered.
protocol StreamResumer: Sendable {
  associatedtype Update: Sendable

  /// Whether more parts of the same update follow.
  static func isPart(_ update: Update) -> Bool
  /// Remembers an update that the reader gets.
  mutating func note(_ update: Update)
  /// - Parameter first: all parts of the new feed's first update.
  /// - Returns: what the reader gets in their place; nil if the new node is behind the old one.
  func bridge(to first: [Update], at client: RialtoClient) async throws(ClientError) -> [Update]?
}

extension RialtoClient {
  /// Opens a feed, and opens it again on each new connection of a reconnecting client.
  func resuming<Resumer: StreamResumer>(
    _ resumer: Resumer, _ open: @escaping ResumedStream<Resumer>.Open
  ) async throws(ClientError) -> AsyncThrowingStream<Resumer.Update, any Error> {
    let feed = try await open()
    guard case .reconnecting = route else { return feed }
    let stream = ResumedStream(feed, resumer, client: self, open: open)
    return AsyncThrowingStream { try await stream.next() }
  }
}

/// A stream that reads the feeds of successive connections. It forwards only complete updates, so a lost connection
/// never leaves the reader with half an update.
actor ResumedStream<Resumer: StreamResumer> {
  typealias Update = Resumer.Update
  typealias Feed = AsyncThrowingStream<Update, any Error>
  typealias Open = @Sendable () async throws(ClientError) -> Feed

  /// How often a node that is behind or busy is asked, with the pauses of `ReconnectPolicy`: for about 15 s.
  private static var attemptsMax: Int { 16 }

  private let client: RialtoClient
  private let open: Open
  private var resumer: Resumer
  /// Nil after the end.
  private var feed: Feed?
  private var ready: ArraySlice<Update> = []

  init(_ feed: Feed, _ resumer: Resumer, client: RialtoClient, open: @escaping Open) {
    (self.feed, self.resumer, self.client, self.open) = (feed, resumer, client, open)
  }

  /// - Returns: nil once the reading task is cancelled.
  func next() async throws -> Update? {
    while ready.isEmpty {
      guard let current = feed.take() else { return nil }
      do {
        guard let parts = try await Self.wholeUpdate(of: current) else { return nil }
        (feed, ready) = (current, parts[...])
      } catch let error as ClientError where error.isLoss {
        try await resume()
      }
      for update in ready { resumer.note(update) }
    }
    return ready.popFirst()
  }

  private static func wholeUpdate(of feed: Feed) async throws -> [Update]? {
    var parts: [Update] = []
    for try await part in feed {
      parts.append(part)
      if !Resumer.isPart(part) { return parts }
    }
    return nil
  }

  /// Opens a new feed. It waits for a connection as long as the client does.
  ///
  /// It runs once for each reconnect, so all kinds of streams share one compiled copy.
  @_semantics("optimize.sil.specialize.generic.never") @inline(never)
  private func resume() async throws {
    var attempts = 0
    while !Task.isCancelled {
      var obstacle = RequestRefusal(.busy, "the node is behind the one that the client has left")
      do {
        let next = try await open()
        guard let first = try await Self.wholeUpdate(of: next) else { return }
        if let updates = try await resumer.bridge(to: first, at: client) {
          (feed, ready) = (next, updates[...])
          return
        }
      } catch ClientError.cancelled {
        return
      } catch ClientError.requestRefused(let refusal) {
        obstacle = refusal
        if refusal.cause != .busy, !refusal.blamesNode { attempts = Self.attemptsMax }
      } catch ClientError.timedOut {
        continue
      } catch let error as ClientError where error.isLoss && !client.isClosed {
        continue
      }
      guard attempts < Self.attemptsMax else {
        let text = "the stream cannot resume without a gap; subscribe again: \(obstacle.text)"
        throw ClientError.requestRefused(RequestRefusal(obstacle.cause, text))
      }
      try? await Task.sleep(for: ReconnectPolicy.pause(afterAttempts: attempts))
      attempts += 1
    }
  }
}

/// Resumes a catalog stream. Every update contains the whole catalog, so there is no gap to fill.
struct CatalogResumer: StreamResumer {
  static func isPart(_ update: Catalog) -> Bool { false }
  func note(_ update: Catalog) {}
  func bridge(to first: [Catalog], at client: RialtoClient) -> [Catalog]? { first }
}

/// Resumes an account's stream. A second `open` snapshot tells the reader that there was a gap.
struct AccountResumer: StreamResumer {
  private var reported = Stamp.zero

  static func isPart(_ update: AccountUpdate) -> Bool {
    switch update {
    case .open(_, let isTruncated, _, _): isTruncated
    case .entries(let entries): entries.last?.isTruncated ?? false
    }
  }

  mutating func note(_ update: AccountUpdate) {
    switch update {
    case .open(_, _, _, let through): reported = max(reported, through)
    case .entries(let entries): reported = max(reported, entries.last?.stamp ?? .zero)
    }
  }

  func bridge(to first: [AccountUpdate], at client: RialtoClient) -> [AccountUpdate]? {
    if case .open(_, _, _, let through)? = first.first, through < reported { nil } else { first }
  }
}

/// Resumes the trade tape, by fetching the missed trades from each instrument's history.
struct TapeResumer: StreamResumer {
  /// The number of the last trade that the reader knows; nil before the first update.
  private var reported: UInt64?
  /// The last trade that the reader got.
  private var last: StoredFill?

  static func isPart(_ update: TapeUpdate) -> Bool { false }
  mutating func note(_ update: TapeUpdate) { (reported, last) = (update.through, update.trades.last ?? last) }

  func bridge(to first: [TapeUpdate], at client: RialtoClient) async throws(ClientError) -> [TapeUpdate]? {
    guard let reported, let through = first.first?.through else { return first }
    guard through >= reported else { return nil }
    try await checkLastTrade(at: client)
    guard through > reported else { return [] }
    guard through - reported <= ClientLimits.missedRowsMax else { throw .missedTooMany("trades") }
    var missed: [StoredFill] = []
    for listing in try await client.listings() where missed.count < through - reported {
      var window = HistoryWindow(first: reported + 1, count: HistoryWindow.countMax)
      while window.first <= through {
        let page = try await client.tradeHistory(of: listing.dot, window)
        missed += page.filter { (window.first...through).contains($0.number) }
        guard page.count == window.count, let last = page.last?.number, (window.first..<through).contains(last) else {
          break
        }
        window.first = last + 1
      }
    }
    missed = missed.sorted(on: \.number)
    guard missed.map(\.number).elementsEqual(reported + 1...through) else {
      throw .requestRefused(
        RequestRefusal(.notFound, "the node lacks some of the trades \(reported + 1) to \(through)"))
    }
    return stride(from: 0, to: missed.count, by: TapeUpdate.tradesMax).map { start in
      let trades = Array(missed[start...].prefix(TapeUpdate.tradesMax))
      return TapeUpdate(through: reported + UInt64(start + trades.count), trades: trades)
    }
  }

  /// A cluster that was set back gives the numbers of its lost trades to new ones, which the reader would miss.
  private func checkLastTrade(at client: RialtoClient) async throws(ClientError) {
    guard let last else { return }
    let found: [StoredFill]
    do {
      found = try await client.tradeHistory(of: last.instrument, HistoryWindow(first: last.number, count: 1))
    } catch {
      // The node's history begins later.
      guard case .requestRefused(let refusal) = error, refusal.cause == .notFound else { throw error }
      return
    }
    guard found.first != last else { return }
    throw .requestRefused(RequestRefusal(.notFound, "the cluster has lost trade \(last.number); was it set back?"))
  }
}

/// Resumes a funds stream. It converts the new feed's balances into changes, and adds the missed transfers.
struct FundsResumer: StreamResumer {
  /// Nil before the first update.
  private var reported: Stamp?
  private var lastTransfer = Stamp.zero
  private var balances: [Asset: Balance] = [:]

  static func isPart(_ update: FundsUpdate) -> Bool { update.isTruncated }

  mutating func note(_ update: FundsUpdate) {
    lastTransfer = update.transfers.last?.stamp ?? lastTransfer
    reported = max(update.stamp, lastTransfer)
    for balance in update.balances { balances[balance.asset] = balance }
  }

  func bridge(to first: [FundsUpdate], at client: RialtoClient) async throws(ClientError) -> [FundsUpdate]? {
    guard let reported, let stamp = first.first?.stamp else { return first }
    var now = balances.mapValues { Balance(account: $0.account, asset: $0.asset, free: .zero, locked: .zero) }
    for balance in first.flatMap(\.balances) { now[balance.asset] = balance }
    let changed = now.values.filter { balances[$0.asset] != $0 }.sorted(on: \.asset)
    // The nodes of an idle cluster may stay at different timestamps, with the same entries.
    guard stamp >= reported else { return changed.isEmpty && stamp >= lastTransfer ? [] : nil }
    var missed: [TransferRecord] = []
    var before: UInt64?
    repeat {
      // Thousands of accounts may resume at once, and most have missed nothing.
      let page = try await client.transfers(before: before, count: before == nil ? 1 : TransferPage.countMax)
      missed += page.records.filter { reported < $0.stamp && $0.stamp <= stamp }
      guard missed.count <= ClientLimits.missedRowsMax else { throw .missedTooMany("transfers") }
      before = (page.records.last?.stamp ?? reported) > reported ? page.next : nil
    } while before != nil
    missed.reverse()
    let (count, rows) = (max(changed.count, missed.count), FundsUpdate.rowsMax)
    return stride(from: 0, to: count, by: rows).map { start in
      FundsUpdate(
        stamp: stamp, balances: Array(changed.dropFirst(start).prefix(rows)),
        transfers: Array(missed.dropFirst(start).prefix(rows)), isTruncated: start + rows < count)
    }
  }
}

extension ClientError {
  fileprivate static func missedTooMany(_ rows: String) -> ClientError {
    .requestRefused(RequestRefusal(.tooMany, "more than \(ClientLimits.missedRowsMax.grouped) \(rows) were missed"))
  }
}
