import Flow
import OrderBook
import Primitives

/// The order ids of a flow's orders, by account and client order id.
struct FlowOrders {
  private struct Name: Hashable {
    let account: AccountID
    let id: UInt64
  }

  /// The orders of a block that is being filled. They have no order ids yet.
  struct Unanswered {
    private var names: Set<Name> = []

    /// - Returns: false if the operation names one of these orders, and so belongs in the next block.
    mutating func admit(_ operation: FlowOperation, _ account: AccountID) -> Bool {
      let owner = operation.account ?? account
      guard operation.kind.isOrder || operation.kind.isList else {
        return !operation.kind.usesID || !names.contains(Name(account: owner, id: operation.id))
      }
      for placed in operation.orders + [operation] { names.insert(Name(account: owner, id: placed.id)) }
      return true
    }
  }

  /// None for an id that the flow has used more than once: which order has it then, only the book knows.
  private var entries: [Name: Dot] = [:]

  mutating func add(_ operation: FlowOperation, _ entry: Dot, _ account: AccountID) {
    let list = operation.kind.isList ? [(id: operation.id, dot: entry)] : []
    for (id, dot) in operation.placedOrders(at: entry) + list {
      let name = Name(account: operation.account ?? account, id: id)
      entries[name] = entries[name] == nil ? dot : Dot.none
    }
  }

  /// The same command, naming an order of the flow by its entry: if the book has rejected it, nothing else is found.
  func naming(_ command: EngineCommand, _ operation: FlowOperation, _ account: AccountID) -> EngineCommand {
    guard let entry = entries[Name(account: operation.account ?? account, id: operation.id)], !entry.isNone else {
      return command
    }
    switch command {
    case .cancel(var cancel):
      cancel.target = .dot(entry)
      return .cancel(cancel)
    case .amend(var amend):
      amend.target = .dot(entry)
      return .amend(amend)
    case .order, .cancelAll, .instrument, .transfer, .change, .cancelAfter, .tick, .rememberIDs, .rememberTransfers,
      .lockPayouts,
      .reconcile, .adoptRules, .account, .list, .replace:
      return command
    }
  }
}
