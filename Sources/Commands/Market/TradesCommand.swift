import ArgumentParser
import RialtoClient

struct TradesCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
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
  @OptionGroup var nodes: NodeOptions

  func validate() throws {
    guard (1...ClientLimits.tradesMax).contains(count) else {
      throw ValidationError("--count must be 1 to \(ClientLimits.tradesMax).")
    }
  }

  func run() async throws {
    let wanted = try symbol.map(parseSymbol)
    let client = try await nodes.connectToAny()
    let trades = try await self.trades(of: wanted, at: client)
    let instruments = try await Instruments.known(to: client, live: wanted)
    let namesakes = try await Namesakes(of: Set(trades.map(\.symbol).filter { instruments[$0] == nil }), at: client)
    await client.close()
    var table = TextTable([
      ("stamp", .left), ("symbol", .left), ("taker", .left), ("price", .right), ("quantity", .right),
      ("maker order", .left), ("taker order", .left), ("", .left),
    ])
    var lines: [JSONLine] = []
    for trade in trades {
      let instrument = instruments[trade.symbol] ?? namesakes.instrument(of: trade)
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

  private func trades(of symbol: Symbol?, at client: RialtoClient) async throws -> [MarketTrade] {
    do throws(ClientError) {
      return try await client.trades(symbol: symbol, count: count, level: read.level(usual: .final))
    } catch {
      guard case .requestRefused(let refusal) = error, refusal.code == .unknownSymbol, let symbol else { throw error }
      // It says whether the symbol is unknown or delisted.
      _ = try await Instruments.listing(symbol.description, at: client)
      throw error
    }
  }
}
