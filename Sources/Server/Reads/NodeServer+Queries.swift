import EventLog
import NIOCore
import OrderBook
import Primitives
import Replica
import RialtoClient
import Storage

/// What clients ask, answered as settled as they ask it.
extension NodeServer {
  /// Answers at once, or when what the query waits for is there.
  func receive(_ query: ClientQuery, _ number: UInt64, _ session: ClientSession) {
    guard mayAnswer(query) else { return session.refuse(number, .rebuilding) }
    if isFetchingLog, query.isOfBook, !query.waits { return session.refuse(number, .fetchingLog) }
    let read = WaitingReads.Read(session: session.id, number: number, query: query)
    switch query.level {
    case .atLeast(let stamp, let wait)? where replica.viewStamp < stamp:
      let deadline = NIODeadline.now() + .milliseconds(Int64(wait))
      guard clients.reads.wait(read, for: stamp, until: deadline) else {
        session.refuse(number, .busy, "\(WaitingReads.waitingMax) reads wait at this node already; try another one")
        return
      }
    case .final?, .atLeast?: answerFinal(read, session)
    // What was tentative when the disk was full may never have left this node.
    case .tentative? where phase.isDiskFull, nil where phase.isDiskFull: answerFinal(read, session)
    case .tentative?, nil: answer(query, number, session, isFinal: false)
    }
  }

  /// Whether this node has started without a log and has not caught up with the others.
  var isFetchingLog: Bool { watch.isNew && replica.member == nil && configuration.wantsMembership }

  /// Those that have waited long enough, or for what has come. Called at the end of every turn.
  func serveReads() {
    guard !clients.reads.isEmpty else { return }
    for read in clients.reads.takeReached(replica.viewStamp) {
      // Who asked for it knows how far it was to be.
      watch.isNew = false
      if let session = clients.sessions[read.session] { answerFinal(read, session) }
    }
    let now = NIODeadline.now()
    for (read, stamp) in clients.reads.takeLate(now) {
      clients.sessions[read.session]?.refuse(
        read.number, .timedOut,
        "stamp \(stamp) is not final here yet, only \(replica.viewStamp) is; "
          + "ask again, and see in `rialto status` whether a majority of the members is connected")
    }
    // All that wait share one look at it, and these looks a bounded part of the time.
    guard !clients.reads.ofBook.isEmpty, now >= clients.reads.nextLook else { return }
    let due = clients.reads.takeOfBook()
    for read in due {
      if let session = clients.sessions[read.session] { answer(read.query, read.number, session, isFinal: true) }
    }
    clients.reads.looked(from: now, to: .now())
  }

  /// - Precondition: the stamp that it asks for, if any, has been reached.
  private func answerFinal(_ read: WaitingReads.Read, _ session: ClientSession) {
    switch read.query {
    case .book:
      // With a tentative tail, it has to be taken back for this and put on again.
      guard replica.hasTentative else { return answer(read.query, read.number, session, isFinal: true) }
      if !clients.reads.add(ofBook: read) {
        session.refuse(read.number, .busy, "\(WaitingReads.waitingMax) reads of the final book wait already")
      }
    case .order, .openOrders, .trades, .finality, .status, .instruments, .peers, .fault, .inspect, .log, .findings:
      answer(read.query, read.number, session, isFinal: true)
    }
  }

  private func answer(_ query: ClientQuery, _ number: UInt64, _ session: ClientSession, isFinal: Bool) {
    guard mayAnswer(query) else { return session.refuse(number, .rebuilding) }
    let read = ClientRead(session: session, number: number)
    do {
      switch query {
      case .book(let symbol, let depth, _): answerBook(symbol, depth, number, session, isFinal: isFinal)
      case .order(let reference, _): try answerOrder(reference, read, isFinal: isFinal)
      case .openOrders(let after, _): answerOpenOrders(after, read, isFinal: isFinal)
      case .trades(let symbol, let count, _): try answerTrades(symbol, count, read, isFinal: isFinal)
      case .status:
        let status = try status(isOnSameHost: session.connection.isOnSameHost)
        sayJSON(ClientAnswer.status(status), number, session)
      case .instruments:
        let records = replica.withBook { book in
          book.instruments.map { InstrumentRecord(dot: $0.dot, instrument: $0.instrument) }
        }
        session.say(.answer(request: number, .instruments(records)))
      case .peers: sayJSON(ClientAnswer.peers(peers(isOnSameHost: session.connection.isOnSameHost)), number, session)
      case .finality: session.say(.answer(request: number, .finality(replica.viewStamp)))
      case .fault(let fault): inject(fault, number, session)
      case .leave: leave(asked: LeaveRequest(session: session.id, number: number))
      case .inspect(let question): inspect(question, number, session)
      case .log(let origin, let from, let through):
        try answerLog(origin, from: from, through: through, number, session)
      case .findings: sayJSON(ClientAnswer.findings(findings()), number, session)
      }
    } catch {
      session.refuse(number, .storage, "the store cannot be read: \(error)")
    }
  }

  /// Batches as they are on disk, as many as fit into a frame.
  private func answerLog(
    _ origin: OriginIndex, from: UInt64, through: UInt64, _ number: UInt64, _ session: ClientSession
  ) throws {
    if let base = disk.store.base(of: origin)?.head.sequence, from <= base {
      return session.refuse(
        number, .notFound, "entries of origin \(origin) up to \(base) are not kept here; ask another node")
    }
    let stored = try disk.log.soundBatches(
      of: origin, from: from, through: through, bytesMax: ClientLimits.batchBytesTarget)
    var batches: [LoggedBatch] = []
    var bytes = 0
    for sealed in stored.prefix(ClientLimits.batchesMax) {
      let batch = LoggedBatch(view: sealed.view, signature: sealed.signature, bytes: sealed.bytes)
      bytes += batch.byteCountMax
      guard bytes <= ClientLimits.batchBytesTarget else { break }
      batches.append(batch)
    }
    if batches.isEmpty, !stored.isEmpty {
      return session.refuse(number, .tooMany, "the batch with entry \(origin)-\(from) is too long for a frame")
    }
    session.say(.answer(request: number, .log(batches, held: disk.end(of: origin))))
  }

  private func sayJSON(_ answer: ClientAnswer?, _ number: UInt64, _ session: ClientSession) {
    if let answer {
      session.say(.answer(request: number, answer))
    } else {
      session.refuse(number, .tooMany, "the answer is too long for a frame")
    }
  }

  func instrument(_ symbol: Symbol) -> (dot: Dot, instrument: Instrument)? {
    replica.withBook { book in book.instruments.first { $0.instrument.symbol == symbol } }
  }

  func symbol(of instrument: Dot) -> Symbol? {
    present.state.symbol(of: instrument)
      ?? replica.withBook { book in book.instruments.first { $0.dot == instrument }?.instrument.symbol }
  }

  func sides(of instrument: Dot, depth: Int) -> MarketSides {
    let stamp = replica.viewStamp
    return replica.withBook { Self.sides(of: instrument, in: $0, depth: depth, asOf: stamp) }
  }

  private static func sides(
    of instrument: Dot, in book: borrowing MatchingEngine, depth: Int, asOf stamp: Stamp
  ) -> MarketSides {
    func level(_ summary: LevelSummary) -> MarketLevel {
      MarketLevel(
        priceTicks: summary.priceTicks, quantityLots: summary.quantityLots, orders: UInt32(clamping: summary.orders))
    }
    return MarketSides(
      bids: book.levels(of: instrument, .buy, limit: depth, asOf: stamp).map(level),
      asks: book.levels(of: instrument, .sell, limit: depth, asOf: stamp).map(level))
  }

  private func answerBook(
    _ symbol: Symbol, _ depth: Int, _ number: UInt64, _ session: ClientSession, isFinal: Bool
  ) {
    let stamp = replica.viewStamp
    var answer: BookAnswer?
    if isFinal {
      answer = replica.withFinalBook { book in
        guard let dot = book.instruments.first(where: { $0.instrument.symbol == symbol })?.dot else { return nil }
        return BookAnswer(
          symbol: symbol, isFinal: true, applied: stamp, bookHash: book.bookHash(),
          sides: Self.sides(of: dot, in: book, depth: depth, asOf: stamp))
      }
    } else if let dot = instrument(symbol)?.dot {
      answer = BookAnswer(
        symbol: symbol, applied: replica.clockStamp, bookHash: replica.bookHash(), sides: sides(of: dot, depth: depth))
    }
    if let answer {
      session.say(.answer(request: number, .book(answer)))
    } else {
      let scope = isFinal ? " that is final" : ""
      session.refuse(number, .unknownSymbol, "no instrument \(symbol)\(scope); `rialto status` lists them")
    }
  }
}
