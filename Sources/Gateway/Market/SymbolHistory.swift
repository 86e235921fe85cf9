/// Reads the history of a symbol across all its listings. To change a tick or lot size, an operator delists the
/// instrument and defines it again, but clients know only the symbol.
struct SymbolHistory: Sendable {
  /// The listing that the symbol stands for now.
  let market: Market
  let namesakes: [Market]
  private let parameters: Parameters

  init(_ market: Market, _ markets: Markets, for call: Call) {
    (self.market, namesakes, parameters) = (market, markets.namesakes(of: market), call.parameters)
  }

  /// Queries each listing, the current one first. An earlier listing whose history is gone is left out with a warning.
  /// - Parameters:
  ///   - needsAll: refuses the call instead of leaving a listing out.
  ///   - isEnough: whether the page of a listing that is not delisted leaves no room for earlier rows.
  func pages<Page>(
    isolation: isolated (any Actor)? = #isolation, needsAll: Bool = false, isEnough: (Page) -> Bool,
    _ read: (Market) async throws(APIError) -> Page
  ) async throws(APIError) -> [(market: Market, page: Page)] {
    var pages = [(market: market, page: try await read(market))]
    if market.status != .delisted, isEnough(pages[0].page) { return pages }
    for earlier in namesakes {
      do throws(APIError) {
        pages.append((earlier, try await read(earlier)))
      } catch {
        guard error.isBeforeHistory, !needsAll else { throw error }
        parameters.warn("The answer lacks the earlier listing \(earlier.dot) of \(market.name). \(error.message)")
      }
    }
    return pages
  }

  /// The rows of a window, ascending, each with the listing whose tick and lot it counts in.
  /// - Parameter read: the same window of one listing.
  func rows<Row>(
    _ window: HistoryWindow, by rank: (Row) -> UInt64, isolation: isolated (any Actor)? = #isolation,
    _ read: (Market) async throws(APIError) -> [Row]
  ) async throws(APIError) -> [(market: Market, row: Row)] {
    let pages = try await pages(isEnough: { window.isFromEnd && $0.count >= window.count }, read)
    return Self.merge(pages, window, by: rank)
  }

  /// Keeps both sides of a self-trade or neither: they share their number, so the next page would skip the second.
  /// - Parameter pages: asked for with one row more than the window has, as far as a node allows.
  static func merge(
    trades pages: [(market: Market, page: [AccountTrade])], _ window: HistoryWindow
  ) -> [(market: Market, row: AccountTrade)] {
    var window = window
    let shortened = HistoryWindow.countMax - 1
    if pages.contains(where: { $0.page.count == shortened }) { window.count = min(window.count, shortened) }
    let rows = merge(pages, window, by: \.number)
    let edge = (window.isFromEnd ? rows.first : rows.last)?.row.number
    let others = rows.filter { $0.row.number != edge }
    let sides = pages.flatMap(\.page).count { $0.number == edge }
    return others.isEmpty || others.count + sides == rows.count ? rows : others
  }

  private static func merge<Row>(
    _ pages: [(market: Market, page: [Row])], _ window: HistoryWindow, by rank: (Row) -> UInt64
  ) -> [(market: Market, row: Row)] {
    var rows = pages.flatMap { market, page in page.map { (market: market, row: $0) } }
    if pages.count(where: { !$0.page.isEmpty }) > 1 { rows.sort { rank($0.row) < rank($1.row) } }
    return Array(window.isFromEnd ? rows.suffix(window.count) : rows.prefix(window.count))
  }
}
