import EventLog
import Primitives

/// A version vector that omits the logs that the sender has retired. A retired log is sealed, and the sender holds all
/// of it.
public struct ActiveLogs: Equatable, Sendable, ByteRecord {
  /// The number of origins that the sender knows, including those with retired logs.
  public var originCount: Int
  /// For each log that is not retired, the highest contiguous sequence number that the sender holds, even if that is 0.
  /// Sorted by origin.
  public var ends: [Dot]

  public init(originCount: Int, ends: [Dot]) {
    self.originCount = originCount
    self.ends = ends
  }

  public init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    originCount = try field.varint(\.originCount, "origin count", in: 0...Limits.originsMax)
    ends = try field.list(\.ends, "active logs", max: originCount)
    try field.require(zip(ends, ends.dropFirst()).allSatisfy { $0.origin < $1.origin }, "active logs")
  }

  /// The last sequence number that the sender holds of an origin's log. Nil if the sender has retired that log.
  public subscript(origin: OriginIndex) -> UInt64? {
    let position = ends.leadingCount { $0.origin < origin }
    if position < ends.count, ends[position].origin == origin { return ends[position].sequence }
    return origin.int < originCount ? nil : 0
  }
}

extension Gossip {
  /// Discards the per-peer progress of retired logs. This node holds those logs entirely, and never pushes them again.
  public mutating func forgetLogs(where isRetired: (OriginIndex) -> Bool) {
    for index in peers.indices {
      peers[index].acked.removeAll(where: isRetired)
      peers[index].sent.removeAll(where: isRetired)
    }
  }
}
