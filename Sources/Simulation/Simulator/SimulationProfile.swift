import Membership
import OrderBook
import Primitives

/// The kinds of fault that a run can inject.
package enum FaultKind: String, CaseIterable, Sendable {
  /// The cluster falls into two parts that do not hear each other.
  case partition
  /// One part hears the other, but not the other way round.
  case oneWayPartition = "one-way-partition"
  /// One link is cut, everything else is well.
  case cutLink = "cut-link"
  /// One direction of one link is cut.
  case oneWayCut = "one-way-cut"
  /// A connection is reset; what was on its way is lost.
  case reset
  /// A process does not run for a while, and then resumes.
  case pause
  /// Every step of a process takes long.
  case slow
  /// A process is killed: what was not synced is gone, or a last transaction of it is torn.
  case crash
  /// All processes are killed at once.
  case powerLoss = "power-loss"
  /// A clock jumps ahead, further than others believe.
  case clockAhead = "clock-ahead"
  /// A clock jumps back.
  case clockBack = "clock-back"
  /// All clocks jump back, as they do where machines share one.
  case clocksBack = "clocks-back"
  /// Every sync takes long.
  case slowDisk = "slow-disk"
  /// A sync fails; nobody knows what of it is on disk.
  case failedSync = "failed-sync"
  /// Nothing can be written for a while.
  case fullDisk = "full-disk"
  /// A start finds its disk unreadable for a while.
  case readError = "read-error"
  /// A bit of a stored batch flips, and the process is restarted.
  case flippedBit = "flipped-bit"
  /// A node loses its whole disk.
  case wipedDisk = "wiped-disk"
  /// A member leaves as it is asked to, and comes back later.
  case leave
  /// A node hands over and stops, and is started again later: it stays a member.
  case stop
  /// A node is stopped, and started again with a program that knows the rules in `detail`; the newest if that is 0.
  case upgrade
  /// A machine that was no member from the start begins to run, and joins.
  case join
  /// A bit of a book in memory flips.
  case flippedBook = "flipped-book"
  /// A bit flips in a part of the book that has no parity, so the process may give false answers until it notices.
  case flippedState = "flipped-state"
  /// A process leaves a final fill out of everything that follows from it.
  case skippedFill = "skipped-fill"
  /// Neighbouring rows of the stored log are altered or gone, one of them or many, while the process runs.
  case damagedRow = "damaged-row"

  /// A process signs two versions of a batch and sends one to some of the others.
  case equivocation
  /// A member attests another book than it has.
  case falseAttestation = "false-attestation"
  /// All processes are killed, and all disks but one are lost. A new cluster is founded on that one.
  case restore

  /// Whether it is in force until something ends it. The others happen at once.
  package var lasts: Bool {
    switch self {
    case .partition, .oneWayPartition, .cutLink, .oneWayCut, .pause, .slow, .clockAhead, .clockBack, .clocksBack,
      .slowDisk, .fullDisk, .readError, .leave:
      true
    case .reset, .crash, .stop, .upgrade, .powerLoss, .failedSync, .flippedBit, .wipedDisk, .join, .flippedBook,
      .flippedState, .skippedFill, .damagedRow, .equivocation, .falseAttestation, .restore:
      false
    }
  }

  /// A process is damaged from within, or lies: only profiles that ask for it have such faults.
  var isDamage: Bool {
    switch self {
    case .flippedBook, .flippedState, .skippedFill, .damagedRow, .equivocation, .falseAttestation: true
    default: false
    }
  }
}

/// One scheduled fault of a run.
package struct Fault: Hashable, Sendable, CustomStringConvertible {
  package var kind: FaultKind
  /// Microseconds of virtual time.
  package var at: UInt64
  /// How long it lasts; for a crash, how long the node is down.
  package var microseconds: UInt64
  /// The node it hits first.
  var node: Int
  /// Depends on the kind: the members of one side, the other end of a link, or the milliseconds of a jump.
  var detail: UInt64

  package init(kind: FaultKind, at: UInt64, microseconds: UInt64, node: Int, detail: UInt64) {
    (self.kind, self.at, self.microseconds, self.node, self.detail) = (kind, at, microseconds, node, detail)
  }

  package var description: String { "\(VirtualTime(at)) for \(microseconds / 1000) ms: \(what)" }

  /// The description without the time.
  package var what: String {
    switch kind {
    case .partition, .oneWayPartition:
      "\(kind.rawValue) of " + (0..<64).filter(isOnFirstSide).map { "n\($0 + 1)" }.joined(separator: ",")
    case .oneWayCut: "\(kind.rawValue) n\(node + 1)→n\(detail + 1)"
    case .cutLink, .reset: "\(kind.rawValue) n\(node + 1)–n\(detail + 1)"
    case .clockAhead, .clockBack: "\(kind.rawValue) n\(node + 1) by \(detail) ms"
    case .powerLoss: kind.rawValue
    case .clocksBack: "\(kind.rawValue) by \(detail) ms"
    default: "\(kind.rawValue) n\(node + 1)"
    }
  }

  /// For a partition.
  func isOnFirstSide(_ node: Int) -> Bool { detail & 1 << UInt64(node) != 0 }
}

/// A virtual time in microseconds, which prints as seconds.
package struct VirtualTime: CustomStringConvertible {
  var microseconds: UInt64
  package init(_ microseconds: UInt64) { self.microseconds = microseconds }
  package var description: String {
    let fraction = "\(microseconds % 1_000_000 + 1_000_000)".dropFirst()
    return "\(microseconds / 1_000_000).\(fraction) s"
  }
}

/// The configuration of a simulated run: all the settings that the seed generates before the first step.
package struct SimulationProfile: Hashable, Sendable {
  /// How a connection delivers its messages.
  package enum Transport: String, CaseIterable, Sendable {
    /// As TCP: in order, each once; loss is delay.
    case stream
    /// As datagrams: messages are lost, come twice and overtake each other.
    case datagram
  }

  /// Members of view 0.
  package var nodes = 5
  /// The founders start this far apart.
  package var startGapMicroseconds: UInt64 = 37
  /// Machines that may join later; each has a `join` fault.
  package var spares = 0
  /// Members and spares.
  package var machines: Int { nodes + spares }
  package var seconds: UInt64 = 20
  package var fanout = 3
  package var transport = Transport.stream

  // Network, in microseconds one way
  package var latencyMin: UInt64 = 50
  package var latencyMax: UInt64 = 2_000
  /// Messages in a thousand that take ten times as long.
  package var tailPerMille: UInt64 = 0
  package var lossPerMille: UInt64 = 0
  package var duplicatePerMille: UInt64 = 0
  /// The bandwidth of each direction of a stream; nil for no limit.
  package var bytesPerMicrosecond: Int?

  // Clocks
  /// Largest difference of two clocks, in milliseconds.
  package var skewMilliseconds: UInt64 = 0
  package var driftPerMillion: UInt64 = 0

  // Disk: how long a sync takes, in microseconds
  package var syncMin: UInt64 = 50
  package var syncMax: UInt64 = 500
  /// Some turns leave their writes to the next one, as those of a server that gathers orders do.
  var postponesWrites = false

  // Clients
  package var clients = 5
  package var burstMicroseconds: UInt64 = 50_000
  package var burstCommands = 8
  /// Orders in a thousand that are also sent to a second node.
  package var repeatPerMille: UInt64 = 50
  /// Orders in a thousand, of those with ids, whose cancel is sent to another node at the same time.
  package var chasePerMille: UInt64 = 30
  /// Clients also move money and trade funded instruments. The faults are the same either way.
  package var hasFunds = false
  /// A customer floods the tables that all accounts share. This requires a run with funds.
  package var isHostile = false
  /// An operator changes the terms of accounts and instruments. It needs funds.
  package var hasControls = false
  /// Clients also use take-profits, trailing stops and lists. It needs funds.
  package var hasProtection = false
  /// Clients also give their orders new client order ids.
  var hasRenames = false
  /// Clients also replace their orders.
  package var hasReplacements = false
  /// An operator sets a short retention of transfer ids.
  package var hasRetention = false

  // Limits of the nodes, small in some runs so that they are met
  package var retainedBatches = 512
  package var tentativeEntriesMax = 1_000_000
  /// The most steps that an entry may take.
  package var stepsMax = StepBudget.standard.stepsMax
  var stepBudget: StepBudget {
    StepBudget(slicedSteps: min(stepsMax / 2, StepBudget.standard.slicedSteps), stepsMax: stepsMax)
  }
  /// From one snapshot to the next; 0 for none.
  package var snapshotSeconds: UInt64 = 0
  /// Entries of each origin that are kept below the older snapshot; nil for all.
  package var retainedEntries: UInt64?
  /// A non-member that lacks more entries than this starts from a snapshot.
  var snapshotBehindEntries: UInt64 = 10_000_000

  /// From one whole pass of the scrubber to the next.
  package var scrubMicroseconds: UInt64 = 2_000_000
  /// The scrubber's budget. It would multiply the cost of a run, and leave damage little time to do harm.
  package var scrubUnitsPerSecond: UInt64 = 0
  /// How many words of outcomes a node keeps to judge its answers.
  var outcomeWords = 1 << 14

  // Members and writers
  /// The newest protocol version that the founders' programs support at first. With version 1 they run the newest
  /// program, on disks whose first view is that of Rialto 0.1.0.
  package var rules = Rules.newest
  /// Every node runs the newest program in the end, and the spare ones do from their first start.
  package var isUpgraded = false
  package var dropAfterMicroseconds: UInt64 = 50_000
  package var probationMicroseconds: UInt64 = 1_000_000
  package var removeAfterMicroseconds: UInt64 = 3_600_000_000
  /// Nil for the nodes' default.
  var membersMin: Int?

  /// After the last fault only a majority comes back, and has to agree without the others.
  var returnsInPart = false
  /// The nodes that stay away then; nil draws them.
  var lastToReturn: [Int]?
  package var faults: [Fault] = []
  /// Indices of the plan that are left out, for shrinking.
  package var without: Set<Int> = []
  /// Commands of clients after which they fall silent; nil for no limit.
  package var commandsMax: Int?

  package init() {}

  /// Named sets of faults that a user may choose from.
  package enum Name: String, CaseIterable, Sendable {
    case calm
    case network
    /// Single links are cut for long, and all else is well: finality continues.
    case links
    case clocks
    /// All go by one clock, which is set back while nodes come and go.
    case sharedClock = "shared-clock"
    case disks
    case crashes
    /// Nodes come and go.
    case membership
    /// Nodes are stopped one after another, and started in another order; in the end, a majority first.
    case waves
    /// All nodes stop, and a bare majority starts again. Consecutive seeds enumerate the orders of both.
    case majority
    /// Single nodes are slow, flap, or are restarted.
    case sick
    /// Nodes begin under protocol version 6, and get the newest binary one by one.
    case upgrade
    /// Each seed draws its own subset of everything.
    case swarm
    /// Memory fails: books are damaged while nodes come and go.
    case damage
    /// One member signs two logs, while nodes come and go.
    case liars
    /// One member attests books that it does not have, while nodes come and go.
    case attestations
    /// An operator changes terms while nodes crash and the network splits. It always has funds.
    case controls
    /// Clients use take-profits, trailing stops and lists under that operator. Nodes also join, and are restored.
    case protection
    /// The same, and amends give orders new client order ids.
    case renames

    var kinds: [FaultKind] {
      switch self {
      case .calm: []
      case .network: [.partition, .oneWayPartition, .cutLink, .oneWayCut, .reset, .pause, .slow]
      case .links: [.cutLink, .oneWayCut]
      case .clocks: [.clockAhead, .clockBack]
      case .sharedClock:
        [
          .clocksBack, .clocksBack, .clocksBack, .clockAhead, .clockBack, .crash, .powerLoss, .pause, .leave,
          .partition,
        ]
      case .disks: [.slowDisk, .failedSync, .fullDisk, .readError, .flippedBit, .wipedDisk]
      case .crashes: [.crash, .powerLoss, .pause]
      case .membership: [.leave, .crash, .wipedDisk, .pause, .partition]
      // These have plans of their own.
      case .waves, .majority, .sick: []
      case .upgrade: [.crash, .stop, .pause, .partition, .cutLink, .reset, .slowDisk, .leave, .wipedDisk]
      case .swarm:
        FaultKind.allCases.filter { ![.join, .clocksBack, .stop, .upgrade, .restore].contains($0) && !$0.isDamage }
      case .damage:
        [
          .flippedBook, .flippedBook, .flippedBook, .skippedFill, .damagedRow, .damagedRow, .crash, .pause,
          .partition,
          .cutLink,
        ]
      case .controls: [.partition, .partition, .oneWayPartition, .crash, .crash, .powerLoss, .pause]
      case .protection, .renames:
        [.partition, .partition, .partition, .oneWayPartition, .cutLink, .crash, .powerLoss, .pause]
      case .liars: [.equivocation, .equivocation, .crash, .pause, .partition, .cutLink, .reset]
      case .attestations: [.falseAttestation, .falseAttestation, .crash, .pause, .partition, .cutLink, .reset]
      }
    }
  }

  /// Draws a profile from a seed.
  /// - Parameters:
  ///   - nodes: nil lets the seed choose between 3 and 7.
  ///   - seconds: of virtual time in which clients send and faults happen.
  package static func draw(seed: UInt64, name: Name = .swarm, nodes: Int?, seconds: UInt64) -> SimulationProfile {
    var generator = SeededGenerator(seed: seed &* 0x9E37_79B9_7F4A_7C15 ^ 0x5249_414C_544F)
    var profile = SimulationProfile()
    profile.nodes = nodes ?? (name == .majority ? 5 : generator.pick(name == .upgrade ? 2...5 : 3...7))
    profile.seconds = seconds
    if name == .controls { (profile.hasFunds, profile.hasControls) = (true, true) }
    profile.fanout = [1, 2, 3, 3, 4][generator.pick(0...4)]
    // Only a node that cannot gossip with all others has a choice, which the order of the starts could bias.
    if profile.nodes > 7 { profile.startGapMicroseconds = 500_000 / UInt64(profile.nodes) }
    let isCalm = name == .calm
    let hasNetwork = !isCalm && (name == .network || name == .swarm)
    profile.latencyMin = UInt64(generator.pick(20...500))
    profile.latencyMax = profile.latencyMin + [200, 1_000, 5_000, 40_000][generator.pick(0...3)]
    if hasNetwork {
      profile.tailPerMille = UInt64(generator.pick(0...20))
      if generator.chance(1, of: 2) { profile.transport = .datagram }
      if generator.chance(2, of: 3) { profile.lossPerMille = UInt64(generator.pick(0...300)) }
      if profile.transport == .datagram { profile.duplicatePerMille = UInt64(generator.pick(0...100)) }
    }
    if [.clocks, .membership, .swarm, .controls, .protection, .renames].contains(name) {
      profile.skewMilliseconds = [0, 5, 100, 400][generator.pick(0...3)]
      profile.driftPerMillion = [0, 50, 500][generator.pick(0...2)]
    }
    profile.syncMax = profile.syncMin + [100, 1_000, 5_000][generator.pick(0...2)]
    profile.burstMicroseconds = [20_000, 50_000, 100_000][generator.pick(0...2)]
    // A good hundred orders a second: two thirds of all commands are orders.
    profile.burstCommands = Int(profile.burstMicroseconds * 190 / 1_000_000)
    profile.retainedBatches = [8, 64, 512][generator.pick(0...2)]
    if generator.chance(1, of: 6) { profile.tentativeEntriesMax = generator.pick(200...2_000) }
    var kinds = name.kinds
    if name == .swarm { kinds = kinds.filter { _ in generator.chance(2, of: 3) } }
    profile.postponesWrites = [.disks, .crashes].contains(name)
    if [.membership, .sharedClock, .swarm, .upgrade].contains(name) {
      profile.spares = [0, 0, 1, 2][generator.pick(0...3)]
    }
    if name == .waves { profile.planWaves(&generator) } else { profile.planFaults(kinds, &generator) }
    if generator.chance(1, of: 2) {
      profile.snapshotSeconds = [1, 2, 5][generator.pick(0...2)]
      if generator.chance(3, of: 4) { profile.retainedEntries = [0, 20, 300][generator.pick(0...2)] }
      if generator.chance(1, of: 3) { profile.snapshotBehindEntries = 100 }
    }
    profile.drawWriters(seed: seed, name: name)
    if name == .protection || name == .renames { profile.planProtection(seed: seed) }
    profile.hasRenames = name == .renames
    if name == .damage, seed % 2 == 1 { profile.planFalseAnswers(&generator) }
    return profile
  }

  /// Moves the flips to the parts of the book that have no parity. With funds, a flipped fee changes every fill.
  private mutating func planFalseAnswers(_ generator: inout SeededGenerator) {
    hasFunds = true
    for index in faults.indices where faults[index].kind == .flippedBook { faults[index].kind = .flippedState }
    if generator.chance(1, of: 4) { scrubUnitsPerSecond = 2_000 }
    if generator.chance(1, of: 4) { outcomeWords = 256 }
  }

  /// Draws who is stopped when: some or all, at once or seconds apart, and started again in an order of their own.
  private mutating func planWaves(_ generator: inout SeededGenerator) {
    returnsInPart = true
    var at: UInt64 = 1_000_000
    while at < seconds * 1_000_000 {
      let pause = [0, 100_000, 600_000, 2_500_000][generator.pick(0...3)] as UInt64
      var waiting = Array(0..<nodes)
      var stops: [(node: Int, at: UInt64)] = []
      for _ in 0..<generator.pick(1...nodes) {
        stops.append((waiting.remove(at: generator.pick(0...(waiting.count - 1))), at))
        at += generator.below(pause + 1)
      }
      at += generator.below(3_000_000)
      for stop in stops {
        let back = at + generator.below(3_000_000)
        faults.append(Fault(kind: .stop, at: stop.at, microseconds: back - stop.at, node: stop.node, detail: 0))
      }
      at += 3_000_000 + generator.below(8_000_000)
    }
    faults.sort { ($0.at, $0.node) < ($1.at, $1.node) }
  }

  /// Draws the faults at random. Faults that destroy data hit only a fixed minority of nodes, so a quorum keeps its
  /// promises.
  private mutating func planFaults(_ kinds: [FaultKind], _ generator: inout SeededGenerator) {
    guard !kinds.isEmpty else { return }
    let unlucky = generator.pick(0...(nodes - 1))
    let minority = (0..<((nodes - 1) / 2)).map { (unlucky + $0) % nodes }
    let interval = [400_000, 1_500_000, 5_000_000][generator.pick(0...2)]
    var at: UInt64 = 500_000
    let end = seconds * 1_000_000
    for spare in 0..<spares {
      let begin = 1_000_000 + generator.below(20_000_000)
      if begin < end { faults.append(Fault(kind: .join, at: begin, microseconds: 0, node: nodes + spare, detail: 0)) }
    }
    while true {
      at += UInt64(generator.pick(interval / 4...interval * 2))
      guard at < end else { break }
      let kind = kinds[generator.pick(0...(kinds.count - 1))]
      var fault = Fault(
        kind: kind, at: at, microseconds: UInt64(generator.pick(5_000...3_000_000)),
        node: generator.pick(0...(nodes - 1)), detail: 0)
      switch kind {
      case .partition, .oneWayPartition:
        let all = (UInt64(1) << UInt64(nodes)) - 1
        fault.detail = generator.below(all - 1) + 1
      case .cutLink, .oneWayCut, .reset:
        // Now and then for longer than anybody waits who gets nowhere without that link.
        if kind != .reset, generator.chance(1, of: 3) { fault.microseconds += 8_000_000 }
        fault.detail = UInt64((fault.node + generator.pick(1...max(1, nodes - 1))) % nodes)
      case .clockAhead, .clockBack: fault.detail = UInt64(generator.pick(100...10_000))
      case .clocksBack:
        fault.detail = UInt64(generator.pick(1_000...60_000))
        fault.microseconds = UInt64(generator.pick(5_000_000...20_000_000))
      case .equivocation, .falseAttestation: fault.node = unlucky
      case .flippedBit, .flippedBook, .skippedFill, .damagedRow:
        if minority.isEmpty { continue }
        fault.node = minority[generator.pick(0...(minority.count - 1))]
        fault.detail = generator.next()
      case .wipedDisk:
        if minority.isEmpty || !generator.chance(1, of: 3) { continue }
        fault.node = minority[generator.pick(0...(minority.count - 1))]
      case .crash, .pause:
        // Occasionally the fault lasts long enough that the other nodes certainly consider the node unreachable.
        if generator.chance(1, of: 4) { fault.microseconds += 3_000_000 }
      case .leave: fault.microseconds += 500_000
      case .powerLoss:
        if !generator.chance(1, of: 4) { continue }
      default: break
      }
      faults.append(fault)
    }
    faults.sort { ($0.at, $0.node) < ($1.at, $1.node) }
  }

  /// The faults that happen.
  package var plan: [Fault] { faults.indices.filter { !without.contains($0) }.map { faults[$0] } }

  /// For a person, in a few lines.
  package var lines: [String] {
    let budget = stepBudget == .standard ? "" : ", \(stepsMax.counted("step")) an entry"
    var extras = (hasReplacements ? " and replacements" : "") + (hasRetention ? " and a retention" : "")
    if isHostile { extras += " and a hostile customer" }
    return [
      nodes.counted("node") + (spares > 0 ? " and \(spares) that join" : "")
        + ", \(seconds) s, fanout \(fanout), \(clients.counted("client")), "
        + "\(burstCommands.counted("command")) every \(burstMicroseconds / 1000) ms"
        + (hasFunds ? ", with funds" : "") + (hasControls ? " and controls" : "")
        + (hasProtection ? " and protective orders" : "") + (hasRenames ? " and renames" : "")
        + extras,
      "\(transport.rawValue): latency \(latencyMin) to \(latencyMax) µs, \(tailPerMille) ‰ ten times that, loss "
        + "\(lossPerMille) ‰, duplicates \(duplicatePerMille) ‰; sync \(syncMin) to \(syncMax) µs",
      "memory: \(retainedBatches.counted("batch")) an origin, at most "
        + tentativeEntriesMax.counted("tentative entry"),
      "snapshots: "
        + (snapshotSeconds == 0
          ? "none"
          : "each \(snapshotSeconds) s, "
            + (retainedEntries.map { "\($0.counted("entry")) kept below" } ?? "all entries kept")),
      "rules \(rules.rawValue)\(isUpgraded ? ", upgraded" : "")\(budget); "
        + "probation \(probationMicroseconds / 1_000) ms, "
        + "silent members are removed after \(removeAfterMicroseconds / 1_000_000) s",
      "clocks: skew \(skewMilliseconds) ms, drift \(driftPerMillion) ppm; \(plan.count.counted("fault"))",
    ]
  }
}
