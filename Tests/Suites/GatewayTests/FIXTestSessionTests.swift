import Foundation
import NIOCore
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

@Suite(.takesTurns, .endsIfItHangs) struct FIXTestSessionTests {
  /// The Logon lacks a key, so a gateway that accepts its TestMessageIndicator (464) asks for a Username (553).
  private static func logon(indicator: String) -> [UInt8] {
    let time = ISO8601DateFormatter().string(from: Date()).dropLast()
    let now = time.replacingOccurrences(of: "-", with: "").replacingOccurrences(of: "T", with: "-")
    let body = "35=A|49=BOT|56=RIALTO|34=1|52=\(now)|98=0|108=30|464=\(indicator)|"
    let bytes: [UInt8] = "8=FIX.4.4|9=\(body.utf8.count)|\(body)".utf8.map { $0 == UInt8(ascii: "|") ? 1 : $0 }
    let checksum: UInt8 = bytes.reduce(0, &+)
    return bytes + Array(String(format: "10=%03d\u{1}", Int(checksum)).utf8)
  }

  @Test(arguments: [("Y", false, "(464)"), ("N", false, "(553)"), ("Y", true, "(553)")])
  func onlyDemoKeysAllowATestSession(indicator: String, hasDemoKeys: Bool, namedTag: String) async throws {
    func configure(_ configuration: inout GatewayConfiguration) {
      configuration.fix = Address(host: "127.0.0.1", port: 0)
      configuration.keys = hasDemoKeys ? nil : []
    }
    try await withLonelyGateway(configure) { gateway, _ in
      let bound = await gateway.fixAddress
      let address = try #require(bound)
      try await HTTPTestClient.connect(to: address) { client in
        try await client.send(Self.logon(indicator: indicator))
        var answer = ""
        while let bytes = try await client.bytes() { answer += String(buffer: bytes) }
        #expect(answer.contains("\u{1}35=5\u{1}") && answer.contains(namedTag), "\(answer)")
      }
    }
  }
}
