import CommandSupport
import Experiments
import Flow
import Load
import Measuring
import RialtoClient
import TraderCommands

/// Measures one order that triggers all stops of a funded instrument, on a running cluster.
///
/// Everything but the other client's orders goes through the first node, one step after the other. So the same seed
/// gives the same balances.
struct CascadeRun: Sendable {
  /// The other client's orders a second, to all nodes together.
  static let rate = 200
  /// The price falls before each account places its stops, so their extremes differ. It falls by this many ticks
  /// in all, which is less than the smallest distance of a stop.
  static let accountsMax = 5_000
  private static let startTicks: Int64 = 6_000_000
  /// The best bid: below every stop price, and beyond the largest distance.
  private static let bidTicks = startTicks * 3 / 4
  private static let bidLevels = 1_000
  private static let stopLots: Int64 = 100_000
  /// Bids for all stops, moves the price, and sends the order that triggers them.
  private static let dealer = AccountID(1_000_000)
  /// Covers the checkpoint of the order's second.
  private static let aftermath = Duration.seconds(2)
  /// The other client stops after this long, even if the history tables still lag. An overloaded cluster would never
  /// catch up.
  private static let historySecondsMax = 10
  private static let warmUp = Duration.milliseconds(500)

  let stops: Int
  let accounts: Int
  let trailingPercent: Int
  let seed: UInt64

  func measure(_ cluster: BenchCluster) async throws -> CascadeReport {
    try await cluster.waitForMembers()
    let instrument = try FlowUnits.funded("STOP-USD").instrument("STOP-USD")
    let record = try await cluster.askAll { try await Instruments.findOrDefine(instrument, at: $0) }
    let dealer = try await cluster.nodes.connect(cluster.names[0], account: Self.dealer)
    defer { Task { await dealer.close() } }
    Output.note("placing \(stops.counted("stop")) of \(accounts.counted("account"))")
    try await send(try deposits(record.instrument) + bids(record.dot), dealer)
    try await placeStops(record.dot, dealer, cluster)
    var report = CascadeReport(run: self)
    report.mishaps = try await cluster.disagreement()
    try await cluster.waitForHistory()
    guard try await cluster.all(isBrief: true, { status, _ in status.fills == accounts }) else {
      throw BenchFailure("the orders that move the price have not made \(accounts.counted("fill"))")
    }
    try await trigger(record.dot, dealer, cluster, &report)
    report.mishaps += try await cluster.disagreement()
    try await cluster.ask(cluster.names[0]) { try await readBalances(record.instrument, $0, &report) }
    return report
  }

  // MARK: Before

  private func stopCount(of account: Int) -> Int { stops / accounts + (account < stops % accounts ? 1 : 0) }

  private func id(of account: Int) -> AccountID { AccountID(Self.dealer.value + 1 + UInt64(account)) }

  /// Each account gets exactly what its stops sell.
  private func deposits(_ instrument: Instrument) throws -> [EngineCommand] {
    // More than the dealer sells or bids for.
    let lots = UInt128(stops + accounts + Self.bidLevels + 2) * UInt128(Self.stopLots)
    guard let funding = instrument.funding else { throw BenchError("\(instrument.symbol) is not funded") }
    let owed =
      (0..<accounts).map {
        (
          id(of: $0), funding.base,
          Amount(lots: UInt128(stopCount(of: $0)) * UInt128(Self.stopLots), of: instrument.lot)
        )
      } + [
        (Self.dealer, funding.base, Amount(lots: lots, of: instrument.lot)),
        (Self.dealer, funding.quote, instrument.amount(ofValue: lots * UInt128(Self.startTicks))),
      ]
    return try owed.enumerated().map { number, deposit in
      guard let amount = deposit.2 else { throw BenchError("a deposit is out of range") }
      return .transfer(Transfer(.deposit, amount, deposit.1, account: deposit.0, id: TransferID(UInt64(number + 1))))
    }
  }

  /// Enough for every stop, and for the order that triggers them.
  private func bids(_ instrument: Dot) -> [EngineCommand] {
    let lots = Self.stopLots * Int64(stops / Self.bidLevels + 1)
    return (0...Self.bidLevels).map { limit(.buy, Self.bidTicks - Int64($0), lots, instrument) }
  }

  private func limit(_ side: Side, _ ticks: Int64, _ lots: Int64, _ instrument: Dot) -> EngineCommand {
    .order(Order(instrument: instrument, account: Self.dealer, side: side, priceTicks: ticks, quantityLots: lots))
  }

  private func placeStops(_ instrument: Dot, _ dealer: RialtoClient, _ cluster: BenchCluster) async throws {
    var random = SeededGenerator(seed: seed)
    for account in 0..<accounts {
      let ticks = Self.startTicks - Int64(account * Self.accountsMax / accounts)
      try await send([Side.sell, .buy].map { limit($0, ticks, Self.stopLots, instrument) }, dealer)
      let orders = (0..<stopCount(of: account)).map { _ -> EngineCommand in
        var order = Order(
          instrument: instrument, account: id(of: account), side: .sell, type: .stop, priceTicks: 0,
          quantityLots: Self.stopLots)
        let distance = random.pick(Protection.trailingBasisPointsRange)
        if random.chance(UInt64(trailingPercent), of: 100) {
          order.protection.trailingBasisPoints = distance
        } else {
          order.stopPriceTicks = Protection(trailingBasisPoints: distance).trailingTicks(.sell, extremeTicks: ticks)
        }
        return .order(order)
      }
      let client = try await cluster.nodes.connect(cluster.names[0], account: id(of: account))
      client.setUpdates(false)
      try await send(orders, client)
      await client.close()
    }
  }

  /// Sends commands, and again those that the node could not take.
  /// - Returns: the last acceptance.
  @discardableResult private func send(_ commands: [EngineCommand], _ client: RialtoClient) async throws -> Acceptance {
    var last = Acceptance(dot: .none, stamp: .zero)
    for first in stride(from: 0, to: commands.count, by: Limits.requestsPerFrameMax) {
      var left = Array(commands[first...].prefix(Limits.requestsPerFrameMax))
      try await wait(for: "\(client.welcome.nodeName) to take orders") {
        let outcomes = try await client.submit(left)
        left = try zip(left, outcomes).compactMap { command, outcome in
          switch outcome {
          case .accepted(let acceptance): last = acceptance
          case .refused(let refusal) where refusal.cause.isPassing: return command
          case .refused(let refusal): throw BenchFailure("a command was refused: \(refusal.text)")
          case .unknown(let error): throw BenchFailure("a command had no answer: \(error)")
          }
          return nil
        }
        return left.isEmpty
      }
    }
    return last
  }

  // MARK: The order

  private func trigger(
    _ instrument: Dot, _ dealer: RialtoClient, _ cluster: BenchCluster, _ report: inout CascadeReport
  ) async throws {
    try await cluster.waitForMembers()
    var (healthy, disturbed) = (UInt64(0)..<0, UInt64(0)..<0)
    let load = try await cluster.askAll { clients in
      try await cluster.trade(Self.rate, through: cluster.names, seed: seed) { _ in
        healthy = try await Timing.period { try await Task.sleep(for: Self.warmUp) }
        report.before = try await cluster.statuses(isBrief: true)
        Output.note("one order triggers them")
        disturbed = try await Timing.period {
          let began = Timing.microseconds()
          let order = try await send([limit(.sell, Self.bidTicks, Self.stopLots, instrument)], dealer)
          report.finalMicroseconds = await Self.times(untilFinal: order, since: began, at: clients)
          try await wait(for: "the queued stops to trade") {
            try await cluster.all(isBrief: true) { status, _ in status.fills > accounts + stops }
          }
          try await Task.sleep(for: Self.aftermath)
          _ = try await poll(seconds: Self.historySecondsMax, everyMilliseconds: 100) {
            try await cluster.all(isBrief: true) { status, _ in status.auditLag <= Self.rate } ? true : nil
          }
        }
      }
    }
    report.after = try await cluster.statuses(isBrief: true)
    report.historyBehind = cluster.historyBehind
    let times = load.times
    report.healthyMedianMicroseconds = times.latencies(in: healthy).percentile(permille: 500)
    report.slowestMicroseconds = times.latencies(in: disturbed).max()
    report.unanswered = times.unanswered(in: 0..<UInt64.max)
  }

  /// - Returns: microseconds for each node; nil where the order did not become final.
  private static func times(
    untilFinal order: Acceptance, since began: UInt64, at clients: [RialtoClient]
  ) async
    -> [UInt64?]
  {
    let waits = clients.map { client in
      Task {
        let patience = UInt64(BenchCluster.patienceSeconds) * 1_000
        return (try? await client.waitUntilFinal(order, timeoutMilliseconds: patience)).map { _ in
          Timing.microseconds() - began
        }
      }
    }
    var times: [UInt64?] = []
    for wait in waits { times.append(await wait.value) }
    return times
  }

  // MARK: After

  private func readBalances(
    _ instrument: Instrument, _ client: RialtoClient, _ report: inout CascadeReport
  ) async throws {
    var text = ""
    for account in 0..<accounts {
      let balances = try await client.funds(of: id(of: account)).balances
      let held = balances.filter { $0.free > .zero || $0.locked > .zero }
      if held.map(\.asset) != [instrument.funding?.quote] { report.unsoldAccounts += 1 }
      for balance in held { text += "\(balance.account),\(balance.asset),\(balance.free),\(balance.locked)\n" }
    }
    report.result = SHA256().hash(Array(text.utf8))
  }
}
