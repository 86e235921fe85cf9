import Primitives
import RialtoClient

@testable import Present

/// Fuzz checks for a node's read model, in the form in which it is sent to another node or a gateway.
enum PresentChecks {
  /// First byte: which part.
  @Sendable static func part(_ input: [UInt8]) throws(Finding) -> Bool {
    let bytes = Array(input.dropFirst())
    switch input.first {
    case 0?:
      guard let question = try? PresentQuestion(bytes: bytes) else { return false }
      try expect(question.bytes == bytes, "encodes to other bytes")
    case 1?:
      guard let page = try? CandlePage(bytes: bytes) else { return false }
      try expect(page.bytes == bytes, "encodes to other bytes")
    default:
      // No fuzzer would find the hash.
      guard let again = try? PresentState(bytes: bytes + SHA256().hash(bytes).bytes).bytes else { return false }
      try expect((try? PresentState(bytes: again))?.bytes == again, "what is encoded decodes to something else")
    }
    return true
  }
}
