import ArgumentParser
import ClusterCommands
import CommandSupport
import Flow
import Foundation
import Server
import TraderCommands

struct DemoCommand: AsyncParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "demo", abstract: "Run an exchange with live markets and funded accounts, until Ctrl-C.",
    discussion: """
      Starts the nodes, three funded markets, a web page with the HTTP and WebSocket API, and a FIX listener on any \
      free port. Then it prints commands to try. The page draws the nodes with their gossip links and books.

      Accounts 1 to 9 are yours; to trade for account 7, use demo-7 as both API key and secret. Each node has a market \
      maker (accounts from 101) and a taker (from 201). A maker's quotes are cancelled \
      \(DemoTraders.cancelAfterSeconds) seconds after its node fails. Account 0 receives the fees, and its key demo-0 \
      is the admin. A price band ensures that an order fills at most \(DemoMarket.bandPercent) % worse than the last \
      trade.

      With --market the demo trades your pairs instead. The price of a pair either replays a file of candles or trades \
      (CSV or JSON, also in a zip or gzip file), or moves at random around a price that you give. Recorded data from \
      before --from appears as the market's history, in candles and tickers. Recorded markets have one maker (account \
      \(PathDesk.maker)), one taker (account \(PathDesk.taker)), and no price band. Your own fills count in candles \
      and can trigger stops, but the price then returns to the recording. When the last file ends, or on Ctrl-C, the \
      demo prints the trading profit of accounts 1 to 9. See docs/bots.md.

      With --faults the API fails now and then, so that you can test a bot's error handling: it returns 429 or 503, \
      returns -1007 for an order that it did place, and closes streams. The demo prints each fault. At its end it \
      lists the requests that ignored Retry-After and the orders that look doubled, or that Binance would place \
      twice. The page and FIX get no faults.

      Other commands find the demo without --to or --dir. If several demos are running, or the current directory \
      contains a rialto-cluster, choose one with RIALTO_CLUSTER.

      The nodes' files are in TMPDIR or /var/tmp. A node whose database reaches \(fileMegabytesDefault) MiB restarts \
      from a snapshot and discards its old trades. However the demo ends, its nodes stop and their files are deleted.

      Examples:
        rialto demo
        rialto demo --nodes 9
        rialto demo --faults
        rialto demo --port 0 --json
        rialto demo --market BTC-USDT=day.zip --from 2025-01-02T14:00 --speed 60
        rialto demo --market SOL-USDT@150

      Exit codes: 0 the demo was stopped by a signal, or its recordings have ended; 2 error.
      """)

  private static let fileMegabytesDefault = 256
  static let nodeCounts = 3...9

  @Option(help: "Number of nodes, 3 to 9.") var nodes = 3
  @Option(
    help: "Port of the web page on 127.0.0.1; if it is in use, the next free port is chosen. 0 means any free port.")
  var port: UInt16 = 8080
  @Option(
    help: ArgumentHelp(
      """
      A market to run instead of the default three: PAIR=FILE or PAIR@PRICE. Up to \(MarketOption.pairsMax) pairs with \
      one quote asset. Repeat a pair to concatenate its files.
      """, valueName: "market"), transform: MarketOption.init)
  var market: [MarketOption] = []
  @Option(
    help: ArgumentHelp(
      "Where in the recording to start: ISO 8601 (UTC by default) or Unix time. By default the middle of the files.",
      valueName: "time"), transform: Self.time)
  var from: Int64?
  @Option(
    help: ArgumentHelp(
      """
      What the files' columns mean, where Rialto does not know them: pairs of Rialto's name and the file's, such as \
      volume=vol,time=day; or a name for each column in turn, such as time,skip,price,volume.
      """, valueName: "names"))
  var columns: String?
  @Option(
    help: ArgumentHelp(
      "The form of the files' times: s, ms, us, ns, or a pattern such as '%d/%m/%Y %H:%M'.", valueName: "form"))
  var timeFormat: String?
  @Option(help: "Playback speed of the files, as a multiple of real time: 1 to 3600. (default: 1)") var speed: Int64?
  @Flag(help: "Inject faults into the HTTP and WebSocket API, and report how bots handle them.") var faults = false
  @Flag(
    help: """
      Print one line of JSON on stdout once the markets trade; with --market or --faults, a second line with the \
      results at the end.
      """
  )
  var json = false
  @Option(help: .hidden) var fileMegabytes = fileMegabytesDefault

  func validate() throws {
    guard Self.nodeCounts.contains(nodes) else {
      throw ValidationError("--nodes must be between 3 and 9. For other sizes, use `rialto cluster up`.")
    }
    guard (1...1_000_000).contains(fileMegabytes) else {
      throw ValidationError("--file-megabytes must be between 1 and 1,000,000.")
    }
    guard Playback.speeds.contains(speed ?? 1) else { throw ValidationError("--speed must be between 1 and 3600.") }
    let given = [
      ("from", from != nil), ("speed", speed != nil), ("columns", columns != nil), ("time-format", timeFormat != nil),
    ]
    if let option = given.first(where: { $0.1 }), !market.contains(where: { $0.path != nil }) {
      throw ValidationError("--\(option.0) needs a recording: add --market PAIR=FILE.")
    }
    _ = try MarketOption.byPair(market)
  }

  private static func time(_ text: String) throws -> Int64 {
    guard let time = RecordedTime(text) else { throw ValidationError("Give \(RecordedTime.forms).") }
    return time.nanoseconds / 1_000_000
  }

  /// Reads the files.
  /// - Returns: no playback if there are none.
  func markets() throws -> (markets: [DemoMarket], playback: Playback?) {
    guard !market.isEmpty else { return (DemoMarket.defaults, nil) }
    let reading = try FileReading.given(columns: columns, timeFormat: timeFormat)
    let pairs = try MarketOption.byPair(market).map { options in
      let files = options.compactMap(\.path)
      return (option: options[0], path: files.isEmpty ? nil : try MarketFiles.read(files, of: options[0].pair, reading))
    }
    let paths = pairs.compactMap { option, path in path.map { (option.pair, $0) } }
    let playback = paths.isEmpty ? nil : try Playback(paths, from: from, speed: speed ?? 1)
    let markets = pairs.map { option, path in
      let price = if case .price(let price) = option.source { price } else { path?.price(at: playback?.from ?? 0) ?? 0 }
      return DemoMarket(option, price: price, path: path)
    }
    return (markets, playback)
  }

  func run() async throws {
    ConnectionLimits.raiseFilesMax()
    let (markets, playback) = try markets()
    Output.progress("starting \(nodes) nodes…")
    let directory = try await DemoDirectory()
    let cluster = LocalCluster(directory: directory.cluster)
    let demo = DemoRun(options: self, cluster: cluster, markets: markets, playback: playback)
    do {
      try await StopSignals.cancelling {
        try await demo.run()
      } cleanUp: { isInterrupted in
        Output.progress("")
        // Wait for a command that is starting a node, and keep later ones out.
        try? directory.cluster.claim()
        let results = await demo.results()
        await cluster.end(removing: true)
        directory.dismissJanitor()
        if isInterrupted || results != nil {
          Output.note("the demo has ended; its nodes are stopped and their files deleted")
        }
        if let report = demo.faultReport { return try report.print(after: results, asJSON: json) }
        try results?.get().print(asJSON: json)
      }
    } catch let code as ExitCode where code == .notGood {
      // A signal is the usual way to end a demo.
    }
  }
}
