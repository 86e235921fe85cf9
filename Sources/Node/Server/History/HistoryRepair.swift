import EventLog
import Logging
import NIOCore
import ReadModel
import Resources
import RialtoClient
import Storage
import StoredReplica

/// Rebuilds the history tables and the read model after a repair of the book. Other threads do the work.
///
/// The node serves no requests until the rebuild is complete, and its finding stays open until then. So after a restart
/// the rebuild starts over.
///
/// A snapshot lacks the last update time and the original quantity of its open orders. The node asks the other members
/// for them, and otherwise replays its whole log. If it can do neither, it keeps estimates, which no export contains.
final class HistoryRepair {
  /// With more orders in the history tables, or more new entries meanwhile, another member supplies the read model.
  private static let readOrdersMax: UInt64 = 5_000_000
  private static let keptEntriesMax = ControlGroup.own.fit(200_000, unitBytes: 512, parts: 8)
  /// A longer log is not replayed only to replace estimates.
  private static let replayedEntriesMax: UInt64 = 1_000_000
  /// The members' tables may be a moment behind.
  private static let roundsMax = 20
  private static let roundPause = TimeAmount.milliseconds(250)

  enum Event {
    /// The snapshot cannot be read any more.
    case lostSnapshot
    case corrected(CorrectedRows)
    /// Carries the read model as of the last final entry; nil if another member has to supply it.
    case finished(ReadModelState?)
  }

  /// The steps of the rebuild, in order. `ask` may repeat, or return to `rewind`.
  private enum Step {
    case rewind
    case derive(entries: UInt64)
    case ask([HistoryRequest], round: Int, at: NIODeadline)
    case replaceEstimates([HistoryPage])
    case compare
    case cleanUp
    case loadReadModel
  }

  private enum State {
    case idle
    /// For the book, a reading thread or a member.
    case waiting
    case due(Step)
    /// The history thread is working. The closure polls it.
    case writing(() -> State?)
    case reporting(Event)
  }

  /// Transfers ownership of the read model from the reading thread, which keeps no reference to it.
  private struct Handover: @unchecked Sendable { let readModel: ReadModelState }

  private let disk: NodeDisk
  private let history: HistoryKeeper
  private let reads: Gatekeeper
  private let queries: PeerQueries
  private let logger: Logger
  private var state = State.idle
  /// The number of the snapshot; 0 for the start of the log.
  private var base: UInt64 = 0
  /// The final entries since the rewind began, for the new read model.
  private var kept = HistoryBacklog()
  private var isLogSound = false

  init(_ disk: NodeDisk, _ history: HistoryKeeper, _ reads: Gatekeeper, _ queries: PeerQueries, logger: Logger) {
    (self.disk, self.history, self.reads, self.queries, self.logger) = (disk, history, reads, queries, logger)
  }

  var isInFlight: Bool { if case .idle = state { false } else { true } }

  /// Prepares for another book.
  func reset(isRepairing: Bool) {
    state = isRepairing ? .waiting : .idle
    reads.voidEarlierReads()
    kept.fallBehind()
    history.reset()
    if isRepairing { history.suspend() }
  }

  func begin(at snapshot: UInt64) {
    reset(isRepairing: true)
    (state, base) = (.due(.rewind), snapshot)
  }

  func keep(_ run: AppliedRun) {
    kept.append(run)
    if max(kept.count(after: .zero), kept.words / HistoryBacklog.wordsPerItem) > Self.keptEntriesMax {
      kept.fallBehind()
    }
  }

  /// - Parameter peers: those that can be reached; nil for the only member.
  /// - Precondition: the book is proven, and `keep` has had all final entries.
  func tend(finalEntries: UInt64, peers: [PeerQueries.Peer]?, isLogSound: Bool) -> Event? {
    self.isLogSound = isLogSound
    if case .writing(let poll) = state, let next = poll() { state = next }
    if case .due(let step) = state { perform(step, finalEntries: finalEntries, peers) }
    guard case .reporting(let event) = state else { return nil }
    switch event {
    case .lostSnapshot: state = .waiting
    case .corrected: state = .due(.cleanUp)
    case .finished(let readModel):
      state = .idle
      for run in exchange(&kept, with: HistoryBacklog()).runs { _ = readModel?.apply(run) }
      if readModel?.entries != finalEntries { return .finished(nil) }
    }
    return event
  }

  // MARK: Steps

  private func perform(_ step: Step, finalEntries: UInt64, _ peers: [PeerQueries.Peer]?) {
    let end = base == 0 ? Stamp.zero : Checkpoint.lastStamp(base)
    switch step {
    case .rewind: rewind(finalEntries: finalEntries)
    case .derive(let entries):
      guard disk.history.counts.entries >= entries else { return history.prioritize() }
      guard base > 0 else { return state = .due(.compare) }
      write { (store) throws(StoreError) in
        try store.history.requestsForEstimatedOrders(at: end)
      } then: {
        .due($0.isEmpty ? .compare : .ask($0, round: 0, at: .now()))
      }
    case .ask(let requests, let round, let time): if .now() >= time { ask(peers, requests, round: round) }
    case .replaceEstimates(let pages):
      write({ (store) throws(StoreError) in try store.history.replaceEstimates(at: end, with: pages) }) {
        .due(.compare)
      }
    case .compare: read("the changed rows", { try $0.correctedRows() }) { .corrected($0 ?? CorrectedRows()) }
    case .cleanUp: write({ (store) throws(StoreError) in try store.history.endRewind() }) { .due(.loadReadModel) }
    case .loadReadModel:
      guard kept.isKeeping, peers == nil || disk.history.counts.orders <= Self.readOrdersMax else {
        return state = .reporting(.finished(nil))
      }
      read("the read model") {
        Handover(readModel: try ReadModelState(history: $0, beginning: try $0.historyBeginning()))
      } then: {
        .finished($0?.readModel)
      }
    }
  }

  private func rewind(finalEntries: UInt64) {
    kept = HistoryBacklog()
    write { [base] (store) throws(StoreError) -> UInt64? in
      guard base > 0 else { return store.reader.logBase.isEmpty ? try store.history.rewindHistory(to: nil) : nil }
      guard let info = store.reader.snapshots.first(where: { $0.number == base }) else { return nil }
      let snapshot = try store.reader.snapshot(info)
      guard let contents = try? store.reader.contents(of: snapshot) else { return nil }
      return try store.history.rewindHistory(to: contents.historySeed)
    } then: { [self] entries in
      guard let entries else { return .reporting(.lostSnapshot) }
      logger.notice("rebuilding the history tables from \(base == 0 ? "the start of the log" : "snapshot \(base)")")
      history.resume()
      return .due(.derive(entries: max(entries, finalEntries)))
    }
  }

  private func ask(_ peers: [PeerQueries.Peer]?, _ requests: [HistoryRequest], round: Int) {
    guard let peers, round < Self.roundsMax else {
      if isLogSound, !disk.isCompacted, disk.history.counts.entries <= Self.replayedEntriesMax { return begin(at: 0) }
      logger.warning(
        "the last update time and original quantity of some older orders are estimates; see `rialto verify`")
      return state = .due(.compare)
    }
    state = .waiting
    queries.ask(peers, as: AccountID(0)) { client -> [HistoryPage]? in
      var pages: [HistoryPage] = []
      for request in requests {
        pages.append(
          try HistoryPage(bytes: try await client.record(.olderHistory(OlderHistoryQuery.rows(request).bytes))))
      }
      return pages
    } then: { [self, edition = reads.edition] outcome in
      guard edition == reads.edition else { return }
      let again = Step.ask(requests, round: round + 1, at: .now() + Self.roundPause)
      state = .due(outcome.value.map(Step.replaceEstimates) ?? again)
    }
  }

  // MARK: Other threads. If one is busy, the step stays due.

  private func write<Value: Sendable>(
    _ body: @escaping @Sendable (Store) throws(StoreError) -> Value, then: @escaping (Value) -> State
  ) {
    guard let job = HistoryJob(on: disk, body) else { return }
    state = .writing { [disk] in
      // The job ends a moment before the thread reports where the history tables now end.
      guard let value = job.outcome?.value, disk.hasReportedChores() else { return nil }
      return then(value)
    }
  }

  private func read<Value: Sendable>(
    _ what: String, _ body: @escaping @Sendable (StoreReader) throws -> Value, then: @escaping (Value?) -> Event
  ) {
    let before = exchange(&state, with: .waiting)
    reads.read(at: .bulkRows, book: .wrong, for: nil) { store in
      try store.withTables { try body(store) }
    } then: { [self, edition = reads.edition] result in
      guard edition == reads.edition else { return }
      // The thread has no room: the next tick tries again.
      if case .failure(is RequestRefusal) = result { return state = before }
      if case .failure(let error) = result { logger.error("cannot read \(what) from the history tables: \(error)") }
      state = .reporting(then(try? result.get()))
    }
  }
}
