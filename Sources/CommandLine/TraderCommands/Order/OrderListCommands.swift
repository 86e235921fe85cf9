import ArgumentParser
import CommandSupport
import RialtoClient

struct OrderOCOCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "oco", abstract: "Place a stop-loss and a profit target, of which only one trades.",
    discussion: """
      One cancels the other (OCO): the first leg that trades, even in part, or triggers cancels the other leg. Both \
      legs share the same locked funds. The target is a post-only limit order (--price) or a take-profit \
      (--take-profit). The stop-loss needs --stop, --trail or both. A sell has its target above the last trade and its \
      stop below; a buy has them the other way round.

      Examples:
        rialto order oco sell 1 BTC-USD --price 70000 --stop 55000
        rialto order oco sell 1 BTC-USD --take-profit 70000 --trail 1.5%
        rialto order oco sell 1 --price 70000 --stop 55000 --stop-limit 54900

      `order show` and `order cancel` accept the list's id or its --client-id. A cancel of either leg cancels both.

      Exit codes: 0 accepted, and final; 1 rejected, refused, or not final in time; 2 error.
      """)

  @Argument(help: "buy or sell.") var side: Side
  @Argument(help: "Quantity, in units of the base currency.") var quantity: String
  @Argument(help: "Instrument; optional if there is only one.") var symbol: String?
  @Option(help: "Price of a target that rests in the book as a post-only limit order.") var price: String?
  @OptionGroup var exits: ExitOptions
  @OptionGroup var placement: ListOptions

  func validate() throws {
    guard (price == nil) != (exits.takeProfit == nil) else {
      throw ValidationError("Give one target: a limit --price that rests in the book, or a --take-profit price.")
    }
    guard exits.hasStopLoss else { throw ValidationError("Give a stop-loss: a --stop price, a --trail, or both.") }
  }

  func run() async throws { try await placement.place(in: symbol, list) }

  func list(_ record: InstrumentRecord, account: AccountID) throws -> OrderList {
    let lots = try record.instrument.lots(quantity, "quantity") ?? 0
    let shared = placement.order(record, account, side, lots: lots)
    return OrderList(.oco, try exits.orders(like: shared, limit: price, "price", in: record.instrument))
  }
}

struct OrderBracketCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "bracket", abstract: "Place a limit order with exits that follow once it is filled.",
    discussion: """
      The book holds the exits until the entry at --price is completely filled; a partial fill is not protected. It \
      then places them on the other side. With a target (--take-profit or --exit-price) and a stop-loss (--stop, \
      --trail or both) they are an OCO, as with `order oco`. A target alone, or a stop-loss alone, is also allowed.

      The exits lock funds only when they are placed, and shrink to what the free balance covers then. A buy pays its \
      fee from what it receives, so it leaves less to sell than was bought.

      Examples:
        rialto order bracket buy 1 BTC-USD --price 60000 --take-profit 70000 \\
          --stop 55000
        rialto order bracket buy 1 --price 60000 --exit-price 70000 --trail 2% \\
          --exit-quantity 0.5
        rialto order bracket sell 1 --price 60000 --stop 62000 --stop-limit 62100

      `order show` and `order cancel` accept the list's id or its --client-id. A cancel of any order cancels all.

      Exit codes: 0 accepted, and final; 1 rejected, refused, filled at once with its exits refused, or not final in \
      time; 2 error.
      """)

  @Argument(help: "buy or sell: the side of the entry.") var side: Side
  @Argument(help: "Quantity, in units of the base currency.") var quantity: String
  @Argument(help: "Instrument; optional if there is only one.") var symbol: String?
  @Option(help: "Limit price of the entry.") var price: String
  @Flag(help: "Reject the list if the entry would trade at once.") var postOnly = false
  @Option(help: ArgumentHelp("Price of a target that is a limit order; post-only in an OCO.", valueName: "price"))
  var exitPrice: String?
  @OptionGroup var exits: ExitOptions
  @Option(help: ArgumentHelp("Quantity of the exits. (default: the entry's)", valueName: "quantity"))
  var exitQuantity: String?
  @OptionGroup var placement: ListOptions

  func validate() throws {
    guard exitPrice == nil || exits.takeProfit == nil else {
      throw ValidationError("Give one target: an --exit-price that rests in the book, or a --take-profit price.")
    }
    guard exitPrice != nil || exits.takeProfit != nil || exits.hasStopLoss else {
      throw ValidationError(
        "Give an exit: --take-profit, --exit-price, --stop or --trail. For an order without one, use `order place`.")
    }
  }

  func run() async throws { try await placement.place(in: symbol, list) }

  func list(_ record: InstrumentRecord, account: AccountID) throws -> OrderList {
    let instrument = record.instrument
    var entry = placement.order(record, account, side, lots: try instrument.lots(quantity, "quantity") ?? 0)
    (entry.priceTicks, entry.postOnly) = (try instrument.ticks(price, "price") ?? 0, postOnly)
    let lots = try instrument.lots(exitQuantity, "exit-quantity") ?? entry.quantityLots
    let shared = placement.order(record, account, side.opposite, lots: lots)
    let held = try exits.orders(like: shared, limit: exitPrice, "exit-price", in: instrument)
    return OrderList(held.count == 1 ? .oto : .otoco, [entry] + held)
  }
}

/// The options for the orders that close a position: a profit target, a stop-loss, or both.
struct ExitOptions: ParsableArguments {
  @Option(help: ArgumentHelp("Price of a target that waits until a trade reaches it.", valueName: "price"))
  var takeProfit: String?
  @Option(help: ArgumentHelp("Limit price of the take-profit once it triggers. (default: market)", valueName: "price"))
  var takeProfitLimit: String?
  @Option(help: ArgumentHelp("Stop price of the stop-loss; with --trail, where tracking begins.", valueName: "price"))
  var stop: String?
  @Option(
    help: ArgumentHelp("The stop-loss follows the best trade at this distance, such as 1.5%.", valueName: "percent"),
    transform: Trail.parse)
  var trail: Trail?
  @Option(help: ArgumentHelp("Limit price of the stop-loss once it triggers. (default: market)", valueName: "price"))
  var stopLimit: String?

  var hasStopLoss: Bool { stop != nil || trail != nil }

  func validate() throws {
    if takeProfitLimit != nil, takeProfit == nil { throw ValidationError("--take-profit-limit needs --take-profit.") }
    if stopLimit != nil, !hasStopLoss { throw ValidationError("--stop-limit needs --stop or --trail.") }
  }

  /// The target, then the stop-loss, as far as they were asked for.
  /// - Parameters:
  ///   - shared: a limit order without a price.
  ///   - limit: the price of a target that rests in the book, from the option `name`.
  /// - Throws: `CommandError` for a price that is off the grid, or on the wrong side of the other one.
  func orders(like shared: Order, limit: String?, _ name: String, in instrument: Instrument) throws -> [Order] {
    func waiting(_ protection: Protection, _ name: String, _ trigger: String?, limit: String?) throws -> Order {
      var order = shared
      (order.type, order.protection) = (limit == nil ? .stop : .stopLimit, protection)
      order.stopPriceTicks = try instrument.ticks(trigger, name) ?? 0
      order.priceTicks = try instrument.ticks(limit, name + "-limit") ?? 0
      return order
    }
    var orders: [Order] = []
    if let ticks = try instrument.ticks(limit, name) {
      orders.append(shared)
      (orders[0].priceTicks, orders[0].postOnly) = (ticks, hasStopLoss)
    } else if takeProfit != nil {
      orders.append(try waiting(Protection(isTakeProfit: true), "take-profit", takeProfit, limit: takeProfitLimit))
    }
    guard hasStopLoss else { return orders }
    orders.append(try waiting(Protection(trailingBasisPoints: trail?.basisPoints ?? 0), "stop", stop, limit: stopLimit))
    guard orders.count == 2, OrderList(.oco, orders).flaw == .legPrices else { return orders }
    let target = limit != nil ? name : takeProfitLimit != nil ? "take-profit-limit" : "take-profit"
    let prices = orders.map { instrument.tick.decimal($0.legTicks) }
    throw CommandError(
      "--stop \(prices[1]) must be \(shared.side == .sell ? "below" : "above") --\(target) \(prices[0]), "
        + "since both orders \(shared.side.word)", advice: "check the side, or swap the prices")
  }
}
