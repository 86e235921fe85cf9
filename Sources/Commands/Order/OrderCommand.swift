import ArgumentParser
import Inspect
import RialtoClient

struct OrderCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "order", abstract: "Place, amend, cancel and show orders.",
    subcommands: [
      OrderPlaceCommand.self, OrderCancelCommand.self, OrderAmendCommand.self, OrderCancelAllCommand.self,
      OrderCancelAfterCommand.self, OrderShowCommand.self,
    ])
}

extension Side: ExpressibleByArgument {
  public init?(argument: String) {
    switch argument.lowercased() {
    case "buy", "b": self = .buy
    case "sell", "s": self = .sell
    default: return nil
    }
  }

  public static var allValueStrings: [String] { ["buy", "sell"] }
}

extension TimeInForce: WordArgument {
  package var meaning: String? {
    switch self {
    case .goodTillCancel: "rests until it is filled or cancelled"
    case .immediateOrCancel: "any part that does not trade at once is cancelled"
    case .fillOrKill: "fills completely at once, or not at all"
    case .goodTillDate: "rests until --expire at the latest"
    }
  }
}

extension SelfTradePrevention: WordArgument {
  package var meaning: String? {
    switch self {
    case .none: "they trade"
    case .cancelNewest: "the incoming order is cancelled"
    case .cancelOldest: "the resting order is cancelled"
    case .cancelBoth: "both are cancelled"
    case .decrement: "both lose the smaller quantity, without a trade"
    }
  }
}

struct OrderReferenceOptions: ParsableArguments {
  @Argument(help: ArgumentHelp("Order id, as 'place' printed it: 2-1841.", valueName: "order")) var order: String?
  @Option(help: "The client order id instead of the order id.") var clientID: String?

  func required() throws -> OrderReference {
    if let reference = try reference() { return reference }
    throw CommandError("no order was named", advice: "give an order id, or --client-id")
  }

  func reference() throws -> OrderReference? {
    switch (order, clientID) {
    case (nil, nil): return nil
    case (let order?, nil):
      guard let dot = Dot(order) else {
        throw CommandError("'\(order)' is not an order id such as 2-1841", advice: "for your own id, use --client-id")
      }
      return .dot(dot)
    case (nil, let id?):
      return .client(try parseClientID(id))
    case (_?, _?):
      throw CommandError("both an order id and --client-id were given", advice: "name the order by one of them")
    }
  }
}

func parseClientID(_ text: String) throws -> ClientOrderID {
  guard let id = ClientOrderID(text), !id.isNone else {
    throw CommandError(
      "'\(text)' is not a valid client order id", advice: "use 1 to \(Limits.clientOrderIDBytesMax) bytes")
  }
  return id
}

// MARK: Cancel

struct OrderCancelCommand: AsyncParsableCommand, ReviewsOptions {
  static let configuration = CommandConfiguration(
    commandName: "cancel", abstract: "Cancel an order.",
    discussion: """
      Only the account that placed an order may cancel it. A cancel can reach a node before its order does. So a node \
      accepts a cancel for an unknown order id, and cancels the order when it arrives. For an unknown client order id \
      this needs --in-advance, because a later order may reuse the id.

      Examples:
        rialto order cancel 2-1841 --to 127.0.0.1:7001
        rialto order cancel --client-id my-order-7 --to 127.0.0.1:7001

      Exit codes: 0 cancelled, or will be cancelled on arrival; 1 rejected (the order had ended), refused, unknown \
      client order id, or not final in time with --wait-final; 2 error.
      """)

  @OptionGroup var target: OrderReferenceOptions
  @Flag(help: "If the client order id is still unknown, cancel the order when it arrives.")
  var inAdvance = false
  @OptionGroup var submission: SubmissionOptions

  func review(_ options: inout OptionReview) {
    options.ignores("in-advance", if: target.order != nil, "with an order id, whose cancel always waits for it")
    if target.clientID != nil { options.namesAccount(of: submission.nodes) }
  }

  func run() async throws {
    let reference = try target.required()
    let client = try await submission.nodes.connectToAny()
    var answer = try await ask(for: reference, at: client)
    if answer.order == nil, !inAdvance, case .client = reference {
      try await client.warnIfStale()
      // A later order may reuse the id, so leave no cancel waiting for it.
      throw answer.explained()
    }
    // With its stamp, so that the cancel comes after the order everywhere.
    let cancel = Cancel(account: client.account, target: reference, targetStamp: answer.order?.stamp ?? .zero)
    try await submission.submit(.cancel(cancel), to: client) { told in
      // Meanwhile it may have come.
      if answer.order == nil { answer = try await ask(for: reference, at: client) }
      let name = answer.order?.dot.description ?? target.order ?? target.clientID ?? ""
      guard submission.json else {
        let isAhead = answer.order == nil && told.isGood
        let outcome = isAhead ? "\(answer.text); it is cancelled if it arrives" : "cancel \(told.stateWord)"
        return Output.result("\(name)  \(outcome), \(told.finalityWord)")
      }
      var line = told.json
      line.add("order", name)
      line.add("known", answer.order != nil)
      Output.result(line.text)
    }
  }
}

struct OrderAnswer {
  var order: OrderDetail?
  var text = ""

  func explained() -> ExitCode { .notGood("\(text); check --account, or ask the node that accepted it") }
}

func ask(
  for reference: OrderReference, at client: RialtoClient, _ level: ReadLevel = .tentative
) async throws -> OrderAnswer {
  do throws(ClientError) {
    return OrderAnswer(order: try await client.order(reference, level: level))
  } catch {
    guard case .requestRefused(let refusal) = error, refusal.code == .notFound else { throw error }
    return OrderAnswer(text: refusal.text)
  }
}

// MARK: Show

struct OrderShowCommand: AsyncParsableCommand, ReviewsOptions {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show an order with its fills, or all open orders of the account.",
    discussion: """
      Examples:
        rialto order show 2-1841 --to 127.0.0.1:7001
        rialto order show --client-id my-order-7 --to 127.0.0.1:7001 --json
        rialto order show --to 127.0.0.1:7001
        rialto order show 2-1841 --at-least 1795287243123.4 --to 127.0.0.1:7002

      Exit codes: 0 shown; 1 no such order; 2 error.
      """)

  @OptionGroup var target: OrderReferenceOptions
  @OptionGroup var read: ReadOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<OneAccount>

  func review(_ options: inout OptionReview) {
    if target.order == nil { options.namesAccount(of: nodes) }
  }

  func run() async throws {
    let reference = try target.reference()
    let level = read.level(usual: .tentative)
    let client = try await nodes.connectToAny()
    let isStale = try await client.warnIfStale()
    if let reference {
      var answer = try await ask(for: reference, at: client, level)
      if answer.order == nil, !isStale, try await !client.warnIfStale(askingMajority: true) {
        answer = try await ask(for: reference, at: client, level)
      }
      guard let detail = answer.order else { throw answer.explained() }
      let listing = try await client.listings(level: .tentative)[detail]
      let instrument = listing?.instrument
      var fills = FillsText(detail.fills, side: detail.side, instrument: instrument)
      await fills.lookUpRates(of: detail.dot, in: detail.instrument, at: client)
      let advice = listing.map { OrderAdvice(listing: $0, side: detail.side, account: detail.account, client: client) }
      let why = json ? nil : await advice?.explanation(of: detail)
      Output.result(asJSON: json, Self.json(detail, instrument, fills), Self.lines(detail, instrument, fills, why: why))
    } else {
      let orders = try await client.openOrders(level: level)
      list(orders, try await client.listings(level: .tentative))
    }
    await client.close()
  }

  private func list(_ orders: [OrderDetail], _ instruments: [Listing]) {
    if json {
      let lines = orders.map { order -> JSONLine in
        let instrument = instruments[order]?.instrument
        return Self.json(order, instrument, FillsText(order.fills, side: order.side, instrument: instrument))
      }
      return Output.result(json: ["orders": lines])
    }
    // The stop column appears only if an order has a stop price.
    let hasStops = orders.contains { $0.stopPriceTicks != 0 }
    var table = TextTable(
      [
        ("order", .left), ("client id", .left), ("symbol", .left), ("side", .left), ("price", .right), ("open", .right),
        ("filled", .right),
      ] + (hasStops ? [("waits for", .right)] : []))
    for order in orders {
      let instrument = instruments[order]?.instrument
      table.add(
        [
          order.dot.description, order.clientOrderID.description, order.symbol.description, order.side.word,
          Self.price(order, instrument) ?? "market", instrument.quantity(order.openNow),
          instrument.quantity(order.filledLots),
        ] + (hasStops ? [order.isWaiting ? instrument.price(order.stopPriceTicks) : ""] : []))
    }
    table.lines.forEach(Output.result)
  }

  /// Nil for an order that takes any price.
  private static func price(_ order: OrderDetail, _ instrument: Instrument?) -> String? {
    switch order.type {
    case .limit, .stopLimit: instrument.price(order.priceTicks)
    case .market, .stop: nil
    }
  }

  private static func reason(_ order: OrderDetail) -> String? {
    order.rejectCause.map { "\($0)" } ?? order.cancelCause.map { "\($0)" }
  }

  private static func json(_ order: OrderDetail, _ instrument: Instrument?, _ fills: FillsText) -> JSONLine {
    var line = JSONLine([
      "id": order.dot.description, "client_id": order.clientOrderID.isNone ? nil : order.clientOrderID.description,
      "stamp": order.stamp.description, "symbol": order.symbol.description, "account": order.account.value,
      "side": order.side.word, "type": "\(order.type)", "tif": order.timeInForce.word,
      "price": price(order, instrument),
      "stop": order.stopPriceTicks == 0 ? nil : instrument.price(order.stopPriceTicks), "waiting": order.isWaiting,
      "quantity": instrument.quantity(order.quantityLots),
      "display": order.displayLots == 0 ? nil : instrument.quantity(order.displayLots),
      "expires": order.expiry == .zero ? nil : EntryText.time(order.expiry), "post_only": order.postOnly,
      "stp": order.selfTradePrevention.word, "open": instrument.quantity(order.openNow),
      "filled": instrument.quantity(order.filledLots), "status": "\(order.status)", "reason": reason(order),
      "final": order.isFinal,
    ])
    fills.add(to: &line, filledLots: order.filledLots)
    line.add("fills_omitted", order.fillsOmitted)
    line.add(present: ["quote_amount": order.quoteValue == 0 ? nil : instrument?.quoteAmount(order.quoteValue)])
    return line
  }

  private static func lines(
    _ order: OrderDetail, _ instrument: Instrument?, _ fills: FillsText, why: String?
  ) -> [String] {
    let finality = order.isFinal ? "final" : "tentative"
    let status = "\(order.status)" + (reason(order).map { " (\($0))" } ?? "") + ", " + finality
    var lines = [
      "\(order.dot)  \(order.side.word) \(instrument.quantity(order.quantityLots)) \(order.symbol) at "
        + terms(order, instrument).joined(separator: ", "),
      "status  \(status)" + (order.isWaiting ? ", waits for its stop price" : ""),
      "open    \(instrument.quantity(order.openNow))",
      "filled  \(instrument.quantity(order.filledLots))",
    ]
    if order.fillsOmitted == 0, let fee = fills.totalText { lines.append("fee     \(fee)") }
    if order.fillsOmitted == 0, let rebate = fills.rebateText { lines.append("rebate  \(rebate)") }
    if let why { lines.append("reason  \(why)") }
    if !order.clientOrderID.isNone { lines.append("client  \(order.clientOrderID)") }
    lines += fills.lines(namesRoles: true)
    if order.fillsOmitted > 0 { lines.append("  and \(order.fillsOmitted.counted("more fill"))") }
    return lines
  }

  /// Price and time in force, then what is not as usual.
  static func terms(_ order: OrderDetail, _ instrument: Instrument?) -> [String] {
    var terms = ["\(price(order, instrument) ?? "market") \(order.timeInForce.word)"]
    if order.quoteValue != 0, let instrument {
      let asset = instrument.funding?.quote.description ?? "in the quote currency"
      terms.append("for \(instrument.quoteAmount(order.quoteValue)) \(asset)")
    }
    if order.stopPriceTicks != 0 { terms.append("stop \(instrument.price(order.stopPriceTicks))") }
    if order.expiry != .zero { terms.append("until \(EntryText.time(order.expiry))") }
    if order.displayLots != 0 { terms.append("shows \(instrument.quantity(order.displayLots))") }
    if order.postOnly { terms.append("post-only") }
    if order.selfTradePrevention != .none {
      terms.append("self-trade prevention \(order.selfTradePrevention.word)")
    }
    return terms
  }
}
