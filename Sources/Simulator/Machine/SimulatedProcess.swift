import EventLog
import Gossip
import Membership
import Primitives
import Replica
import Runtime

/// One run of a node, from its start to its end: the runtime that ships, on a virtual disk, clock and network.
final class SimulatedProcess {
  let boot: UInt64
  let runtime: Runtime<SimulatedProcess>
  unowned let node: SimulatedNode
  unowned let world: Simulation
  /// The process does nothing else before this: it waits for a commit that has just begun.
  var busyUntil: UInt64 = 0
  /// How long the last commit took, or the present one takes.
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
  /// A replica that dozes gets no tick before this.
  var dozesUntil: UInt64 = 0
  /// One commit in so many writes the history; none does if that is nil.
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
    runtime.host = self
  }

  var replica: Replica {
    _read { yield runtime.replica }
    _modify { yield &runtime.replica }
  }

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
  var disk: SimulatedDisk { node.disk }
  var isRunning: Bool { !hasEnded }
  func now() -> LogicalTime { node.clock.read(world.now) }
  func newToken() -> StoreToken { StoreToken(world.generator.next() | 1) }

  func readSoon(_ reading: LogReading) {
    world.schedule(.logRead(node: node.index, boot: boot, reading), after: Simulation.readMicroseconds)
  }

  // MARK: Network

  func send(_ message: PeerMessage, to peer: PeerIndex) {
    let message = world.defect?.falsified(message, of: self) ?? message
    world.heard(message, of: node)
    world.send(message, to: peer.int, node, self)
  }

  func dial(_ address: String) { world.dial(address, node, self) }

  func disconnect(_ peer: PeerIndex, reason: String) {
    if let connection = links[peer.int] { world.close(connection, at: node.index, reason) }
  }

  func flush() {}

  func accepted(_ session: SessionID, firstRequest: UInt64, first: Dot, stamps: [Stamp]) {
    node.timeline.note(.accepted(first: first, count: stamps.count), at: world.now)
    world.accepted(firstRequest, first, stamps, node)
    world.recorder?.accepted(firstRequest, first, stamps, node)
  }

  func refused(_ session: SessionID, firstRequest: UInt64, count: Int, _ reason: RefusalReason) {
    node.timeline.note(.refused("\(reason)"), at: world.now)
    world.refused(firstRequest, reason, node)
  }

  func report(_ reports: [OrderReport], to session: SessionID) { world.reported(reports, node) }

  // MARK: Events of the node

  func becameFinal() {
    guard replica.finalRunCount > 0 else { return }
    let run = runtime.takeRederivedRun()
    if let key = run.lastKey {
      node.timeline.note(.finalised(through: key.stamp, count: run.items.count), at: world.now)
    }
    world.finalised(run, node)
  }

  func willReadLog() {}

  func noticed(_ notice: Notice) {
    if case .injected(let flip) = notice { node.damage?.text = "\(flip)" }
    node.timeline.note(.noticed(notice), at: world.now)
    world.noticed(notice, node)
  }

  func noticed(_ event: RuntimeEvent) {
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

  func mustRecover() {
    world.end(node, "reloads from disk")
    if node.isWanted { world.schedule(.start(node: node.index), after: 1_000) }
  }

  func halt(_ reason: String) { world.halt(node, reason) }
  func handedOver() { world.schedule(.stop(node: node.index, boot: boot), after: 0) }
  func left() { world.end(node, "left") }
}
