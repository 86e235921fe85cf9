import Primitives

/// One part of the engine's state. Together, the parts hold everything that a later result can depend on.
///
/// Each part defines how it is hashed, checked, saved and compared. The caches that matching reads belong to the part
/// too. `docs/internals/formats.md` specifies the bytes of the hash and the snapshot.
protocol StatePart: Sendable {
  /// Does a slice of the work that grows with the changes. The state may change between two slices.
  /// - Parameter left: `SliceUnits`.
  /// - Returns: whether that work is done.
  static func hashSome(_ engine: inout MatchingEngine, _ left: inout Int) -> Bool
  /// Appends its bytes to the root of the book hash.
  /// - Precondition: `hashSome` is done.
  static func hash(_ engine: inout MatchingEngine, to root: inout ByteWriter)
  /// The same bytes, without any kept hash.
  static func recomputeHash(_ engine: borrowing MatchingEngine, to root: inout ByteWriter)

  /// About the units that `check` needs in all.
  static func checkedUnits(_ engine: borrowing MatchingEngine) -> Int
  /// Continues the self-check. It MUST NOT follow a link that it has not checked.
  /// - Returns: whether the part is done.
  static func check(_ engine: inout MatchingEngine, _ scrub: inout Scrub) -> Bool

  static func save(_ engine: borrowing MatchingEngine, to writer: inout StateWriter)
  static func read(
    _ reader: inout ByteReader, _ layout: SavedLayout, into engine: inout MatchingEngine)
    throws(CodecError)

  /// Lists its items for `diff`. They MUST NOT depend on slots, or on what was rolled back.
  static func list(_ engine: borrowing MatchingEngine, in image: inout LedgerImage)
  /// Lists a slice of the items that `list` leaves out, because they are many.
  /// - Returns: whether all are listed.
  static func listSome(
    _ engine: borrowing MatchingEngine, in image: inout LedgerImage, _ cursor: inout ListCursor, _ left: inout Int
  ) -> Bool
}

extension StatePart {
  static func listSome(
    _: borrowing MatchingEngine, in _: inout LedgerImage, _: inout ListCursor, _: inout Int
  ) -> Bool { true }
}

/// The position at which `StatePart.listSome` continues.
struct ListCursor {
  /// The records that are done; for orders, the queues of all books.
  var done = 0
  /// The price of the queue's level that was begun last, and its next order.
  var ticks: Int64?
  var slot = noSlot
}

enum StateParts {
  /// In the order of the book hash, and of the self-check.
  static let all: [any StatePart.Type] = [
    BooksPart.self, ClientIDsPart.self, NameListsPart.self, BalancesPart.self, TransfersPart.self, DeadlinesPart.self,
    TermsPart.self, PendingOrdersPart.self, RulesPart.self,
  ]

  /// In the order of a snapshot.
  static let saved: [any StatePart.Type] = [
    RulesPart.self, TermsPart.self, ClientIDsPart.self, NameListsPart.self, BalancesPart.self, TransfersPart.self,
    DeadlinesPart.self, BooksPart.self, PendingOrdersPart.self,
  ]
}
