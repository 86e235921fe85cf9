import Primitives

extension Store {
  /// Gives the file to another node, and closes the store.
  /// - Parameters:
  ///   - records: are written after `removing` is deleted.
  package func handOver(
    to node: NodeID, removing keys: [String], records: [(key: String, value: [UInt8])]
  ) throws(StoreError) {
    try write {
      for key in keys { try database.run("DELETE FROM records WHERE key = ?", [key]) }
      for record in records { try put(record.key, record.value) }
      try database.run("UPDATE identity SET value = ? WHERE name = 'node'", [node.description])
    }
    try database.checkpointWAL()
    close()
  }
}
