import Primitives
import Testing

@testable import Replica

/// What a node remembers of when something happened.
struct ArrivalHistoryTests {
  /// It is not the moment of the start.
  @Test func whatWasFinalBeforeAStartHasNoMoment() {
    var arrivals = ArrivalHistory()
    arrivals.noteFinal(.zero, 5_000)
    arrivals.noteFinal(Stamp(milliseconds: 4_900), 5_100)
    arrivals.noteFinal(Stamp(milliseconds: 5_200), 5_300)
    #expect(arrivals.finalMilliseconds(of: Stamp(milliseconds: 1_000)) == nil)
    #expect(arrivals.finalMilliseconds(of: Stamp(milliseconds: 5_150)) == 5_300)
  }
}
