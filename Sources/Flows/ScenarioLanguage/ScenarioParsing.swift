import Grammar
import Membership
import OrderBook
import Primitives

extension Scenario {
  /// Reads a script.
  /// - Parameter nodesMax: counts the spare nodes too.
  /// - Throws: what was expected, and on which line.
  package init(_ text: String, nodesMax: Int = Scenario.nodesMax) throws(ScenarioError) {
    lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { String($0) }
    while lines.last == "" { lines.removeLast() }
    guard lines.count <= Self.linesMax else {
      throw ScenarioError(line: Self.linesMax, expected: "at most \(Self.linesMax) lines", word: "\(lines.count)")
    }
    for (index, line) in lines.enumerated() {
      var words = ScenarioWords(line, line: index + 1)
      guard !words.isAtEnd else { continue }
      if words.accept("at") {
        try readStep(&words)
      } else {
        try readSetting(&words, nodesMax: nodesMax)
      }
      try words.end()
    }
    try checkDuplicates()
    try bindAccounts()
  }

  private mutating func readSetting(_ words: inout ScenarioWords, nodesMax: Int) throws(ScenarioError) {
    let expected = "a setting (\(SettingName.allCases.map(\.rawValue).joined(separator: ", "))), or a step (at …)"
    var copy = words
    let name = try words.value(expected) { SettingName(rawValue: $0.lowercased()) }
    guard steps.isEmpty else { throw words.errorBefore("a step (at …): settings come first") }
    given.append(GivenSetting(name: name, line: words.line, text: try copy.rest(expected)))
    switch name {
    case .nodes: settings.nodes = try words.number("a number of nodes", in: 1...nodesMax)
    case .spares: settings.spares = try words.number("a number of spare nodes", in: 0...nodesMax)
    case .seed: settings.seed = try words.number("a seed", max: .max)
    case .fanout: settings.fanout = try words.number("a fanout", in: 1...nodesMax)
    case .latency: settings.latency = try words.times()
    case .sync: settings.sync = try words.times()
    case .transport: settings.isDatagram = try words.choice(["stream": false, "datagram": true])
    case .loss: settings.lossPerMille = try words.percent()
    case .duplicates: settings.duplicatePerMille = try words.percent()
    case .rules: settings.rules = try words.rules()
    case .steps: settings.stepsMax = try words.number("a number of steps", in: 1...StepBudget.standard.stepsMax)
    case .dropAfter: settings.dropAfterMicroseconds = try words.time(in: 10_000...60_000_000, "10 ms to a minute")
    case .removeAfter:
      settings.removeAfterMicroseconds = try words.time(in: 1_000_000...86_400_000_000, "a second to a day")
    case .snapshots:
      settings.snapshotSeconds = try words.time(in: 1_000_000...UInt64.max, "a second or more") / 1_000_000
    }
    guard settings.machines <= nodesMax else {
      throw words.errorBefore("\(nodesMax) nodes at most, spare ones among them")
    }
  }

  /// A stream delivers no message twice, so `duplicates` would have no effect there.
  private func checkDuplicates() throws(ScenarioError) {
    var line = given.first { $0.name == .duplicates }?.line
    for step in steps where line == nil {
      if case .fault(let fault) = step.action, case .duplicates = fault.kind { line = step.line }
    }
    guard let line, !settings.isDatagram else { return }
    throw ScenarioError(line: line, expected: "the setting ‘transport datagram’ for this", word: "duplicates")
  }

  private mutating func readStep(_ words: inout ScenarioWords) throws(ScenarioError) {
    let at = try words.time()
    if let last = steps.last, at < last.at { throw words.errorBefore("a time that is not before the step above") }
    let line = words.line
    var copy = words
    let text = try copy.rest("what happens")
    var condition: Expectation?
    if words.accept("once") {
      condition = try Expectation(&words, nodes: settings.machines)
      guard words.accept("then") else { throw words.error("then, and what happens") }
    }
    let action: Action
    if words.accept("expect") {
      action = .expect(try Expectation(&words, nodes: settings.machines))
    } else if words.accept("heal") {
      action = .heal
    } else if words.accept("add") {
      let node = try words.node(of: settings.machines)
      guard node >= settings.nodes else { throw words.errorBefore("a spare node (the setting `spares` adds some)") }
      action = .start(node: node)
    } else if words.accept("start") {
      action = .start(node: try words.node(of: settings.machines))
    } else if words.accept("restart") {
      action = .restart(node: try words.node(of: settings.machines))
    } else if words.accept("resume") {
      action = .resume(node: try words.node(of: settings.machines))
    } else if words.accept("flow") {
      guard flow == nil else { throw words.errorBefore("only one flow in a scenario") }
      action = .flow(try OrderFlow(&words, settings))
    } else if let word = words.peek, let node = ScenarioWords.node(word, of: settings.machines) {
      _ = words.accept(word)
      action = .request(node: node, try Request(&words, node: node))
    } else {
      action = .fault(try ScenarioFault(&words, nodes: settings.machines))
    }
    steps.append(Step(line: line, at: at, text: text, condition: condition, action: action))
  }

  /// A cancel or amend that names no account is of the account that placed the id, above or below.
  private mutating func bindAccounts() throws(ScenarioError) {
    var owners: [(id: String, account: AccountID, step: Int)] = []
    for (index, step) in steps.enumerated() {
      if case .request(_, .transfer(let transfer)) = step.action {
        owners.append((transfer.id.description, transfer.account, index))
      }
      if case .request(_, .list(let list)) = step.action {
        let ids = ([list.id] + list.orders.map(\.order.clientOrderID)).filter { !$0.isNone }
        owners += ids.map { ($0.description, list.account, index) }
      }
      guard case .request(_, let request) = step.action, let order = request.newOrder?.order else { continue }
      if !order.clientOrderID.isNone { owners.append((order.clientOrderID.description, order.account, index)) }
    }
    func owner(_ name: OrderName, _ account: AccountID, _ line: Int) throws(ScenarioError) -> AccountID {
      guard account == .unsaid else { return account }
      if case .id(let id) = name, let owner = owners.first(where: { $0.id == id }) { return owner.account }
      throw ScenarioError(line: line, expected: "an account, or the id of an order of this script", word: "\(name)")
    }
    for index in steps.indices {
      guard case .request(let node, let request) = steps[index].action else { continue }
      switch request {
      case .cancel(let name, let account, let isKnown):
        let account = try owner(name, account, steps[index].line)
        steps[index].action = .request(node: node, .cancel(name, account: account, isKnown: isKnown))
      case .amend(let name, var amend, let isKnown):
        amend.account = try owner(name, amend.account, steps[index].line)
        steps[index].action = .request(node: node, .amend(name, amend, isKnown: isKnown))
      case .repeats(let id):
        guard owners.contains(where: { $0.id == id && $0.step < index }) else {
          throw ScenarioError(line: steps[index].line, expected: "the id of an order above", word: id)
        }
      case .define, .order, .list, .replace, .cancelAll, .transfer, .cancelAfter, .account: break
      }
    }
  }
}

extension ScenarioWords {
  mutating func number(_ name: String, in range: ClosedRange<Int>) throws(ScenarioError) -> Int {
    try value("\(name), \(range.lowerBound) to \(range.upperBound)") { word in
      Int(word).flatMap { range.contains($0) ? $0 : nil }
    }
  }

  fileprivate mutating func time(in range: ClosedRange<UInt64>, _ expected: String) throws(ScenarioError) -> UInt64 {
    let word = peek
    let microseconds = try time()
    guard range.contains(microseconds) else { throw ScenarioError(line: line, expected: expected, word: word) }
    return microseconds
  }

  fileprivate mutating func rules() throws(ScenarioError) -> Rules {
    try value("a protocol version, \(Rules.minimum) to \(Rules.newest)") { word in
      UInt8(word).map(Rules.init(rawValue:)).flatMap { (Rules.minimum...Rules.newest).contains($0) ? $0 : nil }
    }
  }
}

extension AccountID {
  /// Not said in the script.
  fileprivate static let unsaid = AccountID(UInt64.max)
}

// MARK: Requests

extension Scenario.Request {
  fileprivate init(_ words: inout ScenarioWords, node: Int) throws(ScenarioError) {
    let own = AccountID(UInt64(node) + 1)
    let expected =
      "defines, buy, sell, oco, oto, otoco, repeats, cancel, amend, replace, cancel-all, cancel-after, deposit, "
      + "withdraw, pay, freeze, unfreeze or cap"
    switch try words.keyword(expected) {
    case "defines": self = .define(try words.instrument())
    case "buy": self = .order(try ParsedOrder(.buy, own, &words))
    case "sell": self = .order(try ParsedOrder(.sell, own, &words))
    case "oco": self = .list(try Scenario.ListRequest(.oco, own, &words))
    case "oto": self = .list(try Scenario.ListRequest(.oto, own, &words))
    case "otoco": self = .list(try Scenario.ListRequest(.otoco, own, &words))
    case "repeats": self = .repeats(try words.word("the id of an order"))
    case "cancel":
      let name = try words.orderName()
      var account = AccountID.unsaid
      var isKnown = false
      while !words.isAtEnd {
        if words.accept("known") {
          isKnown = true
        } else {
          try words.expect("account")
          account = try words.account()
        }
      }
      self = .cancel(name, account: account, isKnown: isKnown)
    case "amend": self = try .amend(&words)
    case "replace":
      let name = try words.orderName()
      let isKnown = words.accept("known")
      try words.expect("with")
      let side: Side = try words.choice(["buy": .buy, "sell": .sell])
      self = .replace(name, with: try ParsedOrder(side, own, &words), isKnown: isKnown)
    case "cancel-all":
      var account = own
      var symbol: Symbol?
      while !words.isAtEnd {
        if words.accept("of") {
          symbol = try words.symbol()
        } else {
          try words.expect("account")
          account = try words.account()
        }
      }
      self = .cancelAll(account, of: symbol)
    case "cancel-after": self = .cancelAfter(try words.cancelAfter(own: own))
    case "deposit": self = .transfer(try words.transfer(.deposit, own: own))
    case "withdraw": self = .transfer(try words.transfer(.withdrawal, own: own))
    case "pay": self = .transfer(try words.transfer(nil, own: own))
    case let verb where ["freeze", "unfreeze", "cap"].contains(verb):
      self = .account(try words.accountChange(verb), verb: verb)
    default: throw words.errorBefore(expected)
    }
  }

  private static func amend(_ words: inout ScenarioWords) throws(ScenarioError) -> Scenario.Request {
    let name = try words.orderName()
    var amend = Amend(account: .unsaid, target: .dot(.none), priceTicks: nil, quantityLots: nil)
    var isKnown = false
    let expected = "price, total, open, id, requeue, known or account"
    while !words.isAtEnd {
      switch try words.keyword(expected) {
      case "price": amend.priceTicks = try words.ticks()
      case "total": (amend.quantityLots, amend.quantityMeaning) = (try words.lots(), .total)
      case "open": (amend.quantityLots, amend.quantityMeaning) = (try words.lots(), .open)
      case "id": amend.newClientOrderID = try words.id()
      case "requeue": amend.forfeitsPriority = true
      case "known": isKnown = true
      case "account": amend.account = try words.account()
      default: throw words.errorBefore(expected)
      }
    }
    return .amend(name, amend, isKnown: isKnown)
  }
}

// MARK: Expectations

extension Scenario.Expectation {
  fileprivate init(_ words: inout ScenarioWords, nodes count: Int) throws(ScenarioError) {
    if words.accept("agreement") {
      self = .agreement
    } else if words.accept("nothing") {
      try words.expect("tentative")
      self = .nothingTentative
    } else if words.accept("view") {
      let number = try words.number("a view's number")
      try words.expect("of")
      self = .view(number, writers: try words.nodes(of: count))
    } else if words.accept("writers") {
      self = .view(nil, writers: try words.nodes(of: count))
    } else if words.accept("members") {
      self = .members(try words.nodes(of: count))
    } else if words.accept("rules") {
      self = .rules(try words.rules())
    } else if let word = words.peek, word.lowercased() == "all" || ScenarioWords.node(word, of: count) != nil {
      let nodes = try words.nodes(of: count)
      let expected = "has, lacks, is or follows"
      switch try words.keyword(expected) {
      case "has", "have": try self.init(has: &words, nodes)
      case "lacks", "lack": self = .lacks(nodes: nodes, try words.orderName())
      case "follows", "follow": self = .condition(nodes: nodes, .following)
      case "is", "are": self = .condition(nodes: nodes, try Scenario.Condition(&words))
      default: throw words.errorBefore(expected)
      }
    } else {
      let expected = "agreement, nothing tentative, view, writers, members, rules, a node, or an order's id or dot"
      let name = OrderName(try words.word(expected))
      let answers = "accepted, unanswered, void, told, or refused: and a reason"
      switch try words.keyword(answers) {
      case "accepted": self = .answer(name, .accepted)
      case "unanswered": self = .answer(name, .unanswered)
      case "void": self = .void(name)
      case "told": self = .reported(name, try Scenario.OrderExpectation(&words))
      case "refused":
        try words.expect(":")
        self = .answer(name, .refused(try words.rest("a reason")))
      default: throw words.errorBefore(answers)
      }
    }
  }

  private init(has words: inout ScenarioWords, _ nodes: [Int]) throws(ScenarioError) {
    let isNone = words.accept("no")
    let expected = "bids, asks, trades\(isNone ? "" : ", balance, or an order's id or dot")"
    let word = try words.word(expected)
    let keyword = word.lowercased()
    switch keyword {
    case "bids", "asks", "trades":
      var levels: [Scenario.Level] = []
      if !isNone {
        repeat {
          let quantity = try words.lots()
          try words.expect("@")
          levels.append(Scenario.Level(quantityLots: quantity, priceTicks: try words.ticks()))
        } while words.accept(",")
      }
      self =
        keyword == "trades"
        ? .trades(nodes: nodes, levels) : .levels(nodes: nodes, keyword == "bids" ? .buy : .sell, levels)
    case "balance" where !isNone: self = .balance(nodes: nodes, try words.balance())
    default:
      guard !isNone else { throw words.errorBefore(expected) }
      self = .order(nodes: nodes, OrderName(word), try Scenario.OrderExpectation(&words))
    }
  }
}

extension Scenario.OrderExpectation {
  fileprivate init(_ words: inout ScenarioWords) throws(ScenarioError) {
    status = try words.choice([
      "pending": .pending, "open": .open, "partially-filled": .partiallyFilled, "filled": .filled,
      "cancelled": .cancelled, "expired": .expired, "rejected": .rejected,
    ])
    if status == .rejected {
      reason = try words.value("a reason such as duplicateID") { word in RejectCause.allCases.first { "\($0)" == word }
      }
    }
    if let word = words.peek, UInt64(word) != nil { openLots = try words.lots() }
    if words.accept("tentative") {
      isFinal = false
    } else if words.accept("final") {
      isFinal = true
    }
  }
}

extension Scenario.Condition {
  fileprivate init(_ words: inout ScenarioWords) throws(ScenarioError) {
    let expected = "running, down, wedged, member, or out: and words of the reason"
    switch try words.keyword(expected) {
    case "running": self = .running
    case "down": self = .down
    case "wedged": self = .wedged
    case "member": self = .member(OriginIndex(UInt32(try words.number("a member's number", max: UInt64(UInt32.max)))))
    case "out":
      try words.expect(":")
      self = .out(try words.rest("words of the reason"))
    default: throw words.errorBefore(expected)
    }
  }
}
