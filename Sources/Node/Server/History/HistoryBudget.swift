import Glibc
import NIOCore
import Resources

/// The CPU time budget for writing the history tables.
///
/// The budget is unlimited, unless the history tables lag so far that they are derived from the log, and throughput is
/// still high. Then orders have priority: the history tables get only the time that the machine's processors and the
/// cgroup's quota have to spare.
struct HistoryBudget {
  /// Final entries per second. At lower throughput the history tables catch up even on a machine that is never idle.
  static let highRate = 100 * min(1_000, ControlGroup.own.milliprocessors ?? .max)
  /// The minimum fraction of the time, in thousandths, for a few seconds after a client has asked for missing rows.
  private static let wantedPerMille: Int64 = 300
  private static let wantedSeconds: Int64 = 10
  /// The least time that is granted at once: the budget accumulates until it covers a whole run.
  private static let grant = TimeAmount.milliseconds(100)
  /// The limit of time that is saved up or owed.
  private static let savedMax = TimeAmount.milliseconds(500)
  /// A node that had nothing to do for this long is idle.
  private static let idleMilliseconds: Int64 = 1_000
  private static let lookMilliseconds: Int64 = 250
  /// The rate of entries is an average over about this time.
  private static let rateSeconds = 0.5

  private let highRate: Int
  private var lastBusy: NIODeadline
  private var wantedUntil: NIODeadline
  private var last: NIODeadline
  /// The total time spent on writing the history tables, as far as it has been counted.
  private var spent = TimeAmount.zero
  private var saved = TimeAmount.zero
  private var look: (at: NIODeadline, times: ProcessorTimes?)?
  private var sharePerMille: Int64 = 0
  private var final: (at: NIODeadline, entries: UInt64)?
  /// The final entries of the last `rateSeconds`.
  private var recentEntries = 0.0

  init(now: NIODeadline = .now(), highRate: Int = highRate) {
    (lastBusy, wantedUntil, last) = (now, now, now)
    self.highRate = highRate
  }

  func isIdle(at now: NIODeadline) -> Bool { now - lastBusy >= .milliseconds(Self.idleMilliseconds) }
  mutating func noteWork(at now: NIODeadline) { lastBusy = now }
  mutating func want(at now: NIODeadline) { wantedUntil = now + .seconds(Self.wantedSeconds) }

  /// - Parameter entries: all that are final.
  mutating func noteFinal(entries: UInt64, at now: NIODeadline) {
    defer { final = (now, entries) }
    guard let final else { return }
    let age = Double((now - final.at).nanoseconds) / (1e9 * Self.rateSeconds)
    recentEntries = (recentEntries + Double(entries - min(entries, final.entries))) / (1 + age)
  }

  /// How long the history tables may be written now.
  /// - Parameters:
  ///   - total: the total time spent on writing them.
  ///   - needsLog: whether they lack entries that are no longer in memory.
  mutating func allowance(
    at now: NIODeadline, spent total: TimeAmount, needsLog: Bool,
    processors: () -> ProcessorTimes? = ProcessorTimes.now
  ) -> TimeAmount {
    defer { (last, spent) = (now, total) }
    guard needsLog, recentEntries > Double(highRate) * Self.rateSeconds, !isIdle(at: now) else {
      // An overload starts with no saved time, and with no time budget until the second sample of processor usage.
      (saved, sharePerMille, look) = (.zero, 0, nil)
      return Self.grant
    }
    if look.map({ now - $0.at >= .milliseconds(Self.lookMilliseconds) }) ?? true {
      let times = processors()
      if times == nil { sharePerMille = 1_000 }
      if let times, let look, let before = look.times {
        // Half of what is spare: other nodes on this machine see the same.
        let more = times.spare(since: before).nanoseconds / 2 / ((now - look.at).nanoseconds / 1_000)
        sharePerMille = min(max(sharePerMille + more, 0), 1_000)
      }
      look = (now, times)
    }
    let share = max(sharePerMille, now < wantedUntil ? Self.wantedPerMille : 0)
    saved = saved + .nanoseconds((now - last).nanoseconds / 1_000 * share) - (total - spent)
    saved = min(max(saved, .zero - Self.savedMax), Self.savedMax)
    return share >= 1_000 || saved >= Self.grant ? Self.grant : .zero
  }
}

/// The idle and total time of this machine's processors since boot, in kernel ticks.
struct ProcessorTimes {
  private static let tickNanoseconds: Int64 = 10_000_000
  /// The fraction of processor time that must stay idle, or else orders would wait.
  private static let freePerMille: Int64 = 200

  var idle: UInt64
  var all: UInt64
  /// Under a cgroup's quota: the time that it has granted since boot, and the time that this process has used.
  var quota: (grantedMicroseconds: Int64, usedMicroseconds: Int64)?

  /// - Parameter line: the first of `/proc/stat`, `cpu  4705 150 1120 16250 520 30 45 0 0 0`: user, nice, system,
  ///   idle, waiting for disks, interrupts, soft interrupts, stolen, and guests, who count as users.
  init?(_ line: [UInt8]) {
    let words = line.split(separator: UInt8(ascii: " "))
    guard words.count >= 9, words[0].elementsEqual("cpu".utf8) else { return nil }
    let ticks = words[1...8].compactMap { UInt64(String(decoding: $0, as: UTF8.self)) }
    guard ticks.count == 8 else { return nil }
    idle = ticks[3] &+ ticks[4]
    all = ticks.reduce(0, &+)
  }

  /// Nil where the kernel does not say.
  static func now() -> ProcessorTimes? {
    guard let file = fopen("/proc/stat", "re") else { return nil }
    defer { fclose(file) }
    var line = [CChar](repeating: 0, count: 256)
    guard fgets(&line, 255, file) != nil else { return nil }
    var times = ProcessorTimes(line.prefix { $0 != 0 && $0 != 10 }.map { UInt8(bitPattern: $0) })
    if let share = ControlGroup.own.milliprocessors {
      // In milliseconds since boot, so that the product cannot overflow.
      let granted = Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) * Int64(min(share, 1_000_000))
      times?.quota = (granted, used(by: CLOCK_PROCESS_CPUTIME_ID).nanoseconds / 1_000)
    }
    return times
  }

  /// The processor time of this process or thread.
  static func used(by clock: clockid_t) -> TimeAmount {
    var used = timespec()
    clock_gettime(clock, &used)
    return .seconds(Int64(used.tv_sec)) + .nanoseconds(Int64(used.tv_nsec))
  }

  /// Time that nobody has used, beyond what is to stay free; negative if less is free.
  func spare(since before: ProcessorTimes) -> TimeAmount {
    guard all > before.all, idle >= before.idle else { return .zero }
    let free = Int64(clamping: all - before.all) * Self.freePerMille / 1_000
    let ofMachine = TimeAmount.nanoseconds((Int64(clamping: idle - before.idle) - free) * Self.tickNanoseconds)
    guard let quota, let earlier = before.quota else { return ofMachine }
    // A process that exceeds its quota is stopped whole, with the thread that takes orders.
    let granted = (quota.grantedMicroseconds - earlier.grantedMicroseconds) * (1_000 - Self.freePerMille) / 1_000
    return min(ofMachine, .microseconds(granted - (quota.usedMicroseconds - earlier.usedMicroseconds)))
  }
}
