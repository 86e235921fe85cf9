import Primitives

/// Locks of payouts, and their reconciliations.
///
/// The book only keeps them, and nodes enforce them: a rejection would use up the id of a withdrawal for ever.
extension MatchingEngine {
  /// In the order of their entries.
  package var incidentRecords: ContiguousArray<IncidentRecord> { incidents }

  @inline(never) mutating func applyIncident(
    _ incident: Incident, isReconciliation: Bool, _ dot: Dot, _ tape: inout EventTape
  ) {
    if !incidents.contains(where: { $0.incident.covers(incident) && ($0.isReconciliation || !isReconciliation) }) {
      guard hasBudgets, incidents.count < IncidentRecord.countMax else { return tape.refuse(dot, .unsupported) }
      let record = IncidentRecord(stamp: lastKey.stamp, incident: incident, isReconciliation: isReconciliation)
      incidents.append(record)
      undoLog.push(UndoRecord(.incident, slot: 0))
      scheduleForgetting()
    }
    tape.append(.done(entry: dot))
  }

  @inline(never) mutating func undoIncident() {
    incidents.removeLast()
    scheduleForgetting()
  }

  /// Whether a lock awaits its reconciliation.
  package var arePayoutsLocked: Bool {
    incidents.contains { lock in
      !lock.isReconciliation && !incidents.contains { $0.isReconciliation && $0.incident.covers(lock.incident) }
    }
  }

  func writeIncidents(to writer: inout ByteWriter) { writer.writeList(incidents) { $1.write(to: &$0) } }
}
