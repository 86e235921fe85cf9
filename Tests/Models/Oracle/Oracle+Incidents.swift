import OrderBook
import Primitives

/// Rules 5: each loss is locked at most once, and reconciled at most once. No lock follows its reconciliation.
extension Oracle {
  mutating func note(_ record: IncidentRecord, _ dot: Dot) {
    let same = incidents.filter {
      ($0.incident.survivor == nil) == (record.incident.survivor == nil)
        && ($0.incident.since...$0.incident.through).contains(record.incident.evidence)
    }
    if record.isReconciliation ? !same.contains(where: \.isReconciliation) : same.isEmpty {
      guard hasBudgets, incidents.count < 1_024 else { return reject(dot, .unsupported) }
      incidents.append(record)
    }
    events.append(.done(entry: dot))
  }

  var incidentBytes: [UInt8] {
    var writer = ByteWriter()
    writer.writeVarint(UInt64(incidents.count))
    for record in incidents {
      let incident = record.incident
      for stamp in [record.stamp, incident.since, incident.evidence, incident.through] {
        writer.writeVarint(stamp.value)
      }
      writer.write(incident.survivor != nil)
      if let survivor = incident.survivor { writer.writeVarint(UInt64(survivor.value)) }
      writer.write(record.isReconciliation)
    }
    return writer.bytes
  }
}
