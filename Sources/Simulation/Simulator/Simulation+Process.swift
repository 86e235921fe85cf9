import EventLog
import Gossip
import Membership
import Primitives
import Replica
import Runtime

/// Processes start, step, turn, commit and end; what they do in between is the runtime's.
extension Simulation {
  /// Bytes of the stored log in one slice of its scrub.
  private static let scrubBytes = 4_096

  // MARK: Starting and ending

  package func start(_ node: SimulatedNode) {
    guard node.condition == .down, node.process == nil, node.isWanted || !isHealing else { return }
    // The supervisor tries again.
    guard !node.disk.isUnreadable, !node.disk.isFull else { return schedule(.start(node: node.index), after: 500_000) }
    node.boots += 1
    let process: SimulatedProcess
    let lost: [LogHole]
    do {
      let settings = try settings(of: node)
      process = SimulatedProcess(settings, on: node, in: self)
      lost = try process.runtime.recover(settings)
    } catch {
      node.condition = .out("\(error)")
      node.timeline.note(.said("cannot start: \(error)"), at: now)
      return
    }
    node.process = process
    node.health = .sound
    node.condition = .running
    node.timeline.note(.said("started (boot \(node.boots))"), at: now)
    history.started(node)
    for index in checkers.indices { checkers[index].started(node, self) }
    do { try process.runtime.begin(without: lost) } catch { preconditionFailure("a simulated disk does not fail here") }
    endTurnSoon(node, process)
    schedule(.tick(node: node.index, boot: process.boot), after: 1_000 + generator.below(Self.tickMicroseconds))
  }

  private func settings(of node: SimulatedNode) throws -> ReplicaConfiguration {
    let records = try ViewRecords.load(from: node.disk, genesis: genesis, publicKey: keys[node.index].publicKey) {
      StoreToken(generator.next() | 1)
    }
    var settings = ReplicaConfiguration(
      cluster: genesis.clusterID, records: records, name: node.name,
      listenAddress: SimulatedNode.address(node.index, boot: node.boots),
      seeds: nodes.indices.filter { $0 != node.index }.map { SimulatedNode.address($0, boot: 0) },
      bootMilliseconds: node.clock.read(now).wallMilliseconds &+ node.boots, seed: generator.next())
    settings.gossip.fanout = profile.fanout
    settings.retainedBatchesMax = profile.retainedBatches
    // Small ones, so that nodes end between two steps.
    settings.resubmittedPerTurnMax = min(profile.retainedBatches, Limits.resubmittedPerTurnMax)
    settings.tentativeEntriesMax = profile.tentativeEntriesMax
    settings.snapshotSeconds = profile.snapshotSeconds
    settings.snapshotBehindEntries = profile.snapshotBehindEntries
    settings.scrubMicroseconds = profile.scrubMicroseconds
    settings.scrubUnitsPerSecond = profile.scrubUnitsPerSecond
    settings.outcomeWords = profile.outcomeWords
    settings.rulesMax = node.rulesMax
    settings.stepBudget = profile.stepBudget
    settings.writers.dropAfterMicroseconds = profile.dropAfterMicroseconds
    settings.writers.probationMicroseconds = profile.probationMicroseconds
    settings.writers.removeAfterMicroseconds = profile.removeAfterMicroseconds
    settings.writers.membersMin = profile.membersMin
    try settings.restore(from: node.disk)
    defect?.plant(in: &settings)
    return settings
  }

  /// Asks the process to hand over and stop. The next one starts after the delay, or as soon as this one has ended.
  package func restart(_ node: SimulatedNode, after delay: UInt64) {
    guard let process = node.process else { return schedule(.start(node: node.index), after: delay) }
    defer { process.restartAt = now + delay }
    guard process.restartAt == nil else { return }
    schedule(.handOver(node: node.index, boot: process.boot), after: 0)
  }

  /// Shuts the process down cleanly, with a last commit. If a slow disk is busy, this acts like a kill.
  func stop(_ node: SimulatedNode) {
    while let process = node.process, process.runtime.isCommitting, node.pauses == 0, node.disk.slowness == 0 {
      synced(node.index, process.boot)
    }
    guard let process = node.process, !process.runtime.isCommitting else { return end(node, "stopped") }
    process.runtime.input(.stop)
    process.runtime.endTurn()
    end(node, "stopped", awaitsDisk: true)
  }

  /// Ends the process, which loses everything that was not synced. A commit in progress may have reached the disk.
  package func end(_ node: SimulatedNode, _ why: String, isOut: Bool = false, awaitsDisk: Bool = false) {
    guard let process = node.process else { return }
    process.end()
    let isWritten = node.disk.pending != nil && (awaitsDisk || generator.chance(1, of: 2))
    let (isThere, fault) = node.journal.crash(isWritten: isWritten)
    if let fault { fail("journal", fault, node: node.index) }
    if isThere { node.disk.sync() } else { node.disk.forgetUnsynced() }
    noteView(node)
    node.process = nil
    node.condition = isOut ? .out(why) : .down
    node.parked.removeAll()
    if let at = process.restartAt { queue.schedule(.start(node: node.index), at: max(isHealing ? 0 : at, now + 1_000)) }
    node.timeline.note(.said("ended: \(why)"), at: now)
    for connection in process.links {
      guard let connection else { continue }
      connection[node.index].isOpen = false
      let peer = connection.peer(of: node.index)
      // The peer sees the connection close if the network allows it. Otherwise it notices that messages have stopped.
      if network.hears(from: node.index, to: peer) {
        schedule(.closed(connection: connection.number, node: peer), after: latency())
      }
    }
  }

  /// The node stops, because continuing would break a promise.
  func halt(_ node: SimulatedNode, _ reason: String) {
    end(node, reason, isOut: !node.isLiar)
    guard node.isLiar else { return }
    // The operator has found the process that misused the key, and restarts it with an empty disk.
    node.wipedToken = node.token
    wipe(node)
    node.isLiar = false
    schedule(.start(node: node.index), after: 1_000_000)
  }

  // MARK: Steps

  /// One input; the turn that it starts, if it does, ends a moment later.
  func give(_ input: Input, to node: SimulatedNode, _ process: SimulatedProcess) {
    if case .submit(let submission) = input, process.runtime.isCommitting, process.replica.isReady {
      return process.heldOrders.append(submission)
    }
    var input = input
    if case .submit(let submission) = input { input = .submit(admit(submission, to: process)) }
    if process.runtime.input(input) { endTurnSoon(node, process) }
  }

  private func endTurnSoon(_ node: SimulatedNode, _ process: SimulatedProcess) {
    guard !process.isTurnScheduled else { return }
    process.isTurnScheduled = true
    schedule(.turn(node: node.index, boot: process.boot), after: Self.turnMicroseconds + node.slowness)
  }

  func endTurn(_ node: SimulatedNode, _ process: SimulatedProcess) {
    process.isTurnScheduled = false
    let mayWrite = !profile.postponesWrites || generator.chance(1, of: 2)
    process.runtime.endTurn(mayWrite: mayWrite)
    process.replica.beginTurn()
    if !mayWrite || process.replica.hasBacklog { endTurnSoon(node, process) }
  }

  func tick(_ node: SimulatedNode, _ process: SimulatedProcess) {
    defer { schedule(.tick(node: node.index, boot: process.boot), after: Self.tickMicroseconds + node.slowness) }
    if now < process.dozesUntil, process.runtime.replica.mayDoze, !process.runtime.isKeepingSnapshot { return }
    process.dozesUntil = now + Replica.dozeMicroseconds
    closeSilent(node, process)
    // A log is cut only below the history, and a join from a snapshot relies on that cut.
    if isHealing || profile.hasProtection || recorder != nil && profile.snapshotSeconds > 0 { process.catchUpHistory() }
    process.runtime.keepSnapshots()
    if !node.disk.isUnreadable {
      process.runtime.scrubLog(bytesMax: Self.scrubBytes, passMicroseconds: profile.scrubMicroseconds)
    }
    process.runtime.input(.tick)
    process.runtime.endTurn()
    process.replica.beginTurn()
  }

  // MARK: Commits

  /// A write begins; its sync ends later, unless the process does.
  func write(_ write: DiskWrite, to node: SimulatedNode) -> DiskProgress {
    guard let process = node.process else { return .failed }
    // A real node still answers reads, but to its peers it looks as if it had ended.
    if node.disk.isFull {
      end(node, "the disk is full")
      return .failed
    }
    node.journal.begin(write)
    node.disk.pending = write
    process.writeHistory()
    let duration = profile.syncMin + generator.below(profile.syncMax - profile.syncMin + 1) + node.disk.slowness
    node.timeline.note(.sync(microseconds: duration), at: now)
    // A server waits briefly for a commit, unless the last one was slow. Every third process never waits, so that short
    // commits overlap with other work, too.
    let patience = DiskProgress.patienceMicroseconds
    let waits = process.syncMicroseconds <= patience && (recorder != nil || (process.boot + UInt64(node.index)) % 3 > 0)
    process.busyUntil = now + (waits ? min(duration, patience) : 0)
    process.syncMicroseconds = duration
    schedule(.synced(node: node.index, boot: process.boot), after: duration)
    return .inFlight
  }

  func synced(_ index: Int, _ boot: UInt64) {
    let node = nodes[index]
    guard let process = node.process, process.boot == boot, process.runtime.isCommitting else { return }
    guard node.pauses == 0 else { return node.parked.append(.synced(node: index, boot: boot)) }
    if node.disk.failsNextSync {
      node.disk.failsNextSync = false
      return end(node, "a sync failed")
    }
    node.journal.sync()
    node.disk.sync()
    noteView(node)
    node.timeline.note(.synced, at: now)
    process.runtime.commitEnded()
    for submission in exchange(&process.heldOrders, with: []) {
      process.runtime.input(.submit(admit(submission, to: process)))
    }
    process.runtime.endTurn()
  }

  // MARK: Messages and notices

  func heard(_ message: PeerMessage, of node: SimulatedNode) {
    for index in listeners where violation == nil {
      if let text = checkers[index].sent(message, node, self) { fail(checkers[index].name, text, node: node.index) }
    }
  }

  func noticed(_ notice: Notice, _ node: SimulatedNode) {
    check(node) { $0.noticed(notice, node, self) }
  }
}
