import EventLog
import Primitives
import TestSupport
import Testing

@testable import Membership

@Suite(.takesTurns) struct RestoreTests {
  private let keys = (1...5 as ClosedRange<UInt8>).compactMap { Ed25519(seed: Array(repeating: $0, count: 32)) }

  private func founded() throws -> Genesis {
    try Genesis(members: (0..<3).map { .init(publicKey: keys[$0].publicKey, name: "n\($0)", token: StoreToken(1)) })
  }

  /// Restores a cluster with the key of this number.
  private func restored(
    _ genesis: Genesis, from last: ViewValue, by key: Int, origin: UInt32
  ) -> (genesis: Genesis, view: Decision)? {
    let restore = Restore(
      publicKey: keys[key].publicKey, name: "new", origin: OriginIndex(origin), completeThrough: Stamp(5),
      floor: Stamp(9 + UInt64(origin)))
    var next = genesis
    next.restores.append(restore)
    let view = Decision(
      restore, after: last, heads: { Head(sequence: $0.int < 3 ? 7 : 0, hash: $0.int < 3 ? genesis.logID : .zero) },
      token: StoreToken(2), logID: genesis.logID, founder: keys[key])
    return view.map { (next, $0) }
  }

  private func records(_ view: Decision, key: Int, token: UInt64) -> ViewRecords {
    ViewRecords(store: StoreToken(token), genesis: view, publicKey: keys[key].publicKey)
  }

  @Test func aJoinerAcceptsTheForcedViewAndLearnsWhereEachOldLogEnds() throws {
    let genesis = try founded()
    let first = ViewValue(genesis: genesis)
    let view = try #require(restored(genesis, from: first, by: 3, origin: 2_000)).view
    var writer = ByteWriter()
    view.write(to: &writer)
    #expect(writer.bytes.count < 1_000, "the skipped origins are archived")
    let read = try writer.bytes.decode(Decision.init(from:))
    let pages = (0..<view.value.archivePages).map(view.value.table.page)
    let whole = read.replacing(try #require(read.value.completed(after: first, pages: pages)))
    #expect(whole.isValid(after: first, cluster: genesis.logID, signatures: keys[0]))
    #expect(whole.value.writers == [OriginIndex(2_000)] && whole.value.truncationPoint(of: OriginIndex(2)) == 7)
  }

  @Test(arguments: [0, 3, 65_536] as [UInt32]) func aRestoreSkipsAnOriginAndStaysWithinTheLimit(origin: UInt32) throws {
    let genesis = try founded()
    #expect(restored(genesis, from: ViewValue(genesis: genesis), by: 3, origin: origin) == nil)
  }

  @Test func tradeIDsJumpAtEachRestoreAndLeadBackToTheirFills() {
    var ids = TradeIDs()
    // The last copy is of a node that had not caught up with the restore before it, and its clock is behind.
    for (fills, milliseconds) in [(2, 1), (5, 2), (4, 0)] as [(UInt64, UInt64)] {
      ids = TradeIDs(ids.jumps + [ids.jump(after: fills, at: Stamp(milliseconds: milliseconds))])
    }
    let all = (1...UInt64(6)).map { ids.id(of: $0) }
    #expect(all == [1, 2, 1_000, 1_001, 1_003, 1_004])
    for id in 1...UInt64(1_004) { #expect(Int(ids.number(from: id)) == 1 + all.count { $0 < id }) }
    #expect(ids.position(after: 2) == 999 && ids.number(from: 0) == 0)
  }

  @Test func aDiskBelongsToOneOfTheClustersThatShareItsLog() throws {
    let genesis = try founded()
    let first = Decision(genesis: genesis)
    let once = try #require(restored(genesis, from: first.value, by: 3, origin: 4))
    let again = try #require(restored(genesis, from: first.value, by: 4, origin: 4))
    let twice = try #require(restored(once.genesis, from: once.view.value, by: 4, origin: 9))
    let clusters = [genesis, once.genesis, again.genesis, twice.genesis]
    let disks = [
      records(first, key: 0, token: 1), records(once.view, key: 3, token: 2), records(again.view, key: 4, token: 2),
      records(twice.view, key: 4, token: 2),
    ]
    for (index, disk) in disks.enumerated() { #expect(clusters.indices.filter { clusters[$0].owns(disk) } == [index]) }
    #expect(clusters.allSatisfy { $0.owns(records(first, key: 0, token: 77)) }, "an empty disk may join any")
    #expect(Set(clusters.map(\.clusterID)).count == 4 && Set(clusters.map(\.logID)) == [genesis.clusterID])
    #expect(twice.genesis.earlierClusterIDs == [genesis.clusterID, once.genesis.clusterID])
  }
}
