import EventLog
import Primitives

/// A version vector that omits the sender's retired logs: those that have ended for good, and that the sender holds
/// entirely.
public struct ActiveLogs: Equatable, Sendable, ByteRecord {
  /// The number of origins that the sender knows, including those whose logs have ended and are omitted from `ends`.
  public var originCount: Int
  /// For each log, the sequence number up to which the sender acks it, even if that is 0. Sorted by origin. Omits the
  /// logs that have ended for good and that the sender holds entirely.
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

  /// The sequence number up to which the sender acks an origin's log. Nil if the sender omitted that log because it has
  /// ended for good and the sender holds all of it.
  public subscript(origin: OriginIndex) -> UInt64? {
    let position = ends.leadingCount { $0.origin < origin }
    if position < ends.count, ends[position].origin == origin { return ends[position].sequence }
    return origin.int < originCount ? nil : 0
  }
}

extension Gossip {
  /// Forgets how much each peer holds of the retired logs. Those logs have ended for good, this node holds them
  /// entirely, and it never pushes them again.
  public mutating func forgetLogs(where isRetired: (OriginIndex) -> Bool) {
    for index in peers.indices {
      peers[index].acked.removeAll(where: isRetired)
      peers[index].sent.removeAll(where: isRetired)
    }
  }
}
