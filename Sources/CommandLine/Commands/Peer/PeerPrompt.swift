import CommandSupport
import Formats
import Grammar
import Reports
import RialtoClient
import RialtoPeer
import Server
import TraderCommands

/// Runs the commands that a peer reads from stdin, one after the other. The trader reports what becomes of orders.
struct PeerPrompt {
  static let help = [
    "buy 0.5 @ 60000  place a limit order; also sell",
    "sell 1 market    place a market order; also buy",
    "cancel ID        cancel an order, by an id such as 0-3",
    "book             show the best bids and asks",
    "orders           show this peer's open orders, and those that ended last",
    "peers            show the members of the cluster",
    "random off       stop the random orders; `random on` starts them",
    "help             show this text",
    "An order may end with: stop PRICE, ioc, fok, post-only, until 30 s, id NAME.",
    "Ctrl-C leaves the cluster.",
  ]
  /// Each command, with an example for its errors.
  private static let examples: KeyValuePairs = [
    "buy": "`buy 0.5 @ 60000` or `buy 1 market`", "sell": "`sell 0.5 @ 60000` or `sell 1 market`",
    "cancel": "`cancel 0-3`, with an id from `orders`", "book": "`book`", "orders": "`orders`", "peers": "`peers`",
    "random": "`random off` or `random on`", "help": "`help`",
  ]
  private static let bookDepth = 10
  private static let retryPause = Duration.milliseconds(50)

  private let name: String
  private let trader: SelfTrader
  private let outline: LatestOutline
  private let input = InputLines()

  init(of name: String, trader: SelfTrader, outline: LatestOutline) {
    (self.name, self.trader, self.outline) = (name, trader, outline)
  }

  /// Cancelling the task restores the terminal.
  func start() -> Task<Void, Never> {
    if input.hasPrompt { Output.result("type `help` for the commands") }
    return Task { await input.forEach { await answer($0) } }
  }

  private func answer(_ line: String) async {
    guard line.utf8.count <= InputLines.bytesMax else {
      return Output.errorLine("a line may have at most \(InputLines.bytesMax.grouped) bytes; this one was not run")
    }
    guard !line.utf8.contains(0) else {
      return Output.errorLine("this line has a zero byte, as UTF-16 has, and was not run; save the input as UTF-8")
    }
    // A file may begin with a byte order mark, and a line from the README with the prompt.
    var words = ScenarioWords(line.drop { $0 == "\u{feff}" || $0 == ">" })
    guard let command = try? words.keyword("a command") else { return }
    do {
      let lines = try await run(command, &words)
      // As one text, so that no other line splits a table.
      if !lines.isEmpty { Output.verbatim(lines.map(\.printable).joined(separator: "\n")) }
    } catch let error as ScenarioError {
      Output.errorLine("\(error.problem); try \(Self.examples.first { $0.key == command }?.value ?? "`help`")")
    } catch {
      if !Task.isCancelled { Output.errorLine("\(command): \((error as? ClientError)?.cause ?? "\(error)")") }
    }
  }

  /// - Returns: the lines to print.
  private func run(_ command: String, _ words: inout ScenarioWords) async throws -> [String] {
    switch command {
    case "buy", "sell":
      try await place(command == "buy" ? .buy : .sell, &words)
      return []
    case "cancel":
      let order = OrderName(try words.word("an order's id"))
      try words.end()
      try await cancel(order)
      return []
    case "book":
      try words.end()
      return try await book()
    case "orders":
      try words.end()
      return try await orders()
    case "peers":
      try words.end()
      return try await peers()
    case "random":
      let isOn: Bool = try words.choice(["on": true, "off": false])
      try words.end()
      await trader.setRandom(isOn)
      return ["random orders are \(isOn ? "on" : "off")"]
    case "help", "?": return Self.help
    case "quit", "exit", "leave", "stop", "q": throw CommandError("no such command; Ctrl-C leaves the cluster")
    default:
      let similar = Self.examples.map(\.key).similar(to: command).first
      throw CommandError("no such command; " + (similar.map { "did you mean `\($0)`?" } ?? "`help` lists them"))
    }
  }

  // MARK: Orders

  private func place(_ side: Side, _ words: inout ScenarioWords) async throws {
    let session = try await session()
    let (account, instrument) = (session.client.account, session.market.instrument)
    words.market = instrument
    let parsed = try ParsedOrder(side, account, &words)
    try words.end()
    guard parsed.order.account == account, parsed.symbol ?? instrument.symbol == instrument.symbol else {
      throw CommandError(
        "this peer trades only \(instrument.symbol), as account \(account); for others use `rialto order place`")
    }
    guard parsed.after == nil else { throw CommandError("`after` is for scenarios; typed lines run in their order") }
    var order = parsed.order
    order.instrument = session.market.dot
    if parsed.untilMilliseconds != nil || !order.clientOrderID.isNone {
      let now = try await session.client.clock().nowMilliseconds
      if let until = parsed.untilMilliseconds { order.expiry = Stamp(milliseconds: now + until) }
      if !order.clientOrderID.isNone { order.clientTimeMilliseconds = now }
    }
    try await trader.place(order)
  }

  private func cancel(_ order: OrderName) async throws {
    let client = try await session().client
    switch order {
    case .dot(let dot): try await trader.cancel(dot)
    case .id(let id):
      guard let found = try await client.openOrders().first(where: { $0.clientOrderID.description == id }) else {
        throw CommandError("no open order has the id ‘\(id)’; `orders` shows their ids")
      }
      try await trader.cancel(found.dot)
    }
  }

  // MARK: Tables

  private func book() async throws -> [String] {
    let session = try await session()
    let instrument = session.market.instrument
    let book = try await session.client.book(symbol: instrument.symbol, depth: Self.bookDepth)
    let ladder = book.bids.isEmpty && book.asks.isEmpty ? ["no bids or asks"] : book.ladder(of: instrument)
    return ladder + [book.caption(of: instrument, at: name)]
  }

  private func orders() async throws -> [String] {
    let text = TradingText(market: try await session().market)
    let orders = try await trader.orders()
    var table = TextTable([("order", .left), ("terms", .left), ("filled", .right), ("status", .left)])
    for order in orders {
      let cause = order.rejectCause.map { " (\($0))" } ?? order.cancelCause.map { " (\($0))" } ?? ""
      let status = order.status.words + cause + (order.isFinal ? "" : ", tentative")
      table.add([order.dot.description, text.terms(order), text.quantity(order.filledLots), status])
    }
    return orders.isEmpty ? ["no orders yet"] : table.lines
  }

  private func peers() async throws -> [String] {
    if !outline.value.isMember { _ = try await session() }
    let others = outline.value.others.map { (name: $0.name, state: $0.isConnected ? "connected" : "unreachable") }
    var table = TextTable([("peer", .left), ("state", .left)])
    for peer in (others + [(name: name, state: "this peer")]).sorted(byName: \.name) {
      table.add([peer.name, peer.state])
    }
    return table.lines
  }

  /// A typed line gives up when the trader does. A line from a pipe waits as long as the node needs to get ready.
  private func session() async throws -> SelfTrader.Session {
    while true {
      do { return try await trader.session() } catch {
        if input.isTyped { throw error }
        try await Task.sleep(for: Self.retryPause)
      }
    }
  }
}
