import EventLog
import Inspect
import Logging
import Membership
import NIOCore
import Primitives
import Replica
import Runtime
import Storage
import Transport

/// From what is on disk to a node that runs, also where pages of the file are damaged: it goes on with what can be
/// read, and fetches the rest.
extension NodeServer {
  /// A file up to this size is looked at as a whole before a node starts from it: some 100 ms. Of a larger one a lost
  /// page is noticed when something needs it.
  private static let checkedBytesMax = 64 << 20

  // MARK: At a start

  /// - Parameter read: what a replica starts from. It is read again if that meets damaged pages.
  static func openWhole<Value>(
    _ configuration: NodeConfiguration, on loop: any EventLoop, _ read: (NodeDisk) throws -> Value
  ) throws -> (NodeDisk, Value) {
    var opened: Store?
    func begin(_ store: Store) throws -> (NodeDisk, Value) {
      try store.mark(isSecure: configuration.isSecure)
      let disk = try NodeDisk(store, configuration, loop: loop)
      do {
        return (disk, try read(disk))
      } catch {
        disk.close()
        throw error
      }
    }
    do {
      let store = try Store.open(directory: configuration.dataDirectory, identity: identity(configuration))
      opened = store
      if let fault = store.journalFault { configuration.logger.warning("\(fault)") }
      try store.checkPages(bytesMax: checkedBytesMax)
      return try begin(store)
    } catch {
      opened?.close()
      guard let damage = damage(error) ?? opened?.pageDamage else { throw error }
      return try begin(try salvage(configuration, after: damage))
    }
  }

  static func replicaSettings(
    _ configuration: NodeConfiguration, _ disk: NodeDisk, _ listeners: Listeners
  ) throws -> ReplicaConfiguration {
    let directory = configuration.dataDirectory
    let records = try ViewRecords.load(
      from: disk, genesis: configuration.genesis, publicKey: configuration.key.publicKey
    ) {
      // Drawn before the member list was written, or one that makes it a joiner's.
      var generator = SystemRandomNumberGenerator()
      return try TokenFile.load(directory) ?? StoreToken(UInt64.random(in: 1 ... .max, using: &generator))
    }
    TokenFile.remove(directory)
    // Each start has a seed of its own, also within one process: a token that is drawn twice admits nobody.
    let boot = configuration.wallClock()
    var settings = ReplicaConfiguration(
      cluster: configuration.genesis.clusterID, records: records, name: configuration.name,
      listenAddress: configuration.told(listeners)?.description ?? "", seeds: configuration.peers.map(\.description),
      bootMilliseconds: boot, seed: configuration.seed &+ boot)
    settings.otherName = configuration.otherName
    settings.wantsMembership = configuration.wantsMembership
    settings.gossip = configuration.gossip
    settings.snapshotSeconds = configuration.snapshotSeconds
    settings.snapshotBehindEntries = configuration.snapshotBehindEntries
    settings.scrubMicroseconds = configuration.scrubMicroseconds
    try settings.restore(from: disk)
    return settings
  }

  /// Pages may turn out to be damaged only while the log is read.
  func recoverWhole(_ settings: ReplicaConfiguration) throws {
    do {
      try recover(settings)
    } catch {
      guard let damage = Self.damage(error) ?? disk.pageDamage else { throw error }
      try replaceStore(after: damage)
      phase.isStartingAnew = false
      try recover(try Self.replicaSettings(configuration, disk, network.listeners))
    }
  }

  private func recover(_ settings: ReplicaConfiguration) throws {
    restoreTables()
    try runtime.begin(without: try runtime.recover(settings))
    let status = replica.status
    history = NodeHistory(view: status.view, members: status.members, me: status.me)
  }

  // MARK: While it runs

  /// A replica from what is on disk, in the place of one that is done.
  func reloadFromDisk() {
    guard !phase.isStopping else { return }
    for session in clients.sessions.values {
      session.drop("this node is restarting from what is on disk; connect again")
    }
    for place in network.links.indices {
      let link = network.links[place]
      network.links[place] = nil
      link?.close(reason: "restarting")
    }
    runtime.dropEverything()
    clients.market = MarketSubscriptions()
    clients.followers = FinalSubscriptions()
    phase.isStartingAnew = false
    do {
      try recover(try Self.replicaSettings(configuration, disk, network.listeners))
    } catch {
      fail("the log cannot be read: \(error)")
    }
  }

  /// Whoever meets damaged pages, the store takes note of it.
  func startsAnewIfDamaged() -> Bool { disk.pageDamage.map { reloads(after: $0) } ?? false }

  /// - Returns: whether the error says that pages are damaged; then the node starts anew from what can be read.
  func reloads(after error: StoreError) -> Bool {
    // A store that has met them does not write any more, and says only that.
    let error = disk.pageDamage ?? error
    guard error.needsSalvage, !phase.isStopping, !phase.hasFailed else { return false }
    guard !phase.isStartingAnew else { return true }
    phase.isStartingAnew = true
    loop.execute { [self] in
      // A start that was under way may have seen to it.
      guard phase.isStartingAnew, !phase.isStopping else { return }
      do {
        try replaceStore(after: error)
      } catch {
        return fail("\(error)")
      }
      reloadFromDisk()
    }
    return true
  }

  private func replaceStore(after error: StoreError) throws {
    runtime.dropEverything()
    clients.backgroundReader.forgetFile()
    try disk.replace { try Self.salvage(configuration, after: error) }
  }

  // MARK: The file

  private static func identity(_ configuration: NodeConfiguration) -> StoreIdentity {
    StoreIdentity(cluster: configuration.genesis.clusterID, node: configuration.key.publicKey.nodeID)
  }

  /// What is wrong with the files themselves, if the error says so. What comes of damage may be another error, such as
  /// a store that does not write any more.
  private static func damage(_ error: any Error) -> StoreError? {
    guard let error = error as? StoreError else { return nil }
    if case .damagedRecord = error { return error }
    return error.needsSalvage ? error : nil
  }

  private static func salvage(_ configuration: NodeConfiguration, after error: StoreError) throws -> Store {
    let logger = configuration.logger
    let what =
      if case .damagedJournal = error { "the journal is damaged; the file" } else {
        "pages of the file are damaged; it"
      }
    logger.error("\(what) is rewritten from what can be read: \(error)")
    let directory = configuration.dataDirectory
    let salvage: Salvage
    do {
      salvage = try FileSalvage.run(
        directory, identity: identity(configuration), genesis: configuration.genesis, after: error)
    } catch {
      logger.error("the file cannot be rewritten, and stays as it is: \(error)")
      throw error
    }
    logger.notice(
      "the file is rewritten",
      metadata: [
        "log": salvage.isLogDamaged ? "a part is lost and is fetched again" : "whole",
        "records": salvage.areRecordsDamaged || salvage.isJournalDamaged
          ? "some are lost: it joins again under a new name" : "whole",
        "emptied": "\(salvage.emptied.joined(separator: " "))",
        "damaged file": "\(directory)/\(Store.damagedFileName)",
      ])
    return try Store.open(directory: directory, identity: identity(configuration))
  }
}
