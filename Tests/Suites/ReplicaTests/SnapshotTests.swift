import Gossip
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import EventLog
@testable import Replica

/// Snapshots in complete clusters. All nodes create the same snapshot, a node can start from one, and a node verifies a
/// snapshot before it trusts it.
@Suite(.takesTurns) struct SnapshotTests {
  private func cluster(_ seed: UInt64, observers: Int = 0) throws -> VirtualCluster {
    let cluster = try VirtualCluster(nodes: 3, observers: observers, seed: seed, snapshotSeconds: 1)
    // Two seconds have a snapshot at their end, and something comes after it.
    for round in 0..<3 {
      ConvergenceTests.trade(cluster, seed: seed + UInt64(round), rounds: 150)
      cluster.run(milliseconds: 1_000)
    }
    return cluster
  }

  @Test(arguments: [UInt64(1), 2, 3].inDebugOnly(1)) func allMakeTheSame(seed: UInt64) throws {
    let cluster = try cluster(seed)
    let first = cluster.nodes[0].snapshots
    #expect(first.count == Limits.snapshotGenerations)
    for node in cluster.nodes {
      #expect(node.snapshots == first)
      #expect(node.replica.status.snapshotNumber == first.last?.info.number)
    }
    for snapshot in first {
      #expect(SHA256().hash(snapshot.bytes) == snapshot.info.hash)
      let state = try SnapshotContents(snapshot.info, snapshot.bytes, cluster: cluster.genesis.clusterID, origins: 3)
      #expect(state.bases == snapshot.bases)
      #expect(!state.openOrders.isEmpty && state.instruments.count == 1)
    }
  }

  /// It continues as if it had read everything, makes the same snapshots after it, and says what it had not said.
  @Test(arguments: [UInt64(1), 2, 3, 4, 5, 6].inDebugOnly(1)) func aRestartReadsOnlyTheTail(seed: UInt64) throws {
    let cluster = try cluster(seed)
    let snapshot = cluster.nodes[1].snapshots[Int(seed % 2)]
    let before = cluster.nodes[1].replica.status
    cluster.restart(1, from: snapshot)
    #expect(cluster.nodes[1].replica.restoredEntries == snapshot.info.entries)
    #expect(cluster.nodes[1].log.reduce(0) { $0 + $1.entries.count } < before.entries - snapshot.info.entries + 1)
    ConvergenceTests.trade(cluster, seed: seed + 50, rounds: 200)
    cluster.run(milliseconds: 1_000)
    ConvergenceTests.trade(cluster, seed: seed + 51, rounds: 50)
    #expect(cluster.rest())
    let status = cluster.nodes.map { $0.replica.status }
    for index in cluster.nodes.indices {
      #expect(cluster.nodes[index].replica.bookHash() == cluster.nodes[0].replica.bookHash())
      #expect(cluster.nodes[index].replica.checkpoints == cluster.nodes[0].replica.checkpoints)
      #expect(cluster.nodes[index].snapshots == cluster.nodes[0].snapshots)
      #expect(status[index].finalFills == status[0].finalFills && status[index].finalOrders == status[0].finalOrders)
      #expect(cluster.nodes[index].notices.isEmpty && cluster.nodes[index].halted == nil)
      let attesters = cluster.nodes[index].replica.attesters(of: cluster.nodes[0].replica.newestAttestedNumber)
      let isAttested = attesters == cluster.nodes[index].replica.view.members
      #expect(isAttested)
    }
    #expect(cluster.nodes[0].snapshots[0].info.number > snapshot.info.number)
    // Every fill is published, those too that waited for it at the boundary.
    let filled = cluster.nodes[0].final.events.count { if case .filled = $0 { true } else { false } }
    let published = cluster.nodes[0].final.items.count { if case .fill = $0.entry.payload { true } else { false } }
    #expect(filled == published && filled > 100)
  }

  /// Nothing but the bytes that hash to what was agreed is taken; and nothing at all stops the process.
  @Test func refusesWhatIsNotOne() throws {
    let cluster = try cluster(4)
    let whole = cluster.nodes[0].snapshots[1]
    let bytes = whole.bytes
    let id = cluster.genesis.clusterID
    #expect(throws: CodecError.self) { _ = try SnapshotContents(whole.info, bytes + [0], cluster: id, origins: 3) }
    #expect(throws: CodecError.self) { _ = try SnapshotContents(whole.info, bytes, cluster: .zero, origins: 3) }
    #expect(throws: CodecError.self) { _ = try SnapshotContents(whole.info, bytes, cluster: id, origins: 2) }
    var generator = SeededGenerator(seed: 9)
    var taken = 0
    for _ in 0..<250 {
      var changed = bytes
      changed[Int(generator.below(UInt64(bytes.count)))] ^= 1 << UInt8(generator.below(8))
      if generator.chance(1, of: 4) { changed.removeLast(Int(generator.below(UInt64(bytes.count)))) }
      #expect(throws: CodecError.self) { _ = try SnapshotContents(whole.info, changed, cluster: id, origins: 3) }
      do {
        _ = try SnapshotContents(whole.info, unverified: changed, cluster: id, origins: 3)
        taken += 1
      } catch {}
    }
    // Most of it is held against the checkpoint's hash; that of the bytes is for the rest.
    #expect(taken < 125)
  }

  // MARK: From others

  /// A node that follows, and of which the members have dropped what it lacks.
  private func late(_ seed: UInt64) throws -> VirtualCluster {
    let cluster = try cluster(seed, observers: 1)
    // Nothing new comes while it is late.
    cluster.run(milliseconds: 4_000)
    for index in 0..<3 {
      cluster.nodes[index].disk.compacted = cluster.nodes[index].snapshots[0].bases.map(\.head.sequence)
    }
    return cluster
  }

  private func introduce(_ cluster: VirtualCluster) {
    for index in 0..<3 {
      cluster.link(index, 3)
      cluster.link(3, index)
    }
  }

  @Test(arguments: [UInt64(1), 2, 3].inDebugOnly(1)) func whoIsLateStartsFromAMajoritysSnapshot(seed: UInt64) throws {
    let cluster = try late(seed)
    introduce(cluster)
    cluster.run(milliseconds: 1_500)
    let installed = try #require(cluster.nodes[3].installed)
    #expect(installed.snapshot == cluster.nodes[0].snapshots[1])
    cluster.crash(3, from: installed.snapshot)
    ConvergenceTests.trade(cluster, seed: seed + 9, rounds: 60)
    #expect(cluster.settle())
    #expect(cluster.nodes[3].replica.bookHash() == cluster.nodes[0].replica.bookHash())
    #expect(cluster.nodes[3].replica.checkpoints == cluster.nodes[0].replica.checkpoints)
    #expect(cluster.nodes[3].notices.allSatisfy { if case .badSnapshot = $0 { false } else { true } })
  }

  /// What a node took that was sealed meanwhile is void. It starts from a snapshot that says nothing of that, and still
  /// sends it again.
  @Test func aVoidTailOutlivesIt() throws {
    let cluster = try cluster(8)
    for other in 1..<3 { cluster.cut.formUnion([other, other * 1_000]) }
    ConvergenceTests.trade(cluster, seed: 80, rounds: 60)
    cluster.run(milliseconds: 4_000)
    for round in UInt64(0)..<3 {
      ConvergenceTests.trade(cluster, seed: 81 + round, rounds: 100, firstNode: 1)
      cluster.run(milliseconds: 1_000)
    }
    let held = cluster.nodes[0].replica.status.vector[cluster.origin(0)]
    let value = cluster.nodes[1].replica.viewValue
    let end = try #require(value.truncationPoint(of: cluster.origin(0)))
    #expect(end < held && cluster.nodes[0].accepted.contains { $0.1.sequence > end })
    for index in 1..<3 {
      cluster.nodes[index].disk.compacted = cluster.nodes[index].snapshots[0].bases.map(\.head.sequence)
    }
    cluster.cut.removeAll()
    for other in 1..<3 {
      cluster.give(.linkDown(cluster.peer(other)), to: 0)
      cluster.give(.linkDown(cluster.peer(0)), to: other)
      cluster.link(0, other)
      cluster.link(other, 0)
    }
    cluster.run(milliseconds: 2_000)
    let installed = try #require(cluster.nodes[0].installed)
    let key = ViewRecord.Key.resubmission.rawValue
    let bytes = try #require(installed.records.last { $0.key == key }?.value)
    // In the transaction that sets the tail aside, and in none before it: should the process end between the two, the
    // tail would be looked for where it is not.
    #expect(!cluster.nodes[0].records.contains { $0.key == key })
    let record = try ViewRecord(key: .resubmission, stored: bytes)
    guard case .resubmission(let resubmission) = record else { return #expect(Bool(false), "\(record)") }
    let tail = ResubmissionRecord.Tail(origin: cluster.origin(0), first: end + 1, last: held, next: end + 1)
    #expect(resubmission.tails == [tail])
  }

  /// A member that starts from a snapshot is still the one that it was, also where that has nothing of a log.
  @Test func whoHasAllThatASnapshotHasStaysAMember() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 11, snapshotSeconds: 1, retainedBatchesMax: 512)
    ConvergenceTests.trade(cluster, seed: 90, rounds: 100)
    cluster.run(milliseconds: 3_000)
    var bases = try #require(cluster.nodes[1].snapshots.last).bases
    func isCovered() -> Bool {
      let value = cluster.nodes[1].replica.viewValue
      return cluster.nodes[1].replica.covers(bases, as: value)
    }
    #expect(isCovered())
    let start = cluster.nodes[1].replica.orderedLog.logs[2].memoryStart.head
    #expect(start.sequence == 0 && start.hash != .zero)
    bases[2] = LogBase(head: Head(sequence: 0, hash: .zero), stamp: .zero)
    #expect(isCovered())
    bases[0] = LogBase(head: Head(sequence: bases[0].head.sequence, hash: .zero), stamp: bases[0].stamp)
    #expect(!isCovered(), "another log under the same name is not what it vouched for")
  }

  /// What a member lacks stays in the logs of the others, until it has it or is away.
  @Test func entriesAreKeptForWhoLacksThem() throws {
    let cluster = try cluster(12)
    #expect(cluster.rest())
    /// Of each origin, what both of the others hold.
    func common(_ first: Int, _ second: Int) -> [UInt64] {
      let (one, two) = (cluster.nodes[first].replica.status.vector, cluster.nodes[second].replica.status.vector)
      return (0..<3).map { min(one[cluster.origin($0)], two[cluster.origin($0)]) }
    }
    func unneeded() -> [UInt64]? { cluster.nodes[0].replica.unneededEntries(cluster.now(cluster.nodes[0])) }
    let before = common(0, 1)
    #expect(unneeded() == before)
    // The last one hears nothing more.
    cluster.cut = [2, 1_002]
    ConvergenceTests.trade(cluster, seed: 120, rounds: 60)
    cluster.run(milliseconds: 100)
    let needed = common(1, 2)
    #expect(needed[0] == before[0] && common(0, 1)[0] > before[0])
    #expect(unneeded() == needed)
    // Nor is it heard.
    cluster.cut.formUnion([2_000, 2_001])
    cluster.run(milliseconds: 5_000)
    #expect(!cluster.nodes[0].replica.viewValue.isWriter(cluster.origin(2)))
    let left = common(0, 1)
    #expect(unneeded() == [left[0], left[1], .max])
  }

  /// A member that needs one cannot vouch, nor can one that has lost its disk: two of the other three are enough.
  @Test func moreThanHalfOfTheOthersVouch() throws {
    let cluster = try VirtualCluster(nodes: 4, seed: 13, snapshotSeconds: 1)
    ConvergenceTests.trade(cluster, seed: 130, rounds: 60)
    cluster.run(milliseconds: 3_000)
    let newest = try #require(cluster.nodes[0].snapshots.last).info
    let newer = SnapshotInfo(
      number: newest.number + 5, checkpointHash: newest.checkpointHash, entries: newest.entries,
      byteCount: newest.byteCount, hash: SHA256().hash([1]))
    for index in 0..<3 { cluster.nodes[index].replica.snapshots.kept = [] }
    func asked(after vouchers: [Int]) -> Bool {
      for _ in 0..<40 {
        let lacking = SnapshotMessage.compacted(origin: cluster.origin(0), through: 1_000_000)
        cluster.give(.message(from: cluster.peer(0), .snapshot(lacking)), to: 3)
        for peer in vouchers { cluster.give(.message(from: cluster.peer(peer), .snapshot(.offer([newer]))), to: 3) }
        cluster.run(milliseconds: 25)
      }
      return cluster.nodes[3].said.contains { if case .request = $0.message { true } else { false } }
    }
    #expect(!asked(after: [1]))
    #expect(asked(after: [1, 2]))
  }

  /// One member's word is nothing, however often it gives it, and however many non-members repeat it.
  @Test func oneLiarIsNotBelieved() throws {
    let cluster = try late(5)
    let genuine = cluster.nodes[0].snapshots[1].info
    let lie = SnapshotInfo(
      number: genuine.number + 5, checkpointHash: genuine.checkpointHash, entries: genuine.entries,
      byteCount: genuine.byteCount, hash: SHA256().hash([1]))
    // What the members themselves say of snapshots does not arrive.
    for index in 0..<3 { cluster.nodes[index].replica.snapshots.kept = [] }
    introduce(cluster)
    cluster.give(.linkUp(cluster.peer(2), key: cluster.keys[2].publicKey, address: ""), to: 3)
    func repeatTheLie(from peers: [Int]) {
      for _ in 0..<40 {
        for peer in peers { cluster.give(.message(from: cluster.peer(peer), .snapshot(.offer([lie]))), to: 3) }
        cluster.run(milliseconds: 25)
      }
    }
    repeatTheLie(from: [1])
    func asked() -> [Int] {
      cluster.nodes[3].said.compactMap { if case .request = $0.message { $0.to } else { nil } }
    }
    #expect(cluster.nodes[3].said.contains { $0.message == .query })
    #expect(asked().isEmpty)
    // Two of three are a majority.
    repeatTheLie(from: [1, 2])
    #expect(asked().first.map { [1, 2].contains($0) } == true)
    #expect(cluster.nodes[3].installed == nil)
  }

  /// Bytes that are not what the majority has are thrown away, and had from somebody else.
  @Test func wrongBytesAreThrownAway() throws {
    let cluster = try late(6)
    let genuine = cluster.nodes[0].snapshots[1]
    for index in 1..<3 {
      var pieces = genuine.pieces
      pieces[0][pieces[0].count / 2] ^= 4
      let forged = Snapshot(info: genuine.info, bases: genuine.bases, pieces: pieces)
      cluster.nodes[index].disk.kept[1] = forged
    }
    introduce(cluster)
    cluster.run(milliseconds: 8_000)
    #expect(cluster.nodes[3].installed?.snapshot == genuine)
  }

  /// A node that has half of it and loses the link continues with another peer.
  @Test func anotherNodeContinuesWhereOneStopped() throws {
    let cluster = try late(7)
    var generator = SeededGenerator(seed: 1)
    // Larger than a piece, whatever it says: it is never read.
    let pieces = (0..<8).map { _ in
      (0..<Limits.snapshotPieceBytes).map { _ in UInt8(truncatingIfNeeded: generator.next()) }
    }
    let info = SnapshotInfo(
      number: cluster.nodes[0].snapshots[1].info.number + 1, checkpointHash: .zero, entries: 1,
      byteCount: UInt64(8 * Limits.snapshotPieceBytes), hash: SHA256().hash(pieces.flatMap { $0 }))
    for index in 0..<3 {
      cluster.nodes[index].disk.kept = [Snapshot(info: info, bases: [], pieces: pieces)]
      cluster.nodes[index].replica.snapshots.kept = [info]
    }
    cluster.latencyMicroseconds = 30_000...40_000
    introduce(cluster)
    var dropped: Int?
    for _ in 0..<400 where dropped == nil {
      cluster.run(milliseconds: 5)
      if let fetch = cluster.nodes[3].replica.snapshots.fetch, fetch.bytes.count == 3 * Limits.snapshotPieceBytes {
        dropped = fetch.peer.int
        for other in 0..<3 where other == fetch.peer.int {
          cluster.give(.linkDown(cluster.peer(other)), to: 3)
          cluster.give(.linkDown(cluster.peer(3)), to: other)
        }
      }
    }
    let first = try #require(dropped)
    cluster.run(milliseconds: 3_000)
    var asked: [UInt64: [Int]] = [:]
    for (to, message) in cluster.nodes[3].said {
      guard case .request(info.hash, let offset) = message else { continue }
      asked[offset / UInt64(Limits.snapshotPieceBytes), default: []].append(to)
    }
    // It is none, and that is seen in the end; by then each piece came once, the first ones from one node.
    #expect(cluster.nodes[3].notices.contains { if case .badSnapshot = $0 { true } else { false } })
    #expect((asked[0] ?? []).first == first && (asked[2] ?? []).first == first)
    #expect((asked[7] ?? []).first.map { $0 != first } == true)
    #expect((asked[1] ?? []).count == 1)
    #expect(cluster.nodes[3].installed == nil)
  }
}
