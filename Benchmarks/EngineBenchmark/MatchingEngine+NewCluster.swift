import OrderBook
import Primitives

extension MatchingEngine {
  /// An empty book that has adopted the newest rules, as that of a new cluster of three nodes has.
  ///
  /// A plain `MatchingEngine()` follows the first rules. It keeps no index of orders by account, so it would give
  /// figures that no new cluster reaches.
  static func ofNewCluster() -> MatchingEngine {
    var engine = MatchingEngine()
    var tape = EventTape()
    // The last node logs the entry. The logs of the first two stay empty for the benchmark.
    engine.apply(.adoptRules(.newest), at: Dot(origin: OriginIndex(2), sequence: 1), stamp: Stamp(1), into: &tape)
    engine.settle(through: engine.undoMark)
    return engine
  }
}
