import ArgumentParser
import CommandSupport
import Flow
import RialtoClient
import Workloads

extension RandomFlow.Mix: ExpressibleByArgument {}

package struct FlowCommand: AsyncParsableCommand, ReviewsOptions {
  package static let configuration = CommandConfiguration(
    commandName: "flow",
    abstract: "Send an order flow to running nodes, or write a random one to a file.",
    discussion: """
      An order flow is a sequence of operations, such as orders and cancels. FLOW is 'random' or a CSV file as 'rialto \
      replay' reads it. A random flow looks like a market: a random-walk mid price with bursts, sizes with a heavy \
      tail, about 45 % cancels; the same --seed gives the same flow. With --mix all it also has stops, icebergs, \
      post-only and good-till-date orders of four accounts with self-trade prevention. --mix protective adds \
      take-profits, trailing stops and order lists, and starts at a price of 5,000 ticks. With --funded it trades a \
      funded instrument, and first deposits enough for its accounts.

      A file's numbers are ticks and lots of the instrument; they are decimals if --tick and --lot, or the file's \
      first row, give the tick and lot sizes. Partial cancels and reused ids are resolved first, as if the flow were \
      applied in order. For an order that is not in the file, the node is asked for its open quantity.

      The column 'account' names the account of an operation; the default is --account. In a secure cluster, \
      several accounts need an admin key. An order with an 'expire' expires that many milliseconds after it was sent.

      A transfer, or a change to the settings of an instrument or account, waits for the rows above it, and must be \
      final before the flow continues. Consecutive transfers are sent together, in their order. If a node refuses one, \
      or it becomes final through no node, the flow stops. A secure cluster requires an admin key.

      A file keeps its order, and gives the trades of 'rialto replay': its rows go to the nodes in turn, in blocks of \
      up to 1,000. A random flow, or a file with --concurrent, goes to all nodes at once, with up to 1,000 operations \
      in flight per node.

      Without --rate, operations are sent as fast as the nodes answer. An operation that a node could not accept is \
      retried; its client order id makes the retry idempotent. A failing node is reported and retried with backoff. \
      The flow ends if no node is available for ten seconds. With --pace tables it runs at the highest throughput at \
      which the given nodes keep their order history up to date. An order list is sent to one node with all its \
      orders, and counts as one operation for --count and --rate. A pause, such as Ctrl-Z or the machine's sleep, does \
      not count for --rate and --seconds.

      Rejections are counted by reason. A random flow has some, as any market does: a cancel arrives after the trade, \
      or a short-lived order arrives too late. These rejections are not failures.

      Examples:
        rialto flow random --seconds 10
        rialto flow random --to 127.0.0.1:7001 --rate 500 --seed 7 --json
        rialto flow orders.csv --to 127.0.0.1:7001,127.0.0.1:7002
        rialto flow random --count 100000 --seed 7 --out flow.csv
        rialto flow random --mix all --seconds 10 --to 127.0.0.1:7001

      Exit codes: 0 everything was accepted, and is final; 1 something was rejected, refused or not sent, or is not \
      known to be final, or a file's order is not certain; 2 error (no node, malformed file).
      """)

  @Argument(help: ArgumentHelp("'random', or a CSV file of operations; - for stdin.", valueName: "flow"))
  var flow: String
  @Option(
    help: ArgumentHelp(
      "Node names or host:port, separated by commas. (default: the local cluster, or this host's node)",
      valueName: "nodes"))
  var to: AddressList?
  @OptionGroup var secret: ClusterSecretOption
  @Option(help: "Operations per second, over all nodes together; by default, as fast as the nodes answer.")
  var rate: Int?
  @Option(help: FlowPace.help) var pace = FlowPace.answers
  @Option(help: "Stop after this many seconds; a random flow stops after 30 unless --count is given.") var seconds: Int?
  @Option(help: "Seed of the random flow; by default, a new seed is chosen and printed.") var seed: UInt64?
  @Option(help: "Stop after this many operations.") var count: Int?
  @OptionGroup var order: FlowOrderOptions
  @Option(help: "Order types in a random flow: basic, all or protective.") var mix: RandomFlow.Mix = .basic
  @Flag(help: "Run the random flow on a funded instrument: deposits first, then fees of 0.1 % and 0.2 %.")
  var funded = false
  @Option(
    name: .customLong("account"),
    help: ArgumentHelp(
      """
      Account that places the orders. Unless --mix is basic, the flow uses four accounts, starting with this one. \
      (default: the key's; else 1, but only in an open local cluster)
      """,
      valueName: "account"))
  var givenAccount: UInt64?
  @Option(
    help: """
      Instrument. If the cluster lacks it, it is defined with tick 0.01 and lot 0.00000001; in a secure cluster only \
      if it is funded. (default: the assets of a funded file; BTC-USD for another file, if the cluster has no other \
      instrument; for a random flow BTC-USD, or RANDOM in a secure cluster)
      """)
  var symbol: String?
  @Option(help: ArgumentHelp("Mid price at which the random flow starts, in ticks.", valueName: "ticks"))
  var mid: Int64?
  @Option(help: ArgumentHelp("Id of the random flow's first order; by default, an unused id.", valueName: "id"))
  var firstID: UInt64?
  @Option(help: ArgumentHelp("Write the flow to this CSV file (- for stdout) and do not send it.", valueName: "file"))
  var out: String?
  @Flag(help: "Let the file deposit assets that no funded instrument trades and nobody holds.") var force = false
  @OptionGroup var wait: WaitOptions
  @OptionGroup(title: "Flow files") var flowFile: FlowFileOptions
  @Flag(help: "Print the result as one JSON object on one line.") var json = false

  /// The default number of operations in a random order flow that is written to a file.
  private static let writtenCount = 100_000
  private static let secondsDefault = 30

  package init() {}

  package func validate() throws {
    guard to == nil || out == nil else { throw ValidationError("Give --to or --out, not both.") }
    for (name, value) in [("rate", rate), ("seconds", seconds), ("count", count)] {
      if let value, value < 1 { throw ValidationError("--\(name) must be at least 1.") }
    }
    if let rate, rate > 1_000_000_000 { throw ValidationError("--rate must be at most 1,000,000,000.") }
    try pace.check(rate: rate)
    if !configuration.isValid {
      let least = RandomFlow.Configuration.midPriceTicksMin
      throw ValidationError("--mid must be \(least) to 2^60, --first-id at most 2^61, and so --account with --mix.")
    }
    if isRandom { try flowFile.checkUnused() }
    if mix != .basic, !isRandom { throw ValidationError("--mix is for a random flow; a file brings its own orders.") }
    if force, isRandom || out != nil { throw ValidationError("--force is for a file that is sent to nodes.") }
    if funded, !isRandom { throw ValidationError("--funded is for a random flow; a file has its assets in its row T.") }
  }

  package func review(_ options: inout OptionReview) {
    options.ignores("seed", "mid", "first-id", "mix", if: !isRandom, "with a file")
    options.ignores("format", if: isRandom, "on a random flow")
    options.ignores(
      "rate", "pace", "seconds", "causal", "concurrent", "cluster-secret", "wait-final", "tentative", if: out != nil,
      "with --out, which sends nothing")
    options.ignores("pace", if: rate != nil && out == nil, "with --rate")
    guard let out else { return }
    options.ignores("symbol", if: !funded, "with --out; give it when you send the file")
    options.ignores(
      "account", if: !funded && mix == .basic && !flowFile.reuseIds, "with --out; give it when you send the file")
    options.ignores("json", if: out == "-", "when the flow goes to stdout")
  }

  package func run() async throws {
    if let out {
      try write(to: out)
    } else {
      try await send()
    }
  }

  private var account: UInt64 { givenAccount ?? (out == nil ? NodeConnector.ownAccount.value : 1) }

  private var isRandom: Bool { flow == "random" }

  private var configuration: RandomFlow.Configuration {
    var configuration = RandomFlow.Configuration(firstID: firstID ?? 1, mix: mix)
    if mix != .basic { configuration.firstAccount = account }
    if let mid { configuration.midPriceTicks = mid }
    return configuration
  }

  /// - Parameter firstIDDefault: of a random flow, unless the user names one.
  private func randomSource(firstIDDefault: UInt64, count: Int?) -> FlowSource {
    let seed = seed ?? UInt64.random(in: 0..<1 << 32)
    if self.seed == nil { Output.note("seed \(seed)") }
    var configuration = configuration
    configuration.firstID = firstID ?? firstIDDefault
    return FlowSource(RandomFlow(seed: seed, configuration: configuration), count: count)
  }

  // MARK: To a file

  private func write(to path: String) throws {
    try OutputPaths.check(["--out": path], inputs: isRandom ? [] : [flow])
    let content = isRandom ? nil : try contentToWrite()
    let countMax = count ?? (isRandom ? Self.writtenCount : .max)
    var source =
      content.map { FlowSource($0.operations, count: count) } ?? randomSource(firstIDDefault: 1, count: countMax)
    var units = try content?.units ?? (funded ? .funded(symbol) : FlowUnits())
    if funded { source.fund(try units.instrument(symbol), besides: AccountID(account)) }
    var columns = source.columns(ofFirst: countMax)
    if units.funding != nil { columns.insert(.ledger) }
    // Only money needs to know what a tick and a lot are worth.
    if !columns.contains(.ledger) { units = FlowUnits() }
    let file = try OutputFile(path)
    var written = 0
    var bytes = Array((FlowFile.header(columns, units: units) + "\n").utf8)
    while let operation = source.next() {
      FlowFile.write(operation, columns: columns, units: units, to: &bytes)
      written += 1
      if bytes.count > 1 << 16 {
        try file.write(bytes)
        bytes.removeAll(keepingCapacity: true)
      }
    }
    try file.write(bytes)
    try file.commit()
    Output.note("\(written.counted("operation")) written to \(path == "-" ? "stdout" : path)")
    if json, path != "-" { Output.result(json: ["operations": written, "file": path]) }
  }

  /// Keeps partial cancels. Resolves reused ids, since a file cannot declare them.
  private func contentToWrite() throws -> FlowContent {
    flowFile.reuseIds ? try flowFile.readToSend(flow, account: AccountID(account)) : try flowFile.read(flow)
  }

  // MARK: To nodes

  private func send() async throws {
    _ = try symbol.map(parseSymbol)
    let addresses = try await to.addressesOrLocal()
    let account = AccountID(account)
    let content = isRandom ? nil : try flowFile.readToSend(flow, account: account, run: .random(in: 0 ... .max))
    let units = try content?.units ?? (funded ? .funded(symbol) : FlowUnits())
    // Ids of different runs must differ, or the book would treat the second run's orders as repeats.
    var source =
      content.map { FlowSource($0.operations, count: count) }
      ?? randomSource(firstIDDefault: NodeClock.machine.nowMilliseconds << 20, count: count)
    let accounts = source.accounts(besides: account)
    let nodes = try await connect(to: addresses, as: accounts[0])
    let clients = nodes.map(\.client)
    var settings = FlowDriver.Settings(instrument: .none, account: account)
    settings.accounts = accounts.count
    let rows = content?.operations.prefix(count ?? .max) ?? []
    try await checkAccount(for: rows, hasMoney: units.funding != nil, at: clients[0])
    // RIALTO_ACCOUNT is a shell's default, and selects nothing.
    if GivenOption.all(in: CommandLine.arguments).contains(where: { $0.name == "account" }),
      !rows.contains(where: \.takesDefaultAccount), rows.contains(where: { $0.account ?? account != account })
    {
      throw CommandError(
        "--account selects no rows, and all of these name their own account", advice: "Nothing was sent. Leave it out.")
    }
    let needsNoBook =
      !rows.isEmpty && rows.allSatisfy { $0.kind.isTransfer || [.cancelAfter, .accountChange].contains($0.kind) }
    if !needsNoBook || symbol != nil || units != FlowUnits() {
      let record = try await instrument(units, at: clients)
      if record.instrument.funding != nil {
        try await checkAccount(for: rows, hasMoney: true, at: clients[0])
      }
      if funded { source.fund(record.instrument, besides: account) }
      settings.instrument = record.dot
    }
    if !force { await Instruments.warnOfUntradedAssets(in: rows.lazy.compactMap(\.transfer), at: clients[0]) }
    settings.forcesDeposits = force
    settings.ratePerSecond = rate
    settings.isPacedByHistory = pace == .tables
    settings.isOrdered = order.keepsOrder(isRandom: isRandom)
    // In a cluster without orders, no other order has one of the file's ids.
    if order.causal, !isRandom { settings.namesOwnOrders = try await clients[0].briefStatus().orders > 0 }
    settings.onNotice = { Output.note($0) }
    settings.lookUpRejections = RejectionLookup.reasons
    let driver = FlowDriver(nodes: nodes, settings: settings)
    let signals = StopSignals { _ in driver.stop() }
    let watcher = Task { await watch(driver) }
    var taken = await driver.run(source)
    watcher.cancel()
    taken.historyBehind = await driver.historyBehind()
    signals.cancel()
    Output.progress("")
    let report = await driver.verdicts(on: taken, waitMilliseconds: wait.time()?.milliseconds ?? 0)
    await noteTerms(of: settings.instrument, after: report, at: addresses)
    report.show(file: flow, json: json)
    if !report.hasVerdicts, report.total.accepted > 0, wait.time() != nil {
      throw ExitCode.notGood(
        "the accepted operations may still take effect, or become void",
        advice: "Before you repeat them, look at `rialto order show --account \(accounts[0]) --final`.")
    }
    if !report.isGood || report.failures > 0 || !isRandom && report.orderWarning != nil { throw ExitCode.notGood }
  }

  private func connect(to addresses: [Address], as account: AccountID) async throws -> [FlowNode] {
    zip(try await NodeConnector.connect(toAll: addresses, account: account), addresses).map { client, address in
      FlowNode(name: client.welcome.nodeName, client: client) { [cluster = client.clusterID] in
        try await NodeConnector.connect(to: address, account: account, cluster: cluster)
      }
    }
  }

  private func instrument(_ units: FlowUnits, at clients: [RialtoClient]) async throws -> InstrumentRecord {
    let wanted = try await units.instrument(chosenSymbol(units, at: clients[0]))
    let (record, isNew) = try await Instruments.findOrDefineForFlow(wanted, at: clients)
    if isNew {
      let sizes = "tick \(wanted.tick.decimal(Int64(1))), lot \(wanted.lot.decimal(Int64(1)))"
      let terms = wanted.funding?.terms.joined(separator: ", ") ?? "not funded, so its orders need no money"
      Output.warning("defined \(wanted.symbol), which the cluster did not have: \(sizes), \(terms)")
    }
    if !funded {
      try units.check(record.instrument)
    } else if record.instrument.funding == nil {
      throw CommandError("\(wanted.symbol) is not funded", advice: "name another --symbol; nothing was sent")
    }
    return record
  }

  /// - Returns: nil if the units decide.
  /// - Throws: `CommandError` if several instruments could be meant.
  private func chosenSymbol(_ units: FlowUnits, at client: RialtoClient) async throws -> String? {
    if let symbol { return symbol }
    if isRandom {
      guard funded else { return try await Instruments.randomSymbol(at: client).description }
      guard try await client.isOfSecureCluster() else { return nil }
      throw CommandError("a secure cluster has no default market for --funded", advice: "Name one with --symbol.")
    }
    guard units.funding == nil else { return nil }
    let listed = try await client.instruments()
    guard listed.contains(where: { $0.instrument.symbol.description != Instruments.defaultSymbol }) else { return nil }
    throw CommandError(
      "the file names no instrument; give --symbol", advice: SymbolAdvice.text(for: nil, among: listed))
  }

  /// Names the instrument's steps and bands, if they have caused a rejection.
  private func noteTerms(of instrument: Dot, after report: FlowReport, at addresses: [Address]) async {
    guard RejectCause.allCases.contains(where: { $0.isOfTradingTerms && report.total.rejections.reasons[$0] > 0 }),
      let client = try? await NodeConnector.connect(toAny: addresses, account: AccountID(account))
    else { return }
    let listing = try? await client.listings(level: .tentative).first { $0.dot == instrument }
    await client.close()
    guard let listing, !listing.terms.isDefault else { return }
    Output.note("\(listing.instrument.symbol) now has: \(listing.stepsAndBands.joined(separator: ", "))")
  }

  /// - Parameter hasMoney: the flow's instrument is funded.
  private func checkAccount(for rows: ArraySlice<FlowOperation>, hasMoney: Bool, at client: RialtoClient) async throws {
    let check = AccountCheck(given: givenAccount)
    guard !isRandom else {
      if funded, try await client.isOfSecureCluster() { try check.requirePayer() }
      return try await check.requireTrader(at: client)
    }
    guard let row = rows.first(where: \.takesDefaultAccount) else { return }
    do {
      if hasMoney { try check.requireNamed() }
      try await check.requireTrader(at: client)
    } catch let error as CommandError where error == AccountCheck.unnamed {
      throw CommandError("line \(row.line) names no account", advice: "Fill the column 'account', or give --account.")
    }
  }

  private func watch(_ driver: FlowDriver) async {
    let limit = seconds ?? (isRandom && count == nil ? Self.secondsDefault : .max)
    var second = 0
    var last = 0
    while second < limit {
      do { try await Task.sleep(for: .seconds(1), clock: AwakeClock()) } catch { return }
      second += 1
      let accepted = driver.counts().reduce(0) { $0 + $1.counts.accepted }
      let line = "\(second) s  \(accepted.grouped) taken  \((accepted - last).short)/s"
      if Output.isTerminal { Output.progress(line) } else { Output.note(line) }
      last = accepted
    }
    driver.stop()
  }
}

extension FlowOperation {
  /// The parser has refused transfers and changes of accounts that name none.
  fileprivate var takesDefaultAccount: Bool { account == nil && !kind.isChange }
}
