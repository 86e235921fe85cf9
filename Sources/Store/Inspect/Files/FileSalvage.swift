import EventLog
import Membership
import Primitives
import Replica
import Storage
import StoredReplica

/// Rebuilds a node's SQLite file that has corrupted pages, from the parts that are still readable.
package enum FileSalvage {
  /// - Parameters:
  ///   - directory: of a node that does not run, or has let its file go.
  ///   - identity: whose file it is; nil if only the file can say.
  ///   - genesis: the member list, for a file of view 0 that does not know its view.
  ///   - error: what SQLite said.
  ///   - isAsked: an operator has agreed that a node without peers discards the damaged end of its journal.
  /// - Throws: `error` if no peer can supply the lost data; the file then stays unchanged.
  package static func run(
    _ directory: String, identity: StoreIdentity? = nil, genesis: Genesis?, after error: StoreError,
    isAsked: Bool = false
  ) throws -> Salvage {
    let identity = try identity ?? Store.identity(of: directory)
    // Only the process that wrote the newest commit knows whether it was complete.
    let isJournalDamaged = if case .damagedJournal = error { true } else { false }
    var salvage = try Salvager.salvage(directory: directory, identity: identity) { store, salvage in
      if salvage.needsSnapshot { try resumeHistoryThread(of: store) }
      let arePromisesLost = isJournalDamaged || salvage.isJournalDamaged || salvage.areRecordsDamaged
      guard salvage.isLogDamaged || arePromisesLost else { return }
      var value = genesis.map { Decision(genesis: $0).value }
      do {
        value = try Decision.stored(store.reader.record)?.value ?? value
      } catch is CodecError where salvage.areRecordsDamaged {
        // A view that has lost a page of its archive is fetched again, as one that has lost its own record.
        try store.log.removeRecord(ViewRecord.Key.view.rawValue)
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
      for key in RecordKey.ofFinality { try store.log.removeRecord(key) }
      var generator = SystemRandomNumberGenerator()
      let token = ViewRecord.store(StoreToken(UInt64.random(in: 1 ... .max, using: &generator)))
      try store.log.commit(batches: [], records: [(token.key.rawValue, token.bytes)])
    }
    if isJournalDamaged { salvage.isJournalDamaged = true }
    return salvage
  }

  /// Whether a log may have lost its end. Reading finds a gap but not a lost end, and a node that has lost acknowledged
  /// entries must rejoin as a new origin.
  private static func mayBeShort(_ store: Store, _ salvage: Salvage, _ value: ViewValue) -> Bool {
    value.origins.indices.contains { place in
      let origin = OriginIndex(UInt32(place))
      let held = store.reader.heads[origin]?.sequence ?? 0
      if let end = value.truncationPoint(of: origin) { return held < end }
      return held == 0 || salvage.shortenedLogs.contains(origin)
    }
  }

  /// The compacted log alone cannot rebuild the history tables, so they resume from the oldest snapshot that covers the
  /// dropped entries. Without such a snapshot they are emptied, and everything is fetched.
  private static func resumeHistoryThread(of store: Store) throws {
    for info in store.reader.snapshots {
      let snapshot = try store.reader.snapshot(info)
      guard store.reader.isCovered(by: snapshot), let state = try? store.reader.contents(of: snapshot) else { continue }
      return try store.history.resumeHistory(from: state.historySeed)
    }
    try store.history.eraseHistory()
  }
}
