import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Requests and WebSocket messages that never end, and the largest ones that an honest client sends.
@Suite(.takesTurns, .endsIfItHangs) struct EndlessInputTests {
  static let head = "GET /rialto/v1/live HTTP/1.1\r\nHost: a\r\n"
  static let chunked = head + "Transfer-Encoding: chunked\r\n\r\n"

  /// Sends the text to a gateway, to a metrics port and to the stand-in of a gateway.
  private func expect(_ status: Int, for text: String) async throws {
    func check(_ address: Address) async throws {
      try await HTTPTestClient.connect(to: address) { client in
        try await client.send(Array(text.utf8))
        let answer = try await client.answer()
        #expect(answer.status == status)
      }
    }
    try await withLonelyGateway { _, address in try await check(address) }
    for standsIn in [false, true] {
      let probes = ProbeServer(reason: "starting", standsIn: standsIn)
      try await check(probes.listen(on: Address(host: "127.0.0.1", port: 0), option: "--metrics"))
      await probes.close()
    }
  }

  /// The last byte is the first one beyond the limit, so a server that closes at once has read everything.
  @Test(arguments: [
    ("", "\r\n", 431), (EndlessInputTests.head + "X:", " ", 431), (EndlessInputTests.chunked + "1;", "a", 413),
    (EndlessInputTests.chunked, "0", 413), (EndlessInputTests.chunked + "0\r\nX:", " ", 413),
  ])
  func endlessFramingIsRefused(start: String, filler: String, status: Int) async throws {
    let bytes = (start + String(repeating: filler, count: RequestDecoder.overheadBytesMax)).utf8
    try await expect(status, for: String(decoding: bytes.prefix(RequestDecoder.overheadBytesMax + 1), as: UTF8.self))
  }

  @Test func endlessTrailersAreRefused() async throws {
    try await expect(431, for: Self.chunked + "0\r\n" + String(repeating: "X:a\r\n", count: 300))
  }

  @Test(arguments: ["65537", "65537 ", "9223372036854775808", "18446744073709551615"])
  func aLongBodyIsRefusedBeforeItArrives(length: String) async throws {
    try await expect(413, for: Self.head + "Content-Length: \(length)\r\n\r\n")
  }

  @Test func theLargestBodyMayArriveInTheSmallestChunks() async throws {
    let chunks = String(repeating: "1\r\nx\r\n", count: HTTPConnection.bodyBytesMax - 1)
    try await expect(200, for: "\r\n\(Self.chunked)\(chunks)1;a=b\r\nx\r\n0\r\nX: a\r\n\r\n")
  }

  @Test func eachRequestOfAConnectionHasItsOwnLimit() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        for _ in 0..<10 {
          try await client.request("GET /api/v3/ping", "X: \(String(repeating: "x", count: 15_000))\r\n")
          #expect(try await client.answer().status == 200)
        }
      }
    }
  }

  /// Masked frames without a payload.
  private static func emptyFrames(_ firstByte: UInt8, count: Int) -> [UInt8] {
    let frame: [UInt8] = [firstByte, 0x80, 1, 2, 3, 4]
    return Array(repeatElement(frame, count: count).joined())
  }

  /// The frames are fragments, pings and pongs.
  @Test(arguments: [0x00, 0x89, 0x8A] as [UInt8])
  func endlessEmptyFramesCloseTheSocket(firstByte: UInt8) async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws")
        try await client.frame(Array("{".utf8), isLast: false)
        try await client.send(Self.emptyFrames(firstByte, count: WebSocket.idleFramesMax + 1))
        var answer = try await client.frame()
        while answer == "pong " { answer = try await client.frame() }
        #expect(answer == "close 1008 too many empty or control frames")
      }
    }
  }

  @Test func aMessageRestartsTheCountOfEmptyFrames() async throws {
    try await withLonelyGateway { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        _ = try await client.upgrade("/ws")
        for _ in 0..<3 {
          try await client.send(Self.emptyFrames(0x8A, count: WebSocket.idleFramesMax - 1))
          try await client.frame(Array(#"{"method":"LIST_SUBSCRIPTIONS","id":3}"#.utf8), isLast: false)
          try await client.frame([], opcode: 0)
          #expect(try await client.frame() == #"{"result":[],"id":3}"#)
        }
      }
    }
  }
}
