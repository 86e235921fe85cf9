import Oracle
import Primitives
import TestSupport
import Testing

@testable import OrderBook

/// The engine's fast path and its general path produce the same book, the same events and the same rollbacks.
@Suite(.takesTurns) struct UsualEntriesTests {
  /// A rollback target: the state of the flow, and one mark for each engine, because the engines keep different numbers
  /// of undo records.
  private struct Point {
    var short: UInt64
    var long: UInt64
    var flow: MarketFlow
  }

  @Test(arguments: [UInt64(1), 2, 3, 4].inDebugOnly(1)) func bothWaysAreOne(seed: UInt64) throws {
    var flow = MarketFlow(seed: seed)
    var short = MatchingEngine()
    var long = MatchingEngine()
    var shortTape = EventTape()
    var longTape = EventTape()
    short.tracksChangedLevels = true
    long.tracksChangedLevels = true
    var points = [Point(short: short.undoMark, long: long.undoMark, flow: flow)]
    for step in 0..<6_000 {
      let entry = flow.next()
      shortTape.removeAll()
      longTape.removeAll()
      short.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &shortTape)
      // No entry is quiet enough for the short way.
      long.quietEnd = 0
      long.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &longTape)
      let events = shortTape.all
      try #require(events == longTape.all, "step \(step) of seed \(seed): \(entry)")
      points.append(Point(short: short.undoMark, long: long.undoMark, flow: flow))
      guard step % 20 == 19 else { continue }
      if flow.generator.chance(1, of: 2) {
        let index = flow.generator.pick(0...points.count - 1)
        short.rollback(to: points[index].short)
        long.rollback(to: points[index].long)
        // From there on other entries come.
        let generator = flow.generator
        flow = points[index].flow
        flow.generator = generator
        points.removeSubrange((index + 1)...)
      }
      short.checkInvariants()
      let hash = short.bookHash()
      try #require(hash == long.bookHash(), "step \(step) of seed \(seed)")
      let changes = short.takeChangedLevels()
      try #require(changes == long.takeChangedLevels(), "step \(step) of seed \(seed)")
      if step % 200 == 199, let last = points.last {
        short.settle(through: last.short)
        long.settle(through: last.long)
        short.checkInvariants()
        points = [last]
      }
    }
    // The short way was taken: it leaves fewer records.
    let (few, many) = (short.undoMark, long.undoMark)
    #expect(few * 10 < many * 9)
  }

  /// The accumulated counts of a test's runs.
  private struct Tally {
    var entries = 0
    /// Entries by the kind of their newest undo record.
    var records: [UndoKind: Int] = [:]
    /// Likewise, of orders with client order ids.
    var named: [UndoKind: Int] = [:]
    /// How often the window of prices was found elsewhere.
    var windows = 0
  }

  /// Applies the entries to the engine and to the oracle; what differs first, or nil. Now and then the engine has been
  /// ahead, and comes back.
  private static func difference(_ entries: [Entry], _ tally: inout Tally) -> String? {
    var engine = MatchingEngine()
    var oracle = Oracle()
    var tape = EventTape()
    var base = engine.ladder[0].base
    for (position, entry) in entries.enumerated() {
      if position % 100 == 50 {
        let mark = engine.undoMark
        for later in entries[position...].prefix(700) {
          engine.apply(later.command, at: later.dot, stamp: later.stamp, into: &tape)
        }
        _ = engine.bookHash()
        engine.rollback(to: mark)
      }
      tape.removeAll()
      engine.apply(entry.command, at: entry.dot, stamp: entry.stamp, into: &tape)
      tally.entries += 1
      let newest = engine.undoLog[engine.undoMark - 1]
      tally.records[newest.kind, default: 0] += 1
      if [.placed, .cancelled, .replaced].contains(newest.kind), engine.orders[newest.slot].clientRecord != noSlot {
        tally.named[newest.kind, default: 0] += 1
      }
      if engine.ladder[0].base != base { tally.windows += 1 }
      base = engine.ladder[0].base
      let expected = oracle.apply(entry.command, at: entry.dot, stamp: entry.stamp)
      if tape.all != expected { return "\(entry.dot) gave \(tape.all), the oracle \(expected)" }
      if position % 500 == 499 { engine.settle(through: engine.undoMark) }
      guard position % 50 == 49 || position == entries.count - 1 else { continue }
      if let broken = engine.brokenInvariant { return "after \(entry.dot): \(broken)" }
      if let text = OracleComparison.differenceInState(&engine, oracle) { return "after \(entry.dot): \(text)" }
    }
    return nil
  }

  /// The other tests with the oracle hardly ever go the short way.
  @Test func theShortWayIsRight() {
    var tally = Tally()
    let failure = explore(
      "market", seeds: (60_001...60_004).inDebugOnly(1), problem: { entries, _ in Self.difference(entries, &tally) },
      entries: { seed in
        var flow = MarketFlow(seed: seed)
        return flow.entries(7_500)
      })
    #expect(failure == nil, "\(failure ?? "")")
    if failure != nil { return }
    // Only the short way leaves these records.
    for (kind, share) in [(UndoKind.placed, 4), (.cancelled, 12), (.replaced, 40)] {
      #expect(tally.records[kind, default: 0] * share > tally.entries, "\(kind): \(tally)")
      #expect(tally.named[kind, default: 0] * 2 > tally.records[kind, default: 0], "\(kind): \(tally)")
    }
    #expect(tally.windows > 0, "\(tally)")
  }
}
