import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// Pipelined orders of an account that already has a session. The gateway answers them as part of that session's work.
@Suite(.takesTurns, .endsIfItHangs) struct PipelinedOrderTests {
  private func request(_ terms: String) -> String {
    let query = "symbol=\(TestCluster.symbol)&price=5&\(terms)&recvWindow=60000&timestamp=\(nowMilliseconds())"
    let signature = HMAC(secret: Array("demo-7".utf8)).code(of: [Array(query.utf8)[...]])
    return "POST /api/v3/order?\(query)&signature=\(signature) HTTP/1.1\r\nHost: a\r\nX-MBX-APIKEY: demo-7\r\n\r\n"
  }

  @Test func eachIsAnsweredInItsTurnWhateverBecomesOfIt() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      try await cluster.withGateway(at: "n1") { http in
        let limit = "finalWithin=10000&type=LIMIT&timeInForce=GTC"
        let cases = [
          ("\(limit)&side=SELL&quantity=2&newClientOrderId=a", #""status":"NEW""#),
          ("\(limit)&side=BUY&quantity=1&newClientOrderId=b", #""fills":[{"price":"5","qty":"1""#),
          ("\(limit)&side=SELL&quantity=2&newClientOrderId=a", #""status":"PARTIALLY_FILLED""#),
          ("\(limit)&side=SELL&quantity=3&newClientOrderId=a", "Duplicate order sent."),
          ("\(limit)&side=SELL&quantity=1&strategyId=1", "-1106"),
          ("finalWithin=10000&type=LIMIT_MAKER&side=BUY&quantity=1", "would immediately match"),
          ("\(limit)&side=SELL&quantity=1&newClientOrderId=last", #""clientOrderId":"last""#),
        ]
        let connection = try RawConnection(to: http.address)
        connection.send(Array(cases.map { request($0.0) }.joined().utf8))
        let answers = try await connection.text(through: #""clientOrderId":"last""#).split(separator: "HTTP/1.1 ")
        #expect(answers.count == cases.count)
        for (answer, (_, part)) in zip(answers, cases) { #expect(answer.contains(part)) }
      }
    }
  }

  @Test func manyOrdersOfOneTurnLeaveInPartsAndInOrder() async throws {
    try await withCluster(1) { cluster in
      try await cluster.start("n1")
      _ = try await cluster.defineInstrument()
      try await cluster.withOwnGateway(at: "n1") { gateway, http in
        #expect(try await http.place("BUY", 1, at: 5, as: 7).status == 200)
        let ids = (0..<2 * AccountSessions.outgoingMax + 5).map { "id-\($0)" }
        var answered: [String] = []
        for await text in try await gateway.placeInOneTurn(ids).prefix(ids.count) {
          answered.append(text.firstMatch(of: /"clientOrderId":"(.*?)".*"final":true/).map { String($0.1) } ?? text)
        }
        #expect(answered == ids)
      }
    }
  }
}

extension Gateway {
  /// - Returns: the answers.
  fileprivate func placeInOneTurn(_ ids: [String]) throws -> AsyncStream<String> {
    let (answers, writer) = AsyncStream.makeStream(of: String.self)
    for id in ids {
      let terms = "symbol=\(TestCluster.symbol)&side=BUY&type=LIMIT_MAKER&price=5&quantity=1&finalWithin=10000"
      let parameters = Parameters(Form(Array("\(terms)&newClientOrderId=\(id)".utf8)))
      let call = Call(operation: .placeOrder, parameters: parameters, account: access.keys["demo-7"])
      let isDirect = router.orders.placeOrderDirectly(call) { result in
        writer.yield((try? result.get().json.text) ?? "\(result)")
      }
      try #require(isDirect)
    }
    return answers
  }
}
