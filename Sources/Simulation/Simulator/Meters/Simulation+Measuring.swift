import OrderBook
import Primitives
import Replica

extension SimulationProfile {
  /// A cluster with a real node's default settings and without faults. Its own clients only define the instrument.
  /// - Parameter delay: one way. A frame takes up to a fifth more or less.
  package init(measuring nodes: Int, delayMicroseconds delay: UInt64) {
    self.init()
    self.nodes = nodes
    (latencyMin, latencyMax) = (delay * 4 / 5, delay * 6 / 5)
    (snapshotSeconds, scrubMicroseconds) = (60, 10_000_000)
    commandsMax = 1
  }
}

/// The conditions that benchmarks wait for.
extension Simulation {
  /// Whether every node accepts orders in the newest view.
  package var isEverybodyReady: Bool {
    nodes.allSatisfy { !$0.isWanted || $0.viewNumber == views.newest.number && $0.process?.replica.isReady == true }
  }

  /// Whether every command is final at every node. Attestations may still follow; they change no book.
  package var isEverythingFinal: Bool {
    let newest = acknowledged.compactMap { $0.last?.stamp }.max() ?? .zero
    return nodes.allSatisfy { !$0.isWanted || ($0.process?.replica.finalKey.stamp ?? .zero) >= newest }
  }
}
