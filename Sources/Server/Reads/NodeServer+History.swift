import EventLog
import OrderBook
import Present
import Primitives
import Replica
import RialtoClient
import Storage

/// Questions about what is final of an account, or has been traded.
extension NodeServer {
  func answer(_ question: HistoryQuestion, _ request: ClientRead, mayWait: Bool = true) {
    guard replica.healthState.serves else { return request.session.refuse(request.number, .rebuilding) }
    guard !isFetchingLog else { return request.session.refuse(request.number, .fetchingLog) }
    collectFinal()
    let account = request.session.account
    let elsewhere: ClientRead.Ask = { client in
      let bytes = try await client.inspect(question.bytes)
      // A member of an earlier version answers like this if it joined from a snapshot, too.
      if case .order(let order, _) = try HistoryAnswer(bytes: bytes), order?.detail.stamp ?? .zero == .zero {
        throw ClientError.requestRefused(RequestRefusal(.notFound, "no such order"))
      }
      return .inspection(bytes)
    }
    do {
      switch question {
      case .checkpoints(let last): request.answer(checkpoints(through: last))
      case .holdings: answerHoldings(request)
      case .order(let reference): try answerFinalOrder(reference, request, elsewhere)
      case .accountTrades(let instrument, let order, let window) where !order.isNone:
        request.answer(.accountTrades(try trades(of: order, of: account, in: instrument, window)))
      case .accountTrades(let instrument, _, let window):
        let recent = RecentPart(present.state.recentFills(of: instrument, for: account), window) {
          $0.fill.instrument == instrument && ($0.maker.account == account || $0.taker.account == account) ? $0 : nil
        }
        if recent.isWhole { return request.answer(.accountTrades([AccountTrade](recent.rows, of: account, window))) }
        readList(request, try beginning(for: account), elsewhere) {
          let trades = try $0.trades(of: account, in: instrument, window, recent)
          return HistoryAnswer.accountTrades([AccountTrade](trades, of: account, window)).answer
        }
      case .trades(let instrument, let window):
        try readTrades(of: instrument, window, request, elsewhere) { HistoryAnswer.trades($0).answer }
      case .orders(let instrument, let window): try readOrders(in: instrument, window, request, elsewhere)
      }
    } catch let gap as HistoryGap {
      let retry = { [self] (request: ClientRead) in answer(question, request, mayWait: false) }
      close(gap, request, elsewhere: elsewhere, retry: mayWait ? retry : nil)
    } catch {
      request.refuse(.storage, "the store cannot be read: \(error)")
    }
  }

  private func checkpoints(through last: UInt64) -> HistoryAnswer {
    let newest = replica.checkpoints.kept.reversed().drop { $0.number > last }.prefix(CheckpointHashes.countMax)
    return .checkpoints(
      newest.reversed().map {
        CheckpointHashes(
          number: $0.number, fills: $0.fills, hash: $0.hash, bookHash: $0.bookHash, logHash: $0.logHash,
          fillsHash: $0.fillsHash)
      })
  }

  private func answerHoldings(_ request: ClientRead) {
    if let beginning = present.state.beginning, beginning.number > 0 {
      return request.refuse(
        .notFound,
        "balances are unknown at this node: it lacks the trades before \(beginning.stamp.utcText), and no member has "
          + "sent their sums. That takes seconds after a join; it lasts for good if no member has them")
    }
    let holdings = present.state.holdings(of: request.session.account).map {
      AccountHolding(
        instrument: $0.instrument, boughtLots: $0.boughtLots, boughtValue: $0.boughtValue, soldLots: $0.soldLots,
        soldValue: $0.soldValue)
    }
    request.answer(.holdings(holdings, through: present.state.fills))
  }

  // MARK: Orders

  /// An order of the account by any of its names, and what it traded as it came.
  private func answerFinalOrder(
    _ reference: OrderReference, _ request: ClientRead, _ elsewhere: @escaping ClientRead.Ask
  ) throws {
    guard let found = try find(reference, of: request.session.account, isFinal: true), found.isFinal else {
      return request.answer(.order(nil, []))
    }
    let state = found.order.state
    let (fills, gap) = try fills(of: found.order)
    var taken = fills.filter { $0.fill.taker == state.dot && $0.fill.stamp == state.stamp }
    if let gap, gap != .beforeSnapshot {
      // Its first fills are the ones that count here, and tables that lack later ones may have them.
      let held = disk.store.auditPosition.stamp
      guard held > state.stamp else { throw gap }
      taken = try disk.store.ownedFills(of: state.dot).filter {
        $0.fill.taker == state.dot && $0.fill.stamp == state.stamp
      }
    }
    let here = HistoryAnswer.order(
      AccountOrder(found.order, symbol(of: state.order.instrument)),
      taken.prefix(HistoryWindow.countMax).map { AccountTrade($0, isMaker: false) })
    if state.stamp == .zero || gap == .beforeSnapshot {
      askOthers(request, elsewhere, otherwise: here.answer)
    } else {
      request.answer(here)
    }
  }

  private func readOrders(
    in instrument: Dot, _ window: HistoryWindow, _ request: ClientRead, _ elsewhere: @escaping ClientRead.Ask
  ) throws {
    let (account, symbol, stamp) = (request.session.account, symbol(of: instrument), replica.viewStamp)
    let recent = RecentOrders(
      orders: present.state.orders(of: account, changedAfter: tableStore.counts().entries) { _ in true },
      entriesForgotten: present.state.entriesForgotten(of: account))
    readList(request, try beginning(for: account), elsewhere) { reader in
      let orders = try reader.orders(of: account, in: instrument, window, recent).map { order in
        var order = order
        order.state.expire(asOf: stamp)
        return AccountOrder(order, symbol)
      }
      return HistoryAnswer.orders(orders).answer
    }
  }

  // MARK: Trades

  private func trades(
    of order: Dot, of account: AccountID, in instrument: Dot, _ window: HistoryWindow
  ) throws -> [AccountTrade] {
    guard let found = try find(.dot(order), of: account, isFinal: true)?.order,
      found.state.order.instrument == instrument
    else { return [] }
    let (fills, gap) = try fills(of: found)
    if let gap { throw gap }
    guard found.state.stamp != .zero || found.state.filledLots == 0 else { throw HistoryGap.beforeSnapshot }
    let meant = fills.filter { window.holds($0.fill) }
    return (window.isFromEnd ? meant.suffix(window.count) : meant.prefix(window.count)).map {
      AccountTrade($0, isMaker: $0.fill.maker == found.state.dot)
    }
  }

  /// The newest trades, newest first. Those of the tentative tail come before the final ones, unless `isFinal`.
  func answerTrades(_ symbol: Symbol?, _ count: Int, _ request: ClientRead, isFinal: Bool) throws {
    let dot = symbol.flatMap { instrument($0)?.dot }
    if let symbol, dot == nil { return request.refuse(.unknownSymbol, "no instrument \(symbol)") }
    collectFinal()
    let tentative = (isFinal ? [] : replica.tentativeTrades(of: dot, newest: count)).map { fill, stamp in
      MarketTrade(StoredFill(fill, number: 0, stamp: stamp), self.symbol(of: fill.instrument), isFinal: false)
    }
    guard tentative.count < count else { return request.answer(.trades(tentative)) }
    var window = HistoryWindow()
    window.count = count - tentative.count
    let symbols = replica.withBook {
      Dictionary(uniqueKeysWithValues: $0.instruments.map { ($0.dot, $0.instrument.symbol) })
    }
    try readTrades(of: dot ?? .none, window, request) {
      .trades(try await $0.trades(symbol: symbol, count: count, level: isFinal ? .final : .tentative))
    } as: { fills in
      .trades(tentative + fills.reversed().map { MarketTrade($0, symbols[$0.instrument], isFinal: true) })
    }
  }

  /// - Parameter instrument: none for all; then the window must be the newest trades.
  private func readTrades(
    of instrument: Dot, _ window: HistoryWindow, _ request: ClientRead, _ elsewhere: @escaping ClientRead.Ask,
    as answer: @escaping @Sendable ([StoredFill]) -> ClientAnswer
  ) throws {
    let recent = RecentPart(
      instrument.isNone ? present.state.recentFills(count: window.count) : present.state.recentFills(of: instrument),
      window, row: \.fill)
    if recent.isWhole { return request.answer(answer(recent.rows)) }
    let beginning = try tablesBeginning().flatMap {
      !instrument.isNone && present.state.isNew(instrument: instrument, after: $0.stamp) ? nil : $0
    }
    readList(request, beginning, elsewhere) { answer(try $0.trades(of: instrument, window, recent)) }
  }

  /// Reads in a thread of its own, so that a long list keeps no order waiting.
  private func readList(
    _ request: ClientRead, _ beginning: HistoryBeginning?, _ elsewhere: @escaping ClientRead.Ask, mayWait: Bool = true,
    _ read: @escaping @Sendable (HistoryReader) throws -> ClientAnswer
  ) {
    restoreTables()
    let number = request.number
    readFile(for: request.session, number) { store -> Result<ClientAnswer, HistoryGap> in
      do {
        return .success(try store.withTables { try read(HistoryReader(store: store, beginning: beginning)) })
      } catch let gap as HistoryGap {
        return .failure(gap)
      }
    } then: { [self] result, session in
      let request = ClientRead(session: session, number: number)
      switch result {
      case .success(let answer): request.answer(answer)
      case .failure(let gap):
        let retry = { [self] (request: ClientRead) in readList(request, beginning, elsewhere, mayWait: false, read) }
        close(gap, request, elsewhere: elsewhere, retry: mayWait ? retry : nil)
      }
    }
  }
}

extension MarketTrade {
  fileprivate init(_ fill: StoredFill, _ symbol: Symbol?, isFinal: Bool) {
    self.init(
      symbol: symbol ?? .unknown, maker: fill.maker, taker: fill.taker, takerSide: fill.takerSide,
      priceTicks: fill.priceTicks, quantityLots: fill.quantityLots, stamp: fill.stamp, isFinal: isFinal)
  }
}

extension HistoryAnswer {
  var answer: ClientAnswer { .inspection(bytes) }
}
