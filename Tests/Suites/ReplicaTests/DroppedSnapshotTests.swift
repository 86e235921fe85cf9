import EventLog
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica
@testable import Runtime

/// Slow work must not keep a node from ever storing a snapshot, and a node reports each snapshot that it drops.
@Suite(.takesTurns) struct DroppedSnapshotTests {
  private func deposit(_ count: UInt64 = 1, in cluster: VirtualCluster) {
    let (asset, amount) = (Asset("USD")!, Amount(lots: 1, of: .one)!)
    let first = UInt64(cluster.nodes[0].accepted.count)
    let transfers = (first..<first + count).map {
      Transfer(.deposit, amount, asset, account: AccountID(1), id: TransferID($0))
    }
    cluster.submit(transfers.map(EngineCommand.transfer), to: 0)
  }

  private func depositEachSecond(for seconds: Int, in cluster: VirtualCluster) {
    for _ in 0..<seconds {
      deposit(in: cluster)
      cluster.run(milliseconds: 1_000)
    }
  }

  private func status(_ node: VirtualCluster.Node) -> SnapshotStatus { node.replica.snapshotStatus(node.now()) }

  /// The causes of the drops that the node has logged. It must have counted the same.
  private func drops(_ node: VirtualCluster.Node) -> [SnapshotObstacle] {
    let causes = node.notices.compactMap { if case .snapshotDropped(_, let cause) = $0 { cause } else { nil } }
    #expect(status(node).dropped == Dictionary(causes.map { ($0, 1) }, uniquingKeysWith: +))
    return causes
  }

  private func warnings(_ node: VirtualCluster.Node) -> [SnapshotObstacle] {
    node.notices.compactMap { if case .snapshotOverdue(let overdue) = $0 { overdue.cause } else { nil } }
  }

  @Test(arguments: [1, 3]) func aDiskThatNeedsSeveralIntervalsStillGetsSnapshots(nodes: Int) throws {
    let cluster = try VirtualCluster(nodes: nodes, seed: 1, snapshotSeconds: 1)
    let slow = cluster.nodes[nodes - 1]
    var begun: [UInt64: UInt64] = [:]
    slow.disk.hasWritten = { [unowned cluster] snapshot in
      let since = begun[snapshot.info.number] ?? cluster.nowMicroseconds
      begun[snapshot.info.number] = since
      return cluster.nowMicroseconds >= since + 2_500_000
    }
    depositEachSecond(for: 9, in: cluster)
    #expect(slow.snapshots.count == Limits.snapshotGenerations)
    #expect(Set(drops(slow)) == [.disk])
    cluster.run(milliseconds: 8_000)
    #expect(status(slow).inProgress == nil)
    #expect(slow.snapshots.last == cluster.nodes[0].snapshots.last, "a joining node needs the same one from a quorum")
  }

  /// While the history tables catch up, their thread takes pieces only between two long runs.
  @Test func aBusyDiskGetsThePiecesOfTheTicksThatItMissed() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1)
    let node = cluster.nodes[0]
    let info = SnapshotInfo(number: 1, checkpointHash: .zero, entries: 0, byteCount: 0, hash: .zero)
    let piece = [UInt8](repeating: 0, count: Limits.snapshotPieceBytes)
    let snapshot = Snapshot(info: info, bases: [], pieces: Array(repeating: piece, count: 600))
    var (offers, taken) = (0, [Range<Int>]())
    node.disk.takesPieces = { pieces in
      offers += 1
      guard [1, 11, 200, 400, 401, 600].contains(offers) else { return false }
      taken.append(pieces)
      return true
    }
    node.runtime.snapshotInFlight = (snapshot, 0..<0)
    for _ in 0...600 { node.runtime.keepSnapshots() }
    #expect(taken == [0..<4, 4..<44, 44..<300, 300..<556, 556..<560, 560..<600])
    #expect(node.snapshots.map(\.info) == [info])
  }

  /// Each pass of the scrubber takes equally long. So if one ends just before the next snapshot is due, all may.
  @Test func anOnlyMemberKeepsTheSnapshotThatItHasJustChecked() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1, snapshotSeconds: 1)
    let node = cluster.nodes[0]
    cluster.give(.inject(.pause(milliseconds: 60_000)), to: 0)
    depositEachSecond(for: 3, in: cluster)
    let checked = try #require(status(node).inProgress)
    #expect(node.snapshots.isEmpty && Set(drops(node)) == [.scrub])

    deposit(in: cluster)
    node.replica.health.scrubbing.cursor.skip()
    // The next checkpoint closes before a tick has hashed the snapshot.
    cluster.nowMicroseconds += 1_000_000
    deposit(in: cluster)
    #expect(drops(node).last == .encoding)
    cluster.run(milliseconds: 50)
    #expect(node.snapshots.map(\.info.number) == [checked])
  }

  /// At its usual pace, the scrubber would need over half a minute for this book.
  @Test func anOnlyMemberChecksItsBookWithinTheInterval() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1, snapshotSeconds: 1, scrubMicroseconds: 3_600_000_000)
    let node = cluster.nodes[0]
    for _ in 0..<3 { deposit(4_000, in: cluster) }
    depositEachSecond(for: 4, in: cluster)
    #expect(node.snapshots.count == Limits.snapshotGenerations && drops(node).isEmpty)
  }

  @Test func aStalledDiskIsReportedOnceEvenIfNoFurtherSnapshotIsDue() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1, snapshotSeconds: 1)
    let node = cluster.nodes[0]
    node.disk.hasWritten = { _ in false }
    depositEachSecond(for: 2, in: cluster)
    cluster.run(milliseconds: 55_000)
    #expect(status(node).overdue == nil)
    cluster.run(milliseconds: 10_000)
    #expect(status(node).overdue?.cause == .disk && warnings(node) == [.disk])
    node.disk.hasWritten = { _ in true }
    cluster.run(milliseconds: 10)
    #expect(status(node).overdue == nil && !node.snapshots.isEmpty)
  }

  @Test func aSnapshotThatIsTooLargeUsesUpItsLimit() throws {
    let cluster = try VirtualCluster(nodes: 1, seed: 1, snapshotSeconds: 1)
    let node = cluster.nodes[0]
    node.replica.snapshots.bytesMax = 100
    depositEachSecond(for: 3, in: cluster)
    #expect(node.snapshots.isEmpty && Set(drops(node)) == [.size])
    #expect(status(node).byteCount == Limits.snapshotBytesMax)
    cluster.run(milliseconds: 65_000)
    #expect(warnings(node) == [.size] && status(node).overdue?.text.contains("rialto funds retention") == true)

    node.replica.snapshots.bytesMax = Limits.snapshotBytesMax
    depositEachSecond(for: 2, in: cluster)
    #expect(status(node).overdue == nil && status(node).byteCount == node.snapshots.last?.info.byteCount)
  }

  @Test func aRepairDropsTheSnapshotsOfTheDamagedBook() throws {
    let cluster = try VirtualCluster(nodes: 3, seed: 1, snapshotSeconds: 1)
    let victim = cluster.nodes[2]
    victim.disk.hasWritten = { _ in false }
    depositEachSecond(for: 4, in: cluster)
    _ = victim.replica.flipBalanceBit(seed: 1)
    depositEachSecond(for: 1, in: cluster)
    cluster.run(milliseconds: 6_000)
    #expect(victim.replica.findings.total == 1 && victim.replica.healthState == .sound)
    #expect(drops(victim).suffix(2) == [.repair, .repair])
    victim.disk.hasWritten = { _ in true }
    depositEachSecond(for: 4, in: cluster)
    #expect(cluster.rest() && victim.snapshots == cluster.nodes[0].snapshots)
  }
}
