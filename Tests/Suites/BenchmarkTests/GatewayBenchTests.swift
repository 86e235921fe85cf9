import FIX
import Measuring
import TestSupport
import Testing

@testable import Laboratory
@testable import Load

@Suite("rialto bench http", .takesTurns)
struct GatewayBenchTests {
  @Test("one run measures HTTP and FIX")
  func nodes() async throws {
    let line = "bench http --seconds 1 --warm-up 0 --orders 20 --accounts 5 --connections 8 --json"
    let outcome = try await shell("\"$0\" \(line) --skip followers --skip nginx")
    try #require(outcome.code == 0, "\(outcome)")
    let json = try outcome.json()
    func figure(_ group: String, _ key: String) -> Int { (json[group] as? [String: Any])?[key] as? Int ?? 0 }
    #expect(figure("rate", "orders_per_second") > 0 && figure("fix", "orders_per_second") > 0)
    #expect(figure("latency", "http_p50_us") > 0 && figure("latency", "fix_p50_us") > 0)
    #expect(figure("fix", "in_flight") == 8 && figure("fix", "connections") == 5)
  }

  @Test("FIX misses its goals if it is slower at all, and has none if it was left out")
  func goals() {
    var report = HTTPReport(accounts: 1, connections: 1, sockets: 1)
    func verdicts() -> [Bool] { report.goals.filter { $0.name.hasPrefix("FIX") }.map(\.isMet) }
    (report.rate, report.latency) = (ServerRate(perSecond: 1_000), .init(native: [1], http: [1_000]))
    #expect(verdicts() == [] && report.json.text.contains(#""fix":null"#))
    report.fixRate = ServerRate(perSecond: 1_000)
    report.latency?.fix = [1_001]
    #expect(verdicts() == [true, false])
    report.fixRate = ServerRate(perSecond: 999)
    report.latency?.fix = [1_000]
    #expect(verdicts() == [false, true])
  }

  @Test("a rejection or a repeat fails the run, and a partial fill is no answer")
  func reports() throws {
    func report(_ type: String, status: String) throws -> FIXMessage {
      var (bytes, decoder) = ([UInt8](), FIXDecoder())
      let body = FIXBody(.executionReport) {
        $0.add(.execType, type)
        $0.add(.ordStatus, status)
      }
      body.frame(from: "RIALTO", to: "B", number: 1, at: FIXTime(milliseconds: 0), into: &bytes)
      decoder.append(bytes)
      guard case .message(let message) = decoder.next() else { throw BenchError("the report is garbled") }
      return message
    }
    #expect(throws: BenchFailure.self) { try FIXChannel.check(report("8", status: "8")) }
    #expect(throws: BenchFailure.self) { try FIXChannel.check(report("I", status: "2")) }
    for (type, status, ends) in [("0", "0", false), ("F", "1", false), ("F", "2", true), ("4", "4", true)] {
      let message = try report(type, status: status)
      try FIXChannel.check(message)
      #expect(FIXChannel.endsOrder(message) == ends)
    }
  }
}
