import ArgumentParser
import CommandSupport
import Formats
import OrderBook
import Primitives
import Workloads

package struct ReplayCommand: ParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "replay",
    abstract: "Run an order flow, or a node's history, through one matching engine.",
    discussion: """
      FILE is CSV with the columns op,id,side,price,qty, in any order; - reads stdin. It may come from a spreadsheet, \
      and be in a zip or gzip file. The usual names and words of other programs work too, such as a column action with \
      add, cancel and modify. If Rialto refuses such a file, it shows the --columns that reads it. Operations:
        L  limit order, good till cancelled
        M  market order (price ignored)
        I  limit order, immediate or cancel
        F  limit order, fill or kill
        TP take-profit: waits until a trade reaches 'stop', from below for a sell
        TS trailing stop, at the distance 'trail_bps'. Without a price, TP and TS
           enter as market orders
        OCO, OTO, OTOCO  a list with this id; its 2 or 3 orders are the next rows
        C  cancel order id; of a list, or an order in one, the whole list
        R  replace order id: this price and open quantity, last in its queue
        A  amend order id: this price, this total quantity (including what has
           traded), or both; an empty field stays as it is. With less quantity
           and nothing else it keeps its queue priority
        P  partial cancel: reduce the open quantity of order id by this much;
           the rest keeps its queue priority
        X  cancel all orders of the account
        K  cancel-after: like X, after 'expire' rows, unless it is renewed
        Q  market order for an 'amount' of the quote asset
        D  deposit an 'amount' of an 'asset' to the 'account'; W withdraws it,
           and Y pays it to 'to_account'. The id may be a word
        U  update the instrument: 'status' (trading, post_only, cancel_only,
           delisted), 'maker_fee', 'taker_fee', 'min_notional' or 'fee_rounding'
        G  set steps and bands: 'price_step', 'quantity_step', 'price_band', or
           one bound such as 'fill_ask_down'; see `rialto instrument set --help`
        N  settings of the 'account': 'frozen' (yes, no), 'maker_fee',
           'taker_fee' or 'max_open_orders'. The word off removes an account's
           fee or cap, a step or a bound
      Side is B or S. Prices and quantities are integers, in ticks and lots, from 1 to 2^62. With --tick and --lot \
      they are decimals; a first row T sets tick and lot in the file instead: T,,,0.01,0.00000001. Output files always \
      use ticks and lots. A cancel or replace of an order that is not open is rejected and counted. The whole file is \
      checked first: a malformed row stops the replay before anything is applied.

      A message file of LOBSTER (time, type, order id, size, price, direction) is recognized by its first row: each \
      execution is replayed as an incoming order.

      Further columns, where a file needs them; an empty field means the default:
        account    the order's account (1); each account has its own ids, and
                   a cancel, replace or amend must name the order's account
        tif        GTC, IOC, FOK or GTD, for L, M, TP and TS
        expire     with GTD: the order expires before the row that comes this many
                   rows later (on a cluster: after this many milliseconds)
        display    iceberg: how much of the quantity the book shows; at least
                   a thousandth of it
        stop       trigger price: L becomes a stop-limit order, M a stop order,
                   which waits until a trade reaches the price
        trail_bps  for TS and TP: the distance in basis points, 10 to 2000; 'stop'
                   is then optional, and says when tracking begins
        stp        self-trade prevention: none, cancel_newest, cancel_oldest,
                   cancel_both or decrement
        post_only  1: rejected if it would trade at once
      An invalid order (a display above its quantity) is rejected and counted.

      An iceberg that shows 5 of 20, and a sell stop that the last row triggers:
        op,id,side,price,qty,display,stop
        L,1,B,99,20,5,
        M,2,S,,4,,99
        L,3,S,99,8,,

      A bracket buys at 100, and then sells at 110 or 1.5 % below the highest trade:
        op,id,side,price,qty,stop,trail_bps
        OTOCO,1,,,,,
        L,2,B,100,5,,
        TP,3,S,,5,110,
        TS,4,S,,5,,150

      A row T with the columns base and quote defines a funded instrument. The result then has balances and an audit:
        op,id,side,price,qty,account,asset,amount,base,quote,taker_fee
        T,,,0.01,0.00000001,,,,BTC,USD,0.002
        D,d1,,,,7,BTC,1,,,
        D,d2,,,,8,USD,1000,,,
        L,1,S,60000,0.5,7,,,,,
        Q,2,B,,,8,,600,,,

      FILE may be a node's data directory, whether the node runs or not: then its log is replayed up to --until. The \
      output shows the book at that point, its hash, the counts of entries and fills, and the checkpoints around it. \
      Output files use ticks and lots; orders are identified by their entry ids.

      Examples:
        rialto replay rialto-cluster/n1 --until 2026-11-21T22:19:07Z
        rialto replay data --until 2-1841 --book book.csv --json
        rialto replay orders.csv
        rialto replay orders.csv --trades trades.csv --book book.csv --json
        rialto replay orders.csv --events events.csv --stops stops.csv
        rialto replay prices-in-dollars.csv --tick 0.01 --lot 0.00000001
        rialto replay other-engine.csv --columns qty=units,add=A,cancel=X
        rialto flow random --mix all --count 5000 --out - | rialto replay -

      Exit codes: 0 done; 1 the audit fails; 2 error (no such file, malformed file, too little memory, \
      output that cannot be written).
      """)

  @Argument(
    help: "CSV file of operations, - for stdin; or a node's data directory.", completion: .file(extensions: ["csv"]))
  var file: String
  @OptionGroup var outputs: ReplayOutputs
  @Option(
    help: ArgumentHelp(
      """
      For a directory: the last entry to apply, as a timestamp, timestamp@origin, an entry id, a time, or 'final'. \
      (default: final)
      """,
      valueName: "position"))
  var until: String?
  @Option(help: "For a directory: the member list of the cluster. (default: genesis.json in it or above it)")
  var genesis: String?
  @OptionGroup(title: "Flow files") var flowFile: FlowFileOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  package init() {}

  package func review(_ options: inout OptionReview) {
    options.doubtsStamps(of: "until")
    options.ignores(
      "format", "tick", "lot", "columns", "time-format", "reuse-ids", if: DataDirectory.isDirectory(file),
      "with a node's directory")
  }

  package func run() throws {
    if DataDirectory.isDirectory(file) {
      guard outputs.events == nil else {
        throw CommandError("--events is for files of operations", advice: "see `rialto log \(file)` for entries")
      }
      return try ReplayDirectory(
        directory: file, until: until ?? "final", genesis: genesis, outputs: outputs, json: json
      ).run()
    }
    guard until == nil, genesis == nil else {
      throw CommandError("--until and --genesis are for a node's directory", advice: "\(file) is not one")
    }
    try outputs.check(inputs: [file])
    let content = try flowFile.read(file)
    let operations = content.operations
    let memory = try ReplayMemory(operations, file: file, reusesIDs: flowFile.reuseIds)
    let files = try outputs.opened()
    var replay = Replay(reusesIDs: flowFile.reuseIds, units: content.units)
    let start = ContinuousClock.now
    try replay.run(
      operations, checkMemory: memory.check, trades: files.trades.map { file in { try file.write($0) } },
      events: files.events.map { file in { try file.write($0) } })
    let duration = ContinuousClock.now - start
    let bookHash = replay.bookHash()
    try files.book?.write(replay.bookCSV())
    try files.stops?.write(replay.stopsCSV())
    try files.commit()
    for note in replay.rejections.notes(reusesIDs: flowFile.reuseIds) {
      Output.note("\(file == "-" ? "stdin" : file):\(note)")
    }
    let (balances, audits) = (replay.balances, replay.audit())
    if json {
      var line = report(replay, operations.count, duration, bookHash)
      line.add(balances, audits)
      Output.result(line.text)
    } else {
      outputs.show(summary(replay, operations.count, duration, bookHash) + LedgerText.summary(balances, audits))
    }
    if !audits.allSatisfy(\.isConserved) { throw ExitCode.notGood }
  }

  private func report(_ replay: borrowing Replay, _ count: Int, _ duration: Duration, _ bookHash: Hash256) -> JSONLine {
    let counts = replay.counts
    return JSONLine([
      "operations": count, "seconds": duration, "operations_per_second": duration.perSecond(count),
      "trades": counts.trades, "traded_quantity": counts.tradedLots, "accepted": counts.accepted,
      "cancelled": counts.cancelled.total, "cancelled_by_reason": counts.cancelled.json, "expired": counts.expired,
      "triggered": counts.triggered, "refreshed": counts.refreshed, "reduced_quantity": counts.reducedLots,
      "rejected": counts.rejected.total, "rejected_by_reason": counts.rejected.json,
      "resting_orders": replay.restingOrders, "waiting_stops": replay.waitingStops,
      "trades_hash": replay.tradesHash().description, "book_hash": bookHash.description,
    ])
  }

  /// Leaves out rare counts that are zero.
  private func summary(
    _ replay: borrowing Replay, _ count: Int, _ duration: Duration, _ bookHash: Hash256
  ) -> [String] {
    let counts = replay.counts
    var table = TextTable([("operations", .left), (count.grouped, .left)])
    table.add(["time", "\(duration.short), \(duration.perSecond(count).short)/s"])
    table.add(["trades", "\(counts.trades.grouped), quantity \(counts.tradedLots.grouped)"])
    table.add(["accepted", counts.accepted.grouped])
    table.add(["cancelled", counts.cancelled.text])
    table.add(["rejected", counts.rejected.text])
    if counts.expired > 0 { table.add(["expired", counts.expired.grouped]) }
    if counts.triggered > 0 { table.add(["triggered stops", counts.triggered.grouped]) }
    if counts.refreshed > 0 { table.add(["refreshed icebergs", counts.refreshed.grouped]) }
    if counts.reducedLots > 0 { table.add(["reduced quantity", counts.reducedLots.grouped]) }
    table.add(["resting orders", replay.restingOrders.grouped])
    if replay.waitingStops > 0 { table.add(["waiting stops", replay.waitingStops.grouped]) }
    table.add(["trades hash", replay.tradesHash().description])
    table.add(["book hash", bookHash.description])
    return table.lines
  }
}

/// The options for the files that a replay writes in addition to its summary.
struct ReplayOutputs: ParsableArguments {
  @Option(help: ArgumentHelp("Write the trades (maker,taker,price,qty) to this file.", valueName: "out.csv"))
  var trades: String?
  @Option(
    help: ArgumentHelp(
      "Write the final book (side,price,orders,qty), displayed quantities only, to this file.", valueName: "out.csv"))
  var book: String?
  @Option(
    help: ArgumentHelp(
      "Write the stops that are still untriggered at the end (side,stop,price,qty,id,kind) to this file.",
      valueName: "out.csv"))
  var stops: String?
  @Option(help: ArgumentHelp("Write all events, one per line, to this file.", valueName: "out.csv"))
  var events: String?

  func validate() throws {
    let files = [("--trades", trades), ("--book", book), ("--stops", stops), ("--events", events)]
    for (index, (name, file)) in files.enumerated() {
      guard let file, let other = files[..<index].first(where: { $0.1 == file }) else { continue }
      throw ValidationError("\(other.0) and \(name) name the same file.")
    }
  }

  func check(inputs: [String]) throws {
    try OutputPaths.check(["--trades": trades, "--book": book, "--stops": stops, "--events": events], inputs: inputs)
  }

  struct Opened {
    let trades, book, stops, events: OutputFile?

    func commit() throws { for file in [trades, book, stops, events] { try file?.commit() } }
  }

  /// Before the work: what cannot be written fails here rather than after it.
  func opened() throws -> Opened {
    Opened(
      trades: try trades.map(OutputFile.init), book: try book.map(OutputFile.init),
      stops: try stops.map(OutputFile.init), events: try events.map(OutputFile.init))
  }

  /// A summary for people: on stdout, unless a file is written there.
  func show(_ lines: [String]) {
    lines.forEach([trades, book, stops, events].contains("-") ? Output.note : { Output.result($0) })
  }
}
