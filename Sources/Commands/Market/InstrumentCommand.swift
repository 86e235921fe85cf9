import ArgumentParser
import RialtoClient

struct InstrumentCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "instrument", abstract: "Define or list instruments.",
    subcommands: [Define.self, List.self])

  struct Define: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "define", abstract: "Define an instrument; the first definition of a symbol wins.",
      discussion: "Example:\n  rialto instrument define ETH-USD --tick 0.01 --lot 0.0001 --to 127.0.0.1:7001")
    @Argument(help: "1 to 16 of A-Z 0-9 - . _ /") var symbol: String
    @Option(help: "Size of one price step, in the quote currency.") var tick = "0.01"
    @Option(help: "Size of one quantity step, in the base currency.") var lot = "0.00000001"
    @OptionGroup var nodes: NodeOptions
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      let wanted = Instrument(
        symbol: try parseSymbol(symbol), tick: try InstrumentCommand.increment(tick, "--tick"),
        lot: try InstrumentCommand.increment(lot, "--lot"))
      let client = try await nodes.connectToAny()
      let record = try await Instruments.findOrDefine(wanted, at: [client])
      await client.close()
      Output.result(json ? record.json.text : record.line)
      if record.instrument != wanted {
        Output.note("\(wanted.symbol) is already defined differently; the first definition stays")
        throw ExitCode.notGood
      }
    }
  }

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the instruments.")
    @OptionGroup var nodes: NodeOptions
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      let client = try await nodes.connectToAny()
      let records = try await client.instruments()
      await client.close()
      if json {
        Output.result(json: ["instruments": records.map(\.json)])
      } else {
        for record in records { Output.result(record.line) }
        if records.isEmpty { Output.note("none is defined; see `rialto instrument define --help`") }
      }
    }
  }

  static func increment(_ text: String, _ option: String) throws -> Increment {
    let parts = text.split(separator: ".", omittingEmptySubsequences: false)
    let decimals = parts.count == 2 ? String(parts[1]) : ""
    guard parts.count <= 2, decimals.count <= Int(Increment.scaleMax),
      let mantissa = UInt64(String(parts[0]) + decimals),
      let increment = Increment(mantissa: mantissa, scale: UInt8(decimals.count))
    else {
      throw CommandError("\(option) \(text) is not a positive decimal with at most \(Increment.scaleMax) decimals")
    }
    return increment
  }
}

extension InstrumentRecord {
  fileprivate var line: String {
    "\(instrument.symbol)  tick \(instrument.tick.decimal(Int64(1)))  lot \(instrument.lot.decimal(Int64(1)))  \(dot)"
  }

  fileprivate var json: JSONLine {
    JSONLine([
      "symbol": instrument.symbol.description, "tick": instrument.tick.decimal(Int64(1)),
      "lot": instrument.lot.decimal(Int64(1)), "dot": dot.description,
    ])
  }
}
