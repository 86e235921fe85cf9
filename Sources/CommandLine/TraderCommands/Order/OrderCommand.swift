import ArgumentParser
import CommandSupport
import RialtoClient

package struct OrderCommand: AsyncParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "order", abstract: "Place, amend, cancel and show orders and order lists.",
    subcommands: [
      OrderPlaceCommand.self, OrderOCOCommand.self, OrderBracketCommand.self, OrderCancelCommand.self,
      OrderAmendCommand.self, OrderCancelAllCommand.self, OrderCancelAfterCommand.self, OrderShowCommand.self,
    ])

  package init() {}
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
    case .none: "the two orders trade with each other"
    case .cancelNewest: "the incoming order is cancelled"
    case .cancelOldest: "the resting order is cancelled"
    case .cancelBoth: "both are cancelled"
    case .decrement: "both are reduced by the smaller quantity, without a trade"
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

struct OrderCancelCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "cancel", abstract: "Cancel an order, or an order list.",
    discussion: """
      Only the account that placed an order may cancel it. An order that is not final may be unknown to the node, for \
      example during a partition. With --in-advance the node accepts the cancel anyway, and cancels the order when it \
      arrives.

      Identify an order list like an order, by its id or its client id. A cancel of one of its orders cancels all of \
      them.

      Examples:
        rialto order cancel 2-1841 --to 127.0.0.1:7001
        rialto order cancel --client-id my-order-7 --to 127.0.0.1:7001

      Exit codes: 0 cancelled, or with --in-advance will be; 1 rejected (the order was already closed), refused, \
      no such order, or not final in time; 2 error.
      """)

  @OptionGroup var target: OrderReferenceOptions
  @Flag(help: "If the order is still unknown, cancel it when it arrives.")
  var inAdvance = false
  @OptionGroup var submission: SubmissionOptions

  func run() async throws {
    let reference = try target.required()
    let client = try await submission.nodes.connectToTrade()
    var answer = try await Self.find(reference, at: client)
    // Only the book can determine whether the id is a list's. Given a timestamp, it rejects an unknown id.
    let isBlind = answer.mayBeList && !inAdvance
    if answer.order == nil, !inAdvance, !isBlind {
      try await answer.confirm(reference, at: client)
      // The id may be mistyped, or a later order may reuse it. So leave no cancel waiting.
      if answer.order == nil { throw answer.explained() }
    }
    try await submission.nodes.accountCheck.requireNamedIfFunded(at: client) { [order = answer.order] listing in
      order.map { [listing][$0] != nil } ?? true
    }
    // Pass the order's timestamp, so that the cancel sorts after the order on every node. A node that has an order also
    // has its list.
    let stamp = answer.order?.stamp ?? (isBlind ? max(client.welcome.stamp, Stamp(1)) : .zero)
    let cancel = Cancel(account: client.account, target: reference, targetStamp: stamp)
    try await submission.submit(.cancel(cancel), to: client) { submitted in
      // Meanwhile it may have come.
      if answer.order == nil, try await !client.warnIfStale(askingMajority: true) {
        answer = try await Self.find(reference, at: client)
      }
      let name = answer.dot?.description ?? target.order ?? target.clientID ?? ""
      let list = answer.order.flatMap(ShownList.init(of:))
      guard submission.json else {
        let isAhead = answer.order == nil && !isBlind && submitted.isGood
        let outcome = isAhead ? "\(answer.text); it is cancelled if it arrives" : "cancel \(submitted.stateWord)"
        Output.result("\(name)  \(outcome), \(submitted.finalityWord)")
        if let list, submitted.isGood { Output.note("this cancels every open order of list \(list.name)") }
        return
      }
      var line = submitted.json
      line.add("order", name)
      line.add("known", answer.order != nil || isBlind && submitted.isGood)
      line.add(present: ["list": list?.dot.description])
      Output.result(line.text)
    }
  }

  /// A node that cannot describe an order can still cancel it.
  private static func find(_ reference: OrderReference, at client: RialtoClient) async throws -> OrderAnswer {
    do {
      return try await askForOrderOrList(reference, at: client)
    } catch ClientError.requestRefused(let refusal) where refusal == .lacksTimes {
      return OrderAnswer(mayBeList: true)
    }
  }
}
