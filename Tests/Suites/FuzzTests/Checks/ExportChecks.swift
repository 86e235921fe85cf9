import Exporting
import Primitives
import Server

/// Fuzz checks for the queries and answers of an export, and for the cursors that people type.
enum ExportChecks {
  /// First byte: which of them.
  @Sendable static func message(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let which = input.first else { return false }
    let bytes = Array(input.dropFirst())
    switch which % 3 {
    case 0:
      guard let query = try? ExportQuery(bytes: bytes) else { return false }
      try expect(query.bytes == bytes, "has a second encoding: \(query)")
    case 1:
      guard let answer = try? ExportAnswer(bytes: bytes) else { return false }
      try expect(answer.bytes == bytes, "has a second encoding: \(answer)")
      if case .page(let page) = answer { try expect(!page.text.utf8.contains(0x1b), "an escape reaches the terminal") }
    default:
      guard let cursor = ExportCursor(String(decoding: bytes, as: UTF8.self)) else { return false }
      try expect(ExportCursor(cursor.description) == cursor, "reads otherwise once written: \(cursor)")
    }
    return true
  }
}
