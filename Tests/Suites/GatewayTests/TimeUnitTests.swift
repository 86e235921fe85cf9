import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns) struct TimeUnitTests {
  @Test func onlyTimesBecomeMicroseconds() {
    let inner = JSON.array {
      $0.element(time: 60_000)
      $0.element(time: 119_999, isClosing: true)
      $0.element(7)
    }
    let json = JSON.object {
      $0["id"] = 5
      $0[time: "time"] = 1_790_000_000_123 as UInt64
      $0[time: "never"] = 0 as UInt64
      $0[time: "notYet"] = -1
      $0.member("inner", inner)
    }
    func text(_ unit: TimeUnit) -> String { String(decoding: json.converted(to: unit).utf8, as: UTF8.self) }
    #expect(text(.millisecond) == #"{"id":5,"time":1790000000123,"never":0,"notYet":-1,"inner":[60000,119999,7]}"#)
    #expect(
      text(.microsecond) == #"{"id":5,"time":1790000000123000,"never":0,"notYet":-1,"inner":[60000000,119999999,7]}"#)
  }

  @Test func aWindowInMicrosecondsHasOnlyWholeMillisecondsWithinIt() throws {
    let window = try Parameters([("startTime", "1790000000123001"), ("endTime", "1790000000200999")]).window()
    #expect(window.since == 1_790_000_000_124 && window.until == 1_790_000_000_200)
  }

  @Test func clientsChooseTheUnit() async throws {
    func digits(_ text: String, after name: String) -> Int? {
      text.firstRange(of: "\"\(name)\":").map { text[$0.upperBound...].prefix(while: \.isNumber).count }
    }
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        try await client.request("GET /api/v3/time", "X-MBX-TIME-UNIT: microsecond\r\n")
        #expect(digits(try await client.answer().body, after: "serverTime") == 16)
        try await client.request("GET /api/v3/time")
        #expect(digits(try await client.answer().body, after: "serverTime") == 13)
        _ = try await client.upgrade("/ws-api/v3?timeUnit=MICROSECOND")
        try await client.say(#"{"id":1,"method":"session.status"}"#)
        #expect(digits(try await client.frame(), after: "connectedSince") == 16)
      }
    }
  }
}
