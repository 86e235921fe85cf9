import Foundation
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// JSON that clients send, and what a signature over it covers.
@Suite(.takesTurns) struct JsonTests {
  @Test func theWorkedExampleIsSignedAsItWasWritten() throws {
    let request = try #require(
      JSONValue(
        Array(
          """
          {"id":"x1","method":"order.place","params":{"symbol":"BTCUSD","side":"BUY","type":"LIMIT",\
          "timeInForce":"GTC","quantity":"0.50","price":64250.25,"apiKey":"demo-7","timestamp":1790000000000,\
          "signature":"83f51996cff93582e80831d894deccd5943b11f20e23a0c4c9e146459cdd020a"}}
          """.utf8)))
    let signed = SignedParameters(request["params"])
    #expect(
      String(decoding: signed.payload, as: UTF8.self)
        == "apiKey=demo-7&price=64250.25&quantity=0.50&side=BUY&symbol=BTCUSD&timeInForce=GTC&timestamp=1790000000000"
        + "&type=LIMIT")
    let keys = KeyRing(nil)
    let key = try keys.key(signed.parameters["apiKey"], for: .trade)
    try keys.check(signed.parameters.code, of: [signed.payload[...]], by: key)
    #expect(signed.parameters["price"] == "64250.25")
  }

  @Test func theWriterEscapesQuotesAndControlCharacters() {
    let json = JSON.object {
      $0["a"] = "\"\\\n\u{1b}é"
      $0["b"] = nil
    }
    #expect(json.text == #"{"a":"\"\\\u000a\u001bé","b":null}"#)
  }

  @Test func numbersAndWordsKeepTheirText() throws {
    let value = try #require(JSONValue(Array(#"{"b":1e-05,"a":0.10,"c":true,"d":null,"e":["x", 1],"é":"ü\n"}"#.utf8)))
    let signed = SignedParameters(value)
    #expect(String(decoding: signed.payload, as: UTF8.self) == #"a=0.10&b=1e-05&c=true&d=null&e=["x", 1]&é=ü"# + "\n")
    #expect(signed.parameters["e"] == #"["x", 1]"#)
    #expect(signed.parameters["d"] == nil)
  }

  @Test(arguments: [
    "", " ", "{", "{}}", "{\"a\"}", "{\"a\":}", "{a:1}", "{\"a\":1,}", "[1,]", "[1 2]", "01", "1.", ".5", "-", "1e",
    "+1",
    "tru", "nul", "NaN", "\"", "\"\\x\"", "\"\\u12\"", "\"\\ud800\"", "\"\\ud800\\u0041\"", "\"\\udc00\"", "\"\n\"",
    "'a'",
    String(repeating: "[", count: 17) + String(repeating: "]", count: 17), String(repeating: "[", count: 60_000),
  ])
  func whatIsNoJSONIsRefused(text: String) {
    #expect(JSONValue(Array(text.utf8)) == nil)
  }

  /// Random values, written in random ways, are read as what they are. Damaged texts are refused where Foundation
  /// refuses them.
  @Test(arguments: 0..<20 as Range<UInt64>)
  func randomTextsAreReadRight(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    for _ in 0..<200 {
      let (value, text) = Self.randomValue(depth: 0, &random)
      let read = try #require(JSONValue(text), "seed \(seed): \(String(decoding: text, as: UTF8.self))")
      #expect(read.plain == value, "seed \(seed): \(String(decoding: text, as: UTF8.self))")
      var damaged = text
      let position = Int.random(in: damaged.indices, using: &random)
      if Bool.random(using: &random) {
        damaged.remove(at: position)
      } else {
        damaged[position] = UInt8.random(in: 0...255, using: &random)
      }
      let isJSON = (try? JSONSerialization.jsonObject(with: Data(damaged), options: .fragmentsAllowed)) != nil
      #expect((JSONValue(damaged) != nil) == isJSON, "seed \(seed): \(String(decoding: damaged, as: UTF8.self))")
    }
  }

  /// - Returns: what is to be read, as `JSONValue.plain` says it, and a text that says so.
  private static func randomValue(depth: Int, _ random: inout SeededGenerator) -> (String, [UInt8]) {
    func space() -> [UInt8] {
      Bool.random(using: &random) ? [] : [[32], [10, 9], [13]].randomElement(using: &random)!
    }
    let (value, text): (String, [UInt8])
    switch Int.random(in: depth > 3 ? 2...5 : 0...5, using: &random) {
    case 0:
      let elements = (0..<Int.random(in: 0...4, using: &random)).map { _ in randomValue(depth: depth + 1, &random) }
      value = "[\(elements.map(\.0).joined(separator: ","))]"
      text = [91] + space() + Array(elements.map(\.1).joined(separator: [44])) + [93]
    case 1:
      let members = (0..<Int.random(in: 0...4, using: &random)).map { _ in
        (randomString(&random), randomValue(depth: depth + 1, &random))
      }
      value = "{\(members.map { name, value in "\(name.0):\(value.0)" }.joined(separator: ","))}"
      let texts = members.map { name, value -> [UInt8] in space() + name.1 + space() + [58] + value.1 }
      text = [123] + space() + Array(texts.joined(separator: [44])) + [125]
    case 2, 3: (value, text) = randomString(&random)
    case 4:
      value = ["0", "-0", "17", "-3.250", "1e9", "2E-07", "0.0e+1"].randomElement(using: &random)!
      text = Array(value.utf8)
    default:
      value = ["true", "false", "null"].randomElement(using: &random)!
      text = Array(value.utf8)
    }
    return (value, space() + text + space())
  }

  private static func randomString(_ random: inout SeededGenerator) -> (String, [UInt8]) {
    var (value, text) = ("", "")
    for _ in 0..<Int.random(in: 0...6, using: &random) {
      let character: Unicode.Scalar = ["a", "Z", "ä", "😀", "\"", "\\", "\n", "/", "\u{1}"].randomElement(
        using: &random)!
      value.unicodeScalars.append(character)
      let mustEscape = "\"\\\n\u{1}".unicodeScalars.contains(character)
      if mustEscape || Bool.random(using: &random) {
        for unit in Character(character).utf16 { text += "\\u" + String(0x1_0000 + Int(unit), radix: 16).dropFirst() }
      } else {
        text.unicodeScalars.append(character)
      }
    }
    return ("<\(value)>", Array("\"\(text)\"".utf8))
  }
}

extension JSONValue {
  /// A form of it that is easily compared.
  fileprivate var plain: String {
    switch content {
    case .object(let members): "{\(members.map { "<\($0.name)>:\($0.value.plain)" }.joined(separator: ","))}"
    case .array(let elements): "[\(elements.map(\.plain).joined(separator: ","))]"
    case .string(let text): "<\(text)>"
    case .number, .boolean, .null: text
    }
  }
}
