import ArgumentParser
import Commands
import Foundation
import PeerSystems
import RialtoClient
import Server
import Synchronization
import Workloads

extension BenchCommand {
  enum HTTPPart: String, CaseIterable, ExpressibleByArgument, Sendable {
    case latency, rate, followers, nginx
  }

  struct HTTP: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "http",
      abstract: "Measure the gateway: signed orders a second, added latency, and what followers cost.",
      discussion: """
        Starts three nodes; the first one has a gateway. Parts, each of which --skip leaves out:
          latency    one order at a time until it is final: over HTTP and over
                     the native protocol, in turns
          rate       signed orders, one under way on each of --connections; an
                     order counts when it is answered as final
          followers  the peak of the native flow of `bench replicate`, in turns
                     without and with --sockets WebSockets that follow the book
                     every 100 ms, a tenth of which never read
          nginx      the requests of latency and rate, to one nginx process
                     that answers each with the same text

        nginx comes from Scripts/peers, or is on the PATH.

        Goals: 15,000 orders a second; 0.3 ms more than the native protocol (p50); followers cost at most a tenth. A \
        goal that is missed is shown, and is a failure with --strict only.

        Fields of --json, times in microseconds; null for a part that was left out:
          latency    native_p50_us, native_p99_us, http_p50_us, http_p99_us,
                     added_p50_us
          rate       connections, orders_per_second, p50_us, p99_us,
                     cpu_ns_per_order (of the process with node and gateway)
          nginx      as rate, and single_p50_us (one request at a time)
          followers  sockets, stalled, orders_per_second_without and
                     orders_per_second_with (medians), cost_per_mille (median of
                     the rounds), bytes_per_socket_min, workload
          workload   of latency and rate
          goals      each: name, limit, value, met
          book_hash  of all nodes, at the end
          failures   what must hold and did not; good: whether there is none

        Examples:
          rialto bench http
          rialto bench http --skip followers --skip nginx --json

        Exit codes: 0 done; 1 an order was refused or not final, a follower heard nothing, the nodes do not hold the \
        same book at the end, or the run was interrupted; 2 could not.
        """)

    @Option(help: "How long each rate is measured.") var seconds = 10
    @Option(help: "Before that.") var warmUp = 2
    @Option(help: "Connections that send orders.") var connections = 512
    @Option(help: "Single orders over each protocol.") var orders = 2_000
    @Option(help: "WebSockets that follow the book.") var sockets = 1_000
    @Option(help: "Turns of the native flow without and with followers.") var rounds = 3
    @Option(
      name: .customLong("skip"),
      help: ArgumentHelp("Leave a part out: latency, rate, followers or nginx; once for each.", valueName: "part"))
    var skipped: [HTTPPart] = []
    @Option(help: "Where Scripts/peers has put the programs. (default: rialto-peers in the user's cache directory)")
    var peers: String?
    @Option(help: "Seed of the orders.") var seed: UInt64 = 1
    @Option(help: "Directory for all files, kept; without it, a temporary one that is removed.") var dir: String?
    @Flag(help: "A goal that is missed is a failure.") var strict = false
    @Flag(help: "Print the result as one JSON object on one line.") var json = false

    func validate() throws {
      let ranges = [
        ("seconds", seconds, 1...3_600), ("warm-up", warmUp, 0...3_600), ("connections", connections, 1...8_000),
        ("orders", orders, 1...1_000_000), ("sockets", sockets, 1...8_000), ("rounds", rounds, 1...100),
      ]
      for (name, value, range) in ranges where !range.contains(value) {
        throw ValidationError("--\(name) must be \(range.lowerBound) to \(range.upperBound.grouped).")
      }
    }

    func run() async throws {
      try await explaining {
        ConnectionLimits.raiseFilesMax()
        let path = BenchFiles.place(dir)
        let nginx =
          skipped.contains(.nginx)
          ? nil : try NginxServer(programs: PeerPrograms(directory: peers), directory: path + "/nginx")
        let cluster = LocalCluster(directory: ClusterDirectory(path: path))
        let report = try await BenchCluster.cleaningUp { [self] in
          try await HTTPRun(options: self, cluster: cluster, nginx: nginx).run()
        } finally: {
          nginx?.stop()
          await cluster.end(removing: dir == nil)
        }
        if json { Output.result(report.json.text) } else { report.lines.forEach(Output.result) }
        for failure in report.failures { Output.errorLine(failure) }
        if !report.failures.isEmpty || strict && !report.goals.allSatisfy(\.isMet) { throw ExitCode.notGood }
      }
    }
  }
}

struct HTTPRun {
  private static let block = 100
  private static let limit = "2000000000"

  let options: BenchCommand.HTTP
  let cluster: LocalCluster
  let nginx: NginxServer?

  func run() async throws -> HTTPReport {
    let (gateway, pid, instrument) = try await start()
    var report = HTTPReport(connections: options.connections, sockets: options.sockets)
    var orders = SignedOrders(instrument, seed: options.seed)
    // The first order of an account opens its connection to the node.
    let first = try HTTPSockets(gateway, count: 1).ask(orders.next())
    guard first.isFinalOrder else { throw BenchFailure("the first order was answered with \(first.text)") }
    if !options.skipped.contains(.latency) { report.latency = try await latency(gateway, instrument) }
    if !options.skipped.contains(.rate) {
      Output.note("signed orders on \(options.connections.counted("connection"))")
      report.rate = try await rate(gateway, pid, instrument)
    }
    let watch = ClusterWatch(cluster)
    _ = try await watch.statuses(cluster.names)
    report.tablesBehind = await watch.tablesBehind
    if let nginx {
      Output.note("the same to nginx")
      let address = Address(host: "127.0.0.1", port: try await nginx.start(answer: first.text))
      let (socket, request) = (try HTTPSockets(address, count: 1), orders.next())
      let single = try await LatencyRun.repeated(options.orders) { _ = try socket.ask(request) }
      report.nginx = (try await rate(address, nginx.pid, instrument), single.median / 1_000)
      nginx.stop()
    }
    // Last: it leaves the tables far behind.
    if !options.skipped.contains(.followers) { try await followers(gateway, &report) }
    report.failures += try await watch.disagreement(cluster.names).map { [$0] } ?? []
    report.bookHash = try await watch.status(cluster.names[0])?.bookHash ?? ""
    return report
  }

  private func start() async throws -> (gateway: Address, pid: Int32, InstrumentRecord) {
    Output.note("starting 3 nodes")
    try cluster.directory.create(.init(nodes: 3, fanout: 3, seed: options.seed, logLevel: "warning"))
    let http = ["--http", "127.0.0.1:0", "--requests-per-minute", Self.limit, "--orders-per-ten-seconds", Self.limit]
    for name in ClusterDirectory.names(3) { try await cluster.start(name, further: cluster.names.isEmpty ? http : []) }
    let clients = try await cluster.connectAll(account: BenchCluster.account)
    let instrument = try await Instruments.findOrDefine(
      try Instruments.standard(parseSymbol(Instruments.defaultSymbol)), at: clients)
    for client in clients { await client.close() }
    guard let process = cluster.process(cluster.names[0]), let gateway = process.http.flatMap({ Address($0) }) else {
      throw CommandError("the first node has no gateway")
    }
    return (gateway, process.pid, instrument)
  }

  private func latency(
    _ gateway: Address, _ instrument: InstrumentRecord
  ) async throws -> (native: [UInt64], http: [UInt64]) {
    Output.note("one order at a time: \(options.orders.grouped) over each protocol")
    let native = try await SingleOrders(cluster: cluster, seed: options.seed)
    let socket = try HTTPSockets(gateway, count: 1)
    let orders = Mutex(SignedOrders(instrument, seed: options.seed))
    var http: [UInt64] = []
    // The first block of each warms up.
    for done in stride(from: -Self.block, to: options.orders, by: Self.block) {
      let count = min(Self.block, options.orders - done)
      try await native.trade(count)
      http += try await LatencyRun.repeated(count) {
        let answer = try socket.ask(orders.withLock { $0.next() })
        guard answer.isFinalOrder else { throw BenchFailure("an order was answered with \(answer.text)") }
      }
      if done < 0 {
        native.forget()
        http = []
      }
    }
    return (native.final, http)
  }

  private func rate(_ address: Address, _ pid: Int32, _ instrument: InstrumentRecord) async throws -> HTTPRate {
    try await onThread { [options] in
      try HTTPRate(
        address, pid: pid, connections: options.connections, warmUp: options.warmUp, seconds: options.seconds,
        orders: SignedOrders(instrument, seed: options.seed))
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
    if bytes == 0 { report.failures.append("a socket that follows the book heard nothing") }
  }

  private func nativeRate(_ report: inout HTTPReport) async throws -> UInt64 {
    let plan = ReplicatePlan(
      nodes: 3, seconds: options.seconds, warmUp: options.warmUp, window: ReplicatePlan.underWay / 3, reads: 0,
      measuresLatency: false, drains: false, seed: options.seed)
    let result = try await ReplicateRun(plan: plan, cluster: cluster).run()
    report.failures += result.failures
    report.followedTables = result.runs[0].tables
    return UInt64(result.runs[0].ordersPerSecond)
  }
}
