import Gossip
import NIOCore
import Testing

@testable import Server

/// A node in virtual time, in steps of 50 µs. A batch keeps it busy for `commitMicroseconds`.
private struct PacedNode {
  static let commitMicroseconds = 600

  var pace: BatchPace
  private var waiting: [Int] = []
  private var busyUntil = 0
  private(set) var batches = 0
  /// The time from each order's arrival to its batch.
  private(set) var waits: [Int] = []

  init(intervalMicroseconds: Int64 = 4_000) { pace = BatchPace(interval: .microseconds(intervalMicroseconds)) }

  /// - Parameter arrivals: the orders that come at a time, given those that are answered then.
  mutating func run(_ times: Range<Int>, arrivals: (_ now: Int, _ answered: Int) -> Int) {
    var underWay = 0
    for now in stride(from: times.lowerBound, to: times.upperBound, by: 50) {
      let clock = NIODeadline.uptimeNanoseconds(UInt64(now + 1_000_000) * 1_000)
      for _ in 0..<arrivals(now, now == busyUntil ? underWay : 0) {
        waiting.append(now)
        pace.noteArrival(at: clock)
      }
      guard !waiting.isEmpty, now >= busyUntil, clock >= pace.batchDeadline else { continue }
      pace.noteOwnBatch(at: clock)
      waits += waiting.map { now - $0 }
      (underWay, waiting, busyUntil, batches) = (waiting.count, [], now + Self.commitMicroseconds, batches + 1)
    }
  }
}

@Suite struct BatchPaceTests {
  private let second = 0..<1_000_000

  @Test func aSteadyFlowMakesOneBatchInEachInterval() {
    var node = PacedNode()
    node.run(second) { now, _ in now % 250 == 0 ? 1 : 0 }
    #expect((250...255).contains(node.batches))
    #expect(node.waits.max() ?? .max <= 4_000)
  }

  @Test func anIntervalOfZeroNeverGathers() {
    var node = PacedNode(intervalMicroseconds: 0)
    node.run(second) { now, _ in now % 250 == 0 ? 1 : 0 }
    #expect(node.waits.max() ?? .max < PacedNode.commitMicroseconds)
  }

  @Test func oneOrderAtATimeNeverWaits() {
    var node = PacedNode()
    node.run(second) { now, answered in now == 0 ? 1 : answered }
    #expect(node.batches > 1_000 && node.waits.allSatisfy { $0 == 0 })
  }

  @Test func clientsThatWaitForAnswersSeldomWait() {
    var node = PacedNode()
    node.run(second) { now, answered in now == 0 ? 8 : answered }
    #expect(node.batches > 1_000 && node.waits.count { $0 > 0 } * 100 < node.waits.count)
  }

  @Test func gatheringEndsWithTheFlow() {
    var node = PacedNode()
    node.run(second) { now, _ in now % 250 == 0 ? 1 : 0 }
    node.run(1_000_000..<1_100_000) { now, _ in now % 3_000 == 0 ? 1 : 0 }
    let before = node.waits.count
    node.run(1_100_000..<2_000_000) { now, _ in now % 3_000 == 0 ? 1 : 0 }
    #expect(node.waits.count == before + 300 && node.waits[before...].allSatisfy { $0 == 0 })
  }

  // MARK: Rounds

  private func time(_ microseconds: UInt64) -> NIODeadline { .uptimeNanoseconds((1_000_000 + microseconds) * 1_000) }

  private func writeGainfulBatch(_ pace: inout BatchPace, at microseconds: UInt64) {
    for _ in 0..<2 { pace.noteArrival(at: time(microseconds)) }
    pace.noteOwnBatch(at: time(microseconds))
  }

  @Test func aPeersBatchTakesOrdersAlongInTheSecondHalfOfTheInterval() {
    var pace = BatchPace(interval: .milliseconds(5))
    writeGainfulBatch(&pace, at: 0)
    pace.noteBatch(from: PeerIndex(1), at: time(2_400))
    #expect(pace.batchDeadline == time(5_000))
    pace.noteBatch(from: PeerIndex(0), at: time(2_600))
    #expect(pace.batchDeadline <= time(2_600))
  }

  @Test func aCommitWaitsBrieflyForThePeersOfTheRoundBefore() {
    var pace = BatchPace(interval: .milliseconds(5))
    writeGainfulBatch(&pace, at: 0)
    #expect(pace.commitDeadline <= time(0), "no peer has written")
    for peer in 0..<2 as Range<UInt32> { pace.noteBatch(from: PeerIndex(peer), at: time(200)) }
    writeGainfulBatch(&pace, at: 5_000)
    pace.noteBatch(from: PeerIndex(0), at: time(5_200))
    #expect(pace.commitDeadline == time(6_000))
    pace.noteBatch(from: PeerIndex(1), at: time(5_300))
    #expect(pace.commitDeadline <= time(5_300))
  }

  @Test func aSilentPeerIsSoonLeftOut() {
    var pace = BatchPace(interval: .milliseconds(5))
    pace.noteBatch(from: PeerIndex(0), at: time(0))
    writeGainfulBatch(&pace, at: 5_000)
    #expect(pace.commitDeadline > time(5_000))
    writeGainfulBatch(&pace, at: 10_000)
    #expect(pace.commitDeadline <= time(10_000))
  }
}
