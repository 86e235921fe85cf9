import EventLog
import Membership
import OrderBook
import Primitives
import Replica

/// A deterministic simulation of a cluster of complete replicas, with fault injection. It runs in one thread and in
/// virtual time.
///
/// Two runs with the same seed and profile are identical bit for bit, in any process. Time advances from event to
/// event, and nothing reads a real clock. Each node runs the production `Runtime` (commits, links, restarts) on a
/// simulated disk, network and clocks, all of which can fail.
///
/// The design follows TigerBeetle's VOPR and FoundationDB's simulator.
package final class Simulation {
  static let tickMicroseconds: UInt64 = 10_000
  /// Between an input and the end of the turn that it starts: what comes meanwhile belongs to the same turn.
  static let turnMicroseconds: UInt64 = 30
  static let sampleMicroseconds: UInt64 = 100_000
  static let dialTimeoutMicroseconds: UInt64 = 2_000_000
  /// The time within which all nodes must agree after every fault is healed. It includes the largest clock jump,
  /// because nodes accept a future timestamp only when its time has come.
  static let livenessMicrosecondsMax: UInt64 = 40_000_000
  /// The end of a run waits for the cancel-afters that are due within this time.
  static let deadlineMillisecondsMax: UInt64 = 15_000
  static let retransmissionMicroseconds: UInt64 = 200_000

  package let seed: UInt64
  package var profile: SimulationProfile
  let genesis: Genesis
  let keys: [SimulatedSignatures]
  package private(set) var now: UInt64 = 0
  var generator: SeededGenerator
  var queue = EventQueue()
  package var network: SimulatedNetwork
  package var nodes: [SimulatedNode] = []
  package var clients: Clients
  var hostility: Hostility?
  package var views: WorldViews
  var history: FinalHistory
  /// Nil under the standard budget, which no simulated entry can spend.
  var stopQueues: FinalQueues?
  var moments = ProtectionMoments()
  var tradeIDs = TradeIDs()
  let defect: Defect?
  var checkers: [any Checker]
  /// Places of the checkers that hear every message.
  let listeners: [Int]
  /// Observes what nodes report to their clients. If it is set, refused commands are not retried.
  package var recorder: (any ScriptedClient)?
  /// Every entry that a machine acknowledged to a client, by machine.
  package private(set) var acknowledged: [[Acknowledged]]
  package private(set) var violation: Violation?
  package private(set) var steps: UInt64 = 0
  var hash = RunHash()
  /// Faults and clients have ended; everything is healed.
  private(set) var isHealing = false
  /// By how much all clocks have been set together.
  var clocksOffsetMilliseconds: Int64 = 0
  /// Virtual microseconds that processes ran, added up.
  package private(set) var nodeMicroseconds: UInt64 = 0
  package private(set) var agreedAfterMicroseconds: UInt64?
  /// Memory was damaged in this run.
  var hadDamage: Bool { nodes.contains { $0.wasDamaged } }
  package private(set) var faultCounts: [FaultKind: Int] = [:]

  package init(seed: UInt64, profile: SimulationProfile, defect: Defect? = nil, checkers: [any Checker]? = nil) {
    self.seed = seed
    self.profile = profile
    self.defect = defect
    var generator = SeededGenerator(seed: seed)
    // In the register's order, so that a node's index is its origin's.
    let count = profile.nodes + profile.spares
    keys = (0..<count).map { SimulatedSignatures(node: $0) }.sorted {
      $0.publicKey.nodeID < $1.publicKey.nodeID
    }
    let members = keys.prefix(profile.nodes).enumerated().map {
      Genesis.Member(publicKey: $1.publicKey, name: "n\($0 + 1)", token: StoreToken(generator.next() | 1))
    }
    // The keys are made here, the names are distinct, and there are few enough: this list is valid.
    guard let genesis = try? Genesis(members: members) else { preconditionFailure("a simulated genesis is invalid") }
    self.genesis = genesis
    views = WorldViews(genesis: genesis, rules: profile.rules, keys: keys.map(\.publicKey))
    history = FinalHistory(nodes: count)
    network = SimulatedNetwork(count: count)
    clients = Clients(
      seed: generator.next(), accounts: profile.clients, nodes: profile.nodes, hasFunds: profile.hasFunds)
    if profile.hasControls { clients.venueOperator = VenueOperator(seed: seed, accounts: profile.clients) }
    if profile.hasProtection { clients.protective = ProtectiveTraders(seed: seed, accounts: profile.clients) }
    if profile.hasRenames { clients.renaming = RenamingTraders(seed: seed) }
    if profile.hasReplacements { clients.replacing = ReplacingTraders(seed: seed) }
    if profile.hasRetention {
      clients.expiring = ExpiringTransfers(seed: seed, accounts: profile.clients, nodes: profile.nodes)
      if !profile.isHostile { clients.repeating = RepeatedRequests(seed: seed, accounts: profile.clients) }
    }
    if profile.stepBudget != .standard {
      (stopQueues, clients.stopTraders) = (FinalQueues(), StopTraders(seed: seed, hasFunds: profile.hasFunds))
    }
    hostility = profile.isHostile ? Hostility(seed: seed) : nil
    acknowledged = Array(repeating: [], count: count)
    for index in 0..<count {
      let skew = Int(profile.skewMilliseconds)
      let clock = SimulatedClock(
        offsetMilliseconds: Int64(generator.pick(0...skew)) - Int64(skew / 2),
        driftPerMillion: Int64(generator.pick(0...Int(2 * profile.driftPerMillion))) - Int64(profile.driftPerMillion))
      let node = SimulatedNode(index: index, clock: clock, seed: seed)
      // The members' stores were made before the member list was.
      if index < profile.nodes {
        let store = ViewRecord.store(genesis.members[index].token)
        let records = profile.rules == .first ? [store, .view(Decision(genesis: genesis, rules: .first))] : [store]
        node.disk.keep(records.map { ($0.key.rawValue, $0.bytes) }, removing: [])
      }
      node.isWanted = index < profile.nodes
      if profile.rules >= .minimum, node.isWanted || !profile.isUpgraded { node.rulesMax = profile.rules }
      nodes.append(node)
    }
    self.generator = generator
    let all = checkers ?? Checkers.all(nodes: count)
    listeners = all.indices.filter { all[$0].hearsMessages }
    self.checkers = all
    for node in nodes { node.disk.onWrite = { [unowned self, unowned node] in write($0, to: node) } }
    for index in nodes.indices where nodes[index].isWanted {
      schedule(.start(node: index), after: 100 + UInt64(index) * profile.startGapMicroseconds)
    }
    for (index, fault) in profile.faults.enumerated() where !profile.without.contains(index) {
      queue.schedule(.faultBegins(index), at: fault.at)
    }
    schedule(.burst, after: 200_000)
    schedule(.sample, after: Self.sampleMicroseconds)
  }

  /// By node.
  package var publicKeys: [PublicKey] { keys.map(\.publicKey) }
  package var lastMicrosecond: UInt64 { profile.seconds * 1_000_000 }
  /// Milliseconds since 1970 by a clock that is right.
  package var wallMilliseconds: UInt64 { SimulatedClock.wallStartMilliseconds + now / 1_000 }

  func schedule(_ event: WorldEvent, after delay: UInt64) { queue.schedule(event, at: now + delay) }

  package func scheduleRequest(_ submission: Int, at node: Int) {
    schedule(.request(node: node, submission: submission), after: 0)
  }

  package func scheduleStart(of node: Int, after delay: UInt64) { schedule(.start(node: node), after: delay) }

  // MARK: Running

  /// Runs clients and faults for the profile's time, heals everything, and waits until all agree.
  package func run() {
    advance(until: lastMicrosecond)
    guard violation == nil else { return }
    let late = profile.returnsInPart ? profile.lastToReturn?.map { nodes[$0] } ?? laggards() : []
    heal(without: late)
    awaitAgreement("all was healed" + (late.isEmpty ? "" : ", with a majority back"))
    for node in late where violation == nil {
      node.isWanted = true
      schedule(.start(node: node.index), after: 1_000)
    }
    if !late.isEmpty { awaitAgreement("the last nodes came back") }
    awaitForgetting()
    awaitDeadlines()
    check(nil) { $0.end(self) }
    for node in nodes {
      if let process = node.process { hash.mix(process.replica.bookHash()) }
    }
  }

  /// A node that remembers transfers, although its book has a retention and payouts are not locked.
  var nodeWithTransfersToForget: SimulatedNode? {
    nodes.first { node in
      node.process?.replica.withBook { $0.retentionSeconds != 0 && !$0.arePayoutsLocked && $0.transferCount > 0 }
        == true
    }
  }

  /// Leaves the cluster idle until its ticks have made it forget all transfers, or should have.
  private func awaitForgetting() {
    guard violation == nil, profile.hasRetention, isEverybodyRunning, nodeWithTransfersToForget != nil else { return }
    let (end, agreedAfter) = (now + Self.livenessMicrosecondsMax, agreedAfterMicroseconds)
    while violation == nil, now < end, nodeWithTransfersToForget != nil { advance(until: now + 50_000) }
    awaitAgreement("the last transfer expired")
    agreedAfterMicroseconds = agreedAfter
  }

  /// Leaves the cluster idle until its cancel-afters have fired, or should have.
  private func awaitDeadlines() {
    guard violation == nil, let process = nodes.compactMap(\.process).first else { return }
    let horizon = wallMilliseconds + Self.deadlineMillisecondsMax
    func newest() -> UInt64? {
      process.replica.withBook { $0.allDeadlines }.map(\.stamp.milliseconds).last { $0 <= horizon }
    }
    guard let end = newest().map({ $0 + FundsChecker.firingMilliseconds }) else { return }
    let agreedAfter = agreedAfterMicroseconds
    while violation == nil, wallMilliseconds < end, newest() != nil { advance(until: now + 50_000) }
    awaitAgreement("the last deadline")
    agreedAfterMicroseconds = agreedAfter
  }

  private func awaitAgreement(_ since: String) {
    guard violation == nil else { return }
    let begin = now
    var isDone = waitForAgreement(Self.livenessMicrosecondsMax)
    if !isDone, violation == nil, awaitsOnlyProbation {
      // A member that loses frames does not keep up, and may never finish a long probation.
      (profile.lossPerMille, profile.tailPerMille) = (0, 0)
      isDone = waitForAgreement(Self.livenessMicrosecondsMax + (nodes.map(longestProbation).max() ?? 0))
    }
    guard isDone else {
      return fail("liveness", "no agreement \((now - begin) / 1_000_000) s after \(since): \(standing)")
    }
    agreedAfterMicroseconds = now - begin
  }

  private func waitForAgreement(_ microseconds: UInt64) -> Bool {
    let end = now + microseconds
    while violation == nil, now < end {
      advance(until: now + 50_000)
      if violation == nil, isAgreed { return true }
    }
    return false
  }

  /// Whether all hold the same final entries in one view, and some of its members do not write yet.
  private var awaitsOnlyProbation: Bool {
    let all = nodes.filter(\.isWanted).map { $0.process?.replica.status }
    return nodes.contains { $0.process?.replica.isWriter == false }
      && all.allSatisfy { status in
        status?.view == views.newest.number && status?.me != nil && status?.tentative == 0
          && status?.vector == all[0]?.vector
      }
  }

  /// Handles everything up to a time, or until something is wrong.
  package func advance(until end: UInt64) {
    while violation == nil, let at = queue.nextTime, at <= end, let next = queue.popFirst() {
      now = max(now, next.at)
      handle(next.event)
    }
    if violation == nil { now = max(now, end) }
  }

  package func fail(_ checker: String, _ message: String, node: Int? = nil) {
    guard violation == nil else { return }
    violation = Violation(checker: checker, message: message, atMicroseconds: now, node: node)
  }

  /// Whether every running node holds and has applied the same, all of it is final, and all write in one view.
  private var isAgreed: Bool {
    // A node that is down will come back, and must agree too.
    guard nodes.allSatisfy({ $0.condition != .down || !$0.isWanted }) else { return false }
    let everybody = isEverybodyRunning
    if profile.isUpgraded, views.newest.rules < .newest { return false }
    var first: VersionVector?
    for node in nodes {
      guard let process = node.process else { continue }
      if everybody, process.replica.adoptedRules < max(views.newest.rules, .minimum) { return false }
      guard process.restartAt == nil, process.replica.isWriter || !everybody else { return false }
      let status = process.replica.status
      if everybody, status.view != views.newest.number || status.me == nil || status.isWedged { return false }
      guard status.applied == status.entries, status.missing == 0 || !everybody, process.runtime.isDiskIdle else {
        return false
      }
      if everybody, !process.replica.isAtRest { return false }
      if everybody, process.replica.findings.open > 0 { return false }
      if let first { if status.vector != first { return false } } else { first = status.vector }
    }
    return true
  }

  private var standing: String {
    let members = views.newest.members.map {
      "\($0.origin)=\(node(of: $0).name)\(views.newest.isWriter($0.origin) ? "" : " (no writer)")"
    }
    return "view \(views.newest.number), rules \(views.newest.rules.rawValue), of \(members.joined(separator: " ")); "
      + nodes.map { node -> String in
        guard let process = node.process else { return "\(node.name) \(node.condition)" }
        let status = process.replica.status
        let standing =
          "\(status.me.map { "\($0)" } ?? "-") in view \(status.view)\(status.isWedged ? ", wedged" : "")"
        let links = process.links.map { $0 == nil ? "-" : "+" }.joined()
        var line = "\(node.name) (\(standing), \(process.replica.healthState)) holds \(status.vector.sequences), "
        line += "applied \(status.applied), tentative \(status.tentative), missing \(status.missing), links \(links)"
        if !process.replica.isAtRest { line += ", not at rest: \(process.replica.unrest)" }
        for finding in process.replica.findings.findings where finding.state.isOpen { line += ", open: \(finding)" }
        return line
      }.joined(separator: "; ")
  }

  private func handle(_ event: WorldEvent) {
    steps += 1
    hash.mix(now)
    switch event {
    case .none: break
    case .delivery(let connection, let from, let to, let type, let bytes):
      hash.mix(UInt64(type) << 32 | UInt64(from) << 16 | UInt64(to))
      hash.mix(bytes)
      deliver(connection: connection, from: from, to: to, type, bytes)
    case .turn(let node, let boot): whenFree(event, node, boot) { endTurn($0, $1) }
    case .tick(let node, let boot): whenFree(event, node, boot) { tick($0, $1) }
    case .synced(let node, let boot): synced(node, boot)
    case .dialled(let node, let boot, let target, let address): dialled(node, boot, target, address)
    case .dialFailed(let node, let boot, let address, let isRefused):
      whenFree(event, node, boot) { give(.dialFailed(address, isRefused: isRefused), to: $0, $1) }
    case .closed(let connection, let node): close(network.connections[connection], at: node, "closed by the other side")
    case .start(let node): start(nodes[node])
    case .handOver(let node, let boot): whenFree(event, node, boot) { give(.handOver, to: $0, $1) }
    case .stop(let node, let boot): whenFree(event, node, boot) { node, _ in stop(node) }
    case .burst: burst()
    case .request(let node, let submission): receive(submission, at: node)
    case .answerDue(let submission): retry(submission)
    case .faultBegins(let index): begin(profile.faults[index], index)
    case .faultEnds(let index): end(profile.faults[index])
    case .sample: sample()
    case .logRead(let node, let boot, let reading): whenFree(event, node, boot) { readLog(reading, $0, $1) }
    }
  }

  /// Hands an event to a process that can take it now. A busy process gets it later, a paused one when it resumes, and
  /// one that has ended never.
  func whenFree(
    _ event: WorldEvent, _ index: Int, _ boot: UInt64, _ body: (SimulatedNode, SimulatedProcess) -> Void
  ) {
    let node = nodes[index]
    guard let process = node.process, process.boot == boot else { return }
    if node.pauses > 0 {
      node.parked.append(event)
    } else if process.busyUntil > now {
      queue.schedule(event, at: process.busyUntil)
    } else {
      body(node, process)
      defect?.afterStep(of: process)
      if let report = defect?.earlyReport(of: process) { reported([report], node) }
      watchHealth(node)
      check(node) { $0.step(node, self) }
    }
  }

  /// Asks each checker in turn, until one reports a violation.
  @inline(__always) package func check(_ node: SimulatedNode?, _ ask: (inout any Checker) -> String?) {
    // Taken out, as each access to a class's property costs more than most checks.
    var checkers: [any Checker] = []
    swap(&checkers, &self.checkers)
    for index in checkers.indices where violation == nil {
      if let text = ask(&checkers[index]) { fail(checkers[index].name, text, node: node?.index) }
    }
    swap(&checkers, &self.checkers)
  }

  private func sample() {
    check(nil) { $0.sample(self) }
    nodeMicroseconds += UInt64(nodes.count { $0.process != nil }) * Self.sampleMicroseconds
    schedule(.sample, after: Self.sampleMicroseconds)
  }

  // MARK: Feeding the checkers

  func acknowledge(_ entries: [Acknowledged], areFollowed: Bool, _ node: SimulatedNode) {
    for entry in entries { acknowledged[node.index].append(entry) }
    guard areFollowed else { return }
    for index in checkers.indices { checkers[index].followed(entries, node, self) }
  }

  func reported(_ reports: [OrderReport], _ node: SimulatedNode) {
    if let damage = node.damage, damage.foundAt == nil { return }
    if profile.hasProtection { moments.corrected += reports.filter(\.isCorrection).map(\.entry) }
    check(node) { $0.reported(reports, node, self) }
  }

  func finalised(_ run: AppliedRun, _ node: SimulatedNode) {
    // From here on its runs come from the rebuilt book.
    if run.rewind != nil || node.damage?.foundAt != nil { node.damage?.isReplaced = true }
    if node.damage?.isReplaced == false {
      for index in checkers.indices { checkers[index].answered(run, from: history.reported[node.index], node, self) }
    }
    let known = history.entries.count
    if let text = history.record(run, from: node) { fail("convergence", text, node: node.index) }
    for entry in history.entries[known...] {
      stopQueues?.follow(entry)
      check(node) { $0.finalised(entry, node, self) }
      clients.funds?.saw(entry)
      clients.venueOperator?.saw(entry)
      clients.protective?.saw(entry)
      clients.renaming?.saw(entry)
      clients.replacing?.saw(entry)
      clients.expiring?.saw(entry)
      clients.repeating?.saw(entry)
      clients.stopTraders?.saw(entry)
      hostility?.saw(entry)
    }
    if violation == nil { recorder?.finalised(run, node) }
  }

  // MARK: Healing

  /// A minority that comes back last, drawn so that those who are there can decide on a view.
  private func laggards() -> [SimulatedNode] {
    let newest = views.newest
    let electors = newest.members.map(\.origin) + (newest.tieBreaker.map { [$0] } ?? [])
    var voters = electors.map { views.machines[$0.int] }
    var waiting = nodes.filter { $0.boots > 0 }
    let countMax = (waiting.count - 1) / 2
    var late: [SimulatedNode] = []
    while late.count < countMax, !waiting.isEmpty {
      let node = waiting.remove(at: Int(generator.below(UInt64(waiting.count))))
      let isVoter = voters.contains(node.index)
      if isVoter, voters.count <= newest.view.majority { continue }
      voters.removeAll { $0 == node.index }
      late.append(node)
    }
    return late
  }

  /// Ends every fault, starts what is down, and lets clients fall silent.
  /// - Parameter late: who stays down, or is stopped.
  private func heal(without late: [SimulatedNode]) {
    isHealing = true
    network.restoreAll()
    for node in nodes {
      node.disk.isFull = false
      node.disk.isUnreadable = false
      node.disk.failsNextSync = false
      node.disk.slowness = 0
      node.slowness = 0
      setWritable(node.index, true)
      node.clock.offsetMilliseconds = 0
      resume(node)
      node.pauses = 0
      if node.process?.isLeaving == true { end(node, "stopped before it had left") }
      if profile.isUpgraded, node.rulesMax < .newest {
        node.rulesMax = .newest
        restart(node, after: 1_000)
      }
      let isLate = late.contains { $0 === node }
      if isLate { end(node, "stopped") }
      if node.boots > 0 { node.isWanted = !isLate }
      if node.condition == .down, node.isWanted { schedule(.start(node: node.index), after: 1_000) }
    }
    clocksOffsetMilliseconds = 0
    releaseStalled()
  }

  package func count(_ kind: FaultKind) { faultCounts[kind, default: 0] += 1 }
}

/// A violation of an invariant: which checker found it, when, and at which node.
package struct Violation: Hashable, Sendable, CustomStringConvertible {
  package var checker: String
  package var message: String
  package var atMicroseconds: UInt64
  package var node: Int?
  package var description: String {
    "\(checker) at \(VirtualTime(atMicroseconds))\(node.map { " (n\($0 + 1))" } ?? ""): \(message)"
  }
}
