import Logging
import NIOCore
import OrderBook
import Storage

/// Fetches the admin entries that are missing from this node's history tables from the other members, newest first.
///
/// These rows are numbered and never pruned. So, unlike `HistoryFetcher`, this type ignores `--keep` and does not save
/// its progress.
final class AdminFetcher {
  private static let pagesMax = 16

  private typealias Gap = ClosedRange<UInt64>

  private enum Step: Sendable {
    case lacks(Gap?)
    case rejected
  }

  private enum State {
    /// Rows wait for the thread; without any, it only looks for a gap. Can transition to: `storing`.
    case toStore([AdminEntry], of: Gap?)
    /// Can transition to: `toAsk`, `toStore`, `whole`.
    case storing(TableJob<Step>)
    /// Can transition to: `asking`.
    case toAsk(Gap)
    /// Can transition to: `toStore`, `toAsk`.
    case asking
    case whole
  }

  private let disk: NodeDisk
  private let queries: PeerQueries
  private let logger: Logger
  private var state = State.toStore([], of: nil)
  private var pace = FetchPace()

  init(_ disk: NodeDisk, _ queries: PeerQueries, logger: Logger) {
    (self.disk, self.queries, self.logger) = (disk, queries, logger)
  }

  /// Whether rows may be missing that another member may yet send.
  var expectsRows: Bool { if case .whole = state { false } else { !pace.hasAskedInVain } }

  /// The tables may have been replaced.
  func reset() {
    state = .toStore([], of: nil)
    pace.reset()
  }

  /// Takes the next step if it is due.
  func tend(isNodeIdle: Bool, at now: NIODeadline, peers: () -> [PeerQueries.Peer]) {
    guard now >= pace.nextStep else { return }
    switch state {
    case .toStore(let rows, let gap): store(rows, of: gap)
    case .storing(let job):
      guard let (step, took) = job.outcome else { return }
      guard case .lacks(let gap) = step else {
        logger.error("a member's admin entries contradict this node's; compare `rialto export admin` of all members")
        return rest(then: .toStore([], of: nil))
      }
      state = gap.map(State.toAsk) ?? .whole
      pace.pause(afterWriting: took, isNodeIdle: isNodeIdle, at: now)
    // In any order, so that one member with wrong rows does not stop the fetch.
    case .toAsk(let gap): ask(peers().shuffled(), for: gap)
    case .asking, .whole: break
    }
  }

  private func store(_ rows: [AdminEntry], of gap: Gap?) {
    let job = TableJob<Step>(on: disk) { (store) throws(StoreError) in
      if let oldest = rows.last, let gap {
        guard try store.tables.adopt(rows) else { return .rejected }
        if oldest.number > gap.lowerBound { return .lacks(gap.lowerBound...oldest.number - 1) }
      }
      return .lacks(try store.reader.lackedAdminEntries())
    }
    if let job { state = .storing(job) }
  }

  private func ask(_ peers: [PeerQueries.Peer], for gap: Gap) {
    state = .asking
    queries.ask(peers, as: AccountID(0)) { client -> [AdminEntry]? in
      var rows: [AdminEntry] = []
      for _ in 0..<Self.pagesMax where rows.count < gap.count {
        let page = try? await client.adminEntries(
          before: rows.last?.number ?? gap.upperBound + 1, count: gap.count - rows.count)
        guard let page else { break }
        rows += page.entries
      }
      return rows.first?.number == gap.upperBound ? rows : nil
    } then: { [self, generation = pace.generation] outcome in
      guard generation == pace.generation else { return }
      guard let rows = outcome.value else { return rest(then: .toAsk(gap)) }
      state = .toStore(rows, of: gap)
    }
  }

  private func rest(then next: State) {
    state = next
    pace.rest()
  }
}
