import NIOCore
import Primitives
import RialtoClient
import TestSupport
import Testing

@testable import Server

/// The per-command times from which the latency metrics are computed.
@Suite(.takesTurns) struct CommandTimesTests {
  private func at(_ milliseconds: UInt64) -> NIODeadline { .uptimeNanoseconds(milliseconds * 1_000_000) }

  @Test func eachCommandIsFoundOnceHoweverAnswersAreCut() {
    var arrivals = Arrivals()
    arrivals.add(1..<4, at: at(1))
    arrivals.add(4..<6, at: at(2))
    arrivals.add(9..<10, at: at(3))
    arrivals.add(10..<11, at: at(4))
    func answer(_ requests: Range<UInt64>) -> [String] {
      var frames: [String] = []
      arrivals.answer(requests) { frames.append("\($1) at \($0.uptimeNanoseconds / 1_000_000)") }
      return frames
    }
    #expect(answer(1..<3) == ["2 at 1"])
    #expect(answer(3..<6) == ["1 at 1", "2 at 2"])
    // Request 9 was refused.
    #expect(answer(10..<11) == ["1 at 4"])
    #expect(answer(1..<20) == [])
  }

  @Test func commandsCountAsFinalOnceTheirStampIs() {
    var times = CommandTimes()
    times.accept(3, through: Stamp(10), arrived: at(0), now: at(1))
    times.accept(1, through: Stamp(20), arrived: at(2), now: at(4))
    #expect(times.accepted.sumMicroseconds == 5_000)
    times.finalize(through: Stamp(19), now: at(5))
    times.finalize(through: Stamp(19), now: at(6))
    #expect(times.final.sumMicroseconds == 15_000 && times.final.counts.reduce(0, +) == 3)
    times.finalize(through: Stamp(20), now: at(7))
    #expect(times.final.sumMicroseconds == 20_000)
  }
}
