import ArgumentParser
import CommandSupport
import Inspect
import RialtoClient

struct OrderShowCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "show", abstract: "Show an order with its fills, an order list, or the orders of the account.",
    discussion: """
      Identify an order list like an order, by its id or its client id. For a trailing stop the command shows the best \
      trade price so far, and the price that would trigger the stop now.

      Without an order, the command lists the open orders. With --all it adds the ended ones among the account's \
      newest 1,000 orders in each instrument.

      Examples:
        rialto order show 2-1841 --to 127.0.0.1:7001
        rialto order show --client-id my-order-7 --to 127.0.0.1:7001 --json
        rialto order show --all --to 127.0.0.1:7001
        rialto order show 2-1841 --at-least 1795287243123.4 --to 127.0.0.1:7002

      Exit codes: 0 shown; 1 no such order; 2 error, or a stale node without --tentative or --at-least.
      """)

  @OptionGroup var target: OrderReferenceOptions
  @Flag(help: "List filled, cancelled, expired and rejected orders too.") var all = false
  @OptionGroup var read: ReadOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false
  @OptionGroup var nodes: NodeOptions<OneAccount>

  func validate() throws {
    guard !all || target.order == nil && target.clientID == nil else {
      throw ValidationError("--all is for the list of orders. An order that you name is shown in any status.")
    }
  }

  func run() async throws {
    let reference = try target.reference()
    let level = read.level(usual: .tentative)
    let client = try await nodes.connectToTrade()
    let isStale = try await client.requireCurrent(unless: read.acceptsOld)
    if let reference {
      var answer = try await askForOrderOrList(reference, at: client, level)
      try await answer.confirm(reference, at: client, level)
      // A tentative answer promises only the node's own state.
      if read.tentative, let cause = answer.doubt.take(), !isStale { client.warnOfStaleness(cause) }
      guard let detail = answer.order else { throw answer.explained() }
      try await show(detail, isList: answer.isList, at: client, level)
    } else {
      try await nodes.accountCheck.requireNamedIfFunded(at: client)
      let orders = all ? try await client.ordersWithEnded(level: level) : try await client.openOrders(level: level)
      let listings = try await client.listings(level: .tentative)
      show(orders.map { ShownOrder($0, listings[$0]?.instrument) })
    }
    await client.close()
  }

  private func show(_ detail: OrderDetail, isList: Bool, at client: RialtoClient, _ level: ReadLevel) async throws {
    let listing = try await client.listings(level: .tentative)[detail]
    var list = isList || !json ? ShownList(of: detail) : nil
    try await list?.readOrders(at: client, level)
    await list?.lookUpRates(in: listing?.instrument, at: client)
    if isList, let list { return Output.result(asJSON: json, list.json, list.lines) }
    let order = await ShownOrder(detail, listing?.instrument, at: client)
    let advice = listing.map { OrderAdvice(listing: $0, side: detail.side, account: detail.account, client: client) }
    let why = json ? nil : await advice?.explanation(of: detail)
    let listLines = list.map { ["list    \($0.name)"] + $0.orderLines(withFills: false) } ?? []
    Output.result(asJSON: json, order.json, order.lines(why: why) + listLines)
  }

  private func show(_ orders: [ShownOrder]) {
    if json { return Output.result(json: ["orders": orders.map(\.json)]) }
    // These columns appear only if an order needs them.
    let hasStops = orders.contains { $0.detail.stopPriceTicks != 0 || $0.waitsFor != nil }
    let hasLists = orders.contains { !$0.detail.list.isNone }
    var columns: [(String, TextTable.Alignment)] = [
      ("order", .left), ("client id", .left), ("symbol", .left), ("side", .left), ("price", .right), ("open", .right),
      ("filled", .right),
    ]
    if all { columns.append(("status", .left)) }
    if hasStops { columns.append(("waits for", .right)) }
    if hasLists { columns.append(("list", .left)) }
    var table = TextTable(columns)
    for shown in orders {
      let (order, instrument) = (shown.detail, shown.instrument)
      var cells = [
        order.dot.description, order.clientOrderID.description, order.symbol.description, order.side.word,
        shown.price ?? "market", instrument.quantity(order.openNow), instrument.quantity(order.filledLots),
      ]
      if all { cells.append(shown.status + (order.isFinal ? "" : ", tentative")) }
      if hasStops { cells.append(shown.waitsFor ?? "") }
      if hasLists { cells.append(ShownList(of: order)?.name ?? "") }
      table.add(cells)
    }
    table.lines.forEach(Output.result)
  }
}
