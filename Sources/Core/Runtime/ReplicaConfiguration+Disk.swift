import EventLog
import Membership
import Primitives
import Replica

extension ReplicaConfiguration {
  /// Takes what the last run has left in its records.
  package mutating func restore(from disk: some Disk) throws {
    if let record = try disk.record(RecordKey.equivocations) { equivocations = try Equivocation.read(record) }
    if let record = try disk.record(RecordKey.revocations) { revocations = try Revocations(bytes: record) }
    if let record = try disk.record(RecordKey.findings) { findings = try FindingLog(bytes: record) }
    if let record = try disk.record(RecordKey.findingDetails) { try findings.readDetails(record) }
    if let record = try disk.record(RecordKey.clockCeiling) {
      clockCeiling = Stamp(try record.withReader { (reader) throws(CodecError) in try reader.readFixed("ceiling") })
    }
    if let record = try disk.record(RecordKey.finalTransfer) {
      finalTransfer = Stamp(try record.withReader { (reader) throws(CodecError) in try reader.readFixed("stamp") })
    }
    if let record = try disk.record(RecordKey.ahead), !record.isEmpty {
      ahead = OriginIndex(try record.withReader { (reader) throws(CodecError) in try reader.readFixed("origin") })
    }
    if let record = try disk.record(RecordKey.checkpoint) { try readCheckpoint(record) }
  }
}

extension ViewRecords {
  /// Loads the view records. A new disk gets its token and the first view, so that tools can read the file without the
  /// member list.
  /// - Parameter firstToken: for a new disk: the one that the member list names, or one that no other store ever had.
  package static func load(
    from disk: some Disk, genesis: Genesis, publicKey: PublicKey, firstToken: () throws -> StoreToken
  ) throws -> ViewRecords {
    let first = Decision(genesis: genesis)
    var found: [ViewRecord] = []
    if let decision = try Decision.stored(disk.record) { found.append(.view(decision)) }
    for name in ViewRecord.Key.allCases where name != .view {
      if let bytes = try disk.record(name.rawValue) { found.append(try ViewRecord(key: name, stored: bytes)) }
    }
    var missing: [ViewRecord] = []
    if !found.contains(where: { $0.key == .store }) { missing.append(.store(try firstToken())) }
    if !found.contains(where: { $0.key == .view }) { missing.append(.view(first)) }
    if !missing.isEmpty { try disk.keep(missing.map { ($0.key.rawValue, $0.bytes) }, removing: []) }
    let token = (found + missing).lazy.compactMap { if case .store(let token) = $0 { token } else { nil } }.first
    var records = ViewRecords(store: token ?? .none, genesis: first, publicKey: publicKey)
    for record in found { records.restore(record) }
    return records
  }
}
