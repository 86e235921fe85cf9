import Grammar
import OrderBook
import Primitives

extension Scenario.Request {
  /// The order that it places, alone or as a replacement.
  var newOrder: ParsedOrder? {
    switch self {
    case .order(let order), .replace(_, let order, _): order
    case .define, .list, .repeats, .cancel, .amend, .cancelAll, .transfer, .cancelAfter, .account: nil
    }
  }
}

extension Scenario.ListRequest {
  /// `id l account 7: sell 1 @ 110 post-only, sell 1 stop 90`.
  init(_ kind: ListKind, _ own: AccountID, _ words: inout ScenarioWords) throws(ScenarioError) {
    self.kind = kind
    id = words.accept("id") ? try words.id() : .none
    account = words.accept("account") ? try words.account() : own
    for index in kind.roles.indices {
      try words.expect(index == 0 ? ":" : ",")
      orders.append(try ParsedOrder(try words.choice(["buy": .buy, "sell": .sell]), account, &words))
    }
  }
}
