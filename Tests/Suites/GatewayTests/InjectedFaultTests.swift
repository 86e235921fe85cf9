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
  /// A client whose order 10, with the client order id `a`, has just got -1007.
  private struct Bot {
    let injector = FaultInjector(seed: 1) { _ in }
    let client = FaultReport.Client.account(AccountID(7))

    init() throws {
      _ = try injector.admit(Call(operation: .ping, parameters: Parameters()), from: client, now: at(0))
      try #require(!place(9, "before", time: 0) && place(10, "a", time: 10_000))
    }

    var doubled: [[UInt64]] { injector.report.doubled.map(\.orderIDs) }

    /// - Returns: whether it gets -1007.
    @discardableResult
    func place(_ id: Int, _ name: String, price: String = "5", time: Int = 11_000, arrival: Int? = nil) -> Bool {
      let pairs = [("price", price), ("newClientOrderId", name), ("timestamp", "\(time)")]
      return get(id, .placeOrder, pairs, time: time, arrival: arrival)
    }

    @discardableResult
    func get(
      _ id: Int, _ operation: Operation, _ pairs: [(String, String)] = [], time: Int = 11_000, arrival: Int? = nil
    ) -> Bool {
      injector.hides(
        Answer(JSON(Array(#"{"orderId":\#(id),"orderListId":-1}"#.utf8))),
        to: Call(operation: operation, parameters: Parameters(pairs)), from: client, arrival: at(arrival ?? time),
        now: at(time))
    }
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
    bot.place(10, "a")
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
    let (injector, client) = (FaultInjector(seed: 1) { _ in }, FaultReport.Client.account(AccountID(7)))
    let call = Call(operation: .cancelReplace, parameters: Parameters([("price", "5")]))
    func response(_ id: Int) -> JSON { JSON(Array(#"{"newOrderResponse":{"orderId":\#(id),"price":"5"}}"#.utf8)) }
    let past = NIODeadline.now() - .seconds(10)
    _ = try injector.admit(call, from: client, now: .now())
    try #require(!injector.hides(Answer(response(9)), to: call, from: client, arrival: past, now: past))
    try #require(injector.hides(Answer(response(10)), to: call, from: client, arrival: past, now: past + .seconds(9)))
    let filter = try injector.admit(call, from: client, now: past + .seconds(10))
    _ = filter(.failure(APIError(409, -2021, "", data: response(11))))
    #expect(injector.report.doubled.map(\.orderIDs) == [[10, 11]])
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
