import Foundation
import RialtoClient

/// Checks the responses of faulty servers against the export, and against the responses that customers had received
/// before the query.
struct FaultAnswerChecker {
  /// A read may lack what has become final within this time.
  private static let ageMillisecondsMax: UInt64 = 2_000
  /// A view change moves timestamps ahead of the clock. A node applies no entry that is further ahead than this.
  private static let stampLeadMilliseconds: UInt64 = 500

  private typealias Flaw = (rule: SoakViolation.Rule, text: String)

  private let history: SoakHistory
  private let tables: ExportedHistory
  private let books: OwnBooks
  private let reported: [String: [(key: SoakHistory.ReportedOrder, value: UInt64)]]
  /// By account, oldest first.
  private let fills: [UInt64: [(fill: SoakHistory.ReportedFill, milliseconds: UInt64)]]

  init(_ history: SoakHistory, _ tables: ExportedHistory, _ books: OwnBooks) {
    (self.history, self.tables, self.books) = (history, tables, books)
    reported = Dictionary(grouping: history.orderTimes, by: \.key.name)
    fills = Dictionary(
      grouping: tables.fills.values.sorted { $0.fill.id.number < $1.fill.id.number }, by: \.fill.account)
  }

  var violations: [SoakViolation] {
    history.answers.compactMap { answer in
      let age = [.resend, .cancel].contains(answer.topic.kind) ? 0 : Self.ageMillisecondsMax
      let flaw = judge(answer.reply, answer, due: max(age, answer.askedMilliseconds) - age)
      return flaw.map { SoakViolation(rule: $0.rule, text: "\(answer): \($0.text)") }
    }
  }

  /// - Parameter due: the reply must include everything that was reported before this time.
  private func judge(_ reply: FaultAnswer.Reply, _ answer: FaultAnswer, due: UInt64) -> Flaw? {
    let (names, latest) = (answer.topic.orders, answer.answeredMilliseconds + Self.stampLeadMilliseconds)
    switch reply {
    case .refused: return nil
    case .outdated(let reply): return judge(reply, answer, due: 0)
    case .denied(let text): return isPruned(names, by: text) ? nil : (.denied, text)
    case .orders(let orders):
      guard Set(orders.map(\.name)) == Set(names) else { return (.changed, "it tells of \(orders)") }
      return orders.lazy.compactMap { judge($0, due: due) }.first
    case .open:
      let isDone = names.allSatisfy { states(of: $0, before: due).contains { $0.state != .open } }
      return isDone ? (.stale, "the list is open, although all its orders were told as ended") : nil
    case .notOpen:
      if case .openOrders(let name) = answer.topic, states(of: name, before: due).isEmpty { return nil }
      guard let end = names.compactMap({ tables.ends[$0]?.milliseconds }).max(), end > latest else { return nil }
      return (.denied, "nothing is open, although the export has an end at \(FaultAnswer.time(end))")
    case .transfer(let terms):
      guard case .transfer(let id) = answer.topic, let sent = history.transfers[id]?.transfer,
        terms == ["\(sent.asset)", "\(sent.amount)"]
      else { return (.changed, "the transfer is \(terms?.joined(separator: " ") ?? "rejected")") }
      return nil
    case .fills(let given): return judge(given, answer, due: due)
    case .balances(let sums):
      func held(since: UInt64) -> Bool { books.hasHeld(sums, of: answer.account, in: min(since, latest)...latest) }
      if held(since: tables.fills[.init(number: lastTrade(before: due), side: .buy)]?.milliseconds ?? 0) { return nil }
      return held(since: 0) ? (.stale, "\(sums.text) is out of date") : (.balance, "it never had \(sums.text)")
    }
  }

  private func judge(_ order: SoakHistory.ReportedOrder, due: UInt64) -> Flaw? {
    let newer = states(of: order.name, before: due).first { $0.state != .open || $0.filledLots > order.filledLots }
    if order.state == .open, let newer { return (.stale, "\(order), although \(newer) had been told") }
    guard let end = tables.ends[order.name]?.order else { return (.lost, "\(order) is not exported") }
    var order = order
    order.id = tables.firstIDs[order.id] ?? order.id
    return order.leads(to: end) ? nil : (.changed, "\(order) is exported as \(end)")
  }

  private func judge(_ given: [SoakHistory.ReportedFill], _ answer: FaultAnswer, due: UInt64) -> Flaw? {
    guard case .fills(let base, let since) = answer.topic else { return (.service, "it tells of fills") }
    if let wrong = given.first(where: { tables.fills[$0.id]?.fill != $0 }) { return (.changed, "\(wrong)") }
    let (ids, all, newest) = (Set(given.map(\.id)), fills[answer.account] ?? [], given.map(\.id.number).max() ?? 0)
    guard ids.count == given.count else { return (.doubled, "it repeats a fill") }
    // A full page may be one row short.
    let last = given.count >= HistoryWindow.countMax - 1 ? newest : max(newest, lastTrade(before: due))
    let missing = all[all.firstPlace { $0.milliseconds >= since }...].prefix { $0.fill.id.number <= last }
      .first { $0.fill.base == base && !ids.contains($0.fill.id) }
    return missing.map { ($0.fill.id.number <= newest ? .withheld : .stale, "it lacks \($0.fill.id)") }
  }

  private func states(of name: String, before time: UInt64) -> [SoakHistory.ReportedOrder] {
    reported[name, default: []].filter { $0.value < time }.map(\.key)
  }

  private func lastTrade(before time: UInt64) -> UInt64 {
    history.tradeTimes[..<history.tradeTimes.firstPlace { $0.milliseconds >= time }].last?.number ?? 0
  }

  /// Whether a "not found" answer names the start of the node's history, and the orders were closed by then.
  private func isPruned(_ names: [String], by text: String) -> Bool {
    guard let time = text.firstMatch(of: /history begins at (\S+Z)/)?.1,
      let start = try? Date.ISO8601FormatStyle().parse(String(time)),
      let end = names.compactMap({ tables.ends[$0]?.milliseconds }).max()
    else { return false }
    return Double(end) <= start.timeIntervalSince1970 * 1_000
  }
}
