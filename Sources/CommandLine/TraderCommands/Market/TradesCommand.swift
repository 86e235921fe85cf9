import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

package struct TradesCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "trades", abstract: "Show recent trades, or follow new ones.",
    discussion: """
      Examples:
        rialto trades --to 127.0.0.1:7001
        rialto trades BTC-USD --count 100 --to 127.0.0.1:7001 --json
        rialto trades --tentative --to 127.0.0.1:7001
        rialto trades --follow --count 0 --json

      The newest trade comes first. Without --tentative, only final trades are shown.

      With --follow the oldest trade comes first, and the command then prints each trade as it becomes final. If its \
      node fails, it waits for a node and continues without losing or repeating a trade. If it cannot, it fails.

      Exit codes: 0 shown, or with --follow the reader has closed the pipe; 2 error.
      """)

  @Argument(help: "Instrument; all if left out.") var symbol: String?
  @Option(help: "Number of trades to show; with --follow, before the new ones.") var count = 20
  @Flag(help: "Keep printing new trades until Ctrl-C.") var follow = false
  @OptionGroup var read: ReadOptions
  @Flag(help: "Print the result as one JSON object on one line; with --follow, one for each trade.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  package func validate() throws {
    let counts = follow ? 0...HistoryWindow.countMax : 1...ClientLimits.tradesMax
    guard counts.contains(count) else {
      throw ValidationError("--count must be \(counts.lowerBound) to \(counts.upperBound).")
    }
    guard !follow || !read.acceptsOld else {
      throw ValidationError("--follow shows trades as they become final; leave out --tentative and --at-least.")
    }
  }

  package func run() async throws {
    let wanted = try symbol.map(parseSymbol)
    if follow {
      var follower = try await TradeFollower(at: nodes.addresses(), symbol: wanted, isJSON: json)
      return try await follower.run(earlier: count)
    }
    let client = try await nodes.connectToRead()
    let trades = try await self.trades(of: wanted, at: client)
    let instruments = try await Instruments.known(to: client, live: wanted)
    let namesakes = try await Namesakes(of: Set(trades.map(\.symbol).filter { instruments[$0] == nil }), at: client)
    var rows = trades.map { ($0, instruments[$0.symbol] ?? namesakes.instrument(of: $0)) }
    if let wanted, rows.count < count {
      rows += try await earlierTrades(of: wanted, count: count - rows.count, at: client)
    }
    await client.close()
    var table = TextTable([
      ("timestamp", .left), ("symbol", .left), ("taker", .left), ("price", .right), ("quantity", .right),
      ("maker order", .left), ("taker order", .left), ("", .left),
    ])
    let shown = rows.map { ShownTrade($0, $1) }
    for row in shown { table.add(row.cells + [row.trade.isFinal ? "final" : "tentative"]) }
    Output.result(asJSON: json, JSONLine(["trades": shown.map(\.json)]), table.lines)
  }

  /// The newest trades of the delisted instruments that have had a symbol, newest first.
  private func earlierTrades(
    of symbol: Symbol, count: Int, at client: RialtoClient
  ) async throws -> [(MarketTrade, Instrument?)] {
    var found: [(fill: StoredFill, instrument: Instrument)] = []
    for listing in try await client.listings(level: .tentative)
    where listing.tradingStatus == .delisted && listing.instrument.symbol == symbol {
      do throws(ClientError) {
        found += try await client.tradeHistory(of: listing.dot, HistoryWindow(count: count)).map {
          ($0, listing.instrument)
        }
      } catch {
        guard case .requestRefused(let refusal) = error else { throw error }
        Output.warning("the trades of an earlier listing of \(symbol) are missing: \(refusal.text)")
      }
    }
    let most = HistoryWindow.countMax
    if count > most, found.count >= most { Output.warning("only \(most) trades of earlier listings are shown") }
    return found.sorted { $0.fill.number > $1.fill.number }.prefix(min(count, most)).map { fill, instrument in
      (MarketTrade(fill, of: symbol), instrument)
    }
  }

  private func trades(of symbol: Symbol?, at client: RialtoClient) async throws -> [MarketTrade] {
    do throws(ClientError) {
      return try await client.trades(symbol: symbol, count: count, level: read.level(usual: .final))
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.cause == .unknownSymbol, let symbol else { throw error }
      // It says whether the symbol is unknown or delisted.
      _ = try await Instruments.listing(symbol.description, at: client)
      throw error
    }
  }
}
