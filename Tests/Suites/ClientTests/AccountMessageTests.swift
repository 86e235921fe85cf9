import OrderBook
import Primitives
import Testing

@testable import RialtoClient
@testable import TestSupport

extension RandomMessages {
  mutating func quantity() -> UInt128 { UInt128(number()) << 64 | UInt128(number()) }

  mutating func accountOrder() -> AccountOrder {
    AccountOrder(
      detail: detail(withFills: false), filledValue: quantity(), preventedLots: lots(), triggered: stamp(),
      changed: stamp(), refersTo: dotOrNone())
  }

  mutating func accountTrade() -> AccountTrade {
    AccountTrade(
      number: number(), stamp: stamp(), order: dot(), counterparty: dot(), side: flag() ? .buy : .sell,
      isMaker: flag(), priceTicks: signed(), quantityLots: lots())
  }

  mutating func accountEntry() -> AccountEntry {
    AccountEntry(
      entry: dot(), stamp: stamp(),
      events: list {
        let kind = AccountEvent.Kind.allCases[$0.random.pick(0...7)]
        return AccountEvent(
          kind, $0.accountOrder(), lots: $0.lots(), trade: kind == .traded ? $0.accountTrade() : nil)
      }, rejection: flag() ? RejectCause.allCases[random.pick(0...19)] : nil, target: dotOrNone(), isTruncated: flag())
  }

  mutating func accountUpdate() -> AccountUpdate {
    flag()
      ? .entries(list { $0.accountEntry() })
      : .open(list { $0.accountOrder() }, isTruncated: flag(), trades: number(), through: stamp())
  }

  mutating func storedFill() -> StoredFill {
    StoredFill(
      number: number(), instrument: dot(), maker: dot(), taker: dot(), priceTicks: signed(), quantityLots: lots(),
      takerSide: flag() ? .buy : .sell, stamp: stamp())
  }

  mutating func window() -> HistoryWindow {
    HistoryWindow(
      first: number(), since: number(max: HistoryWindow.timeMax), until: number(max: HistoryWindow.timeMax),
      count: random.pick(1...HistoryWindow.countMax))
  }

  mutating func historyQuery() -> HistoryQuery {
    switch random.below(6) {
    case 0: .order(reference())
    case 1: .orders(instrument: dot(), window())
    case 2: .accountTrades(instrument: dot(), order: dotOrNone(), window())
    case 3: .trades(instrument: dot(), window())
    case 4: .checkpoints(through: number())
    default: .holdings
    }
  }

  mutating func historyAnswer() -> HistoryAnswer {
    switch random.below(6) {
    case 0: .order(flag() ? accountOrder() : nil, list { $0.accountTrade() })
    case 1: .orders(list { $0.accountOrder() })
    case 2: .accountTrades(list { $0.accountTrade() })
    case 3: .trades(list { $0.storedFill() })
    case 4:
      .checkpoints(
        Array(
          list {
            CheckpointHashes(
              number: $0.number(), fills: $0.number(), hash: $0.hash(), bookHash: $0.hash(), logHash: $0.hash(),
              fillsHash: $0.hash())
          }.prefix(CheckpointHashes.countMax)))
    default:
      .holdings(
        list {
          AccountHolding(
            instrument: $0.dot(), boughtLots: $0.quantity(), boughtValue: $0.quantity(), soldLots: $0.quantity(),
            soldValue: $0.quantity())
        }, through: number())
    }
  }
}

/// The encoding of an account's final orders and trades, which are sent inside inspection messages.
@Suite(.takesTurns) struct AccountMessageTests {
  /// Encodes, decodes, and cuts and alters the bytes: whatever comes of that is refused or has the one encoding.
  private func check<Message: Equatable>(
    _ message: Message, _ bytes: (Message) -> [UInt8], _ decode: ([UInt8]) throws(CodecError) -> Message, _ seed: UInt64
  ) throws {
    let encoded = bytes(message)
    #expect(try decode(encoded) == message, "seed \(seed)")
    var random = SeededGenerator(seed: seed)
    #expect(throws: CodecError.self, "seed \(seed)") { _ = try decode(encoded + [0]) }
    #expect(throws: CodecError.self, "seed \(seed)") { _ = try decode(Array(encoded.dropLast())) }
    for _ in 0..<4 {
      var altered = encoded
      altered[random.pick(0...altered.count - 1)] ^= 1 << UInt8(random.below(8))
      if let other = try? decode(altered) { #expect(bytes(other) == altered, "seed \(seed)") }
    }
  }

  @Test func everyMessageHasOneEncoding() throws {
    for seed in 1...400 as ClosedRange<UInt64> {
      var random = RandomMessages(seed: seed)
      try check(random.accountUpdate(), \.bytes, AccountUpdate.init(bytes:), seed)
      try check(
        TapeUpdate(through: random.number(), trades: random.list { $0.storedFill() }), \.bytes, TapeUpdate.init(bytes:),
        seed)
      try check(random.historyQuery(), \.bytes, HistoryQuery.init(bytes:), seed)
      try check(random.historyAnswer(), \.bytes, HistoryAnswer.init(bytes:), seed)
    }
  }

  /// Orders are written without the coder that reads them.
  @Test func anOrderKeepsItsOptionalFields() throws {
    for seed in 1...100 as ClosedRange<UInt64> {
      var random = RandomMessages(seed: seed)
      var order = random.accountOrder()
      (order.detail.quoteValue, order.detail.instrument) = (random.flag() ? random.signed() : 0, random.dotOrNone())
      let update = AccountUpdate.open([order], isTruncated: false, trades: 0, through: .zero)
      try check(update, \.bytes, AccountUpdate.init(bytes:), seed)
    }
  }

  /// The longest ones fit into a frame.
  @Test func theLongestFit() throws {
    let most = Int64.max
    let last = Dot(origin: OriginIndex(UInt32(Limits.originsMax - 1)), sequence: 1 << 44)
    var detail = OrderDetail(
      dot: last, stamp: Stamp(.max), clientOrderID: ClientOrderID(String(repeating: "x", count: 36))!,
      symbol: Symbol(String(repeating: "X", count: Limits.symbolBytesMax))!, account: AccountID(.max), side: .buy,
      type: .limit, timeInForce: .goodTillDate, priceTicks: Limits.priceTicksMax, quantityLots: Limits.quantityLotsMax,
      stopPriceTicks: Limits.priceTicksMax, displayLots: Limits.quantityLotsMax, expiry: Stamp(.max),
      openLots: Limits.quantityLotsMax, filledLots: Limits.quantityLotsMax, status: .open, fillsOmitted: 0)
    (detail.quoteValue, detail.instrument) = (.min, last)
    let order = AccountOrder(
      detail: detail, filledValue: .max, preventedLots: most, triggered: Stamp(.max), changed: Stamp(.max),
      refersTo: last)
    var trade = AccountTrade(
      number: .max, stamp: Stamp(.max), order: last, counterparty: last, side: .buy, isMaker: true,
      priceTicks: Limits.priceTicksMax, quantityLots: most)
    trade.feeRate = FeeRate(billionths: FeeRate.billionthsMax)!
    let entry = AccountEntry(
      entry: last, stamp: Stamp(.max), events: [AccountEvent(.traded, order, lots: most, trade: trade)],
      rejection: .stale, target: last)
    let entries = AccountUpdate.entries(Array(repeating: entry, count: AccountUpdate.eventsMax))
    #expect(entries.bytes.count <= ClientLimits.inspectionBytesMax)
    let orders = HistoryAnswer.orders(Array(repeating: order, count: HistoryWindow.countMax))
    #expect(orders.bytes.count <= ClientLimits.inspectionBytesMax)

    // An order of a list has no quote value and no date. If it has traded, it refers to no other.
    var listed = order
    (listed.detail.quoteValue, listed.detail.expiry, listed.refersTo) = (0, .zero, .none)
    listed.detail.protection = Protection(isTakeProfit: true, trailingBasisPoints: 2_000)
    (listed.detail.trackingStamp, listed.detail.listClientID) = (Stamp(.max), detail.clientOrderID)
    let page = HistoryAnswer.orders(Array(repeating: listed, count: HistoryWindow.countMax))
    #expect(page.bytes.count <= ClientLimits.inspectionBytesMax)
    listed.detail.extremeTicks = Limits.priceTicksMax
    let open = QueryAnswer.orders(
      Array(repeating: listed.detail, count: ClientLimits.ordersPerPageMax), isTruncated: true)
    #expect(open.bytes.count <= ClientLimits.inspectionBytesMax)
    var traded = entry
    traded.events[0].order = listed
    let update = AccountUpdate.entries(Array(repeating: traded, count: AccountUpdate.eventsMax))
    #expect(update.bytes.count <= ClientLimits.inspectionBytesMax)
    #expect(try AccountUpdate(bytes: AccountUpdate.entries([traded]).bytes) == .entries([traded]))
  }

  @Test func orderNumbersAreNames() {
    let dot = Dot(origin: OriginIndex(2), sequence: 2_003)
    #expect(dot.orderNumber == 131_268_610 && Dot(orderNumber: 131_268_610) == dot)
    #expect(Dot(orderNumber: 65_535) == nil)
  }

  /// For ever, as those of the frames.
  @Test func goldenBytes() throws {
    let trade = AccountTrade(
      number: 300, stamp: Stamp(2), order: Dot("0-1")!, counterparty: Dot("1-4")!, side: .sell, isMaker: true,
      priceTicks: -1, quantityLots: 5)
    #expect(HistoryAnswer.accountTrades([trade]).bytes.hex == "0301ac020200010104030105")
    #expect(HistoryQuery.order(.dot(Dot("3-300")!)).bytes.hex == "ff010103ac02")
    #expect(HistoryQuery.order(.client(ClientOrderID("a")!)).bytes.hex == "ff01020161")
    let window = HistoryWindow(first: 1, since: 2, until: 3, count: 4)
    #expect(HistoryQuery.orders(instrument: Dot("0-1")!, window).bytes.hex == "ff02000101020304")
    #expect(HistoryQuery.holdings.bytes.hex == "ff05")
    #expect(HistoryQuery.checkpoints(through: 300).bytes.hex == "ff06ac02")
    #expect(TapeUpdate(through: 300).bytes.hex == "ac0200")
    #expect(
      AccountUpdate.open([], isTruncated: false, trades: 300, through: Stamp(5)).bytes.hex == "010000ac0205")
    let entry = AccountEntry(entry: Dot("0-7")!, stamp: Stamp(9), rejection: .notOpen, target: Dot("0-2")!)
    #expect(AccountUpdate.entries([entry]).bytes.hex == "020100070900" + "09000200")
  }
}
