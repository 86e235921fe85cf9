import ArgumentParser
import CommandSupport
import EventLog
import Formats
import Inspect
import OrderBook
import Primitives
import Provisioning
import Replica
import Workloads

/// Implements `rialto replay DIR`: replays a node's log up to a given position.
struct ReplayDirectory {
  var directory: String
  var until: String
  var genesis: String?
  var outputs: ReplayOutputs
  var json: Bool
  static let levelsShown = 10

  private struct Observer: HistoryObserver {
    var trades: (([UInt8]) throws -> Void)?
    var lastEntry: Dot?
    private var lines = ""

    init(trades: (([UInt8]) throws -> Void)?) { self.trades = trades }

    mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) throws {
      lastEntry = dot
      guard trades != nil else { return }
      for event in events {
        guard case .filled(let fill) = event else { continue }
        lines += "\(fill.maker),\(fill.taker),\(fill.priceTicks),\(fill.quantityLots)\n"
      }
      if lines.utf8.count > 64 * 1024 { try flush() }
    }

    mutating func flush() throws {
      try trades?(Array(lines.utf8))
      lines = ""
    }
  }

  func run() throws {
    guard let place = HistoryPosition(until) else {
      throw CommandError("--until \(until) is not a position in a log", advice: HistoryPosition.advice)
    }
    try outputs.check(inputs: genesis.map { [$0] } ?? GenesisFile.paths(near: directory))
    let file = try DataDirectory.open(directory, genesis: genesis)
    let files = try outputs.opened()
    let key = try place.key(in: file)
    let final = try file.finalStamp()
    let start = try file.start()
    if let start, key.stamp < start.info.lastStamp {
      throw CommandError(
        "the log is kept only from \(EntryText.time(seconds: start.info.number)) on",
        advice: "give a later position, or a node that keeps more (--retain)")
    }
    let began = ContinuousClock.now
    try files.trades?.write(Array("maker,taker,price,qty\n".utf8))
    var observer = Observer(trades: files.trades.map { file in { try file.write($0) } })
    var replay = try file.replay(from: start, finalThrough: final, until: key)
    let damages = try replay.read(file, &observer)
    try observer.flush()
    let duration = ContinuousClock.now - began
    if let first = damages.first, !replay.isDone {
      throw CommandError(
        "the log is damaged: \(first)", advice: "see `rialto verify \(directory)`; nothing after it can be derived")
    }
    let result = Result(
      file: file, final: final, entry: observer.lastEntry, start: start?.info.number, duration: duration,
      bookHash: replay.bookHash())
    var ledger: (balances: [Balance], audits: [AssetAudit]) = ([], [])
    try replay.withBook { book in
      ledger = (book.allBalances, book.auditFunds())
      var (levels, stops) = ("symbol,side,price,orders,qty\n", "symbol,side,stop,price,qty,id,kind\n")
      for (dot, instrument) in book.instruments {
        let prefix = instrument.symbol.description.csvField + ","
        if files.book != nil { levels += book.levelsCSV(of: dot, prefix: prefix) }
        if files.stops != nil { stops += book.stopsCSV(of: dot, prefix: prefix) { "\($0)" } }
      }
      try files.book?.write(Array(levels.utf8))
      try files.stops?.write(Array(stops.utf8))
    }
    try files.commit()
    if json {
      var line = line(result, replay)
      line.add(ledger.balances, ledger.audits)
      Output.result(line.text)
    } else {
      outputs.show(lines(result, &replay) + LedgerText.summary(ledger.balances, ledger.audits))
    }
    if !ledger.audits.allSatisfy(\.isConserved) { throw ExitCode.notGood }
  }

  private struct Result {
    var file: NodeFile
    var final: Stamp
    var entry: Dot?
    var start: UInt64?
    var duration: Duration
    var bookHash: Hash256
  }

  /// The checkpoint that the file has next after what was applied.
  private func next(_ result: Result, after number: UInt64) -> Checkpoint? {
    (try? result.file.store.checkpoints())?.first { $0.number > number && $0.isSound }?.checkpoint
  }

  private func line(_ result: Result, _ replay: borrowing HistoryReplay) -> JSONLine {
    let newest = replay.checkpoints.newest
    return JSONLine([
      "node": result.file.nodeName, "until": until, "stamp": replay.lastKey.stamp.description,
      "origin": replay.lastKey.origin.value, "entry": result.entry?.description,
      "final": isFinal(replay.lastKey, result), "entries": replay.entries, "orders": replay.orders,
      "fills": replay.fills, "resting_orders": replay.restingOrders, "waiting_stops": replay.waitingStops,
      "book_hash": result.bookHash.description, "checkpoint": newest.map(Self.line),
      "next_checkpoint": next(result, after: newest?.number ?? 0).map(Self.line), "from_snapshot": result.start,
      "seconds": result.duration,
    ])
  }

  private func isFinal(_ key: OrderKey, _ result: Result) -> Bool {
    key.stamp <= result.final || key <= result.file.store.historyPosition
  }

  private static func line(_ checkpoint: Checkpoint) -> JSONLine {
    JSONLine([
      "number": checkpoint.number, "hash": checkpoint.hash.description, "book_hash": checkpoint.bookHash.description,
      "fills": checkpoint.fills,
    ])
  }

  private func lines(_ result: Result, _ replay: inout HistoryReplay) -> [String] {
    var table = TextTable([("node", .left), ("\(result.file.nodeName ?? "unknown"), \(directory)", .left)])
    let isFinal = isFinal(replay.lastKey, result)
    table.add([
      "until", "\(replay.lastKey)\(result.entry.map { ", entry \($0)" } ?? ""), \(isFinal ? "final" : "tentative")",
    ])
    if let start = result.start { table.add(["from", SnapshotInfo.name(start)]) }
    table.add(["entries", replay.entries.grouped])
    table.add(["orders", replay.orders.grouped])
    table.add(["fills", replay.fills.grouped])
    table.add(["resting orders", replay.restingOrders.grouped])
    if replay.waitingStops > 0 { table.add(["waiting stops", replay.waitingStops.grouped]) }
    table.add(["book hash", result.bookHash.description])
    let newest = replay.checkpoints.newest
    if let newest { table.add(["checkpoint", "\(EntryText.time(seconds: newest.number)) \(newest.hash)"]) }
    if let next = next(result, after: newest?.number ?? 0) {
      table.add(["next one", "\(EntryText.time(seconds: next.number)) \(next.hash)"])
    }
    table.add(["time", result.duration.short])
    var lines = table.lines
    replay.withBook { book in
      for (dot, instrument) in book.instruments {
        lines += ["", "\(instrument.symbol)"]
        var levels = TextTable([("bid", .right), ("quantity", .right), ("ask", .right), ("quantity", .right)])
        let sides = [
          book.levels(of: dot, .buy, limit: Self.levelsShown), book.levels(of: dot, .sell, limit: Self.levelsShown),
        ]
        .map { $0.map { [instrument.tick.decimal($0.priceTicks), instrument.lot.decimal($0.quantityLots)] } }
        for row in 0..<max(sides[0].count, sides[1].count) {
          levels.add(sides.flatMap { row < $0.count ? $0[row] : ["", ""] })
        }
        lines += levels.lines
      }
    }
    return lines
  }

}
