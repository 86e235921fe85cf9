import Logging
import NIOCore
import TestSupport
import Testing

@testable import RialtoClient
@testable import Server

@Suite(.takesTurns) struct TurnMeterTests {
  /// An event loop's meter with clocks that the test controls, after a startup that took nine seconds.
  private final class Loop {
    var now = NIODeadline.uptimeNanoseconds(0)
    var processor = TimeAmount.zero
    var readings = 0
    lazy var meter = TurnMeter(logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }) { [unowned self] in
      readings += 1
      return processor
    }

    init() { turn((.tick, 9_000_000, 9_000_000)) }

    /// Times are in microseconds.
    func turn(_ parts: (work: TurnMeter.Work, processor: Int64, wall: Int64)...) {
      for part in parts {
        meter.begin(part.work, at: now)
        (processor, now) = (processor + .microseconds(part.processor), now + .microseconds(part.wall))
      }
      meter.endTurn(tasksBegan: now, at: now)
    }

    /// The longest turn, the recent longest, and the recent slowest.
    var records: [String] {
      var condition = NodeStatus.Condition()
      meter.add(to: &condition)
      return [condition.longestTurn, condition.recentLongestTurn, condition.recentSlowestTurn].compactMap { turn in
        turn.map { "\($0.work) \($0.processorMicroseconds)/\($0.wallMicroseconds)" }
      }
    }
  }

  @Test func tellsWorkFromWaitingAndForgetsOnlyRecentTurns() {
    let loop = Loop()
    #expect(loop.records.isEmpty)
    loop.turn((.peers, 1_000, 9_000), (.audit, 7_000, 7_000))
    loop.turn((.reads, 2_000, 2_000), (.orders, 0, 80_000))
    for expected in [["audit 8000/16000", "orders 2000/82000"], ["tick 1000/1000", "tick 1000/1000"]] {
      loop.now = loop.now + .seconds(61)
      loop.turn((.tick, 1_000, 1_000))
      #expect(loop.records == ["audit 8000/16000"] + expected)
    }
  }

  @Test func countsWorkWithoutAName() {
    let loop = Loop()
    loop.turn((.other, 30_000, 30_000), (.clients, 1_000, 1_000))
    #expect(loop.records.first == "other 31000/31000")
  }

  @Test func readsTheThreadClockOnceInAMillisecond() {
    let loop = Loop()
    loop.readings = 0
    for _ in 0..<100 { loop.turn((.peers, 50, 50), (.orders, 50, 50)) }
    #expect(loop.readings == 10)
  }
}
