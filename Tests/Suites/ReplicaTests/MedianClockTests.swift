import Gossip
import Membership
import OrderBook
import Primitives
import TestSupport
import Testing

@testable import Replica

/// The cluster time that a node computes from its own clock and its peers' clocks.
@Suite(.takesTurns) struct MedianClockTests {
  private static let start: UInt64 = 1_700_000_000_000

  /// What the clocks show `seconds` after the start, the wall clock ahead by `ahead` milliseconds.
  private func time(_ seconds: UInt64, ahead: Int64 = 0) -> LogicalTime {
    LogicalTime(
      wallMilliseconds: UInt64(Int64(Self.start + seconds * 1_000) + ahead),
      monotonicMicroseconds: 5_000_000 + seconds * 1_000_000)
  }

  private func reading(_ wall: Int64, lead: Int64 = 0) -> ClockReading {
    ClockReading(wallMilliseconds: UInt64(wall), leadMilliseconds: lead)
  }

  /// - Parameter others: by how much the clocks of members 1, 2, … are ahead; nil for one that is not heard.
  private func clock(
    _ members: Int, own: Int64, others: [Int64?], me: OriginIndex? = OriginIndex(0)
  ) -> (clock: MedianClock, ahead: Int64) {
    var clock = MedianClock()
    let view = View(number: 0, members: (0..<members).map { OriginIndex(UInt32($0)) })
    for (index, ahead) in others.enumerated() {
      guard let ahead else { continue }
      clock.hear(OriginIndex(UInt32(index + 1)), reading(Int64(Self.start) + ahead), time(0))
    }
    clock.update(view, me: me, time(0, ahead: own))
    return (clock, Int64(clock.time(time(2, ahead: own)).wallMilliseconds) - Int64(Self.start + 2_000))
  }

  @Test func aWrongClockIsHeldToThoseOfMost() {
    #expect(clock(3, own: 10_000, others: [0, 0]).ahead == 250)
    #expect(clock(3, own: -10_000, others: [0, 0]).ahead == -250)
    #expect(clock(5, own: 10_000, others: [10_000, 0, 3, -2]).ahead == 253)
    #expect(clock(4, own: -10_000, others: [0, 30, 60]).ahead == -250)
    #expect(clock(5, own: 10_000, others: [nil, 0, nil, 0]).ahead == 250, "a majority is enough")
  }

  @Test func aRightOneIsNotMovedByThoseThatAreWrong() {
    #expect(clock(3, own: 0, others: [10_000, 0]).ahead == 0)
    #expect(clock(3, own: 7, others: [-10_000, 100]).ahead == 7)
    #expect(clock(5, own: -40, others: [10_000, 9_000, 0, 5]).ahead == -40)
    #expect(clock(3, own: 0, others: [10_000, nil]).ahead == 0, "of two, nobody can tell")
    #expect(clock(2, own: 0, others: [10_000]).ahead == 0)
    #expect(clock(2, own: 10_000, others: [0]).ahead == 10_000)
    #expect(clock(1, own: 10_000, others: []).ahead == 10_000)
  }

  @Test func withoutAMajorityItGoesByItself() {
    #expect(clock(5, own: 10_000, others: [0, nil, nil, nil]).ahead == 10_000)
    #expect(clock(3, own: 10_000, others: [0, 0, 0], me: nil).ahead == 250, "who only follows hears members alone")
  }

  @Test func beforeItHasHeardEnoughItIsNotSet() {
    #expect(clock(1, own: 0, others: []).clock.isSet)
    #expect(clock(2, own: 0, others: [0]).clock.isSet)
    #expect(!clock(2, own: 0, others: []).clock.isSet)
    #expect(clock(3, own: 0, others: [0, 0]).clock.isSet)
    #expect(!clock(5, own: 0, others: [0]).clock.isSet)
    // The third of three is waited for a moment.
    var (waiting, _) = clock(3, own: 0, others: [0])
    #expect(!waiting.isSet)
    waiting.update(View(number: 0, members: [0, 1, 2].map { OriginIndex($0) }), me: OriginIndex(0), time(1))
    #expect(waiting.isSet)
  }

  @Test func whatWasLongOnItsWayDoesNotCountButAClockThatWentBackDoes() {
    var (late, _) = clock(3, own: 0, others: [0, 0])
    let view = View(number: 0, members: [0, 1, 2].map { OriginIndex($0) })
    for place in [1, 2] as [UInt32] { late.hear(OriginIndex(place), reading(Int64(Self.start) - 800), time(0)) }
    late.update(view, me: OriginIndex(0), time(0))
    #expect(late.time(time(0)) == time(0))
    for second in 1...3 as ClosedRange<UInt64> {
      let reported = reading(Int64(Self.start + second * 1_000) - 800)
      for place in [1, 2] as [UInt32] { late.hear(OriginIndex(place), reported, time(second)) }
    }
    late.update(view, me: OriginIndex(0), time(3))
    #expect(late.time(time(3)) == time(3, ahead: -550))
  }

  @Test func lateHeartbeatsAfterALongSilenceDoNotSetTheTimeBack() {
    var (clock, _) = clock(3, own: 0, others: [0, 0])
    for member in [OriginIndex(1), OriginIndex(2)] { clock.hear(member, reading(Int64(Self.start) + 8_000), time(10)) }
    clock.update(View(number: 0, members: [0, 1, 2].map { OriginIndex($0) }), me: OriginIndex(0), time(10))
    #expect(clock.time(time(10)).wallMilliseconds == time(10).wallMilliseconds)
  }

  @Test func whenMostGoBackTimeContinuesMoreSlowly() {
    var (clock, _) = clock(3, own: 0, others: [0, 0])
    let view = View(number: 0, members: [0, 1, 2].map { OriginIndex($0) })
    var before = clock.time(time(0)).wallMilliseconds
    for second in 1...200 as ClosedRange<UInt64> {
      let now = time(second, ahead: -60_000)
      for place in [1, 2] as [UInt32] { clock.hear(OriginIndex(place), clock.reading(now), now) }
      clock.update(view, me: OriginIndex(0), now)
      let shown = clock.time(now).wallMilliseconds
      #expect(shown >= before + 499 && shown <= before + 1_000)
      before = shown
    }
    #expect(clock.time(time(200, ahead: -60_000)) == time(200, ahead: -60_000))
  }

  @Test func alsoWhereThereIsOnlyOne() {
    var (clock, _) = clock(1, own: 0, others: [])
    let view = View(number: 0, members: [OriginIndex(0)])
    for second in 1...100 as ClosedRange<UInt64> {
      clock.update(view, me: OriginIndex(0), time(second, ahead: -10_000))
    }
    #expect(clock.time(time(100, ahead: -10_000)) == time(100, ahead: -10_000))
    for second in 101...110 as ClosedRange<UInt64> {
      let now = time(second, ahead: -40_000)
      clock.update(view, me: OriginIndex(0), now)
      // What went back at second 100 has gone on by half a second a second.
      let expected = Self.start + 90_000 + (second - 100) * 500
      let shown = clock.time(now).wallMilliseconds
      #expect(shown <= expected && shown >= expected - 250)
    }
  }

  /// All clocks show a minute less than they did. Who has not seen them go back hears by what time the others go.
  @Test func whoStartsLaterGoesByTheTimeOfMost() {
    func start(me: OriginIndex?, promised: UInt64 = 0, leads: [Int64?]) -> Int64 {
      let view = View(number: 0, members: leads.indices.map { OriginIndex(UInt32($0)) })
      var clock = MedianClock(promisedMilliseconds: promised)
      for (index, lead) in leads.enumerated() {
        guard let lead else { continue }
        clock.hear(OriginIndex(UInt32(index)), reading(Int64(Self.start) - 60_000, lead: lead), time(0))
      }
      clock.update(view, me: me, time(0, ahead: -60_000))
      return Int64(clock.time(time(0, ahead: -60_000)).wallMilliseconds) - Int64(Self.start)
    }
    let me = OriginIndex(0)
    #expect(start(me: me, leads: [nil, 60_000, 59_900]) == -350)
    #expect(start(me: nil, leads: [60_000, 60_000, 59_900]) == -250, "who is no member yet")
    #expect(start(me: me, leads: [nil, 60_000, 0]) == -60_000, "one alone may be wrong")
    // Unless this node has seen that time itself.
    let promised = Self.start - 5_000
    #expect(start(me: me, promised: promised, leads: [nil, 60_000]) == -250)
    #expect(start(me: me, promised: promised, leads: [nil, 3_660_000, nil]) == -5_250, "the third may say otherwise")
    #expect(start(me: me, promised: promised, leads: [nil, 3_660_000, 60_000, nil]) == -250)
    let wrong = Self.start + 3_600_000
    #expect(start(me: me, promised: wrong, leads: [nil, 60_000, 60_000]) == -250, "nor does one promise count alone")
  }

  /// It did not hear them for a second when they went back, and would stay ahead for as long as they are behind.
  @Test func whoHasSeenItLateComesBackToTheTimeOfMost() {
    var (clock, _) = clock(3, own: 0, others: [0, 0])
    let view = View(number: 0, members: [0, 1, 2].map { OriginIndex($0) })
    for (second, behind) in [(1, 750), (2, 1_250)] as [(UInt64, Int64)] {
      let now = time(second, ahead: -60_000)
      for place in [1, 2] as [UInt32] {
        clock.hear(OriginIndex(place), reading(Int64(now.wallMilliseconds), lead: 60_000 - behind), now)
      }
      clock.update(view, me: OriginIndex(0), now)
    }
    let behind = Int64(Self.start) + 2_000 - Int64(clock.time(time(2, ahead: -60_000)).wallMilliseconds)
    #expect((1_000...1_500).contains(behind))
  }

  /// Nobody is left who knows the time: each knows what it has promised.
  @Test(arguments: [1, 3]) func afterAllHaveStoppedTimeContinuesFromWhatWasPromised(members: Int) {
    let view = View(number: 0, members: (0..<members).map { OriginIndex(UInt32($0)) })
    var clocks = (0..<members).map { MedianClock(promisedMilliseconds: Self.start - UInt64($0) * 10) }
    for second in 0...200 as ClosedRange<UInt64> {
      let now = time(second, ahead: -60_000)
      for index in clocks.indices { clocks[index].update(view, me: OriginIndex(UInt32(index)), now) }
      for (index, reported) in clocks.map({ $0.reading(now) }).enumerated() {
        for other in clocks.indices where other != index {
          clocks[other].hear(OriginIndex(UInt32(index)), reported, now)
        }
      }
      for index in clocks.indices { clocks[index].update(view, me: OriginIndex(UInt32(index)), now) }
      let shown = clocks.map { Int64($0.time(now).wallMilliseconds) - Int64(Self.start) }
      let least = max(Int64(second) * 500 - 300, Int64(second) * 1_000 - 60_000)
      #expect(shown.allSatisfy { (least...least + 301).contains($0) }, "after \(second) s: \(shown)")
    }
  }

  /// Those that are wrong may be heard first.
  @Test func aClockIsHeldOnlyToWhatARightOneShowed() {
    var (clock, ahead) = clock(5, own: 0, others: [60_000, 60_000, nil, nil])
    #expect(ahead == 59_750)
    let view = View(number: 0, members: (0..<5).map { OriginIndex($0) })
    for place in [3, 4] as [UInt32] { clock.hear(OriginIndex(place), reading(Int64(Self.start) + 3_000), time(3)) }
    clock.update(view, me: OriginIndex(0), time(3))
    #expect(clock.time(time(3)) == time(3))
  }

  @Test func whatWasHeardLongAgoCountsNoMore() {
    var (clock, ahead) = clock(3, own: 10_000, others: [0, 0])
    #expect(ahead == 250)
    let view = View(number: 0, members: [0, 1, 2].map { OriginIndex($0) })
    clock.update(view, me: OriginIndex(0), time(599, ahead: 10_000))
    #expect(clock.time(time(599, ahead: 10_000)) == time(599, ahead: 250))
    clock.update(view, me: OriginIndex(0), time(700, ahead: 10_000))
    #expect(clock.time(time(700, ahead: 10_000)) == time(700, ahead: 10_000))
  }

  /// Whatever a system's clock can be set to, nothing is worked out from it that has no value.
  @Test(arguments: [1, 3].inDebugOnly(1)) func aClockMayShowAnything(members: Int) throws {
    let cluster = try VirtualCluster(nodes: members, seed: 3)
    let start = Int64(VirtualCluster.wallStartMilliseconds)
    for (index, shown) in [1_000, start, 9_000_000_000_000, 0, start].enumerated() {
      cluster.nodes[0].clockSkewMilliseconds = shown - start
      let symbol = try #require(Symbol("S\(index)"))
      cluster.submit([.instrument(Instrument(symbol: symbol))], to: 0)
      cluster.run(milliseconds: 3_000)
      #expect(cluster.nodes[0].halted == nil && cluster.nodes[0].replica.healthState == .sound)
    }
  }
}
