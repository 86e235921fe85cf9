import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

package struct TradesCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "trades", abstract: "Show recent trades, newest first.",
    discussion: """
      Examples:
        rialto trades --to 127.0.0.1:7001
        rialto trades BTC-USD --count 100 --to 127.0.0.1:7001 --json
        rialto trades --tentative --to 127.0.0.1:7001

      Without --tentative, only final trades are shown.

      Exit codes: 0 shown; 2 error.
      """)

  @Argument(help: "Instrument; all if left out.") var symbol: String?
  @Option(help: "Number of trades to show.") var count = 20
  @OptionGroup var read: ReadOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  package func validate() throws {
    guard (1...ClientLimits.tradesMax).contains(count) else {
      throw ValidationError("--count must be 1 to \(ClientLimits.tradesMax).")
    }
  }

  package func run() async throws {
    let wanted = try symbol.map(parseSymbol)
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
    var lines: [JSONLine] = []
    for (trade, instrument) in rows {
      let (price, quantity) = (instrument.price(trade.priceTicks), instrument.quantity(trade.quantityLots))
      table.add([
        trade.stamp.description, trade.symbol.description, trade.takerSide.word, price, quantity,
        trade.maker.description, trade.taker.description, trade.isFinal ? "final" : "tentative",
      ])
      lines.append(
        JSONLine([
          "stamp": trade.stamp.description, "symbol": trade.symbol.description, "taker_side": trade.takerSide.word,
          "price": price, "quantity": quantity, "maker": trade.maker.description, "taker": trade.taker.description,
          "final": trade.isFinal,
        ]))
    }
    Output.result(asJSON: json, JSONLine(["trades": lines]), table.lines)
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
      let trade = MarketTrade(
        symbol: symbol, maker: fill.maker, taker: fill.taker, takerSide: fill.takerSide, priceTicks: fill.priceTicks,
        quantityLots: fill.quantityLots, stamp: fill.stamp)
      return (trade, instrument)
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
