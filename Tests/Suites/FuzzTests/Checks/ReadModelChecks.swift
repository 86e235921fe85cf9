import Primitives
import RialtoClient

@testable import ReadModel

/// Fuzz checks for a node's read model, in the form in which it is sent to another node or a gateway.
enum ReadModelChecks {
  /// First byte: which part.
  @Sendable static func part(_ input: [UInt8]) throws(Finding) -> Bool {
    let bytes = Array(input.dropFirst())
    switch input.first {
    case 0?:
      guard let query = try? ReadModelQuery(bytes: bytes) else { return false }
      try expect(query.bytes == bytes, "encodes to other bytes")
    case 1?:
      guard let page = try? CandlePage(bytes: bytes) else { return false }
      try expect(page.bytes == bytes, "encodes to other bytes")
    default:
      // No fuzzer would find the hash.
      guard let again = try? ReadModelState(bytes: bytes + SHA256().hash(bytes).bytes).bytes else { return false }
      try expect((try? ReadModelState(bytes: again))?.bytes == again, "what is encoded decodes to something else")
    }
    return true
  }
}
