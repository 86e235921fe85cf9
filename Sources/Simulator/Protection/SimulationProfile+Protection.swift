import Primitives

extension SimulationProfile {
  /// Adds what only the profile `protection` has: a machine that joins from a snapshot, and in every third seed a
  /// restore. After a restore all disks have lost data, which excuses much, so the other seeds have none.
  mutating func planProtection(seed: UInt64) {
    var generator = SeededGenerator(seed: seed &* 0x9E37_79B9_7F4A_7C15 ^ 0x50_524F_5445_4354)
    (hasFunds, hasControls, hasProtection) = (true, true, true)
    (spares, snapshotSeconds, snapshotBehindEntries) = (1, 1, 100)
    var added = [
      Fault(kind: .join, at: 2_500_000 + generator.below(3_000_000), microseconds: 0, node: nodes, detail: 0)
    ]
    if seed % 3 == 0 {
      // The machines stay down for longer than their clocks differ.
      let (at, duration) = (2_000_000 + generator.below(4_000_000), 500_000 + generator.below(500_000))
      added.append(
        Fault(kind: .restore, at: at, microseconds: duration, node: generator.pick(0...(nodes - 1)), detail: 0))
    }
    faults += added.filter { $0.at < seconds * 1_000_000 }
    faults.sort { ($0.at, $0.node) < ($1.at, $1.node) }
  }
}
