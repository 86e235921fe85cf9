import Formats
import Logging
import NIOCore
import RialtoClient
import Storage

/// Fetches the order history that is missing from this node's history tables from the other members, some pages at a
/// time.
///
/// A round tries the members one after the other, and stays with a member as long as it supplies rows. The progress is
/// stored, so the fetch continues after the last page when it switches to another member or the node restarts.
final class HistoryFetcher {
  private static let answerMilliseconds: Int64 = 10_000

  private typealias Answer = (request: HistoryRequest, page: HistoryPage)

  private struct Attempt {
    let peer: PeerQueries.Peer
    /// If false, the attempt requests the hash of the trades from before the history tables begin, instead of rows.
    let isOfRows: Bool
  }

  private enum State {
    /// Can transition to: `toStore`, `asking`.
    case resting
    /// A step waits for the thread. Can transition to: `storing`.
    case toStore(@Sendable (Store) throws(StoreError) -> HistoryFetchStep)
    /// Can transition to: `toAsk`, `toStore`, `resting`.
    case storing(HistoryJob<HistoryFetchStep>)
    /// Can transition to: `asking`.
    case toAsk(OlderHistoryQuery)
    /// Can transition to: `toStore`, `toAsk`, `resting`.
    case asking
  }

  private let disk: NodeDisk
  private let queries: PeerQueries
  private let logger: Logger
  private var state = State.resting
  private var pace = FetchPace()
  /// The remaining attempts of this round. The first one is in progress.
  private var attempts: [Attempt] = []
  /// Where the history began when the first page came; nil until then.
  private var fetchingBefore: Stamp?
  /// History up to this timestamp is not needed.
  private var since = Stamp.zero
  /// How many fills preceded the history tables when the attempt began. An answer may arrive after the file was closed.
  private var lackedFills: UInt64 = 0
  /// Whether a warning about the gap in the history tables has been logged.
  private var hasWarned = false

  init(_ disk: NodeDisk, _ queries: PeerQueries, logger: Logger) {
    (self.disk, self.queries, self.logger) = (disk, queries, logger)
  }

  var isFetching: Bool { if case .resting = state { false } else { true } }

  /// Whether rows are missing that another member may yet send.
  func expectsRows(since: Stamp) -> Bool {
    disk.historyStart?.lacksRows(since: since) == true
      && (fetchingBefore != nil && isFetching || !pace.hasAskedInVain)
  }

  /// The history tables may have been replaced.
  func reset() {
    (state, attempts, fetchingBefore, hasWarned) = (.resting, [], nil, false)
    pace.reset()
  }

  /// Takes the next step if it is due.
  func tend(since: Stamp, isNodeIdle: Bool, at now: NIODeadline, peers: () -> [PeerQueries.Peer]) {
    self.since = since
    if case .storing(let job) = state, let (step, took) = job.outcome {
      pace.pause(afterWriting: took, isNodeIdle: isNodeIdle, at: now)
      follow(step)
    }
    guard now >= pace.nextStep else { return }
    if case .resting = state { beginAttempt(at: now, peers) }
    switch state {
    case .toStore(let body): if let job = HistoryJob(on: disk, body) { state = .storing(job) }
    case .toAsk(let query): ask(query)
    case .resting, .storing, .asking: break
    }
  }

  // MARK: Rounds

  private func beginAttempt(at now: NIODeadline, _ peers: () -> [PeerQueries.Peer]) {
    guard let start = disk.historyStart, start.lacksRows(since: since) || start.lacksTradesHash else {
      attempts = []
      return pace.nextStep = now + FetchPace.restMax
    }
    lackedFills = start.mark.fills
    // Each member has been asked twice.
    if pace.nextRest > FetchPace.restMin * 2, !hasWarned { warnOfGap(before: start.mark.stamp) }
    if attempts.isEmpty {
      let peers = peers()
      attempts = [true, false].flatMap { isOfRows in peers.map { Attempt(peer: $0, isOfRows: isOfRows) } }
    }
    guard let attempt = attempts.first else { return pace.nextStep = now + FetchPace.restMin }
    if attempt.isOfRows, start.lacksRows(since: since) {
      store(nil)
    } else if !attempt.isOfRows, start.lacksTradesHash {
      state = .toAsk(.tradesHash(after: nil, through: disk.history.counts.fills))
    } else {
      endAttempt()
    }
  }

  private func warnOfGap(before end: Stamp) {
    guard let span = disk.olderHistory, !span.isEmpty else { return }
    hasWarned = true
    let gap = "from \(span.last.stamp.utcText) to \(end.utcText)"
    logger.warning(
      "no member has sent the history \(gap); the older rows stay in \(disk.path), and `rialto export` reads them"
    )
  }

  private func endAttempt() {
    state = .resting
    attempts.removeFirst()
    if attempts.isEmpty { pace.rest() }
  }

  // MARK: Steps

  private func store(_ answer: Answer?) {
    state = .toStore { [since] (store) throws(StoreError) in try store.history.fetchHistory(answer, since: since) }
  }

  private func follow(_ step: HistoryFetchStep) {
    switch step {
    case .ask(let request): state = .toAsk(.rows(request))
    case .resume: store(nil)
    case .tooEarly: endAttempt()
    case .rejected(let reason):
      let name = attempts[0].peer.name
      logger.error("the older history of \(name) is not used: \(reason); check that node with `rialto verify`")
      endAttempt()
    case .done:
      if let before = fetchingBefore.take(), let mark = disk.historyStart?.mark, mark.stamp < before {
        let extent = mark.stamp == .zero ? "is complete" : "begins at \(mark.stamp.utcText)"
        logger.notice("fetched older history from other members; this node's history \(extent)")
      }
      endAttempt()
    }
  }

  private func ask(_ query: OlderHistoryQuery) {
    state = .asking
    queries.ask([attempts[0].peer], as: AccountID(0), milliseconds: Self.answerMilliseconds) { client -> Reply? in
      switch query {
      case .rows(let request):
        let page = try await HistoryPage.gather(request, rowsMax: BacklogWriter.runItems) {
          try HistoryPage(bytes: await client.record(.olderHistory(OlderHistoryQuery.rows($0).bytes)))
        }
        return .page(request, page)
      case .tradesHash(let before, _):
        let hash = try TradesHashState(bytes: await client.record(.olderHistory(query.bytes)))
        return hash.number > before?.number ?? 0 ? .tradesHash(hash) : nil
      case .transfers: return nil
      }
    } then: { [self, generation = pace.generation] outcome in
      guard generation == pace.generation else { return }
      for peer in outcome.unreachable { logger.info("\(peer) did not answer a request for older history") }
      if let reply = outcome.value { handle(reply) } else { endAttempt() }
    }
  }

  private enum Reply: Sendable {
    case page(HistoryRequest, HistoryPage)
    case tradesHash(TradesHashState)
  }

  private func handle(_ reply: Reply) {
    switch reply {
    case .page(let request, let page):
      if fetchingBefore == nil {
        fetchingBefore = request.through.stamp
        logger.info("fetching history before \(request.through.stamp.utcText) from \(attempts[0].peer.name)")
      }
      store((request, page))
    case .tradesHash(let hash):
      guard hash.number >= lackedFills else {
        return state = .toAsk(.tradesHash(after: hash, through: disk.history.counts.fills))
      }
      state = .toStore { (store) throws(StoreError) in try store.history.adopt(hash) ? .done : .tooEarly }
    }
  }
}
