import OrderBook

/// The work on the final book that must finish before a checkpoint closes. For a large book it takes several event-loop
/// iterations.
///
/// No further entry becomes final meanwhile, so every slice of the work sees the same book.
///
/// The node still accepts orders and sends heartbeats, so the other members do not drop it.
struct ClosingCheckpoint {
  /// A slice of hashing grows by its initial size over this many turns.
  private static let slicesPerGrowth = 32
  /// A tail with more undo records is too long to be applied again within even the first slice.
  static let reappliedRecordsMax: UInt64 = 131_072
  /// A tail with more is too long to be applied again after every slice.
  static let keptRecordsMax: UInt64 = 16_384

  /// The encoded orders, if a snapshot is due.
  private(set) var books = BooksWriter()
  private var hashedSlices = 0

  /// Each slice rolls back the tentative entries. If they have more undo records than this, they stay rolled back.
  /// Their clients then wait for reports, so the limit is high until hashing has proved slow.
  var tailRecordsMax: UInt64 { hashedSlices < 8 ? Self.keptRecordsMax : 512 }

  /// Does the next slice.
  /// - Returns: whether the checkpoint can close now.
  mutating func prepare(_ engine: inout MatchingEngine, withSnapshot: Bool, units: Int) -> Bool {
    if withSnapshot, !books.write(engine, unitsMax: units) { return false }
    // Each rollback marks the same levels again, so slices of one size might never finish.
    defer { hashedSlices += 1 }
    return engine.hashSlice(unitsMax: units + units * hashedSlices / Self.slicesPerGrowth)
  }
}
