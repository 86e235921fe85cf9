import EventLog
import Foundation
import Inspect
import OrderBook
import Primitives
import Replica
import Storage
import TestSupport
import Testing

@testable import Histories

/// Corruption is repaired from peers' copies, if those copies can be verified.
@Suite(.takesTurns) struct RepairTests {
  private func verify(_ directory: String) throws -> VerificationReport {
    try Verification.run(try NodeFile(directory))
  }

  /// Repairs with what these batches hold.
  private func repair(
    _ directory: String, from batches: [Batch], after report: VerificationReport? = nil
  ) async throws -> [String] {
    var repair = try Repair(directory)
    defer { repair.close() }
    try await repair.repairLog(try report ?? verify(directory)) { origin, first, last in
      let found = batches.filter { $0.origin == origin && $0.lastSequence >= first && $0.firstSequence <= last }
      return found.isEmpty ? [] : [("a peer", found.map(\.sealed))]
    }
    try repair.repairDerivedData(Verification.Options())
    return repair.done
  }

  @Test(
    arguments: [
      .bitflipLog, .dropEntry, .alterEntry, .bitflipRun, .dropRun, .mixedRun, .bitflipColumn, .bitflipOrders, .skipFill,
      .bitflipBook,
    ] as [FileFault.Kind],
    [false, true].inDebugOnly(1))
  func faultIsRepaired(kind: FileFault.Kind, isCompacted: Bool) async throws {
    let made = try (isCompacted ? VerificationTests.compacted : VerificationTests.built).get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    for seed in (1...3 as ClosedRange<UInt64>).inDebugOnly(1) {
      let fault = try FileFaults.put(kind, in: directory, seed: seed)
      let before = try verify(directory)
      #expect(!before.isSound)
      let done = try await repair(directory, from: made.history.batches, after: before)
      #expect(!done.isEmpty)
      let after = try verify(directory)
      #expect(after.isSound, "\(fault.text); \(done); \(after.damages.map(\.text))")
      let isOfLog = [.bitflipLog, .alterEntry].contains(kind)
      let store = try Store.openReadOnly(directory: directory)
      #expect(try store.batchCounts().aside > 0 || !isOfLog)
      store.close()
      // A snapshot that was dropped is not made again without a node.
      if kind == .bitflipBook { break }
    }
  }

  /// Of logs up to where a snapshot stands for them, whatever is gone: all of one, or of all.
  @Test(arguments: [[0], [0, 1, 2]] as [[UInt32]], [false, true])
  func everythingBelowASnapshotIsRepaired(origins: [UInt32], isAltered: Bool) async throws {
    let made = try VerificationTests.built.get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    let identity = try Store.openReadOnly(directory: directory).identity
    let store = try Store.open(directory: directory, identity: identity)
    let bases = try store.reader.bases(of: try #require(store.reader.snapshots.last))
    var damaged = 0
    for (origin, place) in try store.reader.batchPositions() where origins.contains(origin.value) {
      var row = try #require(try store.reader.row(place))
      guard row.lastSequence <= bases[origin.int].head.sequence else { continue }
      if isAltered {
        row.bytes[row.bytes.count / 2] ^= 8
        try store.faults.replaceRows([row])
      } else {
        try store.faults.removeRow(row)
      }
      damaged += 1
    }
    store.close()
    // More than a report lists.
    #expect(damaged > Verification.Options().damagesMax)
    let before = try verify(directory)
    #expect(!before.isSound)
    let done = try await repair(directory, from: made.history.batches, after: before)
    let after = try verify(directory)
    #expect(after.isSound, "\(done); \(after.damages.map(\.text))")
  }

  /// Several have a part each: together they have it all.
  @Test func severalPeersFillOneHole() async throws {
    let made = try VerificationTests.built.get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    let fault = try FileFaults.put(.dropRun, in: directory, seed: 2)
    let middle = ((fault.first ?? 0) + (fault.last ?? 0)) / 2
    var repair = try Repair(directory)
    defer { repair.close() }
    try await repair.repairLog(try verify(directory)) { origin, first, last in
      let found = made.history.batches.filter {
        $0.origin == origin && $0.lastSequence >= first && $0.firstSequence <= last
      }
      return [
        ("the first", found.filter { $0.firstSequence <= middle }.map(\.sealed)),
        ("the second", found.filter { $0.lastSequence > middle }.map(\.sealed)),
      ]
    }
    #expect(repair.done.count == 1 && repair.done[0].contains("from the first, the second put in"), "\(repair.done)")
    #expect(try verify(directory).isSound)
  }

  /// Nobody has it, or what they have was not signed by its author: it stays as it is.
  @Test func whatCannotBeProvenIsNotPutIn() async throws {
    let made = try VerificationTests.built.get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    let fault = try FileFaults.put(.bitflipLog, in: directory, seed: 9)
    let nobody = try await repair(directory, from: [])
    #expect(nobody.first?.contains("not repaired: nobody has it") == true)
    let forged = made.history.batches.map { batch in
      var signature = batch.signature.bytes
      if batch.origin == fault.origin { signature[5] ^= 1 }
      return Batch(
        origin: batch.origin, firstSequence: batch.firstSequence, entries: batch.entries, bytes: batch.bytes,
        hash: batch.hash, view: batch.view, signature: Signature(bytes: signature)!)
    }
    let refused = try await repair(directory, from: forged)
    #expect(refused.first?.contains("has not signed") == true)
    let others = try await repair(directory, from: made.history.batches.filter { $0.firstSequence != fault.first })
    #expect(others.first?.contains("not repaired") == true)
    #expect(try verify(directory).count(.batchBytes) == 1)
    let store = try Store.openReadOnly(directory: directory)
    #expect(try store.batchCounts().aside == 0)
    store.close()
    _ = try await repair(directory, from: made.history.batches)
    #expect(try verify(directory).isSound)
  }

  /// Takes from a log its end, of which only the history tables know then.
  static func loseEnd(of history: BuiltHistory, in directory: String) throws {
    let reader = try Store.openReadOnly(directory: directory)
    let identity = reader.identity
    let position = reader.historyPosition.stamp
    reader.close()
    let last = try #require(history.batches.last { $0.lastStamp < position })
    let store = try Store.open(directory: directory, identity: identity)
    // What a snapshot stands for is known to be missing.
    for info in store.reader.snapshots { try store.log.drop(info) }
    try store.log.commit(batches: [], ends: [(last.origin, last.firstSequence - 1)])
    store.close()
  }

  /// The end of a log is gone, and only the history tables know: they must go on saying so when the node starts. Others
  /// may have what they know of, and not what was on this disk only.
  @Test(arguments: [false, true]) func tablesThatKnowMoreThanTheLogStay(hasPeers: Bool) async throws {
    let made = try VerificationTests.built.get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    let reader = try Store.openReadOnly(directory: directory)
    let counts = reader.counts()
    reader.close()
    try Self.loseEnd(of: made.history, in: directory)
    #expect(try verify(directory).entriesLost > 0)
    let done = try await repair(directory, from: hasPeers ? made.history.batches : [])
    #expect(done.contains { $0.contains("left as they are") && $0.contains("start the node") }, "\(done)")
    let after = try Store.openReadOnly(directory: directory)
    #expect(after.counts() == counts)
    after.close()
  }

  /// Which of two signed versions of a log is right, no repair decides.
  @Test func anEquivocationIsNotRepaired() async throws {
    let made = try VerificationTests.built.get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    _ = try FileFaults.put(.equivocate, in: directory, seed: 1, key: made.history.keys[1])
    let before = try verify(directory)
    let done = try await repair(directory, from: made.history.batches)
    #expect(done.contains { $0.contains("not repaired") }, "\(done)")
    #expect(try verify(directory).count(.checkpoint) == before.count(.checkpoint))
  }

  @Test func aRunningNodesFileIsNotRepaired() throws {
    let made = try VerificationTests.built.get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    let store = try Store.open(directory: directory, identity: try Store.openReadOnly(directory: directory).identity)
    defer { store.close() }
    #expect(throws: Inconclusive.self) { _ = try Repair(directory) }
    // Looking is allowed.
    #expect(try verify(directory).isSound)
  }
}
