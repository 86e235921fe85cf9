/// Distributes the basic mix of a `RandomFlow` among many traders, who take turns to send several operations at a time.
///
/// A connection acts for one account, so all operations in a frame belong to one trader. The first operation of a turn
/// comes unchanged from the flow, and selects the trader: the owner of the order that it targets, or else the next
/// trader in rotation. The turn's other operations cancel and replace only that trader's orders. With one operation per
/// turn, the result equals the `RandomFlow` itself.
///
/// It remembers the owner of every order, so it suits flows of up to a few million operations.
package struct TraderTurns {
  private var flow: RandomFlowIterator
  /// By trader, the ids of orders that may be open, oldest first.
  private var placed: [[UInt64]]
  /// By id, from the first one on.
  private var owners: [Int] = []
  private var nextTrader = 0
  /// Cancels that were drawn for a trader without open orders. Later turns make up for them, to keep their share.
  private var owedCancels = 0

  /// - Precondition: there is a trader.
  package init(seed: UInt64, traders: Int) {
    precondition(traders > 0)
    flow = RandomFlow(seed: seed).makeIterator()
    placed = Array(repeating: [], count: traders)
  }

  /// Replaces `operations` with the next `count`.
  /// - Returns: their trader, from 0.
  package mutating func nextTurn(of count: Int, into operations: inout [FlowOperation]) -> Int {
    operations.removeAll(keepingCapacity: true)
    let first = flow.nextOperation()
    let trader = first.kind.isOrder ? nextTrader : owners[Int(first.id - flow.configuration.firstID)]
    if first.kind.isOrder { nextTrader = (nextTrader + 1) % placed.count }
    add(first, of: trader, to: &operations)
    while operations.count < count {
      let operation = draw(for: trader)
      flow.market.apply(operation)
      add(operation, of: trader, to: &operations)
    }
    return trader
  }

  private mutating func add(_ operation: FlowOperation, of trader: Int, to operations: inout [FlowOperation]) {
    operations.append(operation)
    guard operation.kind.isOrder else { return }
    owners.append(trader)
    placed[trader].append(operation.id)
  }

  /// The mid price stays where it is during a turn.
  private mutating func draw(for trader: Int) -> FlowOperation {
    if flow.drawsCancel() { owedCancels += 1 }
    if owedCancels > 0, let id = Self.pick(from: &placed[trader], &flow) {
      owedCancels -= 1
      return flow.cancel(id)
    }
    return flow.drawOther { Self.pick(from: &placed[trader], &$0) }
  }

  private static func pick(from ids: inout [UInt64], _ flow: inout RandomFlowIterator) -> UInt64? {
    let age = flow.recentAge()
    while !ids.isEmpty {
      let index = max(0, ids.count - 1 - age)
      if flow.market.isOpen(id: ids[index]) { return ids[index] }
      ids.remove(at: index)
    }
    return nil
  }
}
