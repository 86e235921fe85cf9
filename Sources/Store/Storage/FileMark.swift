/// Marks a file whose contents earlier programs would take for damage. The mark is the file's format, so they refuse to
/// open it. It only ever rises. The raw values are part of backups.
package enum FileMark: UInt8, Comparable, CaseIterable, Sendable {
  case plain
  /// An entry of money, or tables from which old rows were dropped.
  case money
  /// A limit of client order ids, in an entry or in a snapshot.
  case idLimit
  /// A view, an entry or a snapshot of rules 4.
  case shares
  /// The same of rules 5.
  case budgets

  package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
