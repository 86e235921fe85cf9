import EventLog
import Primitives
import TestSupport
import Testing

@testable import OrderBook
@testable import Storage

/// Void entries that were truncated from a sealed log. They can be read back for resubmission, and can be queried.
@Suite(.takesTurns) struct VoidTests {
  @Test func anOldTailIsDroppedUnlessItIsStillNeeded() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 3)
    let batches = (0..<3).map { _ in log.batch(1) }
    let store = try directory.open()
    try store.log.commit(batches: batches)
    try store.log.commit(batches: [], ends: [(OriginIndex(1), 0)])
    for (id, sequence) in [(1, 7), (2, 12)] as [(Int, UInt64)] {
      try directory.tamper(
        "INSERT INTO void_orders VALUES (1, ?, ?)", [id, Dot(origin: OriginIndex(1), sequence: sequence)])
    }
    // The log is compacted, and the history tables reach, beyond all three.
    store.reader.note(
      base: LogBase(head: Head(sequence: 1, hash: .zero), stamp: batches[2].lastStamp), of: OriginIndex(0))
    store.reader.advanceAudit(to: HistoryState(position: batches[2].firstKey))
    for keepsVoid in [true, false] {
      _ = try store.history.prune(through: batches[1].lastStamp, unneeded: [], keepsVoid: keepsVoid, rowsMax: 100)
      #expect(try store.reader.batchCounts().aside == (keepsVoid ? 3 : 1))
      #expect(try (store.reader.voidOrder(account: AccountID(1), clientOrderID: ClientOrderID(1)) != nil) == keepsVoid)
      #expect(try store.reader.voidOrder(account: AccountID(1), clientOrderID: ClientOrderID(2)) != nil)
    }
  }

  @Test func aTailIsReadBack() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 3)
    let batches = (0..<5).map { _ in log.batch(1) }
    let other = log.batch(2)
    let store = try directory.open()
    try store.log.commit(batches: batches + [other])
    try store.log.commit(batches: [], ends: [(OriginIndex(1), 10)])
    #expect(
      try store.reader.voidBatches(of: OriginIndex(1), from: 11, through: 25).sealed == batches[2...].map(\.sealed))
    #expect(try store.reader.voidBatches(of: OriginIndex(2), from: 1, through: 25).isEmpty)
    for sequence in [UInt64(11), 15, 16, 25] {
      let batch = batches[Int(sequence - 1) / 5]
      let entry = batch.entries[Int(sequence - batch.firstSequence)]
      #expect(try store.reader.voidEntry(Dot(origin: OriginIndex(1), sequence: sequence)) == entry)
    }
    for sequence in [UInt64(1), 10, 26] {
      #expect(try store.reader.voidEntry(Dot(origin: OriginIndex(1), sequence: sequence)) == nil)
    }
    #expect(try store.recovered().batches.sealed == (batches[..<2] + [other]).map(\.sealed))
  }

  /// Who looks at a file beside the node that writes it sees the logs of origins that came later, if it looks again.
  @Test func aReaderSeesNewOrigins() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 3)
    let store = try directory.open()
    try store.log.commit(batches: [log.batch(1)])
    let reader = try Store.openReadOnly(directory: directory.path)
    #expect(reader.origins() == [OriginIndex(1)])
    try store.log.commit(batches: [log.batch(2)])
    try reader.refresh()
    #expect(reader.origins() == [OriginIndex(1), OriginIndex(2)])
  }

  /// What is not sent again is found by the id that its client gave it.
  @Test func aVoidOrderIsFoundByItsID() throws {
    let directory = try TemporaryDirectory()
    let ids = [ClientOrderID(7), ClientOrderID("seven")!, ClientOrderID(7)]
    let entries = ids.enumerated().map { place, id in
      let order = Order(
        instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(3), side: .buy, priceTicks: 5,
        quantityLots: 2, clientOrderID: id, clientTimeMilliseconds: 1_000)
      return Entry(stamp: Stamp(milliseconds: 1_000 + UInt64(place)), payload: .command(.order(order)))
    }
    var log = LogWriter(seed: 3)
    let first = log.batch(1)
    let batch = log.batch(1, entries)
    let store = try directory.open()
    try store.log.commit(batches: [first, batch])
    #expect(try store.reader.voidOrder(account: AccountID(3), clientOrderID: ids[0]) == nil)
    try store.log.commit(batches: [], ends: [(OriginIndex(1), first.lastSequence)])
    store.close()
    let again = try directory.open()
    func found(_ id: ClientOrderID, of account: UInt64 = 3) throws -> Dot? {
      try again.reader.voidOrder(account: AccountID(account), clientOrderID: id)
    }
    let last = Dot(origin: OriginIndex(1), sequence: batch.lastSequence)
    #expect(try found(ids[0]) == last, "the newest of that id")
    #expect(try found(ids[1]) == Dot(origin: last.origin, sequence: last.sequence - 1))
    #expect(try found(ids[1], of: 4) == nil)
    #expect(try found(ClientOrderID(8)) == nil)
    #expect(try found(.none) == nil)
  }

  /// A damaged batch is lost, those after it are not.
  @Test func aDamagedBatchIsLeftOut() throws {
    let directory = try TemporaryDirectory()
    var log = LogWriter(seed: 4)
    let batches = (0..<3).map { _ in log.batch(0) }
    let store = try directory.open()
    try store.log.commit(batches: batches)
    try store.log.commit(batches: [], ends: [(OriginIndex(0), 0)])
    store.close()
    try directory.tamper("UPDATE void_log SET bytes = bytes || x'00' WHERE first_sequence = 6")
    let again = try directory.open()
    let found = try again.reader.voidBatches(of: OriginIndex(0), from: 1, through: 15)
    #expect(found.sealed == [batches[0].sealed, batches[2].sealed])
    #expect(try again.reader.voidEntry(Dot(origin: OriginIndex(0), sequence: 7)) == nil)
  }

  /// An order that came again is found by the dot that its client knows.
  @Test func anOrderIsFoundByItsFirstDot() throws {
    let directory = try TemporaryDirectory()
    let store = try directory.open()
    let first = Dot(origin: OriginIndex(0), sequence: 9)
    let now = Dot(origin: OriginIndex(3), sequence: 1)
    let order = Order(
      instrument: Dot(origin: OriginIndex(0), sequence: 1), account: AccountID(7), side: .buy, priceTicks: 5,
      quantityLots: 2, firstDot: first)
    var tape = EventTape()
    tape.append(.accepted(order: now))
    tape.append(.rested(order: now, openLots: 2))
    var run = AppliedRun()
    run.append(
      dot: now, entry: Entry(stamp: Stamp(milliseconds: 5), payload: .command(.order(order))),
      events: tape.run(from: tape.start, to: tape.end))
    try store.history.writeHistory(run)
    let found = try store.reader.order(account: AccountID(7), firstDot: first)
    #expect(found?.dot == now && found?.order.firstDot == first && found?.status == .open)
    #expect(try store.reader.order(account: AccountID(8), firstDot: first) == nil)
    #expect(try store.reader.order(account: AccountID(7), firstDot: now) == nil)
    #expect(try store.reader.order(now)?.order == order)
  }
}
