import Captures
import EventLog
import Membership
import OrderBook
import Primitives
import Storage

/// Answers the queries about a node's history that need only the node's file.
package struct StoreInspector {
  let store: StoreReader
  /// The authors of the logs.
  let register: Register

  package init(_ store: StoreReader, register: Register, cluster: Hash256) {
    self.store = store
    self.register = register
    let sha = SHA256()
    store.setChainStarts(register.origins.map { HashChain.start(cluster: cluster, origin: $0.origin, sha) })
  }

  /// - Parameter through: entries with later timestamps are ignored, because they may not be final.
  /// - Returns: nil for a query that cannot be answered from a file alone.
  /// - Throws: `StoreError` if the file cannot be read.
  package func answer(_ query: ComparisonQuery, through final: Stamp) throws(StoreError) -> Answer? {
    switch query {
    case .heads(let after, let through, let isDeep):
      let end = min(through, final)
      var heads: [LogPosition] = []
      for origin in store.origins() {
        guard let run = try store.run(of: origin, after: after, through: end, isDerived: isDeep) else { continue }
        if heads.count == Answer.headsMax {
          return .unavailable("more than \(Answer.headsMax) origins have written in that time")
        }
        heads.append(run)
      }
      return .heads(heads)
    case .places(let origin, let after, let chain, let sequences):
      let places =
        switch chain {
        case .stored: try store.places(of: origin, after: after, at: sequences)
        case .derived: try store.derivedPlaces(of: origin, after: after, hash: nil, at: sequences)
        case .derivedAfter(let hash): try store.derivedPlaces(of: origin, after: after, hash: hash, at: sequences)
        }
      return .places(places)
    case .batch(let origin, let sequence): return try batch(origin, sequence)
    case .fillHashes(let after, let numbers):
      let hashes = try store.fillHashes(after: after, at: numbers)
      // Afterwards, because a running node may drop fills meanwhile.
      let dropped = try store.historyBeginning()?.fills ?? 0
      return after < dropped ? .unavailable("its fills begin after number \(dropped)") : .fillHashes(hashes)
    case .fills(let first, let count):
      return .fills(try store.fills(from: max(first, (try store.historyBeginning()?.fills ?? 0) + 1), count: count))
    case .instruments:
      return .instruments(
        try store.instruments().compactMap { dot, entry in
          guard case .command(.instrument(let instrument)) = entry.payload else { return nil }
          return NamedInstrument(dot: dot, instrument: instrument)
        })
    case .fate(let dot): return .fate(try fate(of: dot))
    case .effect(let dot): return .effect(try EntryEffect(of: dot, in: store))
    case .damaged(let origin, let sequence): return try damaged(origin, sequence)
    case .rowStamps(let origin, let sequence):
      let row = try store.storedBatch(of: origin, at: sequence)?.row
      return .rowStamps(row.map { RowStamps(first: $0.firstStamp, last: $0.lastStamp) })
    case .overview, .checkpoints, .checkpoint, .checkpointHashes, .book, .queues, .levels, .level, .orders, .trace,
      .fork, .derivedFills, .past, .ledger, .digests, .items:
      return nil
    }
  }

  // MARK: Orders

  /// Batches of a home's log that are looked at for the entry of a fill.
  private static let searchedBatchesMax = 4_096

  private func fate(of dot: Dot) throws(StoreError) -> OrderOutcome? {
    guard let order = try store.order(dot) else { return nil }
    let fills = try store.fills(of: dot)
    var attested: [OrderOutcome.AttestedFill] = []
    for fill in fills.prefix(OrderOutcome.fillsMax) {
      let found = try attestation(of: fill)
      attested.append(
        OrderOutcome.AttestedFill(fill: fill, attestation: found?.dot, attestedStamp: found?.stamp ?? .zero))
    }
    return OrderOutcome(
      status: order.status, reason: order.cancelCause?.rawValue ?? order.rejectCause?.rawValue ?? 0,
      openLots: order.openLots, filledLots: order.filledLots, changedBy: order.changedBy,
      changedStamp: order.changedStamp, triggeredStamp: order.triggeredStamp, fills: attested,
      fillsTotal: UInt64(fills.count), wait: OrderOutcome.Wait(order))
  }

  /// The entry with which the taker's home node published a fill: it lies behind the taker in the same log.
  private func attestation(of fill: StoredFill) throws(StoreError) -> (dot: Dot, stamp: Stamp)? {
    let wanted = FillAttestation(
      maker: fill.maker, taker: fill.taker, priceTicks: fill.priceTicks, quantityLots: fill.quantityLots)
    let home = fill.taker.origin
    var after = fill.taker.sequence
    var searched = 0
    while searched < Self.searchedBatchesMax {
      let rows = try store.logRows(of: home, after: after, max: 64)
      for row in rows {
        let decoded = try? row.bytes.withReader { (reader) throws(CodecError) in try reader.readBatch() }
        guard let (header, entries) = decoded, let last = entries.last, last.stamp > fill.stamp else { continue }
        for (index, entry) in entries.enumerated() {
          guard case .fill(let published) = entry.payload, published == wanted else { continue }
          return (Dot(origin: home, sequence: header.firstSequence + UInt64(index)), entry.stamp)
        }
      }
      guard let last = rows.last else { return nil }
      after = last.firstSequence
      searched += rows.count
    }
    return nil
  }

  // MARK: Batches

  private func batch(_ origin: OriginIndex, _ sequence: UInt64) throws(StoreError) -> Answer {
    let found = try store.storedBatch(of: origin, at: sequence)
    return answer(found?.row, of: origin, found?.previous, Answer.batch)
  }

  private func damaged(_ origin: OriginIndex, _ sequence: UInt64) throws(StoreError) -> Answer {
    guard let row = try store.damagedBatch(of: origin, at: sequence) else { return .damaged(nil) }
    // The previous batch was repaired, or was never damaged.
    return answer(row, of: origin, try store.storedBatch(of: origin, at: row.firstSequence)?.previous, Answer.damaged)
  }

  private func answer(
    _ row: LogRow?, of origin: OriginIndex, _ previous: Hash256?, _ answer: (StoredBatch?) -> Answer
  ) -> Answer {
    do throws(SearchError) {
      return answer(try row.map { (row) throws(SearchError) in try stored(row, of: origin, previous ?? .zero) })
    } catch {
      return .unavailable(error.description)
    }
  }

  /// The batch with an entry that was cut off with the end of its log; nil if it is not kept.
  package func voidBatch(with dot: Dot) throws(StoreError) -> StoredBatch? {
    guard let (row, previous) = try store.voidBatch(of: dot.origin, at: dot.sequence) else { return nil }
    return try? stored(row, of: dot.origin, previous)
  }

  private func stored(_ row: LogRow, of origin: OriginIndex, _ previous: Hash256) throws(SearchError) -> StoredBatch {
    guard let author = register[origin] else {
      throw SearchError("origin \(origin) is not in the register, so its key is unknown")
    }
    guard let hash = row.hash, let sealed = row.sealed else {
      throw SearchError("the row of origin \(origin) from sequence \(row.firstSequence) on has no hash or no signature")
    }
    return StoredBatch(
      origin: author.origin, name: author.name, publicKey: author.publicKey, firstSequence: row.firstSequence,
      lastSequence: row.lastSequence, previous: previous, hash: hash, sealed: sealed)
  }

  /// The open orders and the ledger as stored in the history tables.
  package func historyCapture(id: UInt64) throws(StoreError) -> BookCapture {
    let transfers = try store.recentTransfers()
    var ledger = try LedgerImage(listings: store.listings(), balances: store.balances(), transfers: transfers.records)
    (ledger.accounts, ledger.firstTransfer) = (try store.accountTerms(), transfers.start)
    return BookCapture(orders: try tabledOrders(), ledger: ledger, id: id, position: store.historyPosition)
  }

  func tabledOrders() throws(StoreError) -> [ComparedOrder] {
    try store.openOrders().filter { $0.status != .pending }.map {
      ComparedOrder(RestingOrder($0), quantityLots: $0.order.quantityLots)
    }
  }
}

extension ComparedOrder {
  /// An order of a book, as the history tables should have it.
  /// - Parameter row: the order as they do have it; nil if it is missing there.
  init(_ order: RestingOrder, asTabled row: ComparedOrder?) {
    self.init(row?.resting ?? order)
    resting.instrument = order.instrument
    resting.account = order.account
    resting.side = order.side
    resting.priceTicks = order.priceTicks
    resting.stopPriceTicks = order.isTracking ? 0 : order.stopPriceTicks
    (resting.protection, resting.isHeld, resting.isTracking) = (order.protection, order.isHeld, order.isTracking)
    (resting.extremeTicks, resting.listClientID) = (0, .none)
    resting.openLots = order.openLots
    resting.filledLots = order.filledLots
    resting.visibleLots = order.openLots
    quantityLots = order.openLots + order.filledLots
  }
}

extension RestingOrder {
  /// An open order as stored in the history tables. They record neither how much an iceberg shows nor a stop's extreme,
  /// and the client id of its list is left out.
  init(_ row: OrderState) {
    let tracks = row.isWaiting && row.trackingStamp != .zero
    self.init(
      dot: row.dot, instrument: row.order.instrument, account: row.order.account, side: row.order.side,
      type: row.order.type, timeInForce: row.order.timeInForce,
      selfTradePrevention: row.order.selfTradePrevention, postOnly: row.order.postOnly,
      priceTicks: row.order.priceTicks, openLots: row.openLots, filledLots: row.filledLots,
      displayLots: row.order.displayLots, stopPriceTicks: row.isWaiting && !tracks ? row.order.stopPriceTicks : 0,
      expiry: row.order.expiry, clientOrderID: row.order.clientOrderID)
    (protection, isHeld, isTracking) = (row.order.protection, row.isHeld, tracks)
  }
}
