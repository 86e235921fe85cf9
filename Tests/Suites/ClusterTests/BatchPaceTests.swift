import NIOCore
import Primitives
import TestSupport
import Testing

@testable import Replica
@testable import Server

/// A writer whose event-loop iterations take about a millisecond when they include a commit.
private struct Writer {
  var pace: BatchPace
  var round = RoundState()
  var now = NIODeadline.uptimeNanoseconds(1_000_000_000)

  init(gathering: TimeAmount = .zero, turn: TimeAmount = .milliseconds(1)) {
    pace = BatchPace(gathering: gathering)
    for _ in 0..<100 { pace.noteCommit(inTurnOf: turn) }
  }

  mutating func send(requests: Int = 2, isFull: Bool = false) {
    pace.noteBatch(requests: requests, isFull: isFull, at: now)
    (round.newest, round.awaitsFinality, round.hasOthersBatch) = (Stamp(round.newest.value + 1), true, false)
    pace.note(round, at: now)
  }

  mutating func wait(_ milliseconds: Int64, becomesFinal: Bool = false) {
    now = now + .milliseconds(milliseconds)
    if becomesFinal { (round.final, round.awaitsFinality) = (round.newest, false) }
    pace.note(round, at: now)
  }

  mutating func completeBatch(in milliseconds: Int64) {
    send()
    wait(milliseconds, becomesFinal: true)
  }

  var holdsOrders: Bool { mutating get { pace.holdOrders(round, at: now) != nil } }
  var isInRound: Bool { pace.roundEnd(at: now) != nil }
}

@Suite(.takesTurns) struct BatchPaceTests {
  @Test func ordersLeaveWhenTheBatchBeforeIsFinal() {
    var writer = Writer()
    writer.completeBatch(in: 2)
    writer.send()
    writer.wait(4)
    #expect([writer.holdsOrders, writer.isInRound] == [true, true])
    writer.wait(0, becomesFinal: true)
    #expect(writer.holdsOrders == false)
  }

  /// - Returns: after how many milliseconds the orders leave, if one arrives in each of the first `arrivals`.
  private func gathering(isHistoryBehind: Bool, arrivals: Int) -> Int? {
    var writer = Writer()
    writer.pace.catchUpGathering = .milliseconds(isHistoryBehind ? 25 : 0)
    writer.send()
    return (1...100).first { milliseconds in
      writer.wait(1, becomesFinal: true)
      if milliseconds <= arrivals { writer.pace.noteArrival(at: writer.now) }
      return !writer.holdsOrders
    }
  }

  @Test func ordersAreGatheredOnlyWhileHistoryFallsBehindAndMoreKeepArriving() {
    #expect(gathering(isHistoryBehind: false, arrivals: 100) == 1)
    #expect(gathering(isHistoryBehind: true, arrivals: 100) == 25)
    #expect(gathering(isHistoryBehind: true, arrivals: 3) == 7)
  }

  @Test func neitherALoneOrderNorAFullBatchWaitsForARound() {
    var writer = Writer()
    writer.completeBatch(in: 2)
    #expect(writer.holdsOrders == false)
    writer.send(requests: 1)
    #expect(!writer.isInRound)
    writer.send(isFull: true)
    #expect(!writer.isInRound)
  }

  @Test func aNearWritersBatchBeginsTheNextRound() {
    var writer = Writer()
    writer.completeBatch(in: 2)
    writer.send()
    writer.round.hasOthersBatch = true
    #expect(writer.holdsOrders == false)
    writer.send(requests: 1)
    #expect(writer.isInRound)
  }

  @Test func batchesOverlapWhileWritersAreFarAndRoundsReturnAfterwards() {
    var writer = Writer()
    writer.completeBatch(in: 40)
    writer.send()
    writer.round.hasOthersBatch = true
    #expect([writer.holdsOrders, writer.isInRound] == [true, false])
    writer.wait(3)
    #expect(writer.holdsOrders == false)
    writer.wait(1, becomesFinal: true)
    writer.send()
    #expect(writer.isInRound)
  }

  @Test func aSilentWriterHoldsNothingBeyondTheLimit() {
    var writer = Writer(turn: .seconds(1))
    writer.completeBatch(in: 2)
    writer.send()
    writer.wait(9)
    #expect([writer.holdsOrders, writer.isInRound] == [true, true])
    writer.wait(1)
    #expect([writer.holdsOrders, writer.isInRound] == [false, false])
  }

  @Test func gatheringFollowsOnlyABatchOfSeveralRequests() {
    var writer = Writer(gathering: .milliseconds(50))
    writer.completeBatch(in: 49)
    #expect(writer.holdsOrders == true)
    writer.wait(1)
    #expect(writer.holdsOrders == false)
    writer.send(requests: 1)
    writer.wait(1, becomesFinal: true)
    #expect(writer.holdsOrders == false)
  }
}
