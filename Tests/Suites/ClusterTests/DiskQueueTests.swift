import EventLog
import OrderBook
import Primitives
import Replica
import TestSupport
import Testing

@testable import Runtime

/// The order and the bounds of the work that waits for a slow disk.
@Suite(.takesTurns) struct DiskQueueTests {
  /// A class that wraps the value under test, because `#expect` cannot call mutating methods.
  private final class Disk {
    var queue = DiskQueue()

    func commit(_ number: CommitNumber, _ key: String, cuts: Bool = false) {
      queue.write.records.append((key, []))
      if cuts { queue.write.ends.append((OriginIndex(0), 1)) }
      queue.commit(number)
    }

    /// The next job: a commit's number and keys, or "effect".
    func next() -> String? {
      switch queue.next() {
      case .commit(let number, let write): "\(number) " + write.records.map(\.key).joined()
      case .effect: "effect"
      case nil: nil
      }
    }

    func finish() { _ = queue.finish() }
  }

  private func batch(bytes: Int) throws -> Batch {
    var builder = BatchBuilder(origin: OriginIndex(0), firstSequence: 1)
    builder.append(.instrument(Instrument(symbol: TestCluster.symbol)), stamp: Stamp(milliseconds: 1))
    return Batch(
      origin: OriginIndex(0), firstSequence: 1, entries: builder.entries, bytes: Array(repeating: 0, count: bytes),
      hash: .zero, view: 0, signature: try #require(Signature(bytes: Array(repeating: 0, count: 64))))
  }

  @Test func commitsMergeButNotAcrossACutOrAnEffect() {
    let disk = Disk()
    disk.commit(1, "a")
    #expect(disk.next() == "1 a")
    disk.commit(2, "b")
    disk.commit(3, "c", cuts: true)
    disk.commit(4, "d")
    disk.queue.add(.dropSnapshots(after: 0))
    disk.commit(5, "e")
    #expect(disk.next() == nil)
    disk.finish()
    #expect(disk.next() == "3 bc" && disk.queue.hasTruncation)
    disk.finish()
    #expect(disk.next() == "4 d" && !disk.queue.hasTruncation)
    #expect(disk.next() == nil)
    disk.finish()
    #expect(disk.next() == "effect")
    #expect(disk.next() == "5 e")
  }

  @Test func finalEntriesAreStoredOnlyWithTheirCommit() throws {
    let disk = Disk()
    disk.queue.note(FinalPosition(entries: 1))
    disk.commit(1, "a")
    _ = disk.next()
    disk.queue.note(FinalPosition(entries: 2))
    disk.queue.append(try batch(bytes: 1))
    disk.queue.note(FinalPosition(entries: 3))
    #expect(disk.queue.storedFinal.entries == 1)
    disk.finish()
    #expect(disk.queue.storedFinal.entries == 2)
    disk.commit(2, "b")
    _ = disk.next()
    disk.finish()
    #expect(disk.queue.storedFinal.entries == 3)
  }

  @Test func itIsFullUntilItsBatchesAreDurable() throws {
    let disk = Disk()
    let large = try batch(bytes: DiskQueue.bytesMax / 64)
    for _ in 0..<64 { disk.queue.append(large) }
    disk.commit(1, "a")
    _ = disk.next()
    #expect(!disk.queue.isFull)
    disk.queue.append(large)
    #expect(disk.queue.isFull)
    disk.finish()
    #expect(!disk.queue.isFull)
  }
}
