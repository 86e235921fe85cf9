import Primitives

/// Stores the node's last saved read model, as bytes that are opaque to the store.
///
/// They spare the node from reading all orders and fills at startup, and hold data that its history tables may lack.
/// Any operation that replaces those tables drops the saved read model.
extension TableWriter {
  /// Writes without a sync: the snapshot that follows syncs it.
  /// - Throws: `io` stops all writing.
  package func savePresent(_ bytes: [UInt8]) throws(StoreError) {
    try file.writeUnsynced {
      try dropPresent()
      let insert = try database.statement(StoreSchema.presentPieces.insert)
      for (place, start) in stride(from: 0, to: bytes.count, by: Limits.snapshotPieceBytes).enumerated() {
        try insert.run([place], blob: Array(bytes[start...].prefix(Limits.snapshotPieceBytes)))
      }
    }
  }

  /// It may have come from a wrong book.
  package func forgetPresent() throws(StoreError) { try file.write { try dropPresent() } }

  /// - Precondition: in a transaction.
  func dropPresent() throws(StoreError) { try database.run("DELETE FROM present_pieces") }
}

extension StoreReader {
  /// Empty if there is none.
  package func savedPresent() throws(StoreError) -> [UInt8] {
    Array(try database.rows("SELECT bytes FROM present_pieces ORDER BY place") { $0.bytes(0) }.joined())
  }
}
