import Primitives
import RialtoClient

@testable import Server

/// Fuzz checks for the messages with which members, administrators and gateways share account keys.
enum KeyChecks {
  @Sendable static func message(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let which = input.first else { return false }
    let bytes = Array(input.dropFirst())
    switch which % 3 {
    case 0:
      guard let message = try canonical(KeyMessage.self, bytes) else { return false }
      if case .page(_, let page) = message { try checkMerge(page.records) }
      return true
    case 1: return try canonical(KeyRequest.self, bytes) != nil
    default: return try canonical(KeyOutcome.self, bytes) != nil
    }
  }

  private static func canonical<Message: ByteMessage>(_: Message.Type, _ bytes: [UInt8]) throws(Finding) -> Message? {
    guard let message = try? Message(bytes: bytes) else { return nil }
    try expect(message.bytes == bytes, "a \(Message.self) has two encodings")
    return message
  }

  private static func checkMerge(_ records: [KeyRecord]) throws(Finding) {
    var (forward, backward) = (SharedKeys(), SharedKeys())
    forward.merge(records)
    backward.merge(records.reversed())
    try expect(
      Set(forward.changes(after: 0)) == Set(backward.changes(after: 0)), "the order of records changes their merge")
    try expect(forward.merge(records).isEmpty, "a record is news twice")
  }
}
