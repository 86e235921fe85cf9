import ArgumentParser
import CommandSupport
import Formats
import RialtoClient

package struct BookCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "book", abstract: "Show the best levels of an instrument's book.",
    discussion: """
      Examples:
        rialto book --to 127.0.0.1:7001
        rialto book BTC-USD --depth 50 --to 127.0.0.1:7001 --json
        rialto book --final --to 127.0.0.1:7001
        rialto book --at-least 1795287243123.4 --wait 2s --to 127.0.0.1:7001

      Without --final or --at-least, the command shows the node's current book. Its newest orders are tentative: their \
      outcome may still change.

      Exit codes: 0 shown; 2 error.
      """)

  @Argument(help: "Instrument; optional if there is only one.") var symbol: String?
  @Option(help: "Levels per side.") var depth = 10
  @OptionGroup var read: ReadOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<AllAccounts>

  package init() {}

  package func validate() throws {
    guard (1...ClientLimits.levelsPerSideMax).contains(depth) else {
      throw ValidationError("--depth must be 1 to \(ClientLimits.levelsPerSideMax).")
    }
  }

  package func run() async throws {
    let client = try await nodes.connectToRead()
    let level = read.level(usual: .tentative)
    // A node that is catching up may know the instrument only once it has what is waited for.
    if case .atLeast = level { _ = try await client.finalStamp(level: level) }
    let instrument = try await Instruments.find(symbol, at: client).instrument
    let book = try await client.book(symbol: instrument.symbol, depth: depth, level: level)
    await client.close()
    guard !json else {
      return Output.result(json: [
        "symbol": instrument.symbol.description, "final": book.isFinal, "applied": book.applied.description,
        "book_hash": book.bookHash.description, "bids": book.bids.map { Self.json($0, instrument) },
        "asks": book.asks.map { Self.json($0, instrument) },
      ])
    }
    book.ladder(of: instrument).forEach(Output.result)
    Output.note(book.caption(of: instrument, at: client.welcome.nodeName))
  }

  private static func json(_ level: MarketLevel, _ instrument: Instrument) -> JSONLine {
    JSONLine([
      "price": instrument.tick.decimal(level.priceTicks), "quantity": instrument.lot.decimal(level.quantityLots),
      "orders": level.orders,
    ])
  }
}

extension BookAnswer {
  /// The levels as a table in which the best prices meet in the middle.
  package func ladder(of instrument: Instrument) -> [String] {
    var table = TextTable([("", .left), ("price", .right), ("quantity", .right), ("orders", .right)])
    for (side, levels) in [("ask", Array(asks.reversed())), ("bid", bids)] {
      for level in levels {
        let (price, quantity) = (instrument.tick.decimal(level.priceTicks), instrument.lot.decimal(level.quantityLots))
        table.add([side, price, quantity, Int(level.orders).grouped])
      }
    }
    return table.lines
  }

  package func caption(of instrument: Instrument, at node: String) -> String {
    let state = isFinal ? "final up to \(applied)" : "tentative"
    return "\(instrument.symbol) at \(node), \(state), book hash \(bookHash.prefix(8))"
  }
}
