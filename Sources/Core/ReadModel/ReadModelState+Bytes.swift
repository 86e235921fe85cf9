import DequeModule
import OrderBook
import Primitives

/// The encoding of the read model, as a node saves it with each snapshot, and sends it to a node that lacks it.
///
/// ```
/// model     "rialto.present.1", position, entries, fills, seeded entries, [beginning], markets, accounts, SHA-256
/// market    dot, symbol, flags u8 (1 has traded, 2 funded), [first stamp], last forgotten trade,
///           trades (if funded, each with its two fee rates), for each length: is-cut u8, candles
/// account   number, [first stamp], entry of its last forgotten order, last trade, holdings, open orders
/// order     the entry that changed it last, terms, state, [protection, held u8, tracking stamp], [list]
/// list      stamp, client id, the client ids of its orders
/// ```
/// An order's post-only byte says whether it has protection (2), and whether its list follows (4): only one order of a
/// list has it. A trade's side byte also has the roles of maker (× 2) and taker (× 16). Pending orders count as open.
///
/// Numbers are varints, and lists begin with their length. Closed orders are left out, and all but an instrument's last
/// `Bounds.fillsOfInstrument` trades. Unlike those of a snapshot, these bytes differ from node to node.
extension ReadModelState {
  private static let tag = Array("rialto.present.1".utf8)

  /// - Complexity: O(open orders + accounts + candles).
  var bytes: [UInt8] {
    var out = ByteWriter()
    out.write(Self.tag)
    out.writeVarint(position.stamp.value)
    out.write(position.origin)
    out.writeVarint(entries)
    out.writeVarint(fills)
    out.writeVarint(entriesSeeded)
    out.writeOptional(beginning) { $0.write($1) }
    out.writeList(markets) { write($1, to: &$0) }
    out.writeList(0..<orders.owners.count) { write(owner: $1, to: &$0) }
    out.write(SHA256().hash(out.bytes))
    return out.bytes
  }

  package convenience init(bytes: [UInt8]) throws(CodecError) {
    self.init()
    try bytes.withReader { (reader) throws(CodecError) in
      try read(&reader)
      guard try reader.readHash("hash") == SHA256().hash(Array(bytes.dropLast(Hash256.byteCount))) else {
        throw .invalid(field: "hash")
      }
      try reader.expectEnd()
    }
    seal()
  }

  private func read(_ reader: inout ByteReader) throws(CodecError) {
    guard try reader.readBytes(Self.tag.count, "tag") == Self.tag else { throw .invalid(field: "tag") }
    position = OrderKey(stamp: try reader.readStamp(), origin: try reader.readOrigin("origin"))
    (entries, fills) = (
      try reader.readVarint("entries", max: .max >> 2), try reader.readVarint("fills", max: .max >> 2)
    )
    entriesSeeded = try reader.readVarint("seeded entries")
    if try reader.readFlag("has beginning") { beginning = try reader.readMark() }
    for _ in 0..<(try reader.readCount("markets", max: Limits.instrumentsMax)) { try readMarket(&reader) }
    for _ in 0..<(try reader.readCount("accounts", max: .max)) { try readOwner(&reader) }
  }

  // MARK: Markets

  private func write(_ market: MarketRecord, to out: inout ByteWriter) {
    out.write(market.dot)
    out.writePrefixed(market.symbol.utf8)
    let flags: UInt8 = (market.firstStamp == nil ? 0 : 1) | (market.isFunded ? 2 : 0)
    out.write(flags)
    if let stamp = market.firstStamp { out.writeVarint(stamp.value) }
    var recent = market.recent
    while recent.fills.count > bounds.fillsOfInstrument { recent.forgetOldest() }
    out.write(recent.forgotten)
    out.writeList(recent.fills) { out, trade in
      out.write(trade)
      if market.isFunded { out.writeFields(trade.fill.fees.maker, trade.fill.fees.taker) }
    }
    for length in CandleLength.allCases {
      let series = market.series(length)
      out.write(series.isCut)
      out.writeList(series.candles) { $1.write(to: &$0) }
    }
  }

  private func readMarket(_ reader: inout ByteReader) throws(CodecError) {
    let dot = try reader.readDot("instrument")
    let (symbol, flags) = (try reader.readSymbol(), try reader.readFlags("market flags", known: 3))
    define(dot, symbol, isFunded: flags & 2 != 0)
    let slot = markets.count - 1
    if flags & 1 != 0 { markets[slot].firstStamp = try reader.readStamp() }
    markets[slot].recent.forgotten = try reader.readMark()
    for _ in 0..<(try reader.readCount("trades", max: bounds.fillsOfInstrument)) {
      var trade = try reader.readTrade(of: dot)
      if flags & 2 != 0 { trade.fill.fees = try FillFees(maker: reader.readField(), taker: reader.readField()) }
      markets[slot].recent.add(trade)
      fillsKept += 1
    }
    for length in CandleLength.allCases {
      let isCut = try reader.readFlag("is cut")
      let candles: [Candle] = try reader.readList("candles", max: length.keptMax)
      markets[slot].restore(MarketRecord.Series(candles: Deque(candles), isCut: isCut), length)
    }
  }

  // MARK: Accounts

  private func write(owner slot: Int, to out: inout ByteWriter) {
    let owner = orders.owners[slot]
    let slots = orders.slots(of: slot)
    func hasEnded(_ slot: Int) -> Bool { orders.records[slot].state.status.isTerminal }
    out.writeVarint(owner.account.value)
    out.writeOptional(owner.firstStamp) { $0.writeVarint($1.value) }
    out.writeVarint(
      max(owner.forgottenEntry, slots.first(where: hasEnded).map { orders.links[$0].changedEntry } ?? 0))
    out.write(owner.lastFill)
    out.writeList(holdings.of(slot)) { out, holding in
      out.write(holding.instrument)
      for sum in [holding.boughtLots, holding.boughtValue, holding.soldLots, holding.soldValue] {
        out.writeQuantity(sum)
      }
    }
    var written: Set<UInt32> = []
    out.writeList(slots.reversed().filter { !hasEnded($0) }) { out, slot in
      let list = orders.links[slot].list
      out.writeVarint(orders.links[slot].changedEntry)
      out.write(open: orders.records[slot], list != noSlot && written.insert(list).inserted ? orders.lists[list] : nil)
    }
  }

  private func readOwner(_ reader: inout ByteReader) throws(CodecError) {
    let account = AccountID(try reader.readVarint("account"))
    let owner = orders.makeOwner(account)
    if try reader.readFlag("has placed") { orders.owners[owner].firstStamp = try reader.readStamp() }
    orders.owners[owner].forgottenEntry = try reader.readVarint("forgotten entry")
    orders.owners[owner].lastFill = try reader.readMark()
    for _ in 0..<(try reader.readCount("holdings", max: Limits.instrumentsMax)) {
      let holding = Holding(
        instrument: try reader.readDot("instrument"), boughtLots: try reader.readQuantity("bought lots"),
        boughtValue: try reader.readQuantity("bought value"), soldLots: try reader.readQuantity("sold lots"),
        soldValue: try reader.readQuantity("sold value"))
      guard let market = market(holding.instrument) else { throw .invalid(field: "instrument") }
      holdings.put(holding, owner: owner, market: market)
    }
    var lists: [ListState] = []
    for _ in 0..<(try reader.readCount("open orders", max: .max)) {
      let entry = try reader.readVarint("changed entry")
      let order = try reader.readOpenOrder(of: account, &lists)
      guard !order.state.status.isTerminal, orders.slot(of: order.state.dot) == nil else {
        throw .invalid(field: "order")
      }
      _ = orders.add(order, owner: owner, changedEntry: entry)
    }
    for list in lists {
      for member in list.orders.compactMap({ order($0)?.state }) {
        guard member.order.account == account, member.order.protection.list(of: member.dot) == list.dot,
          member.order.protection.listKind == list.kind
        else { throw .invalid(field: "list") }
      }
      add(list)
    }
  }
}

extension ByteWriter {
  fileprivate mutating func write(_ mark: TradeMark) {
    writeVarint(mark.number)
    writeVarint(mark.stamp.value)
  }

  /// Without its instrument.
  fileprivate mutating func write(_ trade: OwnedFill) {
    write(TradeMark(trade.fill))
    write(trade.fill.maker)
    write(trade.fill.taker)
    writeSigned(trade.fill.priceTicks)
    writeSigned(trade.fill.quantityLots)
    let (maker, taker) = (trade.maker.role?.rawValue ?? 0, trade.taker.role?.rawValue ?? 0)
    write(trade.fill.takerSide.rawValue | maker << 1 | taker << 4)
    for owner in [trade.maker, trade.taker] {
      writeVarint(owner.account.value)
      write(owner.order)
    }
  }

  /// Without its account, and without what only an ended order has.
  fileprivate mutating func write(open final: FinalOrder, _ list: ListState?) {
    let (state, order) = (final.state, final.state.order)
    write(order.instrument)
    write(order.side.rawValue)
    write(order.type.rawValue)
    write(order.timeInForce.rawValue)
    writeSigned(order.priceTicks)
    writeSigned(order.quantityLots)
    write(order.selfTradePrevention.rawValue)
    let flags: UInt8 = (order.postOnly ? 1 : 0) | (order.protection.isNone ? 0 : 2) | (list == nil ? 0 : 4)
    write(flags)
    writeSigned(order.stopPriceTicks)
    writeSigned(order.displayLots)
    writeVarint(order.expiry.value)
    order.clientOrderID.write(to: &self)
    write(order.firstDot)
    write(state.dot)
    writeVarint(state.stamp.value)
    write(state.status.rawValue)
    writeSigned(state.openLots)
    writeSigned(state.filledLots)
    writeSigned(state.reducedLots)
    writeSigned(state.preventedLots)
    writeVarint(state.triggeredStamp.value)
    write(state.changedBy)
    writeVarint(state.changedStamp.value)
    writeQuantity(final.filledValue)
    writeVarint(final.fillCount)
    if !order.protection.isNone { writeFields(order.protection, state.isHeld, state.trackingStamp) }
    guard let list else { return }
    writeFields(list.stamp, list.clientID)
    for index in list.kind.roles.indices { list[clientOrderID: index].write(to: &self) }
  }
}

extension ByteReader {
  fileprivate mutating func readStamp() throws(CodecError) -> Stamp { Stamp(try readVarint("stamp")) }

  fileprivate mutating func readMark() throws(CodecError) -> TradeMark {
    TradeMark(number: try readVarint("trade"), stamp: try readStamp())
  }

  fileprivate mutating func readTrade(of instrument: Dot) throws(CodecError) -> OwnedFill {
    let mark = try readMark()
    let (maker, taker) = (try readDot("maker"), try readDot("taker"))
    let (ticks, lots, shape) = (try readSigned("price"), try readSigned("quantity"), try readFlags("side", known: 127))
    let fill = StoredFill(
      number: mark.number, instrument: instrument, maker: maker, taker: taker, priceTicks: ticks, quantityLots: lots,
      takerSide: shape & 1 == 0 ? .buy : .sell, stamp: mark.stamp)
    return OwnedFill(fill, maker: try readOwner(role: shape >> 1 & 7), taker: try readOwner(role: shape >> 4))
  }

  private mutating func readOwner(role: UInt8) throws(CodecError) -> OwnedFill.Owner {
    OwnedFill.Owner(
      account: AccountID(try readVarint("account")), order: try readDot("order"), role: ListRole(rawValue: role))
  }

  /// - Parameter lists: gets the list that follows the order.
  fileprivate mutating func readOpenOrder(
    of account: AccountID, _ lists: inout [ListState]
  ) throws(CodecError) -> FinalOrder {
    var order = Order(
      instrument: try readDot("instrument"), account: account, side: try readCase("side"), type: try readCase("type"),
      timeInForce: try readCase("time in force"), priceTicks: try readSigned("price"),
      quantityLots: try readSigned("quantity"), selfTradePrevention: try readCase("self-trade prevention"))
    let flags = try readFlags("order flags", known: 7)
    order.postOnly = flags & 1 != 0
    (order.stopPriceTicks, order.displayLots) = (try readSigned("stop price"), try readSigned("display"))
    (order.expiry, order.clientOrderID) = (try readStamp(), try readClientOrderID())
    let first = try readDot("first dot")
    guard first == .none || Order.mayBeFirst(first) else { throw .invalid(field: "first dot") }
    order.firstDot = first
    var final = FinalOrder(OrderState(order, try readDot("order"), try readStamp()))
    final.state.status = try readCase("status")
    (final.state.openLots, final.state.filledLots) = (try readSigned("open"), try readSigned("filled"))
    (final.state.reducedLots, final.state.preventedLots) = (try readSigned("reduced"), try readSigned("prevented"))
    final.state.triggeredStamp = try readStamp()
    (final.state.changedBy, final.state.changedStamp) = (try readDot("changed by"), try readStamp())
    (final.filledValue, final.fillCount) = (try readQuantity("filled value"), try readVarint("fills"))
    if flags & 2 != 0 {
      final.state.order.protection = try readField()
      (final.state.isHeld, final.state.trackingStamp) = (try readFlag("held"), try readField())
    }
    if flags & 4 != 0 { lists.append(try readList(of: final.state)) }
    return final
  }

  private mutating func readList(of member: OrderState) throws(CodecError) -> ListState {
    guard let role = member.order.protection.role else { throw .invalid(field: "list") }
    var list = ListState(
      dot: role.list(of: member.dot), stamp: try readField(), account: member.order.account,
      instrument: member.order.instrument, kind: role.kind, clientID: try readClientOrderID())
    for index in role.kind.roles.indices { list[clientOrderID: index] = try readClientOrderID() }
    return list
  }
}
