import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Flow

private let header = "op,id,side,price,qty,account,tif,stop,post_only,trail_bps\n"
private let instrument = Dot("0-1")!

@Suite("Flow file: take-profits, trailing stops and lists", .takesTurns)
struct ProtectiveRowTests {
  private func order(
    _ id: UInt64, _ side: Side, _ type: OrderType, price: Int64 = 0, stop: Int64 = 0, postOnly: Bool = false,
    _ protection: Protection = Protection()
  ) -> Order {
    var order = Order(
      instrument: instrument, account: AccountID(7), side: side, type: type, priceTicks: price, quantityLots: 5,
      postOnly: postOnly, stopPriceTicks: stop, clientOrderID: ClientOrderID(id), clientTimeMilliseconds: 9)
    order.protection = protection
    return order
  }

  @Test func stopsBecomeOrders() throws {
    let content = try read(
      header + "TP,1,S,,5,,,110,,\ntp,2,B,91,5,,,90,,20\nTS,3,S,,5,,,,,150\nTs,4,B,99,5,,,98,,10\n")
    let commands = content.operations.map {
      $0.command(instrument: instrument, account: AccountID(7), targetStamp: .zero, clientTimeMilliseconds: 9)
    }
    let orders = [
      order(1, .sell, .stop, stop: 110, Protection(isTakeProfit: true)),
      order(2, .buy, .stopLimit, price: 91, stop: 90, Protection(isTakeProfit: true, trailingBasisPoints: 20)),
      order(3, .sell, .stop, Protection(trailingBasisPoints: 150)),
      order(4, .buy, .stopLimit, price: 99, stop: 98, Protection(trailingBasisPoints: 10)),
    ]
    #expect(commands == orders.map { .order($0) } && content.notes.isEmpty)
  }

  @Test func aListIsOneOperationOfItsAccount() throws {
    let rows = "OTOCO,1,,,,7,,,,\nL,2,B,100,5,,,,,\n\n# legs\nL,3,S,110,5,7,,,1,\nM,4,S,,5,,,90,,\nC,1,,,,7,,,,\n"
    let operations = try read(header + rows).operations
    try #require(operations.map(\.kind) == [.otoco, .cancel])
    var expected = OrderList.otoco(
      order(2, .buy, .limit, price: 100), then: order(3, .sell, .limit, price: 110, postOnly: true),
      or: order(4, .sell, .stop, stop: 90))
    (expected.clientID, expected.clientTimeMilliseconds) = (ClientOrderID(1), 9)
    #expect(operations[0].list(instrument: instrument, account: AccountID(1), clientTimeMilliseconds: 9) == expected)
    #expect(operations[0].line == 2 && operations[0].orders.map(\.line) == [3, 6, 7])
    #expect(
      operations[0].placedOrders(at: Dot("2-40")!).map { "\($0.id) \($0.dot)" } == ["2 2-37", "3 2-38", "4 2-39"])
  }

  private static let (target, stop, entry) = ("TP,2,S,,5,,,110,,\n", "M,3,S,,5,,,90,,\n", "L,4,B,99,5,,,,,\n")
  private static let (oco, oto, otoco) = ("OCO,1,,,,,,,,\n", "OTO,1,,,,,,,,\n", "OTOCO,1,,,,,,,,\n")
  private static let badRows: [(rows: String, line: Int, column: String, words: String)] = [
    ("TS,1,S,,5,,,90,,\n", 2, "trail_bps", "is empty"), ("TS,1,S,,5,,,90,,0\n", 2, "trail_bps", "10 to 2000"),
    ("TS,1,S,,5,,,,,1.5%\n", 2, "trail_bps", "150 for 1.5 %"), ("TS,1,S,,5,,,,,1.5\n", 2, "trail_bps", "1.5"),
    ("TP,1,S,110,5,,,,,\n", 2, "stop", "triggers the take-profit"), ("TP,1,S,,,,,110,,\n", 2, "qty", "is empty"),
    ("TP,1,S,,5\n", 2, "account", "line ends"), ("M,1,S,,5,,,,,150\n" + target, 2, "trail_bps", "nothing for op M"),
    ("\u{1},1,S,,5,,,110,,\n", 2, "op", "one of"), ("!,1,S,,5,,,110,,\n", 2, "op", "one of"),
    ("OCO,,,,,,,,,\n", 2, "id", "is empty"), (oco + target, 2, "op", "needs 2 orders below it, and the file has 1"),
    (oco + target + "C,2,,,,,,,,\n", 4, "op", "order 2 of 2 in the OCO of line 2"),
    (oto + entry + oco + target + stop, 4, "op", "'OCO' cannot be order 2"),
    (oco + "T,,,1,1,,,,,\n", 3, "op", "first row"), (oco + "TP,2,S,,5,8,,110,,\n", 3, "account", "name it there"),
    (oco + "TP,1,S,,5,,,110,,\n", 3, "id", "line 2"), (otoco + entry + target + target, 5, "id", "line 4"),
    (oto + "L,2,B,9,5,,GTD,,,\n", 3, "tif", "not possible"), (oto + stop + target, 2, "op", "without a stop"),
    (oco + stop + entry, 2, "op", "two legs"), (oco + target + "M,3,S,,6,,,90,,\n", 2, "op", "one side and qty"),
    (otoco + entry + target + "M,3,B,,5,,,90,,\n", 2, "op", "two legs"),
  ]

  @Test func badRowsAreRefusedByLineAndColumn() {
    for (rows, line, column, words) in Self.badRows {
      let error = #expect(throws: FlowFileError.self, "\(rows)") { try read(header + rows) }
      #expect(
        error?.line == line && error?.column == column && error?.reason.contains(words) == true, "\(error as Any)")
    }
    let error = #expect(throws: FlowFileError.self) { try read("op,id,side,price,qty\nTS,1,S,,5\n") }
    #expect(error?.column == "trail_bps" && error?.problem == .absentColumn)
  }

  @Test func aSkippedColumnHidesNoStrayDistance() {
    let text = "op,id,side,price,qty,status,trail_bps\nL,1,B,9,1,new,\nM,2,S,,5,new,150\nTS,3,S,,5,new,150\n"
    let error = #expect(throws: FlowFileError.self) { try read(text) }
    #expect(error?.line == 3 && error?.column == "trail_bps")
  }

  // MARK: Properties

  /// Numbers may be out of range: the book judges them.
  private func stop(_ kind: FlowOperation.Kind, _ id: UInt64, _ random: inout SeededGenerator) -> FlowOperation {
    func number(orZero: Bool) -> Int64 {
      if orZero, random.chance(1, of: 2) { return 0 }
      return Int64(1 + random.below(1 << 62) >> random.below(62)) * (random.chance(1, of: 8) ? -1 : 1)
    }
    let trail = number(orZero: kind == .takeProfit)
    return FlowOperation(
      kind, id: id, side: .sell, priceTicks: number(orZero: true), quantityLots: 5,
      timeInForce: [nil, .immediateOrCancel, .fillOrKill][random.pick(0...2)], displayLots: number(orZero: true),
      stopPriceTicks: number(orZero: trail != 0), trailingBasisPoints: trail)
  }

  private func flow(seed: UInt64) -> [FlowOperation] {
    var random = SeededGenerator(seed: seed)
    let market = RandomFlow(seed: seed, configuration: RandomFlow.Configuration(mix: .protective))
    let legs = [stop(.takeProfit, 1, &random), stop(.trailingStop, 2, &random)]
    let account = random.chance(1, of: 2) ? AccountID(random.below(9)) : nil
    return legs + market.prefix(60) + [FlowOperation(list: .oco, id: 3, account: account, legs)]
  }

  private func unnumbered(_ operations: some Sequence<FlowOperation>) -> [FlowOperation] {
    operations.map { operation in
      var row = operation
      row.line = 0
      return row.kind.isList
        ? FlowOperation(list: row.kind, id: row.id, account: row.account, unnumbered(row.orders)) : row
    }
  }

  @Test(arguments: 1...30 as ClosedRange<UInt64>) func anySpellingReadsBack(seed: UInt64) throws {
    let operations = flow(seed: seed)
    let units = FlowUnits(tick: Increment(mantissa: 5, scale: 2), lot: Increment(mantissa: 1, scale: 8))
    var speller = Speller(seed: seed)
    for file in [FlowFile.write(operations, units: units), speller.file(operations)] {
      #expect(unnumbered(try FlowFile.parse(file)) == operations)
    }
  }

  @Test(arguments: 1...10 as ClosedRange<UInt64>) func aFileWithLostRowsHasOnlyWholeLists(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    let lines = FlowFile.write(flow(seed: seed).filter(\.kind.isProtective)).split(separator: 10)
    var refused = 0
    for _ in 0..<30 {
      var damaged = lines
      damaged.remove(at: random.pick(1...lines.count - 1))
      guard let operations = try? FlowFile.parse(damaged.flatMap { $0 + [10] }) else {
        refused += 1
        continue
      }
      #expect(operations.reduce(1) { $0 + 1 + $1.orders.count } == damaged.count)
      #expect(operations.allSatisfy { $0.orders.count == $0.kind.orderCount })
    }
    #expect(refused > 0)
  }
}
