import Primitives

/// Where the logs of consecutive origins begin and end: the answer to `ReadModelQuery.logs`.
package struct LogExtents: Equatable, Sendable, ByteRecord, ByteMessage {
  /// The highest contiguous sequence held of each.
  package var held: [UInt64]
  /// Up to which sequence entries are not kept any more; without trailing zeros.
  package var dropped: [UInt64]
  /// There are later origins.
  package var hasMore: Bool

  package init(held: [UInt64], dropped: [UInt64], hasMore: Bool) {
    (self.held, self.dropped, self.hasMore) = (held, dropped, hasMore)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    held = try field.list(\.held, "logs", max: NodeStatus.listedOriginsMax)
    dropped = try field.list(\.dropped, "logs", max: held.count)
    hasMore = try field(\.hasMore)
  }
}

extension NodeStatus {
  /// A status lists the logs of at most this many origins, so that it fits in a frame.
  public static let listedOriginsMax = 4_096

  /// Whether both nodes hold every log up to the same sequence number.
  public func holdsSameEntries(as other: NodeStatus) -> Bool {
    history.vector == other.history.vector && history.vectorHash == other.history.vectorHash
  }
}

extension RialtoClient {
  /// Returns a status whose `vector` and `logBase` cover all origins. Origins beyond `NodeStatus.listedOriginsMax` are
  /// read slightly later than the rest.
  public func statusWithAllLogs() async throws(ClientError) -> NodeStatus {
    var status = try await status()
    while status.vectorHash != nil {
      let count = status.vector.count
      let page = try LogExtents(received: await record(.readModel(.logs(from: OriginIndex(UInt32(count))))))
      status.vector += page.held
      if !page.dropped.isEmpty { status.logBase += repeatElement(0, count: max(0, count - status.logBase.count)) }
      status.logBase += page.dropped
      if !page.hasMore || page.held.isEmpty || status.vector.count >= Limits.originsMax { status.vectorHash = nil }
    }
    return status
  }
}
