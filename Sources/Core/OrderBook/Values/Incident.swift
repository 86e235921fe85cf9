import Primitives

/// A period in which the cluster's history may lack final entries. Nodes refuse payouts until an admin reconciles it.
/// - Source: `docs/internals/views.md`, rule 41.
@usableFromInline package struct Incident: Hashable, Sendable, ByteRecord, ByteMessage {
  package var since: Stamp
  /// The timestamp of a lost entry; after a restore, the floor of the restore's view.
  package var evidence: Stamp
  package var through: Stamp
  /// The member that has that entry; nil after a restore.
  package var survivor: OriginIndex?

  /// Widens the period, if it does not contain the evidence.
  package init(since: Stamp, evidence: Stamp, through: Stamp, survivor: OriginIndex?) {
    (self.since, self.through) = (min(since, evidence), max(through, evidence))
    (self.evidence, self.survivor) = (evidence, survivor)
  }

  @usableFromInline package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    (since, evidence, through) = try (field(\.since), field(\.evidence), field(\.through))
    survivor = try field(\.survivor)
    try field.require(since <= evidence && evidence <= through, "incident")
  }

  package var isRestore: Bool { survivor == nil }

  /// Whether the other one is the same loss. Survivors differ in how much of it they have.
  package func covers(_ other: Incident) -> Bool {
    isRestore == other.isRestore && since <= other.evidence && other.evidence <= through
  }
}

/// The book's record of a payout lock or a reconciliation for an `Incident`.
package struct IncidentRecord: Hashable, Sendable, ByteRecord {
  package static let countMax = 1_024

  /// The timestamp of its entry.
  package var stamp: Stamp
  package var incident: Incident
  package var isReconciliation: Bool

  package init(stamp: Stamp, incident: Incident, isReconciliation: Bool) {
    (self.stamp, self.incident, self.isReconciliation) = (stamp, incident, isReconciliation)
  }

  package init(coding field: inout FieldCoder<Self>) throws(CodecError) {
    try self.init(stamp: field(\.stamp), incident: field(\.incident), isReconciliation: field(\.isReconciliation))
  }
}
