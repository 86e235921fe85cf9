import EventLog
import Membership
import Primitives
import Replica

/// The loss of all disks but one, and `rialto restore` from that one.
///
/// The forced view is the one that ships. The founder keeps its machine's key, where the command makes a new one.
extension Simulation {
  /// Kills every process, and starts the machines again later. The others then join the founder with empty disks.
  /// - Parameter fault: with a `detail`, the disk may be missing final entries, which needs `Checkers.ofLosses`.
  /// - Returns: false if no disk will do. Every machine keeps its disk then, as after a power loss.
  func restore(_ fault: Fault) -> Bool {
    for node in nodes where node.boots > 0 {
      end(node, "killed with all others")
      if node.isWanted { schedule(.start(node: node.index), after: fault.microseconds) }
    }
    let candidates = nodes[fault.node...] + nodes[..<fault.node]
    let mayLose = fault.detail != 0
    guard let founder = candidates.first(where: { mayFound($0) && (mayLose || hasAllFinal($0)) }) else { return false }
    if mayLose { history.forget(after: founder.disk.knownFinal) }
    guard let value = refound(founder) else { return false }
    founder.timeline.note(.said("restored as the only member of view \(value.number)"), at: now)
    // No member has decided this view, so the rules of a change of views do not hold for it.
    _ = views.entered(value)
    founder.viewNumber = value.number
    moments.restores.append(history.entries.count)
    let time = max(value.floor, Stamp(milliseconds: wallMilliseconds))
    tradeIDs = TradeIDs(tradeIDs.jumps + [tradeIDs.jump(after: history.fillCount, at: time)])
    for node in nodes where node.boots > 0 {
      // The founder has forgotten its void tails.
      node.hasLostData = true
      if node !== founder { wipe(node) }
    }
    return true
  }

  /// Replaces a node's disk, and notifies the checkers.
  func wipe(_ node: SimulatedNode) {
    let wipe = Fault(kind: .wipedDisk, at: now, microseconds: 0, node: node.index, detail: 0)
    for index in checkers.indices { checkers[index].faultBegan(wipe, self) }
    node.wipeDisk()
  }

  private func mayFound(_ node: SimulatedNode) -> Bool {
    node.isWanted && !node.hasDamage
      && views.newest.members.contains { self.node(of: $0) === node && $0.token == node.token }
  }

  private func hasAllFinal(_ node: SimulatedNode) -> Bool {
    node.viewNumber == views.newest.number
      && history.entries.allSatisfy { $0.dot.sequence <= node.disk.end(of: $0.dot.origin) }
  }

  /// Does to a simulated disk what `Refounding` does to a file.
  private func refound(_ node: SimulatedNode) -> ViewValue? {
    let (disk, last) = (node.disk, views.newest)
    let ends = last.origins.indices.map { disk.lastBase(of: OriginIndex(UInt32($0))) }
    let final = history.entries.last?.entry.stamp ?? .zero
    let newest = ends.reduce(max(final, last.floor)) { max($0, $1?.stamp ?? .zero) }
    let restore = Restore(
      publicKey: keys[node.index].publicKey, name: node.name, origin: OriginIndex(UInt32(last.origins.count + 2)),
      completeThrough: final, floor: Checkpoint.lastStamp(Checkpoint.number(closing: newest)))
    let token = StoreToken(generator.next() | 1)
    guard
      let decision = Decision(
        restore, after: last, heads: { ends[$0.int]?.head ?? Head(sequence: 0, hash: .zero) }, token: token,
        logID: genesis.logID, founder: keys[node.index])
    else { return nil }
    disk.seal(disk.logs.indices.dropFirst(ends.count).map { (OriginIndex(UInt32($0)), 0) })
    disk.keep([], removing: ViewRecord.Key.allCases.map(\.rawValue) + [RecordKey.ahead])
    let records: [ViewRecord] = [
      .store(token), .identity(ViewMember(origin: restore.origin, token: token)), .view(decision),
      .ceiling(restore.floor),
    ]
    let archive = decision.value.archiveRecords(after: ViewValue(genesis: genesis))
    disk.keep(records.map { ($0.key.rawValue, $0.bytes) } + archive, removing: [])
    return decision.value
  }
}

extension SimulatedDisk {
  /// Where a log ends; nil if it is empty.
  fileprivate func lastBase(of origin: OriginIndex) -> LogBase? {
    guard let row = rows(of: origin).last, let hash = row.hash else { return bases[origin] }
    return LogBase(head: Head(sequence: row.lastSequence, hash: hash), stamp: row.lastStamp)
  }
}
