import Membership
import Primitives

/// Checks that no final order id or trade id is used again, also after restores, and that trade ids ascend.
struct IDsChecker: Checker {
  let name = "ids"
  /// By origin.
  private var lastSequences: [UInt64] = []
  private var fills: UInt64 = 0
  private var lastTradeID: UInt64 = 0

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    let origin = item.dot.origin.int
    while lastSequences.count <= origin { lastSequences.append(0) }
    guard item.dot.sequence > lastSequences[origin] else { return "\(item.dot) names a second final entry" }
    lastSequences[origin] = item.dot.sequence
    for _ in 0..<item.fillCount {
      fills += 1
      let id = world.tradeIDs.id(of: fills)
      guard id > lastTradeID else { return "fill \(fills) has the trade id \(id), after \(lastTradeID)" }
      lastTradeID = id
    }
    return nil
  }
}
