import Primitives

/// Stores the node's last saved read model, as bytes that are opaque to the store.
///
/// They spare the node from reading all orders and fills at startup, and hold data that its history tables may lack.
/// Any operation that replaces those tables drops the saved read model.
///
/// They lie beside a snapshot, not in it, because the bytes of a snapshot must be equal in all releases.
extension HistoryWriter {
  /// Writes without a sync: the snapshot that follows syncs it.
  /// - Throws: `io` stops all writing.
  package func saveReadModel(_ bytes: [UInt8]) throws(StoreError) {
    try file.writeUnsynced {
      try dropReadModel()
      let insert = try database.statement(StoreSchema.readModelPieces.insert)
      for (index, start) in stride(from: 0, to: bytes.count, by: Limits.snapshotPieceBytes).enumerated() {
        try insert.run([index], blob: Array(bytes[start...].prefix(Limits.snapshotPieceBytes)))
      }
    }
  }

  /// It may have come from a wrong book.
  package func forgetReadModel() throws(StoreError) { try file.write { try dropReadModel() } }

  /// - Precondition: in a transaction.
  func dropReadModel() throws(StoreError) { try database.run("DELETE FROM present_pieces") }
}

extension StoreReader {
  /// Empty if there is none.
  package func savedReadModel() throws(StoreError) -> [UInt8] {
    Array(try database.rows("SELECT bytes FROM present_pieces ORDER BY place") { $0.bytes(0) }.joined())
  }
}
