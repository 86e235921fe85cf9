import EventLog
import Inspect
import NIOCore
import OrderBook
import Present
import Primitives
import Replica
import RialtoClient
import Storage
import Wire

/// Answers queries at the level of finality that they ask for.
extension NodeServer {
  /// Answers at once, or when the awaited stamp is final.
  func receive(_ query: Query, _ call: ClientCall) {
    if query.readsBook, !replica.healthState.serves { return call.refuse(.rebuilding) }
    if query.readsBook, !query.waits, let fetchingRefusal { return call.refuse(fetchingRefusal) }
    let read = WaitingReads.Read(call: call, query: query)
    if needsMajority(read) { return awaitMajority(read) }
    switch query.level {
    case .atLeast(let stamp, let wait)? where replica.viewStamp < stamp:
      self.wait(read, for: stamp, milliseconds: wait)
    case .final?, .atLeast?: answerFinal(read)
    // The tentative entries of a read-only node may never have left it.
    case .tentative?, nil: if phase.outage == nil { answer(query, call, isFinal: false) } else { answerFinal(read) }
    }
  }

  func wait(_ read: WaitingReads.Read, for stamp: Stamp, milliseconds: UInt64) {
    if reads.wait(read, for: stamp, until: .now() + .milliseconds(Int64(milliseconds))) { return }
    read.call.refuse(.crowded("for a stamp"))
  }

  /// Answers the reads whose stamp is final or whose time is up. Called at the end of every turn.
  func serveReads() {
    serveHashWaiters()
    // Without a tentative tail a look costs little, and followers need not wait for their turn.
    if followers.awaitsLedger, !replica.hasTentative { lookAtLedger([]) }
    guard !reads.isEmpty || followers.awaitsLedger else { return }
    for read in reads.takeReached(replica.viewStamp) {
      // The client has said how far the log must reach, and it does.
      health.noteCaughtUp()
      inSlice(read.call) { [self] in answerFinal(read) }
    }
    let now = NIODeadline.now()
    for (read, stamp) in reads.takeLate(now) {
      guard read.query.waits else {
        endWithoutMajority(read)
        continue
      }
      read.call.refuse(
        .timedOut,
        "stamp \(stamp) is not final here yet, only \(replica.viewStamp) is; "
          + "retry, and check with `rialto status` that a majority of the members is connected")
    }
    // A look would mark the changes of the tail for hashing again.
    if hashWaiters.pausesMatching { return }
    reads.serveBook(at: now, isAwaited: followers.awaitsLedger) { reads in
      for read in reads where read.query.money == nil { answer(read.query, read.call, isFinal: true) }
      lookAtLedger(reads.compactMap { read in read.query.money.map { ($0, read.call) } })
    }
  }

  /// - Precondition: the stamp that the read asks for, if any, has been reached.
  func answerFinal(_ read: WaitingReads.Read) {
    // A read of the final book must roll back the tentative tail and apply it again, so such reads share one look.
    guard read.query.needsLook(hasTentative: replica.hasTentative) else {
      return answer(read.query, read.call, isFinal: true)
    }
    if reads.add(ofBook: read) { return }
    read.call.refuse(.crowded("for the final book"))
  }

  private func answer(_ query: Query, _ call: ClientCall, isFinal: Bool) {
    switch query {
    case .book, .briefStatus: withBookHash(call) { [self] in answerNow(query, call, isFinal: isFinal) }
    default: answerNow(query, call, isFinal: isFinal)
    }
  }

  private func answerNow(_ query: Query, _ call: ClientCall, isFinal: Bool) {
    if query.readsBook, !replica.healthState.serves { return call.refuse(.rebuilding) }
    meter.begin(.reads)
    let (lookup, level) = (lookup(for: call.session.account), isFinal ? ReadLevel.final : .tentative)
    do {
      switch query {
      case .book(let symbol, let depth, _):
        call.answer(.book(try replica.book(symbol, depth: depth, isFinal: isFinal)))
      case .order(let reference, _):
        let read = HistoryRead(call: call, missing: lookup.missingText(isFinal: isFinal)) {
          .order(try await $0.order(reference, level: level))
        }
        serve(read) { [self] in try $0.order(reference, isFinal: isFinal, replica) }
      case .openOrders(let after, _):
        collectFinal()
        call.answer(history: lookup.openOrders(after: after, isFinal: isFinal, &replica))
      case .trades(let symbol, let count, _):
        let read = HistoryRead(call: call) { .trades(try await $0.trades(symbol: symbol, count: count, level: level)) }
        serve(read) { [self] in try $0.newestTrades(symbol, count, isFinal: isFinal, replica) }
      case .status: sendStatus(call)
      case .peers: call.answerIfFits(QueryAnswer.peers(peers(isOnSameHost: call.session.connection.isOnSameHost)))
      case .instruments:
        call.answer(.instruments(replica.instruments.map { InstrumentRecord(dot: $0.dot, instrument: $0.instrument) }))
      case .finality: call.answer(.finality(replica.viewStamp))
      case .freshness: answerCurrent(call)
      case .progress: call.answer(.record(progress.bytes))
      case .adminEntries(let before, let count): sendAdminEntries(before: before, count: count, call)
      case .findings:
        call.answerIfFits(QueryAnswer.findings(replica.findings.findings.map(FindingFormatter(replica, disk).report)))
      case .log(let origin, Query.endOfLog, _): call.answer(.log([], held: replica.heldSequence(of: origin)))
      case .log(let origin, let from, let through):
        call.answer(try disk.logAnswer(origin, from: from, through: through, for: call.session.features))
      case .fault(let fault): call.answer(try inject(fault))
      case .briefStatus:
        call.answerIfFits(QueryAnswer.status(briefStatus(isOnSameHost: call.session.connection.isOnSameHost)))
      case .history(let question): answer(question, call)
      case .lists(let question): answer(question, call)
      case .money(.movements(let range)): answer(range, call)
      case .money(.externalTransfers(let search)): answer(search, call)
      case .money(let question): answer(question, call, isFinal: isFinal)
      case .present(let question): answer(question, call)
      case .leave: leave(call)
      case .damage(let fault): call.answer(try inject(fault))
      case .flip(let kind, let seed): call.answer(try flip(kind, seed: seed))
      case .slowSyncs(let milliseconds): call.answer(try slowSyncs(milliseconds: milliseconds))
      case .paidOut:
        call.session.booksPaidOut = true
        call.answer(.record([]))
      case .backup(let slice): sendBackup(slice: slice, call)
      case .candidate: call.refuse(.unsupported, "this node has a cluster already")
      case .comparison(let bytes):
        let question = try Question(bytes: bytes)
        guard case .book = question else { return answer(question, call) }
        withBookHash(call) { [self] in answer(question, call) }
      case .olderHistory(let bytes): answer(try OlderHistoryQuestion(bytes: bytes), call)
      case .export(let bytes): answer(try ExportQuestion(bytes: bytes), call)
      case .keys(let bytes): try answer(KeyRequest(bytes: bytes), call)
      case .members(let bytes): call.answer(.record(try perform(MemberRequest(bytes: bytes))))
      case .unreadable(_, let error): throw error
      }
    } catch let error as CodecError {
      call.refuse(RequestRefusal(unsupported: error))
    } catch {
      call.refuse(RequestRefusal(reading: error))
    }
  }

  func lookup(for account: AccountID) -> OrderLookup {
    OrderLookup(account: account, present: present, tables: tableReader)
  }

  /// Why the node cannot answer from its present now; nil if it can.
  var presentRefusal: RequestRefusal? {
    replica.healthState.serves ? fetchingRefusal : .rebuilding
  }

  func answer(_ question: PresentQuestion, _ call: ClientCall) {
    if case .logs(let first) = question {
      return call.answer(.record(logExtents(from: first, replica.status.vector).bytes))
    }
    if let presentRefusal { return call.refuse(presentRefusal) }
    collectFinal()
    switch question {
    case .logs: break
    case .candles(let instrument, let length, let period):
      call.answer(.record(present.state.candlePage(of: instrument, length, before: period).bytes))
    case .piece(offset: 0):
      if let imageRefusal { return call.refuse(imageRefusal) }
      let isWaiting = present.awaitImage { [weak self] in self?.send($0, to: call) }
      if !isWaiting { call.refuse(.crowded("for the present")) }
    case .piece(let offset): call.answer(.record(call.session.presentPiece(at: offset)))
    }
  }

  private var imageRefusal: RequestRefusal? {
    present.state.beginning == nil ? nil : RequestRefusal(.notFound, "this node's present is incomplete")
  }

  private func send(_ image: PresentImage, to call: ClientCall) {
    guard call.isOpen else { return }
    if let refusal = presentRefusal ?? imageRefusal { return call.refuse(refusal) }
    readInBackground(.bulk, call, { _ in image.bytes }) { bytes in
      call.session.hold(present: bytes)
      call.answer(.record(call.session.presentPiece(at: 0)))
    }
  }

  func answer(_ question: HistoryQuestion, _ call: ClientCall) {
    if let presentRefusal { return call.refuse(presentRefusal) }
    let read = HistoryRead(call: call) { try await question.forward(to: $0) }
    serve(read) { [self] in try $0.answer(question, replica) }
  }

  private func answer(_ question: ListQuestion, _ call: ClientCall) {
    if let presentRefusal { return call.refuse(presentRefusal) }
    var read = HistoryRead(call: call) { try await question.forward(to: $0) }
    if case .one = question { read.missing = "no such list of account \(call.session.account) is final" }
    serve(read) { [self] in try $0.answer(question, replica) }
  }

  /// Reads this node's file on another thread, and refuses the call if that fails.
  /// - Parameters:
  ///   - showsDamage: the client wants to see even the rows of a wrong book.
  ///   - then: called on the loop, unless the client has gone.
  func readInBackground<Value: Sendable>(
    _ kind: BackgroundReader.Kind, _ call: ClientCall, showsDamage: Bool = false,
    _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Value) -> Void
  ) {
    guard showsDamage || replica.healthState.serves else { return call.refuse(.rebuilding) }
    let isTaken = backgroundReader.read(kind, for: call.session.holder, isWanted: { call.isOpen }, body) {
      [weak self, edition = tableRepair.edition] result in
      guard let self else { return }
      finishRead(call, result) { value in
        let isSound = self.replica.healthState.serves && edition == self.tableRepair.edition
        if showsDamage || isSound { then(value) } else { call.refuse(.rebuilding) }
      }
    }
    if !isTaken { call.refuse(.crowded("for the file")) }
  }

  func finishRead<Value>(_ call: ClientCall, _ result: Result<Value, any Error>, then: (Value) -> Void) {
    meter.begin(.reads)
    if case .failure(let error as StoreError) = result { _ = salvages(after: error) }
    guard call.isOpen else { return }
    switch result {
    case .success(let value): then(value)
    case .failure(let error): call.refuse(.storage, "cannot read the file: \(error)")
    }
    scheduleTurn()
  }
}

// MARK: - History

/// A read of orders or trades, which may need the tables or another member.
struct HistoryRead {
  let call: ClientCall
  /// Begins the refusal if no member knows better.
  var missing: String?
  /// Asks another member the same.
  let forward: @Sendable (RialtoClient) async throws -> QueryAnswer
}

/// A read that memory and tables cannot answer completely waits for the tables, goes to another member, or is refused.
/// It never gets a partial answer.
extension NodeServer {
  /// A read does not wait for tables that lack more entries: they would not catch up in time.
  private static let awaitedEntriesMax: UInt64 = 1_000_000

  /// - Parameter mayWait: false once the read has waited for the tables.
  private func serve(
    _ read: HistoryRead, mayWait: Bool = true, searched: SearchedRows = SearchedRows(),
    _ plan: @escaping (OrderLookup) throws -> ReadPlan
  ) {
    guard replica.healthState.serves else { return read.call.refuse(.rebuilding) }
    collectFinal()
    var lookup = lookup(for: read.call.session.account)
    lookup.searched = searched
    do {
      switch try plan(lookup) {
      case .answer(let answer): read.call.answer(history: answer)
      case .readTables(let earliest, let body):
        readTables(.list, read) {
          try body(HistoryReader(store: $0, beginning: try $0.historyBeginning(asking: earliest)))
        } then: {
          read.call.answer(history: $0)
        }
      case .askPeers(let fallback):
        forward(read) { _ in
          guard read.call.session.name == PeerQueries.clientName else { return read.call.answer(history: fallback) }
          read.call.refuse(.notFound, "this node lacks that history, too")
        }
      }
    } catch let search as TableSearch {
      readTables(.order, read, mayWait: mayWait) { store in
        var rows = searched
        try search.run(store, &rows)
        return rows
      } then: { [self] rows in
        inSlice(read.call) { [self] in serve(read, mayWait: mayWait, searched: rows, plan) }
      }
    } catch let gap as HistoryGap {
      bridge(gap, read, retry: mayWait ? { [self] in serve(read, mayWait: false, plan) } : nil)
    } catch {
      read.call.refuse(RequestRefusal(reading: error))
    }
  }

  func readTables<Value: Sendable>(
    _ kind: BackgroundReader.Kind, _ read: HistoryRead, mayWait: Bool = true,
    _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Value) -> Void
  ) {
    tableReader.restoreChangedRows()
    readInBackground(kind, read.call) { store -> Result<Value, HistoryGap> in
      do {
        return .success(try store.withTables { try body(store) })
      } catch let gap as HistoryGap {
        return .failure(gap)
      }
    } then: { [self] result in
      switch result {
      case .success(let value): then(value)
      case .failure(let gap):
        bridge(gap, read, retry: mayWait ? { [self] in readTables(kind, read, mayWait: false, body, then: then) } : nil)
      }
    }
  }

  private func bridge(_ gap: HistoryGap, _ read: HistoryRead, retry: (() -> Void)?) {
    switch gap {
    case .behind(let entries, let fills):
      tables.prioritize()
      let refuse = { [self] in
        let lag = max(tables.lag(replica), 1).counted("entry")
        read.call.refuse(.busy, "order history is \(lag) behind here; retry in a few seconds, or ask another node")
      }
      // The tables of a read-only node do not advance.
      guard let retry, phase.outage == nil, tables.lag(replica) <= Self.awaitedEntriesMax else { return refuse() }
      waitForTables(read.call) { [disk] in
        $0.counts.entries >= entries && $0.counts.fills >= fills && disk.hasFiledCuts
      } then: { [self] isReached in
        if isReached { inSlice(read.call, retry) } else { refuse() }
      }
    case .beforeBeginning:
      let since = ((try? disk.store.historyBeginning())?.stamp ?? .zero).utcText
      let cause = configuration.keepMilliseconds == nil ? "joined from a snapshot or ran with" : "runs with"
      forward(read) { outcome in
        let (unaware, unreachable) = (outcome.unaware, outcome.unreachable)
        var text = read.missing.map { "\($0). This" } ?? "this"
        text += " node \(cause) --keep, and its history begins at \(since)"
        if !unaware.isEmpty { text += "; \(unaware.joined(separator: ", ")) cannot tell either" }
        if !unreachable.isEmpty { text += "; \(unreachable.joined(separator: ", ")) did not answer: ask there" }
        if read.missing == nil { text += ". Ask for later times, or at a node whose history begins earlier" }
        read.call.refuse(.notFound, text)
      }
    }
  }

  /// Sends the answer of the first member that knows it, or else calls `otherwise`.
  private func forward(_ read: HistoryRead, otherwise: @escaping (PeerQueries.Outcome<QueryAnswer>) -> Void) {
    let call = read.call
    guard call.session.name != PeerQueries.clientName else { return otherwise(PeerQueries.Outcome()) }
    let isTaken = peerQueries.forward(to: reachablePeers, for: call.session, read.forward) { [self] outcome in
      if let answer = outcome.value { call.answer(history: answer) } else { otherwise(outcome) }
      scheduleTurn()
    }
    if !isTaken { call.refuse(.crowded("for the history of peers")) }
  }

  var reachablePeers: [PeerQueries.Peer] {
    replica.viewValue.members.map(\.origin).filter { $0 != replica.member }.compactMap { origin in
      guard let node = replica.registered(origin), !links.isCut(from: node.publicKey),
        replica.viewValue.isWriter(origin) || links.isLinked(to: node.publicKey),
        let address = replica.address(of: origin).flatMap({ Address($0) })
      else { return nil }
      return (node.name, address, node.publicKey)
    }
  }
}

extension NodeDisk {
  /// Batches as they are on disk, as many as fit into a frame.
  fileprivate func logAnswer(
    _ origin: OriginIndex, from: UInt64, through: UInt64, for features: Features
  ) throws -> QueryAnswer {
    if let base = store.base(of: origin)?.head.sequence, from <= base {
      throw RequestRefusal(.notFound, "entries of origin \(origin) up to \(base) are not kept here; ask another node")
    }
    let stored = try log.soundBatches(of: origin, from: from, through: through, bytesMax: ClientLimits.batchBytesTarget)
    let nearest = stored.prefix(ClientLimits.batchesMax).flatMap { $0.nearest(for: features, from: from) }
    let readable = nearest.prefix(ClientLimits.batchesMax)
    // An empty answer would end the log. Only the entry at `from` can have been left out.
    if readable.isEmpty, !stored.isEmpty, from < through {
      return try logAnswer(origin, from: from + 1, through: through, for: features)
    }
    var batches: [LoggedBatch] = []
    var bytes = 0
    for sealed in readable {
      if let advice = sealed.upgradeAdvice(for: features) {
        if batches.isEmpty { throw RequestRefusal(.unsupported, advice) }
        break
      }
      let batch = LoggedBatch(view: sealed.view, signature: sealed.signature, bytes: sealed.bytes)
      bytes += batch.byteCountMax
      guard bytes <= ClientLimits.batchBytesTarget else { break }
      batches.append(batch)
    }
    if batches.isEmpty, !readable.isEmpty {
      throw RequestRefusal(.tooMany, "the batch with entry \(origin)-\(from) is too long for a frame")
    }
    return .log(batches, held: end(of: origin))
  }
}

extension RequestRefusal {
  fileprivate init(reading error: any Error) {
    self = error as? RequestRefusal ?? RequestRefusal(.storage, "cannot read the store: \(error)")
  }
}

extension Query {
  /// Whether it waits for a stamp to become final.
  fileprivate var waits: Bool { if case .atLeast? = level { true } else { false } }

  /// Its question for the ledger, if one look can answer it.
  fileprivate var money: MoneyQuestion? {
    switch self {
    case .money(.audit): nil
    case .money(let question): question
    default: nil
    }
  }

  /// Whether its final answer costs so much that it waits for the next look at the final book.
  fileprivate func needsLook(hasTentative: Bool) -> Bool {
    switch self {
    case .money(.audit): true
    case .book, .money(.listings), .money(.funds), .money(.conditions), .money(.usage), .money(.totals): hasTentative
    default: false
    }
  }

  /// Whether the answer depends on the book. Other queries are answered even while the book is wrong.
  fileprivate var readsBook: Bool {
    switch self {
    case .status, .peers, .fault, .findings, .log, .briefStatus, .history, .present, .leave, .damage, .flip, .slowSyncs,
      .paidOut, .backup, .candidate, .comparison, .olderHistory, .export, .keys, .members, .unreadable, .freshness,
      .progress, .lists:
      false
    case .book, .order, .openOrders, .trades, .instruments, .finality, .money, .adminEntries: true
    }
  }
}
