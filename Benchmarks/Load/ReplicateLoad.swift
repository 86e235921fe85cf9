import Measuring
import OrderBook
import Primitives
import RialtoClient
import Wire
import Workloads

/// A load generator that sends operations to several nodes from one thread, and tracks each until it is final at all
/// nodes.
///
/// It shares the processors with the nodes, so it does as little as possible: frames are encoded beforehand, and one
/// response covers a run of operations. With a fixed rate, an operation is due on schedule, whatever delays it.
/// Otherwise it is due when the window of operations in flight has room, and a pacer allows it.
package struct ReplicateLoad: ~Copyable {
  /// How often a node is asked how far everything is final, at most: if the answers give the latencies, and if they
  /// only give the rate.
  private static let askMicroseconds: (often: UInt64, seldom: UInt64) = (1_000, 10_000)
  /// At a steady rate, a market's accounts get reports on their operations, as bots do. Above this rate only some do.
  private static let reportedPerSecondMax = 3_000
  /// The rate of a paced load is not known beforehand, so one in this many accounts gets reports.
  private static let pacedReportsOneIn = 50
  /// How long a node may take to answer a query.
  private static let waitMilliseconds: UInt64 = 30_000
  /// The longest wait for input: while a full socket may have room again or a read may be due, and otherwise.
  private static let idleMicroseconds: (short: UInt64, long: UInt64) = (1_000, 9_000)
  /// Without a rate, how long a node that refuses orders gets no more.
  private static let refusedMicroseconds: UInt64 = 100_000
  /// At a fixed rate, a node is sent no more operations while this many are not final. The unsent ones stay due.
  private static let backlogMax = 1 << 17
  /// Answers are read after this many frames.
  private static let framesPerTurnMax = 256
  /// Reports come over other connections than the word that all is final, and may be read a little later.
  private static let lastReportsMicroseconds: UInt64 = 20_000
  /// Ids begin at the time of day, in units so short that no load sends more orders. So no load meets an earlier one's.
  private static let idsPerMicrosecond: UInt64 = 16
  private static let bookDepth = 10

  private let symbol: Symbol
  private let outstandingMax: Int
  private let askMicroseconds: UInt64
  private var tape: LoadTape
  private var lanes: ReplicateLanes
  private var ledger: ReplicateLedger
  /// When operations are due (only with a rate), and when reads are.
  private let orders: ReplicateSchedule?
  private let reads: ReplicateSchedule?
  private let pacer: HistoryPacer?
  private var ordersSent = 0
  private var readsSent = 0
  private var lastAsks: [UInt64]

  /// Connects and starts the clock.
  /// - Parameters:
  ///   - rate: operations per second to all nodes together; nil keeps `window` of them outstanding at each node.
  ///   - readsPerSecond: how often the final book of `symbol` is requested meanwhile.
  ///   - pacer: holds back a load without a rate. The caller lets it watch the nodes.
  package init(
    _ addresses: [Address], credential: Credential?, flow: LoadFlow, instrument: Dot, symbol: Symbol, rate: Int?,
    window: Int, warmUpSeconds: Int, seconds: Int, readsPerSecond: Int, seed: UInt64, ids: LoadIDs = .random,
    pacer: HistoryPacer? = nil
  ) throws {
    self.symbol = symbol
    self.pacer = pacer
    outstandingMax = rate == nil ? window : Self.backlogMax
    tape = LoadTape(
      flow, nodes: addresses.count, instrument: instrument,
      perFrame: min(flow.perFrameMax, rate.map(ReplicateSchedule.perFrame) ?? .max),
      operations: rate.map { $0 * (warmUpSeconds + seconds) } ?? .max,
      idBase: Timing.wallMicroseconds() * Self.idsPerMicrosecond, seed: seed, ids: ids)
    let oneIn = pacer == nil ? rate.map { ($0 - 1) / Self.reportedPerSecondMax + 1 } : Self.pacedReportsOneIn
    let reportsOneIn = flow == .paired ? nil : oneIn
    lanes = try ReplicateLanes(
      addresses, credential, accounts: tape.accounts, followsRejections: flow != .paired, reportsOneIn: reportsOneIn)
    askMicroseconds = reportsOneIn == nil ? Self.askMicroseconds.often : Self.askMicroseconds.seldom
    lastAsks = Array(repeating: 0, count: addresses.count)
    let start = Timing.microseconds()
    let measured = start + UInt64(warmUpSeconds) * 1_000_000
    ledger = ReplicateLedger(
      nodes: addresses.count, window: measured..<measured + UInt64(seconds) * 1_000_000, hasReports: reportsOneIn != nil
    )
    orders = rate.map { ReplicateSchedule(start: start, perSecond: $0) }
    reads = readsPerSecond > 0 ? ReplicateSchedule(start: start, perSecond: readsPerSecond) : nil
  }

  /// Sends until the window ends, then waits until everything is final.
  /// - Parameter note: called when measuring begins and ends.
  package mutating func run(_ note: (String) -> Void) throws -> ReplicateLedger.Outcome {
    let window = ledger.window
    var deadline = UInt64.max
    var notes = [(window.lowerBound, "measuring"), (window.upperBound, "measured")]
    while true {
      let now = Timing.microseconds()
      while let next = notes.first, now >= next.0 {
        note(notes.removeFirst().1)
        deadline = now + ReplicateLedger.patienceMicroseconds
      }
      if notes.isEmpty, now >= deadline || ledger.isDone && unsent == nil { break }
      let nextFrame = submit(now)
      read(now)
      let nextQuery = ask(now)
      lanes.pingSilent(now: now)
      try lanes.flush()
      let idle = lanes.isFlushed && reads == nil ? Self.idleMicroseconds.long : Self.idleMicroseconds.short
      try receive(until: min(nextFrame, nextQuery, now + idle))
    }
    let end = Timing.microseconds() + Self.lastReportsMicroseconds
    while Timing.microseconds() < end { try receive(until: end) }
    ledger.giveUp(unsent: unsent.map { [$0] } ?? [])
    var outcome = ledger.outcome
    outcome.worstLag = pacer?.worst
    return outcome
  }

  /// Operations that were due before the end and are not sent.
  private var unsent: ReplicateFrame? {
    guard let orders else { return nil }
    let count = orders.count(before: ledger.window.upperBound) - ordersSent
    guard count > 0 else { return nil }
    return ReplicateFrame(firstRequest: 0, count: count, firstDue: orders.due(ordersSent), step: orders.step)
  }

  /// Sends the frames that are due, in the order of the tape. With a rate it catches up after the window, so that the
  /// latest operations count too.
  /// - Returns: when the next frame is due; the far future if it waits for room.
  private mutating func submit(_ now: UInt64) -> UInt64 {
    for _ in 0..<Self.framesPerTurnMax {
      let next = tape.next
      let node = lanes.node(of: next.connection)
      guard ledger.lanes[node].outstanding + next.count <= outstandingMax else { return .max }
      var frame = ReplicateFrame(firstRequest: 0, count: next.count, firstDue: Double(now))
      if let orders {
        (frame.firstDue, frame.step) = (orders.due(ordersSent), orders.step)
        guard unsent != nil else { return .max }
        // A frame leaves when its last operation is due.
        guard frame.due(next.count - 1) <= now else { return frame.due(next.count - 1) }
      } else {
        let isResting = ledger.lanes[node].refusedAt.map { now - $0 < Self.refusedMicroseconds } ?? false
        guard now < ledger.window.upperBound, !isResting else { return .max }
        if let wait = pacer?.waitMicroseconds, wait > 0 { return Timing.microseconds() + wait }
        pacer?.sent(next.count)
      }
      frame.firstRequest = lanes.submitNext(of: &tape)
      frame.isReported = lanes.hasReports(next.connection)
      ledger.sent(frame, to: node, connection: next.connection, cancels: next.cancels, amends: next.amends)
      ordersSent += next.count
    }
    return now
  }

  /// Asks the nodes in turn for the final book, as often as that is due.
  private mutating func read(_ now: UInt64) {
    guard let reads else { return }
    while readsSent < reads.count(before: min(now + 1, ledger.window.upperBound)) {
      let node = readsSent % lastAsks.count
      let request = lanes.ask(.book(symbol, depth: Self.bookDepth, .final), of: node)
      ledger.read(request, due: UInt64(reads.due(readsSent)), from: node)
      readsSent += 1
    }
  }

  /// Asks the nodes to report when the newest accepted operation is final.
  /// - Returns: when the next query is due.
  private mutating func ask(_ now: UInt64) -> UInt64 {
    var next = UInt64.max
    for node in lastAsks.indices {
      guard let stamp = ledger.stampToAsk(node) else { continue }
      guard now >= lastAsks[node] + askMicroseconds else {
        next = min(next, lastAsks[node] + askMicroseconds)
        continue
      }
      let request = lanes.ask(.finality(.atLeast(stamp, waitMilliseconds: Self.waitMilliseconds)), of: node)
      ledger.asked(request, stamp, of: node)
      lastAsks[node] = now
    }
    return next
  }

  private mutating func receive(until time: UInt64) throws {
    let nodes = lastAsks.count
    try lanes.receive(waitMicroseconds: time - min(time, Timing.microseconds())) { message, connection in
      try ledger.record(message, from: connection % nodes, connection: connection, now: Timing.microseconds())
    }
    ledger.settle(now: Timing.microseconds())
  }
}
