import OrderBook
import Primitives
import RialtoClient

/// Fuzz checks for the messages about money that clients and nodes send inside other frames.
enum MoneyMessageChecks {
  /// First byte: which message.
  @Sendable static func message(_ input: [UInt8]) throws(Finding) -> Bool {
    guard let which = input.first else { return false }
    let bytes = Array(input.dropFirst())
    if which == 4 { return try check(AdminPage.self, bytes) }
    return switch which % 4 {
    case 0: try check(MoneyQuery.self, bytes)
    case 1: try check(MoneyAnswer.self, bytes)
    case 2: try check(FundsUpdate.self, bytes)
    default: try check(CatalogUpdate.self, bytes)
    }
  }

  private static func check<Message: ByteMessage & Equatable>(
    _ type: Message.Type, _ bytes: [UInt8]
  ) throws(Finding) -> Bool {
    guard let message = try? Message(bytes: bytes) else { return false }
    try expect((try? Message(bytes: message.bytes)) == message, "reads otherwise once written: \(message)")
    return true
  }
}
