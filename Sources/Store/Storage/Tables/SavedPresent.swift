import Primitives

/// The node's present as it was saved last: bytes that the store does not look into.
///
/// They spare the node reading all orders and fills at its start, and hold what its tables may lack. Whatever replaces
/// the tables drops them.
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
