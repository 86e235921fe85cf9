import Inspect
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import Resources
import Runtime
import Storage

/// Opens a node's files and reads the settings of its replica.
///
/// If pages are damaged, it salvages the readable ones. The node later fetches the rest from its peers.
struct DiskLoader {
  /// A file up to this size is checked completely at the start, in about 100 ms. In a larger one, a lost page is
  /// noticed when it is first needed.
  private static let checkedBytesMax = 64 << 20

  private let configuration: NodeConfiguration
  private let addresses: NodeAddresses

  init(_ configuration: NodeConfiguration, _ addresses: NodeAddresses) {
    (self.configuration, self.addresses) = (configuration, addresses)
  }

  private var identity: StoreIdentity {
    StoreIdentity(cluster: configuration.genesis.logID, node: configuration.key.publicKey.nodeID)
  }

  func open(on loop: any EventLoop) throws -> (NodeDisk, ReplicaConfiguration) {
    var opened: Store?
    func begin(_ store: Store) throws -> (NodeDisk, ReplicaConfiguration) {
      try store.file.mark(isSecure: configuration.isSecure && SecureFile(in: configuration.dataDirectory).isRemembered)
      let fault = store.reader.journalFault
      let disk = try NodeDisk(store, configuration, loop: loop)
      do {
        var settings = try self.settings(from: disk)
        if case .missingJournal? = fault { settings.isJournalMissing = true }
        return (disk, settings)
      } catch {
        disk.close()
        throw error
      }
    }
    do {
      let store = try Store.open(directory: configuration.dataDirectory, identity: identity)
      opened = store
      if let fault = store.reader.journalFault { configuration.logger.warning("\(fault)") }
      try store.reader.checkPages(bytesMax: Self.checkedBytesMax)
      return try begin(store)
    } catch {
      opened?.close()
      guard let damage = Self.damage(error) ?? opened?.reader.pageDamage else { throw error }
      return try begin(try salvage(after: damage))
    }
  }

  func settings(from disk: NodeDisk) throws -> ReplicaConfiguration {
    let directory = configuration.dataDirectory
    let records = try ViewRecords.load(
      from: disk, genesis: configuration.genesis, publicKey: configuration.key.publicKey
    ) {
      // A founder drew its token before the member list was written. A new token makes this node a joiner.
      try configuration.genesis.restores.isEmpty ? TokenFile.load(directory) ?? .random() : .random()
    }
    // An old observer in view 0 looks like a joiner, but has final entries that the restore has dropped.
    let floor = records.view.value.number == 0 ? configuration.genesis.restores.first?.floor : nil
    guard configuration.genesis.owns(records), disk.history.historyPosition.stamp <= floor ?? Stamp(.max) else {
      throw StartError(
        "\(directory) and the member list are of different clusters: one was restored from the other. To join the "
          + "cluster of the member list, start with an empty directory")
    }
    TokenFile.remove(directory)
    // Each start has a seed of its own, also within one process: a token that is drawn twice admits nobody.
    let boot = configuration.wallClock()
    var settings = ReplicaConfiguration(
      cluster: configuration.genesis.logID, records: records, name: configuration.name,
      listenAddress: addresses.initial?.description ?? "", seeds: configuration.peers.map(\.description),
      bootMilliseconds: boot, seed: configuration.seed &+ boot)
    settings.restore = configuration.genesis.restores.last
    settings.otherName = configuration.otherName
    settings.wantsMembership = configuration.wantsMembership
    settings.gossip = configuration.gossip
    settings.writers = configuration.writers
    settings.rulesMax = configuration.rulesMax
    settings.peerRulesMin = min(configuration.peerRulesMin, configuration.rulesMax)
    settings.snapshotSeconds = configuration.snapshotSeconds
    settings.snapshotBehindEntries = configuration.snapshotBehindEntries
    settings.scrubMicroseconds = configuration.scrubMicroseconds
    // Each entry takes about 256 bytes, in the log of each of a few writers.
    settings.finalEntriesHeldMax = ControlGroup.own.fit(settings.finalEntriesHeldMax, unitBytes: 1_024, parts: 16)
    try settings.restore(from: disk)
    return settings
  }

  /// The error, if it means that the files themselves are damaged.
  static func damage(_ error: any Error) -> StoreError? {
    guard let error = error as? StoreError else { return nil }
    if case .damagedRecord = error { return error }
    return error.needsSalvage ? error : nil
  }

  func salvage(after error: StoreError) throws -> Store {
    let logger = configuration.logger
    let damaged = if case .damagedJournal = error { "the journal is damaged" } else { "pages of the file are damaged" }
    logger.error("\(damaged); rewriting the file from its readable parts: \(error)")
    let directory = configuration.dataDirectory
    let start = configuration.wallClock()
    let salvage: Salvage
    do {
      salvage = try FileSalvage.run(directory, identity: identity, genesis: configuration.genesis, after: error)
    } catch {
      logger.error("cannot rewrite the file, which is left unchanged: \(error)")
      throw error
    }
    logger.notice(
      "the database file was rewritten",
      metadata: [
        "log": salvage.isLogDamaged ? "partly lost; fetching it from peers" : "intact",
        "records": salvage.areRecordsDamaged || salvage.isJournalDamaged
          ? "partly lost; rejoining as a new origin" : "intact",
        "emptied": "\(salvage.emptied.joined(separator: " "))",
        "damaged file": "\(directory)/\(Salvager.damagedFileName)",
      ])
    let store = try Store.open(directory: directory, identity: identity)
    var findings = try store.reader.record(RecordKey.findings).map(FindingLog.init(bytes:)) ?? FindingLog()
    findings.addRewrite(fromMilliseconds: start, to: configuration.wallClock())
    try store.log.commit(batches: [], records: [(RecordKey.findings, findings.bytes)])
    return store
  }
}
