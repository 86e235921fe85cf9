import NIOCore
import Primitives
import TestSupport
import Testing

@testable import Replica
@testable import Server

/// The window of commands in flight at one of 48 writers, where the smallest window is 128 commands.
@Suite(.takesTurns) struct OrderWindowTests {
  private var window = OrderWindow()
  private var round = RoundState()
  private var now = NIODeadline.uptimeNanoseconds(1)

  init() {
    round.gossipingWriters = 48
    window.note(round, at: now)
  }

  private mutating func send(of waiting: Int) -> Int {
    let count = window.room(for: waiting, at: now)
    window.noteTaken(count)
    round.newest = Stamp(round.newest.value + 1)
    window.note(round, at: now)
    return count
  }

  private mutating func finalize(afterMilliseconds time: Int) {
    (now, round.applied) = (now + .milliseconds(Int64(time)), round.newest)
    window.note(round, at: now)
  }

  /// The size of the tenth batch, while 1,000 commands wait.
  private mutating func settle(milliseconds: (Int) -> Int) -> Int {
    var count = 0
    for _ in 0..<10 {
      count = send(of: 1_000)
      finalize(afterMilliseconds: milliseconds(count))
    }
    return count
  }

  @Test mutating func followsTheSpeedOfTheCluster() {
    let sizes = [settle { $0 }, settle { 2 * $0 }, settle { $0 / 10 }, settle { 100 * $0 }]
    #expect(sizes == [400, 200, 1_000, 128])
  }

  @Test mutating func distanceIsNoOverload() {
    let size = settle { _ in 600 }
    #expect(size == 1_000)
  }

  @Test mutating func aWriterThatIsCutOffTakesOrdersAgain() {
    let sent = send(of: 1_000)
    #expect(sent == 128 && window.hold(1_000, at: now) == now + OrderWindow.stall)
    now = now + OrderWindow.stall
    #expect(window.hold(1_000, at: now) == nil && window.room(for: 1_000, at: now) == 1_000)
  }

  @Test mutating func aFloodDoesNotFillTheQueue() {
    _ = send(of: 16_000)
    #expect(window.hold(14_000, at: now) == now + OrderWindow.stall)
    #expect(window.hold(17_000, at: now) == nil && window.room(for: 17_000, at: now) == 17_000 - 8_192)
  }

  @Test mutating func aSmallClusterHasNoWindow() {
    #expect(window.room(for: 16_000, at: now) == 2_000)
    window.note(RoundState(), at: now)
    #expect(window.room(for: 16_000, at: now) == 16_000)
  }
}
