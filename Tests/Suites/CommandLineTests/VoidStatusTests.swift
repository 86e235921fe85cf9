import RialtoClient
import TestSupport
import Testing

@testable import OperatorCommands

/// The released values of `status` that `rialto explain --json` prints for a void order.
@Suite(.takesTurns) struct VoidStatusTests {
  @Test func theTextsAreThoseThatScriptsKnow() {
    let id = Dot(origin: OriginIndex(0), sequence: 9)
    var history = ExplainCommand.VoidHistory(dot: id, end: 8, now: .zero)
    #expect(history.reason == "nobody who was asked keeps what it was: ask the node that took it")
    let order = Order(instrument: id, account: AccountID(7), side: .buy, type: .market, priceTicks: 0, quantityLots: 1)
    history.entry = .init(stamp: .zero, payload: .command(.order(order)))
    #expect(history.reason == "rejected (sealed): only limit orders that may rest are sent again")
  }
}
