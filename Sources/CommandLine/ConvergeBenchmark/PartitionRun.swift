import CommandSupport
import Convergence
import Experiments
import Measuring
import OrderBook
import Primitives
import RialtoClient

/// Partitions a cluster while both sides receive orders, heals the partition, and counts the different book hashes
/// throughout.
///
/// It samples the tentative books, which clients see. Final books would hide a partition into equal halves, where
/// neither side has a quorum. Orders and samples alternate, so an order in flight affects a sample only if it is late,
/// or if a dropped node has held it.
struct PartitionRun {
  /// Orders flow for this long before the partition, and after the books are equal again.
  private static let marginMilliseconds = 2_000
  /// Longer than a majority needs to give up the others.
  private static let cutMilliseconds = 4_000
  /// Above the bids of the spread, so every order rests. The order of number n asks n ticks more.
  private static let firstPriceTicks: Int64 = 20_000

  private let cluster: BenchCluster
  private let clients: [RialtoClient]
  private let instrument: InstrumentRecord
  private let halves: [ArraySlice<Int>]
  private let orders = OrderLog()
  private let begunMicroseconds: UInt64
  private var generator: SeededGenerator
  private var outcome: PartitionOutcome

  init(_ cluster: BenchCluster, _ clients: [RialtoClient], seed: UInt64) async throws {
    self.cluster = cluster
    self.clients = clients
    instrument = try await cluster.instrument()
    generator = SeededGenerator(seed: seed)
    halves = ConvergencePlan.Partition.halves(of: clients.count, &generator)
    outcome = PartitionOutcome(sides: halves.map(\.count))
    begunMicroseconds = Timing.microseconds()
  }

  private var now: Int { Int((Timing.microseconds() - begunMicroseconds) / 1_000) }

  mutating func run() async throws -> PartitionOutcome {
    let names = halves.map { half in half.sorted().map { clients[$0].welcome.nodeName }.joined(separator: ",") }
    Output.note("partitioning under load, for \(Self.cutMilliseconds / 1_000) s: \(names.joined(separator: " | "))")
    while now < Self.marginMilliseconds { try await step() }
    let before = try await cluster.statuses(isBrief: true)
    outcome.cutMilliseconds = now
    try await clients.separate(halves, .both)
    while now < outcome.cutMilliseconds + Self.cutMilliseconds { try await step() }
    outcome.writersDropped = BenchCluster.writersDropped(from: before, to: try await cluster.statuses(isBrief: true))

    Output.note("healing")
    outcome.healedMilliseconds = now
    try await clients.separate(halves, nil)
    let (owed, patience) = (orders.all.count, BenchCluster.patienceSeconds * 1_000)
    while now < outcome.healedMilliseconds + (outcome.oneHashMilliseconds ?? patience) + Self.marginMilliseconds {
      try await step(owing: owed)
    }
    try await audit()
    return outcome
  }

  /// Sends an order to a random node of each side, pauses, and takes a sample.
  /// - Parameter owed: a complete book has every accepted order among the first `owed` orders.
  private mutating func step(owing owed: Int = .max) async throws {
    let older = acceptedPrices(among: .max)
    for half in halves {
      let order = Order(
        instrument: instrument.dot, account: BenchCluster.account, side: .sell, type: .limit,
        timeInForce: .goodTillCancel, priceTicks: Self.firstPriceTicks + Int64(outcome.sent), quantityLots: 1)
      orders.submit([.order(order)], to: clients, at: half[half.startIndex + Int(generator.below(UInt64(half.count)))])
      outcome.sent += 1
    }
    try await Task.sleep(for: .milliseconds(PartitionOutcome.stepMilliseconds))
    let prices = acceptedPrices(among: owed)
    let books = try await cluster.books(of: instrument.instrument.symbol, level: .tentative)
    let hashes = Set(books.map(\.bookHash)).count + clients.count - books.count
    let asks = books.map(Self.asks)
    func lacking(_ prices: [Int64]) -> Int { prices.count { price in asks.contains { $0[price] == nil } } }
    outcome.samples.append(
      PartitionOutcome.Sample(
        milliseconds: now, hashes: hashes, isComplete: lacking(prices) == 0, lacking: lacking(older)))
  }

  private mutating func audit() async throws {
    try await wait(for: "an answer to every order", everyMilliseconds: 20) { orders.isAnswered }
    // A node that is not ready may still have orders to resubmit.
    outcome.disagreement = try await cluster.disagreement { $0.bookMismatches == 0 && $0.ready }
    let books = try await cluster.books(of: instrument.instrument.symbol, level: .final)
    if books.count < clients.count { outcome.disagreement.append("a node did not show its final book") }
    outcome.audit(accepted: acceptedPrices(among: .max), in: books.map(Self.asks))
  }

  private func acceptedPrices(among count: Int) -> [Int64] {
    orders.all.prefix(count).enumerated().compactMap { $1.acceptance == nil ? nil : Self.firstPriceTicks + Int64($0) }
  }

  private static func asks(of book: BookAnswer) -> [Int64: Int] {
    Dictionary(book.sides.asks.map { ($0.priceTicks, Int($0.quantityLots)) }, uniquingKeysWith: +)
  }
}

extension [RialtoClient] {
  /// Cuts the links between two halves of these clients' nodes. The smaller half comes first, as in
  /// `rialto cluster partition`.
  /// - Parameter direction: nil heals them.
  func separate(_ halves: [ArraySlice<Int>], _ direction: CutLink.Direction?) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
      for (half, other) in [(halves[0], halves[1]), (halves[1], halves[0])] {
        let cuts = other.compactMap { node in direction.map { CutLink(node: self[node].nodeKey.nodeID, direction: $0) }
        }
        for node in half { group.addTask { try await self[node].inject(.links(cuts)) } }
        try await group.waitForAll()
      }
    }
  }
}
