import EventLog
import Primitives

/// A version vector without the logs that the sender has retired: those are sealed, and it holds them to their ends.
public struct ActiveLogs: Equatable, Sendable, ByteRecord {
  /// How many origins the sender knows.
  public var originCount: Int
  /// The highest contiguous sequence held of each log that is not retired, even if that is 0; ascending by origin.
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

  /// How much of a log the sender holds; nil if it has retired that log.
  public subscript(origin: OriginIndex) -> UInt64? {
    let position = ends.leadingCount { $0.origin < origin }
    if position < ends.count, ends[position].origin == origin { return ends[position].sequence }
    return origin.int < originCount ? nil : 0
  }
}

extension Gossip {
  /// Forgets how much peers hold of logs that are complete here and will never be pushed again.
  public mutating func forgetLogs(where isRetired: (OriginIndex) -> Bool) {
    for index in peers.indices {
      peers[index].acked.removeAll(where: isRetired)
      peers[index].sent.removeAll(where: isRetired)
    }
  }
}
