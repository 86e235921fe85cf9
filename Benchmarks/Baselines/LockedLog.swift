import Measuring
import Simulator

/// A replicated log that only the holder of a lock may extend. A node holds the lock while a majority votes for it.
///
/// A node votes for one request at a time, and queues the others. To prevent deadlocks, it recalls its vote for an
/// older request, as in Maekawa's algorithm. A vote names the end of the log. The holder's entries also release the
/// lock, so the next holder does not wait for their fsync. They are final once a majority has them and all earlier
/// entries on disk.
final class LockedLog {
  /// One request for the lock. Older requests have lower numbers.
  private struct Ticket: Equatable {
    let number: Int
    let node: Int
  }

  private final class Node {
    // As a candidate.
    var waitingOrders: [Int] = []
    var ticket: Ticket?
    /// By voter: the end of the log that its vote names.
    var votes: [Int?]

    // As a voter.
    var vote: Ticket?
    var isRecalling = false
    /// Oldest first.
    var candidates: [Ticket] = []

    // As a replica.
    /// An order by its number; nil while that entry has not arrived.
    var log: [Int?] = []
    var isSyncing = false
    /// By node: how many entries it has on disk, as far as this node knows.
    var durable: [Int]
    /// The positions of its own orders that are not final yet.
    var unfinished: [Int] = []

    init(nodes: Int) {
      votes = Array(repeating: nil, count: nodes)
      durable = Array(repeating: 0, count: nodes)
    }
  }

  private let network: NaiveNetwork
  private let nodes: [Node]
  private let load: OrderLoad
  private let ordersPerLock: Int
  private var tickets = 0
  /// By order.
  private var startTimes: [UInt64] = []
  private var latencies: [UInt64] = []
  private var lastFinalTime: UInt64 = 0
  private var majority: Int { nodes.count / 2 + 1 }

  init(_ profile: SimulationProfile, _ load: OrderLoad, ordersPerLock: Int, seed: UInt64) {
    network = NaiveNetwork(profile, seed: seed)
    nodes = (0..<profile.nodes).map { _ in Node(nodes: profile.nodes) }
    (self.load, self.ordersPerLock) = (load, ordersPerLock)
  }

  /// - Throws: `BenchFailure` unless all nodes end with the same log, which has each order once.
  func run() throws -> LoadTimes {
    for _ in 0..<load.inFlight { startOrder() }
    network.run()
    let log = nodes[0].log
    guard latencies.count == load.nodes.count, nodes.allSatisfy({ $0.log == log }),
      log.compactMap(\.self).sorted() == Array(load.nodes.indices)
    else { throw BenchFailure("the nodes with a lock did not end with one log of all orders") }
    return LoadTimes(latencies: latencies, microseconds: lastFinalTime)
  }

  private func broadcast(from sender: Int, arrive: @escaping (_ at: Int) -> Void) {
    for node in nodes.indices { network.send(from: sender, to: node) { arrive(node) } }
  }

  // MARK: Candidates

  private func startOrder() {
    let order = startTimes.count
    guard order < load.nodes.count else { return }
    startTimes.append(network.now)
    nodes[load.nodes[order]].waitingOrders.append(order)
    requestLock(at: load.nodes[order])
  }

  private func requestLock(at index: Int) {
    let node = nodes[index]
    guard node.ticket == nil, !node.waitingOrders.isEmpty else { return }
    tickets += 1
    let ticket = Ticket(number: tickets, node: index)
    node.ticket = ticket
    node.votes = nodes.map { _ in nil }
    broadcast(from: index) { self.enqueue(ticket, at: $0) }
  }

  private func receiveVote(for ticket: Ticket, from voter: Int, logEnd: Int) {
    let node = nodes[ticket.node]
    guard node.ticket == ticket else { return }
    node.votes[voter] = logEnd
    let ends = node.votes.compactMap(\.self)
    guard ends.count >= majority, let position = ends.max() else { return }
    let orders = Array(node.waitingOrders.prefix(ordersPerLock))
    node.waitingOrders.removeFirst(orders.count)
    node.unfinished += position..<position + orders.count
    node.ticket = nil
    broadcast(from: ticket.node) {
      self.store(orders, from: position, at: $0)
      self.release(ticket, at: $0)
    }
    requestLock(at: ticket.node)
  }

  private func receiveRecall(of ticket: Ticket, from voter: Int) {
    // Otherwise the release is in flight.
    guard nodes[ticket.node].ticket == ticket else { return }
    nodes[ticket.node].votes[voter] = nil
    network.send(from: ticket.node, to: voter) {
      self.nodes[voter].vote = nil
      self.enqueue(ticket, at: voter)
    }
  }

  // MARK: Voters

  private func enqueue(_ ticket: Ticket, at index: Int) {
    let node = nodes[index]
    node.candidates.append(ticket)
    node.candidates.sort { $0.number < $1.number }
    vote(at: index)
  }

  private func release(_ ticket: Ticket, at index: Int) {
    let node = nodes[index]
    if node.vote == ticket { node.vote = nil }
    node.candidates.removeAll { $0 == ticket }
    vote(at: index)
  }

  private func vote(at index: Int) {
    let node = nodes[index]
    guard let oldest = node.candidates.first else { return }
    if let vote = node.vote {
      guard oldest.number < vote.number, !node.isRecalling else { return }
      node.isRecalling = true
      return network.send(from: index, to: vote.node) { self.receiveRecall(of: vote, from: index) }
    }
    node.vote = node.candidates.removeFirst()
    node.isRecalling = false
    let logEnd = node.log.count
    network.send(from: index, to: oldest.node) { self.receiveVote(for: oldest, from: index, logEnd: logEnd) }
  }

  // MARK: Replicas

  private func store(_ orders: [Int], from position: Int, at index: Int) {
    let node = nodes[index]
    while node.log.count < position + orders.count { node.log.append(nil) }
    for (offset, order) in orders.enumerated() { node.log[position + offset] = order }
    sync(at: index)
  }

  /// One fsync covers all entries up to the first gap.
  private func sync(at index: Int) {
    let node = nodes[index]
    let end = node.log[node.durable[index]...].firstIndex(of: nil) ?? node.log.count
    guard !node.isSyncing, end > node.durable[index] else { return }
    node.isSyncing = true
    network.afterSync {
      node.isSyncing = false
      node.durable[index] = end
      self.broadcast(from: index) { self.receiveAck(of: end, from: index, at: $0) }
      self.sync(at: index)
    }
  }

  private func receiveAck(of end: Int, from sender: Int, at index: Int) {
    let node = nodes[index]
    node.durable[sender] = end
    // The node needs all earlier entries itself, to match its order.
    let finalEnd = min(node.durable.sorted(by: >)[majority - 1], node.durable[index])
    while let position = node.unfinished.first, position < finalEnd, let order = node.log[position] {
      node.unfinished.removeFirst()
      latencies.append(network.now - startTimes[order])
      lastFinalTime = network.now
      startOrder()
    }
  }
}
