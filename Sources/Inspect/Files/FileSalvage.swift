import EventLog
import Membership
import Primitives
import Replica
import Storage

/// Writes the file of a node anew whose pages are damaged, from what can be read of it.
public enum FileSalvage {
  /// - Parameters:
  ///   - directory: of a node that does not run, or has let its file go.
  ///   - identity: whose file it is; nil if only the file can say.
  ///   - genesis: the member list, for a file of view 0 that does not know its view.
  ///   - error: what SQLite said.
  ///   - isAsked: a person has decided that a node without others gives up the damaged end of its journal.
  /// - Throws: `error` if what is lost can be fetched from nobody; then the file stays as it is.
  public static func run(
    _ directory: String, identity: StoreIdentity? = nil, genesis: Genesis?, after error: StoreError,
    isAsked: Bool = false
  ) throws -> Salvage {
    let identity = try identity ?? Store.identity(of: directory)
    // Of the newest commit only who has written it knows that it was whole.
    let isJournalDamaged = if case .damagedJournal = error { true } else { false }
    var salvage = try Store.salvage(directory: directory, identity: identity) { store, salvage in
      if salvage.needsSnapshot { try resumeTables(of: store) }
      let arePromisesLost = isJournalDamaged || salvage.isJournalDamaged || salvage.areRecordsDamaged
      guard salvage.isLogDamaged || arePromisesLost else { return }
      var value = genesis.map { Decision(genesis: $0).value }
      if let record = try store.record(ViewRecord.Key.view.rawValue),
        case .view(let decision) = try ViewRecord(key: .view, stored: record)
      {
        value = decision.value
      }
      if let value {
        // Nobody else has what is lost: a person has to decide.
        guard value.members.count > 1 || value.origins[value.members[0].origin.int].origin.node != identity.node else {
          if isAsked, !salvage.isLogDamaged, !salvage.areRecordsDamaged { return }
          throw error
        }
        guard arePromisesLost || mayBeShort(store, salvage, value) else { return }
      }
      // Entries that are gone may have been final: others say again what is.
      try store.removeRecord(RecordKey.checkpoint)
      var generator = SystemRandomNumberGenerator()
      let token = ViewRecord.store(StoreToken(UInt64.random(in: 1 ... .max, using: &generator)))
      try store.commit(batches: [], records: [(token.key.rawValue, token.bytes)])
    }
    if isJournalDamaged { salvage.isJournalDamaged = true }
    return salvage
  }

  /// A gap in a log shows when it is read. That the end of one is gone does not: then this node is not the member any
  /// more that has vouched for it.
  private static func mayBeShort(_ store: Store, _ salvage: Salvage, _ value: ViewValue) -> Bool {
    value.origins.indices.contains { place in
      let origin = OriginIndex(UInt32(place))
      let held = store.heads[origin]?.sequence ?? 0
      if let end = value.cut(of: origin) { return held < end }
      return held == 0 || salvage.shortenedLogs.contains(origin)
    }
  }

  /// The log does not lead to all that the tables had: they go on from the oldest snapshot that stands for what it
  /// lacks. Without one they are empty, and all is fetched.
  private static func resumeTables(of store: Store) throws {
    for info in store.snapshots {
      let snapshot = try store.snapshot(info)
      guard store.isCovered(by: snapshot), let state = try? store.contents(of: snapshot) else { continue }
      return try store.resumeAudit(from: state.auditSeed)
    }
    try store.eraseAudit()
  }
}
