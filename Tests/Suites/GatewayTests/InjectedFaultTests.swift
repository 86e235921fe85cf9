import NIOCore
import NIOHTTP1
import TestSupport
import Testing

@testable import Gateway

private func at(_ milliseconds: Int) -> NIODeadline { .uptimeNanoseconds(UInt64(milliseconds) * 1_000_000) }

@Suite(.takesTurns) struct FaultScheduleTests {
  /// What a bot meets in a minute, if it sends an order at each step and waits after a 429.
  private func minute(stepMilliseconds step: Int, seed: UInt64) -> [Int] {
    var schedule = FaultSchedule(SeededGenerator(seed: seed))
    var (now, statuses) = (0, [Int]())
    while now <= 60_000 {
      var pause = step
      switch schedule.refusal(at: at(now)) {
      case nil: statuses.append(schedule.timesOut(at: at(now)) ? 504 : 200)
      case .unavailable: statuses.append(503)
      case .rateLimit(let seconds):
        statuses.append(429)
        pause = max(step, seconds * 1_000)
      case .stillLimited: Issue.record("a client that waits is refused, with seed \(seed)")
      }
      now += pause
    }
    return statuses
  }

  @Test(arguments: [10, 1_000, 5_000, 10_000]) func botsOfAnySpeedMeetEveryFault(step: Int) {
    for seed: UInt64 in 0..<100 { #expect(Set(minute(stepMilliseconds: step, seed: seed)) == [200, 429, 503, 504]) }
  }

  @Test func aBotThatMostlyReadsGetsA503ForAnOrder() {
    for seed: UInt64 in 0..<100 {
      var schedule = FaultSchedule(SeededGenerator(seed: seed))
      var refusedOrders = 0
      for time in stride(from: 0, through: 60_000, by: 100) {
        let isOrder = time % 10_000 == 0
        if schedule.refusal(at: at(time), isOrder: isOrder) == .unavailable, isOrder { refusedOrders += 1 }
      }
      #expect(refusedOrders > 0, "seed \(seed)")
    }
  }

  @Test func aFastBotCanWork() {
    for seed: UInt64 in 0..<100 { #expect(minute(stepMilliseconds: 10, seed: seed).count { $0 == 200 } > 4_000) }
  }

  @Test func theSeedFixesTheFaults() {
    #expect(minute(stepMilliseconds: 100, seed: 1) == minute(stepMilliseconds: 100, seed: 1))
    #expect(minute(stepMilliseconds: 100, seed: 1) != minute(stepMilliseconds: 100, seed: 2))
  }

  @Test func aWaitHoldsButRequestsInFlightAreNotBlamed() {
    var schedule = FaultSchedule(SeededGenerator(seed: 1))
    #expect(schedule.refusal(at: at(0)) == nil)
    guard case .rateLimit(let seconds) = schedule.refusal(at: at(10_000)) else {
      Issue.record("the first refusal is no 429")
      return
    }
    #expect(schedule.refusal(at: at(10_400)) == .stillLimited(seconds: seconds, isIgnored: false))
    #expect(schedule.refusal(at: at(9_700 + seconds * 1_000)) == .stillLimited(seconds: 1, isIgnored: true))
    // However late the retry comes, it passes.
    #expect(schedule.refusal(at: at(100_000)) == nil)
    #expect(schedule.refusal(at: at(200_000)) == .unavailable)
  }
}

@Suite(.takesTurns) struct FaultInjectorTests {
  /// A client whose order with the client order id `a` has just got -1007 (it is order 10), or 503.
  private struct Bot {
    typealias Pairs = [(String, String)]

    let injector = FaultInjector(seed: 1) { _ in }
    let client = FaultReport.Client.account(AccountID(7))

    init(_ operation: Operation = .placeOrder, _ more: Pairs = [], isClosed: Bool = false) throws {
      _ = try injector.admit(Call(operation: .ping, parameters: Parameters()), from: client, now: at(0))
      try #require(!place(9, "before", time: 0))
      let pairs = [("price", "5"), ("newClientOrderId", "a")] + more
      let isHidden = get(10, operation, pairs, isClosed: isClosed, time: 10_000)
      try #require(isHidden)
    }

    init(refused operation: Operation, _ more: Pairs = []) throws {
      let call = Call(operation: operation, parameters: Parameters([("price", "5"), ("newClientOrderId", "a")] + more))
      _ = try injector.admit(call, from: client, now: at(0))
      // Other requests get a 429 first.
      for time in call.canDouble ? [10_000] : [10_000, 20_000, 30_000] {
        _ = try? injector.admit(call, from: client, now: at(time))
      }
      try #require(injector.report.unavailable == 1)
    }

    var doubled: [[UInt64]] { injector.report.doubled.map(\.orderIDs) }
    var causes: [FaultReport.Cause] { injector.report.doubled.map(\.cause) }

    /// - Returns: whether it gets -1007.
    @discardableResult
    func place(
      _ id: Int, _ name: String, price: String = "5", isClosed: Bool = false, isRepeat: Bool = false,
      time: Int = 11_000, arrival: Int? = nil
    ) -> Bool {
      let pairs = [("price", price), ("newClientOrderId", name), ("timestamp", "\(time)")]
      return get(id, .placeOrder, pairs, isClosed: isClosed, isRepeat: isRepeat, time: time, arrival: arrival)
    }

    @discardableResult
    func get(
      _ id: Int, _ operation: Operation, _ pairs: Pairs = [], isClosed: Bool = false, isRepeat: Bool = false,
      time: Int = 11_000, arrival: Int? = nil
    ) -> Bool {
      var answer = Answer(JSON(Array(#"{"orderId":\#(id),"orderListId":-1}"#.utf8)))
      if operation.placesOrder { answer.placed = PlacedOrder(id: UInt64(id), isClosed: isClosed, isRepeat: isRepeat) }
      let call = Call(operation: operation, parameters: Parameters(pairs))
      return injector.hides(.success(answer), of: call, from: client, arrival: at(arrival ?? time), now: at(time))
    }

    /// - Returns: the warnings of the response.
    @discardableResult
    func fail(_ operation: Operation, _ pairs: Pairs, with error: APIError) -> String? {
      let call = Call(operation: operation, parameters: Parameters(pairs))
      _ = injector.hides(.failure(error), of: call, from: client, arrival: at(11_000), now: at(11_000))
      return call.parameters.warnings(isRefused: true).header
    }
  }

  @Test(arguments: [true, false]) func binancePlacesAResendAgainOnceTheOrderHasClosed(isClosed: Bool) throws {
    let bot = try Bot()
    bot.place(10, "a", isClosed: isClosed, isRepeat: true)
    // A query after the resend comes too late.
    bot.get(10, .order, [("origClientOrderId", "a")])
    #expect(bot.causes == (isClosed ? [.resentClosed] : []))
    #expect(bot.injector.report.riskyResends == (isClosed ? 0 : 1))
  }

  @Test func binancePlacesAResendThatRialtoRejectsForItsOtherPrice() throws {
    let bot = try Bot(isClosed: true)
    #expect(bot.fail(.placeOrder, [("price", "6"), ("newClientOrderId", "a")], with: .funds) == nil)
    #expect(bot.fail(.placeOrder, [("price", "6"), ("newClientOrderId", "b")], with: .duplicate) == nil)
    let warning = bot.fail(.placeOrder, [("price", "6"), ("newClientOrderId", "a")], with: .duplicate)
    #expect(warning?.hasPrefix("Binance would place this order twice") == true)
    #expect(bot.doubled == [[10]] && bot.causes == [.resentClosed])
  }

  @Test(arguments: ["a", "b"], [true, false]) func a503NeedsAQueryToo(name: String, isClosed: Bool) throws {
    let blind = try Bot(refused: .placeOrder)
    blind.fail(.order, [("origClientOrderId", "other")], with: .unknownOrder)
    blind.fail(.order, [("origClientOrderId", "a")], with: .timeout)
    blind.fail(.cancelOrder, [("origClientOrderId", "a")], with: .unknownToCancel)
    blind.get(1, isClosed ? .openOrders : .accountTrades)
    blind.place(11, name, isClosed: isClosed)
    let isRefusedByBinance = name == "a" && !isClosed
    #expect(blind.causes == (isRefusedByBinance ? [] : [.resentAfter503]))
    #expect(blind.injector.report.riskyResends == (isRefusedByBinance ? 1 : 0))

    let queries: [Operation] = [.order, .allOrders, isClosed ? .accountTrades : .openOrders]
    for query in queries {
      let bot = try Bot(refused: .placeOrder)
      if query == .order {
        bot.fail(query, [("origClientOrderId", "a")], with: .unknownOrder)
      } else {
        bot.get(1, query)
      }
      bot.place(11, name, isClosed: isClosed)
      bot.place(12, "c", isClosed: !isClosed)
      #expect(bot.doubled.isEmpty && bot.injector.report.riskyResends == 0, "\(query)")
    }
  }

  @Test(arguments: ["STOP_ON_FAILURE", "ALLOW_FAILURE"])
  func aReplacementThatNeedsItsOldOrderMayBeResentAfterA503(mode: String) throws {
    let terms = [("cancelReplaceMode", mode), ("cancelOrderId", "3")]
    let bot = try Bot(refused: .cancelReplace, terms)
    bot.get(11, .cancelReplace, terms + [("price", "5"), ("newClientOrderId", "a")], isClosed: true, time: 31_000)
    #expect(bot.causes == (mode == "ALLOW_FAILURE" ? [.resentAfter503] : []))
  }

  @Test(arguments: [("cancelOrigClientOrderId", "a"), ("cancelOrderId", "10")])
  func anOrderThatIsReplacedByItsIDIsNotBlamed(name: String, value: String) throws {
    let replacement = [("price", "5"), (name, value), ("newClientOrderId", "c")]
    let chain = try Bot(.cancelReplace, [("cancelOrigClientOrderId", "before")])
    chain.get(11, .cancelReplace, replacement)
    let both = try Bot()
    both.place(11, "b")
    both.get(12, .cancelReplace, replacement)
    #expect(chain.doubled.isEmpty && both.doubled.isEmpty)
  }

  @Test func aPlainOrderCanDoubleAReplacement() throws {
    let bot = try Bot(.cancelReplace, [("cancelOrderId", "9"), ("cancelReplaceMode", "STOP_ON_FAILURE")])
    bot.place(11, "b")
    #expect(bot.doubled == [[10, 11]] && bot.causes == [.newID])
  }

  @Test func aResendUnderANewIDLooksDoubledOnce() throws {
    let bot = try Bot()
    bot.get(100, .openOrders)
    bot.place(11, "b")
    bot.place(12, "c")
    bot.get(10, .openOrders)
    #expect(bot.doubled == [[10, 11]])
    bot.get(10, .order, [("origClientOrderId", "a")], time: 100_000)
    #expect(bot.doubled == [[10, 11]])
  }

  @Test(arguments: [Operation.placeOrder, .order, .openOrders, .accountTrades, .cancelOpenOrders])
  func aClientThatHasSeenTheOrderMayPlaceAnEqualOne(operation: Operation) throws {
    let bot = try Bot()
    bot.get(10, operation, [("price", "5")])
    bot.place(11, "b")
    #expect(bot.doubled.isEmpty)
  }

  @Test func aClientThatKeepsTrackOfBothOrdersHasMeantBoth() throws {
    let bot = try Bot()
    bot.place(11, "b")
    bot.place(10, "a", isRepeat: true)
    #expect(bot.doubled.isEmpty)
  }

  @Test func ordersInFlightOtherOrdersAndLateOrdersAreNoRetries() throws {
    let bot = try Bot()
    bot.place(11, "b", arrival: 9_999)
    bot.place(12, "c", price: "6")
    bot.place(13, "d", time: 41_000)
    #expect(bot.doubled.isEmpty)
  }

  @Test func theReportCountsMoreOrdersThanItLists() throws {
    let bot = try Bot()
    for round in 1...300 {
      bot.place(round * 100, "b", time: round * 20_000)
      bot.place(round * 100 + 1, "c", time: round * 20_000 + 10_000)
    }
    #expect(bot.doubled.count == FaultReport.listedOrdersMax && bot.injector.report.doubledCount == 300)
  }

  @Test func eachClientHasItsOwnWaitUpToALimitOfClients() {
    let injector = FaultInjector(seed: 1) { _ in }
    func passes(_ number: Int, _ time: Int) -> Bool {
      let call = Call(operation: .ping, parameters: Parameters())
      return (try? injector.admit(call, from: .anonymous(userAgent: "\(number)"), now: at(time))) != nil
    }
    #expect(passes(0, 0) && !passes(0, 10_000) && passes(1, 11_000) && !passes(0, 11_000))
    #expect(injector.report.earlyRequests == [.anonymous(userAgent: "0"): ["GET /api/v3/ping": 1]])
    #expect((2...FaultInjector.clientsMax).allSatisfy { passes($0, 11_000) })
    #expect(!passes(FaultInjector.clientsMax - 1, 30_000) && passes(FaultInjector.clientsMax, 30_000))
  }

  @Test func aReplacementThatFailsInPartCanDoubleAnOrder() throws {
    let bot = try Bot(.cancelReplace, [("cancelOrderId", "9")])
    var answer = Answer(.raw("{}"))
    answer.placed = PlacedOrder(id: 11, isClosed: false, isRepeat: false)
    let half = CancelReplace(cancelled: .failure(.unknownToCancel), placed: .success(answer))
    let error = try #require(#expect(throws: APIError.self) { try half.answer(now: 0) })
    bot.fail(.cancelReplace, [("price", "5"), ("cancelOrderId", "9"), ("newClientOrderId", "b")], with: error)
    #expect(bot.doubled == [[10, 11]])
  }

  @Test func botsThatShareAClientEachLearnOfItsWaitWithoutBlame() {
    let (injector, shared) = (FaultInjector(seed: 1) { _ in }, FaultReport.Client.anonymous(userAgent: "library"))
    func passes(_ client: FaultReport.Client, _ time: Int) -> Bool {
      (try? injector.admit(Call(operation: .ping, parameters: Parameters()), from: client, now: at(time))) != nil
    }
    #expect([shared, .account(AccountID(1)), .account(AccountID(2))].allSatisfy { passes($0, 0) })
    #expect(!passes(shared, 10_000) && !passes(shared, 11_000) && injector.report.earlyRequests.isEmpty)
    #expect(!passes(shared, 11_500) && injector.report.earlyRequests == [shared: ["GET /api/v3/ping": 1]])
  }

  @Test func onlyThePageIsSpared() {
    func client(_ headers: (String, String)...) -> FaultReport.Client? {
      let head = HTTPRequestHead(version: .http1_1, method: .GET, uri: "/", headers: .init(headers + [("Host", "h:1")]))
      return HTTPRequest(head).faultClient(KeyRing(nil))
    }
    let (upgrade, origin, browser) = (("Upgrade", "websocket"), ("Origin", "http://h:1"), ("User-Agent", "Mozilla/5"))
    #expect(client(("Sec-Fetch-Site", "same-origin"), ("X-MBX-APIKEY", "demo-7")) == nil)
    #expect(client(("Referer", "http://h:1/")) == nil && client(upgrade, origin, browser) == nil)
    #expect(client(upgrade, origin) == .anonymous(userAgent: ""))
    #expect(client(("Referer", "http://h:12/"), browser) == .anonymous(userAgent: "Mozilla/5"))
    #expect(client(("X-MBX-APIKEY", "demo-7")) == .account(AccountID(7)))
  }
}
