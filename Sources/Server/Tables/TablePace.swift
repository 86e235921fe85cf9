import Glibc
import NIOCore
import Resources

/// When the tables of orders and fills are written, and how much processor time they get.
///
/// They get all that they need as long as their thread can keep up with the entries. At higher rates they fall behind
/// anyway, so orders come first: the tables get what the machine's processors and the cgroup's quota have to spare, and
/// a small share if that is nothing.
struct TablePace {
  /// The share of a processor with which they still count as keeping up, in thousandths; at most half of a quota.
  static let keepingPerMille = Int64(min(700, (ControlGroup.own.milliprocessors ?? .max) / 2))
  /// The least share of the time, in thousandths, and the share for a few seconds after a client has asked for more.
  private static let leastPerMille: Int64 = 20
  private static let wantedPerMille: Int64 = 300
  private static let wantedSeconds: Int64 = 10
  /// The least time that is granted at once: a run is long, so the tables save up for it.
  private static let grant = TimeAmount.milliseconds(100)
  /// The limit of time that is saved up or owed.
  private static let savedMax = TimeAmount.milliseconds(500)
  /// A node that had nothing to do for this long is idle.
  private static let idleMilliseconds: Int64 = 1_000
  private static let lookMilliseconds: Int64 = 250
  /// The rate of entries is an average over about this time.
  private static let rateMicroseconds: Int64 = 500_000
  /// Only a run of so many entries shows what an entry costs at a high rate. Until there is one, this cost is assumed.
  private static let longRunEntries = UInt64(AuditWriter.runItems / 3)
  private static let usualEntryNanoseconds: Int64 = 5_000
  /// The time from one run to the next is this multiple of a run's own, within the limits.
  private static let intervalFactor: Int64 = 100
  private static let intervalMin = TimeAmount.milliseconds(250)
  /// The age at which an entry should be in the tables. It is below a second, because runs vary.
  private static let ageMax = TimeAmount.milliseconds(800)
  private static let costlyIntervalMin = TimeAmount.milliseconds(450)

  private let keepingPerMille: Int64
  private var lastBusy: NIODeadline
  private var wantedUntil: NIODeadline
  private var last: NIODeadline
  /// All the time that the tables have taken, as far as it is counted.
  private var spent = TimeAmount.zero
  private var saved = TimeAmount.zero
  private var look: (at: NIODeadline, times: ProcessorTimes?)?
  private var sharePerMille: Int64 = 0
  private var final: (at: NIODeadline, entries: UInt64)?
  /// The final entries of the last `rateMicroseconds`.
  private var recentEntries = 0.0
  /// The cost of an entry in the last two long runs. One may have done rare work, such as loading a snapshot.
  private var entryNanoseconds = (usualEntryNanoseconds, usualEntryNanoseconds)
  /// The time from the start of one run to the next.
  private(set) var interval = intervalMin

  init(now: NIODeadline = .now(), keepingPerMille: Int64 = keepingPerMille) {
    (lastBusy, wantedUntil, last) = (now, now, now)
    self.keepingPerMille = keepingPerMille
  }

  func isIdle(at now: NIODeadline) -> Bool { now - lastBusy >= .milliseconds(Self.idleMilliseconds) }
  mutating func noteWork(at now: NIODeadline) { lastBusy = now }
  mutating func want(at now: NIODeadline) { wantedUntil = now + .seconds(Self.wantedSeconds) }

  /// - Parameter entries: all that are final.
  mutating func noteFinal(entries: UInt64, at now: NIODeadline) {
    defer { final = (now, entries) }
    guard let final else { return }
    let age = Double((now - final.at).nanoseconds) / Double(1_000 * Self.rateMicroseconds)
    recentEntries = (recentEntries + Double(entries - min(entries, final.entries))) / (1 + age)
  }

  /// Learns from what the thread has written after one waking.
  /// - Parameters:
  ///   - used: its processor time.
  ///   - took: the time until it was done.
  mutating func noteRun(entries: UInt64, used: TimeAmount, took: TimeAmount) {
    if entries >= max(1, Self.longRunEntries) {
      entryNanoseconds = (entryNanoseconds.1, used.nanoseconds / Int64(clamping: entries))
    }
    // The next run may take twice as long. Runs that come too soon cost more in all, and so gain nothing.
    let longest = max(Self.ageMax - took * 2, Self.costlyIntervalMin)
    interval = min(max(used * Self.intervalFactor, Self.intervalMin), longest)
  }

  private var canKeepUp: Bool {
    recentEntries * Double(min(entryNanoseconds.0, entryNanoseconds.1))
      <= Double(keepingPerMille * Self.rateMicroseconds)
  }

  /// For how long they may be written now.
  /// - Parameter total: all the time that the tables have taken.
  mutating func allowance(
    at now: NIODeadline, spent total: TimeAmount, processors: () -> ProcessorTimes? = ProcessorTimes.now
  ) -> TimeAmount {
    defer { (last, spent) = (now, total) }
    guard !canKeepUp, !isIdle(at: now) else {
      // A higher rate starts without savings, and with the least share until the second look at the processors.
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
    let share = max(sharePerMille, now < wantedUntil ? Self.wantedPerMille : Self.leastPerMille)
    saved = saved + .nanoseconds((now - last).nanoseconds / 1_000 * share) - (total - spent)
    saved = min(max(saved, .zero - Self.savedMax), Self.savedMax)
    return share >= 1_000 || saved >= Self.grant ? Self.grant : .zero
  }
}

/// The idle and total time of this machine's processors since boot, in kernel ticks.
struct ProcessorTimes {
  private static let tickNanoseconds: Int64 = 10_000_000
  /// The share of processor time that must stay idle, or else orders would wait.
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
