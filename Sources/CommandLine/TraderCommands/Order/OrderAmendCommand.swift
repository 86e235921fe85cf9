import ArgumentParser
import CommandSupport
import RialtoClient

struct OrderAmendCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "amend", abstract: "Change the price, quantity or client id of an order.",
    discussion: """
      The quantity is the new total, including the filled part. An order that only shrinks or gets a new id keeps its \
      queue priority. After any other change it moves to the back of a queue, and may trade. If the new total does not \
      exceed the filled part, the order is cancelled.

      An order that belongs to an order list, or an untriggered trailing stop, can only be reduced. The two legs of an \
      OCO are reduced together.

      Examples:
        rialto order amend 2-1841 --quantity 0.4 --to 127.0.0.1:7001
        rialto order amend --client-id my-order-7 --price 64100 \\
          --to 127.0.0.1:7001

      Exit codes: 0 amended; 1 rejected (the order was already closed, or is unknown), refused, or not final in time; \
      2 error.
      """)

  @OptionGroup var target: OrderReferenceOptions
  @Option(help: "New limit price, in units of the quote currency.") var price: String?
  @Option(help: "New total quantity, in units of the base currency.") var quantity: String?
  @Option(help: "New client order id. It makes a retry idempotent, normally for ten minutes.")
  var newClientID: String?
  @OptionGroup var submission: SubmissionOptions

  func validate() throws {
    guard price != nil || quantity != nil || newClientID != nil else {
      throw ValidationError("Give a new --price, a new --quantity or a --new-client-id.")
    }
  }

  func run() async throws {
    let reference = try target.required()
    let newID = try newClientID.map(parseClientID) ?? .none
    let client = try await submission.nodes.connectToTrade()
    var answer = try await askForOrderOrList(reference, at: client)
    try await answer.confirm(reference, at: client)
    guard let order = answer.order else { throw answer.explained() }
    if answer.isList, let kind = order.protection.listKind {
      let orders = kind.orders(of: order.list).map(\.description)
      throw CommandError("\(order.list) is a list", advice: "name one of its orders: \(orders.joined(separator: ", "))")
    }
    let listing = try await Instruments.listing("\(order.symbol)", at: client)
    let instrument = listing.instrument
    if instrument.funding != nil { try submission.nodes.accountCheck.requireNamed() }
    // Pass the order's timestamp, so that the amend sorts after the order on every node.
    var amend = Amend(
      account: client.account, target: reference, targetStamp: order.stamp,
      priceTicks: try instrument.ticks(price, "price"), quantityLots: try instrument.lots(quantity, "quantity"))
    amend.newClientOrderID = newID
    let advice = OrderAdvice(listing: listing, side: order.side, account: client.account, client: client)
    try await submission.submit(.amend(amend), to: client, advice: advice) { submitted in
      let orders = order.protection.listKind?.orders(of: order.list) ?? (order.isStop ? [order.dot] : [])
      await submitted.warnOfStops(among: orders, lot: instrument.lot, at: client)
      submitted.show("amend", of: order.dot.description, json: submission.json)
      if let role = order.protection.role, role.isLeg, submitted.isGood, !submission.json {
        Output.note("this also applies to its other leg \(role.otherLeg(of: order.dot)), if that is open")
      }
      // The amend is done even if a band or the budget has then ended the order.
      guard submitted.isGood, let amended = try? await client.order(.dot(order.dot)),
        [.priceBand, .tooManySteps, .stopsWaiting].contains(amended.cancelCause),
        let text = await advice.explanation(of: amended)
      else { return }
      Output.note("cancelled: \(text)")
    }
  }
}

struct OrderCancelAllCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cancel-all", abstract: "Cancel all orders of the account.",
    discussion: """
      Untriggered stops and the held exits of brackets are cancelled too. An order that another node accepts at the \
      same moment may sort after this command, and then stays open.

      Examples:
        rialto order cancel-all --to 127.0.0.1:7001
        rialto order cancel-all BTC-USD --account 7 --to 127.0.0.1:7001

      Exit codes: 0 done; 1 refused, or not final in time; 2 error.
      """)

  @Argument(help: "Cancel only the orders in this instrument.") var symbol: String?
  @OptionGroup var submission: SubmissionOptions

  func run() async throws {
    let client = try await submission.nodes.connectToTrade()
    var all = CancelAll(account: client.account)
    if let symbol { all.instrument = try await Instruments.find(symbol, at: client).dot }
    try await submission.nodes.accountCheck.requireNamedIfFunded(at: client) { [named = all.instrument] in
      named.isNone || $0.dot == named
    }
    try await submission.submit(.cancelAll(all), to: client) { submitted in
      submitted.show("cancel-all", of: "account \(client.account)", json: submission.json)
    }
  }
}

extension SubmissionResult {
  fileprivate func show(_ word: String, of subject: String, json: Bool) {
    guard json else { return Output.result("\(subject)  \(word) \(stateWord), \(finalityWord)") }
    var line = self.json
    line.add("of", subject)
    Output.result(line.text)
  }
}
