import Foundation
import Primitives
import RialtoClient
import TestSupport

/// A client of a gateway's WebSocket API that signs with a demo key.
final class SocketTrader {
  typealias Message = [String: Any]

  /// The time that it signs; nil for the present.
  var timestamp: UInt64?
  private let connection: RawConnection
  private let key: String?
  private var sent = 0
  private var unread: [UInt8] = []
  private var received: [Message] = []

  /// - Parameter account: nil for a client without a key.
  init(_ address: Address, account: Int?, path: String = "/ws-api/v3") async throws {
    (connection, key) = (try RawConnection(to: address), account.map { "demo-\($0)" })
    let request =
      "GET \(path) HTTP/1.1\r\nHost: \(address)\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
      + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
    connection.send(Array(request.utf8))
    _ = try await connection.text(through: "\r\n\r\n")
  }

  /// Sends the requests in one write, so that the gateway begins them all before a node has answered any.
  /// - Returns: the status of each answer.
  func ask(_ requests: (method: String, query: String)...) async throws -> [Int] {
    let ids = (sent + 1)...(sent + requests.count)
    connection.send(requests.flatMap { frame($0.method, $0.query) })
    return try await eventually("the answers") { () -> [Int]? in
      let all = try messages()
      let statuses = ids.compactMap { id in all.first { $0["id"] as? Int == id }?["status"] as? Int }
      return statuses.count == ids.count ? statuses : nil
    }
  }

  /// The execution reports that have come so far.
  func reports() throws -> [Message] {
    try messages().compactMap { $0["event"] as? Message }.filter { $0["e"] as? String == "executionReport" }
  }

  private func frame(_ method: String, _ query: String) -> [UInt8] {
    sent += 1
    let signer = key.map { "&apiKey=\($0)&recvWindow=60000&timestamp=\(timestamp ?? nowMilliseconds())" } ?? ""
    var pairs = (query + signer).split(separator: "&").sorted()
    if let key {
      let signature = HMAC(secret: Array(key.utf8)).code(of: [Array(pairs.joined(separator: "&").utf8)[...]])
      pairs.append("signature=\(signature)")
    }
    let members = pairs.map { "\"" + $0.replacingOccurrences(of: "=", with: "\":\"") + "\"" }.joined(separator: ",")
    let text = Array(#"{"id":\#(sent),"method":"\#(method)","params":{\#(members)}}"#.utf8)
    // A text frame with a length of two bytes, and a mask of zeros.
    let head: [UInt8] = [0x81, 0xFE, UInt8(text.count >> 8), UInt8(text.count & 0xFF), 0, 0, 0, 0]
    return head + text
  }

  /// All that has come so far.
  func messages() throws -> [Message] {
    while let bytes = connection.bytesNow(), !bytes.isEmpty { unread += bytes }
    while unread.count >= 4 {
      let start = unread[1] == 126 ? 4 : 2
      let end = start + (start == 4 ? Int(unread[2]) << 8 | Int(unread[3]) : Int(unread[1]))
      guard unread.count >= end else { break }
      if unread[0] == 0x81, let message = try JSONSerialization.jsonObject(with: Data(unread[start..<end])) as? Message
      {
        received.append(message)
      }
      unread.removeFirst(end)
    }
    return received
  }
}
