import NIOCore
import RialtoClient
import TestSupport
import Testing

@testable import Gateway
@testable import Wire

/// HTTPS, with a node's self-generated certificate.
@Suite(.takesTurns) struct HTTPTLSTests {
  @Test func aClientThatHasEndedItsDirectionIsAnswered() async throws {
    let tls = try TLSContext.listening()
    try await withLonelyGateway {
      $0.tls = tls
    } _: { _, address in
      try await HTTPTestClient.connect(to: address) { client in
        let session = try TLSSession(.dialling())
        _ = try session.receive(ByteBuffer())
        while session.binding == nil {
          try await client.send(Array(session.takeOutput().readableBytesView))
          _ = try session.receive(try #require(try await client.bytes()))
        }
        var last = try session.send(ByteBuffer(string: "GET /api/v3/ping HTTP/1.1\r\nHost: a\r\n\r\n"))
        session.end()
        last.writeImmutableBuffer(session.takeOutput())
        try await client.send(Array(last.readableBytesView))
        var answer = ""
        while let bytes = try await client.bytes() { answer += String(buffer: try session.receive(bytes)) }
        #expect(answer.hasPrefix("HTTP/1.1 200") && answer.hasSuffix("{}") && session.hasEnded)
      }
    }
  }

  @Test func aCertificateIsGoodBetweenItsDates() async throws {
    let tls = try TLSContext.listening()
    let (from, until) = try #require(tls.validity)
    try await withLonelyGateway {
      $0.tls = tls
    } _: { gateway, _ in
      #expect(await gateway.certificateFault(at: from - 1)?.contains("not valid before") == true)
      #expect(await gateway.certificateFault() == nil)
      #expect(await gateway.certificateFault(at: until) == nil)
      let fault = await gateway.certificateFault(at: until + 1)
      #expect(fault?.contains("expired on \(HTTPDate.text(seconds: until))") == true)
    }
  }
}

extension Gateway {
  fileprivate func certificateFault() -> String? { access.certificateFault() }
  fileprivate func certificateFault(at seconds: Int) -> String? { access.certificateFault(at: seconds) }
}
