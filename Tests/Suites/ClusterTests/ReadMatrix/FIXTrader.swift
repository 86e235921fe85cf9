import Foundation
import RialtoClient

/// A FIX session of account 1. Fields are written as `11=a|55=B`.
actor FIXTrader {
  typealias Message = [Int: String]

  private let connection: RawConnection
  private let name = UUID().uuidString.prefix(8)
  private var sent = 0
  private var unread = ""
  private var partial: Message = [:]
  private var received: [Message] = []

  private init(_ address: Address) throws { connection = try RawConnection(to: address) }

  static func loggedOn(to address: Address) async throws -> FIXTrader {
    try await eventually("a FIX logon") {
      let trader = try FIXTrader(address)
      await trader.send("A", "98=0|108=300|141=Y|553=demo-1|554=demo-1")
      let answer = try await eventually("the answer to a logon") { await trader.messages().first }
      return answer[35] == "A" ? trader : nil
    }
  }

  static var now: String {
    let time = ISO8601DateFormatter().string(from: Date()).dropLast()
    return time.replacingOccurrences(of: "-", with: "").replacingOccurrences(of: "T", with: "-")
  }

  /// Sends a request in which `ID` stands for a new id.
  /// - Returns: the messages that answer it, without their headers; or a logout.
  nonisolated func ask(_ type: String, _ fields: String) async throws -> [Message] {
    let number = await send(type, fields)
    let id = "request-\(number)"
    var (seen, own) = (0, [Message]())
    let answers = try await eventually("the answer to \(fields)") { () -> [Message]? in
      let new = await messages().dropFirst(seen)
      seen += new.count
      own += new.filter { $0.values.contains(id) || $0[45] == "\(number)" || $0[35] == "5" }
      guard let last = own.last else { return nil }
      let hasMore = last[911] ?? last[748] ?? "0" != "0" && last[912] != "Y"
      return hasMore ? nil : own
    }
    return answers.map { $0.filter { ![9, 10, 34, 52, 56].contains($0.key) && $0.value != id } }
  }

  @discardableResult
  func send(_ type: String, _ fields: String) -> Int {
    sent += 1
    let named = fields.replacingOccurrences(of: "=ID", with: "=request-\(sent)")
    let body = "35=\(type)|49=\(name)|56=RIALTO|34=\(sent)|52=\(Self.now)|\(named)|"
    let bytes = "8=FIX.4.4|9=\(body.utf8.count)|\(body)".utf8.map { $0 == UInt8(ascii: "|") ? 1 : $0 }
    connection.send(bytes + String(format: "10=%03d\u{1}", Int(bytes.reduce(0, &+))).utf8)
    return sent
  }

  /// All that the session has received.
  func messages() -> [Message] {
    var fields = (unread + String(decoding: connection.bytesNow() ?? [], as: UTF8.self)).components(
      separatedBy: "\u{1}")
    unread = fields.removeLast()
    for field in fields {
      let tag = field.prefix { $0 != "=" }
      partial[Int(tag) ?? 0] = String(field.dropFirst(tag.count + 1))
      if tag == "10" { received.append(exchange(&partial, with: [:])) }
    }
    return received
  }
}
