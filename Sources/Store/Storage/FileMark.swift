import EventLog
import OrderBook

/// Records that a file has contents that older releases would mistake for corruption.
///
/// The mark sets the file's format version, so those releases refuse to open the file. A file's mark never decreases.
/// Opening a file for writing raises it to `version6`; lower marks occur only in the files and backups of older
/// releases. Backups store the raw values.
package enum FileMark: UInt8, Comparable, CaseIterable, Sendable {
  case plain
  /// An entry of money, or tables from which old rows were dropped.
  case money
  /// A limit of client order ids, in an entry or in a snapshot.
  case idLimit
  /// A view, an entry or a snapshot of protocol version 4.
  case shares
  /// A view, an entry or a snapshot of protocol version 5.
  case budgets
  /// A view, an entry or a snapshot of protocol version 6.
  case version6
  /// A view, an entry or a snapshot of protocol version 7.
  case version7
  /// A view, an entry or a snapshot of protocol version 8.
  case version8

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

  /// The value of `user_version`; nil for the versions 8 and 9.
  var format: Int? {
    switch self {
    case .plain: nil
    case .money: Store.moneyFormat
    case .idLimit: Store.idLimitFormat
    case .shares: Store.quotasFormat
    case .budgets: Store.budgetsFormat
    case .version6: Store.version6Format
    case .version7: Store.version7Format
    case .version8: Store.version8Format
    }
  }

  init(format: Int64?) { self = Self.allCases.first { $0.format.map(Int64.init) == format } ?? .plain }

  /// The mark that a file needs before it takes anything of a protocol version.
  package init(version: UInt8) { self = version >= 8 ? .version8 : version == 7 ? .version7 : .version6 }

  /// The mark that a file needs before it takes these batches.
  package init(_ batches: [Batch]) { self.init(version: batches.reduce(0) { max($0, $1.entries.neededVersion) }) }

  /// The mark that a file needs before it takes a snapshot of this book.
  package init(_ engine: borrowing MatchingEngine) {
    self = engine.hasVersion8 ? .version8 : engine.hasVersion7 ? .version7 : .version6
  }
}

extension StoreReader {
  package func mark() throws(StoreError) -> FileMark { FileMark(format: try database.integer("PRAGMA user_version")) }
}

extension StoreLog {
  /// Does nothing if the file has this mark or a higher one.
  /// - Throws: `locked` if another program is writing; `io` stops all writing.
  package func raiseMark(to wanted: FileMark) throws(StoreError) {
    guard let format = wanted.format, case let before = try reader.mark(), before < wanted else { return }
    try file.write {
      try file.database.execute("PRAGMA user_version = \(format)")
      if before < .shares, wanted >= .shares { try index.adopt() }
    }
  }
}
