import Formats
import RialtoClient
import Storage

/// A read of orders or trades, which may need the history tables or another member.
struct HistoryRead {
  let asked: ClientRead
  /// Begins the refusal if no member knows better.
  var missing: String?
  /// Asks another member the same.
  let forward: @Sendable (RialtoClient) async throws -> QueryAnswer

  init(
    _ asked: ClientRead, missing: String? = nil, forward: @escaping @Sendable (RialtoClient) async throws -> QueryAnswer
  ) {
    (self.asked, self.missing, self.forward) = (asked, missing, forward)
  }

  var call: ClientCall { asked.call }
}

/// Serves queries for orders, lists and trades. If memory and the history tables cannot answer a read completely, the
/// read waits for the history tables, is forwarded to another member, or is refused. It never gets a partial answer.
final class OrderReads: NodePart {
  let driver: ReplicaDriver
  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let readModel: NodeReadModel
  private let links: PeerLinks
  private let peerQueries: PeerQueries
  private let reads: Gatekeeper
  private let quorum: QuorumReads
  private var cache = (edition: 0, sums: HistorySums())

  init(
    _ driver: ReplicaDriver, _ disk: NodeDisk, _ history: HistoryKeeper, _ readModel: NodeReadModel, _ links: PeerLinks,
    _ peerQueries: PeerQueries, _ reads: Gatekeeper, _ quorum: QuorumReads
  ) {
    (self.driver, self.disk, self.history, self.readModel, self.links) = (driver, disk, history, readModel, links)
    (self.peerQueries, self.reads, self.quorum) = (peerQueries, reads, quorum)
  }

  func sendOrder(_ reference: OrderReference, isFinal: Bool, _ asked: ClientRead, _ admission: Admission) {
    let lookup = OrderLookup(account: asked.call.session.account, readModel: readModel, admission: admission)
    let read = HistoryRead(asked, missing: lookup.missingText(isFinal: isFinal)) {
      .order(try await $0.order(reference, level: isFinal ? .final : .tentative))
    }
    serve(read, admission) { [self] in try $0.order(reference, isFinal: isFinal, replica) }
  }

  func sendOpenOrders(after: Dot, _ level: ReadLevel, isFinal: Bool, _ call: ClientCall, _ admission: Admission) {
    afterTimes(call, admission) { [self] in
      let session = call.session
      let lookup = OrderLookup(account: session.account, readModel: readModel, admission: $0, listing: session.listing)
      do {
        call.answer(try lookup.openOrders(after: after, level, isFinal: isFinal, &replica))
      } catch {
        call.refuse(RequestRefusal(reading: error))
      }
    }
  }

  /// Lets a list wait while the node fetches the times of the account's open orders.
  private func afterTimes(_ call: ClientCall, _ admission: Admission, _ read: @escaping (Admission) -> Void) {
    if readModel.awaitsTimes(of: call.session.account) { reads.admit(.orderTimes, call, read) } else { read(admission) }
  }

  func sendTrades(_ symbol: Symbol?, _ count: Int, isFinal: Bool, _ asked: ClientRead, _ admission: Admission) {
    let level = isFinal ? ReadLevel.final : .tentative
    let read = HistoryRead(asked) { .trades(try await $0.trades(symbol: symbol, count: count, level: level)) }
    serve(read, admission) { [self] in try $0.newestTrades(symbol, count, isFinal: isFinal, replica) }
  }

  func answer(_ query: HistoryQuery, _ asked: ClientRead, _ admission: Admission) {
    let read = HistoryRead(asked) { try await query.forward(to: $0) }
    serve(read, admission) { [self] in try $0.answer(query, replica) }
  }

  func answer(_ query: ListQuery, _ asked: ClientRead, _ admission: Admission) {
    var read = HistoryRead(asked) { try await query.forward(to: $0) }
    if case .one = query { read.missing = "no such list of account \(read.call.session.account) is final" }
    afterTimes(asked.call, admission) { [self, read] admission in
      serve(read, admission) { [self] in try $0.answer(query, replica) }
    }
  }

  /// - Parameter mayWait: false once the read has waited for the history tables.
  private func serve(
    _ read: HistoryRead, _ admission: Admission, mayWait: Bool = true, searched: SearchedRows = SearchedRows(),
    _ plan: @escaping (OrderLookup) throws -> ReadPlan
  ) {
    let lookup = OrderLookup(
      account: read.call.session.account, readModel: readModel, admission: admission, searched: searched,
      listing: read.call.session.listing)
    do {
      switch try plan(lookup) {
      case .answer(let answer): read.call.answer(answer)
      case .deny(let answer): quorum.deny(read.asked) { read.call.answer(answer) }
      case .readHistory(let earliest, let body):
        readHistory(.listRows, read) {
          try body(HistoryReader(store: $0, beginning: try $0.historyBeginning(asking: earliest), sums: $1))
        } then: {
          read.call.answer($0)
        }
      case .askPeers(let fallback):
        forward(read) { _ in
          guard read.call.session.name != ClientSession.peerName else {
            return read.call.refuse(.notFound, "this node lacks that history, too")
          }
          if let fallback { read.call.answer(fallback) } else { read.call.refuse(RequestRefusal.lacksTimes) }
        }
      }
    } catch let search as HistorySearch {
      readHistory(.orderRows, read, mayWait: mayWait) { store, _ in
        var rows = searched
        try search.run(store, &rows)
        return rows
      } then: { [self] rows in
        reads.inSlice(read.call) { [self] in
          reads.admit(ReadNeeds(book: .fetching), read.call) { [self] in
            serve(read, $0, mayWait: mayWait, searched: rows, plan)
          }
        }
      }
    } catch let gap as HistoryGap {
      bridge(gap, read, retry: mayWait ? { [self] in serve(read, $0, mayWait: false, plan) } : nil)
    } catch let refusal as RequestRefusal where refusal.cause == .notFound {
      quorum.deny(read.asked) { read.call.refuse(refusal) }
    } catch {
      read.call.refuse(RequestRefusal(reading: error))
    }
  }

  func readHistory<Value: Sendable>(
    _ worker: ReadWorker, _ read: HistoryRead, mayWait: Bool = true,
    _ body: @escaping @Sendable (StoreReader, HistorySums) throws -> Value, then: @escaping (Value) -> Void
  ) {
    if cache.edition != reads.edition { cache = (reads.edition, HistorySums()) }
    let sums = cache.sums
    reads.readForClient(worker, read.call) { store -> Result<Value, HistoryGap> in
      do {
        return .success(try store.withTables { try body(store, sums) })
      } catch let gap as HistoryGap {
        return .failure(gap)
      }
    } then: { [self] result in
      switch result {
      case .success(let value): then(value)
      case .failure(let gap):
        bridge(
          gap, read, retry: mayWait ? { [self] _ in readHistory(worker, read, mayWait: false, body, then: then) } : nil)
      }
    }
  }

  private func bridge(_ gap: HistoryGap, _ read: HistoryRead, retry: ((Admission) -> Void)?) {
    switch gap {
    case .behind(let entries, let fills):
      history.prioritize()
      guard let retry else { return read.call.refuse(history.lagRefusal(replica)) }
      reads.admit(.history(entries: entries, fills: fills), read.call, retry)
    case .beforeBeginning:
      let since = (disk.historyStart?.mark.stamp ?? .zero).utcText
      let cause = configuration.keepMilliseconds == nil ? "joined from a snapshot or ran with" : "runs with"
      forward(read) { [self] outcome in
        let (unaware, unreachable) = (outcome.unaware, outcome.unreachable)
        var text = read.missing.map { "\($0). This" } ?? "this"
        text += " node \(cause) --keep, and its history begins at \(since)"
        if !unaware.isEmpty { text += "; \(unaware.joined(separator: ", ")) cannot tell either" }
        if !unreachable.isEmpty { text += "; \(unreachable.joined(separator: ", ")) did not answer: ask there" }
        if read.missing == nil { text += ". Ask for later times, or at a node whose history begins earlier" }
        quorum.deny(read.asked) { read.call.refuse(.notFound, text) }
      }
    }
  }

  /// Sends the answer of the first member that knows it, or else calls `otherwise`. A slow member may know it.
  private func forward(_ read: HistoryRead, otherwise: @escaping (PeerQueries.Outcome<QueryAnswer>) -> Void) {
    let call = read.call
    guard call.session.name != ClientSession.peerName else { return otherwise(PeerQueries.Outcome()) }
    askPeers(for: call, read.forward) { outcome in
      if let answer = outcome.value { return call.answer(answer) }
      // A cancel needs the tentative answer, even if that lacks the order's past.
      guard outcome.wasAnyBusy, read.asked.query.level != .tentative else { return otherwise(outcome) }
      call.refuse(.busy, "this node lacks that history, and a member that may have it is busy; retry in a moment")
    }
  }

  /// Asks one member after the other for a client, until one knows.
  func askPeers(
    for call: ClientCall, _ query: @escaping @Sendable (RialtoClient) async throws -> QueryAnswer?,
    then: @escaping (PeerQueries.Outcome<QueryAnswer>) -> Void
  ) {
    reads.admit(ReadNeeds(book: .wrong, worker: .peer), call) { [self] _ in
      peerQueries.ask(links.reachablePeers, as: call.session.account, query) { [self] outcome in
        reads.finish(at: .peer, for: call.session)
        then(outcome)
        driver.scheduleTurn()
      }
    }
  }
}
