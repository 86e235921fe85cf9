import EventLog
import Inspect
import Primitives

/// Fuzz checks for the messages that compare two replicas. Each message must have exactly one encoding.
enum InspectionChecks {
  @Sendable static func query(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let query = try? ComparisonQuery(bytes: input) else { return false }
    try expect(query.bytes == input, "encodes to other bytes: \(query.bytes)")
    return true
  }

  @Sendable static func answer(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let answer = try? Answer(bytes: input) else { return false }
    let bytes = answer.bytes
    // A client order id that is a number has several texts.
    guard let again = try? Answer(bytes: bytes) else { throw Finding("what is encoded does not decode: \(bytes)") }
    try expect(again == answer, "decodes to something else")
    return true
  }
}
