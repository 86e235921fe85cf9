import TestSupport
import Testing

@testable import Inspect

@Suite(.takesTurns) struct SideLaneTests {
  private struct FullDisk: Error {}

  @Test(arguments: [false, true]) func jobsRunInOrderAndNoErrorIsLost(hasThread: Bool) throws {
    let lane = SideLane(hasThread: hasThread)
    var done: [Int] = []
    for number in 0..<100 { try lane.start { done.append(number) } }
    try lane.finish()
    #expect(done == Array(0..<100))
    #expect(throws: FullDisk.self) {
      try lane.start { throw FullDisk() }
      try lane.start { done = [] }
    }
    #expect(throws: FullDisk.self) {
      try lane.start { throw FullDisk() }
      try lane.finish()
    }
    #expect(done.count == 100)
  }
}
