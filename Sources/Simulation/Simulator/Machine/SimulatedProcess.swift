import EventLog
import Gossip
import Membership
import Primitives
import Replica
import Runtime

/// One lifetime of a node's process: the production runtime, on a simulated disk, clock and network.
package final class SimulatedProcess {
  let boot: UInt64
  let runtime: Runtime<SimulatedProcess>
  unowned let node: SimulatedNode
  unowned let world: Simulation
  /// The process does nothing else before this: it waits for a commit that has just begun.
  var busyUntil: UInt64 = 0
  /// How long the last commit took, or the current one takes.
  var syncMicroseconds: UInt64 = 0
  /// Orders that wait for the end of a commit.
  var heldOrders: [Submission] = []
  var tailReserve = TailReserve()
  /// By client. Looked up only.
  var commandsAtFullTail: [Int: Int] = [:]
  var isTurnScheduled = false
  private(set) var hasEnded = false
  /// By peer.
  var links: [SimulatedConnection?]
  var lastHeard: [UInt64]
  var linkTimeout = LinkTimeout()
  /// An idle replica gets no tick before this time.
  var dozesUntil: UInt64 = 0
  /// One in this many commits writes the history; none does if this is nil.
  private let historyRarity: UInt64?
  /// The message that was sent last, and its bytes: many go to several peers.
  private var lastSent: (message: PeerMessage, bytes: [UInt8])?
  var rollbacksSeen: UInt64 = 0
  /// Asked to leave.
  var isLeaving = false
  /// Set once it is asked to stop: when the next process is to start.
  var restartAt: UInt64?
  let rulesMax: Rules
  /// How often its machine was dropped before it started.
  let dropsBefore: Int

  init(_ settings: ReplicaConfiguration, on node: SimulatedNode, in world: Simulation) {
    boot = node.boots
    rulesMax = settings.rulesMax
    dropsBefore = world.views.drops[node.index]
    self.node = node
    self.world = world
    links = Array(repeating: nil, count: world.nodes.count)
    lastHeard = Array(repeating: 0, count: world.nodes.count)
    historyRarity = [1, 8, 200, nil][world.generator.pick(0...3)]
    runtime = Runtime(settings, signatures: world.keys[node.index])
    runtime.retainedEntries = world.profile.retainedEntries
    runtime.attach(self)
  }

  package var replica: Replica {
    _read { yield runtime.replica }
    _modify { yield &runtime.replica }
  }

  package func isLinked(to peer: Int) -> Bool { links[peer] != nil }

  func end() { hasEnded = true }

  func body(of message: PeerMessage) -> [UInt8] {
    if lastSent?.message != message { lastSent = (message, message.body) }
    return lastSent?.bytes ?? []
  }

  /// The history catches up while the node is idle.
  func catchUpHistory() {
    let final = runtime.storedFinal
    if final.entries > node.disk.history.entries { node.disk.history = (final.key, final.entries) }
  }

  /// Writes the history with the next commit, if it is time: it is behind the log without a bound.
  func writeHistory() {
    let final = runtime.storedFinal
    guard let historyRarity, final.entries > node.disk.history.entries, world.generator.chance(1, of: historyRarity)
    else {
      return
    }
    node.disk.pendingHistory = (final.key, final.entries)
  }
}

extension SimulatedProcess: Host {
  package var disk: SimulatedDisk { node.disk }
  package var isRunning: Bool { !hasEnded }
  package func now() -> LogicalTime { node.clock.read(world.now) }
  package func newToken() -> StoreToken { StoreToken(world.generator.next() | 1) }

  package func readSoon(_ reading: LogReading) {
    world.schedule(.logRead(node: node.index, boot: boot, reading), after: Simulation.readMicroseconds)
  }

  // MARK: Network

  package func send(_ message: PeerMessage, to peer: PeerIndex) {
    let message = world.defect?.falsified(message, of: self) ?? message
    world.heard(message, of: node)
    world.send(message, to: peer.int, node, self)
  }

  package func dial(_ address: String) { world.dial(address, node, self) }

  package func disconnect(_ peer: PeerIndex, reason: String) {
    if let connection = links[peer.int] { world.close(connection, at: node.index, reason) }
  }

  package func flush() {}

  package func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    node.timeline.note(.accepted(first: first, count: stamps.count), at: world.now)
    world.accepted(firstRequest, first, stamps, node)
    world.recorder?.accepted(firstRequest, first, stamps, node)
  }

  package func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    node.timeline.note(.refused("\(reason)"), at: world.now)
    world.refused(firstRequest, reason, node)
  }

  package func report(_ reports: [OrderReport], to session: SessionID) { world.reported(reports, node) }

  // MARK: Events of the node

  package func becameFinal() {
    guard replica.finalRunCount > 0 else { return }
    let run = runtime.takeRederivedRun()
    if let key = run.lastKey {
      node.timeline.note(.finalised(through: key.stamp, count: run.items.count), at: world.now)
    }
    world.finalised(run, node)
  }

  package func willReadLog() {}

  package func noticed(_ notice: Notice) {
    if case .injected(let flip) = notice { node.damage?.text = "\(flip)" }
    if case .leftOut = notice { node.damage?.beganAt = world.now }
    node.timeline.note(.noticed(notice), at: world.now)
    world.noticed(notice, node)
  }

  package func noticed(_ event: RuntimeEvent) {
    let text: String
    switch event {
    case .logRead: return
    case .snapshotKept(let info): text = "keeps a snapshot of \(info.entries) entries"
    case .snapshotInstalled(let info):
      world.noteView(node)
      world.moments.snapshots.append(Int(info.entries))
      text = "installs a snapshot of \(info.entries) entries"
    default: text = "\(event)"
    }
    node.timeline.note(.said(text), at: world.now)
  }

  package func mustRecover() {
    world.end(node, "reloads from disk")
    if node.isWanted { world.schedule(.start(node: node.index), after: 1_000) }
  }

  package func halt(_ reason: String) { world.halt(node, reason) }
  package func handedOver() { world.schedule(.stop(node: node.index, boot: boot), after: 0) }
  package func left() { world.end(node, "left") }
}
