import NIOCore
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Keys, signatures and request times, including the worked examples of the HTTP API's documentation.
@Suite(.takesTurns) struct SignatureTests {
  private let demo = KeyRing(nil)

  private func check(query: String, body: String = "", by name: String = "demo-7") throws {
    var form = Form(Array((query + body).utf8), queryCount: query.utf8.count)
    try demo.check(form.read("signature", Hash256.init(digits:)), of: form.signed, by: try demo.key(name, for: .read))
  }

  @Test func anAccountUsesUpOnlyItsOwnRoomForSignatures() {
    var spent = SpentSignatures()
    func code(_ number: Int, account: UInt64, second: Int64 = 0) -> Int {
      let now = NIODeadline.uptimeNanoseconds(0) + .seconds(second)
      var signature = Hash256.zero
      signature.word0 = UInt64(number)
      spent.forget(now)
      do throws(APIError) { try spent.spend(signature, of: AccountID(account), now: now) } catch { return error.code }
      return 0
    }
    let limit = SpentSignatures.perAccountMax
    let taken = (0..<limit).count { code($0, account: 7) == 0 }
    #expect(taken == limit)
    #expect(code(limit, account: 7) == -1001)
    #expect(code(limit, account: 8) == 0)
    #expect(code(0, account: 7, second: 60) == -1022)
    #expect(code(limit + 1, account: 7, second: 61) == 0)
  }

  @Test func workedExamplesAreRight() throws {
    try check(
      query: "symbol=BTCUSD&timestamp=1790000000000&recvWindow=5000"
        + "&signature=2d0d46b451fe61a153e539f7cb8e1f888b6f2f2302b2653e9e427cf1522c322c")
    try check(
      query: "",
      body: "symbol=BTCUSD&side=BUY&type=LIMIT&timeInForce=GTC&quantity=0.5&price=64250.25&newClientOrderId=my-order-7"
        + "&timestamp=1790000000000&recvWindow=5000"
        + "&signature=2ed4552c621d0585669678d3fc3d4672b3282b7c3f7f8599f84724ac567bcfce")
    try check(
      query: "symbol=BTCUSD&side=BUY",
      body: "type=MARKET&quantity=0.5&timestamp=1790000000000"
        + "&signature=F1760AB4F56ACFC69ED3D20206348F5041AC085F9D5CD689060889F6DD70F729")
  }

  @Test(arguments: [
    ("signature=00&a=1&b=%20", "a=1&b=%20"), ("a=1&signature=00&b=2", "a=1&b=2"), ("a=1&signature=00", "a=1"),
    ("signature=00", ""), ("xsignature=00&signature=", "xsignature=00&signature="), ("", ""),
  ])
  func payloadIsWhatWasSent(text: String, payload: String) {
    #expect(String(decoding: Form(Array(text.utf8)).signed.joined(), as: UTF8.self) == payload)
  }

  @Test func aWrongSignatureIsRefused() {
    let right = "2d0d46b451fe61a153e539f7cb8e1f888b6f2f2302b2653e9e427cf1522c322c"
    let payload = "symbol=BTCUSD&timestamp=1790000000000&recvWindow=5000"
    for wrong in [right.replacing("2d0d", with: "2d0e"), String(right.dropLast()), "no digits", right + "00"] {
      #expect(throws: APIError.signature) { try check(query: "\(payload)&signature=\(wrong)") }
    }
    #expect(throws: APIError.signature) { try check(query: "\(payload)0&signature=\(right)") }
    #expect(throws: APIError.signature) { try check(query: "\(payload)&signature=\(right)", by: "demo-8") }
    #expect(throws: APIError.missing("signature")) { try check(query: payload) }
  }

  /// The test cases of RFC 4231 for short and for long secrets.
  @Test func codesAreThoseOfTheStandard() {
    func code(_ payload: String, _ secret: [UInt8]) -> String {
      "\(HMAC(secret: secret).code(of: [Array(payload.utf8)[...]]))"
    }
    #expect(
      code("what do ya want for nothing?", Array("Jefe".utf8))
        == "5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843")
    #expect(
      code("Test Using Larger Than Block-Size Key - Hash Key First", Array(repeating: 0xaa, count: 131))
        == "60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54")
  }

  @Test func aCodeDoesNotDependOnTheOneBefore() {
    let hmac = HMAC(secret: [7])
    let first = hmac.code(of: [[1, 2, 3]])
    let ofNothing = HMAC(secret: []).code(of: [])
    #expect(ofNothing.description == "b613679a0814d9ec772f95d778c35fc5ff1697c493715653c6c712144292c5ad")
    #expect(hmac.code(of: [[1], [], [2, 3]]) == first)
  }

  @Test func demoKeysNameTheirAccounts() throws {
    #expect(try demo.key("demo-18446744073709551615", for: .trade).account == AccountID(.max))
    for unknown in ["demo-", "demo-07", "demo-+7", "demo-18446744073709551616", "Demo-7", "x"] {
      #expect(throws: APIError.permission) { try demo.key(unknown, for: []) }
    }
    #expect(throws: APIError.noKey) { try demo.key(nil, for: []) }
    #expect(throws: APIError.noKey) { try demo.key("", for: []) }
  }

  @Test func aKeyIsGoodForItsScopes() throws {
    let reader = AccountKey(key: "r", secret: [1], account: AccountID(3), scopes: .read)
    let keys = KeyRing([reader])
    #expect(try keys.key("r", for: .read) == reader)
    #expect(throws: keys.withHint(.permission)) { try keys.key("r", for: .trade) }
    #expect(throws: keys.withHint(.permission)) { try keys.key("demo-7", for: .read) }
  }

  @Test func timeIsCheckedToTheMillisecond() throws {
    let now: UInt64 = 1_790_000_010_000
    func check(_ timestamp: UInt64, _ window: String = "") throws {
      try Parameters([("timestamp", "\(timestamp)"), ("recvWindow", window)]).checkTime(now: now)
    }
    try check(now - 5_000)
    try check(now + 999)
    try check((now - 5_000) * 1_000)
    try check(now - 60_000, "60000")
    try check(now - 7, "7.9")
    #expect(throws: APIError.late) { try check(now - 5_001) }
    #expect(throws: APIError.late) { try check(now - 8, "7.9") }
    #expect(throws: APIError.early) { try check(now + 1_000) }
    #expect(throws: APIError.invalid("recvWindow", above: 60_000, "ms")) { try check(now, "60000.001") }
    #expect(throws: APIError.illegal("recvWindow", range: Decimal.range)) { try check(now, "-1") }
    #expect(throws: APIError.missing("timestamp")) { try Parameters().checkTime(now: now) }
  }

  @Test func formsAreDecoded() {
    let form = Form(Array("a=%C3%A4+%2B&b&c=&=d&e=1=2&a=2&f=%zz&g=%FF".utf8))
    #expect(form.places.map(form.name) == ["a", "", "e", "a"])
    #expect(form.places.map(form.value) == ["ä +", "d", "1=2", "2"])
    #expect(form.query.malformed == "f")
    #expect(Parameters(form)["a"] == "ä +")
  }
}
