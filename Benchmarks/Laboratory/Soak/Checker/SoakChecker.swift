import RialtoClient

/// Checks the responses of a soak against each other, once all orders are closed. It computes the balances
/// independently.
struct SoakChecker {
  /// An order kind that was sent so often, and never taken, has not been tested.
  private static let attemptsEnough = 20

  private let history: SoakHistory
  private let tables: ExportedHistory
  private(set) var violations: [SoakViolation] = []
  /// The orders that the book took, by protocol and kind.
  private(set) var taken: [String: Int] = [:]

  init(_ history: SoakHistory) throws {
    self.history = history
    tables = try ExportedHistory(history.followed)
    checkExports()
    checkSentOrders()
    checkReportedOrders()
    checkMoves()
    checkFills()
    checkStreams()
    violations += TransferChecker(history, tables).violations
    let books = OwnBooks(history, tables)
    checkMoney(books)
    violations += FaultAnswerChecker(history, tables, books).violations
  }

  private mutating func report(_ rule: SoakViolation.Rule, _ text: String) {
    violations.append(SoakViolation(rule: rule, text: text))
  }

  private mutating func checkExports() {
    for (table, lines) in history.followed {
      if let index = lines.indices.dropFirst().first(where: { !lines[$0].hasPrefix("\($0),") }) {
        report(.export, "row \(index) of the followed \(table) is \(lines[index])")
      }
      for (line, source) in history.exported[table] ?? [:] {
        let number = Int(line.prefix { $0 != "," }) ?? 0
        let followed = lines.indices.contains(number) ? lines[number] : "no such row"
        if line != followed {
          report(.export, "\(source) has \(line) in \(table); the followed export has \(followed)")
        }
      }
    }
    for (subject, count) in history.changes where tables.changes[subject, default: 0] < count {
      report(.lost, "the export has fewer than the \(count) answered changes of the terms of \(subject)")
    }
  }

  // MARK: Orders

  private mutating func checkSentOrders() {
    var ids: [String: Dot] = [:]
    for (order, account, base, side) in tables.orders {
      if let other = ids.updateValue(order.id, forKey: order.name) {
        report(.doubled, "order \(order.name) has taken effect as \(other) and as \(order.id)")
      }
      guard let sent = history.sentOrders[order.name] else {
        report(.unasked, "nobody has sent \(order)")
        continue
      }
      taken[sent.label, default: 0] += 1
      // A gateway's second copy is rejected after the expiry. The void first copy then expires outside the book.
      if sent.fate == .refused, !tables.expiredVoids.contains(order.id) {
        report(.changed, "\(order) was refused (\(sent.label)), and has taken effect")
      }
      if (sent.account, sent.base, sent.side) != (account, base, side) {
        report(.changed, "\(order) was sent as \(sent), and is exported as a \(side) of \(base) by \(account)")
      }
    }
    var attempts: [String: Int] = [:]
    for (name, sent) in history.sentOrders {
      attempts[sent.label, default: 0] += 1
      if sent.fate == .done, ids[name] == nil { report(.lost, "order \(name) (\(sent.label)) is not exported") }
    }
    for (label, count) in attempts where count >= Self.attemptsEnough && taken[label] == nil {
      report(.service, "none of \(count) orders was taken: \(label)")
    }
  }

  private mutating func checkReportedOrders() {
    let ends = Dictionary(tables.orders.map { ($0.order.id, $0.order) }) { first, _ in first }
    for (reported, source) in history.orders {
      guard let end = ends[reported.id] else {
        report(.lost, "\(source) told of \(reported), which is not exported")
        continue
      }
      if !reported.leads(to: end) { report(.changed, "\(source) told of \(reported), which is exported as \(end)") }
    }
    var filled: [Dot: Int64] = [:]
    for (fill, _) in tables.fills.values { filled[fill.order, default: 0] += fill.lots }
    for end in ends.values where filled[end.id, default: 0] != end.filledLots {
      report(.changed, "the fills of \(end) add up to \(filled[end.id, default: 0]) lots")
    }
  }

  /// An order is replaced at most once, and only by a move that cancels it. An atomic move that cancels also places.
  private mutating func checkMoves() {
    for (old, moves) in Dictionary(grouping: history.moves, by: \.old) {
      guard let account = history.sentOrders[old]?.account, tables.ends[old] != nil else { continue }
      let placed = moves.map(\.new).filter { tables.ends[$0] != nil }
      let wasCancelled = tables.cancelledByName.contains(old)
      if placed.count > (wasCancelled ? 1 : 0) {
        report(.doubled, "account \(account) has an order too many: \(placed) took effect in the place of \(old)")
      } else if placed.isEmpty, wasCancelled, moves.allSatisfy(\.isAtomic) {
        report(.lost, "account \(account) has lost its stop: a move cancelled \(old), and placed nothing")
      }
    }
  }

  // MARK: Fills

  private mutating func checkFills() {
    for (reported, source) in history.fills {
      guard let exported = tables.fills[reported.id]?.fill else {
        report(.lost, "\(source) told of \(reported), which is not exported")
        continue
      }
      if reported != exported { report(.changed, "\(source) told of \(reported), which is exported as \(exported)") }
    }
    let reported = Set(history.fills.keys.map(\.id))
    for (fill, time) in tables.fills.values {
      if !reported.contains(fill.id) { report(.withheld, "account \(fill.account) was never told of \(fill.id)") }
      if tables.freezes[fill.account]?.contains(where: { $0.from < time && time < $0.until }) == true {
        report(.frozen, "account \(fill.account) was frozen during \(fill.id)")
      }
    }
  }

  private mutating func checkStreams() {
    let numbers = Dictionary(grouping: tables.fills.values.map(\.fill), by: \.account)
      .mapValues { $0.map(\.id.number).sorted() }
    for stream in history.streams {
      let (name, brought) = ("a stream of account \(stream.account) (\(stream.source))", stream.fills.map(\.number))
      guard let first = brought.first, let last = brought.last, let all = numbers[stream.account] else { continue }
      guard Set(stream.fills).count == brought.count, brought == brought.sorted() else {
        report(.doubled, "\(name) has repeated or reordered fills between \(first) and \(last)")
        continue
      }
      // A stream may end between the two sides of a trade of the account with itself.
      let due = all[all.firstPlace { $0 >= first }..<all.firstPlace { $0 >= last }]
      if let (missed, _) = zip(due, brought).first(where: { $0 != $1 }) {
        report(.withheld, "\(name) has skipped trade \(missed)")
      }
    }
  }

  // MARK: Money

  private mutating func checkMoney(_ books: OwnBooks) {
    for reported in history.balances where reported.free != books.sums(of: reported.account, before: .max) {
      let own = books.sums(of: reported.account, before: .max)
      report(.balance, "account \(reported.account) counts \(own.text); \(reported.source) says \(reported.free.text)")
    }
    for reported in history.statements {
      let (name, period) = (
        "account \(reported.account) at \(reported.source), \(reported.milliseconds)", reported.milliseconds
      )
      for (time, sums) in [(period.lowerBound, reported.opening), (period.upperBound, reported.closing)] {
        let own = books.sums(of: reported.account, before: time)
        if own != sums { report(.statement, "\(name): \(sums.text) at \(time), and the account counts \(own.text)") }
      }
      let own = books.movements(of: reported.account, in: period)
      for cause in Set(own.keys).union(reported.movements.keys) {
        let (counted, stated) = (own[cause] ?? [:], reported.movements[cause] ?? [:])
        if counted != stated { report(.statement, "\(name): \(stated.text) for \(cause), instead of \(counted.text)") }
      }
    }
  }
}
