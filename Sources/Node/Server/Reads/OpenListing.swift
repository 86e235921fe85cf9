import RialtoClient

/// The ids of the open orders or order lists that a session is paging through.
///
/// Neither the book nor the read model sorts an account's orders by id, since that would slow every order. So the first
/// page collects and sorts the ids, and each further page looks up only its own.
final class OpenListing {
  enum Kind: Equatable {
    case orders(ReadLevel, isFinal: Bool)
    case lists
  }

  private var kind = Kind.lists
  /// The `slotKey` of each id, ascending; empty after the last page.
  private var keys: [UInt64] = []

  /// Collects the ids, unless the page continues the current listing.
  func prepare(_ kind: Kind, after: Dot, collect: () -> [UInt64]) {
    let passed = keys.leadingCount { Self.dot($0) <= after }
    if kind == self.kind, passed > 0, Self.dot(keys[passed - 1]) == after { return }
    (self.kind, keys) = (kind, collect())
    keys.sort()
  }

  /// - Parameter row: nil for an id that is no longer open.
  func page<Row>(after: Dot, count: Int, row: (Dot) -> Row?) -> (rows: [Row], isTruncated: Bool) {
    var rows: [Row] = []
    let passed = keys.leadingCount { Self.dot($0) <= after }
    for index in passed..<keys.count {
      guard let found = row(Self.dot(keys[index])) else { continue }
      if rows.count == count { return (rows, true) }
      rows.append(found)
    }
    keys = []
    return (rows, false)
  }

  private static func dot(_ key: UInt64) -> Dot {
    Dot(origin: OriginIndex(UInt32(key >> 48)), sequence: key & 0xffff_ffff_ffff)
  }
}
