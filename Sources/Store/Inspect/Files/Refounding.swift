import EventLog
import Membership
import Primitives
import Replica
import Storage
import StoredReplica

/// Restores a cluster: turns a copy of a node's file into the file of a new cluster's only member.
///
/// It keeps the entries that were still tentative in a member's copy: a quorum with that member may have confirmed
/// them. No confirmation rests on an observer, so its copy ends before the first of its `UnprovenFills`.
/// - Source: `docs/internals/views.md`, rule 38.
package struct Refounding {
  /// A restore skips at least this many origins, which the old cluster may have used since the copy was made.
  static let skippedOriginsMin = 1_000
  /// It skips a random number more, below this one, because a copy cannot know of other restores of its cluster.
  static let drawnOrigins = 4_000

  /// The member list of the new cluster.
  package let genesis: Genesis
  package let restore: Restore
  /// Entries that the copy held beyond its final ones. The new cluster makes them final.
  package let laterEntries: UInt64
  /// The newest timestamp of an entry that is kept.
  package let newestStamp: Stamp
  /// How many fills of a member's copy get new trade ids, although customers may have seen them as final.
  package private(set) var renumberedFills: UInt64 = 0
  /// How many fills of an observer's copy are left out.
  package private(set) var droppedFills: UInt64 = 0

  private let last: ViewValue
  private let identity: StoreIdentity
  private let heads: [OriginIndex: Head]

  /// Reads the end of the log. It changes nothing.
  /// - Parameters:
  ///   - firstOrigin: nil draws one.
  ///   - now: batches beyond it that are not final are dropped, since the cluster would have to wait for their time.
  /// - Throws: `Inconclusive`, `StoreError`.
  package init(
    _ file: NodeFile, of earlier: Genesis, key: PublicKey, name: String, firstOrigin: Int?, now: Stamp
  ) throws {
    var records = ViewRecords(store: .none, genesis: Decision(genesis: earlier), publicKey: key)
    if let decision = file.decision { records.view = decision }
    guard earlier.owns(records), records.view.value.number > 0 || earlier.restores.isEmpty else {
      throw Inconclusive(
        "the copy and the member list name different restores; give the genesis.json with which that node ran, or "
          + "restore from a node that was a member")
    }
    last = records.view.value
    identity = file.store.identity
    let known = last.origins.count
    let lowest = known + Self.skippedOriginsMin
    // Near the limit, half of the rest stays for the new cluster.
    let choices = max(1, min(Self.drawnOrigins, (ViewLimits.admissionsMax - lowest) / 2))
    let origin = firstOrigin ?? lowest + Int.random(in: 0..<choices)
    guard origin > known, origin < ViewLimits.admissionsMax else {
      throw Inconclusive(
        "the first origin cannot be \(origin.grouped): the old cluster has used \(known.grouped), and the limit is "
          + "\(ViewLimits.admissionsMax.grouped); choose one between them with --first-origin")
    }
    var complete = try file.finalStamp()
    let final = max(complete, file.store.historyPosition.stamp, file.store.recordedFinal)
    var limit = max(final, now)
    let members = records.view.value.members.map { records.view.value.origins[$0.origin.int].origin.node }
    // No entry can be missing among those of the only writer.
    let unproven = try UnprovenFills(file, final: members == [identity.node] ? limit : final, through: limit)
    var fills = unproven.proven
    if members.contains(identity.node) {
      renumberedFills = unproven.count
    } else if unproven.count > 0 {
      (limit, fills) = unproven.cut
      complete = min(complete, limit)
      droppedFills = unproven.proven + unproven.count - fills
    }
    let ends = try LogEnds(file, final: final, through: limit)
    // Even an unused cluster has an entry, which sets its protocol version.
    guard !ends.heads.isEmpty else {
      throw Inconclusive(
        "the copy holds no entry: its node has lost its database, or never had the cluster's data; restore from a "
          + "backup or from another node's directory")
    }
    (heads, laterEntries, newestStamp) = (ends.heads, ends.laterEntries, ends.newestStamp)
    // No later entry may fall into a second that a checkpoint has closed.
    let floor = Checkpoint.lastStamp(Checkpoint.number(closing: max(ends.newestStamp, complete, last.floor)))
    var restore = Restore(
      publicKey: key, name: name, origin: OriginIndex(UInt32(origin)), completeThrough: complete, floor: floor)
    restore.jump = earlier.tradeIDs.jump(after: fills, at: max(now, floor))
    self.restore = restore
    var genesis = earlier
    genesis.restores.append(restore)
    self.genesis = genesis
  }

  /// Rewrites the file in `directory`, which no other store has open.
  /// - Parameter token: of the new disk.
  package func rewrite(_ directory: String, founder: Ed25519, token: StoreToken) throws {
    let none = Head(sequence: 0, hash: .zero)
    guard
      let decision = Decision(
        restore, after: last, heads: { heads[$0] ?? none }, token: token, logID: genesis.logID,
        founder: founder)
    else { throw Inconclusive("the old cluster has used up the numbers of its views") }
    let store = try Store.open(directory: directory, identity: identity)
    defer { store.close() }
    let ends = store.reader.heads.compactMap { origin, head -> (origin: OriginIndex, sequence: UInt64)? in
      let end = (heads[origin] ?? none).sequence
      return head.sequence > end ? (origin, end) : nil
    }
    try store.log.raiseMark(to: FileMark(last.rules))
    try store.log.commit(batches: [], ends: ends)
    if droppedFills > 0, store.reader.historyPosition.stamp > newestStamp { try deriveHistory(of: store) }
    let records: [ViewRecord] = [
      .store(token), .identity(ViewMember(origin: restore.origin, token: token)), .view(decision),
      .ceiling(restore.floor),
    ]
    try store.handOver(
      to: founder.publicKey.nodeID,
      removing: ViewRecord.Key.allCases.map(\.rawValue) + [
        RecordKey.ahead, RecordKey.findings, RecordKey.findingDetails, RecordKey.equivocations, RecordKey.finalTransfer,
        RecordKey.finalStamp,
      ],
      records: records.map { ($0.key.rawValue, $0.bytes) }
        + decision.value.archiveRecords(after: ViewValue(genesis: genesis)))
  }

  /// Rewrites the history tables, as a repair does. They have rows of a dropped batch if its beginning was final.
  private func deriveHistory(of store: Store) throws {
    let file = try NodeFile(store.reader.directory, genesis: genesis)
    defer { file.store.close() }
    _ = try Verification.run(file)
    guard let derived = file.store.derived else { throw Inconclusive("the history tables cannot be derived") }
    _ = try store.history.replaceHistory(with: derived)
  }
}

/// The end of each log in a file, counting only the batches up to a given timestamp.
private struct LogEnds {
  var heads: [OriginIndex: Head] = [:]
  var laterEntries: UInt64 = 0
  var newestStamp = Stamp.zero

  init(_ file: NodeFile, final: Stamp, through limit: Stamp) throws {
    let bases = try file.store.snapshots.last.map { try file.store.snapshot($0).bases } ?? file.bases
    for (index, base) in bases.enumerated() where base.head.sequence > 0 {
      heads[OriginIndex(UInt32(index))] = base.head
      newestStamp = max(newestStamp, base.stamp)
    }
    let damages = try file.readLog(from: bases) { batch in
      guard batch.lastStamp <= limit, batch.origin.int < file.origins.count else { return true }
      heads[batch.origin] = batch.head
      if batch.lastStamp > final { laterEntries += UInt64(batch.entries.count { $0.stamp > final }) }
      newestStamp = max(newestStamp, batch.lastStamp)
      return true
    }
    guard let damage = damages.first else { return }
    throw Inconclusive("the log is damaged after its newest snapshot: \(damage); restore from another copy")
  }
}
