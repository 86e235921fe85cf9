import Replica
import Storage

/// Loads the replica from disk.
extension NodeServer {
  /// Page damage may show only while the log is read.
  func recoverAtStart(_ settings: ReplicaConfiguration) throws {
    do {
      try recover(settings)
    } catch {
      guard let damage = DiskLoader.damage(error) ?? disk.pageDamage else { throw error }
      try replaceStore(after: damage)
      life.cancelReload()
      try recover()
    }
  }

  private var loader: DiskLoader { DiskLoader(configuration, addresses) }

  func recover() throws { try recover(try loader.settings(from: disk)) }

  private func recover(_ settings: ReplicaConfiguration) throws {
    disk.restoreChangedRows()
    try runtime.begin(without: try runtime.recover(settings))
    replica.beginTurn()
    // The replica gets a fresh budget whenever the loop has looked at its sockets.
    meter.onPoll = { [weak runtime] in runtime?.replica.beginTurn() }
    health.resetHistory(replica.status)
    members.reportDepartures()
  }

  func replaceStore(after error: StoreError) throws {
    runtime.dropEverything()
    reads.forgetFile()
    try disk.replace { try loader.salvage(after: error) }
  }
}
