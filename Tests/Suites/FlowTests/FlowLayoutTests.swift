import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Flow

/// Random flows, written in a random layout, come back equal: at once, or with the options that their refusal shows.
@Suite(.takesTurns) struct FlowLayoutTests {
  @Test(arguments: (1...20 as ClosedRange<UInt64>).inDebugOnly(2))
  func aFlowComesBackEqualInAnyLayout(seed: UInt64) throws {
    var random = SeededGenerator(seed: seed)
    for number in 0..<25 {
      let file = RandomOrderFile(using: &random)
      let context = Comment(rawValue: "seed \(seed), file \(number):\n\(file.text.prefix(600))")
      do {
        let (operations, options) = try readAsAdvised(file.text)
        let isEqual = operations == file.operations
        #expect(isEqual && (options == nil || file.isDoubtful), "\(options ?? "no options"); \(context)")
      } catch {
        Issue.record("\(error); \(context)")
      }
    }
  }
}

private struct RandomOrderFile {
  private typealias Column = (name: String, field: (FlowOperation) -> String)

  private(set) var operations: [FlowOperation] = []
  private(set) var text = ""
  /// Whether the file has something that programs mean in several ways.
  private(set) var isDoubtful = false
  private var random: SeededGenerator

  init(using generator: inout SeededGenerator) {
    random = SeededGenerator(seed: generator.next())
    let hasIDs = random.chance(4, of: 5)
    generate(hasIDs: hasIDs)
    var columns = wordColumns() + numberColumns()
    if hasIDs {
      let (prefix, name) = (one("", "", "ord-", "A"), one("id", "order_id", "OrderID", "oid", "client_order_id"))
      columns.append((name, { prefix + "\($0.id)" }))
    }
    var time = 34_199
    if random.chance(1, of: 2) {
      columns.append(
        (
          one("timestamp", "ts", "Time", "seq"),
          { _ in
            time += 1
            return "\(time)"
          }
        ))
    }
    columns.shuffle(using: &random)
    let (separator, spelling) = (one(",", ",", ";", "\t"), random.below(3))
    let lines = [columns.map(\.name)] + operations.map { operation in columns.map { $0.field(operation) } }
    text = lines.map { $0.joined(separator: separator) }.joined(separator: one("\n", "\r\n")) + "\n"
    text = spelling == 0 ? text : spelling == 1 ? text.lowercased() : text.uppercased()
  }

  private mutating func one<Value>(_ values: Value...) -> Value { values[random.pick(0...values.count - 1)] }

  /// Only a file with ids has cancels and amends. The first two orders show both sides.
  private mutating func generate(hasIDs: Bool) {
    var open: [FlowOperation] = []
    var lastID: UInt64 = 0
    for row in 0..<random.pick(20...60) {
      let (price, lots) = (Int64(random.pick(95...105)), Int64(random.pick(1...50)))
      if hasIDs, row > 1, !open.isEmpty, random.chance(1, of: 3) {
        let index = random.pick(0...open.count - 1)
        let kind: FlowOperation.Kind = one(.cancel, .amend)
        operations.append(FlowOperation(kind, id: open[index].id, priceTicks: price, quantityLots: lots))
        if kind == .cancel { open.remove(at: index) }
        continue
      }
      lastID += 1
      let kind: FlowOperation.Kind = row < 2 ? .limit : one(.limit, .limit, .market, .immediateOrCancel, .fillOrKill)
      let side: Side = row == 0 ? .buy : row == 1 ? .sell : one(.buy, .sell)
      operations.append(FlowOperation(kind, id: lastID, side: side, priceTicks: price, quantityLots: lots))
      if kind == .limit { open.append(operations[operations.count - 1]) }
    }
  }

  /// One column of operations, or an action beside a type. The time in force may have a third.
  private mutating func wordColumns() -> [Column] {
    let hasLetters = random.chance(1, of: 4)
    let add = hasLetters ? one("A", "N") : one("add", "New", "insert", "NEW_ORDER", "Place")
    let cancel = hasLetters ? one("C", "X", "D") : one("cancel", "Delete", "remove", "CancelOrder")
    let amend = hasLetters ? one("M", "U") : one("modify", "Amend", "update")
    let hasTimeInForce = random.chance(1, of: 3)
    let (limit, market) = one(("limit", "market"), ("LMT", "MKT"), ("OrderType.LIMIT", "OrderType.MARKET"))
    func typeWord(_ operation: FlowOperation) -> String {
      guard operation.kind.isOrder else { return "" }
      return operation.kind == .market
        ? market : operation.kind == .limit || hasTimeInForce ? limit : operation.timeInForce.word
    }
    func action(_ operation: FlowOperation) -> String {
      operation.kind.isOrder ? add : operation.kind == .cancel ? cancel : amend
    }
    var columns: [Column] = []
    if hasLetters || random.chance(1, of: 2) {
      columns = [
        (one("action", "command", "event_type", "operation"), action), (one("type", "order_type", "ordType"), typeWord),
      ]
    } else {
      columns = [(one("op", "type", "action", "Event"), { $0.kind.isOrder ? typeWord($0) : action($0) })]
    }
    if hasTimeInForce {
      // The clean form of such a row is an L with its time in force.
      operations = operations.map { $0.kind == .immediateOrCancel || $0.kind == .fillOrKill ? Self.asLimit($0) : $0 }
      columns.append((one("tif", "time_in_force"), { $0.kind == .limit ? $0.timeInForce.word : "GTC" }))
    }
    let (name, buy, sell) = one(
      ("side", "buy", "sell"), ("Side", "B", "S"), ("direction", "bid", "ask"), ("is_buy", "true", "false"),
      ("isBuy", "1", "0"), ("side", "1", "2"), ("side", "0", "1"), ("side", "1", "-1"))
    isDoubtful = hasLetters || name == "side" && buy != "buy"
    let sides = operations.filter(\.kind.isOrder).map(\.side)
    let repeatsSide = random.chance(1, of: 2)
    return columns + [(name, { $0.kind.isOrder || repeatsSide ? (sides[Int($0.id) - 1] == .buy ? buy : sell) : "" })]
  }

  private static func asLimit(_ order: FlowOperation) -> FlowOperation {
    FlowOperation(
      .limit, id: order.id, side: order.side, priceTicks: order.priceTicks, quantityLots: order.quantityLots,
      timeInForce: order.timeInForce)
  }

  private mutating func numberColumns() -> [Column] {
    let (nothing, hasNew) = (one("", "0", "-", "NaN"), random.chance(1, of: 3))
    func column(_ name: String, isNew: Bool, _ value: @escaping (FlowOperation) -> Int64) -> Column {
      (name, { value($0) != 0 && (!hasNew || isNew == $0.kind.isAmend) ? "\(value($0))" : nothing })
    }
    let usual = [
      column(one("price", "limit_price", "px"), isNew: false, { $0.priceTicks }),
      column(one("qty", "Quantity", "size", "volume", "amount"), isNew: false, { $0.quantityLots }),
    ]
    let new = [
      column("new_price", isNew: true, { $0.priceTicks }), column("new_qty", isNew: true, { $0.quantityLots }),
    ]
    return hasNew ? usual + new : usual
  }
}
