import NIOCore
import NIOHTTP1
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// The optimised parsers and writers that every order passes through, compared with simple reference implementations.
@Suite(.takesTurns) struct PlainReadingTests {
  private static func text(of parts: [String], countMax: Int, _ random: inout SeededGenerator) -> String {
    (0..<random.pick(0...countMax)).map { _ in parts.randomElement(using: &random)! }.joined()
  }

  /// A query string or a request body, as the reference implementation parses it.
  private struct PlainPart {
    var pairs: [[String]] = []
    var emptyNames: [String] = []
    var malformed: String?
    var signed: [UInt8]

    init(_ text: [UInt8]) {
      var (signedPairs, hasSignature) = ([[UInt8]](), false)
      for pair in text.split(separator: UInt8(ascii: "&"), omittingEmptySubsequences: false) {
        let name = pair.prefix { $0 != UInt8(ascii: "=") }
        let value = pair.dropFirst(name.count + 1)
        if !hasSignature, !value.isEmpty, name.elementsEqual("signature".utf8) {
          hasSignature = true
          pairs.insert(["signature", String(decoding: value, as: UTF8.self)], at: 0)
          continue
        }
        signedPairs.append(Array(pair))
        if !value.isEmpty, let name = Form.decoded(name) {
          if let value = Form.decoded(value) {
            pairs.append([name, value])
          } else if malformed == nil {
            malformed = name
          }
        } else if !name.isEmpty {
          emptyNames.append(Form.decoded(name) ?? String(decoding: name, as: UTF8.self))
        }
      }
      signed = Array(signedPairs.joined(separator: [UInt8(ascii: "&")]))
    }
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func formsAreSplitAndDecoded(seed: UInt64) {
    var random = SeededGenerator(seed: seed)
    let parts = ["&", "&", "=", "=", "a", "b", "signature", "signature=", "%41", "%", "%FF", "+", "ä"]
    for _ in 0..<500 {
      let texts = (0..<2).map { _ in Array(Self.text(of: parts, countMax: 12, &random).utf8) }
      let (query, body) = (PlainPart(texts[0]), PlainPart(texts[1]))
      let form = Form(texts[0] + texts[1], queryCount: texts[0].count)
      let pairs = form.places.map { [form.name(at: $0), form.value(at: $0)] }
      #expect(pairs == query.pairs + body.pairs, "\(texts)")
      #expect(form.emptyNames == query.emptyNames + body.emptyNames, "\(texts)")
      #expect(form.query.malformed == query.malformed && form.body.malformed == body.malformed, "\(texts)")
      #expect(Array(form.signed.joined()) == query.signed + body.signed, "\(texts)")
    }
  }

  @Test(arguments: 1...4 as ClosedRange<UInt64>) func decimalsAreCounted(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    for _ in 0..<500 {
      let text = Self.text(of: ["0", "0", "5", "1", ".", ".", "000000000", "999999999", "-"], countMax: 5, &random)
      let increment = try #require(Increment(mantissa: UInt64(random.pick(1...5)), scale: UInt8(random.pick(0...18))))
      guard let match = text.wholeMatch(of: /([0-9]{1,20})(?:\.([0-9]{1,20}))?/) else {
        #expect(throws: APIError.illegal("x", range: Decimal.range)) { try Decimal.count(text, of: increment, "x") }
        continue
      }
      let fraction = (match.2 ?? "") + String(repeating: "0", count: 20)
      let value = try #require(UInt128(match.1 + fraction.prefix(Int(increment.scale))))
      let (count, rest) = value.quotientAndRemainder(dividingBy: UInt128(increment.mantissa))
      let isOnGrid = rest == 0 && fraction.dropFirst(Int(increment.scale)).allSatisfy { $0 == "0" }
      let expected = isOnGrid && count <= 1 << 62 ? Int64(count) : nil
      #expect(try Decimal.count(text, of: increment, "x") == expected, "\(text)")
    }
  }

  @Test func signaturesAreExactly64HexadecimalDigits() {
    var random = SeededGenerator(seed: 1)
    for _ in 0..<500 {
      var digits = (0..<random.pick(63...65)).map { _ in "0123456789abcdefABCDEF".randomElement(using: &random)! }
      if random.chance(1, of: 3) { digits[random.pick(0...62)] = "gG/:@`ä".randomElement(using: &random)! }
      let expected = digits.count == 64 && digits.allSatisfy(\.isHexDigit) ? String(digits).lowercased() : nil
      #expect(Array(String(digits).utf8).withUnsafeBytes(Hash256.init(digits:))?.description == expected, "\(digits)")
    }
  }

  @Test func numbersAreWrittenInFull() {
    for number in [0, 9, 10, -1, 1_234_567, Int.min, Int.max] {
      #expect(JSON.array { $0.element(number) }.text == "[\(number)]")
    }
    #expect(JSON.object { $0["a"] = UInt64.max }.text == #"{"a":18446744073709551615}"#)
  }

  @Test func anAnswerHasItsHeadersInOrder() {
    var response = HTTPResponse(431, .raw("{}"))
    response["A"] = String(repeating: "b", count: 300)
    let request = HTTPRequestHead(version: .http1_0, method: .GET, uri: "/")
    var buffers = ReusedBuffer()
    #expect(
      String(buffer: response.bytes(HTTPResponse.Framing(request), date: "today", isLast: false, in: &buffers))
        == "HTTP/1.1 431 Request Header Fields Too Large\r\nA: \(String(repeating: "b", count: 300))\r\nDate: today\r\n"
        + "Connection: keep-alive\r\nContent-Type: application/json\r\nContent-Length: 2\r\n\r\n{}")
  }
}
