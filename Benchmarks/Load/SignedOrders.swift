import Formats
import Measuring
import Primitives
import RialtoClient
import Wire

/// Signed orders, as trading programs send them: each with a random client order id of 32 characters.
///
/// Belongs to one thread at a time.
package final class SignedOrders: @unchecked Sendable {
  /// Above the accounts of the native flows, which the gateway should not follow.
  private static let firstAccount = 1_000_001
  static let termsCount = 2_048

  private let signers: [(head: [UInt8], hmac: HMAC)]
  /// The starts of bodies, which take turns.
  private let terms: [[UInt8]]
  private var random: SeededGenerator
  private var place = 0

  /// One key for each account.
  package static func keys(accounts: Int, seed: UInt64) -> [AccountKey] {
    let sha = SHA256()
    return (firstAccount..<firstAccount + accounts).map { account in
      func text(_ use: String) -> String { "\(sha.hash(Array("\(use) \(seed) \(account)".utf8)))" }
      return AccountKey(
        key: text("key"), secret: Array(text("secret").utf8), account: AccountID(UInt64(account)),
        scopes: [.read, .trade])
    }
  }

  package init(_ instrument: InstrumentRecord, keys: [AccountKey], seed: UInt64) {
    random = SeededGenerator(seed: seed)
    signers = keys.map { key in
      let head =
        "POST /api/v3/order HTTP/1.1\r\nHost: 127.0.0.1\r\nX-MBX-APIKEY: \(key.key)\r\n"
        + "Content-Type: application/x-www-form-urlencoded\r\nContent-Length: "
      return (Array(head.utf8), key.hmac)
    }
    var flow = PairedFlow(seed: seed)
    terms = (0..<Self.termsCount).map { _ in
      let (order, units) = (flow.nextOrder(instrument: instrument.dot), instrument.instrument)
      let text =
        "symbol=\(units.symbol)&side=\(order.side == .buy ? "BUY" : "SELL")&type=LIMIT"
        + "&timeInForce=\(order.timeInForce == .goodTillCancel ? "GTC" : "IOC")"
        + "&quantity=\(units.lot.decimal(order.quantityLots))&price=\(units.tick.decimal(order.priceTicks))"
      return Array(text.utf8)
    }
  }

  /// - Parameter key: the place of the key that signs; nil for a random one.
  package func next(key: Int? = nil) -> [UInt8] {
    place = (place + 1) % Self.termsCount
    let (start, signer) = (terms[place], signers[key ?? Int(random.below(UInt64(signers.count)))])
    var (body, request): ([UInt8], [UInt8]) = ([], [])
    body.reserveCapacity(start.count + 200)
    body += start
    body.append(atMost: 100) { text in
      text.write(text: "&newClientOrderId=")
      for _ in 0..<2 { text.write(hexadecimal: random.next()) }
      text.write(text: "&recvWindow=60000&timestamp=")
      text.write(digitsOf: UInt64(Timing.wallMicroseconds() / 1_000))
    }
    let code = signer.hmac.code(of: [body[...]])
    body.append(atMost: 100) { text in
      text.write(text: "&signature=")
      for word in [code.word0, code.word1, code.word2, code.word3] { text.write(hexadecimal: word) }
    }
    request.append(atMost: signer.head.count + TextCursor.digitsMax + 4 + body.count) { text in
      signer.head.withUnsafeBufferPointer { text.write(bytes: $0) }
      text.write(digitsOf: UInt64(body.count))
      text.write(text: "\r\n\r\n")
      body.withUnsafeBufferPointer { text.write(bytes: $0) }
    }
    return request
  }

  /// Places an order for each account, since the first one opens the account's session at the gateway.
  /// - Returns: one of the answers.
  package func openSessions(at gateway: Address) throws -> String {
    let sockets = try HTTPSockets(gateway, count: min(signers.count, 100))
    var text = ""
    for first in stride(from: 0, to: signers.count, by: sockets.count) {
      let used = 0..<min(sockets.count, signers.count - first)
      for index in used { try sockets.send(next(key: first + index), on: index) }
      for index in used {
        let answer = try sockets.answer(on: index)
        guard answer.isFinalOrder else { throw BenchFailure("a first order was answered with \(answer.text)") }
        if text.isEmpty { text = answer.text }
      }
    }
    return text
  }

  /// Returns the same requests repeatedly. Against a server that checks nothing, signing would limit the load.
  package func repeating() -> () -> [UInt8] {
    let requests = terms.map { _ in next() }
    var place = 0
    return {
      place = (place + 1) % requests.count
      return requests[place]
    }
  }
}

extension TextCursor {
  mutating func write(hexadecimal word: UInt64) {
    let digits: StaticString = "0123456789abcdef"
    for place in (0..<16).reversed() { write(byte: digits.utf8Start[Int(word &>> (4 * place) & 15)]) }
  }
}
