import NIOCore
import OrderBook
import Testing

@testable import Server

struct HashWaitersTests {
  @Test func aPauseServesItsReadsInOrderAndThenLetsMatchingRun() {
    var (waiters, served) = (HashWaiters(), [Int]())
    func add(_ number: Int) { _ = waiters.add({ served.append(number) }, of: AccountID(1)) }
    func turn(at milliseconds: UInt64, isReady: Bool) -> Bool {
      waiters.next(at: .uptimeNanoseconds(milliseconds * 1_000_000)) { isReady }?()
      return waiters.pausesMatching
    }
    add(1)
    add(2)
    #expect(turn(at: 100, isReady: false) && served.isEmpty)
    add(3)
    #expect(turn(at: 109, isReady: true) && served == [1])
    #expect(!turn(at: 110, isReady: true) && served == [1, 2])
    #expect(!turn(at: 149, isReady: false))
    #expect(turn(at: 150, isReady: false))
    #expect(!turn(at: 151, isReady: true) && served == [1, 2, 3] && waiters.isEmpty)
  }
}
