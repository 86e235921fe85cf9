import Flow
import OrderBook
import Primitives

/// Supports users who keep book hashes of version 0.3.0. Upgrading to protocol version 4 changes the hash even if no
/// result differs.
extension Replay {
  /// Most flows that differ do so early.
  private static let operationsTriedFirst = 16_384

  /// Whether protocol version 4 changes an order flow's trades, counts or balances. If it might, the flow is replayed
  /// both ways.
  package static func dependsOnRules(
    _ operations: ContiguousArray<FlowOperation>, reusesIDs: Bool, units: FlowUnits, hasBudgets: Bool,
    hasVersion6: Bool, hasVersion7: Bool, checkMemory: MemoryCheck?
  ) throws -> Bool {
    guard let funding = units.funding else { return false }
    if operations.contains(where: { $0.setsControls || $0.kind.isProtective }) { return true }
    let hasTerms = funding != Funding(base: funding.base, quote: funding.quote)
    guard hasTerms || operations.contains(where: { $0.kind == .change || $0.stopPriceTicks != 0 }) else { return false }
    func results(_ part: ContiguousArray<FlowOperation>, adopts: Bool) throws -> (ReplayCounts, Hash256, [Balance]) {
      var replay = Replay(reusesIDs: reusesIDs, units: units)
      (replay.adoptsRules, replay.hasBudgets, replay.hasVersion6) = (adopts, hasBudgets, hasVersion6)
      replay.hasVersion7 = hasVersion7
      try replay.run(part, checkMemory: checkMemory)
      return (replay.counts, replay.tradesHash(), replay.balances)
    }
    return try [ContiguousArray(operations.prefix(operationsTriedFirst)), operations].contains {
      try results($0, adopts: true) != results($0, adopts: false)
    }
  }
}
