import ArgumentParser
import CommandSupport
import Foundation
import Inspect
import RialtoClient

struct OrderPlaceCommand: AsyncParsableCommand, ReviewsOptions {
  static let configuration = CommandConfiguration(
    commandName: "place", abstract: "Place an order and print its final result.",
    discussion: """
      Prices and quantities are decimals and must be multiples of the instrument's tick and lot, and of its steps; \
      nothing is rounded.

      A --stop order stays hidden until a trade reaches its stop price. It then enters as a market order (--market) or \
      a limit order (--price). --display shows only part of the quantity at a time. --expire takes a duration (500ms, \
      30s, 5m, 12h, 7d), counted from when the node accepts the order, or a time (2026-11-21T18:00:00Z) on the \
      cluster's clock. A --post-only order is rejected if it would trade at once. --stp decides what happens if the \
      order would trade with another order of the same account.

      --take-profit waits in the other direction: a sell for a trade at or above its price, a buy at or below. --trail \
      makes a trailing stop: a sell triggers once the price has fallen that far from its highest trade, a buy once it \
      has risen that far from its lowest. Tracking begins at once, or at the --stop or --take-profit price. \
      Take-profits and trailing stops enter as market orders unless you give a --price. For a stop-loss and a \
      take-profit together, see `order oco`.

      With --market --in-quote the number is an amount of the quote currency: the order spends or receives at most \
      that much before fees. In a funded instrument the account's free balance must cover the order.

      Examples:
        rialto order place buy 0.5 BTC-USD --price 64250.25 --to 127.0.0.1:7001
        rialto order place sell 1 --market --to 127.0.0.1:7001
        rialto order place buy 100 BTC-USD --market --in-quote --account 7
        rialto order place sell 2 --price 64000 --tif fok --to 127.0.0.1:7001
        rialto order place sell 1 --market --stop 63000 --to 127.0.0.1:7001
        rialto order place sell 1 BTC-USD --take-profit 70000
        rialto order place sell 1 BTC-USD --trail 1.5%
        rialto order place buy 9 --price 64000 --display 0.5 --expire 30s \\
          --to 127.0.0.1:7001
        rialto order place buy 1 --price 63990 --post-only --stp decrement \\
          --to 127.0.0.1:7001
        rialto order place buy 1 --price 64000 --client-id bid-1 \\
          --to 127.0.0.1:7001

      The command waits until the result is final. If that takes too long, it prints the tentative result; the order \
      may then still take effect. A retry with the same --client-id is safe.

      Exit codes: 0 accepted, and final; 1 rejected, refused, or not final in time; 2 error.
      """)

  @Argument(help: "buy or sell.") var side: Side
  @Argument(help: "Quantity, in units of the base currency.") var quantity: String
  @Argument(help: "Instrument; optional if there is only one.") var symbol: String?
  @Option(help: "Limit price, in units of the quote currency.") var price: String?
  @Flag(help: "Place a market order; any unfilled part is cancelled.") var market = false
  @Flag(help: "With --market: the quantity is an amount of the quote currency.") var inQuote = false
  @Option(help: "Stop price: wait until a trade reaches it.") var stop: String?
  @Option(
    help: ArgumentHelp(
      "Wait until a trade reaches this price, which is better than the current price.", valueName: "price"))
  var takeProfit: String?
  @Option(
    help: ArgumentHelp("Trailing stop: follow the best trade at this distance, such as 1.5%.", valueName: "percent"),
    transform: Trail.parse)
  var trail: Trail?
  @Option(help: "Time in force. (default: gtc; ioc with --market; gtd with --expire)") var tif: TimeInForce?
  @Option(help: ArgumentHelp("When the order expires.", valueName: "duration or time")) var expire: String?
  @Option(help: "Iceberg order: show at most this quantity at a time.") var display: String?
  @Flag(help: "Reject the order if it would trade at once.") var postOnly = false
  @Option(help: "Self-trade prevention mode. (default: none)") var stp: SelfTradePrevention?
  @Option(help: "Your own id for the order. It makes a retry idempotent, normally for ten minutes.")
  var clientID: String?
  @OptionGroup var submission: SubmissionOptions

  func validate() throws {
    guard stop == nil || takeProfit == nil else {
      throw ValidationError(
        "One order cannot have both --stop and --take-profit. Use `rialto order oco` for a position that you hold, "
          + "or `rialto order bracket` to open one.")
    }
    guard isMarket != (price != nil) else {
      throw ValidationError(
        stop == nil
          ? "Give a limit --price, or --market."
          : "Say what the stop becomes when its price is reached: a limit order (--price) or a market order (--market)."
      )
    }
    if let expire, Expiry(expire) == nil {
      throw ValidationError(
        "--expire: '\(expire)' is neither a duration such as 30s nor a time such as 2026-11-21T18:00:00Z. "
          + "For a duration, \(TimeSpan.advice).")
    }
    if let flaw { throw ValidationError(flaw) }
  }

  /// Whether it waits for a trigger.
  private var waits: Bool { stop != nil || takeProfit != nil || trail != nil }
  /// A take-profit or a trailing stop needs no `--market`.
  private var isMarket: Bool { market || price == nil && (takeProfit != nil || trail != nil) }

  /// `--tif`, or its default for this kind of order.
  private var timeInForce: TimeInForce {
    if let tif { return tif }
    if expire != nil { return .goodTillDate }
    return market && !waits ? .immediateOrCancel : .goodTillCancel
  }

  /// The message for an invalid combination of options. The book would reject it with less advice.
  private var flaw: String? {
    let rests = timeInForce.rests
    let triggers = "--stop, --take-profit or --trail"
    if inQuote, !market || waits { return "--in-quote is for --market orders without \(triggers)." }
    if market, !waits, rests {
      return "A market order does not wait: --tif must be ioc or fok, and --expire needs --price or --stop."
    }
    if timeInForce == .goodTillDate, expire == nil {
      return "--tif gtd needs --expire, such as 30s or 2026-11-21T18:00:00Z."
    }
    if timeInForce != .goodTillDate, expire != nil { return "--expire is for --tif gtd; leave --tif out." }
    if postOnly, market || waits { return "--post-only is for limit orders without \(triggers)." }
    if postOnly, !rests { return "--post-only is for orders that rest: --tif must be gtc or gtd." }
    if display != nil, isMarket { return "--display is for limit orders: give a --price." }
    if display != nil, !rests { return "--display is for orders that rest: --tif must be gtc or gtd." }
    return nil
  }

  func review(_ options: inout OptionReview) {
    options.doubtsMinutes(of: "expire")
  }

  func run() async throws {
    let id = try clientID.map(parseClientID) ?? .none
    let client = try await submission.nodes.connectToTrade()
    let listing = try await Instruments.listing(symbol, at: client)
    let record = listing.record
    if record.instrument.funding != nil { try submission.nodes.accountCheck.requireNamed() }
    // This machine's clock may show anything.
    let clock = expire == nil && id.isNone ? NodeClock.machine : try await client.clock()
    if case .at? = expire.flatMap({ Expiry($0) }), let difference = ClockDifference.words(clock) {
      Output.note("\(difference); --expire uses the cluster's clock")
    }
    let now = clock.nowMilliseconds
    var order = try order(record, account: client.account, nowMilliseconds: now)
    order.clientOrderID = id
    if !id.isNone {
      order.clientTimeMilliseconds = now
      // A retry must keep the first order's expiry to count as the same order. An old order's id is free again.
      if case .after? = expire.flatMap({ Expiry($0) }),
        let first = (try? await ask(for: .client(id), at: client))?.order, first.expiry != .zero,
        first.stamp.milliseconds + Limits.clientOrderIDWindowMilliseconds > order.clientTimeMilliseconds
      {
        order.expiry = first.expiry
      }
    }
    let advice = OrderAdvice(listing: listing, side: side, account: client.account, client: client)
    try await submission.submit(.order(order), to: client, advice: advice) { submitted in
      var fills = FillsText(submitted.fills, side: side, instrument: record.instrument)
      await fills.lookUpRates(of: submitted.isFinal ? submitted.dot : nil, in: record.dot, at: client)
      if order.isStop, let update = submitted.update,
        update.state.isTerminal || update.openLots + update.filledLots < order.quantityLots
      {
        let placed = submitted.repeated ?? submitted.dot
        await submitted.warnOfStops(among: [placed], asked: [order], lot: record.instrument.lot, at: client)
      }
      show(submitted, fills, lot: record.instrument.lot)
    }
  }

  /// The order that was asked for, without its id.
  /// - Throws: `CommandError` for what is not on the instrument's grid, or out of range.
  func order(_ record: InstrumentRecord, account: AccountID, nowMilliseconds: UInt64) throws -> Order {
    let (instrument, lot) = (record.instrument, record.instrument.lot)
    let protection = Protection(isTakeProfit: takeProfit != nil, trailingBasisPoints: trail?.basisPoints ?? 0)
    var order = Order(
      instrument: record.dot, account: account, side: side,
      type: isMarket ? (waits ? .stop : .market) : (waits ? .stopLimit : .limit), timeInForce: timeInForce,
      priceTicks: try instrument.ticks(price, "price") ?? 0,
      quantityLots: try instrument.lots(inQuote ? nil : quantity, "quantity") ?? 0,
      selfTradePrevention: stp ?? .none, postOnly: postOnly,
      stopPriceTicks: try instrument.ticks(stop ?? takeProfit, protection.stopWord) ?? 0,
      displayLots: try instrument.lots(display, "display") ?? 0,
      expiry: try expire.flatMap { Expiry($0) }?.stamp(nowMilliseconds: nowMilliseconds) ?? .zero)
    order.protection = protection
    if inQuote { order.quoteValue = try quoteValue(in: record.instrument) }
    if order.displayLots > order.quantityLots {
      throw CommandError(
        "display: \(lot.decimal(order.displayLots)) is more than the quantity \(lot.decimal(order.quantityLots))",
        advice: "show less, or leave --display out to show everything")
    }
    return order
  }

  private func quoteValue(in instrument: Instrument) throws -> Int64 {
    guard let value = instrument.quoteValue(of: try parseAmount(quantity, "amount", mayBeZero: false)), value > 0 else {
      let range = [1, Limits.quoteValueMax].map(instrument.quoteAmount)
      throw CommandError("amount: \(quantity) is out of range; it must be from \(range[0]) to \(range[1])")
    }
    return value
  }

  private func show(_ submitted: SubmissionResult, _ fills: FillsText, lot: Increment) {
    guard submission.json else {
      var line = "\(submitted.dot)  \(submitted.stateWord)"
      if let update = submitted.update {
        if update.filledLots > 0 { line += "  filled \(lot.decimal(update.filledLots))" }
        if update.state == .open || update.state == .partiallyFilled {
          line += "  open \(lot.decimal(update.openNow))"
        }
      }
      if let fee = fills.totalText { line += "  fee \(fee)" }
      if let rebate = fills.rebateText { line += "  rebate \(rebate)" }
      line += ", \(submitted.finalityWord)"
      Output.result(line)
      fills.lines(namesRoles: false).forEach(Output.result)
      return
    }
    var line = submitted.json
    if let update = submitted.update {
      line.add("filled", lot.decimal(update.filledLots))
      line.add("open", lot.decimal(update.openNow))
      fills.add(to: &line, filledLots: update.filledLots)
    }
    Output.result(line.text)
  }
}

/// The expiry of an order as given on the command line: a duration or an absolute time.
enum Expiry: Hashable {
  case after(milliseconds: UInt64)
  case at(milliseconds: UInt64)

  /// The most milliseconds that a timestamp can hold.
  private static let millisecondsMax: UInt64 = (1 << 48) - 1

  /// - Returns: nil if `text` is neither a duration (`30s`) nor a time (ISO 8601, with its zone).
  init?(_ text: String) {
    if let span = TimeSpan(argument: text) {
      self = .after(milliseconds: span.milliseconds)
    } else if let milliseconds = EntryText.milliseconds(text) {
      self = .at(milliseconds: milliseconds)
    } else {
      return nil
    }
  }

  /// - Throws: `CommandError` for a time that has passed.
  func stamp(nowMilliseconds: UInt64) throws -> Stamp {
    switch self {
    case .after(let milliseconds):
      return Stamp(milliseconds: min(nowMilliseconds + milliseconds, Self.millisecondsMax))
    case .at(let milliseconds):
      let stamp = Stamp(milliseconds: milliseconds)
      guard milliseconds > nowMilliseconds else {
        let now = EntryText.time(Stamp(milliseconds: nowMilliseconds))
        throw CommandError(
          "expire: \(EntryText.time(stamp)) has passed; it is \(now)",
          advice: "give a later time, or a duration such as 30s"
        )
      }
      return stamp
    }
  }
}
