import Glibc
import NIOCore
import Resources

/// How much time the tables of orders and fills get. Orders come first: while a node takes them, its tables get what
/// the machine's processors and the cgroup's quota have to spare, and a small share if that is nothing.
struct TablePace {
  /// The least share of the time, in thousandths, and the share for a few seconds after a client has asked for more.
  private static let leastPerMille: Int64 = 20
  private static let wantedPerMille: Int64 = 300
  private static let wantedSeconds: Int64 = 10
  /// The limit of time that is saved up or owed.
  private static let savedMax = TimeAmount.milliseconds(100)
  /// A node that had nothing to do for this long is idle.
  private static let idleMilliseconds: Int64 = 1_000
  private static let lookMilliseconds: Int64 = 250

  private var lastBusy: NIODeadline
  private var wantedUntil: NIODeadline
  private var last: NIODeadline
  /// All the time that the tables have taken, as far as it is counted.
  private var spent = TimeAmount.zero
  private var saved = TimeAmount.zero
  private var look: (at: NIODeadline, spent: TimeAmount, times: ProcessorTimes?)
  private var sharePerMille: Int64 = 1_000

  init(now: NIODeadline = .now()) {
    (lastBusy, wantedUntil, last) = (now, now, now)
    look = (now, .zero, nil)
  }

  func isIdle(at now: NIODeadline) -> Bool { now - lastBusy >= .milliseconds(Self.idleMilliseconds) }
  mutating func noteWork(at now: NIODeadline) { lastBusy = now }
  mutating func want(at now: NIODeadline) { wantedUntil = now + .seconds(Self.wantedSeconds) }

  /// For how long they may be written now.
  /// - Parameter total: all the time that the tables have taken.
  mutating func allowance(
    at now: NIODeadline, spent total: TimeAmount, processors: () -> ProcessorTimes? = ProcessorTimes.now
  ) -> TimeAmount {
    if now - look.at >= .milliseconds(Self.lookMilliseconds) {
      let times = processors()
      if let times, let before = look.times {
        // Half of what is spare: other nodes on this machine see the same.
        let more = times.spare(since: before).nanoseconds / 2
        sharePerMille = ((total - look.spent).nanoseconds + more) / ((now - look.at).nanoseconds / 1_000)
      }
      look = (now, total, times)
    }
    let share = max(sharePerMille, now < wantedUntil ? Self.wantedPerMille : Self.leastPerMille)
    saved = saved + .nanoseconds((now - last).nanoseconds / 1_000 * share) - (total - spent)
    saved = min(max(saved, .zero - Self.savedMax), Self.savedMax)
    (last, spent) = (now, total)
    return isIdle(at: now) || share >= 1_000 ? .seconds(1) : saved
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
      var used = timespec()
      clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &used)
      // In milliseconds since boot, so that the product cannot overflow.
      let granted = Int64(NIODeadline.now().uptimeNanoseconds / 1_000_000) * Int64(min(share, 1_000_000))
      times?.quota = (granted, Int64(used.tv_sec) * 1_000_000 + Int64(used.tv_nsec) / 1_000)
    }
    return times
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
