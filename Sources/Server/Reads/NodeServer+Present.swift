import EventLog
import NIOCore
import OrderBook
import Present
import Primitives
import Replica
import RialtoClient
import Storage

/// Where the present comes from, and what is answered from it alone.
extension NodeServer {
  // MARK: At a start

  /// The replica has its snapshot, and all final entries after it are about to come.
  func loadPresent() {
    guard replica.restoredEntries > 0 else { return present = NodePresent() }
    do {
      let bytes = try disk.store.savedPresent()
      if !bytes.isEmpty {
        let saved = try PresentState(bytes: bytes)
        let isBest = try saved.beginning == nil || tablesBeginning() != nil
        if isBest, saved.entries >= replica.restoredEntries { return present = NodePresent(saved) }
      }
    } catch {
      logger.warning("the saved present cannot be read, so the tables are read instead: \(error)")
    }
    do {
      logger.info("reading open orders, balances and candles from the tables")
      present = NodePresent(try PresentState(tables: tableStore, beginning: try tablesBeginning()), needsSaving: true)
    } catch {
      logger.warning("the tables cannot be read, so balances and candles come from another member: \(error)")
      present = NodePresent(presentOfBook())
    }
  }

  /// The open orders of the final book, and nothing else. Another member has the rest.
  func presentOfBook() -> PresentState {
    let (key, fills) = (replica.finalKey, replica.status.finalFills)
    let (instruments, open) = replica.withFinalBook { ($0.instruments, $0.openOrders) }
    return PresentState(
      position: key, entries: replica.finalEntries, fills: fills,
      instruments: instruments.map { ($0.dot, $0.instrument.symbol) }, open: open.map { OrderState($0, at: key.stamp) },
      beginning: TradeMark(number: fills, stamp: key.stamp))
  }

  // MARK: While the node runs

  /// Called at every tick.
  func tendPresent() {
    collectFinal()
    guard replica.healthState.serves, isRunning, !phase.isStartingAnew else { return }
    if present.state.entries < replica.finalEntries {
      logger.warning(
        "the repair of the book has skipped final entries, so balances and candles come from another member")
      dropFollowers()
      present = NodePresent(presentOfBook(), needsSaving: true)
    }
    if present.beginAsking(at: .now()) { fetchPresent() }
    if let before = present.adopt() {
      logger.info("balances, candles and the times of open orders have come from another member")
      refollow(after: before)
    }
    if present.needsSaving, disk.save(present.state) { present.needsSaving = false }
  }

  /// A member may need seconds to write out millions of open orders.
  private static let presentMilliseconds: Int64 = 60_000

  private func fetchPresent() {
    askOthers(for: AccountID(0), answerMilliseconds: Self.presentMilliseconds) { client -> PresentState? in
      var bytes: [UInt8] = []
      while true {
        let piece = try await client.inspect(PresentQuestion.piece(offset: UInt64(bytes.count)).bytes)
        bytes += piece
        guard bytes.count <= Limits.snapshotBytesMax else { return nil }
        if piece.count < PresentQuestion.pieceBytes { return try PresentState(bytes: bytes) }
      }
    } then: { [self] fetched, _, _ in
      present.endAsking(with: fetched, at: .now())
    }
  }

  // MARK: Questions

  func answer(_ question: PresentQuestion, _ request: ClientRead) {
    guard replica.healthState.serves else { return request.session.refuse(request.number, .rebuilding) }
    guard !isFetchingLog else { return request.session.refuse(request.number, .fetchingLog) }
    collectFinal()
    switch question {
    case .candles(let instrument, let length, let period):
      let (all, isCut) = present.state.candles(of: instrument, length)
      let before = all.prefix { $0.period < period }
      let older: CandlePage.Older = before.count > CandlePage.candlesMax ? .candles : isCut ? .trades : .nothing
      let page = CandlePage(
        through: present.state.fills, firstStamp: present.state.firstTrade(of: instrument) ?? .zero, older: older,
        candles: before.suffix(CandlePage.candlesMax))
      request.answer(.inspection(page.bytes))
    case .piece(offset: 0):
      guard present.state.beginning == nil else { return request.refuse(.notFound, "this node's present is not whole") }
      let (state, number) = (present.state, request.number)
      readFile(for: request.session, number) { _ in
        state.bytes
      } then: { [self] bytes, session in
        session.present = bytes
        sendPiece(at: 0, ClientRead(session: session, number: number))
      }
    case .piece(let offset): sendPiece(at: offset, request)
    }
  }

  private func sendPiece(at offset: UInt64, _ request: ClientRead) {
    let piece = Array(request.session.present.dropFirst(Int(clamping: offset)).prefix(PresentQuestion.pieceBytes))
    if piece.count < PresentQuestion.pieceBytes { request.session.present = [] }
    request.answer(.inspection(piece))
  }
}

extension PresentState {
  /// As of where the tables end.
  /// - Complexity: O(orders + fills).
  init(tables store: Store, beginning: HistoryBeginning?) throws {
    let instruments = try store.instruments().compactMap { dot, entry -> (Dot, Symbol)? in
      if case .command(.instrument(let instrument)) = entry.payload { (dot, instrument.symbol) } else { nil }
    }
    self.init(
      position: store.auditPosition, entries: store.counts().entries, fills: store.counts().fills,
      instruments: instruments, open: try store.openOrders(),
      beginning: beginning.map { TradeMark(number: $0.fills, stamp: $0.stamp) })
    for (account, since) in try store.accounts() { note(account, since: since) }
    try store.forEachFill(after: beginning?.fills ?? 0) { replay($0) }
  }
}
