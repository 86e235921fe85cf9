import EventLog
import Foundation
import Histories
import Inspect
import Membership
import OrderBook
import Primitives
import Replica
import Storage
import TestSupport
import Testing

/// A restore from a copy that knows only half of its last second to be final. The writers' batches overlap.
@Suite(.takesTurns) struct RefoundingTests {
  /// Collects the entries after the history tables.
  private struct Collector: HistoryObserver {
    let after: OrderKey
    var run = AppliedRun()

    mutating func applied(_ dot: Dot, _ entry: Entry, _ events: EngineEvents, isFinal: Bool) {
      if OrderKey(stamp: entry.stamp, origin: dot.origin) > after { run.append(dot: dot, entry: entry, events: events) }
    }
  }

  private func replay(_ directory: String, through stamp: Stamp) throws -> (fills: UInt64, run: AppliedRun) {
    let file = try NodeFile(directory)
    defer { file.store.close() }
    var collector = Collector(after: file.store.historyPosition)
    var replay = try file.replay(
      from: try file.start(), finalThrough: .zero, until: OrderKey(stamp: stamp, origin: OriginIndex(.max)))
    _ = try replay.read(file, &collector)
    return (replay.fills, collector.run)
  }

  @Test(arguments: [false, true], [false, true])
  func noUnprovenFillKeepsItsID(isObserver: Bool, areTablesCurrent: Bool) throws {
    let history = try (areTablesCurrent ? VerificationTests.compacted : VerificationTests.built).get().history
    let copy = try TemporaryDirectory(copyOf: history.directory)
    let newest = try #require(history.batches.map(\.lastStamp).max())
    let final = Stamp(milliseconds: newest.second * 1_000 + 250)
    let (all, known) = (try replay(copy.path, through: newest).fills, try replay(copy.path, through: final))
    try #require(history.fills < known.fills && known.fills < all)

    let key = try #require(Ed25519(seed: [UInt8](repeating: 9, count: 32)))
    let member = history.keys[0].publicKey.nodeID
    let store = try Store.open(directory: copy.path, identity: StoreIdentity(cluster: history.cluster, node: member))
    if areTablesCurrent { try store.history.writeHistory(known.run) }
    var record = ByteWriter()
    record.writeFixed(areTablesCurrent ? 0 : final.value)
    try store.handOver(
      to: isObserver ? key.publicKey.nodeID : member, removing: [], records: [(RecordKey.finalStamp, record.bytes)])

    let file = try NodeFile(copy.path, genesis: history.genesis)
    let founding = try Refounding(
      file, of: history.genesis, key: key.publicKey, name: "new", firstOrigin: 10, now: newest)
    file.store.close()
    try founding.rewrite(copy.path, founder: key, token: StoreToken(7))

    let (kept, proven) = (try replay(copy.path, through: newest).fills, try #require(founding.restore.jump).fills)
    #expect(kept == proven + founding.renumberedFills && all == kept + founding.droppedFills)
    #expect(isObserver ? kept == proven && proven < known.fills : kept == all && proven == known.fills)
    let report = try Verification.run(try NodeFile(copy.path, genesis: founding.genesis))
    #expect(report.isSound, "\(report.damages.map(\.text))")
  }
}
