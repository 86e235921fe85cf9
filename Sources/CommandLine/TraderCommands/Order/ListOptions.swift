import ArgumentParser
import CommandSupport
import RialtoClient

/// The options and the submission logic shared by the commands that place an order list.
struct ListOptions: ParsableArguments {
  @Option(help: "Self-trade prevention mode of all its orders. (default: none)") var stp: SelfTradePrevention?
  @Option(help: "Your own id for the list. It makes a retry idempotent, normally for ten minutes.")
  var clientID: String?
  @OptionGroup var submission: SubmissionOptions

  /// A limit order of the list, still without a price.
  func order(_ record: InstrumentRecord, _ account: AccountID, _ side: Side, lots: Int64) -> Order {
    Order(
      instrument: record.dot, account: account, side: side, priceTicks: 0, quantityLots: lots,
      selfTradePrevention: stp ?? .none)
  }

  /// Places a list, and prints its result.
  /// - Throws: `ExitCode.notGood` as `SubmissionOptions.submit` does, and if the book has refused its exits already.
  func place(in symbol: String?, _ make: (InstrumentRecord, AccountID) throws -> OrderList) async throws {
    let id = try clientID.map(parseClientID) ?? .none
    let client = try await submission.nodes.connectToTrade()
    let listing = try await Instruments.listing(symbol, at: client)
    if listing.instrument.funding != nil { try submission.nodes.accountCheck.requireNamed() }
    var list = try make(listing.record, client.account)
    list.clientID = id
    if !id.isNone { list.clientTimeMilliseconds = try await client.clock().nowMilliseconds }
    // Before the entry changes the balances.
    let warnings = await ExitReview(list, listing)?.warnings(at: client) ?? []

    var submitted = try await SubmissionResult.follow(
      client.submit(list), at: client, waitingFor: submission.wait.time())
    var shown = ShownList(dot: submitted.repeated ?? submitted.dot, kind: list.kind, clientID: id)
    // The list is placed, so a failed read must not end the command before it has printed the id.
    do {
      try await shown.readOrders(at: client, submitted.isFinal ? .final : .tentative)
    } catch {
      Output.note("its orders are not shown: \(error)")
    }
    let found = shown.orders.map(\.detail)
    if submitted.repeated != nil { submitted.first = found.first { !$0.status.isTerminal } ?? found.last }
    submitted.warnOfStops(in: found, asked: list.orders, lot: listing.instrument.lot)
    await shown.lookUpRates(in: listing.instrument, at: client)
    show(submitted, shown)

    // The last exit is the stop-loss, if there is one. It may stand although the book has refused the target.
    let refused = found.last?.cancelCause.flatMap { $0.isOfRelease ? $0 : nil }
    if submitted.isGood, submitted.repeated == nil { warnings.forEach(Output.warning) }
    if let text = refused?.explanation {
      Output.errorLine(
        CommandError(
          "the entry is filled, and nothing protects it: \(text)",
          advice: "Place the exits with `rialto order oco` or `rialto order place`; do not repeat the entry."))
    }
    let advice = OrderAdvice(listing: listing, list: list, client: client)
    var timed = list.orders[0]
    timed.clientTimeMilliseconds = list.clientTimeMilliseconds
    try await submission.finish(submitted, timed, at: client, advice: advice)
    if refused != nil { throw ExitCode.notGood }
  }

  private func show(_ submitted: SubmissionResult, _ shown: ShownList) {
    var line = submitted.json
    line.add("list", shown.dot.description)
    line.add("kind", shown.kind.description)
    line.add("orders", shown.orders.map(\.json))
    let state = submitted.update?.state == .done ? "placed" : submitted.stateWord
    let orders = submitted.isGood ? shown.orderLines(withFills: true) : []
    Output.result(
      asJSON: submission.json, line, ["\(submitted.dot)  \(shown.kind) \(state), \(submitted.finalityWord)"] + orders)
  }
}
