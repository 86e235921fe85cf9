import Replica
import Storage

/// Loads the replica from disk.
extension NodeServices {
  /// Page damage may show only while the log is read.
  func recoverAtStart(_ settings: ReplicaConfiguration) throws {
    do {
      try recover(settings)
    } catch {
      guard let damage = DiskLoader.damage(error) ?? server.disk.pageDamage else { throw error }
      try replaceStore(after: damage)
      server.cancelReload()
      try recover()
    }
  }

  private var loader: DiskLoader { DiskLoader(configuration, server.addresses) }

  func recover() throws { try recover(try loader.settings(from: server.disk)) }

  private func recover(_ settings: ReplicaConfiguration) throws {
    server.restoreChangedRows()
    try server.runtime.begin(without: try server.runtime.recover(settings))
    replica.beginTurn()
    server.beginTurnsAtPolls()
    server.health.resetHistory(replica.status)
    reportDepartures()
  }

  func replaceStore(after error: StoreError) throws {
    server.runtime.dropEverything()
    server.reads.forgetFile()
    try server.disk.replace { try loader.salvage(after: error) }
  }
}
