import EventLog
import Membership
import Primitives

/// Simulates the members' failure detectors in virtual time. A seeded network delays and loses messages and has
/// partitions, and processes stall and die.
///
/// Each process sends a heartbeat to every other process every 200 ms, as idle nodes do. A stalled process neither
/// reads nor ticks. When it resumes, it ticks before it reads the messages that have arrived meanwhile, which is the
/// worse of the two orders.
struct DetectorWorld {
  struct Process {
    var watch: SilenceWatch
    var isDead = false
    var isAsleep = false
    /// What came while it slept, or is not read yet.
    var mailbox: [Input] = []
    /// Timers set before it slept last are void.
    var epoch = 0
    /// Runs in bursts: microseconds awake and asleep, alternating; nil if it always runs.
    var bursts: (awake: ClosedRange<Int>, asleep: ClosedRange<Int>)?
    /// What came is read only each so many bursts: timers may be served long before sockets are.
    var burstsPerReading = 1
    var burstsUnread = 0
    var sentThisSecond = 0
    var sentPerSecondMax = 0
  }

  enum Input {
    case heard(Int)
    case message(from: Int, type: UInt8, body: [UInt8])
    case refused(Int)
  }

  enum Event {
    case tick(Int, epoch: Int)
    case heartbeat(Int, epoch: Int)
    /// A heartbeat arrives at everybody.
    case broadcast(from: Int)
    case input(Int, Input)
    case sleep(Int, microseconds: Int)
    case wake(Int)
  }

  struct Verdict: Equatable {
    var observer: Int
    var subject: Int
    var atMicroseconds: Int
    var evidence: Silence
  }

  static let tickMicroseconds = 25_000
  static let heartbeatMicroseconds = 200_000
  /// Times are multiples of this.
  static let quantumMicroseconds = 250
  private static let horizon = 1 << 14

  var processes: [Process]
  var generator: SeededGenerator
  var latencyMicroseconds: ClosedRange<Int>
  var lossPercent: UInt64 = 0
  /// Directions that lose everything, by from · 1000 + to.
  var cuts: Set<Int> = []
  /// Whether only heartbeats arrive.
  var losesQueries = false
  private(set) var verdicts: [Verdict] = []
  /// What was given up and came back; who suspected whom.
  private(set) var returns: [(observer: Int, subject: Int)] = []
  private(set) var suspicions: [(observer: Int, subject: Int)] = []
  private(set) var messages = 0
  private(set) var messageBytesMax = 0
  private var wheel: [[Event]]
  private var slot = 0
  private var secondEndsAt = 1_000_000

  var nowMicroseconds: Int { slot * Self.quantumMicroseconds }
  var sentPerSecondMax: Int { processes.reduce(0) { max($0, $1.sentPerSecondMax, $1.sentThisSecond) } }

  init(_ count: Int, seed: UInt64, latencyMicroseconds: ClosedRange<Int> = 100...5_000) {
    generator = SeededGenerator(seed: seed)
    self.latencyMicroseconds = latencyMicroseconds
    wheel = Array(repeating: [], count: Self.horizon)
    let view = View(number: 3, members: (0..<count).map { Self.origin($0) })
    processes = []
    for index in 0..<count {
      processes.append(Process(watch: SilenceWatch(view: view)))
      processes[index].watch.begin(seed: generator.next())
    }
    for index in 0..<count {
      schedule(.tick(index, epoch: 0), in: generator.pick(0...Self.tickMicroseconds))
      schedule(.heartbeat(index, epoch: 0), in: generator.pick(0...Self.heartbeatMicroseconds))
    }
  }

  /// Members' origins are not their places, so that a mistake of one for the other shows.
  static func origin(_ index: Int) -> OriginIndex { OriginIndex(UInt32(index * 2 + 1)) }
  static func index(_ origin: OriginIndex) -> Int { Int(origin.value) / 2 }

  // MARK: Faults

  mutating func cut(from: Int, to: Int) { cuts.insert(from * 1_000 + to) }
  mutating func mend() { cuts = [] }

  /// - Parameter resets: whether others are told by their systems, as when a process ends but its machine does not.
  mutating func kill(_ victim: Int, resets: Bool) {
    processes[victim].isDead = true
    guard resets else { return }
    for other in processes.indices where other != victim {
      schedule(.input(other, .refused(victim)), in: generator.pick(50_000...250_000))
    }
  }

  mutating func pause(_ process: Int, microseconds: Int) { sleep(process, microseconds: microseconds) }

  /// From now on the process runs only now and then.
  mutating func runInBursts(_ process: Int, awake: ClosedRange<Int>, asleep: ClosedRange<Int>) {
    processes[process].bursts = (awake, asleep)
    schedule(.sleep(process, microseconds: generator.pick(asleep)), in: generator.pick(awake))
  }

  mutating func refuse(_ member: Int, to process: Int) { deliver(.refused(member), to: process) }

  // MARK: Time

  mutating func run(milliseconds: Int, until isDone: (DetectorWorld) -> Bool = { _ in false }) {
    let end = slot + milliseconds * 1_000 / Self.quantumMicroseconds
    while slot < end {
      let index = slot & (Self.horizon - 1)
      if !wheel[index].isEmpty {
        var events: [Event] = []
        swap(&events, &wheel[index])
        for event in events { happen(event) }
        if isDone(self) { return }
      }
      slot += 1
      if nowMicroseconds >= secondEndsAt { endSecond() }
    }
  }

  private mutating func endSecond() {
    secondEndsAt += 1_000_000
    for index in processes.indices {
      processes[index].sentPerSecondMax = max(processes[index].sentPerSecondMax, processes[index].sentThisSecond)
      processes[index].sentThisSecond = 0
    }
  }

  private mutating func schedule(_ event: Event, in microseconds: Int) {
    let ahead = max(1, (microseconds + Self.quantumMicroseconds - 1) / Self.quantumMicroseconds)
    precondition(ahead < Self.horizon)
    wheel[(slot + ahead) & (Self.horizon - 1)].append(event)
  }

  private mutating func latency() -> Int { generator.pick(latencyMicroseconds) }

  private mutating func happen(_ event: Event) {
    switch event {
    case .tick(let index, let epoch):
      guard isRunning(index, epoch) else { return }
      var actions: [WatchAction] = []
      let now = UInt64(nowMicroseconds)
      processes[index].watch.tick(me: Self.origin(index), nowMicroseconds: now, isLinked: { _ in true }, &actions)
      carryOut(actions, index)
      schedule(.tick(index, epoch: epoch), in: Self.tickMicroseconds)
    case .heartbeat(let index, let epoch):
      guard isRunning(index, epoch) else { return }
      schedule(.broadcast(from: index), in: latency())
      schedule(.heartbeat(index, epoch: epoch), in: Self.heartbeatMicroseconds)
    case .broadcast(let sender):
      for index in processes.indices where index != sender {
        if arrives(from: sender, to: index) { deliver(.heard(sender), to: index) }
      }
    case .input(let index, let input): deliver(input, to: index)
    case .sleep(let index, let microseconds): sleep(index, microseconds: microseconds)
    case .wake(let index): wake(index)
    }
  }

  private func isRunning(_ index: Int, _ epoch: Int) -> Bool {
    !processes[index].isDead && !processes[index].isAsleep && processes[index].epoch == epoch
  }

  private mutating func arrives(from: Int, to: Int) -> Bool {
    if !cuts.isEmpty, cuts.contains(from * 1_000 + to) { return false }
    return lossPercent == 0 || !generator.chance(lossPercent, of: 100)
  }

  private mutating func sleep(_ index: Int, microseconds: Int) {
    guard !processes[index].isDead, !processes[index].isAsleep else { return }
    processes[index].isAsleep = true
    processes[index].epoch += 1
    schedule(.wake(index), in: microseconds)
  }

  private mutating func wake(_ index: Int) {
    guard !processes[index].isDead else { return }
    processes[index].isAsleep = false
    happen(.tick(index, epoch: processes[index].epoch))
    processes[index].burstsUnread += 1
    if processes[index].burstsUnread >= processes[index].burstsPerReading {
      processes[index].burstsUnread = 0
      let mailbox = processes[index].mailbox
      processes[index].mailbox = []
      for input in mailbox { read(input, index) }
    }
    happen(.heartbeat(index, epoch: processes[index].epoch))
    if let bursts = processes[index].bursts {
      schedule(.sleep(index, microseconds: generator.pick(bursts.asleep)), in: generator.pick(bursts.awake))
    }
  }

  private mutating func deliver(_ input: Input, to index: Int) {
    guard !processes[index].isDead else { return }
    if processes[index].isAsleep || !processes[index].mailbox.isEmpty {
      processes[index].mailbox.append(input)
    } else {
      read(input, index)
    }
  }

  private mutating func read(_ input: Input, _ index: Int) {
    let now = UInt64(nowMicroseconds)
    switch input {
    case .heard(let sender): processes[index].watch.heardHeartbeat(Self.origin(sender), nowMicroseconds: now)
    case .refused(let peer): processes[index].watch.refused(Self.origin(peer), nowMicroseconds: now)
    case .message(let sender, let type, let body):
      do {
        let message = try body.withUnsafeBytes { (bytes) throws(CodecError) in
          try DetectorMessage(frameType: type, body: bytes)
        }
        var actions: [WatchAction] = []
        processes[index].watch.heard(Self.origin(sender), nowMicroseconds: now)
        processes[index].watch.receive(
          message, from: Self.origin(sender), me: Self.origin(index), nowMicroseconds: now, &actions)
        carryOut(actions, index)
      } catch {
        preconditionFailure("\(error)")
      }
    }
  }

  private mutating func carryOut(_ actions: [WatchAction], _ index: Int) {
    for action in actions {
      switch action {
      case .send(let member, let message): send(message, from: index, to: Self.index(member))
      case .suspected(let member): suspicions.append((index, Self.index(member)))
      case .heardAgain(let member): returns.append((index, Self.index(member)))
      case .gaveUp(let member, let evidence):
        verdicts.append(
          Verdict(
            observer: index, subject: Self.index(member), atMicroseconds: nowMicroseconds, evidence: evidence))
      }
    }
  }

  private mutating func send(_ message: DetectorMessage, from: Int, to: Int) {
    let body = message.body
    messages += 1
    messageBytesMax = max(messageBytesMax, body.count)
    processes[from].sentThisSecond += 1
    guard !losesQueries, arrives(from: from, to: to) else { return }
    schedule(.input(to, .message(from: from, type: message.frameType, body: body)), in: latency())
  }
}
