import OrderBook
import Primitives

/// Collects the rows of an order list's orders, and checks that they form a valid list of that kind.
///
/// The book validates their prices and quantities, as it does for any order.
struct ListRows {
  /// The list's own row.
  private let head: FlowOperation
  private var orders: [FlowOperation] = []

  private static let pairRule =
    "two legs of one side and qty: a stop (L or M with a stop, or TS), and a TP or an L with post_only 1"
  private static let workingRule = "a first order without a stop, of op L, I or F"

  init(_ head: FlowOperation) { self.head = head }

  private var name: String { "the \(head.kind.word) of line \(head.line)" }

  /// The error for a file that ends here.
  var unfinished: FlowFileError {
    error(head, .op, head.kind.word, "needs \(head.kind.orderCount) orders below it, and the file has \(orders.count)")
  }

  /// - Returns: the list, once it is whole.
  mutating func add(_ row: FlowOperation) throws(FlowFileError) -> FlowOperation? {
    guard row.kind.isOrder, row.kind != .quoteOrder else {
      let place = "order \(orders.count + 1) of \(head.kind.orderCount) in \(name)"
      throw error(row, .op, row.kind.word, "cannot be \(place); expected L, M, I, F, TP or TS")
    }
    if let account = row.account, account != head.account {
      throw error(row, .account, "\(account)", "is not the account of \(name); name it there")
    }
    guard row.timeInForce != .goodTillDate else { throw error(row, .timeInForce, "GTD", "is not possible in a list") }
    if let other = ([head] + orders).first(where: { $0.id == row.id }) {
      throw error(
        row, .id, "\(row.id)", "is the id in line \(other.line), too; a list and each of its orders need their own")
    }
    orders.append(row)
    guard orders.count == head.kind.orderCount else { return nil }
    let whole = FlowOperation(list: head.kind, id: head.id, account: head.account, orders, line: head.line)
    guard whole.list(instrument: .none, account: AccountID(1), clientTimeMilliseconds: 0)?.flaw == .invalidList else {
      return whole
    }
    let isWorkingWrong = head.kind != .oco && orders[0].type != .limit
    throw error(head, .op, head.kind.word, "needs " + (isWorkingWrong ? Self.workingRule : Self.pairRule))
  }

  private func error(_ row: FlowOperation, _ column: FlowColumn, _ value: String, _ text: String) -> FlowFileError {
    FlowFileError(line: row.line, column: column.rawValue, value: value, .conflict(text))
  }
}
