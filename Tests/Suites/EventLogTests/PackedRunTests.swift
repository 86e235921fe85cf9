import Primitives
import TestSupport
import Testing

@testable import EventLog
@testable import OrderBook

/// A run stores entries and events in packed form. It must return the same values as plain arrays would.
@Suite(.takesTurns) struct PackedRunTests {
  private static func event(_ random: inout RandomPayloads) -> EngineEvent {
    let (dot, other, lots, open) = (random.dot(), random.dot(), random.signed(), random.signed())
    let fill = Fill(
      instrument: random.dot(), maker: dot, taker: other, takerSide: .sell, priceTicks: random.signed(),
      quantityLots: lots, makerOpenLots: open, takerOpenLots: random.signed())
    let events: [EngineEvent] = [
      .accepted(order: dot), .waiting(order: dot, openLots: open), .triggered(order: dot),
      .rested(order: dot, openLots: open), .refreshed(order: dot, visibleLots: lots), .filled(fill), .filled(fill),
      .cancelled(order: dot, reason: .selfTrade, openLots: open), .expired(order: dot, openLots: open),
      .reduced(order: dot, lots: lots, openLots: open),
      .amended(order: dot, by: other, priceTicks: random.signed(), openLots: open, reducedLots: lots),
      .rejected(entry: dot, reason: .notOpen, order: other), .instrumentDefined(entry: dot),
      .sized(order: dot, quantityLots: lots), .done(entry: dot), .tracking(order: dot), .held(order: dot),
      .released(order: dot), .adjusted(order: dot, priceTicks: lots, openLots: open, reducedLots: lots),
    ]
    return events[random.generator.pick(0...events.count - 1)]
  }

  @Test(arguments: UInt64(1)...40) func givesBackWhatItTook(seed: UInt64) {
    var random = RandomPayloads(seed: seed)
    let builder = random.builder()
    let entries = Array(builder.entries)
    var events = entries.map { _ in (0..<random.generator.below(4)).map { _ in Self.event(&random) } }
    var (run, copy) = (AppliedRun(), AppliedRun())
    for first in stride(from: 0, to: entries.count, by: 3) {
      let places = first..<min(first + 3, entries.count)
      var tape = EventTape()
      var ends: [Int] = []
      for index in places {
        for event in events[index] { tape.append(event) }
        ends.append(Int(tape.end - tape.start))
      }
      ends.withUnsafeBufferPointer {
        run.append(builder.entries, at: places, tape: tape.run(from: tape.start, to: tape.end), ends: $0)
      }
    }
    for index in entries.indices {
      let dot = Dot(origin: builder.origin, sequence: builder.firstSequence + UInt64(index))
      copy.append(dot: dot, entry: entries[index], events: events[index])
    }
    #expect(run.items.map(\.entry) == entries && run.items == copy.items && run.events == copy.events)

    let index = random.generator.pick(0...entries.count - 1)
    if let last = events[index].last, let first = events[index].firstIndex(of: last) {
      run.removeEvent(at: index) { $0 == last }
      events[index].remove(at: first)
    }
    #expect(entries.indices.map { Array(run.events(at: $0)) } == events)
    var (found, expected): ([StoredFill], [StoredFill]) = ([], [])
    run.forEachFill { found.append(StoredFill($0, number: 0, stamp: $1)) }
    for (entry, events) in zip(entries, events) {
      for case .filled(let fill) in events { expected.append(StoredFill(fill, number: 0, stamp: entry.stamp)) }
    }
    #expect(found == expected)
  }
}
