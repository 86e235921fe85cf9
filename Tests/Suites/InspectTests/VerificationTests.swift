import EventLog
import Foundation
import Histories
import Inspect
import OrderBook
import Primitives
import Replica
import Storage
import TestSupport
import Testing

/// Verification passes an intact file, and reports the exact location of any corruption.
@Suite(.takesTurns) struct VerificationTests {
  /// One history for all tests of this suite, never changed; each test has its copy.
  static let built = Result { try Self.make(.init()) }
  static let compacted = Result { try Self.make(.init(seed: 2, isCompacted: true)) }

  struct Made: Sendable {
    let scratch: TemporaryDirectory
    let history: BuiltHistory
  }

  static func make(_ shape: BuiltHistory.Shape) throws -> Made {
    let scratch = try TemporaryDirectory()
    return Made(scratch: scratch, history: try BuiltHistory(shape, in: scratch.path + "/n1"))
  }

  func verify(_ directory: String) throws -> VerificationReport {
    var options = Verification.Options()
    options.threads = 2
    return try Verification.run(try NodeFile(directory), options)
  }

  @Test func soundFileIsSound() throws {
    for made in [try Self.built.get(), try Self.compacted.get()] {
      let history = made.history
      let report = try verify(history.directory)
      #expect(report.damages.isEmpty)
      #expect(report.isSound)
      let stored = history.entries - (try Store.openReadOnly(directory: history.directory).logBase.reduce(0, +))
      #expect(report.counts.entries == stored)
      #expect(report.counts.batches == report.counts.signatures && report.counts.batches > 20)
      #expect(report.counts.checkpoints == UInt64(history.checkpoints.kept.count))
      #expect(report.counts.snapshots == 2)
      #expect(report.counts.fills >= history.fills)
      #expect(report.counts.rows > 1_000)
      #expect(report.counts.attestations > 5)
    }
    #expect(try Store.openReadOnly(directory: try Self.compacted.get().history.directory).logBase.count == 3)
  }

  /// Who joins attests everything from the beginning, when some checkpoints are not kept any more: that they cannot be
  /// checked is said, and is no damage.
  @Test func whatCannotBeCheckedIsNoDamage() throws {
    var shape = BuiltHistory.Shape(entries: 4_500, entriesPerSecond: 24, seed: 3)
    shape.lateSeconds = 100
    let made = try Self.make(shape)
    defer { withExtendedLifetime(made) {} }
    #expect(made.history.checkpoints.kept.count > CheckpointList.recentMax)
    let report = try verify(made.history.directory)
    #expect(report.isSound, "\(report.damages.map(\.text))")
    #expect(report.notes.contains { $0.hasPrefix("not checked: ") }, "\(report.notes)")
  }

  /// As the row of a running node is altered: with a hash of its own, which the batches after it do not follow.
  @Test(arguments: 1...6 as ClosedRange<UInt64>) func onlyTheAlteredBatchIsBlamed(seed: UInt64) throws {
    let copy = try TemporaryDirectory(copyOf: try Self.built.get().history.directory)
    let directory = copy.path
    let reader = try Store.openReadOnly(directory: directory)
    let identity = reader.identity
    reader.close()
    let store = try Store.open(directory: directory, identity: identity)
    let done = try store.faults.damageLog(.alteredOrder, seed: seed)
    store.close()
    let report = try verify(directory)
    let first = try #require(report.damages.first)
    let origin = try #require(first.origin)
    #expect(first.kind == .signature, "\(report.damages.map(\.text))")
    #expect(done?.contains("entries \(origin)-\(first.first ?? 0) to \(first.last ?? 0) was") == true, "\(first.text)")
    #expect(report.damages.dropFirst().allSatisfy { $0.kind == .snapshotBase }, "\(report.damages.map(\.text))")
  }

  @Test(arguments: FileFault.Kind.allCases, ([1, 2, 3, 4, 5, 6] as [UInt64]).inDebugOnly(1))
  func everyFaultIsNamed(kind: FileFault.Kind, seed: UInt64) throws {
    let made = try (seed % 2 == 0 ? Self.compacted : Self.built).get()
    let copy = try TemporaryDirectory(copyOf: made.history.directory)
    let directory = copy.path
    let key = made.history.keys[Int(seed % 3)]
    let fault = try FileFaults.put(kind, in: directory, seed: seed, key: kind == .equivocate ? key : nil)
    let report = try verify(directory)
    #expect(!report.isSound, "\(fault.text)")
    let first = try #require(report.damages.first, "\(fault.text)")
    switch kind {
    case .bitflipLog:
      #expect(first.kind == .batchBytes && report.damageCount == 1)
      #expect(first.origin == fault.origin && first.first == fault.first && first.last == fault.last)
    case .bitflipRun, .mixedRun:
      #expect(first.kind == .batchBytes && report.damageCount > 1 || kind == .mixedRun, "\(fault.text)")
      #expect(first.origin == fault.origin && first.first == fault.first)
      #expect(report.damages.allSatisfy { $0.first ?? 0 <= fault.last ?? 0 }, "\(report.damages.map(\.text))")
    case .dropRun:
      #expect(first.kind == .batchMissing && report.damageCount == 1)
      #expect(first.origin == fault.origin && first.first == fault.first && first.last == fault.last)
    case .bitflipColumn:
      #expect([.batchColumn, .batchHash, .signature].contains(first.kind), "\(fault.text)")
      #expect(first.origin == fault.origin && first.first == fault.first)
    case .extraFill:
      #expect(first.kind == .derivedRow && report.damageCount == 1, "\(report.damages.map(\.text))")
      #expect(first.table == "fills" && first.fill == fault.fill && first.expected == nil)
    case .swapFills:
      #expect(report.damages.map(\.fill) == [fault.fill, fault.fill.map { $0 + 1 }])
      #expect(report.damages.allSatisfy { $0.table == "fills" })
    case .dropEntry:
      #expect(first.kind == .batchMissing && report.damageCount == 1)
      #expect(first.origin == fault.origin && first.first == fault.first && first.last == fault.last)
    case .alterEntry:
      #expect(first.kind == .signature)
      #expect(first.origin == fault.origin && first.first == fault.first && first.last == fault.last)
      #expect(report.damages.allSatisfy { [.signature, .snapshotBase].contains($0.kind) }, "\(report.damages)")
    case .equivocate:
      // Nothing in the log itself is wrong.
      let checkpoint = try #require(report.damages.first { $0.kind == .checkpoint })
      let number = Checkpoint.number(closing: try #require(fault.stamp))
      let right = try #require(made.history.checkpoints.kept.first { $0.number >= number })
      #expect(checkpoint.number == right.number)
      #expect(checkpoint.found?.contains("log ") == true)
      #expect(report.count(.signature) == 0)
      #expect(report.damages.filter { $0.kind == .snapshotBase }.allSatisfy { $0.origin == fault.origin })
      #expect(
        report.damages.contains { $0.table == "orders" && $0.order == fault.order }, "\(report.damages.map(\.text))")
    case .skipFill:
      let checkpoint = try #require(report.damages.first { $0.kind == .checkpoint })
      let number = Checkpoint.number(closing: try #require(fault.stamp))
      #expect(checkpoint.number == made.history.checkpoints.kept.first { $0.number >= number }?.number)
      #expect(checkpoint.found?.hasPrefix("fills ") == true)
      let row = try #require(report.damages.first { $0.table == "fills" })
      #expect(row.fill == fault.fill)
      #expect(report.damages.allSatisfy { $0.table == nil || $0.table == "fills" || $0.table == "audit_state" })
    case .bitflipBook:
      #expect(first.kind == .snapshot && report.damageCount == 1)
      #expect(first.number == fault.number && first.order == fault.order, "\(first.text) \(fault.text)")
    case .bitflipOrders:
      #expect(first.kind == .derivedRow && report.damageCount == 1, "\(report.damages.map(\.text))")
      #expect(first.order == fault.order)
      #expect(first.found == fault.after && first.expected == fault.before)
    }
  }
}
