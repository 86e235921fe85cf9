import Gossip
import Measuring
import OrderBook
import Primitives
import Replica
import Simulator

/// Hashes against whole books: the cost of finding and repairing the same differences among three nodes.
///
/// Source: `docs/baselines.md#hashes-against-whole-books`.
package struct HashComparison: Sendable {
  /// The means from the start of a difference until its repair.
  package struct Cost: Sendable {
    /// Everything that the nodes sent meanwhile.
    package let bytes: Int
    package let microseconds: UInt64
  }

  package struct Design: Sendable {
    /// While the books agree.
    package let idleBytesPerSecond: Int
    package let lostOrder: Cost
    package let flippedBit: Cost
  }

  /// With more, a book would take longer than a round to cross a link.
  package static let ordersMax = 1_000_000
  /// Of each kind of difference.
  static let repeats = 5

  package let orders: Int
  package let bookBytes: Int
  package let rialto: Design
  package let wholeBooks: Design

  /// - Throws: `BenchFailure` if a node keeps a wrong book.
  package init(orders: Int, seed: UInt64) throws {
    var profile = SimulationProfile(measuring: 3, delayMicroseconds: 10_000)
    // 1 Gbit/s.
    profile.bytesPerMicrosecond = 125
    profile.scrubUnitsPerSecond = ReplicaConfiguration.scrubUnitsPerSecondDefault
    let replicas = try DifferingReplicas(profile, orders: orders, seed: seed)
    let book = replicas.book
    let idle = replicas.idleSecond()
    let losses = try (0..<Self.repeats).map { _ in try replicas.loseOrder() }
    var flips: [Difference] = []
    while flips.count < Self.repeats {
      let flip = try replicas.flipBit()
      // A snapshot leaves out the sums of price levels, so the baseline could not see a flip in one.
      if flip.wrong != flip.right { flips.append(flip) }
    }
    try replicas.cluster.verify(orders: orders + Self.repeats)
    var generator = SeededGenerator(seed: seed)
    func repair(_ difference: Difference) throws -> Cost {
      try BookRing(profile, books: [difference.right, difference.right, difference.wrong], &generator).repair()
    }
    self.orders = orders
    bookBytes = book.bytes.count
    rialto = Design(
      idleBytesPerSecond: idle, lostOrder: Self.mean(losses.map(\.cost)), flippedBit: Self.mean(flips.map(\.cost)))
    wholeBooks = Design(
      idleBytesPerSecond: BookRing(profile, books: [book, book, book], &generator).idleSecond(),
      lostOrder: Self.mean(try losses.map(repair)), flippedBit: Self.mean(try flips.map(repair)))
  }

  private static func mean(_ costs: [Cost]) -> Cost {
    Cost(
      bytes: costs.map(\.bytes).reduce(0, +) / costs.count,
      microseconds: costs.map(\.microseconds).reduce(0, +) / UInt64(costs.count))
  }
}

/// A book in the encoding of a snapshot, and the number of entries that it results from.
struct EncodedBook: Equatable {
  let entries: UInt64
  let bytes: [UInt8]
}

/// A difference that Rialto's nodes have repaired.
private struct Difference {
  let wrong: EncodedBook
  let right: EncodedBook
  let cost: HashComparison.Cost
}

/// Three idle replicas with a book of resting orders. The last node suffers the faults.
private final class DifferingReplicas {
  private static let ordersPerSubmission = 1_000

  let cluster: ReplicaCluster
  private let victim: SimulatedNode
  private var generator: SeededGenerator

  init(_ profile: SimulationProfile, orders: Int, seed: UInt64) throws {
    cluster = try ReplicaCluster(profile, seed: seed, checkers: Checkers.ofAgreement)
    victim = cluster.world.nodes[2]
    generator = SeededGenerator(seed: ~seed)
    for first in stride(from: 0, to: orders, by: Self.ordersPerSubmission) {
      let count = min(Self.ordersPerSubmission, orders - first)
      cluster.submit((0..<count).map { _ in restingOrder() }, to: 0)
      cluster.idle(5_000)
    }
    try cluster.verify(orders: orders)
    guard restingOrders == orders else { throw BenchFailure("only \(restingOrders) of \(orders) orders rest") }
    settle()
  }

  /// The last node's.
  var book: EncodedBook {
    var out = PieceWriter(pieceBytes: Limits.snapshotPieceBytes)
    victim.process?.replica.withBook { $0.write(to: &out) }
    let pieces = out.finish()
    return EncodedBook(entries: victim.process?.replica.status.applied ?? 0, bytes: pieces.flatMap { $0 })
  }

  /// - Returns: the bytes that the nodes send.
  func idleSecond() -> Int {
    let before = cluster.sentBytes
    cluster.idle(1_000_000)
    return cluster.sentBytes - before
  }

  /// The first node accepts an order while its link to the last node drops all frames.
  func loseOrder() throws -> Difference {
    let (world, stale, resting) = (cluster.world, book, restingOrders)
    let cost = try measure {
      world.profile.transport = .datagram
      world.network.cut(from: 0, to: victim.index)
      cluster.submit([restingOrder()], to: 0)
      cluster.idle(2_000)
      world.network.restore(from: 0, to: victim.index)
      world.profile.transport = .stream
      try cluster.wait(for: "a lost order") { restingOrders > resting }
    }
    return Difference(wrong: stale, right: book, cost: cost)
  }

  func flipBit() throws -> Difference {
    let right = book
    var wrong = right
    let cost = try measure {
      cluster.world.begin(Fault(kind: .flippedBook, at: 0, microseconds: 0, node: 2, detail: generator.next()), 0)
      wrong = book
      try cluster.wait(for: "a flipped bit to be found") { victim.process?.replica.healthState == .rebuilding }
      try cluster.wait(for: "a flipped bit to be repaired") { victim.process?.replica.healthState == .sound }
    }
    guard book == right else { throw BenchFailure("Rialto's repair did not restore the book") }
    return Difference(wrong: wrong, right: right, cost: cost)
  }

  private var restingOrders: Int { victim.process?.replica.withBook { $0.restingOrders } ?? 0 }

  private func measure(_ repair: () throws -> Void) throws -> HashComparison.Cost {
    let (begin, before) = (cluster.world.now, cluster.sentBytes)
    try repair()
    defer { settle() }
    return HashComparison.Cost(bytes: cluster.sentBytes - before, microseconds: cluster.world.now - begin)
  }

  /// Lets the last checkpoint close. The random part spreads the faults over the phases of the nodes' timers.
  private func settle() { cluster.idle(3_000_000 + generator.below(1_000_000)) }

  /// It has no client order id, which would make the baseline's books larger.
  private func restingOrder() -> Order {
    let (isBuy, distance) = (generator.chance(1, of: 2), Int64(generator.pick(1...1_000)))
    let (account, lots) = (AccountID(UInt64(generator.pick(1...100))), Int64(generator.pick(1...100)))
    return Order(
      instrument: cluster.world.clients.instrument, account: account, side: isBuy ? .buy : .sell,
      priceTicks: isBuy ? 10_000 - distance : 10_000 + distance, quantityLots: lots)
  }
}

/// Three nodes that each send their whole book to the next one, as often as Rialto sends a digest.
///
/// A node adopts a newer book at once. If a book of the same age differs from its own, the third node's book decides.
final class BookRing {
  private static let roundMicroseconds = GossipConfiguration().roundMicroseconds

  private let network: NaiveNetwork
  private(set) var books: [EncodedBook]

  init(_ profile: SimulationProfile, books: [EncodedBook], _ generator: inout SeededGenerator) {
    network = NaiveNetwork(profile, seed: generator.next())
    self.books = books
    for node in 0..<3 { round(of: node, after: generator.below(Self.roundMicroseconds)) }
  }

  /// - Returns: the bytes that the nodes send.
  func idleSecond() -> Int {
    var isOver = false
    network.after(999_999) { isOver = true }
    network.run { isOver }
    return network.sentBytes
  }

  /// Runs until all nodes have the book with which the first node began.
  func repair() throws -> HashComparison.Cost {
    let right = books[0]
    network.run { books.allSatisfy { $0 == right } || network.now > 60_000_000 }
    guard books.allSatisfy({ $0 == right }) else { throw BenchFailure("whole books did not repair a difference") }
    return HashComparison.Cost(bytes: network.sentBytes, microseconds: network.now)
  }

  private func round(of node: Int, after microseconds: UInt64) {
    network.after(microseconds) {
      let next = (node + 1) % 3
      self.sendBook(from: node, to: next) { self.compare($0, at: next) }
      self.round(of: node, after: Self.roundMicroseconds)
    }
  }

  private func compare(_ book: EncodedBook, at node: Int) {
    if book.entries > books[node].entries { books[node] = book }
    guard book.entries == books[node].entries, book != books[node] else { return }
    let third = (node + 1) % 3
    network.send(from: node, to: third) {
      self.sendBook(from: third, to: node) { if $0 == book { self.books[node] = book } }
    }
  }

  private func sendBook(from: Int, to: Int, arrive: @escaping (EncodedBook) -> Void) {
    let book = books[from]
    network.send(bodyBytes: book.bytes.count, from: from, to: to) { arrive(book) }
  }
}
