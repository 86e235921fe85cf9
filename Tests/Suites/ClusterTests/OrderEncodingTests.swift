import EventLog
import Primitives
import RialtoClient
import Storage
import TestSupport
import Testing

@testable import OrderBook
@testable import ReadModel
@testable import Server

/// Every field of an order survives each of the order's seven encodings. The compiler cannot detect an encoding that
/// omits a new field.
///
/// A new property of `Order` makes `everyPropertyHasASample` fail. Set the property in `terms`, and the other tests
/// then report each encoding that loses it.
@Suite(.takesTurns) struct OrderEncodingTests {
  private static let stamp = Stamp(milliseconds: 1_700_000_000_000)
  private static let instruments = [1, 2].map { Dot(origin: OriginIndex(0), sequence: $0) }
  private static let dot = Dot(origin: OriginIndex(1), sequence: 1)

  private static let plain = Order(
    instrument: instruments[0], account: AccountID(1), side: .buy, priceTicks: 100, quantityLots: 10)

  /// Valid orders that differ in their terms. For each term, two of them differ in nothing else.
  private static let terms: [Order] = {
    let dated = plain.with { ($0.timeInForce, $0.expiry) = (.goodTillDate, Stamp(stamp.value + 1_000_000)) }
    let stop = plain.with { ($0.type, $0.stopPriceTicks) = (.stopLimit, 99) }
    let byValue = Order(instrument: plain.instrument, account: plain.account, side: .buy, quoteValue: 5_000)
    let full = Order(
      instrument: instruments[1], account: AccountID(77), side: .sell, timeInForce: .goodTillDate, priceTicks: 65_000,
      quantityLots: 900, selfTradePrevention: .decrement, postOnly: true, displayLots: 300, expiry: dated.expiry)
    // Some terms exclude each other, so no order has all.
    let fullStop = full.with {
      ($0.type, $0.postOnly, $0.stopPriceTicks) = (.stopLimit, false, 66_000)
      $0.protection = Protection(isTakeProfit: true, trailingBasisPoints: 300)
    }
    return [
      plain, dated, stop, byValue, full, fullStop,
      plain.with { $0.instrument = instruments[1] },
      plain.with { $0.account = AccountID(2) },
      plain.with { $0.side = .sell },
      plain.with { $0.timeInForce = .fillOrKill },
      plain.with { $0.selfTradePrevention = .decrement },
      plain.with { $0.postOnly = true },
      plain.with { $0.priceTicks = 101 },
      plain.with { $0.quantityLots = 11 },
      plain.with { $0.displayLots = 3 },
      dated.with { $0.expiry = Stamp($0.expiry.value + 1) },
      stop.with { $0.stopPriceTicks = 98 },
      stop.with { $0.protection.isTakeProfit = true },
      stop.with { $0.protection.trailingBasisPoints = 300 },
      byValue.with { $0.quoteValue = 5_001 },
    ]
  }()

  /// Each of `terms` without a name, with its client's name, and as its node sends it again.
  private static let samples = terms.flatMap { order -> [Order] in
    let named = order.with {
      ($0.clientOrderID, $0.clientTimeMilliseconds) = (ClientOrderID("sample")!, stamp.milliseconds - 70_000)
    }
    let again = named.with {
      $0.firstDot = Dot(origin: OriginIndex(7), sequence: 12_345)
      if order.isResubmittable { $0.voidAge = 0x1_0002_0003 }
    }
    return [order, named, again]
  }

  @Test func everyPropertyHasASample() {
    let values = Self.samples.flatMap {
      Array(Mirror(reflecting: $0).children) + Mirror(reflecting: $0.protection).children
    }
    #expect(!values.isEmpty)
    for (name, children) in Dictionary(grouping: values, by: { $0.label ?? "" }) {
      #expect(Set(children.map { "\($0.value)" }).count > 1, "no sample sets `\(name)`")
    }
  }

  @Test func everyEncodingKeepsEveryField() throws {
    var bookHashes: Set<Hash256> = []
    for order in Self.samples {
      // 1. The bytes of a request and of the log.
      #expect(try submitted(order) == .order(order), "request")
      #expect(try logged(order) == .command(.order(order)), "log")

      // 2. A packed entry takes all of an order or nothing.
      if let packed = PackedEntry(whole: .order(order), at: Self.dot, stamp: Self.stamp) {
        #expect(packed.order == order, "`fitsPacked` must be false")
      }

      // The client's time and the age only decide whether the book takes the order.
      let taken = order.with { ($0.clientTimeMilliseconds, $0.voidAge) = (0, 0) }
      // The first dot is a name: the book keeps it in an index, and a client knows it as the order's id.
      let shown = taken.with { $0.firstDot = .none }
      var book = MatchingEngine()
      let run = place(order, in: &book)

      // 3. The row in the history tables.
      let tables = try HistoryTables()
      try tables.store.history.writeHistory(run)
      let row = try #require(try tables.store.reader.order(Self.dot))
      #expect(row.rejectCause == nil && row.order == taken, "tables")

      // 4. The answer to a client.
      #expect(try answered(row) == shown, "`OrderDetail`")

      guard order.type != .market, order.timeInForce.rests else { continue }

      // 5. The book and its hash.
      let (resting, hash) = (book.order(Self.dot), book.bookHash())
      let isNew = bookHashes.insert(hash).inserted
      #expect(resting.map { Order($0) } == shown, "book")
      #expect(isNew, "the book hash lacks a field of \(order)")

      // 6. The snapshot.
      let copy = try restored(book)
      #expect(copy.order == resting && copy.hash == hash, "snapshot")

      // 7. The saved present.
      let readModel = ReadModelState()
      _ = readModel.apply(run)
      #expect(try ReadModelState(bytes: readModel.bytes).order(Self.dot)?.state.order == taken, "present")
    }
  }

  @Test func theFingerprintCoversEveryTermAndNoName() {
    #expect(Set(Self.terms.map(\.fingerprint)).count == Self.terms.count)
    #expect(Set(Self.samples.map(\.fingerprint)).count == Self.terms.count)
  }

  // MARK: Round trips

  private func submitted(_ order: Order) throws -> EngineCommand? {
    var (writer, writing, reading) = (ByteWriter(), CommandContext(), CommandContext())
    writer.write(command: .order(order), &writing)
    return try writer.bytes.decode { (reader) throws(CodecError) in
      try reader.readCommand(head: reader.readByte("kind"), &reading)
    }
  }

  private func logged(_ order: Order) throws -> Payload? {
    var batch = BatchBuilder(origin: Self.dot.origin, firstSequence: Self.dot.sequence)
    batch.append(.order(order), stamp: Self.stamp)
    let (_, entries) = try batch.canonicalBytes().withReader { (reader) throws(CodecError) in try reader.readBatch() }
    return entries.first?.payload
  }

  /// Defines the instruments, and then places the order.
  private func place(_ order: Order, in book: inout MatchingEngine) -> AppliedRun {
    var run = AppliedRun()
    let definitions = ["A", "B"].map { EngineCommand.instrument(Instrument(symbol: Symbol($0)!)) }
    for (command, dot) in zip(definitions + [.order(order)], Self.instruments + [Self.dot]) {
      let entry = Entry(stamp: Stamp(Self.stamp.value + UInt64(run.items.count)), payload: .command(command))
      var tape = EventTape()
      book.apply(command, at: dot, stamp: entry.stamp, into: &tape)
      run.append(dot: dot, entry: entry, events: tape.run(from: 0, to: tape.end))
    }
    return run
  }

  private func answered(_ state: OrderState) throws -> Order {
    var writer = ByteWriter()
    OrderDetail(state, as: state.name, Symbol("A"), isFinal: true).write(to: &writer)
    let detail = try writer.bytes.decode(OrderDetail.init(from:))
    var order = Order(
      instrument: detail.instrument, account: detail.account, side: detail.side, type: detail.type,
      timeInForce: detail.timeInForce, priceTicks: detail.priceTicks, quantityLots: detail.quantityLots,
      selfTradePrevention: detail.selfTradePrevention, postOnly: detail.postOnly, stopPriceTicks: detail.stopPriceTicks,
      displayLots: detail.displayLots, expiry: detail.expiry, clientOrderID: detail.clientOrderID)
    (order.quoteValue, order.protection) = (detail.quoteValue, detail.protection)
    return order
  }

  private func restored(_ book: borrowing MatchingEngine) throws -> (order: RestingOrder?, hash: Hash256) {
    var writer = PieceWriter(pieceBytes: 1 << 12)
    book.write(to: &writer)
    return try Array(writer.finish().joined()).decode { (reader) throws(CodecError) in
      var copy = try MatchingEngine(from: &reader)
      return (copy.order(Self.dot), copy.bookHash())
    }
  }
}

extension Order {
  fileprivate func with(_ change: (inout Order) -> Void) -> Order {
    var order = self
    change(&order)
    return order
  }
}
