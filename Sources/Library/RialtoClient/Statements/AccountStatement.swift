/// An account's opening balances, its movements in a period, and its closing balances.
///
/// Iterate over the statement to read the movements, oldest first. They are fetched in pages, so memory use does not
/// grow with their number. The iteration ends without an error only if the movements account for the difference between
/// `opening` and `closing`.
public struct AccountStatement: AsyncSequence, Sendable {
  /// Sends a query to a node. Successive queries may go to different nodes.
  package typealias Source = @Sendable (MoneyQuery) async throws(ClientError) -> MoneyAnswer

  /// The check of the opening balances is abandoned beyond this many earlier movements.
  static let checkedMovementsMax = 2_000_000

  public let account: AccountID
  /// The start of the period, in milliseconds since 1970, inclusive.
  public let sinceMilliseconds: UInt64
  /// The end of the period, in milliseconds since 1970, exclusive: the requested time, or else the current time.
  public let untilMilliseconds: UInt64
  /// `opening` and `closing` list the same assets, alphabetically: those that the account held at the start, or has
  /// moved.
  public let opening: [Total]
  public let closing: [Total]
  /// Whether the sum of all the account's movements, from its very first, was verified against the ledger.
  ///
  /// It is false if no member that answered retains the movements before the period, or if the node has yet to sum
  /// more than two million of them. The opening balances are then computed as the ledger's balances minus all later
  /// movements, without independent confirmation.
  public let isVerified: Bool
  private let pages: MovementPages

  /// Reads the balances from the book, and adds up the movements from the history tables.
  package init(
    of account: AccountID, since: UInt64, until: UInt64?, from source: @escaping Source
  )
    async throws(ClientError)
  {
    guard since < until ?? .max else {
      throw .requestRefused(RequestRefusal(.malformed, "the period is empty: its end must come after its start"))
    }
    guard case .totals(let ledger) = try await source(.totals(account)) else { throw .mismatchedAnswer }
    let last = Swift.min(until ?? .max, ledger.finalThrough.milliseconds)
    guard since <= last else {
      throw .requestRefused(RequestRefusal(.malformed, "the period starts in the future; give an earlier time, in UTC"))
    }
    func pages(from first: Stamp, before: Stamp, takesSums: Bool = false) -> MovementPages {
      var range = MovementRange(account: account, after: MovementPosition(first), before: before, point: ledger.point)
      range.takesSums = takesSums
      return MovementPages(rest: first < before ? range : nil, source: source)
    }
    let (start, end) = (Stamp(milliseconds: since), Stamp(milliseconds: last))
    let within = try await pages(from: start, before: end).sums()
    var (opening, closing, earlier): (AssetSums, AssetSums, AssetSums?) = (within, within, nil)
    // A node's cached sums count only if the ledger confirms them. Otherwise the rows decide.
    for takesSums in [true, false] {
      earlier = try await pages(from: .zero, before: start, takesSums: takesSums)
        .sumsIfKept(countMax: Self.checkedMovementsMax)
      let later = try await pages(from: end, before: Stamp(.max), takesSums: takesSums && earlier != nil).sums()
      closing = AssetSums(ledger.totals).less(later)
      opening = closing.less(within)
      if earlier?.less(opening).held.first == nil { break }
    }
    if let asset = earlier?.less(opening).held.first ?? opening.overdrawn ?? closing.overdrawn {
      throw .unbalanced(asset)
    }
    let assets = Set(opening.held).union(within.units.keys).sorted()
    (self.account, sinceMilliseconds, untilMilliseconds, isVerified) = (account, since, last, earlier != nil)
    (self.opening, self.closing) = (assets.map(opening.total), assets.map(closing.total))
    self.pages = pages(from: start, before: end)
  }

  public func makeAsyncIterator() -> AsyncIterator { AsyncIterator(self) }

  public struct AsyncIterator: AsyncIteratorProtocol {
    private var pages: MovementPages
    private var balances: AssetSums
    private let closing: AssetSums
    private var unread: ArraySlice<Movement> = []

    fileprivate init(_ statement: AccountStatement) {
      (pages, balances, closing) = (statement.pages, AssetSums(statement.opening), AssetSums(statement.closing))
    }

    /// - Throws: `ClientError`.
    public mutating func next() async throws -> Movement? {
      while unread.isEmpty {
        guard let page = try await nextPage() else { return nil }
        unread = page[...]
      }
      return unread.popFirst()
    }

    /// Use it instead of `next`. A page may be empty.
    package mutating func nextPage() async throws(ClientError) -> [Movement]? {
      if let page = try await pages.next() { return try withBalances(page) }
      if let asset = balances.less(closing).held.first { throw .unbalanced(asset) }
      return nil
    }

    private mutating func withBalances(_ page: [Movement]) throws(ClientError) -> [Movement] {
      var page = page
      for place in page.indices {
        let (asset, before) = (page[place].asset, balances.units[page[place].asset] ?? 0)
        let after = before &+ page[place].change
        guard (after > before) == page[place].isCredit else { throw .unbalanced(asset) }
        (balances.units[asset], page[place].balance) = (after, Amount(units: after))
      }
      return page
    }
  }
}

/// Reads a range of movements page by page.
private struct MovementPages: Sendable {
  /// How long to keep asking a node whose tables are behind, or whose queue is full.
  private static let patience = Duration.seconds(20)
  private static let pause = Duration.milliseconds(250)

  /// Nil after the last page.
  var rest: MovementRange?
  let source: AccountStatement.Source

  mutating func next() async throws(ClientError) -> [AccountStatement.Movement]? {
    guard let range = rest else { return nil }
    guard case .movements(let page) = try await answer(to: range) else { throw .mismatchedAnswer }
    if let next = page.next {
      guard range.after < next else { throw .protocolViolation("a page of movements does not advance") }
      rest?.after = next
    } else {
      rest = nil
    }
    return page.movements
  }

  private func answer(to range: MovementRange) async throws(ClientError) -> MoneyAnswer {
    let deadline = ContinuousClock.now + Self.patience
    while true {
      do throws(ClientError) {
        return try await source(.movements(range))
      } catch {
        guard error.refusalCode == .busy, .now < deadline else { throw error }
        guard (try? await Task.sleep(for: Self.pause)) != nil else { throw .cancelled }
      }
    }
  }

  /// - Parameter countMax: summing stops after the page that exceeds this many movements.
  func sums(countMax: Int = .max) async throws(ClientError) -> AssetSums {
    var (pages, sums) = (self, AssetSums([]))
    while sums.count <= countMax, let page = try await pages.next() { sums.add(page) }
    return sums
  }

  /// Nil if no member has all the movements, or there are too many.
  func sumsIfKept(countMax: Int) async throws(ClientError) -> AssetSums? {
    do throws(ClientError) {
      let sums = try await sums(countMax: countMax)
      return sums.count <= countMax ? sums : nil
    } catch {
      guard error.refusalCode == .notFound else { throw error }
      return nil
    }
  }
}

/// A running sum for each asset, in units of 10^-18. The sums wrap, so a negative sum appears as a value above
/// `Amount.max`.
private struct AssetSums {
  var units: [Asset: UInt128] = [:]
  /// The number of movements that were added.
  private(set) var count = 0

  init(_ totals: [AccountStatement.Total]) { for total in totals { units[total.asset] = total.amount.units } }

  /// The assets whose sum is not 0, alphabetically.
  var held: [Asset] { units.filter { $0.value != 0 }.keys.sorted() }
  var overdrawn: Asset? { held.first { total($0).amount > .max } }

  func total(_ asset: Asset) -> AccountStatement.Total { .init(asset, Amount(units: units[asset] ?? 0)) }

  mutating func add(_ movements: [AccountStatement.Movement]) {
    for movement in movements { units[movement.asset, default: 0] &+= movement.change }
    count += movements.count
  }

  func less(_ other: AssetSums) -> AssetSums {
    var result = self
    for (asset, sum) in other.units { result.units[asset, default: 0] &-= sum }
    return result
  }
}

extension ClientError {
  fileprivate static func unbalanced(_ asset: Asset) -> ClientError {
    let text = "the stored movements of \(asset) do not add up to the ledger; ask another node, and run `rialto verify`"
    return .requestRefused(RequestRefusal(.storage, text))
  }
}

extension RialtoClient {
  /// Returns an account's statement. It covers everything in the period that was final at any node when the call began.
  ///
  /// The call returns once it has summed the period's movements, and all others whose sums the node has not cached.
  /// - Parameters:
  ///   - account: nil for this connection's account. Another account requires the scope `admin`.
  ///   - sinceMilliseconds: the start of the period, in milliseconds since 1970, inclusive.
  ///   - untilMilliseconds: the end of the period, exclusive. Nil, or a time in the future, means now.
  /// - Throws: `requestRefused`: with `notFound` and the earliest available time, if no member retains the period; with
  ///   `storage` if the movements contradict the ledger; with `notReady` if the node cannot reach a majority.
  public func statement(
    of account: AccountID? = nil, sinceMilliseconds: UInt64 = 0, untilMilliseconds: UInt64? = nil
  ) async throws(ClientError) -> AccountStatement {
    try await AccountStatement(of: account ?? self.account, since: sinceMilliseconds, until: untilMilliseconds) {
      (query) async throws(ClientError) in try await self.askAboutMovements(query)
    }
  }

  /// For the queries `totals`, `movements` and `externalTransfers`.
  package func askAboutMovements(_ query: MoneyQuery) async throws(ClientError) -> MoneyAnswer {
    do throws(ClientError) {
      return try await ask(query) { $0 }
    } catch {
      // A node of 0.7.0 has no sums.
      guard error.refusalCode == .unsupported, case .movements(var range) = query, range.takesSums else { throw error }
      range.takesSums = false
      return try await askAboutMovements(.movements(range))
    }
  }
}
