import TestSupport
import Testing

@testable import RialtoClient

/// The client library's replacements, tested against scripted nodes.
@Suite(.takesTurns, .endsIfItHangs) struct ReplacementClientTests {
  private let cancel = Cancel(account: AccountID(7), target: .dot(Dot("0-5")!))
  private let order = Order(instrument: Dot("0-1")!, account: AccountID(7), side: .buy, priceTicks: 9, quantityLots: 1)

  /// A node whose book answers the first entry finally, and refers to the order `2-9`.
  private func node(rejecting cause: RejectCause?) async throws -> StandInNode {
    try await StandInNode { request, connection, _ in
      guard case .submit(let submit) = request else { return false }
      connection.accept(submit)
      let update = OrderUpdate(
        entry: Dot(origin: OriginIndex(1), sequence: submit.firstRequest), state: cause == nil ? .done : .rejected,
        reason: cause?.rawValue ?? 0, other: Dot(origin: OriginIndex(2), sequence: 9), flags: .final)
      connection.send(.updates([update]))
      return true
    }
  }

  private func connect(_ node: StandInNode) async throws -> RialtoClient {
    try await RialtoClient.connect(to: node.address, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds)
  }

  @Test(arguments: [nil, RejectCause.wouldTrigger, .repeated])
  func theOutcomeNamesTheNewOrder(cause: RejectCause?) async throws {
    let node = try await node(rejecting: cause)
    let outcome = try await connect(node).replace(cancel, with: order, timeoutMilliseconds: 60_000)
    #expect(outcome.acceptance.dot == Dot("1-2") && outcome.order == Dot(cause == .repeated ? "2-9" : "1-2"))
    #expect(outcome.isRepeat == (cause == .repeated) && outcome.rejectCause == (cause == .repeated ? nil : cause))
    #expect(node.commands == Replacement(cancel).commands(placing: order))
  }

  @Test func aVoidReplacementThrows() async throws {
    let node = try await node(rejecting: .sealed)
    await #expect(throws: ClientError.void(Dot("1-1")!)) {
      try await connect(node).replace(cancel, with: order, timeoutMilliseconds: 60_000)
    }
    withExtendedLifetime(node) {}
  }

  @Test func aFirstEntryWithoutItsOrderIsNotSent() async throws {
    let node = try await StandInNode()
    let (client, first) = (try await connect(node), EngineCommand.replace(Replacement(cancel)))
    var foreign = order
    foreign.account = AccountID(8)
    let broken: [[EngineCommand]] = [
      [first], [first, first, .order(order)], [first, .order(foreign)], [first] + aBracket().commands,
    ]
    for commands in broken {
      #expect(try await client.submit(commands) == commands.map { _ in .refused(.partOfList) })
    }
    #expect(node.commands.isEmpty)
  }
}
