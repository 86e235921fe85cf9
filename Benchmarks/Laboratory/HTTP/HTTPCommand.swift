import ArgumentParser
import CommandSupport
import Experiments
import Formats
import Load
import Measuring
import PeerSystems
import RialtoClient
import Server
import Workloads

extension BenchCommand {
  enum HTTPPart: String, CaseIterable, ExpressibleByArgument, Sendable {
    case latency, rate, fix, followers, nginx
  }

  struct HTTP: AsyncParsableCommand, ReviewsOptions {
    static let configuration = CommandConfiguration(
      commandName: "http",
      abstract: "Measure the gateway: throughput over HTTP and FIX, added latency, and the cost of WebSockets.",
      discussion: """
        Starts three nodes; the first one has a gateway. Each order over HTTP comes from a random one of --accounts, \
        with that account's key and a random client order id of 32 characters. Parts, each of which --skip leaves out:
          latency    one order at a time until it is final: over HTTP and over
                     the native protocol, alternately
          rate       signed orders, one in flight on each of --connections; an
                     order counts when it is answered as final
          fix        latency and rate over FIX too: the same orders, as many
                     in flight, and a session for each account; an order counts
                     when it rests or is closed, and all reports are read
          followers  peak throughput of `bench replicate --workload paired`,
                     alternately without and with --sockets WebSockets that
                     follow the book every 100 ms; a tenth of them never read
          nginx      the requests of latency and rate, to one nginx process
                     that answers each with the same text

        nginx comes from Scripts/peers, or is on the PATH.

        Goals: HTTP adds at most 0.3 ms to the native protocol's latency (p50). Followers lower the throughput by at \
        most 10 %. FIX is at least as fast as HTTP. A missed goal is shown, but is a failure only with --strict. A \
        skipped part is null in the JSON.

        \(HTTPReport.fields.help)

        Examples:
          rialto bench http
          rialto bench http --skip followers --skip nginx --json

        Exit codes: 0 done; 1 an order was refused or not final, a follower received nothing, the nodes do not hold \
        the same book at the end, or the run was interrupted; 2 the benchmark could not run.
        """)

    @Option(help: "How long each rate is measured.") var seconds = 10
    @Option(help: "Seconds of load before that, which do not count.") var warmUp = 2
    @Option(help: "Connections that send orders.") var connections = 512
    @Option(help: "Accounts that trade over HTTP and FIX.") var accounts = 1_000
    @Option(help: "Single orders over each protocol.") var orders = 2_000
    @Option(help: "WebSockets that follow the book.") var sockets = 1_000
    @Option(help: "Rounds of native orders without and with followers.") var rounds = 3
    @Option(
      name: .customLong("skip"),
      help: ArgumentHelp("Leave a part out: latency, rate, fix, followers or nginx; once for each.", valueName: "part"))
    var skipped: [HTTPPart] = []
    @Option(help: .program) var program: String?
    @Option(help: .peers) var peers: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: .directory) var dir: String?
    @Flag(help: .strict) var strict = false
    @OptionGroup var output: BenchOutput

    func validate() throws {
      try require("--seconds", seconds, in: 1...3_600)
      try require("--warm-up", warmUp, in: 0...3_600)
      try require("--connections", connections, in: 1...8_000)
      try require("--accounts", accounts, in: 1...30_000)
      try require("--orders", orders, in: 1...1_000_000)
      try require("--sockets", sockets, in: 1...8_000)
      try require("--rounds", rounds, in: 1...100)
      try require(program: program, "--program")
    }

    func review(_ options: inout OptionReview) {
      func skips(_ parts: HTTPPart...) -> Bool { parts.allSatisfy(skipped.contains) }
      options.ignores("sockets", "rounds", if: skips(.followers), "on the parts that --skip leaves")
      options.ignores("peers", if: skips(.nginx), "on the parts that --skip leaves")
      options.ignores("orders", if: skips(.latency, .nginx), "on the parts that --skip leaves")
      options.ignores("connections", if: skips(.rate, .nginx), "on the parts that --skip leaves")
      options.ignores("seconds", "warm-up", if: skips(.rate, .nginx, .followers), "on the parts that --skip leaves")
    }

    private func measuresFIX() throws -> Bool {
      guard !skipped.contains(.fix), ![.latency, .rate].allSatisfy(skipped.contains) else { return false }
      guard accounts <= FIXChannel.sessionsMax else {
        Output.note("FIX is left out: each account needs a session, and \(FIXChannel.sessionsMax.grouped) is the most")
        return false
      }
      guard let program else { return true }
      let help = try BenchChild("the options of --program", executable: program, ["node", "--help"])
      while let line = try? help.nextLine() { if line.contains("--fix ") { return true } }
      Output.note("FIX is left out: \(program) does not have it")
      return false
    }

    func run() async throws {
      try await output.report(seed: seed, isStrict: strict) {
        ConnectionLimits.raiseFilesMax()
        let path = dir ?? Scratch.temporary
        let nginx =
          skipped.contains(.nginx)
          ? nil : try NginxServer(programs: PeerPrograms(directory: peers), directory: path + "/nginx")
        let keys = SignedOrders.keys(accounts: accounts, seed: seed)
        let keyFile = Scratch.temporary + ".keys"
        try SecretFile.replace(keyFile, keys.map { AccountKeyFile.line($0) + "\n" }.joined())
        let limit = "2000000000"
        let http = ["--http", "127.0.0.1:0", "--requests-per-minute", limit, "--orders-per-ten-seconds", limit]
        let fix = try measuresFIX() ? ["--fix", "127.0.0.1:0"] : []
        var experiment = Experiment(seed: seed, directory: dir, program: program)
        experiment.peers = nginx.map { [$0] } ?? []
        experiment.further = { $0 == "n1" ? http + fix + ["--keys", keyFile] : [] }
        return try await experiment.run {
          try await HTTPRun(options: self, cluster: $0, keys: keys, nginx: nginx).run()
        }
      }
    }
  }
}

struct HTTPRun {
  private static let block = 100
  /// FIX takes few turns at single orders, because all its sessions log on for each.
  private static let fixTurns = 4
  private static let historySeconds = 30

  private typealias FIXPort = (address: Address, orders: FIXOrders)

  let options: BenchCommand.HTTP
  let cluster: BenchCluster
  let keys: [AccountKey]
  let nginx: NginxServer?

  func run() async throws -> HTTPReport {
    let instrument = try await cluster.instrument()
    guard let process = cluster.nodes.process(cluster.names[0]), let gateway = process.http.flatMap({ Address($0) })
    else {
      throw CommandError("the first node has no gateway")
    }
    var report = HTTPReport(accounts: keys.count, connections: options.connections, sockets: options.sockets)
    let orders = SignedOrders(instrument, keys: keys, seed: options.seed)
    let answer = try await onThread { try orders.openSessions(at: gateway) }
    let fix: FIXPort? = process.fix.flatMap { Address($0) }.map {
      ($0, FIXOrders(instrument, keys: keys, seed: options.seed))
    }
    if !options.skipped.contains(.latency) { report.latency = try await latency(gateway, orders, fix) }
    if !options.skipped.contains(.rate) {
      Output.note("signed orders on \(options.connections.counted("connection"))")
      report.rate = try await rate(gateway, process.pid, orders, repeats: false)
    }
    try await cluster.statuses()
    report.historyBehind = cluster.historyBehind
    if let fix, !options.skipped.contains(.rate) {
      report.fixRate = try await rate(fix, process.pid, inFlight: report.fixInFlight)
    }
    if let nginx {
      Output.note("the same to nginx")
      let address = Address(host: "127.0.0.1", port: try await nginx.start(answer: answer))
      let (socket, request) = (try HTTPSockets(address, count: 1), orders.next())
      let single = try await Timing.repeated(options.orders) { _ = try socket.ask(request) }
      report.nginx = (try await rate(address, nginx.pids[0], orders, repeats: true), single.median / 1_000)
      nginx.stop()
    }
    // Last: it leaves the history tables far behind.
    if !options.skipped.contains(.followers) { try await followers(gateway, &report) }
    report.failures += try await cluster.disagreement()
    report.bookHash = try await cluster.status(cluster.names[0])?.bookHash ?? ""
    return report
  }

  private func latency(
    _ gateway: Address, _ orders: SignedOrders, _ fix: FIXPort?
  ) async throws -> HTTPReport.Times {
    Output.note("one order at a time: \(options.orders.grouped) over each protocol")
    let trader = try await cluster.singleOrders(seed: options.seed)
    let socket = try HTTPSockets(gateway, count: 1)
    var times = HTTPReport.Times()
    // The first block of each warms up.
    for done in stride(from: -Self.block, to: options.orders, by: Self.block) {
      let count = min(Self.block, options.orders - done)
      times.native += try await trader.trade(count).map(\.final)
      times.http += try await Timing.repeated(count) {
        let answer = try socket.ask(orders.next())
        guard answer.isFinalOrder else { throw BenchFailure("an order was answered with \(answer.text)") }
      }
      if done < 0 { times = HTTPReport.Times() }
      let due = times.http.count - times.fix.count
      guard let fix, due * Self.fixTurns >= options.orders || times.http.count == options.orders else { continue }
      times.fix += try await FIXChannel.with(fix.orders, at: fix.address) {
        try ClosedLoop.latencies(of: $0, count: Self.block + due)
      }.suffix(due)
    }
    return times
  }

  private func rate(_ fix: FIXPort, _ pid: Int32, inFlight: Int) async throws -> ServerRate {
    Output.note("the same over FIX, on \(keys.count.counted("session"))")
    // FIX should not pay for the tables of HTTP's orders.
    _ = try await poll(seconds: Self.historySeconds, everyMilliseconds: 200) {
      try await cluster.statuses(isBrief: true).allSatisfy { $0.auditLag == 0 } ? true : nil
    }
    return try await FIXChannel.with(fix.orders, at: fix.address) { [options] in
      try ClosedLoop.rate(of: $0, pid: pid, inFlight: inFlight, warmUp: options.warmUp, seconds: options.seconds)
    }
  }

  private func rate(_ address: Address, _ pid: Int32, _ orders: SignedOrders, repeats: Bool) async throws -> ServerRate
  {
    try await onThread { [options] in
      let channel = try HTTPChannel(
        address, connections: options.connections, order: repeats ? orders.repeating() : { orders.next() })
      return try ClosedLoop.rate(
        of: channel, pid: pid, inFlight: options.connections, warmUp: options.warmUp, seconds: options.seconds)
    }
  }

  private func followers(_ gateway: Address, _ report: inout HTTPReport) async throws {
    var bytes = Int.max
    for round in 1...options.rounds {
      Output.note("round \(round) of \(options.rounds): the native flow without and with followers")
      var rates = (without: UInt64(0), with: UInt64(0))
      // Nodes slow down as their history grows, so neither side is always the later one.
      for isFollowed in round % 2 == 1 ? [false, true] : [true, false] {
        guard isFollowed else {
          rates.without = try await nativeRate(&report)
          continue
        }
        let followers = try BookFollowers(
          gateway, stream: "btcusd@depth@100ms", count: options.sockets, stalled: report.stalled)
        let reader = Task { try await onThread { try followers.read() } }
        defer { followers.stop() }
        rates.with = try await nativeRate(&report)
        followers.stop()
        bytes = min(bytes, try await reader.value)
      }
      report.rounds.append(rates)
    }
    report.bytesPerSocketMin = bytes
    if bytes == 0 { report.failures.append("a WebSocket that follows the book received nothing") }
  }

  private func nativeRate(_ report: inout HTTPReport) async throws -> UInt64 {
    var plan = try BenchCommand.Replicate.parse(["--workload", "paired", "--no-latency", "--no-drain"])
    (plan.seconds, plan.warmUp, plan.seed) = (options.seconds, options.warmUp, options.seed)
    let result = try await ReplicateRun(plan: plan, cluster: cluster).run()
    report.failures += result.failures
    report.followedTables = result.runs[0].tables
    return UInt64(result.runs[0].ordersPerSecond)
  }
}
