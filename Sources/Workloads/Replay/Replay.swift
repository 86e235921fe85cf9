import Flow
import Formats
import OrderBook
import Primitives
import RialtoClient

/// How often something happened, by its reason.
package struct ReasonCounts<Reason: OpenEnum>: Equatable {
  /// By raw value: a newer node may give any.
  private var counts = [Int](repeating: 0, count: 256)

  package init() {}

  package subscript(_ reason: Reason) -> Int { counts[Int(reason.rawValue)] }
  package mutating func add(_ reason: Reason) { counts[Int(reason.rawValue)] += 1 }
  package mutating func merge(_ other: Self) { for place in counts.indices { counts[place] += other.counts[place] } }
  package var total: Int { counts.reduce(0, +) }

  /// The reasons that there were, the most frequent first.
  private var found: [(reason: Reason, count: Int)] {
    let reasons = (UInt8.min...UInt8.max).map { Reason(rawValue: $0) }
    return reasons.filter { self[$0] > 0 }.map { ($0, self[$0]) }.sorted { $0.count > $1.count }
  }

  /// `12: requested 9, market 3`; `0` if there are none.
  package var text: String {
    let list = found.map { "\($0.reason) \($0.count.grouped)" }.joined(separator: ", ")
    return list.isEmpty ? "0" : "\(total.grouped): \(list)"
  }

  package var json: JSONLine {
    var line = JSONLine()
    for (reason, count) in found { line.add("\(reason)", count) }
    return line
  }
}

package struct ReplayCounts: Equatable {
  package var trades = 0
  package var tradedLots: UInt128 = 0
  /// Orders that were taken, whatever became of them then.
  package var accepted = 0
  package var cancelled = ReasonCounts<CancelCause>()
  package var expired = 0
  package var triggered = 0
  package var refreshed = 0
  /// Lots that self-trade prevention took off orders without a trade.
  package var reducedLots: UInt128 = 0
  package var rejected = ReasonCounts<RejectCause>()

  package mutating func add(_ event: EngineEvent) {
    switch event {
    case .accepted: accepted += 1
    case .filled(let fill):
      trades += 1
      tradedLots += UInt128(fill.quantityLots)
    case .cancelled(_, let reason, _): cancelled.add(reason)
    case .expired: expired += 1
    case .triggered: triggered += 1
    case .refreshed: refreshed += 1
    case .reduced(_, let lots, _): reducedLots += UInt128(lots)
    case .rejected(_, let reason, _): rejected.add(reason)
    case .waiting, .tracking, .held, .released, .rested, .amended, .instrumentDefined, .sized, .done: break
    }
  }
}

/// A flow, applied to one engine in the file's order.
package struct Replay: ~Copyable {
  /// Throws if a book of so many orders may not fit into memory at this line of the file.
  package typealias MemoryCheck = (_ openOrders: Int, _ line: Int) throws -> Void

  package private(set) var counts = ReplayCounts()
  package private(set) var rejections = ReplayRejections()

  /// Whether a funded flow follows rules 4, as in a new cluster. They decide no trade of a flow without funds, so that
  /// one adopts them only with a row `N`, and otherwise has the same book hash in every version.
  package var adoptsRules = true

  private var engine = MatchingEngine()
  private let hasher = SHA256()
  private var tape = EventTape()
  /// As of the event that was read last. The engine is up to a round ahead.
  private var market = ReplayRejections.Market()
  private var lines: [UInt8] = []
  private var eventEnds: [UInt64] = []
  private let reusesIDs: Bool
  /// A number unique to this run. With it every order gets a new id, since other orders may have the file's ids by now.
  /// With nil, the first order of each id keeps it.
  private let run: UInt64?
  /// The substitutes for reused ids of the file, and the next free substitute.
  private var otherNames: [Name: UInt64] = [:]
  private var nextName: UInt64 = 0
  /// The operations as the engine got them; nil if nobody asks.
  private var resolved: ContiguousArray<FlowOperation>?
  /// The lifetime and expiry of the first row of each good-till-date order.
  private var dated: [Name: (lifetime: Int64, expiry: Stamp)] = [:]

  private struct Name: Hashable {
    let account: AccountID
    let id: UInt64
  }

  /// One origin, whose first entry defines the instrument; operation n is entry n + 2.
  private static let origin = OriginIndex(0)
  private static let instrument = Dot(origin: origin, sequence: 1)
  private static let adoption = Dot(origin: OriginIndex(1), sequence: 1)
  private static let firstSequence: UInt64 = 2
  /// The account of operations that name none.
  private let account: AccountID
  /// Stamps depend on the operation's number alone, so that the same file gives the same book hash anywhere.
  ///
  /// The next operation has the next stamp: a file of any length lies within a few seconds, so that no client order id
  /// is forgotten on the way. An operation is one millisecond of an order's lifetime nevertheless.
  private static let start = Stamp(milliseconds: 1_000_000_000)
  /// The book counts a cancel-after in whole milliseconds. So in a flow that has one, stamps are a millisecond apart.
  private var stampsPerOperation: UInt64 = 1
  private let units: FlowUnits
  /// Operations between two looks at the tape, and two settlings of the undo log.
  private static let operationsPerRound = 4_096

  package init(
    reusesIDs: Bool = false, account: AccountID = AccountID(1), run: UInt64? = nil, units: FlowUnits = FlowUnits()
  ) {
    self.units = units
    self.reusesIDs = reusesIDs
    self.run = run
    self.account = account
    hasher.begin()
  }

  package var restingOrders: Int { engine.restingOrders }
  package var waitingStops: Int { engine.waitingStops }
  package var balances: [Balance] { engine.allBalances }
  package func audit() -> [AssetAudit] { engine.auditFunds() }
  package func tradesHash() -> Hash256 { hasher.valueSoFar() }
  package mutating func bookHash() -> Hash256 { engine.bookHash() }

  /// A flow without partial cancels and ids that are used again, which a cluster does not know.
  ///
  /// It holds the operations as an engine received them when it applied the flow in the file's order.
  /// - Parameter run: for a cluster that may have orders already, a number that no other run has. With `reusesIDs`,
  ///   each order of the flow then gets an id that nobody has; else a cancel could find somebody else's order.
  package static func resolved(
    _ operations: ContiguousArray<FlowOperation>, reusesIDs: Bool, account: AccountID, run: UInt64? = nil,
    units: FlowUnits = FlowUnits(), checkMemory: MemoryCheck? = nil
  ) throws -> ContiguousArray<FlowOperation> {
    var replay = Replay(reusesIDs: reusesIDs, account: account, run: run, units: units)
    replay.resolved = []
    replay.resolved?.reserveCapacity(operations.count)
    try replay.run(operations, checkMemory: checkMemory)
    return replay.resolved ?? []
  }

  /// Applies all operations; `trades` and `events` get CSV, piece by piece.
  /// - Throws: what the closures throw.
  package mutating func run(
    _ operations: ContiguousArray<FlowOperation>, checkMemory: MemoryCheck? = nil,
    trades: (([UInt8]) throws -> Void)? = nil,
    events: (([UInt8]) throws -> Void)? = nil
  ) throws {
    try trades?(Array("maker,taker,price,qty\n".utf8))
    try events?(Array((ReplayEvents.header + "\n").utf8))
    guard let symbol = Symbol("REPLAY") else { preconditionFailure("REPLAY is a symbol") }
    var instrument = Instrument(symbol: symbol)
    // Without money, tick and lot decide nothing, and the book hash does not depend on how the file writes numbers.
    if let funding = units.funding {
      instrument = Instrument(symbol: symbol, tick: units.tick ?? .one, lot: units.lot ?? .one, funding: funding)
      if adoptsRules { engine.apply(.adoptRules, at: Self.adoption, stamp: Stamp(Self.start.value - 1), into: &tape) }
    }
    engine.apply(.instrument(instrument), at: Self.instrument, stamp: Self.start, into: &tape)
    tape.removeAll()
    if operations.contains(where: { $0.kind == .cancelAfter }) {
      stampsPerOperation = FlowOperation.stampsPerMillisecond
    }
    if reusesIDs { nextName = firstName(operations) }
    var next = 0
    while next < operations.count {
      let first = next
      let end = min(next + Self.operationsPerRound, operations.count)
      try checkMemory?(restingOrders + waitingStops + end - first, operations[first].line)
      while next < end {
        apply(operations[next], number: next)
        if events != nil { eventEnds.append(tape.end) }
        next += 1
      }
      read(operations)
      lines.withUnsafeBytes { hasher.update($0) }
      try trades?(lines)
      if let events { try events(eventLines(operations, first: first)) }
      tape.removeAll()
      lines.removeAll(keepingCapacity: true)
      eventEnds.removeAll(keepingCapacity: true)
      engine.settle(through: engine.undoMark)
    }
  }

  /// Without a run's number the ids come from the flow, so that the same file gives the same book hash.
  private func firstName(_ operations: ContiguousArray<FlowOperation>) -> UInt64 {
    var ids = SpareIDs()
    if let run { ids.add(run) } else { for operation in operations { ids.add(operation) } }
    return ids.start
  }

  private mutating func apply(_ written: FlowOperation, number: Int) {
    let sequence = UInt64(number) + Self.firstSequence
    let stamp = Stamp(Self.start.value + sequence * stampsPerOperation)
    let operation = reusesIDs || written.kind == .partialCancel ? resolve(written, at: stamp) : written
    resolved?.append(operation)
    // Everything before has been applied, so a target that is not known by then never was.
    let command = operation.command(
      instrument: Self.instrument, account: account, targetStamp: Stamp(stamp.value - 1),
      clientTimeMilliseconds: stamp.milliseconds, expiry: expiry(of: operation, at: stamp))
    engine.apply(command, at: Dot(origin: Self.origin, sequence: sequence), stamp: stamp, into: &tape)
  }

  /// Gives an order a name of its own if its id had another one that has ended, and a partial cancel its quantity.
  private mutating func resolve(_ operation: FlowOperation, at stamp: Stamp) -> FlowOperation {
    let account = operation.account ?? account
    let name = Name(account: account, id: operation.id)
    var id = otherNames[name] ?? operation.id
    var order: RestingOrder?
    let known = engine.order(account: account, clientOrderID: ClientOrderID(id))
    if let known { order = engine.order(known, asOf: stamp) }
    if stampsPerOperation > 1, let deadline = engine.deadline(of: account), deadline.stamp <= stamp { order = nil }
    if reusesIDs, operation.kind.isOrder, order == nil, known != nil || run != nil {
      id = nextName
      nextName += 1
      otherNames[name] = id
    }
    return operation.resolved(id: id, order: order)
  }

  /// A row that comes again is the same order sent again: it keeps its first expiry.
  private mutating func expiry(of operation: FlowOperation, at stamp: Stamp) -> Stamp {
    guard operation.timeInForce == .goodTillDate, operation.lifetimeMilliseconds != 0 else { return .zero }
    let name = Name(account: operation.account ?? account, id: operation.id)
    if let first = dated[name], first.lifetime == operation.lifetimeMilliseconds { return first.expiry }
    let expiry = operation.expiry(after: stamp, unit: stampsPerOperation)
    if dated[name] == nil { dated[name] = (operation.lifetimeMilliseconds, expiry) }
    return expiry
  }

  private mutating func read(_ operations: ContiguousArray<FlowOperation>) {
    func fileID(_ dot: Dot) -> UInt64 { operations[Int(dot.sequence - Self.firstSequence)].id }
    for event in tape.run(from: tape.start, to: tape.end) {
      counts.add(event)
      if case .rejected(let entry, let reason, _) = event, entry.sequence >= Self.firstSequence {
        rejections.add(reason, operations[Int(entry.sequence - Self.firstSequence)], in: market)
      } else if case .done(let entry) = event,
        case .change(let change)? = operations[Int(entry.sequence - Self.firstSequence)].terms
      {
        market.terms = change.terms.applied(to: market.terms)
        market.status = change.tradingStatus ?? market.status
      }
      guard case .filled(let fill) = event else { continue }
      market.lastTradeTicks = fill.priceTicks
      lines.appendDecimal(fileID(fill.maker), then: ",")
      lines.appendDecimal(fileID(fill.taker), then: ",")
      lines.appendDecimal(fill.priceTicks, then: ",")
      lines.appendDecimal(fill.quantityLots, then: "\n")
    }
  }

  /// The events of a round whose first operation is operation `first`, counted from 0.
  private func eventLines(_ operations: ContiguousArray<FlowOperation>, first: Int) -> [UInt8] {
    func fileID(_ dot: Dot) -> String? {
      guard dot.sequence >= Self.firstSequence else { return nil }
      let operation = operations[Int(dot.sequence - Self.firstSequence)]
      if operation.kind.isChange || operation.kind == .cancelAfter { return nil }
      return operation.transfer?.id.description ?? "\(operation.id)"
    }
    var text = ""
    var start = tape.start
    for (index, end) in eventEnds.enumerated() {
      for event in tape.run(from: start, to: end) {
        text += ReplayEvents.line(event, operation: first + index + 1, id: fileID) + "\n"
      }
      start = end
    }
    return Array(text.utf8)
  }

  /// `side,price,orders,qty`: bids best first, then asks best first.
  package func bookCSV() -> [UInt8] { Array(("side,price,orders,qty\n" + engine.levelsCSV(of: Self.instrument)).utf8) }

  /// `side,stop,price,qty,id`: the stops that wait.
  package func stopsCSV(_ operations: ContiguousArray<FlowOperation>) -> [UInt8] {
    let stops = engine.stopsCSV(of: Self.instrument) { "\(operations[Int($0.sequence - Self.firstSequence)].id)" }
    return Array(("side,stop,price,qty,id\n" + stops).utf8)
  }
}

extension MatchingEngine {
  /// The levels of an instrument in ticks and lots, a line each: bids best first, then asks best first.
  package func levelsCSV(of instrument: Dot, prefix: String = "") -> String {
    var text = ""
    for (side, letter) in [(Side.buy, "B"), (Side.sell, "S")] {
      for level in levels(of: instrument, side, limit: .max) {
        text += "\(prefix)\(letter),\(level.priceTicks),\(level.orders),\(level.quantityLots)\n"
      }
    }
    return text
  }

  /// The stops that wait, a line each: buys, then sells, the first to trigger first; no price for a stop that will be a
  /// market order.
  package func stopsCSV(of instrument: Dot, prefix: String = "", id: (Dot) -> String) -> String {
    var text = ""
    for (side, letter) in [(Side.buy, "B"), (Side.sell, "S")] {
      for order in stops(of: instrument, side) {
        let price = order.type == .stop ? "" : "\(order.priceTicks)"
        text += "\(prefix)\(letter),\(order.stopPriceTicks),\(price),\(order.openLots),\(id(order.dot))\n"
      }
    }
    return text
  }
}
