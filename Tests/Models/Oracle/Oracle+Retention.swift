import OrderBook
import Primitives

/// The retention of transfers. The oracle keeps every transfer and every gap, and only moves `forgottenTransfers`.
extension Oracle {
  private static let day: UInt64 = 86_400

  var rememberedTransfers: ArraySlice<TransferRecord> { transfers[forgottenTransfers...] }

  mutating func rememberTransfers(seconds: UInt64, _ dot: Dot) {
    if !hasVersion6 { return reject(dot, .unsupported) }
    if seconds > 36_500 * Self.day { return reject(dot, .invalidQuantity) }
    if retentionSeconds == 0 {
      let times = rememberedTransfers.map(\.stamp.second) + [second]
      longSteps = zip(times, times.dropFirst()).filter { $1 - $0 > Self.day }.map { (from: $0, to: $1) }
    }
    retentionSeconds = seconds
    events.append(.done(entry: dot))
  }

  mutating func advanceClock(to later: UInt64) {
    if later - second > Self.day { longSteps.append((second, later)) }
    second = later
  }

  /// The gaps after the oldest remembered transfer, each with the seconds that do not count.
  private var gaps: [(end: UInt64, skipped: UInt64)] {
    guard retentionSeconds != 0, let oldest = rememberedTransfers.first else { return [] }
    return longSteps.filter { $0.from >= oldest.stamp.second }.map { ($0.to, $0.to - $0.from - Self.day) }
  }

  mutating func forgetOldTransfers() {
    let reconciled = incidents.filter(\.isReconciliation).map(\.incident)
    let locks = incidents.filter { !$0.isReconciliation }.map(\.incident)
    guard retentionSeconds != 0, locks.allSatisfy({ lock in reconciled.contains { $0.covers(lock) } }) else { return }
    for oldest in rememberedTransfers.prefix(64) {
      guard second - oldest.stamp.second - gaps.map(\.skipped).reduce(0, +) > retentionSeconds else { return }
      forgottenTransfers += 1
    }
  }

  /// As the hash and the snapshot have it; nil while the retention has had no effect.
  var retentionBytes: [UInt8]? {
    if retentionSeconds == 0 && forgottenTransfers == 0 { return nil }
    var writer = ByteWriter()
    let kept = transfers[..<forgottenTransfers].map(\.transfer).filter(\.isReconciliation).prefix(1_024)
    for number in [UInt64(forgottenTransfers), retentionSeconds, UInt64(gaps.count)] { writer.writeVarint(number) }
    for gap in gaps { writer.writeFields(gap.end, gap.skipped) }
    writer.writeVarint(UInt64(kept.count))
    for transfer in kept { writer.writeFields(transfer.id) }
    return writer.bytes
  }
}
