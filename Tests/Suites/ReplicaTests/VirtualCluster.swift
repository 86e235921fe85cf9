import EventLog
import Gossip
import Membership
import OrderBook
import Primitives
import Runtime
import Testing

import enum Simulator.Defect

@testable import Replica
@testable import Simulator

/// A cluster of complete replicas in virtual time, in one thread. A seeded network delays messages, and disks sync when
/// the test tells them to.
///
/// It executes effects exactly as a node does: a message that depends on a commit is sent only when that commit is
/// durable.
final class VirtualCluster {
  final class Node: Host {
    let runtime: Runtime<Node>
    let index: Int
    unowned let cluster: VirtualCluster
    let disk: ListDisk
    var accepted: [(request: UInt64, dot: Dot, stamp: Stamp)] = []
    var refused: [RefusalReason] = []
    var reports: [OrderReport] = []
    var notices: [Notice] = []
    var halted: String?
    var hasHandedOver = false
    var final = AppliedRun()
    var clockSkewMilliseconds: Int64 = 0
    var batchesReceived = 0
    /// What it wants to be read, by the next tick.
    var reading: LogReading?
    /// What it has said of snapshots, and to whom.
    var said: [(to: Int, message: SnapshotMessage)] = []

    init(_ settings: ReplicaConfiguration, index: Int, disk: ListDisk, in cluster: VirtualCluster) {
      runtime = Runtime(settings, signatures: cluster.keys[index])
      self.index = index
      self.disk = disk
      self.cluster = cluster
      runtime.attach(self)
    }

    var replica: Replica {
      _read { yield runtime.replica }
      _modify { yield &runtime.replica }
    }
    var log: [Batch] {
      get { disk.log }
      set { disk.log = newValue }
    }
    var records: [(key: String, value: [UInt8])] { disk.stored }
    var snapshots: [Snapshot] { disk.kept }
    var installed: (snapshot: Snapshot, records: [(key: String, value: [UInt8])])? { disk.installed }

    // MARK: Host

    var isRunning: Bool { halted == nil }
    func now() -> LogicalTime { cluster.now(self) }
    func newToken() -> StoreToken { StoreToken(cluster.generator.next() | 1) }
    func readSoon(_ reading: LogReading) { self.reading = reading }

    func send(_ message: PeerMessage, to peer: PeerIndex) {
      if case .snapshot(let said) = message { self.said.append((peer.int, said)) }
      cluster.send(message, index, peer.int)
    }

    func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
      for (offset, stamp) in stamps.enumerated() {
        let dot = Dot(origin: first.origin, sequence: first.sequence + UInt64(offset))
        accepted.append((firstRequest + UInt64(offset), dot, stamp))
      }
    }

    func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
      refused.append(reason)
    }

    func report(_ reports: [OrderReport], to session: SessionID) { self.reports += reports }
    func noticed(_ notice: Notice) { notices.append(notice) }
    func halt(_ reason: String) { halted = reason }

    func becameFinal() {
      let run = runtime.takeRederivedRun()
      if let rewind = run.rewind { final = final.prefix(Int(rewind.entries)) }
      for index in run.items.indices {
        final.append(dot: run.items[index].dot, entry: run.items[index].entry, events: run.events(at: index))
      }
    }

    func willReadLog() { final = AppliedRun() }
    func noticed(_ event: RuntimeEvent) {}
    func dial(_ address: String) {}
    func disconnect(_ peer: PeerIndex, reason: String) {}
    func flush() {}
    func mustRecover() {}
    func left() {}
    func handedOver() { hasHandedOver = true }
  }

  struct Delivery {
    var at: UInt64
    var from: Int
    var to: Int
    var message: PeerMessage
  }

  let genesis: Genesis
  let keys: [Ed25519]
  var nodes: [Node] = []
  var generator: SeededGenerator
  var nowMicroseconds: UInt64 = 1_000
  static let wallStartMilliseconds: UInt64 = 1_700_000_000_000
  /// By arrival; those of one time in the order in which they were sent.
  private var queue: [Delivery] = []
  /// Last arrival on a link: TCP keeps the order.
  private var lastArrival: [[UInt64]]
  var latencyMicroseconds: ClosedRange<Int> = 50...2_000
  /// Links that lose everything.
  var cut: Set<Int> = []
  var afterTurn: ((Node) -> Void)?
  var messagesSent = 0
  var wordsSent = 0
  /// The newest rules that each node knows from its next start on.
  var programs: [Rules]
  /// For the nodes that start from now on.
  var isJournalMissing = false
  /// By node, from its next start on.
  var bookUnitsPerSlice: [Int: Int] = [:]

  /// - Parameter observers: nodes after the members that only follow, and are linked to nobody.
  /// - Parameter rules: the newest version that the programs support.
  /// - Parameter stored: the version that view 0 names. By default it is `rules`, so the cluster stays in that view,
  ///   and is ready on return: the last member has then logged the adoption.
  init(
    nodes members: Int, observers: Int = 0, fanout: Int = 3, seed: UInt64,
    tentativeEntriesMax: Int = Limits.tentativeEntriesMax, snapshotSeconds: UInt64 = 0, defect: Defect? = nil,
    liars: [Int] = [], scrubMicroseconds: UInt64 = 1_000_000, retainedBatchesMax: Int = 16,
    dropsLateWriters: Bool = true, rules: Rules = .newest, stored: Rules? = nil,
    stepBudget: StepBudget = .standard, scrubUnitsPerSecond: UInt64 = 0
  ) throws {
    self.scrubUnitsPerSecond = scrubUnitsPerSecond
    self.stepBudget = stepBudget
    programs = Array(repeating: rules, count: members + observers)
    storedRules = stored ?? rules
    let count = members + observers
    self.defect = defect
    self.liars = liars
    self.dropsLateWriters = dropsLateWriters
    self.scrubMicroseconds = scrubMicroseconds
    self.retainedBatchesMax = retainedBatchesMax
    self.tentativeEntriesMax = tentativeEntriesMax
    self.snapshotSeconds = snapshotSeconds
    generator = SeededGenerator(seed: seed)
    var keys: [Ed25519] = []
    for index in 0..<count {
      var bytes = [UInt8](repeating: UInt8(index + 1), count: 32)
      bytes[31] = 7
      keys.append(Ed25519(seed: bytes)!)
    }
    genesis = try Genesis(
      members: keys.prefix(members).enumerated().map {
        Genesis.Member(publicKey: $1.publicKey, name: "n\($0 + 1)", token: StoreToken(UInt64($0) + 1))
      })
    // In the register's order, so that index and origin agree.
    self.keys =
      keys.prefix(members).sorted { $0.publicKey.nodeID < $1.publicKey.nodeID } + Array(keys.dropFirst(members))
    lastArrival = Array(repeating: Array(repeating: 0, count: count), count: count)
    self.fanout = fanout
    for index in 0..<count { nodes.append(Node(configuration(index), index: index, disk: ListDisk(), in: self)) }
    for node in nodes { give(.recovered, to: node.index) }
    for from in 0..<members { for to in 0..<members where from != to { link(from, to) } }
    guard stored == nil else { return }
    for _ in 0..<50 where !nodes.prefix(members).allSatisfy({ $0.replica.isReady }) { run(milliseconds: 20) }
  }

  private let storedRules: Rules
  let fanout: Int
  let stepBudget: StepBudget
  let tentativeEntriesMax: Int
  let snapshotSeconds: UInt64
  let defect: Defect?
  /// Nodes that attest what was not.
  let liars: [Int]
  /// False keeps a writer that holds finality up, until failure detection gives it up.
  let dropsLateWriters: Bool
  let scrubMicroseconds: UInt64
  let scrubUnitsPerSecond: UInt64
  /// Few, so that disks serve, too.
  let retainedBatchesMax: Int

  func origin(_ index: Int) -> OriginIndex { OriginIndex(UInt32(index)) }
  /// Links are named by the place of the node at the other end.
  func peer(_ index: Int) -> PeerIndex { PeerIndex(UInt32(index)) }

  func link(_ index: Int, _ to: Int) {
    give(.linkUp(peer(to), key: keys[to].publicKey, address: ""), to: index)
  }

  func configuration(_ index: Int) -> ReplicaConfiguration {
    let isMember = index < genesis.members.count
    let records = ViewRecords(
      store: isMember ? genesis.members[index].token : StoreToken(1_000 + UInt64(index)),
      genesis: Decision(genesis: genesis, rules: storedRules), publicKey: keys[index].publicKey)
    var configuration = ReplicaConfiguration(
      cluster: genesis.clusterID, records: records, name: "n\(index + 1)",
      listenAddress: "node\(index):1", seeds: [], bootMilliseconds: 1, seed: generator.next())
    configuration.rulesMax = programs[index]
    configuration.stepBudget = stepBudget
    configuration.gossip.fanout = fanout
    if !dropsLateWriters { configuration.writers.dropAfterMicroseconds = 60_000_000 }
    configuration.tentativeEntriesMax = tentativeEntriesMax
    configuration.snapshotSeconds = snapshotSeconds
    configuration.wantsMembership = isMember
    if let units = bookUnitsPerSlice[index] { configuration.bookUnitsPerSlice = units }
    if index < nodes.count { configuration.snapshots = nodes[index].disk.snapshots }
    (liars.contains(index) ? .liesInAttestation : defect)?.plant(in: &configuration)
    configuration.scrubMicroseconds = scrubMicroseconds
    configuration.scrubUnitsPerSecond = scrubUnitsPerSecond
    configuration.retainedBatchesMax = retainedBatchesMax
    configuration.isJournalMissing = isJournalMissing
    return configuration
  }

  func now(_ node: Node) -> LogicalTime {
    let wall = Int64(Self.wallStartMilliseconds + nowMicroseconds / 1000) + node.clockSkewMilliseconds
    return LogicalTime(wallMilliseconds: UInt64(wall), monotonicMicroseconds: nowMicroseconds)
  }

  // MARK: Steps

  /// One input, then the end of the turn.
  func give(_ input: Input, to index: Int, flush: Bool = true) {
    let node = nodes[index]
    guard node.halted == nil else { return }
    node.runtime.input(input)
    if flush { node.replica.isTurnDue = true }
    node.runtime.endTurn()
    node.runtime.keepSnapshots()
    node.replica.beginTurn()
    afterTurn?(node)
  }

  fileprivate func send(_ message: PeerMessage, _ from: Int, _ to: Int) {
    messagesSent += 1
    if case .word = message { wordsSent += 1 }
    guard !cut.contains(from * 1_000 + to) else { return }
    let delay = UInt64(generator.pick(latencyMicroseconds))
    let at = max(nowMicroseconds + delay, lastArrival[from][to])
    lastArrival[from][to] = at
    queue.insert(Delivery(at: at, from: from, to: to, message: message), at: queue.leadingCount { $0.at <= at })
  }

  /// Lets virtual time pass: deliveries in order, a tick of every node each 5 ms.
  func run(milliseconds: UInt64) {
    let end = nowMicroseconds + milliseconds * 1000
    var nextTick = nowMicroseconds
    while true {
      let at = queue.isEmpty ? UInt64.max : queue[0].at
      if min(at, nextTick) > end { break }
      if nextTick <= at {
        nowMicroseconds = nextTick
        for node in nodes {
          if let reading = node.reading {
            node.reading = nil
            node.runtime.read(reading)
            node.runtime.endTurn()
          }
          give(.tick, to: node.index, flush: false)
        }
        nextTick += 5_000
      } else {
        let delivery = queue.removeFirst()
        nowMicroseconds = max(nowMicroseconds, delivery.at)
        if case .batch = delivery.message { nodes[delivery.to].batchesReceived += 1 }
        give(.message(from: peer(delivery.from), delivery.message), to: delivery.to)
      }
    }
    nowMicroseconds = end
  }

  /// Kills a node: what was not synced is gone; then it starts again from its disk.
  /// - Parameter snapshot: from which it starts, reading only what is above.
  func crash(_ index: Int, from snapshot: Snapshot? = nil) {
    do { try recover(index, from: snapshot) } catch { Issue.record(error) }
  }

  /// Likewise, but it stops in good order.
  func restart(_ index: Int, from snapshot: Snapshot? = nil) {
    give(.stop, to: index)
    crash(index, from: snapshot)
  }

  private func recover(_ index: Int, from snapshot: Snapshot?) throws {
    let old = nodes[index]
    let disk = old.disk
    disk.stored += disk.installed?.records ?? []
    if let snapshot {
      disk.kept = [snapshot]
      disk.log = disk.batches(above: snapshot.bases)
    }
    disk.startsFromSnapshot = snapshot != nil
    var settings = configuration(index)
    for (key, value) in disk.stored {
      if let key = ViewRecord.Key(rawValue: key) { settings.records.restore(try ViewRecord(key: key, stored: value)) }
    }
    if let view = try Decision.stored(disk.record) { settings.records.restore(.view(view)) }
    try settings.restore(from: disk)
    settings.checkpoint = nil
    let node = Node(settings, index: index, disk: disk, in: self)
    node.said = old.said
    node.notices = old.notices
    nodes[index] = node
    queue.removeAll { $0.from == index || $0.to == index }
    for other in nodes where other.index != index { give(.linkDown(peer(index)), to: other.index) }
    try node.runtime.begin(without: try node.runtime.recover(settings))
    give(.tick, to: index)
    for other in nodes where other.index != index {
      link(other.index, index)
      link(index, other.index)
    }
  }

  /// Runs until nobody has anything left to say: checkpoints are closed, and all that is said of them is final. False
  /// after `milliseconds`.
  func rest(milliseconds: UInt64 = 8_000) -> Bool {
    for _ in 0..<(milliseconds / 20) {
      run(milliseconds: 20)
      let vectors = nodes.map { $0.replica.status.vector }
      if vectors.allSatisfy({ $0 == vectors[0] }), nodes.allSatisfy({ $0.replica.isAtRest }) { return true }
    }
    return false
  }

  /// Runs until every replica has applied the same entries and nothing is tentative; false after `milliseconds`.
  func settle(milliseconds: UInt64 = 5_000) -> Bool {
    for _ in 0..<(milliseconds / 20) {
      run(milliseconds: 20)
      let states = nodes.map { $0.replica.status }
      if states.allSatisfy({ $0.vector == states[0].vector && $0.tentative == 0 && $0.applied == $0.entries }) {
        return true
      }
    }
    return false
  }
}

extension AppliedRun {
  /// The first items.
  func prefix(_ count: Int) -> AppliedRun {
    var first = AppliedRun()
    for index in 0..<min(count, items.count) {
      first.append(dot: items[index].dot, entry: items[index].entry, events: events(at: index))
    }
    return first
  }
}
