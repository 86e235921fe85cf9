import Flow
import OrderBook
import Primitives

/// Applies an order flow to one local matching engine, in the order of the file.
package struct Replay: ~Copyable {
  /// Throws if a book with this many open orders may not fit into memory. `line` is the current line of the file.
  package typealias MemoryCheck = (_ openOrders: Int, _ line: Int) throws -> Void

  package private(set) var counts = ReplayCounts()
  package private(set) var rejections = ReplayRejections()

  private var engine = MatchingEngine()
  private let hasher = SHA256()
  private var tape = EventTape()
  /// As of the event that was read last. The engine is up to a round ahead.
  private var market = ReplayRejections.Market()
  /// The flow's rows in the order of their entries, in which a list follows its orders.
  private var rows = ContiguousArray<FlowOperation>()
  private var nextSequence = Self.firstSequence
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

  /// One origin, whose first entry defines the instrument; `rows[n]` is entry n + 2.
  private static let origin = OriginIndex(0)
  private static let instrument = Dot(origin: origin, sequence: 1)
  private static let adoption = Dot(origin: OriginIndex(1), sequence: 1)
  private static let firstSequence: UInt64 = 2
  /// The account of operations that name none.
  private let account: AccountID
  /// Timestamps depend only on the row's number, so that the same file gives the same book hash anywhere.
  ///
  /// Consecutive rows have consecutive timestamps. So a file of any length spans only a few seconds, and no client
  /// order id is forgotten during the replay. For an order's lifetime, a row still counts as one millisecond.
  private static let start = Stamp(milliseconds: 1_000_000_000)
  /// The book counts a cancel-after in whole milliseconds. So in an order flow that has one, timestamps are a
  /// millisecond apart.
  private var stampsPerRow: UInt64 = 1
  private let units: FlowUnits
  /// Operations between two looks at the tape, and two settlings of the undo log.
  private static let operationsPerRound = 4_096
  /// A round ends early once its events fill this many words of the tape.
  package static let tapeWordsPerRound = 1 << 18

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
      // Exact fees need this entry. It affects no trade without funds, so other flows keep it out of their book hash.
      engine.apply(.adoptRules(.shares), at: Self.adoption, stamp: Stamp(Self.start.value - 1), into: &tape)
    }
    engine.assumeVersion8()
    engine.apply(.instrument(instrument), at: Self.instrument, stamp: Self.start, into: &tape)
    tape.removeAll()
    if operations.contains(where: { $0.kind == .cancelAfter }) {
      stampsPerRow = FlowOperation.stampsPerMillisecond
    }
    let hasLists = operations.contains(where: \.kind.isList)
    rows = hasLists ? ContiguousArray(operations.lazy.flatMap { $0.orders + [$0] }) : operations
    if reusesIDs { nextName = firstName() }
    var next = 0
    while next < operations.count || engine.queueServedStamp != nil {
      let first = next
      if next < operations.count {
        let end = min(next + Self.operationsPerRound, operations.count)
        try checkMemory?(
          restingOrders + waitingStops + operations[first..<end].reduce(0) { $0 + $1.rowCount }, operations[first].line)
        while next < end, tape.end - tape.start < Self.tapeWordsPerRound {
          apply(operations[next])
          if events != nil { eventEnds.append(tape.end) }
          next += 1
        }
      } else {
        // Rows leave no time for a tick between them. So ticks follow the last one, as further operations.
        apply(EngineCommand.tick)
        eventEnds.append(tape.end)
        next += 1
      }
      readTape()
      lines.withUnsafeBytes { hasher.update($0) }
      try trades?(lines)
      if let events { try events(eventLines(first: first)) }
      tape.removeAll()
      lines.removeAll(keepingCapacity: true)
      eventEnds.removeAll(keepingCapacity: true)
      engine.settle(through: engine.undoMark)
    }
  }

  /// Without a run's number the ids come from the flow, so that the same file gives the same book hash.
  private func firstName() -> UInt64 {
    var ids = SpareIDs()
    if let run { ids.add(run) } else { for row in rows { ids.add(row) } }
    return ids.start
  }

  private var nextStamp: Stamp { Stamp(Self.start.value + nextSequence * stampsPerRow) }

  private func row(of entry: Dot) -> FlowOperation { rows[Int(entry.sequence - Self.firstSequence)] }

  private mutating func apply(_ written: FlowOperation) {
    if written.kind.isList { return applyList(written) }
    let stamp = nextStamp
    let operation = reusesIDs || written.kind == .partialCancel ? resolve(written, at: stamp) : written
    resolved?.append(operation)
    // Everything before has been applied, so a target that is not known by then never was.
    let command = operation.command(
      instrument: Self.instrument, account: account, targetStamp: Stamp(stamp.value - 1),
      clientTimeMilliseconds: stamp.milliseconds, expiry: expiry(of: operation, at: stamp))
    apply(command)
  }

  @inline(never) private mutating func applyList(_ written: FlowOperation) {
    let stamp = nextStamp
    var operation = written
    if reusesIDs {
      let orders = written.orders.map { resolve($0, at: stamp) }
      operation = FlowOperation(
        list: written.kind, id: resolve(written, at: stamp).id, account: written.account, orders, line: written.line)
    }
    resolved?.append(operation)
    let list = operation.list(instrument: Self.instrument, account: account, clientTimeMilliseconds: stamp.milliseconds)
    for command in list?.commands ?? [] { apply(command) }
  }

  @inline(__always) private mutating func apply(_ command: EngineCommand) {
    engine.apply(command, at: Dot(origin: Self.origin, sequence: nextSequence), stamp: nextStamp, into: &tape)
    nextSequence += 1
  }

  /// Renames an order or list whose id belonged to one that has ended, and gives a partial cancel its quantity.
  private mutating func resolve(_ operation: FlowOperation, at stamp: Stamp) -> FlowOperation {
    let account = operation.account ?? account
    let name = Name(account: account, id: operation.id)
    var id = otherNames[name] ?? operation.id
    var order: RestingOrder?
    let known = engine.order(account: account, clientOrderID: ClientOrderID(id))
    if let known { order = engine.order(known, asOf: stamp) ?? openOrder(ofList: known, for: operation) }
    if stampsPerRow > 1, let deadline = engine.deadline(of: account), deadline.stamp <= stamp { order = nil }
    if reusesIDs, operation.kind.isOrder || operation.kind.isList, order == nil, known != nil || run != nil {
      id = nextName
      nextName += 1
      otherNames[name] = id
    }
    return operation.resolved(id: id, order: order)
  }

  /// A list keeps its id while one of its orders is open. A partial cancel cannot name a list.
  private func openOrder(ofList entry: Dot, for operation: FlowOperation) -> RestingOrder? {
    guard operation.kind != .partialCancel, row(of: entry).kind.isList else { return nil }
    return row(of: entry).placedOrders(at: entry).compactMap { engine.order($0.dot) }.first
  }

  /// A repeated row is a retry of the same order, so it keeps its first expiry.
  private mutating func expiry(of operation: FlowOperation, at stamp: Stamp) -> Stamp {
    guard operation.timeInForce == .goodTillDate, operation.lifetimeMilliseconds != 0 else { return .zero }
    let name = Name(account: operation.account ?? account, id: operation.id)
    if let first = dated[name], first.lifetime == operation.lifetimeMilliseconds { return first.expiry }
    let expiry = operation.expiry(after: stamp, unit: stampsPerRow)
    if dated[name] == nil { dated[name] = (operation.lifetimeMilliseconds, expiry) }
    return expiry
  }

  /// Whether the entry is an order of a list.
  private func isInList(_ entry: Dot) -> Bool {
    let later = rows[Int(entry.sequence - Self.firstSequence + 1)...].prefix(FlowOperation.Kind.otoco.orderCount)
    return later.enumerated().contains { $0.offset < $0.element.kind.orderCount }
  }

  private mutating func readTape() {
    for event in tape.run(from: tape.start, to: tape.end) {
      counts.add(event)
      if case .rejected(let entry, let reason, _) = event, entry.sequence >= Self.firstSequence {
        if !isInList(entry) { rejections.add(reason, row(of: entry), in: market) }
      } else if case .done(let entry) = event, case .change(let change)? = row(of: entry).terms {
        market.terms = change.terms.applied(to: market.terms)
        market.status = change.tradingStatus ?? market.status
      }
      guard case .filled(let fill) = event else { continue }
      market.lastTradeTicks = fill.priceTicks
      lines.appendDecimal(row(of: fill.maker).id, then: ",")
      lines.appendDecimal(row(of: fill.taker).id, then: ",")
      lines.appendDecimal(fill.priceTicks, then: ",")
      lines.appendDecimal(fill.quantityLots, then: "\n")
    }
  }

  /// The events of a round whose first operation is operation `first`, counted from 0.
  private func eventLines(first: Int) -> [UInt8] {
    func fileID(_ dot: Dot) -> String? {
      guard dot.sequence >= Self.firstSequence else { return nil }
      let operation = row(of: dot)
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

  /// `side,stop,price,qty,id,kind`: the stops that wait.
  package func stopsCSV() -> [UInt8] {
    let stops = engine.stopsCSV(of: Self.instrument) { "\(row(of: $0).id)" }
    return Array(("side,stop,price,qty,id,kind\n" + stops).utf8)
  }
}

extension RestingOrder {
  fileprivate var waitingKind: String {
    if protection.isTakeProfit { return "take-profit" }
    return protection.isTrailing ? "trailing" : type == .limit ? "limit" : "stop"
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

  /// The waiting and held orders, a line each: buys, then sells, in the order of `stops(of:_:)`. A price that an order
  /// lacks stays empty. A stop that tracks shows the price that would trigger it now.
  package func stopsCSV(of instrument: Dot, prefix: String = "", id: (Dot) -> String) -> String {
    var text = ""
    for (side, letter) in [(Side.buy, "B"), (Side.sell, "S")] {
      for order in stops(of: instrument, side) {
        let stop =
          order.isTracking
          ? order.protection.trailingTicks(side, extremeTicks: order.extremeTicks) : order.stopPriceTicks
        let prices = [stop, order.priceTicks].map { $0 == 0 ? "" : "\($0)" }.joined(separator: ",")
        text += "\(prefix)\(letter),\(prices),\(order.openLots),\(id(order.dot)),\(order.waitingKind)\n"
      }
    }
    return text
  }
}
