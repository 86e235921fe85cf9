import DequeModule
import Measuring
import Primitives
import RialtoClient
import Workloads

/// Due times at a fixed rate: evenly spaced, the first at the start.
struct ReplicateSchedule {
  /// Up to this rate each operation is sent alone. Above it, the system calls of single ones would fill the processors.
  static let framesPerSecondMax = 6_000

  /// Monotonic microseconds.
  let start: UInt64
  /// Microseconds from one to the next.
  let step: Double

  init(start: UInt64, perSecond rate: Int) {
    self.start = start
    step = 1_000_000 / Double(rate)
  }

  /// How many operations are sent together at a rate, to Rialto and to other systems.
  static func perFrame(rate: Int) -> Int { (rate + framesPerSecondMax - 1) / framesPerSecondMax }

  /// How many are due before that time.
  func count(before time: UInt64) -> Int { time <= start ? 0 : Int((Double(time - start) / step).rounded(.up)) }

  func due(_ index: Int) -> Double { Double(start) + Double(index) * step }
}

/// Orders with consecutive request numbers, due one after the other.
struct ReplicateFrame: Hashable {
  var firstRequest: UInt64
  var count: Int
  /// When the first was to be sent, in monotonic microseconds.
  var firstDue: Double
  /// Microseconds until the next was.
  var step: Double = 0
  /// Its node reports each of them when it is final.
  var isReported = false

  var endRequest: UInt64 { firstRequest + UInt64(count) }
  func due(_ index: Int) -> UInt64 { UInt64(firstDue + Double(index) * step) }

  /// Those of them that are due within a time.
  func places(dueIn window: Range<UInt64>) -> Range<Int> {
    func end(before time: UInt64) -> Int {
      let distance = Double(time) - firstDue
      if distance <= 0 { return 0 }
      return distance > Double(count - 1) * step ? count : Int((distance / step).rounded(.up))
    }
    return end(before: window.lowerBound)..<end(before: window.upperBound)
  }

  func part(_ places: Range<Int>) -> ReplicateFrame {
    ReplicateFrame(
      firstRequest: firstRequest + UInt64(places.lowerBound), count: places.count,
      firstDue: firstDue + Double(places.lowerBound) * step, step: step, isReported: isReported)
  }
}

/// Tracks a load's orders through the nodes' responses. It uses no socket and no clock.
///
/// Throughput counts the orders that become final at all nodes within the window. Latency covers the orders that are
/// due within the window, whenever they become final; otherwise it would miss the slow orders.
///
/// If the nodes send order reports, the latency covers only the reported orders, and ends with the report. A finality
/// query can only be sent after the acceptance, so its response would arrive later than a report.
package struct ReplicateLedger {
  /// At most this many finality queries may be outstanding per node.
  static let queriesMax = 64
  /// Orders time out if they are not final this long after the measuring window.
  package static let patienceMicroseconds: UInt64 = 60_000_000

  package struct Outcome: Codable, Sendable {
    /// From the first order to the last, also outside the window.
    package var accepted = 0
    package var refused = 0
    /// Orders that became final everywhere within the window.
    package var finals = 0
    /// From when an order was due: until its node had it on disk, and until it was final.
    package var acceptance = LatencyHistogram()
    package var finality = LatencyHistogram()
    package var reads = LatencyHistogram()
    /// Reads that were refused or not answered.
    package var readsFailed = 0
    /// Orders that were given up; in the latencies they count as `patienceMicroseconds`.
    package var lost = 0
    /// All operations that were sent, and the cancels and amends among them.
    package var sent = 0
    package var cancels = 0
    package var amends = 0
    /// Cancels and amends whose order had ended; and operations that the book rejected for any other reason.
    package var tooLate = 0
    package var rejected = 0
    /// Nil unless the history tables paced the load.
    package var worstLag: HistoryPace.Lag?

    package init() {}
  }

  /// The outstanding requests at one node.
  struct Lane {
    /// Ascending by request number.
    fileprivate var unanswered: Deque<ReplicateFrame> = []
    /// Accepted and not final everywhere.
    fileprivate var tentative = StampedOrders()
    fileprivate var queries: Set<UInt64> = []
    /// When each read was due.
    fileprivate var reads: [UInt64: UInt64] = [:]
    /// The final frontier that the node reported, and the stamp that it was last asked about.
    fileprivate var frontier = Stamp.zero
    fileprivate var asked = Stamp.zero
    /// Orders that were sent and are neither refused nor final everywhere.
    fileprivate(set) var outstanding = 0
    /// When it refused orders last.
    fileprivate(set) var refusedAt: UInt64?
  }

  /// In monotonic microseconds.
  let window: Range<UInt64>
  private(set) var lanes: [Lane]
  private(set) var outcome = Outcome()
  private var newestStamp = Stamp.zero
  private let hasReports: Bool
  /// When each accepted order was due whose report is missing, and when each report came whose acceptance is.
  private var unreported: [Dot: UInt64] = [:]
  private var earlyReports: [Dot: UInt64] = [:]
  /// For each connection with reports, the newest accepted order. Later fills of older ones bring reports, too.
  private var newestDots: [Int: Dot] = [:]

  init(nodes: Int, window: Range<UInt64>, hasReports: Bool = false) {
    self.window = window
    self.hasReports = hasReports
    lanes = Array(repeating: Lane(), count: nodes)
  }

  var isDone: Bool { lanes.allSatisfy { $0.outstanding == 0 && $0.reads.isEmpty } }

  // MARK: Asked

  mutating func sent(_ orders: ReplicateFrame, to lane: Int, connection: Int = 0, cancels: Int = 0, amends: Int = 0) {
    if orders.isReported, newestDots[connection] == nil { newestDots[connection] = Dot.none }
    outcome.sent += orders.count
    outcome.cancels += cancels
    outcome.amends += amends
    lanes[lane].unanswered.append(orders)
    lanes[lane].outstanding += orders.count
  }

  mutating func read(_ request: UInt64, due: UInt64, from lane: Int) { lanes[lane].reads[request] = due }

  /// The stamp up to which everything is to be final when a node answers next: that of the newest order that was
  /// accepted anywhere. Nil if there is nothing to ask, or too much has been asked.
  func stampToAsk(_ lane: Int) -> Stamp? {
    let isNew = newestStamp > lanes[lane].frontier && newestStamp > lanes[lane].asked
    return isNew && lanes[lane].queries.count < Self.queriesMax ? newestStamp : nil
  }

  mutating func asked(_ request: UInt64, _ stamp: Stamp, of lane: Int) {
    lanes[lane].queries.insert(request)
    lanes[lane].asked = stamp
  }

  // MARK: Answered

  /// - Throws: `BenchError` if the connection is over, or the node answers what it was not asked.
  mutating func record(_ message: Response, from lane: Int, connection: Int = 0, now: UInt64) throws {
    switch message {
    case .accepted(let runs):
      for run in runs {
        outcome.accepted += run.stamps.count
        newestStamp = max(newestStamp, run.stamps[run.stamps.count - 1])
        var stamps = run.stamps[...]
        for orders in try lanes[lane].answer(run.firstRequest, run.stamps.count) {
          outcome.acceptance.record(orders, dueIn: window, now)
          lanes[lane].tentative.add(stamps.prefix(orders.count), orders)
          if orders.isReported { awaitReports(of: orders, in: run, connection) }
          stamps = stamps.dropFirst(orders.count)
        }
      }
    case .refused(let run):
      if lanes[lane].reads.removeValue(forKey: run.firstRequest) != nil {
        outcome.readsFailed += 1
      } else if lanes[lane].queries.remove(run.firstRequest) != nil {
        // Not final that far in the time that the node had for it: it is asked again.
        lanes[lane].asked = .zero
      } else {
        _ = try lanes[lane].answer(run.firstRequest, run.count)
        lanes[lane].outstanding -= run.count
        lanes[lane].refusedAt = now
        outcome.refused += run.count
      }
    case .answer(let request, .finality(let stamp)):
      lanes[lane].queries.remove(request)
      lanes[lane].frontier = max(lanes[lane].frontier, stamp)
    case .answer(let request, .book):
      if let due = lanes[lane].reads.removeValue(forKey: request), window.contains(due) {
        outcome.reads.record(now - min(now, due))
      }
    case .goodbye(let reason): throw BenchError("a node ended the connection: \(reason)")
    case .updates(let updates):
      for update in updates where update.flags.contains(.final) { record(final: update, connection, now) }
    case .answer, .marketSnapshot, .marketChange, .pong, .lane, .position, .unknown: break
    }
  }

  private mutating func awaitReports(of orders: ReplicateFrame, in run: AcceptedRun, _ connection: Int) {
    let measured = orders.places(dueIn: window)
    for index in 0..<orders.count {
      let dot = run.acceptance(Int(orders.firstRequest - run.firstRequest) + index).dot
      let (reported, due) = (earlyReports.removeValue(forKey: dot), orders.due(index))
      newestDots[connection] = dot
      guard measured.contains(index) else { continue }
      if let reported {
        outcome.finality.record(reported - min(reported, due))
      } else {
        unreported[dot] = due
      }
    }
  }

  private mutating func record(final update: OrderUpdate, _ connection: Int, _ now: UInt64) {
    if let reason = update.rejectCause {
      if reason == .notOpen || reason == .unknownOrder { outcome.tooLate += 1 } else { outcome.rejected += 1 }
    }
    guard hasReports else { return }
    if let due = unreported.removeValue(forKey: update.entry) {
      outcome.finality.record(now - min(now, due))
    } else if let newest = newestDots[connection],
      update.entry.origin != newest.origin || update.entry.sequence > newest.sequence
    {
      earlyReports[update.entry] = earlyReports[update.entry] ?? now
    }
  }

  /// Notes what has become final at all nodes.
  mutating func settle(now: UInt64) {
    let frontier = lanes.lazy.map(\.frontier).min() ?? .zero
    for lane in lanes.indices {
      while let orders = lanes[lane].tentative.take(through: frontier) {
        lanes[lane].outstanding -= orders.count
        if window.contains(now) { outcome.finals += orders.count }
        if !hasReports { outcome.finality.record(orders, dueIn: window, now) }
      }
    }
  }

  /// Counts every order that is unanswered or not final as lost.
  /// - Parameter unsent: further orders, which were due and could not even be sent.
  mutating func giveUp(unsent: [ReplicateFrame] = []) {
    let unanswered = (lanes.flatMap(\.unanswered) + unsent).reduce(0) { $0 + $1.places(dueIn: window).count }
    let tentative = lanes.reduce(0) { $0 + $1.tentative.count(dueIn: window) }
    outcome.acceptance.record(Self.patienceMicroseconds, count: unanswered)
    outcome.finality.record(
      Self.patienceMicroseconds, count: unanswered + (hasReports ? unreported.count : tentative))
    outcome.lost = (lanes.map(\.outstanding) + unsent.map(\.count)).reduce(0, +)
    outcome.readsFailed += lanes.reduce(0) { $0 + $1.reads.count }
  }
}

extension LatencyHistogram {
  mutating func record(_ orders: ReplicateFrame, dueIn window: Range<UInt64>, _ now: UInt64) {
    let places = orders.places(dueIn: window)
    if orders.step == 0 { return record(now - min(now, orders.due(0)), count: places.count) }
    for place in places { record(now - min(now, orders.due(place))) }
  }
}

extension ReplicateLedger.Lane {
  /// Takes consecutive requests out of those that wait, wherever they stand: a refusal overtakes acceptances, which
  /// wait for the disk.
  fileprivate mutating func answer(_ firstRequest: UInt64, _ count: Int) throws -> [ReplicateFrame] {
    var answered: [ReplicateFrame] = []
    var next = firstRequest
    let end = firstRequest + UInt64(count)
    while next < end {
      let index = unanswered.partitionPoint { $0.endRequest > next }
      guard index < unanswered.count, unanswered[index].firstRequest <= next else {
        throw BenchError("a node answers what it was not asked, or twice")
      }
      let frame = unanswered[index]
      let places = Int(next - frame.firstRequest)..<Int(min(end, frame.endRequest) - frame.firstRequest)
      unanswered.remove(at: index)
      if places.upperBound < frame.count { unanswered.insert(frame.part(places.upperBound..<frame.count), at: index) }
      if places.lowerBound > 0 { unanswered.insert(frame.part(0..<places.lowerBound), at: index) }
      answered.append(frame.part(places))
      next = min(end, frame.endRequest)
    }
    return answered
  }
}

/// The accepted orders of one node, in ascending order of timestamp.
struct StampedOrders {
  private var runs: Deque<(stamps: ArraySlice<Stamp>, orders: ReplicateFrame)> = []

  /// The answers of several connections are read in any order.
  mutating func add(_ stamps: ArraySlice<Stamp>, _ orders: ReplicateFrame) {
    let first = stamps[stamps.startIndex]
    runs.insert((stamps, orders), at: runs.partitionPoint { $0.stamps[$0.stamps.startIndex] > first })
  }

  func count(dueIn window: Range<UInt64>) -> Int { runs.reduce(0) { $0 + $1.orders.places(dueIn: window).count } }

  /// The next orders whose timestamps are not above this one; nil if there are none.
  mutating func take(through stamp: Stamp) -> ReplicateFrame? {
    guard let (stamps, orders) = runs.first else { return nil }
    let count = stamps.partitionPoint { $0 > stamp } - stamps.startIndex
    guard count > 0 else { return nil }
    if count == orders.count {
      runs.removeFirst()
    } else {
      runs[0] = (stamps.dropFirst(count), orders.part(count..<orders.count))
    }
    return orders.part(0..<count)
  }
}
