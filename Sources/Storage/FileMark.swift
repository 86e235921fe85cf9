import EventLog
import OrderBook

/// What a file holds that earlier programs would take for damage. The mark is the file's format, so they refuse to open
/// it. It only ever rises. The raw values are part of backups.
package enum FileMark: UInt8, Comparable, Sendable {
  case plain
  /// An entry of money, or tables from which old rows were dropped.
  case money
  /// A limit of client order ids, in an entry or in a snapshot.
  case idLimit

  /// The value of `user_version`; nil if the journal decides it.
  var format: Int? {
    switch self {
    case .plain: nil
    case .money: Store.moneyFormat
    case .idLimit: Store.idLimitFormat
    }
  }

  init(format: Int64?) { self = [.money, .idLimit].first { $0.format.map(Int64.init) == format } ?? .plain }

  /// The mark that a file needs before it takes these batches.
  package init(_ batches: [Batch]) {
    self = .plain
    for entries in batches.lazy.map(\.entries) where !entries.isOfFirstRules {
      let setsLimit = entries.withPacked { packed, count in
        (0..<count).contains { place in
          guard packed[place].otherPlace != nil, case .command(let command) = entries[place].payload else {
            return false
          }
          return command.clientOrderIDsMax != nil
        }
      }
      self = max(self, setsLimit ? .idLimit : .money)
    }
  }

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}

extension Store {
  package func mark() throws(StoreError) -> FileMark { FileMark(format: try database.integer("PRAGMA user_version")) }

  /// Does nothing if the file has this mark or a higher one.
  /// - Throws: `locked` if another program is writing; `io` stops all writing.
  package func raiseMark(to wanted: FileMark) throws(StoreError) {
    if let format = wanted.format, try mark() < wanted { try write { try setFormat(format) } }
  }

  /// Never lowers a mark.
  /// - Precondition: in a transaction.
  func setFormat(_ format: Int) throws(StoreError) {
    if try mark().format ?? 0 < format { try database.execute("PRAGMA user_version = \(format)") }
  }
}
