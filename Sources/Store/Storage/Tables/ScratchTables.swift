import Foundation

/// A second set of derived tables in a temporary directory, which is deleted with the last reference.
///
/// Verification derives the tables again here, and compares them with the node's.
public final class ScratchTables {
  let store: Store
  /// The number of fills before the first derived one.
  var firstFill: UInt64 = 0

  init(_ store: Store) { self.store = store }

  deinit {
    store.close()
    try? FileManager.default.removeItem(atPath: store.reader.directory)
  }
}
