import RialtoClient

/// How soon the other nodes noticed a fault. Times come from their own records, so polling does not affect them.
struct Detection: Sendable {
  var victim: String
  /// From the fault until the first node suspected it, or gave it up.
  var noticedMicroseconds: UInt64?
  var givenUpMicroseconds: UInt64?
  /// Until the last of the others was in a view in which it does not write; nil if not all are.
  var knownMicroseconds: UInt64?
  /// Origins besides it that a view left out.
  var alsoRemoved: Set<UInt32> = []
  /// Other members that a view dropped as writers.
  var alsoDropped: Set<String> = []

  /// Takes what all others have seen of the victim since the fault.
  /// - Parameter nodes: how many others there are.
  mutating func take(_ statuses: [NodeStatus], of origin: UInt32?, since start: UInt64, nodes: Int) {
    var known = 0
    var last: UInt64 = 0
    for status in statuses {
      let events = status.events.filter { $0.at >= start }
      for event in events {
        let after = event.at - start
        switch event.kind {
        case .removed where event.origin != origin: event.origin.map { _ = alsoRemoved.insert($0) }
        case .suspected where event.origin == origin: noticedMicroseconds = min(noticedMicroseconds ?? after, after)
        case .gaveUp where event.origin == origin:
          noticedMicroseconds = min(noticedMicroseconds ?? after, after)
          givenUpMicroseconds = min(givenUpMicroseconds ?? after, after)
        default: break
        }
      }
      let drops = status.writerChanges.filter { !$0.writes && $0.at >= start }
      alsoDropped.formUnion(drops.map(\.member).filter { $0 != victim })
      guard let drop = drops.first(where: { $0.member == victim }) else { continue }
      let at = drop.at
      known += 1
      last = max(last, at - start)
      // A closed link leads to a drop without any suspicion.
      noticedMicroseconds = min(noticedMicroseconds ?? .max, at - start)
      givenUpMicroseconds = min(givenUpMicroseconds ?? .max, at - start)
    }
    if known == nodes { knownMicroseconds = last }
  }

  /// Without load, all nodes must drop the victim, and no other member.
  var idleFailures: [String] {
    let healthy = alsoRemoved.count + alsoDropped.count
    return (knownMicroseconds == nil ? ["not every node has dropped \(victim)"] : [])
      + (healthy > 0 ? ["dropped or sealed: \(healthy.counted("healthy member"))"] : [])
  }
}
