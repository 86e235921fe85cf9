import TestSupport
import Testing

@testable import RialtoClient

/// The client library's order lists and protective orders, tested against scripted nodes.
@Suite(.takesTurns, .endsIfItHangs) struct OrderListClientTests {
  private static var trailing: EngineCommand {
    var order = Order(
      instrument: Dot("0-1")!, account: AccountID(7), side: .sell, type: .stop, priceTicks: 0, quantityLots: 1,
      clientOrderID: ClientOrderID(1), clientTimeMilliseconds: 1)
    order.protection = Protection(trailingBasisPoints: 150)
    return .order(order)
  }

  /// A node whose book answers every list finally, and refers to the list `2-9`.
  private func node(rejecting cause: RejectCause?) async throws -> StandInNode {
    try await StandInNode { request, connection, _ in
      if case .query(let number, .order) = request {
        connection.refuse(number, .notFound, "no such order")
        return true
      }
      guard case .submit(let submit) = request else { return false }
      connection.accept(submit)
      let updates = submit.engineCommands.enumerated().map { place, command in
        OrderUpdate(
          entry: Dot(origin: OriginIndex(1), sequence: submit.firstRequest + UInt64(place)),
          state: cause != nil ? .rejected : command.followers > 0 ? .open : .done, reason: cause?.rawValue ?? 0,
          other: Dot(origin: OriginIndex(2), sequence: 9 - UInt64(command.followers)), flags: .final)
      }
      connection.send(.updates(updates))
      return true
    }
  }

  private func connect(_ node: StandInNode) async throws -> RialtoClient {
    try await RialtoClient.connect(to: node.address, account: AccountID(7), timeoutMilliseconds: Patience.milliseconds)
  }

  @Test(arguments: [nil, RejectCause.legPrices, .repeated])
  func theOutcomeNamesTheListThatStands(cause: RejectCause?) async throws {
    let node = try await node(rejecting: cause)
    let outcome = try await connect(node).execute(aBracket("b"), timeoutMilliseconds: 60_000)
    let ids = (outcome.orders + [outcome.list]).map(\.description)
    #expect(ids == (cause == .repeated ? ["2-6", "2-7", "2-8", "2-9"] : ["1-1", "1-2", "1-3", "1-4"]))
    #expect(outcome.isRepeat == (cause == .repeated) && outcome.rejectCause == (cause == .repeated ? nil : cause))
    #expect((outcome.missingStops == nil) == (cause != .legPrices))
    #expect(outcome.acceptance.dot == Dot("1-4") && node.commands == aBracket("b").commands)
  }

  @Test func aVoidListThrows() async throws {
    let node = try await node(rejecting: .sealed)
    await #expect(throws: ClientError.void(Dot("1-4")!)) {
      try await connect(node).execute(aBracket(), timeoutMilliseconds: 60_000)
    }
    withExtendedLifetime(node) {}
  }

  @Test func partsOfAListAreNotSent() async throws {
    let node = try await StandInNode()
    let (client, list) = (try await connect(node), aBracket().commands)
    let broken = [
      [list[0]], Array(list.dropFirst()), [list[3]], [list[0], list[2], list[1], list[3]],
      [list[0], list[1], anOrder(1), list[3]], list + [list[3]],
    ]
    for commands in broken {
      #expect(try await client.submit(commands) == commands.map { _ in .refused(.partOfList) })
    }
    #expect(node.commands.isEmpty)
  }

  // MARK: Moves

  @Test(arguments: ["b", nil], [true, false])
  func onlyAListWithAClientIDIsSentAgain(id: String?, isExecuted: Bool) async throws {
    let (first, second) = (try await StandInNode(script: StandInNode.diesAtCommand), try await node(rejecting: nil))
    let client = try await reconnectingClient(first, second)
    var orders = aBracket().orders
    // The ids of its orders do not make a list safe to repeat.
    for index in orders.indices { orders[index].clientOrderID = ClientOrderID(UInt64(index + 1)) }
    let list = id == nil ? OrderList(.otoco, orders) : aBracket(id)
    var isLost = false
    do {
      if isExecuted { _ = try await client.execute(list) } else { _ = try await client.submit(list) }
    } catch {
      isLost = error.isLoss
    }
    _ = try await client.submit([anOrder(1)])
    #expect(isLost == (id == nil))
    #expect(second.submits.map(\.engineCommands) == (id == nil ? [] : [list.commands]) + [[anOrder(1)]])
  }
}
