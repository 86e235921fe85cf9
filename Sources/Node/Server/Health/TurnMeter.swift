import Glibc
import Logging
import NIOCore
import NIOPosix
import RialtoClient

/// Measures each turn: all its work between two polls of its sockets. Belongs to that loop.
///
/// Reading the thread's CPU time is a system call, so the meter reads it at most once per millisecond. A turn may
/// therefore be charged up to a millisecond of earlier turns, or pass that much on to the next turn.
final class TurnMeter: NIOEventLoopMetricsDelegate, @unchecked Sendable {
  /// The kinds of work to which the time of a turn is attributed. The names appear in the status, the metrics and log
  /// messages.
  enum Work: Int, CaseIterable {
    /// Sockets, TLS, and tasks without a name.
    case other
    case peers, clients, orders, reads, status, audit, comparison, tick, snapshot, present, history, tables, scrub
    case market, reload
  }

  private struct Times {
    var processor = TimeAmount.zero
    var wall = TimeAmount.zero
  }

  /// A turn that exceeds one of these is logged.
  private static let logged = Times(processor: .milliseconds(20), wall: .milliseconds(50))
  private static let readingInterval = TimeAmount.milliseconds(1)

  /// How long the last commit took, for the log.
  var commitMicroseconds: UInt64 = 0
  /// Called before each poll of the sockets.
  var onPoll: () -> Void = {}

  private let logger: Logger
  private let processorTime: () -> TimeAmount
  private var reading = (at: NIODeadline.uptimeNanoseconds(0), processor: TimeAmount.zero)
  private var work = Work.other
  /// Nil until the turn's first named work.
  private var workBegan: NIODeadline?
  private var parts = [Times](repeating: Times(), count: Work.allCases.count)
  private var whole = Times()
  /// Nil while the node starts.
  private var lastTick: NIODeadline?
  private var isServing = false

  private var longest: NodeTurn?
  private var recentLongest = RecentPeak<NodeTurn>(period: .minutes(1))
  private var recentSlowest = RecentPeak<NodeTurn>(period: .minutes(1))
  private var lastSlowest = RecentPeak<NodeTurn>(period: .seconds(5))
  private var lastTickGap = RecentPeak<TimeAmount>(period: .seconds(5))

  init(logger: Logger, processorTime: @escaping () -> TimeAmount = { .usedByThread }) {
    (self.logger, self.processorTime) = (logger, processorTime)
  }

  /// Charges the time from now on to this work, until another begins or the turn ends.
  func begin(_ next: Work, at time: @autoclosure () -> NIODeadline = .now()) {
    guard next != work else { return }
    let now = time()
    charge(until: now)
    work = next
    guard next == .tick, let last = exchange(&lastTick, with: now) else { return }
    lastTickGap.add(now - last, at: now) { now - last }
  }

  func processedTick(info: NIOEventLoopTickInfo) {
    endTurn(tasksBegan: info.startTime, at: info.endTime)
    PollObserver().processedTick(info: info)
    onPoll()
  }

  func endTurn(tasksBegan: NIODeadline, at now: NIODeadline) {
    charge(until: now)
    // NIO does not report when the poll returns, so unattributed work on sockets shows only in the processor time.
    let unnamed = max(.zero, max(now - tasksBegan, whole.processor) - whole.wall)
    parts[Work.other.rawValue].wall += unnamed
    whole.wall += unnamed
    if isServing { record(at: now) }
    // The first tick shares its turn with the start.
    isServing = lastTick != nil
    for index in parts.indices { parts[index] = Times() }
    (work, workBegan, whole) = (.other, nil, Times())
  }

  private func charge(until now: NIODeadline) {
    let wall = now - (exchange(&workBegan, with: now) ?? now)
    parts[work.rawValue].wall += wall
    whole.wall += wall
    guard now - reading.at >= Self.readingInterval else { return }
    let before = exchange(&reading, with: (now, processorTime())).processor
    parts[work.rawValue].processor += reading.processor - before
    whole.processor += reading.processor - before
  }

  private func record(at now: NIODeadline) {
    if longest.map({ whole.processor.microseconds > $0.processorMicroseconds }) ?? true {
      longest = turn(namedBy: \.processor)
    }
    recentLongest.add(whole.processor, at: now) { turn(namedBy: \.processor) }
    recentSlowest.add(whole.wall, at: now) { turn(namedBy: \.wall) }
    lastSlowest.add(whole.wall, at: now) { turn(namedBy: \.wall) }
    guard whole.processor > Self.logged.processor || whole.wall > Self.logged.wall else { return }
    let shares = zip(Work.allCases, parts).filter { $1.wall >= Self.readingInterval }.sorted { $0.1.wall > $1.1.wall }
      .map { "\($0):\($1.processor.milliseconds)/\($1.wall.milliseconds)" }
    logger.info(
      "long turn",
      metadata: [
        "ms": "\(whole.wall.milliseconds)", "cpu_ms": "\(whole.processor.milliseconds)",
        "commit_ms": "\(commitMicroseconds / 1_000)", "work": "\(shares.joined(separator: ","))",
      ])
  }

  private func turn(namedBy time: (Times) -> TimeAmount) -> NodeTurn {
    let main = Work.allCases.max { time(parts[$0.rawValue]) < time(parts[$1.rawValue]) } ?? .other
    return NodeTurn(
      processorMicroseconds: whole.processor.microseconds, wallMicroseconds: whole.wall.microseconds,
      work: "\(main)", at: NodeConfiguration.systemMicroseconds())
  }

  func add(to condition: inout NodeStatus.Condition) {
    condition.longestTurn = longest
    (condition.recentLongestTurn, condition.recentSlowestTurn) = (recentLongest.value, recentSlowest.value)
  }

  /// Logs the delays that can get a writer dropped. A gap between ticks that no turn's work and no sync explains means
  /// that the process got no processor.
  func explainDrop(syncMilliseconds: UInt64, at now: NIODeadline = .now()) {
    guard let turn = lastSlowest.value, let lastTick else { return }
    logger.warning(
      "longest delays before this node was dropped from the writers",
      metadata: [
        "turn_ms": "\(turn.wallMicroseconds / 1_000)", "turn_cpu_ms": "\(turn.processorMicroseconds / 1_000)",
        "turn_work": "\(turn.work)", "sync_ms": "\(syncMilliseconds)",
        "tick_gap_ms": "\(max(lastTickGap.value ?? .zero, now - lastTick).milliseconds)",
      ])
  }
}

/// The value with the longest duration in the current period and the one before.
private struct RecentPeak<Value> {
  private let period: TimeAmount
  private var periodEnd = NIODeadline.uptimeNanoseconds(0)
  private var current: (duration: TimeAmount, value: Value?) = (.nanoseconds(-1), nil)
  private var previous: (duration: TimeAmount, value: Value?) = (.nanoseconds(-1), nil)

  init(period: TimeAmount) { self.period = period }

  var value: Value? { current.duration >= previous.duration ? current.value : previous.value }

  mutating func add(_ duration: TimeAmount, at now: NIODeadline, _ value: () -> Value) {
    if now >= periodEnd {
      (previous, current, periodEnd) = (current, (duration, value()), now + period)
    } else if duration > current.duration {
      current = (duration, value())
    }
  }
}

extension TimeAmount {
  /// The processor time of the calling thread.
  static var usedByThread: TimeAmount {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return .seconds(Int64(time.tv_sec)) + .nanoseconds(Int64(time.tv_nsec))
  }

  fileprivate var microseconds: UInt64 { UInt64(clamping: nanoseconds / 1_000) }
  fileprivate var milliseconds: UInt64 { microseconds / 1_000 }
}
