import OrderBook
import Primitives
import TestSupport
import Testing
import Wire

@testable import RialtoClient

@Suite(.takesTurns, .endsIfItHangs)
struct RialtoClientQueryTests {
  private static let symbol = Symbol("BTC-USD")!

  private static func detail(_ sequence: UInt64) -> OrderDetail {
    OrderDetail(
      dot: Dot(origin: OriginIndex(1), sequence: sequence), stamp: Stamp(sequence), symbol: symbol,
      account: AccountID(7), side: .buy, type: .limit, timeInForce: .goodTillCancel, priceTicks: 5, quantityLots: 2,
      openLots: 2, filledLots: 0, status: .open)
  }

  private static let peer = PeerStatus(origin: 1, name: "b", address: "127.0.0.1:7002", connected: true)
  private static let status = NodeStatus(
    name: "a", nodeID: "00", clusterID: "01", origin: 0, view: 2, entries: .max, orders: 3, fills: 1, applied: 9,
    tentative: 4, finalStamp: 1 << 63, lagMilliseconds: -3, bookHash: "aa", tradesHash: "bb", vector: [1, .max],
    peers: [peer], uptimeSeconds: 60, version: "0.1")
  private static let book = BookAnswer(
    symbol: symbol, applied: Stamp(8), bookHash: .zero,
    sides: MarketSides(bids: [MarketLevel(priceTicks: 4, quantityLots: 2, orders: 1)]))
  private static let logged = LoggedBatch(
    view: 3, signature: Signature(bytes: [UInt8](repeating: 7, count: 64))!, bytes: [1, 2, 3])
  private static let trade = MarketTrade(
    symbol: symbol, maker: Dot("0-1")!, taker: Dot("1-1")!, takerSide: .sell, priceTicks: 4, quantityLots: 1,
    stamp: Stamp(3))
  private static let record = InstrumentRecord(dot: Dot("0-1")!, instrument: Instrument(symbol: symbol))

  /// Answers every query; open orders in pages of two, five in all.
  private static func answer(_ number: UInt64, _ query: Query, _ connection: ScriptedNode.Connection) {
    let answer: QueryAnswer?
    switch query {
    case .book(let symbol, let depth, _): answer = symbol == Self.symbol && depth == 5 ? .book(book) : nil
    case .order(.dot(let dot), _): answer = .order(detail(dot.sequence))
    case .order(.client, _): answer = nil
    case .openOrders(let after, _):
      let page = (after.sequence + 1...5).prefix(2).map { detail($0) }
      answer = .orders(page, isTruncated: page.last?.dot.sequence != 5)
    case .trades(let symbol, let count, _):
      answer = .trades(symbol == nil ? [trade] : Array(repeating: trade, count: count))
    case .status: answer = .status(status)
    case .money(.listings):
      answer = .record(MoneyAnswer.listings([Listing(dot: record.dot, instrument: record.instrument)]).bytes)
    case .peers: answer = .peers([peer])
    case .finality(let level): answer = level == .atLeast(Stamp(9), waitMilliseconds: 700) ? .finality(Stamp(12)) : nil
    case .fault: answer = .done
    case .findings: answer = .findings(json: "[]")
    case .comparison(let query): answer = .record(query.reversed())
    case .log(OriginIndex(1), from: .max >> 1, through: .max >> 1): answer = .log([], held: 3)
    case .log(let origin, let from, let through):
      answer = origin.value == 2 && from == 7 && through == 9 ? .log([logged], held: 8) : nil
    default: answer = nil
    }
    guard let answer else {
      let refusal = RequestRefusal(.notFound, "no such order")
      connection.send(.refused(RefusedRun(firstRequest: number, refusal: refusal)))
      return
    }
    connection.send(.answer(request: number, answer))
  }

  @Test func everyQueryGetsItsAnswer() async throws {
    try await withClient(script: { request, connection in
      switch request {
      case .query(let number, let query): Self.answer(number, query, connection)
      case .ping(let nonce): connection.send(.pong(nonce: nonce))
      default: break
      }
    }) { client, _ in
      #expect(try await client.book(symbol: Self.symbol, depth: 5) == Self.book)
      #expect(try await client.order(.dot(Dot("1-77")!)) == Self.detail(77))
      let acceptance = Acceptance(dot: Dot("1-3")!, stamp: Stamp(9))
      #expect(try await client.waitUntilFinal(acceptance, timeoutMilliseconds: 700) == Stamp(12))
      let cutOff = Acceptance(dot: Dot("1-4")!, stamp: Stamp(9))
      await #expect(throws: ClientError.void(cutOff.dot)) {
        try await client.waitUntilFinal(cutOff, timeoutMilliseconds: 700)
      }
      try await client.inject(.links([]))
      await #expect(throws: ClientError.requestRefused(RequestRefusal(.notFound, "no such order"))) {
        try await client.order(.client(ClientOrderID(5)))
      }
      #expect(try await client.openOrders().map(\.dot.sequence) == [1, 2, 3, 4, 5])
      #expect(try await client.trades() == [Self.trade])
      #expect(try await client.trades(symbol: Self.symbol, count: 3).count == 3)
      #expect(try await client.status() == Self.status)
      #expect(try await client.instruments() == [Self.record])
      #expect(try await client.peers() == [Self.peer])
      #expect(try await client.record(.comparison([1, 2, 3])) == [3, 2, 1])
      let log = try await client.log(of: OriginIndex(2), from: 7, through: 9)
      #expect(log.batches == [Self.logged] && log.held == 8)
      try await client.ping()
    }
  }

  @Test func anAnswerOfAnotherKindIsAProtocolViolation() async throws {
    try await withClient(script: { request, connection in
      if case .query(let number, _) = request { connection.send(.answer(request: number, .subscribed)) }
    }) { client, _ in
      let error = await #expect(throws: ClientError.self) { try await client.status() }
      guard case .protocolViolation? = error else { Issue.record("\(String(describing: error))"); return }
    }
  }

  @Test func pagesThatDoNotGoOnEnd() async throws {
    try await withClient(script: { request, connection in
      if case .query(let number, _) = request {
        connection.send(.answer(request: number, .orders([Self.detail(3)], isTruncated: true)))
      }
    }) { client, _ in
      let error = await #expect(throws: ClientError.self) { try await client.openOrders() }
      guard case .protocolViolation? = error else { Issue.record("\(String(describing: error))"); return }
    }
  }

  @Test func theStatusIsOneObjectWithoutParts() {
    let text = """
      {"applications":0,"applied":9,"auditLag":0,"awaitsReconciliation":false,"bookHash":"aa","bookMismatches":0,\
      "bytesByKind":{},"bytesSent":0,"clockLeadMilliseconds":0,"clockMilliseconds":0,"clusterID":"01",\
      "correctionDelays":{"boundsMicroseconds":[100,250,500,1000,2500,5000,10000,25000,50000,100000,250000,500000,\
      1000000,2500000,5000000,10000000],"counts":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"sumMicroseconds":0},"cutFrom":[],\
      "dropped":[],"droppedSnapshots":{},"duplicateBatches":0,"entries":18446744073709551615,"events":[],"fills":1,\
      "finalStamp":9223372036854775808,"findingsOpen":0,"findingsTotal":0,"framesByKind":{},"fsyncP50Microseconds":0,\
      "fsyncP99Microseconds":0,"health":"sound","holdingUp":[],"isFinalityStopped":false,"isObserver":false,\
      "isSecure":false,"isWedged":false,"isWriter":false,"joinMutex":{"grantsTotal":0,"heldMilliseconds":0,\
      "takenTotal":0,"usedTotal":0},"journalBytes":0,"journalLag":0,"lagMilliseconds":-3,"lastBackupMilliseconds":0,\
      "lastFinding":"","latencies":{"accepted":{"boundsMicroseconds":[100,250,500,1000,2500,5000,10000,25000,50000,\
      100000,250000,500000,1000000,2500000,5000000,10000000],"counts":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],\
      "sumMicroseconds":0},"final":{"boundsMicroseconds":[100,250,500,1000,2500,5000,10000,25000,50000,100000,250000,\
      500000,1000000,2500000,5000000,10000000],"counts":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"sumMicroseconds":0},\
      "sync":{"boundsMicroseconds":[100,250,500,1000,2500,5000,10000,25000,50000,100000,250000,500000,1000000,2500000,\
      5000000,10000000],"counts":[0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0,0],"sumMicroseconds":0}},"logBase":[],"lostDisks":[],\
      "members":[],"messagesSent":0,"missing":0,"name":"a","nodeID":"00","orders":3,"origin":0,"origins":0,\
      "originsMax":65536,"pauses":[],"peers":[{"address":"127.0.0.1:7002","connected":true,"gossips":false,"name":"b",\
      "origin":1,"queuedBytes":0}],"quarantined":false,"queues":{"audit":0,"clientBytes":0,"peerBytes":0,"reads":0,\
      "unapplied":0,"uncommitted":0},"ready":false,"refusals":{},"restingOrders":0,"rollbackDepthMax":0,"rollbacks":0,\
      "rules":0,"scrubEndedMilliseconds":0,"scrubPasses":0,"scrubPerMille":0,"snapshotBytes":0,"snapshotEntries":0,\
      "snapshotNumber":0,"syncMilliseconds":0,"tentative":4,"tentativeAnswers":0,"tradesHash":"bb",\
      "transfersMax":6000000,"undone":0,"uptimeSeconds":60,"vector":[1,18446744073709551615],"version":"0.1","view":2,\
      "viewChanges":0,"viewEnteredAt":0,"walBytes":0,"writerChanges":[],"writers":[],"writersDropped":0}
      """
    #expect(QueryAnswer.status(Self.status) == .status(json: text))
  }

  @Test func aTooLargeStatusIsNotAnAnswer() {
    var large = Self.status
    large.vector = Array(repeating: .max, count: Limits.originsMax)
    #expect(QueryAnswer.status(large) == nil)
  }
}
