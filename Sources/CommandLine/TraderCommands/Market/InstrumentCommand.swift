import ArgumentParser
import CommandSupport
import Formats
import Reports
import RialtoClient

package struct InstrumentCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "instrument", abstract: "Define, change or list instruments.",
    subcommands: [Define.self, Change.self, List.self])

  package init() {}

  struct Define: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "define", abstract: "Define an instrument; the first definition of a symbol wins.",
      discussion: """
        The orders of a funded instrument must be covered by the account's balance; see `rialto funds`. An instrument \
        is funded by default in a secure cluster, and if you give assets, fees or a minimum. The command waits until \
        the definition is final.

        Fees and the minimum order value are 0 unless you give them. A fee is taken from what an order receives: the \
        rate times that amount, to 18 decimals. `rialto instrument set` adds price bands, and price and quantity steps \
        that are coarser than tick and lot.

        Examples:
          rialto instrument define ETH-USD --tick 0.01 --lot 0.0001
          rialto instrument define BTC-USD --funded --maker-fee 0.001 \\
            --taker-fee 0.002 --min-notional 5

        Exit codes: 0 the instrument has this definition, whether it is new or existed before; 1 it already has a \
        different definition, or the outcome is not known; 2 error.
        """)
    @Argument(help: "The symbol: 1 to 16 of the characters A-Z 0-9 - . _ /") var symbol: String
    @Option(help: "Tick size: the smallest price increment, in the quote currency.") var tick = "0.01"
    @Option(help: "Lot size: the smallest quantity increment, in the base currency.") var lot = "0.00000001"
    @Flag(help: "Check and settle its orders in the ledger.") var funded = false
    @Flag(help: "Let its orders trade without money: they need none, and move none.") var unfunded = false
    @Option(help: ArgumentHelp("The base asset, which is traded. (default: BTC for BTC-USD)", valueName: "asset"))
    var base: String?
    @Option(
      help: ArgumentHelp("The quote asset, in which prices are stated. (default: USD for BTC-USD)", valueName: "asset"))
    var quote: String?
    @OptionGroup var terms: TermsOptions
    @OptionGroup(visibility: .private) var trading: TradingTermsOptions
    @OptionGroup var final: FinalOptions<AllAccounts>

    private var asksForMoney: Bool { funded || base != nil || quote != nil || !terms.isEmpty }

    func validate() throws {
      guard !unfunded || !asksForMoney else {
        throw ValidationError("--unfunded excludes --funded, assets, fees and a minimum.")
      }
    }

    func instrument(isFunded: Bool) throws -> Instrument {
      guard trading.isEmpty else {
        throw CommandError(
          "a definition has no status, steps or price bands",
          advice: "define \(symbol) without them, then give them to `rialto instrument set \(symbol)`")
      }
      var instrument = Instrument(
        symbol: try parseSymbol(symbol), tick: try InstrumentCommand.increment(tick, "--tick"),
        lot: try InstrumentCommand.increment(lot, "--lot"))
      guard isFunded else { return instrument }
      instrument.funding = try Funding(
        for: instrument.symbol, base: base, quote: quote,
        advice: "name them with --base and --quote"
          + (asksForMoney ? "" : ", or give --unfunded for a market without money"))
      var listing = Listing(dot: .none, instrument: instrument)
      listing.apply(try terms.parsed())
      if !instrument.isValid, let error = RejectCause.invalidInstrument.explanation(account: .fees) { throw error }
      return listing.instrument
    }

    func run() async throws {
      var wanted = try instrument(isFunded: asksForMoney)
      let client = try await final.nodes.connectToAny()
      if !asksForMoney, !unfunded, try await client.isOfSecureCluster() { wanted = try instrument(isFunded: true) }
      _ = try await Instruments.findOrDefine(wanted, at: [client], timeout: final.timeout)
      // A definition that was only found may have changed since.
      try await client.requireCurrent()
      let listing = try await Instruments.listing(symbol, at: client)
      await client.close()
      Output.result(final.json ? listing.json.text : listing.line)
      if listing.instrument != wanted {
        Output.note("\(wanted.symbol) is already defined differently; the first definition stays")
        if wanted.funding != nil {
          Output.note("`rialto instrument set` changes fees and minimum, or delists it to free its symbol")
          if listing.instrument.funding == nil { Output.note("it moves no money; give --unfunded if that is meant") }
        }
        throw ExitCode.notGood
      }
      if let warning = listing.instrument.roundedFeesWarning { Output.note(warning) }
    }
  }

  struct Change: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "set", abstract: "Change an instrument's status, fees, steps or bands.",
      discussion: """
        While an instrument is cancel-only, orders can be cancelled or reduced, and nothing trades. While it is \
        post-only, orders may rest, and an order that would trade is rejected. Delisting cannot be undone: it cancels \
        all orders and frees the symbol. New fees apply to all later fills, of open orders too. The command waits \
        until the change is final.

        A step is a multiple of the tick or lot. Each bound of a price band is a factor that multiplies the last \
        trade's price, or none; before the first trade, a band has no effect. The book rejects an order whose limit \
        price is outside the band, and cancels an incoming order before it would fill outside the band. Resting orders \
        stay as they are. The command warns if the new settings keep the market from trading.

        An instrument that was defined before all nodes supported exact fees rounds each fee up: a buyer's fee to a \
        whole lot, and a seller's fee to a multiple of tick × lot. --fees exact turns this rounding off, and cannot be \
        undone.

        Examples:
          rialto instrument set BTC-USD --status cancel-only
          rialto instrument set BTC-USD --taker-fee 0.0015 --min-notional 10
          rialto instrument set BTC-USD --fees exact
          rialto instrument set BTC-USD --price-band 0.05 --limit-bid-down none
          rialto instrument set BTC-USD --price-step 0.5 --quantity-step 0.001

        Exit codes: 0 changed; 1 rejected, refused, or the outcome is not known; 2 error.
        """)
    @Argument(help: "The instrument.") var symbol: String
    @OptionGroup var trading: TradingTermsOptions
    @Option(help: "Round fees only to 18 decimals from now on.") var fees: FeeRounding?
    @OptionGroup var terms: TermsOptions
    @OptionGroup var final: FinalOptions<AllAccounts>

    func validate() throws {
      guard !trading.isEmpty || fees != nil || !terms.isEmpty else {
        throw ValidationError(
          "Give a new --status, --maker-fee, --taker-fee, --fees or --min-notional, a step or a band.")
      }
      guard terms.makerFee != nil || terms.takerFee != nil else { return }
      if let account = final.nodes.givenAccount {
        throw ValidationError(
          "This would change \(symbol) for all accounts, not only for \(account): leave --account out. "
            + "`rialto account set` gives one account its own fees.")
      }
    }

    func run() async throws {
      var change = try terms.parsed()
      let client = try await final.nodes.connectToAny()
      var listing = try await Instruments.listing(symbol, at: client)
      (change.instrument, change.tradingStatus, change.makesFeesExact) = (listing.dot, trading.status, fees == .exact)
      change.terms = try trading.parsed(for: listing.instrument)
      let outcome = try await final.outcome(check: "instrument list --all") {
        try await client.execute(.change(change), timeoutMilliseconds: $0)
      }
      var warnings: [String] = []
      if outcome.rejectCause == nil {
        listing.apply(change)
        warnings = await MarketReview.warnings(after: change, of: listing, at: client) { "--" + $0.word }
      }
      await client.close()
      var line = listing.json
      line.add("reason", outcome.rejectCause.map { "\($0)" })
      line.add("warnings", warnings)
      Output.result(asJSON: final.json, line, [listing.line])
      warnings.forEach(Output.warning)
      if let reason = outcome.rejectCause {
        Output.errorLine(reason.explanation(account: client.account) ?? CommandError("rejected: \(reason)"))
        throw ExitCode.notGood
      }
      if change.makerFee ?? change.takerFee != nil, let warning = listing.instrument.roundedFeesWarning {
        Output.note(warning)
      }
    }
  }

  struct List: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "list", abstract: "List the instruments with their status, fees, steps and bands.")
    @Flag(help: "List delisted instruments, too.") var all = false
    @OptionGroup var nodes: NodeOptions<AllAccounts>
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func run() async throws {
      let client = try await nodes.connectToRead()
      let known = try await client.listings(level: .tentative)
      await client.close()
      let listings = known.filter { all || $0.tradingStatus != .delisted }
      Output.result(asJSON: json, JSONLine(["instruments": listings.map(\.json)]), listings.map(\.line))
      guard !json, listings.isEmpty else { return }
      Output.note(
        known.isEmpty ? "none is defined; see `rialto instrument define --help`" : "all are delisted; see --all")
    }
  }

  static func increment(_ text: String, _ option: String) throws -> Increment {
    guard let increment = DecimalText(String(text.trimmingPrefix("+")))?.increment else {
      throw CommandError("\(option) \(text) is not a positive decimal with at most \(Increment.scaleMax) decimals")
    }
    return increment
  }
}
