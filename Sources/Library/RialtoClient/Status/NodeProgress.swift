import Primitives

/// The answer to `Query.progress`: the few status counters that a load generator polls. It is very cheap for a node to
/// answer.
package struct NodeProgress: Equatable, Sendable, ByteRecord, ByteMessage {
  package var finalEntries: UInt64
  /// The number of final entries that are not in the history tables yet.
  package var behindEntries: UInt64
  package var restingOrders: UInt64
  /// Another program keeps the node from writing its history tables.
  package var isLocked: Bool

  package var writtenEntries: UInt64 { finalEntries - min(finalEntries, behindEntries) }

  package init(finalEntries: UInt64, behindEntries: UInt64, restingOrders: UInt64 = 0, isLocked: Bool = false) {
    (self.finalEntries, self.behindEntries) = (finalEntries, behindEntries)
    (self.restingOrders, self.isLocked) = (restingOrders, isLocked)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    finalEntries = try field.varint(\.finalEntries, "final entries")
    behindEntries = try field.varint(\.behindEntries, "entries behind")
    restingOrders = try field.varint(\.restingOrders, "resting orders")
    isLocked = try field(\.isLocked)
  }
}

extension RialtoClient {
  package func progress() async throws(ClientError) -> NodeProgress {
    try NodeProgress(received: await record(.progress))
  }
}
