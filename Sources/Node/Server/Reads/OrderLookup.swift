import ReadModel
import Replica
import RialtoClient
import Storage

/// The current state of an order that a client has looked up.
struct FoundOrder {
  var order: FinalOrder
  /// The order id that the client uses from now on. It is the id in the query, unless that entry was only a duplicate
  /// of the order.
  var name: Dot
  /// No rollback can change it.
  var isFinal: Bool
  var tentativeFills: [OrderFill] = []
}

/// How to answer a read.
enum ReadPlan {
  case answer(QueryAnswer)
  /// The answer says that the order or list does not exist.
  case deny(QueryAnswer)
  /// The answer may lack events from before this node's history. It is sent if no peer has a better one. Nil if
  /// it would lack an order's time; the read is then refused.
  case askPeers(fallback: QueryAnswer?)
  /// Read a list from the history tables, on another thread. No requested row is older than `earliest`.
  case readHistory(earliest: Stamp, @Sendable (HistoryReader) throws -> QueryAnswer)
}

/// Thrown when a lookup needs rows that may be slow to find. The search runs on another thread, and then the lookup is
/// retried.
struct HistorySearch: Error {
  let run: @Sendable (StoreReader, inout SearchedRows) throws -> Void
}

/// The results of one lookup's searches.
struct SearchedRows: Sendable {
  /// An order's fills in the history tables.
  struct Fills {
    let all: [StoredFill]
    /// Lacks the fills whose other order was dropped.
    let owned: [OwnedFill]
    /// At the time of the search, the history tables had this many fills in total, and ended at this timestamp.
    let held: UInt64
    let stamp: Stamp

    init(of order: Dot, in store: StoreReader) throws {
      (all, owned) = try (store.fills(of: order), store.ownedFills(of: order))
      (held, stamp) = (store.counts().fills, store.historyPosition.stamp)
    }
  }

  /// `Dot.none` if no final order had the id when the search began.
  var names: [ClientOrderID: Dot] = [:]
  var fills: [Dot: Fills] = [:]
  /// An order may trade faster than its fills can be searched, so the searches are limited.
  var fillSearchesLeft = 3
}

/// Looks up the orders and trades of one account. Every open order is in memory; older orders are in the history
/// tables.
///
/// On the event loop it reads only single rows by their keys. For other rows its methods throw `HistorySearch`. They
/// also throw `HistoryGap`, `RequestRefusal` and `StoreError`.
struct OrderLookup {
  let account: AccountID
  let readModel: NodeReadModel
  let admission: Admission
  var searched = SearchedRows()
  /// That of the client's session.
  var listing = OpenListing()

  func symbol(of instrument: Dot, _ replica: borrowing Replica) -> Symbol? {
    readModel.state.symbol(of: instrument) ?? replica.withBook { $0.listing(instrument) }?.instrument.symbol
  }

  /// The account has no older order.
  var earliest: Stamp { readModel.state.earliestOrder(of: account) }

  func missingText(isFinal: Bool) -> String { "no such order of account \(account)\(isFinal ? " is final" : "")" }

  func order(_ reference: OrderReference, isFinal: Bool, _ replica: borrowing Replica) throws -> ReadPlan {
    if case .dot(let named) = reference, let end = replica.end(ofSealed: named.origin), named.sequence > end,
      try resolve(named, replica).dot == named, try voidOrder(named, replica) == nil
    {
      throw RequestRefusal(
        .notFound,
        "\(named) is void or was never issued: the log of origin \(named.origin) was sealed after entry \(end)")
    }
    guard let found = try find(reference, isFinal: isFinal, replica) else {
      if case .dot(let named) = reference, let end = replica.currentEnd(of: named.origin), named.sequence > end,
        replica.end(ofSealed: named.origin) == nil
      {
        throw RequestRefusal(
          .notFound,
          "\(named) is unknown here, but may still take effect: the node that issues such ids was dropped, and may "
            + "not have resubmitted all its orders yet")
      }
      throw RequestRefusal(.notFound, missingText(isFinal: isFinal))
    }
    let state = found.order.state
    var detail = OrderDetail(state, as: found.name, symbol(of: state.order.instrument, replica), isFinal: found.isFinal)
    detail.listClientID = try listClientID(of: state, replica)
    if !isFinal || !replica.hasTentative { detail.extremeTicks = extremeTicks(of: state, replica) }
    let (fills, gap) = try fills(of: found.order)
    let final = fills.map { OrderFill($0.fill, of: state.dot) }
    detail.fills = (final + found.tentativeFills).suffix(ClientLimits.fillsMax)
    detail.fillsOmitted = found.order.fillCount + UInt64(found.tentativeFills.count) - UInt64(detail.fills.count)
    // An order that was open in the snapshot lacks its earlier fills here, and perhaps its time.
    if state.stamp == .zero { return .askPeers(fallback: nil) }
    guard found.order.lacksFills || gap == .beforeBeginning else { return .answer(.order(detail)) }
    detail.fillsOmitted = max(detail.fillsOmitted, 1)
    return .askPeers(fallback: .order(detail))
  }

  func openOrders(after: Dot, _ level: ReadLevel, isFinal: Bool, _ replica: inout Replica) throws -> QueryAnswer {
    listing.prepare(.orders(level, isFinal: isFinal), after: after) {
      isFinal ? readModel.state.openOrderKeys(of: account) : replica.openOrderKeys(of: account)
    }
    let (page, isTruncated) = listing.page(after: after, count: ClientLimits.ordersPerPageMax) {
      openOrder($0, isFinal: isFinal, replica)
    }
    if page.contains(where: { $0.state.stamp == .zero }) { throw RequestRefusal.lacksTimes }
    let isOfBook = !isFinal || !replica.hasTentative
    var details = page.map { state, isFinal in
      var detail = OrderDetail(state, as: state.dot, symbol(of: state.order.instrument, replica), isFinal: isFinal)
      guard !state.order.protection.isNone else { return detail }
      let resting = isOfBook ? replica.withBook { $0.order(state.dot) } : nil
      detail.listClientID = resting?.listClientID ?? readModel.state.listClientID(of: state.dot)
      detail.extremeTicks = resting?.extremeTicks ?? 0
      return detail
    }
    addTentativeTracking(to: &details, replica)
    return .orders(details, isTruncated: isTruncated)
  }

  private func openOrder(_ dot: Dot, isFinal: Bool, _ replica: borrowing Replica) -> (state: OrderState, isFinal: Bool)?
  {
    let stamp = replica.viewStamp
    if isFinal {
      guard var final = readModel.state.order(dot)?.state, final.order.account == account else { return nil }
      let hasExpired = final.expire(asOf: stamp)
      return hasExpired || final.status.isTerminal ? nil : (final, true)
    }
    let found = replica.withBook { $0.order(dot, asOf: stamp) }
    guard let resting = found, resting.account == account else { return nil }
    return state(of: resting, replica)
  }

  /// Only the book follows the extreme of a trailing stop.
  private func extremeTicks(of state: OrderState, _ replica: borrowing Replica) -> Int64 {
    state.trackingStamp == .zero ? 0 : replica.withBook { $0.order(state.dot) }?.extremeTicks ?? 0
  }

  /// The book knows that a stop tracks, but not since when.
  private func addTentativeTracking(to details: inout [OrderDetail], _ replica: borrowing Replica) {
    var places: [Dot: Int] = [:]
    for (index, detail) in details.enumerated() where !detail.isFinal && detail.protection.isTrailing {
      places[detail.dot] = index
    }
    guard !places.isEmpty else { return }
    let begun = replica.tentativeEvents(after: readModel.state.position) {
      if case .tracking = $0 { true } else { false }
    }
    for case (.tracking(let dot), let cause) in begun {
      if let index = places[dot] { details[index].trackingStamp = cause.stamp }
    }
  }

  /// The state of an order in the tentative book, including the fields that only its entry has.
  private func state(of resting: RestingOrder, _ replica: borrowing Replica) -> (state: OrderState, isFinal: Bool) {
    // Any non-zero timestamp marks a trailing stop that has been triggered.
    var state = OrderState(resting, at: Stamp(1))
    state.trackingStamp = .zero
    guard let final = readModel.state.order(resting.dot)?.state else {
      state.stamp = replica.entry(resting.dot)?.stamp ?? .zero
      return (state, false)
    }
    let isFinal =
      (final.openLots, final.filledLots, final.order.priceTicks, final.isWaiting)
      == (resting.openLots, resting.filledLots, resting.priceTicks, resting.isWaiting)
      && final.status != .pending && final.isHeld == resting.isHeld
      && final.order.clientOrderID == resting.clientOrderID
      && (final.trackingStamp != .zero || !resting.isTracking)
    (state.stamp, state.trackingStamp) = (final.stamp, final.trackingStamp)
    return (isFinal ? final : state, isFinal)
  }

  // MARK: One order

  /// The account's order by any of its names.
  /// - Parameter isFinal: leaves out what tentative entries have done.
  /// - Returns: nil if it is certain that there is none.
  func find(_ reference: OrderReference, isFinal: Bool, _ replica: borrowing Replica) throws -> FoundOrder? {
    if let named = try dot(of: reference, replica) {
      let (dot, isRepetition) = try resolve(named, replica)
      if var found = try find(dot, isFinal: isFinal, replica) {
        if !isRepetition { found.name = named }
        // The client has never seen the id of the entry that only rejects the order.
        if case .client = reference, found.order.state.rejectCause == .sealed { found.name = found.order.state.name }
        return found.order.state.order.account == account ? found : nil
      }
      if isStillToCome(dot, replica) { return nil }
    }
    try requireWholeHistory()
    return nil
  }

  /// Whether an entry is tentative or has not arrived. Otherwise it is final or void.
  func isStillToCome(_ dot: Dot, _ replica: borrowing Replica) -> Bool {
    !replica.isFinal(dot) && replica.currentEnd(of: dot.origin).map { dot.sequence <= $0 } ?? true
  }

  /// Throws a `HistoryGap` unless memory and tables together have every order of the account.
  func requireWholeHistory() throws {
    try requireHistory()
    guard try admission.file.historyBeginning(asking: earliest) == nil else { throw HistoryGap.beforeBeginning }
  }

  /// Like `requireWholeHistory`, but only for the orders since the start of the history tables.
  private func requireHistory() throws {
    // A search by client order id has already checked the history tables against what was in memory at that time.
    let forgotten = searched.names.values.contains(.none) ? 0 : readModel.state.entriesForgotten(of: account)
    // Only the database has void entries.
    guard admission.file.counts().entries >= forgotten, admission.hasFiledTruncations else {
      throw HistoryGap.behind(entries: forgotten)
    }
  }

  private func find(_ dot: Dot, isFinal: Bool, _ replica: borrowing Replica) throws -> FoundOrder? {
    var found: FoundOrder
    if let final = try finalOrder(dot) {
      // The entry of a pending order's list decides what becomes of it.
      found = FoundOrder(order: final, name: dot, isFinal: final.state.status != .pending)
      // It has expired for good, whether or not a final entry has taken it out of the book yet.
      if found.order.state.expire(asOf: replica.viewStamp) { return found }
    } else if let entry = replica.entry(dot) {
      guard !isFinal, !replica.isFinal(dot), case .command(.order(let order)) = entry.payload else { return nil }
      found = FoundOrder(order: FinalOrder(OrderState(order, dot, entry.stamp)), name: dot, isFinal: false)
    } else {
      return try voidOrder(dot, replica)
    }
    guard !isFinal else { return found }
    for (event, cause) in replica.tentativeEvents(of: dot, after: readModel.state.position) {
      found.isFinal = false
      found.order.state.apply(event, by: cause)
      if case .amended = event, case .command(.amend(let amend))? = replica.entry(cause.entry)?.payload, amend.renames {
        found.order.state.order.clientOrderID = amend.newClientOrderID
      }
      if case .filled(let fill) = event { found.tentativeFills.append(OrderFill(fill, of: dot)) }
    }
    return found
  }

  private func finalOrder(_ dot: Dot) throws -> FinalOrder? {
    if let order = readModel.state.order(dot) { return order }
    guard let row = try admission.history.order(dot) else { return nil }
    // Such a row is being dropped or fetched, and a newer order of its name may be missing.
    if row.status.isTerminal, row.changedStamp <= (try admission.file.historyBeginning()?.stamp ?? .zero) { return nil }
    // Memory has every open order, so this one has ended since the row was written.
    guard row.status.isTerminal || admission.file.counts().entries >= readModel.state.entries else {
      throw HistoryGap.behind(entries: readModel.state.entriesForgotten(of: row.order.account))
    }
    guard row.filledLots > 0 else { return FinalOrder(row) }
    return FinalOrder(row, summing: try storedFills(of: dot, through: row.changedStamp).all)
  }

  /// - Parameter stamp: search again if the history tables have reached this timestamp since the last search.
  func storedFills(of dot: Dot, through stamp: Stamp = .zero) throws -> SearchedRows.Fills {
    if let fills = searched.fills[dot], fills.stamp >= min(stamp, admission.file.historyPosition.stamp) { return fills }
    guard searched.fillSearchesLeft > 0 else {
      throw RequestRefusal(.busy, "order \(dot) trades faster than its fills can be read; retry, or list open orders")
    }
    throw HistorySearch { store, searched in
      searched.fills[dot] = try SearchedRows.Fills(of: dot, in: store)
      searched.fillSearchesLeft -= 1
    }
  }

  /// An order that was cut off with the end of its node's log, and of which this node has no copy yet.
  private func voidOrder(_ dot: Dot, _ replica: borrowing Replica) throws -> FoundOrder? {
    guard replica.isVoid(setAside: dot), let entry = try admission.file.voidEntry(dot),
      case .command(.order(let order)) = entry.payload
    else { return nil }
    var state = OrderState(order, dot, entry.stamp)
    // A node resubmits nothing from a forked log.
    let isForked = replica.forkProofs.contains { $0.origin == dot.origin }
    if !isForked, mayGetCopy(dot, entry.stamp, replica) {
      return FoundOrder(order: FinalOrder(state), name: dot, isFinal: false)
    }
    if order.isResubmittable, !isForked {
      state.expire(asOf: replica.viewStamp)
    } else {
      state.apply(.rejected(entry: dot, reason: .sealed, order: .none), by: .init(entry: dot, stamp: entry.stamp))
    }
    return FoundOrder(order: FinalOrder(state), name: dot, isFinal: state.status.isTerminal)
  }

  /// Whether the book has yet to say if a void order repeats another.
  private func mayGetCopy(_ dot: Dot, _ stamp: Stamp, _ replica: borrowing Replica) -> Bool {
    if replica.isOwn(dot.origin), replica.hasVoidCommands { return true }
    return replica.finalThrough.milliseconds <= stamp.milliseconds + Limits.clientOrderIDWindowMilliseconds
  }

  /// The final fills of an order, ascending.
  /// - Returns: with a gap, only those after it.
  func fills(of order: FinalOrder) throws -> (fills: [OwnedFill], gap: HistoryGap?) {
    guard order.fillCount > 0 else { return ([], nil) }
    let (dot, terms) = (order.state.dot, order.state.order)
    let recent = readModel.state.recentFills(of: terms.instrument, for: terms.account)
    let newest: [OwnedFill] = recent.fills.filter { $0.fill.maker == dot || $0.fill.taker == dot }
    if newest.count >= order.fillCount { return (newest.suffix(Int(order.fillCount)), nil) }
    // More fills may have been evicted from memory while the history tables were searched.
    let stored = try storedFills(of: dot, through: min(order.state.changedStamp, recent.forgotten.stamp))
    let all = stored.owned + newest.filter { $0.fill.number > stored.held }
    if all.count >= order.fillCount { return (Array(all.prefix(Int(order.fillCount))), nil) }
    return stored.held >= recent.forgotten.number
      ? (all, .beforeBeginning) : (Array(newest), .behind(fills: recent.forgotten.number))
  }

  // MARK: Names

  private func dot(of reference: OrderReference, _ replica: borrowing Replica) throws -> Dot? {
    switch reference {
    case .dot(let named): named
    case .client(let id) where id.isNone: nil
    case .client(let id):
      // The book remembers the order that has the id. Then comes an order that asked for it.
      try replica.withBook { $0.order(account: account, clientOrderID: id) }
        ?? finalOrder(named: id)
        ?? admission.file.voidOrder(account: account, clientOrderID: id)
    }
  }

  private func finalOrder(named id: ClientOrderID) throws -> Dot? {
    if let dot = searched.names[id] { return dot.isNone ? nil : dot }
    let newer = newerOrders { $0.order.clientOrderID == id || readModel.state.placedID(ofRenamed: $0.dot) == id }
    let forgotten = readModel.state.entriesForgotten(of: account)
    throw HistorySearch { [account] store, searched in
      let found = Self.namesake(try store.order(account: account, clientOrderID: id), newer)
      if found == nil, store.counts().entries < forgotten,
        try store.voidOrder(account: account, clientOrderID: id) == nil
      {
        throw HistoryGap.behind(entries: forgotten)
      }
      searched.names[id] = found?.dot ?? Dot.none
    }
  }

  /// The order that an id now refers to. That is another order if the entry was void and resubmitted, or is a
  /// duplicate.
  func resolve(_ dot: Dot, _ replica: borrowing Replica) throws -> (dot: Dot, isRepetition: Bool) {
    let known = try readModel.state.order(dot)?.state ?? admission.history.order(dot)
    let remembered = replica.withBook { $0.order(account: account, named: dot) }
    if known != nil || replica.entry(dot) != nil {
      let first = known?.rejectCause == .repeated ? known?.refersTo : remembered
      guard let first, !first.isNone, first != dot else { return (dot, false) }
      return (first, true)
    }
    if let remembered { return (remembered, false) }
    guard !dot.isNone,
      let again = Self.namesake(
        try admission.file.order(account: account, firstDot: dot), newerOrders({ $0.order.firstDot == dot }))
    else {
      // The history tables may lack a void entry, or its copy.
      if dot.sequence > replica.currentEnd(of: dot.origin) ?? .max { try requireHistory() }
      return (dot, false)
    }
    return (again.rejectCause == .repeated ? again.refersTo : again.dot, false)
  }

  private func newerOrders(_ hasName: (OrderState) -> Bool) -> [OrderState] {
    readModel.state.orders(of: account, changedAfter: admission.file.counts().entries) { hasName($0) }.map(\.state)
  }

  /// Picks the order that an id refers to, from the best match in the history tables and the orders that are newer.
  private static func namesake(_ stored: OrderState?, _ newer: [OrderState]) -> OrderState? {
    (newer + [stored].compactMap(\.self)).min {
      ($0.namesakeRank, $1.stamp, $1.dot) < ($1.namesakeRank, $0.stamp, $0.dot)
    }
  }
}

extension OrderFill {
  /// A fill as one of its two orders sees it.
  fileprivate init(_ fill: StoredFill, of dot: Dot) {
    let isMaker = fill.maker == dot
    self.init(
      priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, counterparty: isMaker ? fill.taker : fill.maker,
      isMaker: isMaker)
  }
}
