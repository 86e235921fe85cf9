import NIOCore
import NIOEmbedded
import RialtoClient
import TestSupport
import Testing

@testable import Gateway

/// How the gateway spreads one account's burst of work over several event-loop iterations.
@Suite(.takesTurns) struct AccountBacklogTests {
  @Test func aTurnTakesOneSliceAndLaterStepsWait() {
    let (loop, slice) = (EmbeddedEventLoop(), AccountBacklog.sliceEvents)
    let backlog = AccountBacklog(on: loop) { false }
    var taken: [Int] = []
    backlog.run(Array(0..<3 * slice)) { taken += $0 }
    backlog.run { taken.append(3 * slice) }
    for slices in 1...3 {
      #expect(taken.count == slices * slice)
      loop.advanceTime(by: TimeSlicer.pause)
    }
    #expect(taken == Array(0...3 * slice) && backlog.isEmpty)
  }

  @Test func aStalledReaderDelaysItOnlyForAWhile() {
    let loop = EmbeddedEventLoop()
    let backlog = AccountBacklog(on: loop) { true }
    for _ in 0..<2 {
      backlog.append {}
      loop.advanceTime(by: AccountBacklog.patience)
      #expect(!backlog.isEmpty)
      loop.advanceTime(by: .milliseconds(10))
      #expect(backlog.isEmpty)
    }
  }

  @Test func aFullOneRunsItsOldestSteps() {
    let loop = EmbeddedEventLoop()
    let backlog = AccountBacklog(on: loop) { true }
    var taken: [Int] = []
    for step in 1...3 { backlog.append(bytes: AccountBacklog.bytesMax / 2) { taken.append(step) } }
    backlog.makeRoom()
    #expect(taken == [1])
    backlog.finish()
    #expect(taken == [1, 2, 3])
    loop.run()
  }
}
