import Foundation
import Oracle
import Primitives
import Testing

@testable import OrderBook

/// Runs a transcript. Lines that start at the margin are commands, and indented lines are their results.
///
/// ```
/// define BTC-USD
/// alice buy 5 @ 100            alice sell 5 market            limit and market orders
/// alice buy 5 stop=105         alice buy 5 @ 107 stop=105     a stop, and a stop-limit
///   ioc fok post-only          show=3                         flags; an iceberg
///   until=60s                                                 expires a minute after its own timestamp
///   stp=cancel-newest          (-oldest, -both), stp=decrement
///   id=7 age=602               client order id, and how many seconds ago its client made the order
///   of=1-2 as=market till=date price=5                        contradictions: instrument, type, time-in-force, price
///   take-profit trail=150                                     reverses the stop price; trails by basis points
/// alice oco [id=7] [void=2-3] | sell 5 @ 110 post-only | sell 5 stop=90       also oto and otoco: an entry for each
///   cut=2                                                     order, then the list's; or only the first two of them
/// alice replace 1-2 [known] [void=2-1] [cut=1] | buy 5 @ 100  two entries, or only the first
/// alice cancel 1-2 [known]     alice cancel id=7
/// alice amend 1-2 [price=101] [total=9] [open=3] [requeue]
/// alice cancel-all [of=1-1]
/// define BTC-USD funded [maker=0.001] [taker=0.002] [min=5] [tick=0.01] [lot=0.001]
/// set [of=1-1] [trading] [cancel-only] [delisted] [maker=…] [taker=…] [min=…] [exact]
///   [post-only] [price-step=5] [quantity-step=2] [band=0.05] [fill-ask-down=0.9]      a band or bound may be `none`
/// alice terms [frozen=yes] [maker=-0.001] [taker=0.002] [cap=5]                       so may the last three
/// alice deposit 100 USD id=1   alice withdraw 5 USD id=2      alice pay 5 USD to=bob id=3
/// alice buy 0 market value=500                                a quote value, in ticks × lots
/// alice buy 5 @ 100 void=2-1 taken=3s                         a resubmission: its first order id, and its age
/// alice cancel-after 30s       tick
/// budget 2 4                   adopts the newest protocol version: icebergs are sliced for 2 steps, an order has 4
/// version5 2 4                 likewise for protocol version 5; `version6` too; `version4` takes no budget
/// nothing                      an entry that the book ignores
/// version2                     adopts no protocol version
/// wait 601s                    or in milliseconds: 500ms
/// book                         levels with their orders, icebergs as visible+hidden; then the waiting orders
/// balances                     free + locked; account 0 is called `fees`
/// ```
///
/// Every command but the last four is the next entry of origin 1, a millisecond after the one before, so entry ids
/// count 1-1, 1-2 … `known` adds the target's timestamp, which asserts that the target has already been applied.
///
/// The book follows the newest protocol version from the start, as in a new cluster. A transcript with a line `budget`
/// or `version…` starts in version 2 instead.
struct Transcript<Book: BookUnderTest & ~Copyable>: ~Copyable {
  private var book = Book()
  private var sequence: UInt64 = 0
  private var stamp = Stamp(milliseconds: 1_000_000_000)
  private var instrument = Dot.none
  private var out: [String] = []
  private var hashes: [Hash256] = []
  private var names: [AccountID: Substring] = [.fees: "fees"]

  /// What the transcript would say if its commands were run now, and the hash after each of them.
  static func run(_ text: String) -> (text: String, hashes: [Hash256]) {
    var transcript = Transcript()
    let lines = text.split(separator: "\n", omittingEmptySubsequences: false)
    if !lines.contains(where: { $0.hasPrefix("budget ") || $0.hasPrefix("version") }) { transcript.adoptNewestRules() }
    for line in lines where !line.hasPrefix("  ") {
      transcript.out.append(String(line))
      if !line.isEmpty && !line.hasPrefix("#") { transcript.execute(line.split(separator: " ")) }
    }
    return (transcript.out.joined(separator: "\n"), transcript.hashes)
  }

  /// Another origin logs the entry, so that the transcript's own entries count from 1-1.
  private mutating func adoptNewestRules() {
    _ = book.events(of: .adoptRules(.newest), at: Dot(origin: OriginIndex(0), sequence: 1), stamp: stamp)
  }

  private mutating func execute(_ words: [Substring]) {
    if words[0] == "version2" { return }
    if words[0] == "wait" {
      stamp = Stamp(milliseconds: stamp.milliseconds + Self.milliseconds(words[1]))
      return
    }
    if words[0] == "book" { return printBook() }
    if words[0] == "balances" { return printBalances() }
    let lines = out.count
    let entries = words.contains("|") ? (words[1] == "replace" ? replacement(words) : list(words)) : nil
    for index in 0..<(entries?.count ?? 1) {
      sequence += 1
      stamp = Stamp(milliseconds: stamp.milliseconds + 1)
      let dot = Dot(origin: OriginIndex(1), sequence: sequence)
      let command = entries?[index] ?? command(words, dot)
      let events = book.events(of: command, at: dot, stamp: stamp)
      if let text = book.contradiction { out.append("  " + text) }
      hashes.append(book.hash())
      for event in events { out.append("  " + Self.describe(event)) }
    }
    if out.count == lines && words[0] != "nothing" { out.append("  (silent)") }
  }

  private mutating func replacement(_ words: [Substring]) -> [EngineCommand] {
    let parts = words.split(separator: "|")
    let (account, options) = (account(words[0]), Options(parts[0].dropFirst(2)))
    var replacement = Replacement(
      Cancel(account: account, target: options.target, targetStamp: options.has("known") ? stamp : .zero))
    replacement.firstDot = options.dot("void") ?? .none
    let new = order(account, [words[0]] + parts[1], Options(parts[1].dropFirst()))
    return Array(replacement.commands(placing: new).prefix(Int(options.number("cut") ?? 2)))
  }

  private mutating func list(_ words: [Substring]) -> [EngineCommand] {
    let parts = words.split(separator: "|")
    let (account, options) = (account(words[0]), Options(parts[0].dropFirst(2)))
    let kind = [ListKind.oco, .oto, .otoco].first { $0.description == words[1] }!
    let first = options.dot("void") ?? .none
    let orders = zip(parts.dropFirst(), kind.roles).map { part, role in
      var order = order(account, [words[0]] + part, Options(part.dropFirst()))
      order.protection.role = role
      if !first.isNone { (order.firstDot, order.voidAge) = (role.order(of: first), 1 << 16) }
      return EngineCommand.order(order)
    }
    let entry = ListEntry(
      account: account, kind: kind, clientID: options.text("id").map { ClientOrderID($0)! } ?? .none,
      clientTimeMilliseconds: stamp.milliseconds, firstDot: first)
    return Array((orders + [EngineCommand.list(entry).canonical]).prefix(Int(options.number("cut") ?? 4)))
  }

  private static func milliseconds(_ text: some StringProtocol) -> UInt64 {
    text.hasSuffix("ms") ? UInt64(text.dropLast(2))! : UInt64(text.dropLast())! * 1000
  }

  private mutating func command(_ words: [Substring], _ dot: Dot) -> EngineCommand? {
    if words[0] == "nothing" { return nil }
    if words[0] == "tick" { return .tick }
    if words[0] == "version4" { return .adoptRules(.shares) }
    if ["budget", "version5", "version6"].contains(words[0]) {
      let budget = StepBudget(slicedSteps: Int(words[1])!, stepsMax: Int(words[2])!)
      if words[0] == "budget" { return .adoptRules(.version8(budget)) }
      return .adoptRules(words[0] == "version5" ? .budgets(budget) : .version6(budget))
    }
    if words[0] == "set" { return .change(change(Options(words.dropFirst()))) }
    if words[0] == "define" {
      if instrument.isNone { instrument = dot }
      return .instrument(Self.instrument(words[1], Options(words.dropFirst(2))))
    }
    let account = account(words[0])
    let options = Options(words.dropFirst(2))
    switch words[1] {
    case "buy", "sell":
      return .order(order(account, words, options))
    case "cancel":
      return .cancel(
        Cancel(account: account, target: options.target, targetStamp: options.has("known") ? stamp : .zero))
    case "amend":
      let open = options.number("open")
      return .amend(
        Amend(
          account: account, target: options.target, targetStamp: stamp, priceTicks: options.number("price"),
          quantityLots: open ?? options.number("total"), quantityMeaning: open == nil ? .total : .open,
          forfeitsPriority: options.has("requeue")))
    case "terms":
      return .account(
        AccountChange(
          account: account, isFrozen: options.text("frozen").map { $0 == "yes" },
          makerFee: options.term("maker") { Self.rate($0) }, takerFee: options.term("taker") { Self.rate($0) },
          openOrdersMax: options.term("cap") { UInt64($0)! }))
    case "cancel-all": return .cancelAll(CancelAll(account: account, instrument: options.dot("of") ?? .none))
    case "cancel-after": return .cancelAfter(CancelAfter(account: account, milliseconds: Self.milliseconds(words[2])))
    case "deposit", "withdraw", "pay":
      var kind: Transfer.Kind = words[1] == "deposit" ? .deposit : .withdrawal
      if let name = options.text("to") { kind = .payment(to: self.account(name[...])) }
      let id = TransferID(options.text("id") ?? "")!
      return .transfer(Transfer(kind, Self.amount(String(words[2])), Asset(words[3])!, account: account, id: id))
    default: preconditionFailure("no such command: \(words)")
    }
  }

  private mutating func account(_ name: Substring) -> AccountID {
    let account = name == "fees" ? .fees : AccountID(name.utf8.reduce(0) { $0 * 31 + UInt64($1) })
    names[account] = name
    return account
  }

  /// Also one that is above the limit.
  private static func amount(_ text: String) -> Amount {
    let (digits, decimals) = digits(text)
    return Amount(units: UInt128(digits + String(repeating: "0", count: 18 - decimals))!)
  }

  private static func digits(_ text: String) -> (String, decimals: Int) {
    (text.filter { $0 != "." }, text.drop { $0 != "." }.dropFirst().count)
  }

  private static func rate(_ text: String) -> FeeRate { (try? FeeRate(signedDecimal: text))! }
  private static func multiplier(_ text: String) -> Multiplier { (try? Multiplier(decimal: text))! }

  private static func increment(_ text: String) -> Increment {
    let (digits, decimals) = digits(text)
    return Increment(mantissa: UInt64(digits)!, scale: UInt8(decimals))!
  }

  private static func instrument(_ symbol: Substring, _ options: Options) -> Instrument {
    var instrument = Instrument(
      symbol: Symbol(symbol)!, tick: increment(options.text("tick") ?? "1"), lot: increment(options.text("lot") ?? "1"))
    guard options.has("funded") else { return instrument }
    let assets = symbol.split(separator: "-").map { Asset($0)! }
    instrument.funding = Funding(
      base: assets[0], quote: assets[1], makerFee: rate(options.text("maker") ?? "0"),
      takerFee: rate(options.text("taker") ?? "0"), minNotional: amount(options.text("min") ?? "0"))
    return instrument
  }

  private func change(_ options: Options) -> InstrumentChange {
    let statuses: [(Substring, TradingStatus)] = [
      ("trading", .trading), ("cancel-only", .cancelOnly), ("delisted", .delisted), ("post-only", .postOnly),
    ]
    var change = InstrumentChange(
      instrument: options.dot("of") ?? instrument, status: statuses.first { options.has($0.0) }?.1,
      makerFee: options.text("maker").map { Self.rate($0) }, takerFee: options.text("taker").map { Self.rate($0) },
      minNotional: options.text("min").map { Self.amount($0) })
    change.makesFeesExact = options.has("exact")
    change.terms.priceStepTicks = options.number("price-step")
    change.terms.quantityStepLots = options.number("quantity-step")
    for bound in PriceBound.allCases { change.terms[bound] = options.term(bound.word) { Self.multiplier($0) } }
    if let text = options.text("band") { change.terms.setBands(width: text == "none" ? nil : Self.multiplier(text)) }
    return change
  }

  private func order(_ account: AccountID, _ words: [Substring], _ options: Options) -> Order {
    let hasLimit = words[3] == "@"
    var order = Order(
      instrument: options.dot("of") ?? instrument, account: account, side: words[1] == "buy" ? .buy : .sell,
      priceTicks: hasLimit ? Int64(words[4])! : options.number("price") ?? 0, quantityLots: Int64(words[2])!)
    if options.has("market") { order.type = .market }
    if let price = options.number("stop") {
      order.type = hasLimit ? .stopLimit : .stop
      order.stopPriceTicks = price
    }
    order.protection = Protection(
      isTakeProfit: options.has("take-profit"), trailingBasisPoints: Int(options.number("trail") ?? 0))
    if order.protection.isTrailing { order.type = hasLimit ? .stopLimit : .stop }
    if options.has("ioc") { order.timeInForce = .immediateOrCancel }
    if options.has("fok") { order.timeInForce = .fillOrKill }
    if let text = options.text("until") {
      order.timeInForce = .goodTillDate
      order.expiry = Stamp(stamp.value + Self.milliseconds(text) << 16)
    }
    order.quoteValue = options.number("value") ?? 0
    order.firstDot = options.dot("void") ?? .none
    if let text = options.text("taken") { order.voidAge = Self.milliseconds(text) << 16 }
    order.postOnly = options.has("post-only")
    order.displayLots = options.number("show") ?? 0
    if let mode = options.text("stp") { order.selfTradePrevention = Self.mode(mode) }
    if let type = options.text("as") { order.type = Self.type(type) }
    if let text = options.text("till") { order.timeInForce = text == "date" ? .goodTillDate : .goodTillCancel }
    if let id = options.text("id") {
      order.clientOrderID = ClientOrderID(id)!
      order.clientTimeMilliseconds = UInt64(Int64(stamp.milliseconds) - 1000 * (options.number("age") ?? 0))
    }
    return order
  }

  private static func mode(_ text: String) -> SelfTradePrevention {
    switch text {
    case "cancel-newest": .cancelNewest
    case "cancel-oldest": .cancelOldest
    case "cancel-both": .cancelBoth
    case "decrement": .decrement
    default: preconditionFailure("no such self-trade prevention: \(text)")
    }
  }

  private static func type(_ text: String) -> OrderType {
    switch text {
    case "limit": .limit
    case "market": .market
    case "stop": .stop
    case "stop-limit": .stopLimit
    default: preconditionFailure("no such type: \(text)")
    }
  }

  // MARK: Printing

  private mutating func printBook() {
    for (dot, instrument) in book.definitions {
      out.append("  \(instrument.symbol)")
      for side in [Side.sell, .buy] {
        let levels = book.levels(of: dot, side)
        for level in side == .sell ? levels.reversed() : levels {
          let queue = book.queue(of: dot, side, priceTicks: level.priceTicks).map { $0.text }
          out.append("    \(side) \(level.quantityLots) @ \(level.priceTicks): \(queue.joined(separator: " "))")
        }
      }
      for side in [Side.sell, .buy] {
        for stop in book.stops(of: dot, side) {
          let limit = stop.priceTicks == 0 ? "" : " @ \(stop.priceTicks)"
          let show = stop.displayLots == 0 ? "" : " show=\(stop.displayLots)"
          out.append("    \(stop.waitingText): \(side) \(stop.dot)×\(stop.openLots)\(limit)\(show)")
        }
      }
    }
  }

  private mutating func printBalances() {
    let lines = book.allBalances.map { balance in
      "  \(names[balance.account] ?? "?") \(balance.asset) \(balance.free)"
        + (balance.locked == .zero ? "" : " + \(balance.locked)")
    }
    out += lines.sorted()
  }

  private static func describe(_ event: EngineEvent) -> String {
    switch event {
    case .accepted(let order): "accepted \(order)"
    case .waiting(let order, let open): "waiting \(order) with \(open)"
    case .triggered(let order): "triggered \(order)"
    case .tracking(let order): "tracking \(order)"
    case .held(let order): "held \(order)"
    case .released(let order): "released \(order)"
    case .rested(let order, let open): "rested \(order) with \(open)"
    case .refreshed(let order, let visible): "refreshed \(order), shows \(visible)"
    case .reduced(let order, let lots, let open): "reduced \(order) by \(lots), keeps \(open)"
    case .filled(let fill):
      "filled \(fill.quantityLots) @ \(fill.priceTicks): maker \(fill.maker) keeps \(fill.makerOpenLots), "
        + "taker \(fill.taker) keeps \(fill.takerOpenLots)"
    case .cancelled(let order, let reason, let open): "cancelled \(order) with \(open): \(reason)"
    case .expired(let order, let open): "expired \(order) with \(open)"
    case .amended(let order, let by, let price, let open, let reduced):
      "amended \(order) by \(by): \(open) @ \(price), reduced by \(reduced)"
    case .adjusted(let order, let price, let open, let reduced):
      "adjusted \(order): \(open) @ \(price), reduced by \(reduced)"
    case .rejected(let entry, let reason, let order):
      "rejected \(entry): \(reason)" + (order.isNone ? "" : " (\(order))")
    case .instrumentDefined(let entry, _): "defined \(entry)"
    case .sized(let order, let lots): "sized \(order) to \(lots)"
    case .done(let entry): "done \(entry)"
    }
  }
}

extension RestingOrder {
  fileprivate var waitingText: String {
    if isQueued { return "queued" }
    return isHeld ? "held" : isTracking ? "tracking from \(extremeTicks)" : "waiting for \(stopPriceTicks)"
  }

  /// Visible + hidden quantity.
  fileprivate var text: String {
    "\(dot)×\(visibleLots)" + (openLots == visibleLots ? "" : "+\(openLots - visibleLots)")
  }
}

private struct Options {
  private let words: ArraySlice<Substring>
  init(_ words: ArraySlice<Substring>) { self.words = words }

  func has(_ word: Substring) -> Bool { words.contains(word) }
  func text(_ name: String) -> String? {
    words.first { $0.hasPrefix(name + "=") }.map { String($0.dropFirst(name.count + 1)) }
  }
  func number(_ name: String) -> Int64? { text(name).map { Int64($0)! } }
  func dot(_ name: String) -> Dot? { text(name).map { Dot($0)! } }
  func term<Value>(_ name: String, _ parse: (String) -> Value) -> TermChange<Value> {
    text(name).map { $0 == "none" ? .remove : .set(parse($0)) } ?? .keep
  }
  var target: OrderReference {
    text("id").map { .client(ClientOrderID($0)!) } ?? .dot(Dot(words.first!)!)
  }
}

/// Engine and oracle must both say what the transcript says, and have the same hash after every command.
///
/// With `RIALTO_RECORD=1` in the environment, what both see is written into the test's file instead. Explain every
/// changed line in the commit. What they do not both see is never written: one of them is wrong.
func check(_ text: String, file: String = #filePath, _ location: SourceLocation = #_sourceLocation) {
  let engine = Transcript<MatchingEngine>.run(text)
  let oracle = Transcript<Oracle>.run(text)
  if engine.text == oracle.text, ProcessInfo.processInfo.environment["RIALTO_RECORD"] != nil, engine.text != text {
    record(engine.text, insteadOf: text, file: file)
    return
  }
  let agrees = (oracle: oracle.text == text, engine: engine.text == text, hashes: engine.hashes == oracle.hashes)
  #expect(agrees.oracle, "the oracle says:\n\(oracle.text)", sourceLocation: location)
  #expect(agrees.engine, "the engine says:\n\(engine.text)", sourceLocation: location)
  #expect(agrees.hashes, "the hash is not as defined", sourceLocation: location)
}

private func record(_ now: String, insteadOf text: String, file: String) {
  func quoted(_ text: String) -> String {
    "\"\"\"\n" + text.split(separator: "\n").map { "      \($0)\n" }.joined() + "      \"\"\""
  }
  let url = URL(fileURLWithPath: file)
  guard let source = try? String(contentsOf: url, encoding: .utf8) else { return }
  try? source.replacingOccurrences(of: quoted(text), with: quoted(now)).write(
    to: url, atomically: true, encoding: .utf8)
}
