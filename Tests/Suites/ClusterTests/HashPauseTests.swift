import NIOCore
import OrderBook
import TestSupport
import Testing

@testable import Server

@Suite(.takesTurns) struct HashPauseTests {
  @Test func aPauseServesItsReadsAndThenLetsMatchingRun() {
    var (pause, waiting, served) = (HashPause(), [Int](), [Int]())
    func add(_ number: Int) { waiting.append(number) }
    func turn(at milliseconds: UInt64, isReady: Bool) -> Bool {
      let mayRead = pause.allowsRead(of: waiting.count, at: .uptimeNanoseconds(milliseconds * 1_000_000)) { isReady }
      if mayRead { served.append(waiting.removeFirst()) }
      return pause.isOn
    }
    add(1)
    add(2)
    #expect(turn(at: 100, isReady: false) && served.isEmpty)
    add(3)
    #expect(turn(at: 109, isReady: true) && served == [1])
    #expect(!turn(at: 110, isReady: true) && served == [1, 2])
    #expect(!turn(at: 149, isReady: false))
    #expect(turn(at: 150, isReady: false))
    #expect(!turn(at: 151, isReady: true) && served == [1, 2, 3])
  }
}
