import RialtoClient
import Testing

@testable import Laboratory

@Suite("The checker of a soak")
struct SoakCheckerTests {
  private static let (ask, bid) = (Dot("1-1")!, Dot("2-1")!)

  private static func sums(_ amounts: [String: String]) throws -> SoakHistory.Sums {
    try amounts.mapValues(SoakMarket.units)
  }

  private static func fill(_ number: UInt64, _ side: Side) throws -> SoakHistory.ToldFill {
    try .init(
      id: .init(number: number, side: side), account: side == .buy ? 2 : 1, order: side == .buy ? bid : ask,
      base: "BTC",
      priceTicks: 10_000, lots: 1_000, feeUnits: SoakMarket.units(side == .buy ? "0.002" : "-0.0005"))
  }

  /// Account 1 sells three coins to account 2, in three trades, with a rebate and a resubmitted order.
  private static func sound() throws -> SoakHistory {
    var history = SoakHistory()
    let time = "1970-01-01T00:00:0"
    history.followed = [
      "orders": [
        "number,id,first_id,client_id,account,symbol,side,filled,status", "1,2-1,,bid,2,BTC-USD,buy,3,filled",
        "2,2-2,,bid,2,BTC-USD,buy,0,rejected", "3,3-1,1-1,ask.7,1,BTC-USD,sell,3,cancelled",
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

  @Test func somethingIsDoubledOrUnasked() throws {
    try expect([.doubled]) { $0.followed["orders"]?[2].replace("rejected", with: "cancelled") }
    try expect([.doubled]) { $0.followed["transfers"]?.append("3,1970-01-01T00:00:09.000Z,d1,,1,BTC,5,done") }
    try expect([.doubled]) { $0.streams[0].fills.append(.init(number: 3, side: .sell)) }
    try expect([.unasked]) { $0.sentOrders["bid"] = nil }
    try expect([.unasked, .balance]) { $0.transfers["d1"] = nil }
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

  @Test func aKindOfOrderIsNeverTaken() throws {
    try expect([.service]) { history in
      for number in 1...20 {
        history.sentOrders["\(number)"] = .init(label: "FIX gtd", account: 1, base: "BTC", side: .buy)
      }
    }
  }
}
