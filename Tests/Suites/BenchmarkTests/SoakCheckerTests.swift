import RialtoClient
import TestSupport
import Testing

@testable import Laboratory

@Suite("The checker of a soak", .takesTurns)
struct SoakCheckerTests {
  private static let (ask, bid) = (Dot("1-1")!, Dot("2-1")!)

  private static func sums(_ amounts: [String: String]) throws -> SoakHistory.Sums {
    try amounts.mapValues(SoakMarket.units)
  }

  private static func fill(_ number: UInt64, _ side: Side) throws -> SoakHistory.ReportedFill {
    try .init(
      id: .init(number: number, side: side), account: side == .buy ? 2 : 1, order: side == .buy ? bid : ask,
      base: "BTC",
      priceTicks: 10_000, lots: 1_000, feeUnits: SoakMarket.units(side == .buy ? "0.002" : "-0.0005"))
  }

  private static func state(_ state: SoakHistory.ReportedOrder.State, _ lots: Int64) -> SoakHistory.ReportedOrder {
    .init(id: ask, name: "ask", state: state, filledLots: lots)
  }

  /// Account 1 sells three coins to account 2, in three trades, with a rebate and a resubmitted order.
  private static func sound() throws -> SoakHistory {
    var history = SoakHistory()
    let time = "1970-01-01T00:00:0"
    history.followed = [
      "orders": [
        "number,id,first_id,client_id,account,symbol,side,filled,status,time",
        "1,2-1,,bid,2,BTC-USD,buy,3,filled,\(time)3.000Z", "2,2-2,,bid,2,BTC-USD,buy,0,rejected,\(time)4.000Z",
        "3,3-1,1-1,ask.7,1,BTC-USD,sell,3,cancelled,\(time)6.000Z",
      ],
      "fills": [
        "number,time,base_asset,price,quantity,taker_side,maker_order,maker_account,maker_fee,"
          + "taker_order,taker_account,taker_fee"
      ] + (1...3).map { "\($0),\(time)\($0).000Z,BTC,100,1,buy,3-1,1,-0.0005,2-1,2,0.002" },
      "transfers": [
        "number,time,id,from_account,to_account,asset,amount,status", "1,\(time)0.100Z,d1,,1,BTC,5,done",
        "2,\(time)0.100Z,d2,,2,USD,300,done",
      ],
      "admin": [
        "number,time,action,account,terms,status", "1,\(time)0.200Z,set-account,1,frozen=yes,done",
        "2,\(time)0.300Z,set-account,1,frozen=no,done",
      ],
    ]
    history.exported = history.followed.mapValues { [$0[1]: "n2"] }
    history.changes = ["1": 2]
    history.sentOrders = [
      "ask": .init(label: "FIX limit", account: 1, base: "BTC", side: .sell, fate: .done),
      "bid": .init(label: "HTTP ioc", account: 2, base: "BTC", side: .buy),
      "unanswered": .init(label: "HTTP ioc", account: 2, base: "BTC", side: .buy),
    ]
    for (id, account, amount, asset) in [("d1", 1, "5", "BTC"), ("d2", 2, "300", "USD"), ("d3", 2, "1", "USD")] {
      let deposit = try Transfer(
        .deposit, Amount(decimal: amount), Asset(asset)!, account: AccountID(UInt64(account)), id: .text(id))
      history.transfers[id] = .init(transfer: deposit, fate: id == "d1" ? .done : .unknown)
    }
    history.orders[.init(id: ask, name: "ask", state: .open, filledLots: 2_000)] = "n1"
    for number in UInt64(1)...3 { for side in [Side.buy, .sell] { history.fills[try fill(number, side)] = "n1" } }
    history.orderTimes = [state(.open, 0): 500, state(.open, 2_000): 2_010, state(.cancelled, 3_000): 6_010]
    history.tradeTimes = [(1, 1_010), (2, 2_010), (3, 3_010)]
    history.streams = [.init(account: 1, source: "n1", fills: (1...3).map { .init(number: $0, side: .sell) })]
    history.balances = try [["BTC": "0.0045"], ["BTC": "2.0015", "USD": "300"], ["BTC": "2.994"]].enumerated().map {
      try .init(account: UInt64($0), source: "n1", free: sums($1))
    }
    history.statements = try [
      .init(
        account: 2, source: "n1", milliseconds: 2_000..<3_000, opening: sums(["BTC": "0.998", "USD": "200"]),
        closing: sums(["BTC": "1.996", "USD": "100"]), movements: ["2": sums(["BTC": "0.998", "USD": "-100"])])
    ]
    return history
  }

  private func expect(
    _ rules: Set<SoakViolation.Rule>, at place: SourceLocation = #_sourceLocation,
    _ harm: (inout SoakHistory) throws -> Void
  ) throws {
    var history = try Self.sound()
    try harm(&history)
    let found = try SoakChecker(history).violations
    #expect(Set(found.map(\.rule)) == rules, "\(found)", sourceLocation: place)
  }

  @Test func aSoundHistoryPasses() throws { try expect([]) { _ in } }

  @Test func somethingIsLost() throws {
    try expect([.lost]) { $0.sentOrders["unanswered"]?.fate = .done }
    try expect([.lost]) { $0.orders[.init(id: Dot("2-2")!, name: "bid", state: .open, filledLots: 0)] = "n2" }
    try expect([.lost]) { $0.changes["1"] = 3 }
    try expect([.lost, .balance]) { $0.fills[try Self.fill(4, .sell)] = "n2" }
    try expect([.lost, .balance, .statement]) { $0.transfers["d3"]?.fate = .done }
  }

  @Test func somethingHasChanged() throws {
    try expect([.changed]) { $0.sentOrders["bid"]?.fate = .refused }
    try expect([.changed]) { $0.sentOrders["bid"]?.side = .sell }
    try expect([.changed]) { $0.orders[.init(id: Self.ask, name: "ask", state: .cancelled, filledLots: 2_000)] = "n2" }
    try expect([.changed]) { $0.orders[.init(id: Self.ask, name: "ask", state: .open, filledLots: 3_001)] = "n2" }
    try expect([.changed]) { $0.followed["fills"]?[2].replace(",100,", with: ",100.01,") }
    try expect([.changed]) { $0.followed["orders"]?[3].replace("sell,3", with: "sell,4") }
    try expect([.changed]) { $0.followed["transfers"]?[2].replace("300", with: "301") }
  }

  @Test(arguments: [("1-9", "expired", true), ("", "expired", false), ("1-9", "cancelled", false)])
  func aRefusedOrderMayOnlyExpireAsAVoidOne(firstID: String, status: String, isSound: Bool) throws {
    try expect(isSound ? [] : [.changed]) { history in
      let time = "1970-01-01T00:00:07.000Z"
      let rows = try #require(history.followed["orders"])
      history.followed["orders"] =
        [rows[0] + ",expires"] + rows.dropFirst().map { $0 + "," }
        + ["4,3-2,\(firstID),late,2,BTC-USD,buy,0,\(status),\(time),\(time)"]
      history.exported["orders"] = nil
      history.sentOrders["late"] = .init(label: "FIX gtd", account: 2, base: "BTC", side: .buy, fate: .refused)
    }
  }

  @Test func somethingIsDoubledOrUnasked() throws {
    try expect([.doubled]) { $0.followed["orders"]?[2].replace("rejected", with: "cancelled") }
    try expect([.doubled]) { $0.followed["transfers"]?.append("3,1970-01-01T00:00:09.000Z,d1,,1,BTC,5,done") }
    try expect([.doubled]) { $0.streams[0].fills.append(.init(number: 3, side: .sell)) }
    try expect([.unasked]) { $0.sentOrders["bid"] = nil }
    try expect([.unasked, .balance]) { $0.transfers["d1"] = nil }
  }

  /// The deposit d1 of 0.1 s is decided again at 9 s, and its account has the money twice.
  private static func addReuse(retention: UInt64, to history: inout SoakHistory) throws {
    history.retentionMilliseconds = retention
    history.followed["transfers"]?.append("3,1970-01-01T00:00:09.000Z,d1,,1,BTC,5,done")
    history.balances[1].free.add(try SoakMarket.units("5"), "BTC")
  }

  @Test func anIDPaysAgainOnlyAfterItsRetention() throws {
    try expect([]) { try Self.addReuse(retention: 8_899, to: &$0) }
    try expect([.doubled]) { try Self.addReuse(retention: 8_900, to: &$0) }
    try expect([.doubled]) { $0.followed["transfers"]?.append("3,1970-01-01T00:00:09.000Z,d1,,1,BTC,5,rejected") }
    try expect([.lost]) { $0.reuses["d1"] = 1 }
  }

  @Test func aListLacksOnlyTheNewestTransfers() throws {
    let items = [100, 9_000].map { SoakHistory.TransferList.Item(id: "d1", milliseconds: $0, isDone: true) }
    for (listed, isLast, isRight) in [
      (0...1, true, true), (0...0, false, true), (0...0, true, false), (1...1, false, false),
    ] {
      try expect(isRight ? [] : [.changed]) {
        try Self.addReuse(retention: 5_000, to: &$0)
        $0.transferLists = [.init(account: 1, source: "n2", items: Array(items[listed]), isLast: isLast)]
      }
    }
  }

  /// Account 1 has asked to move its stop s1 to s2, and to s3.
  /// - Parameter reasons: why each of those stops that took effect was cancelled.
  private static func addMoves(_ reasons: [String], isAtomic: Bool = true, to history: inout SoakHistory) {
    let rows = history.followed["orders", default: []].enumerated().map { $1 + ($0 == 0 ? ",reason" : ",") }
    let stops = reasons.enumerated().map { index, reason in
      "\(index + 4),4-\(index + 1),,s\(index + 1),1,BTC-USD,sell,0,cancelled,1970-01-01T00:00:07.000Z,\(reason)"
    }
    (history.followed["orders"], history.exported["orders"]) = (rows + stops, nil)
    for name in ["s1", "s2", "s3"] {
      history.sentOrders[name] = .init(label: "native stop", account: 1, base: "BTC", side: .sell)
    }
    history.moves = ["s2", "s3"].map { .init(old: "s1", new: $0, isAtomic: isAtomic) }
  }

  @Test func aMovedStopIsLostOrDoubled() throws {
    try expect([]) { Self.addMoves(["cancelAll"], to: &$0) }
    try expect([]) { Self.addMoves(["requested", "cancelAll"], to: &$0) }
    try expect([.lost]) { Self.addMoves(["requested"], to: &$0) }
    try expect([]) { Self.addMoves(["requested"], isAtomic: false, to: &$0) }
    try expect([.doubled]) { Self.addMoves(["cancelAll", "cancelAll"], to: &$0) }
    try expect([.doubled]) { Self.addMoves(["requested", "cancelAll", "cancelAll"], to: &$0) }
  }

  /// Two gateways were asked at once, and the planted defect lets the loser place its order too.
  @Test func anOrderIsReplacedTwice() throws {
    func race(_ reasons: [String], done: [String], in history: inout SoakHistory) {
      Self.addMoves(reasons, isAtomic: false, to: &history)
      for name in ["s2", "s3"] { history.sentOrders[name]?.fate = done.contains(name) ? .done : .unknown }
    }
    try expect([]) { race(["requested", "cancelAll"], done: ["s2"], in: &$0) }
    try expect([.doubled]) { race(["requested", "cancelAll", "cancelAll"], done: ["s2", "s3"], in: &$0) }
    try expect([.doubled]) { race(["requested", "cancelAll", "cancelAll"], done: ["s2"], in: &$0) }
    try expect([.lost]) { race(["requested", "cancelAll"], done: ["s2", "s3"], in: &$0) }
  }

  @Test func aFillIsWithheld() throws {
    try expect([.withheld]) { $0.streams[0].fills.remove(at: 1) }
    try expect([.withheld, .balance]) { $0.fills[try Self.fill(2, .sell)] = nil }
  }

  @Test func theSmallestUnitCounts() throws {
    try expect([.balance]) { $0.balances[0].free.add(1, "BTC") }
    try expect([.statement]) { $0.statements[0].opening.add(1, "USD") }
    try expect([.statement]) { $0.statements[0].closing.add(1, "USD") }
    try expect([.statement]) { $0.statements[0].movements = [:] }
  }

  @Test func exportsDiffer() throws {
    try expect([.export]) { $0.exported["orders"]?["2,2-2,,bid,2,BTC-USD,buy,0,expired"] = "n3" }
    try expect([.export]) { $0.followed["orders"]?.remove(at: 2) }
  }

  @Test func aFrozenAccountTrades() throws {
    try expect([.frozen]) { $0.followed["admin"]?[2].replace("00.300Z", with: "01.001Z") }
  }

  /// A faulty server answers account 1 at this time.
  private func expect(
    _ rules: Set<SoakViolation.Rule>, _ topic: FaultAnswer.Topic, _ reply: FaultAnswer.Reply, time: UInt64,
    at place: SourceLocation = #_sourceLocation
  ) throws {
    let answer = FaultAnswer(
      account: 1, source: "n2", topic: topic, reply: reply, askedMilliseconds: time, answeredMilliseconds: time + 5)
    try expect(rules, at: place) { $0.answers = [answer] }
  }

  @Test func aFinalItemIsDenied() throws {
    for topic in [FaultAnswer.Topic.order("ask"), .list(["ask"]), .transfer("d1"), .cancel(["ask"])] {
      try expect([], topic, .refused("stale"), time: 501)
      try expect([.denied], topic, .denied("unknown"), time: 501)
      try expect([.denied], topic, .outdated(.denied("unknown")), time: 9_000)
    }
  }

  @Test func prunedHistoryExcusesOnlyWhatHadEnded() throws {
    try expect([], .order("ask"), .denied("its history begins at 1970-01-01T00:00:07Z; n1"), time: 9_000)
    try expect([.denied], .order("ask"), .denied("its history begins at 1970-01-01T00:00:05Z"), time: 9_000)
    try expect([.denied], .transfer("d1"), .denied("its history begins at 1970-01-01T00:00:07Z"), time: 9_000)
  }

  @Test func anOpenOrderIsCalledEnded() throws {
    for topic in [FaultAnswer.Topic.cancel(["ask"]), .list(["bid", "ask"]), .openOrders("ask")] {
      try expect([.denied], topic, .notOpen, time: 5_400)
      try expect([], topic, .notOpen, time: 6_000)
    }
    try expect([.denied], .cancel(["ask"]), .notOpen, time: 501)
    try expect([], .openOrders("ask"), .notOpen, time: 2_500)
  }

  @Test func aReadMayBeTwoSecondsOld() throws {
    let cases: [(FaultAnswer.Topic, FaultAnswer.Reply, UInt64)] = try [
      (.order("ask"), .orders([Self.state(.open, 1_000)]), 4_010),
      (.openOrders("ask"), .orders([Self.state(.open, 3_000)]), 8_010), (.list(["ask"]), .open, 8_010),
      (.fills(base: "BTC", sinceMilliseconds: 2_000), .fills([Self.fill(2, .sell)]), 5_010),
      (.balances, .balances(Self.sums(["BTC": "4.0005", "USD": "100"])), 5_010),
    ]
    for (topic, reply, last) in cases {
      try expect([], topic, reply, time: last)
      try expect([.stale], topic, reply, time: last + 1)
      try expect([], topic, .outdated(reply), time: last + 1)
    }
  }

  @Test func aResendMayNotBeOld() throws {
    try expect([], .resend(["ask"]), .orders([Self.state(.open, 2_000)]), time: 2_011)
    try expect([.stale], .resend(["ask"]), .orders([Self.state(.open, 1_000)]), time: 2_011)
    try expect([.stale], .resend(["ask"]), .orders([Self.state(.open, 3_000)]), time: 6_011)
  }

  @Test func aFaultyServerTellsWhatNeverWas() throws {
    try expect([.changed], .order("ask"), .outdated(.orders([Self.state(.filled, 3_000)])), time: 7_000)
    try expect([.changed], .order("bid"), .orders([Self.state(.cancelled, 3_000)]), time: 7_000)
    try expect([], .transfer("d1"), .transfer(["BTC", "5"]), time: 500)
    try expect([.changed], .transfer("d1"), .transfer(nil), time: 500)
    try expect([.balance], .balances, .balances(Self.sums(["BTC": "4", "USD": "100"])), time: 1_500)
    try expect([.balance], .balances, .balances(Self.sums(["BTC": "2.0015", "USD": "300"])), time: 1_500)
    for (rule, numbers): (SoakViolation.Rule, [UInt64]) in [(.withheld, [1, 3]), (.doubled, [1, 1]), (.changed, [4])] {
      let fills = try numbers.map { try Self.fill($0, .sell) }
      try expect([rule], .fills(base: "BTC", sinceMilliseconds: 0), .fills(fills), time: 3_000)
    }
  }

  @Test func aKindOfOrderIsNeverTaken() throws {
    try expect([.service]) { history in
      for number in 1...20 {
        history.sentOrders["\(number)"] = .init(label: "FIX gtd", account: 1, base: "BTC", side: .buy)
      }
    }
  }
}
