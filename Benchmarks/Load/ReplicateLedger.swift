import DequeModule
import Primitives
import RialtoClient
import Workloads

/// Due times at a fixed rate: evenly spaced, the first at the start.
struct ReplicateSchedule {
  /// Monotonic microseconds.
  let start: UInt64
  /// Microseconds from one to the next.
  let step: Double

  init(start: UInt64, perSecond rate: Int, among lanes: Int = 1) {
    self.start = start
    step = 1_000_000 * Double(lanes) / Double(rate)
  }

  /// How many are due before that time.
  func count(before time: UInt64) -> Int { time <= start ? 0 : Int((Double(time - start) / step).rounded(.up)) }

  func due(_ place: Int) -> Double { Double(start) + Double(place) * step }
}

/// Orders with consecutive request numbers, due one after the other.
struct ReplicateFrame: Hashable {
  var firstRequest: UInt64
  var count: Int
  /// When the first was to be sent, in monotonic microseconds.
  var firstDue: Double
  /// Microseconds until the next was.
  var step: Double = 0

  var endRequest: UInt64 { firstRequest + UInt64(count) }
  func due(_ place: Int) -> UInt64 { UInt64(firstDue + Double(place) * step) }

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
      firstDue: firstDue + Double(places.lowerBound) * step, step: step)
  }
}

/// Follows a load's orders through the nodes' answers. It uses no socket and no clock.
///
/// Throughput counts the orders that become final at all nodes within the window. Latency covers the orders that are
/// due within it, whenever they become final; otherwise it would miss the slow ones.
package struct ReplicateLedger {
  /// A node may wait for so many answers about finality.
  static let questionsMax = 64
  /// Orders that are not final so long after the window are given up.
  package static let patienceMicroseconds: UInt64 = 60_000_000

  package struct Outcome {
    var accepted = 0
    var refused = 0
    /// Orders that became final everywhere within the window.
    var finals = 0
    /// From when an order was due: until its node had it on disk, and until it was final everywhere.
    var acceptance = LatencyHistogram()
    var finality = LatencyHistogram()
    var reads = LatencyHistogram()
    /// Reads that were refused or not answered.
    var readsFailed = 0
    /// Orders that were given up; in the latencies they count as `patienceMicroseconds`.
    var lost = 0

    /// One line, which the load's process prints for the benchmark's.
    package var words: String {
      let latencies = [acceptance, finality, reads].flatMap { histogram in
        [histogram.count] + [500, 990, 999, 1_000].map { Int(histogram.percentile(permille: $0).microseconds) }
      }
      return ([finals, accepted, refused, lost, readsFailed] + latencies).map { "\($0)" }.joined(separator: " ")
    }
  }

  /// The outstanding requests at one node.
  struct Lane {
    /// Ascending by request number.
    fileprivate var unanswered: Deque<ReplicateFrame> = []
    /// Accepted and not final everywhere, ascending by stamp.
    fileprivate var tentative: Deque<(stamps: ArraySlice<Stamp>, orders: ReplicateFrame)> = []
    fileprivate var questions: Set<UInt64> = []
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

  init(nodes: Int, window: Range<UInt64>) {
    self.window = window
    lanes = Array(repeating: Lane(), count: nodes)
  }

  var isDone: Bool { lanes.allSatisfy { $0.outstanding == 0 && $0.reads.isEmpty } }

  // MARK: Asked

  mutating func sent(_ orders: ReplicateFrame, to lane: Int) {
    lanes[lane].unanswered.append(orders)
    lanes[lane].outstanding += orders.count
  }

  mutating func read(_ request: UInt64, due: UInt64, from lane: Int) { lanes[lane].reads[request] = due }

  /// The stamp up to which everything is to be final when a node answers next: that of the newest order that was
  /// accepted anywhere. Nil if there is nothing to ask, or too much has been asked.
  func stampToAsk(_ lane: Int) -> Stamp? {
    let isNew = newestStamp > lanes[lane].frontier && newestStamp > lanes[lane].asked
    return isNew && lanes[lane].questions.count < Self.questionsMax ? newestStamp : nil
  }

  mutating func asked(_ request: UInt64, _ stamp: Stamp, of lane: Int) {
    lanes[lane].questions.insert(request)
    lanes[lane].asked = stamp
  }

  // MARK: Answered

  /// - Throws: `LoadError` if the connection is over, or the node answers what it was not asked.
  mutating func take(_ message: NodeMessage, from lane: Int, now: UInt64) throws {
    switch message {
    case .accepted(let runs):
      for run in runs {
        outcome.accepted += run.stamps.count
        newestStamp = max(newestStamp, run.stamps[run.stamps.count - 1])
        var stamps = run.stamps[...]
        for orders in try lanes[lane].answer(run.firstRequest, run.stamps.count) {
          outcome.acceptance.record(orders, dueIn: window, now)
          lanes[lane].tentative.append((stamps.prefix(orders.count), orders))
          stamps = stamps.dropFirst(orders.count)
        }
      }
    case .refused(let run):
      if lanes[lane].reads.removeValue(forKey: run.firstRequest) != nil {
        outcome.readsFailed += 1
      } else if lanes[lane].questions.remove(run.firstRequest) != nil {
        // Not final that far in the time that the node had for it: it is asked again.
        lanes[lane].asked = .zero
      } else {
        _ = try lanes[lane].answer(run.firstRequest, run.count)
        lanes[lane].outstanding -= run.count
        lanes[lane].refusedAt = now
        outcome.refused += run.count
      }
    case .answer(let request, .finality(let stamp)):
      lanes[lane].questions.remove(request)
      lanes[lane].frontier = max(lanes[lane].frontier, stamp)
    case .answer(let request, .book):
      if let due = lanes[lane].reads.removeValue(forKey: request), window.contains(due) {
        outcome.reads.record(microseconds: now - min(now, due))
      }
    case .goodbye(let reason): throw LoadError("a node ended the connection: \(reason)")
    case .answer, .updates, .marketSnapshot, .marketChange, .pong: break
    }
  }

  /// Notes what has become final at all nodes.
  mutating func settle(now: UInt64) {
    let frontier = lanes.lazy.map(\.frontier).min() ?? .zero
    for lane in lanes.indices {
      while let orders = lanes[lane].takeFinal(through: frontier) {
        if window.contains(now) { outcome.finals += orders.count }
        outcome.finality.record(orders, dueIn: window, now)
      }
    }
  }

  /// Counts every order that is unanswered or not final as lost.
  /// - Parameter unsent: further orders, which were due and could not even be sent.
  mutating func giveUp(unsent: [ReplicateFrame] = []) {
    let unanswered = (lanes.flatMap(\.unanswered) + unsent).reduce(0) { $0 + $1.places(dueIn: window).count }
    let tentative = lanes.flatMap(\.tentative).reduce(0) { $0 + $1.orders.places(dueIn: window).count }
    outcome.acceptance.record(microseconds: Self.patienceMicroseconds, count: unanswered)
    outcome.finality.record(microseconds: Self.patienceMicroseconds, count: unanswered + tentative)
    outcome.lost = (lanes.map(\.outstanding) + unsent.map(\.count)).reduce(0, +)
    outcome.readsFailed += lanes.reduce(0) { $0 + $1.reads.count }
  }
}

extension LatencyHistogram {
  fileprivate mutating func record(_ orders: ReplicateFrame, dueIn window: Range<UInt64>, _ now: UInt64) {
    for place in orders.places(dueIn: window) { record(microseconds: now - min(now, orders.due(place))) }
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
      guard let place = unanswered.firstIndex(where: { $0.endRequest > next }),
        unanswered[place].firstRequest <= next
      else { throw LoadError("a node answers what it was not asked, or twice") }
      let frame = unanswered[place]
      let places = Int(next - frame.firstRequest)..<Int(min(end, frame.endRequest) - frame.firstRequest)
      let rest = [frame.part(0..<places.lowerBound), frame.part(places.upperBound..<frame.count)]
      unanswered.replaceSubrange(place...place, with: rest.filter { $0.count > 0 })
      answered.append(frame.part(places))
      next = min(end, frame.endRequest)
    }
    return answered
  }

  /// The next orders whose stamps are not above this one; nil if there are none.
  fileprivate mutating func takeFinal(through stamp: Stamp) -> ReplicateFrame? {
    guard let (stamps, orders) = tentative.first else { return nil }
    let count = stamps.prefix { $0 <= stamp }.count
    guard count > 0 else { return nil }
    if count == orders.count {
      tentative.removeFirst()
    } else {
      tentative[0] = (stamps.dropFirst(count), orders.part(count..<orders.count))
    }
    outstanding -= count
    return orders.part(0..<count)
  }
}
