import Primitives
import TestSupport
import Testing

@testable import Server

/// How a node decides whether its state is current or stale, on a clock that the test controls.
@Suite(.takesTurns) struct FreshnessTests {
  private final class Node {
    var freshness = Freshness()
    var now: Int64 = 1_000_000
    var hasProbed = false
    /// How far the heartbeats that it reads are behind.
    var timeLag: Int64 = 0
    private var final = Stamp.zero

    /// It begins current.
    init() { run(100, finalLag: 0) }

    var isCurrent: Bool { freshness.remaining(at: now) != nil }

    /// - Parameter finalLag: the age of the stamps that become final; nil if none does.
    func run(_ milliseconds: Int64, finalLag: Int64? = nil, writes: Bool = true, isInStep: Bool = false) {
      for _ in 0..<milliseconds / 100 {
        now += 100
        if let finalLag { final = max(Stamp(final.value + 1), Stamp(milliseconds: UInt64(now - finalLag))) }
        freshness.observe(
          final: final, time: Stamp(milliseconds: UInt64(now - timeLag)), writes: writes,
          inStepAt: isInStep ? now : nil, now: now
        )
        hasProbed = hasProbed || freshness.probe != nil
      }
    }
  }

  private let node = Node()

  @Test func anIdleNodeStaysCurrentWithoutAsking() {
    node.run(60_000, isInStep: true)
    #expect(node.isCurrent && !node.hasProbed)
  }

  @Test func aNodeThatHearsNothingAsksAndIsStaleAfterTwoSeconds() {
    node.run(1_900)
    #expect(node.isCurrent && node.hasProbed)
    node.run(100)
    #expect(!node.isCurrent && node.freshness.hasProbeFailed(at: node.now))
    node.run(100, finalLag: 50)
    #expect(node.isCurrent && node.freshness.probe == nil)
  }

  @Test(arguments: [true, false]) func lateProgressCountsOnlyAtAWriter(writes: Bool) {
    node.run(10_000, finalLag: 4_000, writes: writes)
    #expect(node.isCurrent == writes)
  }

  @Test func aTimeThatOldHeartbeatsSetBackProvesNothing() {
    node.run(100, finalLag: 0)
    (node.now, node.timeLag) = (node.now + 6_000, 6_000)
    #expect(node.freshness.shortfall(of: Stamp(milliseconds: UInt64(node.now - 6_000)), at: node.now) == 6_000)
    node.run(4_000, finalLag: 6_000, writes: false)
    #expect(!node.isCurrent)
    node.run(2_000, finalLag: 6_000, writes: false)
    #expect(node.isCurrent, "a time that stays back is the cluster's")
  }

  @Test func messagesThatWaitedDuringAPauseProveNothing() {
    node.now += 30_000
    #expect(!node.isCurrent && !node.freshness.hasProbeFailed(at: node.now))
    node.run(300, finalLag: 30_000, isInStep: true)
    #expect(!node.isCurrent && node.hasProbed)
    node.run(1_000, isInStep: true)
    #expect(node.isCurrent)
  }
}
