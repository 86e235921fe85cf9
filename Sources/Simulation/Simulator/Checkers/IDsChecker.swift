import Membership
import Primitives

/// Checks that no final order id or trade id is used again, also after restores, and that trade ids ascend.
struct IDsChecker: Checker {
  let name = "ids"
  /// By origin.
  private var lastSequences: [UInt64] = []
  private var fills: UInt64 = 0
  private var lastTradeID: UInt64 = 0
  /// The entries of a restore's copy, which may become final a second time, end here.
  private var copiedThrough = Stamp.zero
  /// How many final fills the restores have lost or given new ids.
  private(set) var lostFills: UInt64 = 0

  mutating func faultBegan(_ fault: Fault, _ world: Simulation) {
    guard fault.kind == .restore, fault.detail != 0 else { return }
    lostFills += fills - world.history.fillCount
    (fills, copiedThrough) = (world.history.fillCount, world.views.newest.floor)
  }

  mutating func finalised(_ item: FinalEntry, _ node: SimulatedNode, _ world: Simulation) -> String? {
    let origin = item.dot.origin.int
    while lastSequences.count <= origin { lastSequences.append(0) }
    guard item.dot.sequence > lastSequences[origin] || item.entry.stamp <= copiedThrough else {
      return "\(item.dot) names a second final entry"
    }
    lastSequences[origin] = max(lastSequences[origin], item.dot.sequence)
    for _ in 0..<item.fillCount {
      fills += 1
      let id = world.tradeIDs.id(of: fills)
      guard id > lastTradeID else { return "fill \(fills) has the trade id \(id), after \(lastTradeID)" }
      lastTradeID = id
    }
    return nil
  }
}
