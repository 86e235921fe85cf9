import RialtoClient

extension RialtoClient {
  /// Slices of a backup that a client may have asked for at once.
  package static let backupWindowMax = 8
  /// Asking for this slice confirms a backup.
  package static let backupConfirmation = UInt64.max

  /// Tells the node that the backup which it has sent over this connection is stored.
  ///
  /// Only a confirmed backup counts in the node's metrics. So the alert still fires if the client could not store it.
  package func confirmBackup() async throws { _ = try await record(.backup(slice: Self.backupConfirmation)) }

  /// Fetches a backup of the node, and checks it as it arrives.
  /// - Parameter write: gets its bytes, in order.
  /// - Throws: `ClientError`; `BackupError`; the error of `write`.
  package func backup(_ write: ([UInt8]) throws -> Void) async throws -> BackupSummary {
    func ask(_ slice: UInt64) -> Task<[UInt8], any Error> {
      Task { try await record(.backup(slice: slice)) }
    }
    var decoder = BackupDecoder(name: "the backup that \(welcome.nodeName) sent")
    var (asked, next) = ([ask(0)], UInt64(1))
    defer { for task in asked { task.cancel() } }
    while true {
      let bytes = try await asked.removeFirst().value
      try decoder.feed(bytes)
      if decoder.summary != nil, let damage = decoder.keyDamage { throw damage }
      try write(bytes)
      if let summary = decoder.summary { return summary }
      while asked.count < Self.backupWindowMax {
        asked.append(ask(next))
        next += 1
      }
    }
  }
}
