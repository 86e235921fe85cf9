import Measuring
import RialtoClient

/// A customer's connection through the client library. Accounts with an even number let the library fail over between
/// nodes by itself.
final class NativeConnection: SoakConnection {
  static let name = "native"
  static let lacking: [RequestKind] = [.race]
  static func serves(_ server: SoakServer) -> Bool { server.isNode }
  private static let finalMilliseconds: UInt64 = 5_000

  private let client: RialtoClient
  private let inbox: SoakInbox
  private let follower: Task<Void, Never>

  init(to server: SoakServer, key: AccountKey, _ inbox: SoakInbox, _ venue: SoakVenue) async throws {
    let moves = inbox.isTrading && key.account.value.isMultiple(of: 2)
    let nodes = ([server] + venue.servers.nodes.filter { $0 !== server }).map(\.address)
    let client = try await RialtoClient.connect(
      toAny: moves ? nodes : [nodes[0]], account: key.account, timeoutMilliseconds: 2_000, credential: Credential(key),
      reconnect: moves ? ReconnectPolicy() : nil, onUpdates: { _ in })
    (self.client, self.inbox) = (client, inbox)
    follower = Task { [market = venue.market] in
      guard inbox.isTrading else { return }
      try? await Self.follow(client, market, inbox)
      await client.close()
    }
  }

  func close() async {
    await client.close()
    await follower.value
  }

  func send(_ request: SoakRequest) async throws -> SoakAnswer {
    let (account, wait) = (client.account, Self.finalMilliseconds)
    do {
      switch request {
      case .place(let order): return try await place(order).answer
      case .placeList(let list): return try await answer(client.execute(list, timeoutMilliseconds: wait).rejectCause)
      case .pay(let transfer): return try await answer(client.transfer(transfer, timeoutMilliseconds: wait).rejectCause)
      case .cancel(_, let id): return try await execute(.cancel(Cancel(account: account, target: .dot(id))))
      case .cancelAll(let instrument):
        return try await execute(.cancelAll(CancelAll(account: account, instrument: instrument)))
      case .cancelAfter(let time):
        return try await execute(.cancelAfter(CancelAfter(account: account, milliseconds: time)))
      case .reduce(let order, let id):
        let half = order.quantityLots / 2
        return try await execute(.amend(Amend(account: account, target: .dot(id), priceTicks: nil, quantityLots: half)))
      case .move(_, let id, let price, let name):
        var amend = Amend(account: account, target: .dot(id), priceTicks: price, quantityLots: nil)
        amend.newClientOrderID = name
        return try await execute(.amend(amend))
      case .replace(_, let id, let order): return try await replace(.dot(id), with: order)
      case .moveDistant(let old, let new): return try await replace(.client(old.clientOrderID), with: new)
      }
    } catch ClientError.requestRefused(let refusal) {
      return try answer(refusal)
    } catch ClientError.void(let entry) {
      return .unavailable("entry \(entry) is void")
    }
  }

  func fetchFills(of listing: Listing, sinceMilliseconds since: UInt64) async throws -> FetchedFills {
    if let cause = try await client.staleness() { throw BenchError(cause) }
    return try await fills(of: listing, since: since)
  }

  private func fills(of listing: Listing, since: UInt64) async throws -> FetchedFills {
    let trades = try await client.finalTrades(
      of: listing.dot, HistoryWindow(since: since, count: HistoryWindow.countMax))
    return (trades.map { .init($0, of: client.account, listing.instrument) }, trades.last?.stamp.milliseconds)
  }

  /// A node answers reads from the state that it has, and says on request whether that is current.
  func ask(_ query: SoakQuery) async throws -> FaultAnswer.Reply? {
    do {
      guard let first = try await reply(to: query) else { return nil }
      if case .denied = first { return first }
      if [.cancel, .resend, .transfer].contains(query.topic.kind) { return first }
      return try await client.staleness() == nil ? reply(to: query) : .outdated(first)
    } catch ClientError.requestRefused(let refusal) {
      return refusal.cause == .notFound && query.topic.kind != .fills
        ? .denied(refusal.text) : .refused("\(refusal)")
    }
  }

  private func reply(to query: SoakQuery) async throws -> FaultAnswer.Reply? {
    func reply(_ record: TransferRecord?) -> FaultAnswer.Reply {
      guard let record else { return .denied("no such transfer") }
      return .transfer(record.rejectCause == nil ? ["\(record.transfer.asset)", "\(record.transfer.amount)"] : nil)
    }
    func reply(_ details: [OrderDetail]) -> FaultAnswer.Reply {
      .orders(details.compactMap { SoakHistory.ReportedOrder($0, id: $0.dot) })
    }
    switch query {
    case .order(_, let name):
      return try await client.finalOrder(name).map { reply([$0.order.detail]) } ?? .denied("no such order")
    case .finalState(_, let name): return try await reply([client.order(name, level: .final)])
    case .openOrders(let order):
      let name = "\(order.clientOrderID)"
      let found = try await client.openOrders(level: .final).filter {
        "\($0.clientOrderID)".prefix { $0 != "." } == name
      }
      return found.isEmpty ? .notOpen : reply(found)
    case .list(_, let name):
      return try await client.list(name).map { $0.isDone ? .notOpen : .open } ?? .denied("no such list")
    case .transfer(let transfer): return try await reply(client.transfer(id: transfer.id, owner: transfer.idOwner))
    case .fills(let listing, let since): return try await .fills(fills(of: listing, since: since).fills)
    case .balances:
      return try await .balances(
        client.funds().balances.reduce(into: [:]) { $0.add(Int128($1.free.units + $1.locked.units), "\($1.asset)") })
    case .cancel(_, let name), .cancelList(_, let name):
      let cancel = EngineCommand.cancel(Cancel(account: client.account, target: name))
      let cause = try await client.execute(cancel, timeoutMilliseconds: Self.finalMilliseconds).rejectCause
      guard let cause, ![.unknownOrder, .notOwner, .notOpen].contains(cause) else { return .notOpen }
      return .refused("\(cause)")
    case .resend(.place(let order)):
      let (answer, reported) = try await place(order)
      return reported.map { .orders([$0]) } ?? .refused("\(answer)")
    case .resend(.pay(let payment)):
      return try await reply(client.transfer(payment, timeoutMilliseconds: Self.finalMilliseconds).record)
    case .resend: return nil
    }
  }

  private func place(_ order: Order) async throws -> (answer: SoakAnswer, reported: SoakHistory.ReportedOrder?) {
    switch try await client.submit([EngineCommand.order(order)])[0] {
    case .refused(let refusal): return (try answer(refusal), nil)
    case .unknown(let error): throw error
    case .accepted(let place):
      do {
        try await client.waitUntilFinal(place, timeoutMilliseconds: Self.finalMilliseconds)
        var found = try await client.finalOrder(.dot(place.dot))?.order
        if let copy = found, copy.detail.rejectCause == .repeated {
          found = try await client.finalOrder(.dot(copy.refersTo))?.order
        }
        if let cause = found?.detail.rejectCause { return (answer(cause), nil) }
        guard let reported = found.flatMap(SoakHistory.ReportedOrder.init) else { throw BenchError("it is not found") }
        inbox.record(reported)
        return (.done, reported)
      } catch {
        // A refusal of these queries says nothing about the order.
        throw BenchError("\(place.dot) was accepted: \(error)")
      }
    }
  }

  private func replace(_ old: OrderReference, with order: Order) async throws -> SoakAnswer {
    let cancel = Cancel(account: client.account, target: old)
    return try await answer(
      client.replace(cancel, with: order, timeoutMilliseconds: Self.finalMilliseconds).rejectCause)
  }

  private func execute(_ command: EngineCommand) async throws -> SoakAnswer {
    try await answer(client.execute(command, timeoutMilliseconds: Self.finalMilliseconds).rejectCause)
  }

  private func answer(_ cause: RejectCause?) -> SoakAnswer { cause.map { .refused("\($0)") } ?? .done }

  private func answer(_ refusal: RequestRefusal) throws -> SoakAnswer {
    if refusal.cause == .timedOut { throw refusal }
    return [.unsupported, .busy, .tooMany].contains(refusal.cause) ? .refused("\(refusal)") : .unavailable("\(refusal)")
  }

  private static func follow(_ client: RialtoClient, _ market: SoakMarket, _ inbox: SoakInbox) async throws {
    for try await update in try await client.accountUpdates() {
      switch update {
      case .open(let orders, _, _, _):
        inbox.endStream()
        for order in orders.compactMap(SoakHistory.ReportedOrder.init) { inbox.record(order) }
      case .entries(let entries):
        for event in entries.flatMap(\.events) {
          if let order = SoakHistory.ReportedOrder(event.order) { inbox.record(order, inList: event.order.detail.list) }
          let listing = market.listings.first { $0.instrument.symbol == event.order.detail.symbol }
          guard let trade = event.trade, let listing else { continue }
          inbox.record(.init(trade, of: client.account, listing.instrument), isStreamed: true)
        }
      }
    }
  }
}

extension SoakHistory.ReportedOrder {
  /// - Returns: nil if the book has not taken it.
  fileprivate init?(_ order: AccountOrder) { self.init(order.detail, id: order.dot) }

  fileprivate init?(_ detail: OrderDetail, id: Dot) {
    let state: State
    switch detail.status {
    case .pending, .rejected: return nil
    case .open, .partiallyFilled: state = .open
    case .filled: state = .filled
    case .cancelled, .expired: state = .cancelled
    }
    self.init(id: id, name: "\(detail.clientOrderID)", state: state, filledLots: detail.filledLots)
  }
}

extension SoakHistory.ReportedFill {
  fileprivate init(_ trade: AccountTrade, of account: AccountID, _ instrument: Instrument) {
    let fee = trade.feeRate.commission(
      for: trade.side, priceTicks: trade.priceTicks, quantityLots: trade.quantityLots, in: instrument)
    self.init(
      id: .init(number: trade.number, side: trade.side), account: account.value, order: trade.order,
      base: SoakMarket.base(of: "\(instrument.symbol)"), priceTicks: trade.priceTicks, lots: trade.quantityLots,
      feeUnits: Int128(fee?.amount.units ?? 0) - Int128(trade.rebate(in: instrument)?.amount.units ?? 0))
  }
}
