import Glibc
import OrderBook
import Pipeline
import Primitives
import RialtoClient
import Wire

/// Orders for several nodes from one thread, each followed until it is final at all of them.
///
/// It shares the processors with the nodes, so it does as little as it can: frames of orders are encoded beforehand,
/// and what comes back is runs. Half of the orders rest beside the middle, half are immediate and take what rests, so
/// that the book stays as it is. With a rate an order is due when the rate says, whatever holds it up; without one,
/// when there is room for it among those under way.
package struct ReplicateLoad: ~Copyable {
  private static let ordersPerFrame = 512
  private static let framesPerNode = 32
  /// How often a node is asked how far everything is final, at most; and how long it may take to answer.
  private static let askMicroseconds: UInt64 = 1_000
  private static let waitMilliseconds: UInt64 = 30_000
  private static let sendMicroseconds: UInt64 = 500
  /// Without a rate, how long a node that refuses orders gets no more.
  private static let refusedMicroseconds: UInt64 = 100_000
  /// With a rate, no more orders are queued behind this many unsent bytes. They stay due.
  private static let unsentBytesMax = 1 << 20
  private static let bookDepth = 10

  private let symbol: Symbol
  private let outstandingMax: Int
  private var lanes: [ReplicateLane] = []
  private var ledger: ReplicateLedger
  /// When each node's orders are due (only with a rate), and when reads are.
  private let orders: ReplicateSchedule?
  private let reads: ReplicateSchedule?
  private var readsSent = 0

  /// Connects and starts the clock.
  /// - Parameters:
  ///   - rate: orders a second to all nodes together; nil keeps `window` orders outstanding at each node.
  ///   - readsPerSecond: how often the final book of `symbol` is requested meanwhile.
  package init(
    _ addresses: [Address], credential: Credential?, instrument: Dot, symbol: Symbol, rate: Int?, window: Int,
    warmUpSeconds: Int, seconds: Int, readsPerSecond: Int, seed: UInt64
  ) throws {
    self.symbol = symbol
    outstandingMax = window
    for (index, address) in addresses.enumerated() {
      var flow = PairedFlow(seed: seed &+ UInt64(index))
      let bodies = (0..<Self.framesPerNode).map { _ in Self.body(instrument, &flow) }
      lanes.append(try ReplicateLane(address, credential, bodies))
    }
    let start = Timing.microseconds()
    let measured = start + UInt64(warmUpSeconds) * 1_000_000
    ledger = ReplicateLedger(nodes: lanes.count, window: measured..<measured + UInt64(seconds) * 1_000_000)
    orders = rate.map { ReplicateSchedule(start: start, perSecond: $0, among: addresses.count) }
    reads = readsPerSecond > 0 ? ReplicateSchedule(start: start, perSecond: readsPerSecond) : nil
  }

  /// Commands as they are in a frame, and where each ends: a frame may end after any of them.
  private static func body(
    _ instrument: Dot, _ flow: inout PairedFlow
  ) -> (bytes: [UInt8], ends: [Int]) {
    var writer = ByteWriter(reserving: ordersPerFrame * 8)
    var context = CommandContext()
    var ends: [Int] = []
    for _ in 0..<ordersPerFrame {
      writer.write(command: .order(flow.nextOrder(instrument: instrument)), &context)
      ends.append(writer.count)
    }
    return (writer.bytes, ends)
  }

  /// Sends until the window ends, then waits until everything is final.
  /// - Parameter note: told when measuring begins and ends.
  package mutating func run(_ note: (String) -> Void) throws -> ReplicateLedger.Outcome {
    let window = ledger.window
    let deadline = window.upperBound + ReplicateLedger.patienceMicroseconds
    var notes = [(window.lowerBound, "measuring"), (window.upperBound, "measured")]
    while true {
      let now = Timing.microseconds()
      while let next = notes.first, now >= next.0 { note(notes.removeFirst().1) }
      if notes.isEmpty, now >= deadline || ledger.isDone && unsent.isEmpty { break }
      var didSomething = false
      for index in lanes.indices { didSomething = submit(index, now) || didSomething }
      read(now)
      try turn(now, waitMilliseconds: didSomething ? 0 : 1)
    }
    ledger.giveUp(unsent: unsent)
    return ledger.outcome
  }

  /// Orders that were due before the end and are not sent.
  private var unsent: [ReplicateFrame] {
    guard let orders else { return [] }
    let due = orders.count(before: ledger.window.upperBound)
    return lanes.filter { $0.submitted < due }.map {
      ReplicateFrame(
        firstRequest: 0, count: due - $0.submitted, firstDue: orders.due($0.submitted), step: orders.step)
    }
  }

  /// Sends a node its due orders. With a rate it catches up after the window, so that the latest orders count too.
  private mutating func submit(_ index: Int, _ now: UInt64) -> Bool {
    guard let orders else {
      let isResting = ledger.lanes[index].refusedAt.map { now - $0 < Self.refusedMicroseconds } ?? false
      let room = outstandingMax - ledger.lanes[index].outstanding
      guard now < ledger.window.upperBound, !isResting, room >= Self.ordersPerFrame, lanes[index].unsentBytes == 0
      else { return false }
      send(ReplicateFrame(firstRequest: 0, count: Self.ordersPerFrame, firstDue: Double(now)), index)
      return true
    }
    let sent = lanes[index].submitted
    let count = min(orders.count(before: min(now + 1, ledger.window.upperBound)) - sent, Self.ordersPerFrame)
    guard count == Self.ordersPerFrame || count > 0 && now - lanes[index].lastSubmit >= Self.sendMicroseconds,
      lanes[index].unsentBytes <= Self.unsentBytesMax
    else { return false }
    send(ReplicateFrame(firstRequest: 0, count: count, firstDue: orders.due(sent), step: orders.step), index)
    lanes[index].lastSubmit = now
    return true
  }

  private mutating func send(_ orders: ReplicateFrame, _ index: Int) {
    var orders = orders
    orders.firstRequest = lanes[index].submit(orders.count)
    ledger.sent(orders, to: index)
  }

  /// Asks the nodes in turn for the final book, as often as that is due.
  private mutating func read(_ now: UInt64) {
    guard let reads else { return }
    while readsSent < reads.count(before: min(now + 1, ledger.window.upperBound)) {
      let index = readsSent % lanes.count
      let request = lanes[index].ask(.book(symbol, depth: Self.bookDepth, .final))
      ledger.read(request, due: UInt64(reads.due(readsSent)), from: index)
      readsSent += 1
    }
  }

  private mutating func turn(_ now: UInt64, waitMilliseconds: Int32) throws {
    for index in lanes.indices {
      if now - lanes[index].lastAsk >= Self.askMicroseconds, let stamp = ledger.stampToAsk(index) {
        let request = lanes[index].ask(.finality(.atLeast(stamp, waitMilliseconds: Self.waitMilliseconds)))
        ledger.asked(request, stamp, of: index)
        lanes[index].lastAsk = now
      }
      try lanes[index].flush()
    }
    var sockets = lanes.map {
      pollfd(fd: $0.descriptor, events: Int16($0.unsentBytes > 0 ? POLLIN | POLLOUT : POLLIN), revents: 0)
    }
    let ready = poll(&sockets, nfds_t(sockets.count), waitMilliseconds)
    guard ready > 0 else { return }
    for index in lanes.indices where sockets[index].revents & Int16(POLLIN | POLLHUP | POLLERR) != 0 {
      for message in try lanes[index].receive() { try ledger.take(message, from: index, now: Timing.microseconds()) }
    }
    ledger.settle(now: Timing.microseconds())
  }
}
