import EventLog
import Gossip
import Primitives
import Replica

/// Carries out a replica's effects: disk commits, links, serving peers, snapshots, and recovery from disk.
///
/// The server runs it on a real file, real sockets and the system clock; the simulator runs it on virtual ones. So the
/// simulator tests the code that ships.
///
/// The host passes in inputs as they arrive, and ends the turn when no more are pending. The runtime then carries out
/// the effects in order, each after the commit on which it depends. Turns continue while an fsync is in flight.
///
/// Not thread-safe: a host uses it from one thread or one event loop.
package final class Runtime<Machine: Host> {
  package var replica: Replica
  private unowned(unsafe) var owner: Machine?
  let signatures: any Signatures
  let cluster: Hash256
  /// Entries of each origin that stay in the log when a snapshot stands for them; nil keeps all.
  package var retainedEntries: UInt64?
  let sha = SHA256()

  // Effects
  /// The queue of effects, and the index of the next one.
  var effects: [Effect] = []
  private var next = 0
  private var gate = CommitGate()
  private var queue = DiskQueue()
  /// The replica is finished, and its snapshot waits for the disk.
  private var isInstalling = false

  // The log, besides new entries
  /// `waiting` are the pieces that the disk has refused so far. It has taken all earlier ones.
  var snapshotInFlight: (snapshot: Snapshot, waiting: Range<Int>)?
  var lastCompactionMicroseconds: UInt64 = 0
  var reader: Machine.File.Reader?
  var scrub = ScrubPace()

  /// - Parameter settings: the replica is a placeholder until `recover` has read what is on disk.
  package init(_ settings: ReplicaConfiguration, signatures: any Signatures) {
    self.signatures = signatures
    cluster = settings.cluster
    replica = Replica(configuration: settings, signatures: signatures)
  }

  /// The host is not retained. It MUST outlive the last input.
  package func attach(_ host: Machine) { owner = host }

  package var disk: Machine.File { host.disk }

  var host: Machine {
    guard let owner else { preconditionFailure("a runtime has a host before it has inputs") }
    return owner
  }

  // MARK: Turns

  /// Gives the replica one input.
  /// - Returns: whether the turn should end soon; else the next tick will do.
  @discardableResult
  package func input(_ input: Input) -> Bool {
    switch input {
    // Peers send the batches again. Without `served`, the replica waits a while before it asks them to.
    case .message(_, .batch), .message(_, .served): if queue.isFull { return false }
    case .linkDown(let peer): gate.dropMessages(to: peer)
    default: break
    }
    replica.step(input, now: host.now(), &effects)
    return replica.isTurnDue || hasEffects
  }

  /// Ends a turn: everything that came at once has been given.
  /// - Parameter mayWrite: false leaves the disk's work to a later turn, as if the disk were slow. The commits of both
  ///   turns then share a sync. It is evaluated when the replica has sealed its batch.
  package func endTurn(mayWrite: @autoclosure () -> Bool = true) {
    if replica.isTurnDue { replica.step(.flush, now: host.now(), &effects) }
    carryOut(mayWrite: mayWrite())
  }

  /// Carries out effects in order, and gives the disk its work. Effects that follow from a commit join the end of the
  /// queue, so this runs until nothing is left or the disk is busy.
  private func carryOut(mayWrite: Bool) {
    repeat {
      while next < effects.count, host.isRunning {
        next += 1
        route(effects[next - 1])
      }
      if !effects.isEmpty { effects.removeAll(keepingCapacity: true) }
      next = 0
      if replica.finalKey != queue.finalKey, !isInstalling, host.isRunning {
        queue.note(FinalPosition(key: replica.finalKey, entries: replica.finalEntries))
      }
    } while mayWrite && host.isRunning && startDiskJob()
    publishFinal()
  }

  /// Hands the entries that have become final to the host. Every `endTurn` does so. But an input can make entries final
  /// at once, so a host also calls this before it reads state that it derives from them.
  package func publishFinal() { if replica.finalRunCount > 0 { host.becameFinal() } }

  private func route(_ effect: Effect) {
    if isInstalling {
      if case .refused = effect { perform(effect) }
      return
    }
    if replica.seam(.commitGate, true, with: effect), !gate.admit(effect) { return }
    switch effect {
    case .append(let batch): queue.append(batch)
    case .void(let origin, let sequence): queue.write.ends.append((origin, sequence))
    case .persist(let key, let value): queue.write.records.append((key, value))
    case .keepCheckpoints(let list): queue.write.checkpoints = list
    case .commit(let number): queue.commit(number)
    case .install:
      isInstalling = true
      queue.add(effect)
    case .keepSnapshot, .dropSnapshots, .readLog, .repairLog, .beginLog: queue.add(effect)
    default: perform(effect)
    }
  }

  /// - Returns: false if there is none, or the disk is busy.
  private func startDiskJob() -> Bool {
    switch queue.next() {
    case nil: return false
    case .effect(let effect): perform(effect)
    case .commit(_, let write):
      // Messages that do not depend on this commit need not wait for its sync.
      host.flush()
      guard host.isRunning, host.disk.write(write) == .durable else { return false }
      commitEnded()
    }
    return true
  }

  private func perform(_ effect: Effect) {
    switch effect {
    case .append, .void, .persist, .keepCheckpoints, .commit: preconditionFailure("these go to the disk")
    case .send(let peer, let message, _): host.send(message, to: peer)
    case .serve(let peer, let range): serve(range, to: peer)
    case .dial(let address): host.dial(address)
    case .disconnect(let peer, let reason): host.disconnect(peer, reason: reason)
    case .accepted(let session, let request, let first, let stamps, _):
      host.accepted(session, firstRequest: request, first: first, stamps: stamps)
    case .refused(let session, let request, let count, let reason):
      host.refused(session, firstRequest: request, count: count, reason)
    case .report(let session, let reports, _): host.report(reports, to: session)
    case .keepSnapshot(let snapshot): snapshotInFlight = (snapshot, 0..<0)
    case .servePiece(let peer, let info, let offset): servePiece(of: info, at: offset, to: peer)
    case .install(let snapshot, let ends, let records): install(snapshot, ends: ends, records: records)
    case .dropSnapshots(let number): dropSnapshots(after: number)
    case .readLog(let reading): host.readSoon(reading)
    case .repairLog(let hole, let batches):
      if let isDone = host.disk.repair(hole, batches) { input(.logRepaired(hole, isDone)) }
    case .beginLog(let hole): beginLog(after: hole)
    case .notice(let notice): host.noticed(notice)
    case .halt(let reason): host.halt(reason)
    case .left: host.left()
    case .handedOver: host.handedOver()
    }
  }

  /// Whether other writers have heard this peer within `span`, and its link has had nothing to carry.
  package func isHeardByOthers(_ peer: PeerIndex, inLast span: UInt64) -> Bool {
    replica.gossip.isHeardByOthers(peer, inLast: span, nowMicroseconds: host.now().monotonicMicroseconds)
  }

  /// Whether a snapshot is being written.
  package var isKeepingSnapshot: Bool { snapshotInFlight != nil }

  // MARK: Commits

  /// Effects that wait for a commit.
  package var uncommitted: Int { gate.count }

  /// Whether the disk is writing a commit.
  ///
  /// A host SHOULD keep clients' orders back meanwhile, and give them after `commitEnded`. A node promises only while
  /// its own log is durable, so a steady flow of orders would otherwise stop all finality.
  package var isCommitting: Bool { queue.inFlight != nil }

  /// Whether the disk has everything that it was given.
  package var isDiskIdle: Bool { queue.isEmpty }

  /// Whether the disk is free, and its work waits for a turn that may write.
  package var isWriteHeld: Bool { !isCommitting && !isDiskIdle }

  /// Whether inputs have caused effects that wait for the end of the turn.
  package var hasEffects: Bool { next < effects.count }

  /// Whether the replica has cut a log that is still whole on disk.
  package var isTruncating: Bool { queue.hasTruncation }

  /// The stored log has every final entry up to here. Later ones are final because other nodes have them on disk.
  package var storedFinal: FinalPosition { queue.storedFinal }

  /// Has the next turn write the checkpoints that wait for a commit. An idle node would make none.
  package func storeCheckpoints() { if queue.write.checkpoints != nil { replica.requestCommit() } }

  /// The write that was in flight is durable. The host ends the turn next.
  package func commitEnded() {
    let number = queue.finish()
    var ready = gate.open(through: number)
    for effect in ready where host.isRunning { perform(effect) }
    gate.spare.keep(&ready)
    replica.step(.committed(number), now: host.now(), &effects)
  }

  /// Discards all pending effects and writes.
  package func dropEverything() {
    effects.removeAll()
    next = 0
    gate = CommitGate()
    queue = DiskQueue()
    isInstalling = false
    snapshotInFlight = nil
    reader = nil
  }
}
