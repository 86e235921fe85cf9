import Primitives

@testable import Server
@testable import Storage

/// Fuzz checks for the messages with which members fetch older history, and for the saved progress of a fetch.
enum HistoryChecks {
  /// First byte: which of them.
  @Sendable static func message(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let which = input.first else { return false }
    let bytes = Array(input.dropFirst())
    switch which % 4 {
    case 0:
      guard let query = try? OlderHistoryQuery(bytes: bytes) else { return false }
      try expect(query.bytes == bytes, "has a second encoding: \(query)")
    case 1:
      guard let page = try? HistoryPage(bytes: bytes) else { return false }
      try expect(page.bytes == bytes, "has a second encoding: \(page)")
    case 2:
      guard var hash = try? TradesHashState(bytes: bytes) else { return false }
      try expect(hash.bytes == bytes, "has a second encoding: \(hash)")
      hash.update(input)
      try expect((try? TradesHashState(bytes: hash.bytes))?.value == hash.value, "continues otherwise once saved")
    default:
      guard let fetch = try? HistoryFetch(bytes: bytes) else { return false }
      try expect(fetch.bytes == bytes, "has a second encoding: \(fetch)")
    }
    return true
  }
}
