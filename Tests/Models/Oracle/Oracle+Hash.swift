import OrderBook
import Primitives

/// The book hash, written down a second time: straight from its definition, out of the oracle's arrays.
extension Oracle {
  /// What `MatchingEngine.bookHash` must give.
  /// - Complexity: O(book, and client order ids in the window).
  package func bookHash() -> Hash256 {
    var root = HashNode(11)
    root.writer.writeFixed(UInt32(books.count))
    for book in books { root.writer.write(node(book)) }
    root.writer.write(idsNode)
    root.writer.write(budgets != nil ? listTriesNode : hasQuotas ? listsNode : stonesNode)
    if let ledger = ledgerHashes() {
      for hash in [ledger.balances, ledger.transfers, ledger.deadlines] { root.writer.write(hash) }
    }
    if let adoption { root.writer.write(termsNode(adoption)) }
    if !pending.isEmpty { root.writer.write([21] + pendingBytes) }
    if !incidents.isEmpty { root.writer.write([26] + incidentBytes) }
    if let (stamp, budget) = budgets {
      root.writer.write(UInt8(23))
      for number in [stamp.value, UInt64(budget.slicedSteps), UInt64(budget.stepsMax)] {
        root.writer.writeVarint(number)
      }
    }
    if let version6, version6 != .zero {
      root.writer.write(UInt8(28))
      root.writer.writeVarint(version6.value)
    }
    if let version7, version7 != .zero {
      root.writer.write(UInt8(30))
      root.writer.writeVarint(version7.value)
    }
    if let version8, version8 != .zero {
      root.writer.write(UInt8(31))
      root.writer.writeVarint(version8.value)
    }
    if let retentionBytes { root.writer.write([29] + retentionBytes) }
    return root.hash
  }

  private var pendingBytes: [UInt8] {
    var writer = ByteWriter()
    writer.writeVarint(UInt64(pending.count))
    for part in pending {
      var context = CommandContext()
      for number in [UInt64(part.dot.origin.value), part.dot.sequence, part.stamp.value] { writer.writeVarint(number) }
      writer.write(UInt8(part.isCancelled ? 1 : 0))
      writer.write(command: part.command, &context)
    }
    return writer.bytes
  }

  private func termsNode(_ adoption: (stamp: Stamp, transfers: Int)) -> Hash256 {
    let leaves = ownTerms.map { account, terms in
      var leaf = HashNode(16)
      leaf.writer.writeFixed(account.value)
      for cap in [terms.unbackedOrdersMax, terms.paymentsMax, terms.refusedPaymentsMax] { leaf.writer.writeVarint(cap) }
      leaf.writer.write(UInt8(terms.isFrozen ? 1 : 0))
      leaf.put(optional: terms.openOrdersMax)
      for rate in [terms.makerFee?.signedBillionths, terms.takerFee?.signedBillionths] {
        leaf.put(optional: rate.map { UInt64($0.magnitude) + ($0 < 0 ? 0x8000_0000 : 0) })
      }
      return (price: account.value, hash: leaf.hash)
    }
    var node = HashNode(17)
    node.writer.writeFixed(adoption.stamp.value)
    node.writer.writeFixed(UInt64(adoption.transfers))
    node.writer.writeFixed(UInt64(leaves.count))
    node.writer.write(Self.trieNode(leaves, tier: 31) ?? .zero)
    return node.hash
  }

  private func node(_ book: Book) -> Hash256 {
    var node = HashNode(5)
    node.put(book.dot)
    node.put(padded: book.instrument.symbol.description)
    for increment in [book.instrument.tick, book.instrument.lot] {
      node.writer.writeFixed(increment.mantissa)
      node.writer.write(increment.scale)
    }
    node.writer.writeFixed(book.lastTrade ?? 0)
    for side in Side.allCases {
      node.writer.write(sideNode(side.rawValue, book.resting[side.int].map { ($0, $0.priceTicks, nil) }))
    }
    for queue in [WaitingQueue.rising, .falling] { node.writer.write(sideNode(queue, book)) }
    let hasTerms = book.terms != TradingTerms()
    if book.status != .trading || book.instrument.funding != nil || hasTerms { node.writer.write(book.status.rawValue) }
    if let funding = book.instrument.funding {
      for asset in [funding.base, funding.quote] { node.put(padded: asset.description) }
      for fee in [funding.makerFee, funding.takerFee] {
        node.writer.writeFixed(fee.billionths + (funding.hasExactFees ? 1 << 30 : 0))
      }
      node.writer.writeFixed(funding.minNotional.units)
    }
    if hasTerms {
      for step in [book.terms.priceStepTicks, book.terms.quantityStepLots] { node.writer.writeSigned(step) }
      for bound in PriceBound.allCases { node.put(optional: book.terms.bands[bound].map { UInt64($0.millionths) }) }
    }
    putProtection(of: book, &node)
    putQueue(of: book, &node)
    guard !book.waiting(in: .stalled).isEmpty else { return node.hash }
    node.writer.write(UInt8(27))
    node.writer.write(sideNode(.stalled, book))
    return node.hash
  }

  private func putQueue(of book: Book, _ node: inout HashNode) {
    guard !book.waiting(in: .triggered).isEmpty else { return }
    node.writer.write(UInt8(22))
    node.writer.write(sideNode(.triggered, book))
    for ticket in [book.rota.lastServed, book.rota.lastOfRound, book.rota.lastDrawn, book.rota.highestServed] {
      node.writer.writeFixed(ticket)
    }
    node.writer.writeFixed(book.rota.stamp.value)
  }

  private func putProtection(of book: Book, _ node: inout HashNode) {
    guard book.stops.joined().contains(where: { $0.order.isHeld || $0.order.isTracking && $0.ticket == nil }) else {
      return
    }
    node.writer.write(UInt8(20))
    for queue in [WaitingQueue.trailingBuys, .trailingSells, .held] { node.writer.write(sideNode(queue, book)) }
    for stops in book.stops {
      var sum: UInt64 = 0
      for stop in stops.map(\.order) where stop.isTracking && !stop.isQueued {
        sum &+= (Self.mix(stop.dot) | 1) &* Self.mix(UInt64(stop.extremeTicks) + 1)
      }
      if budgets == nil { node.writer.writeFixed(sum) } else { node.put(top: Self.extremesNode(stops.map(\.order))) }
    }
  }

  private static func extremesNode(_ stops: [RestingOrder]) -> Hash256? {
    let tracking = stops.filter { $0.isTracking && !$0.isQueued }
    let leaves = Dictionary(grouping: tracking, by: \.extremeTicks).map { ticks, stops in
      var leaf = HashNode(25)
      leaf.writer.writeFixed(ticks)
      let distances = stops.map(\.protection.trailingBasisPoints)
      for distance in Set(distances).sorted() {
        leaf.writer.writeFixed(UInt16(distance))
        leaf.writer.writeFixed(UInt32(distances.count { $0 == distance }))
      }
      return (price: UInt64(ticks), hash: leaf.hash)
    }
    return trieNode(leaves, tier: 31)
  }

  private func sideNode(_ queue: WaitingQueue, _ book: Book) -> Hash256 {
    let orders: [Placed] = book.waiting(in: queue).map { ($0.order, $0.place.level, $0.key) }
    return orders.isEmpty ? .zero : sideNode(queue.rawValue, orders)
  }

  /// An order, the price of its level, and its time key if it waits.
  private typealias Placed = (order: RestingOrder, level: Int64, key: OrderKey?)

  /// Of orders in which those of a level stand together, oldest first.
  private func sideNode(_ number: UInt8, _ orders: [Placed]) -> Hash256 {
    var queues: [[Placed]] = []
    for order in orders {
      if queues.last?[0].level != order.level { queues.append([]) }
      queues[queues.count - 1].append(order)
    }
    let levels = queues.map { (price: UInt64($0[0].level), hash: levelNode($0)) }.sorted { $0.price < $1.price }
    var node = HashNode(4)
    node.writer.write(number)
    node.writer.writeFixed(UInt64(levels.count))
    node.writer.write(Self.trieNode(levels, tier: 31) ?? .zero)
    return node.hash
  }

  /// One tier at a time, every digit: a node with one child is that child, and so one level is its own top node.
  static func trieNode(_ levels: [(price: UInt64, hash: Hash256)], tier: Int) -> Hash256? {
    if levels.count < 2 { return levels.first?.hash }
    let hasOneChild = levels.allSatisfy { ($0.price ^ levels[0].price) >> UInt64(2 * tier) & 3 == 0 }
    if hasOneChild { return trieNode(levels, tier: tier - 1) }
    var bitmap: UInt8 = 0
    var children: [Hash256] = []
    for digit in UInt64(0)..<4 {
      let below = levels.filter { $0.price >> UInt64(2 * tier) & 3 == digit }
      guard let child = trieNode(below, tier: tier - 1) else { continue }
      bitmap |= 1 << UInt8(digit)
      children.append(child)
    }
    var node = HashNode(3)
    node.writer.write([UInt8(tier), bitmap])
    for child in children { node.writer.write(child) }
    return node.hash
  }

  private func levelNode(_ queue: [Placed]) -> Hash256 {
    let blocks = Self.blocks(queue[...], tag: 1, dot: \.order.dot) { put($0.order, $0.key, &$1) }
    var node = HashNode(2)
    node.writer.writeFixed(queue[0].level)
    node.writer.writeFixed(UInt64(queue.count))
    node.writer.writeFixed(queue.reduce(UInt128(0)) { $0 + UInt128($1.order.openLots) })
    node.put(blocks)
    return node.hash
  }

  private func put(_ order: RestingOrder, _ key: OrderKey?, _ node: inout HashNode) {
    // While it is open, no other order can take its names.
    let names = names(of: order.dot)
    let others = names.dropFirst().reversed()
    var flags = Self.flags(
      order.side, order.postOnly, order.timeInForce, order.type, order.selfTradePrevention)
    if order.displayLots != 0 { flags += 512 }
    if key != nil { flags += 1024 }
    if !names.isEmpty { flags += 2048 }
    if !others.isEmpty { flags += 4096 }
    if !order.protection.isNone { flags += 8192 }
    let newID = newID(of: order.dot)
    if newID != nil { flags += 16_384 }
    if reducedLots[order.dot] != nil { flags += 32_768 }
    node.put(order.dot)
    node.writer.writeFixed(order.account.value)
    node.writer.writeFixed(order.openLots)
    node.writer.writeFixed(order.filledLots)
    node.writer.writeFixed(flags)
    if let lots = reducedLots[order.dot] { node.writer.writeFixed(lots) }
    if order.displayLots != 0 {
      node.writer.writeFixed(order.displayLots)
      node.writer.writeFixed(order.visibleLots)
    }
    if order.timeInForce == .goodTillDate { node.writer.writeFixed(order.expiry.value) }
    if let key {
      node.writer.writeFixed(order.priceTicks)
      node.writer.writeFixed(key.stamp.value)
      node.writer.writeFixed(key.origin.value)
    }
    if !order.protection.isNone {
      node.writer.writeFixed(Self.word(order.protection))
    }
    if key != nil && !order.protection.isNone || order.isQueued { node.writer.writeFixed(order.stopPriceTicks) }
    if order.isQueued { node.writer.write(UInt8(entered.contains(order.dot) ? 1 : 0)) }
    if !order.list.isNone {
      node.put(order.listClientID)
      if !order.listClientID.isNone, let name = self.names(of: order.list).first {
        node.writer.writeFixed(Self.fingerprint(name.content))
      }
    }
    for case let taken? in [newID, names.first] {
      node.put(taken.name)
      node.writer.writeFixed(Self.fingerprint(taken.content))
    }
    if !others.isEmpty { node.writer.writeFixed(UInt32(others.count)) }
    for other in others { if case .dot(let dot) = other.name { node.put(dot) } }
  }

  private static func flags(
    _ side: Side, _ postOnly: Bool, _ timeInForce: TimeInForce, _ type: OrderType, _ mode: SelfTradePrevention
  ) -> UInt16 {
    var flags: UInt16 = side == .sell ? 1 : 0
    if postOnly { flags += 2 }
    flags += 4 * UInt16(timeInForce.rawValue)
    flags += 16 * UInt16(type.rawValue)
    flags += 64 * UInt16(mode.rawValue)
    return flags
  }

  private static func word(_ protection: Protection) -> UInt32 {
    (protection.isTakeProfit ? 1 : 0) + 2 * UInt32(protection.role?.rawValue ?? 0)
      + 256 * UInt32(protection.trailingBasisPoints)
  }

  static func fingerprint(_ content: Content) -> UInt64 {
    if let amend = content.amend {
      var changes: UInt64 = amend.priceTicks == nil ? 0 : 1
      if amend.quantityLots != nil { changes += amend.quantityMeaning == .open ? 6 : 2 }
      if amend.forfeitsPriority { changes += 8 }
      return mix([changes, UInt64(bitPattern: amend.priceTicks ?? 0), UInt64(bitPattern: amend.quantityLots ?? 0)])
    }
    let prints = content.orders.map { fingerprint($0) }
    return content.kind.map { mix([UInt64($0.rawValue)] + prints) } ?? prints[0]
  }

  /// Tells orders that were sent under one id from each other: every field goes into it but the client's time.
  private static func fingerprint(_ order: Order) -> UInt64 {
    let flags = flags(order.side, order.postOnly, order.timeInForce, order.type, order.selfTradePrevention)
    var fields = [
      order.instrument.sequence, UInt64(order.instrument.origin.value), order.account.value, UInt64(flags),
      UInt64(bitPattern: order.priceTicks), UInt64(bitPattern: order.quantityLots),
    ]
    if order.stopPriceTicks != 0 || order.displayLots != 0 || order.expiry != .zero {
      fields.append(UInt64(bitPattern: order.stopPriceTicks))
      fields.append(UInt64(bitPattern: order.displayLots))
      fields.append(order.expiry.value)
    }
    if order.quoteValue != 0 { fields.append(UInt64(bitPattern: order.quoteValue)) }
    if !order.protection.isNone { fields.append(UInt64(word(order.protection))) }
    return mix(fields)
  }

  static func mix(_ fields: [UInt64]) -> UInt64 {
    fields.reduce(0) { mix($0 &* 0x9E37_79B9_7F4A_7C15 &+ $1 &+ 1) }
  }

  /// The finaliser of SplitMix64.
  static func mix(_ value: UInt64) -> UInt64 {
    let first = (value ^ value >> 30) &* 0xBF58_476D_1CE4_E5B9
    let second = (first ^ first >> 27) &* 0x94D0_49BB_1331_11EB
    return second ^ second >> 31
  }

  private var idsNode: Hash256 {
    let window = taken.dropFirst(idsSet?.forgotten ?? 0).suffix(idsMax).drop { $0.second + 600 < second }
    // Taken in the order of their keys, those of a second stand together.
    var seconds: [ArraySlice<Taken>] = []
    var rest = window
    while let first = rest.first {
      let records = rest.prefix { $0.second == first.second }
      seconds.append(records)
      rest = rest.dropFirst(records.count)
    }
    var node = HashNode(8)
    node.writer.writeFixed(UInt64(window.count))
    node.writer.writeFixed(UInt32(seconds.count))
    for records in seconds {
      var bucket = HashNode(7)
      bucket.writer.writeFixed(records[records.startIndex].second)
      bucket.writer.writeFixed(UInt64(records.count))
      bucket.put(
        Self.blocks(records, tag: 6, dot: \.dot) { record, node in
          node.put(record.dot)
          node.writer.writeFixed(record.content.account.value)
          if let mark = record.mark {
            node.writer.writeFixed(mark.value)
            node.writer.write(mark.kind)
            return node.put(mark.dot)
          }
          node.writer.writeFixed(Self.fingerprint(record.content))
          node.put(record.name)
        })
      node.writer.write(bucket.hash)
    }
    if let idsSet {
      node.writer.writeFixed(UInt64(idsMax))
      node.writer.writeFixed(idsSet.second)
    }
    return node.hash
  }

  private static func blocks<T>(
    _ items: ArraySlice<T>, tag: UInt8, dot: (T) -> Dot, put: (T, inout HashNode) -> Void
  ) -> [Hash256] {
    var out: [Hash256] = []
    var start = items.startIndex
    for index in items.indices {
      let count = index + 1 - start
      let isLast = index + 1 == items.endIndex
      if !isLast && count < 64 && !endsBlock(dot(items[index])) { continue }
      var node = HashNode(tag)
      node.writer.writeFixed(UInt32(count))
      for item in items[start...index] { put(item, &node) }
      out.append(node.hash)
      start = index + 1
    }
    return out
  }

  private static func endsBlock(_ dot: Dot) -> Bool { mix(dot) % 16 == 0 }

  private static func mix(_ dot: Dot) -> UInt64 {
    mix(dot.sequence &+ UInt64(dot.origin.value) &* 0x9E37_79B9_7F4A_7C15)
  }
}
