import Primitives

extension SimulationProfile {
  /// Adds the faults of `protection` and `renames`: nodes that are cut off with void tails, a machine that joins from a
  /// snapshot, and in every third seed one or two restores. The checkers then excuse lost entries, so the others
  /// have none.
  mutating func planProtection(seed: UInt64) {
    var generator = SeededGenerator(seed: seed &* 0x9E37_79B9_7F4A_7C15 ^ 0x50_524F_5445_4354)
    (hasFunds, hasControls, hasProtection) = (true, true, true)
    // Logs are cut soon, so that a joiner needs a snapshot.
    (spares, snapshotSeconds, retainedEntries, retainedBatches) = (1, 1, 20, 8)
    var added = [
      Fault(kind: .join, at: 3_500_000 + generator.below(2_000_000), microseconds: 0, node: nodes, detail: 0)
    ]
    if seed % 3 == 0 {
      // The machines stay down for longer than their clocks differ.
      let (at, duration) = (2_000_000 + generator.below(4_000_000), 500_000 + generator.below(500_000))
      added.append(
        Fault(kind: .restore, at: at, microseconds: duration, node: generator.pick(0...(nodes - 1)), detail: 0))
    }
    for start in stride(from: 1_000_000, to: seconds * 1_000_000, by: 3_000_000) {
      let (at, duration) = (start + generator.below(1_000_000), 300_000 + generator.below(700_000))
      let node = generator.pick(0...(nodes - 1))
      added.append(Fault(kind: .partition, at: at, microseconds: duration, node: node, detail: 1 << UInt64(node)))
    }
    if seed % 6 == 3 {
      let (at, node) = (added[1].at + 2_500_000 + generator.below(2_000_000), generator.pick(0...(nodes - 1)))
      added.append(Fault(kind: .restore, at: at, microseconds: added[1].microseconds, node: node, detail: 0))
    }
    faults += added.filter { $0.at < seconds * 1_000_000 }
    faults.sort { ($0.at, $0.node) < ($1.at, $1.node) }
  }
}
