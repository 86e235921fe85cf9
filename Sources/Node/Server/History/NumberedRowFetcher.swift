import Exporting
import Logging
import NIOCore
import RialtoClient
import Storage

/// Fetches the admin entries or the transfers that this node's history tables lack from the other members, newest
/// first.
///
/// These rows are numbered and never pruned. So, unlike `HistoryFetcher`, this type ignores `--keep` and does not save
/// its progress.
///
/// Without their log entries, a node cannot verify admin entries. `CheckedTransfers` verifies transfers.
final class NumberedRowFetcher<Row: NumberedRow> {
  typealias Gap = ClosedRange<UInt64>
  /// Gets consecutive rows of one of the gaps from these members, newest first; nil if they supply none.
  typealias Fetch = (_ peers: [PeerQueries.Peer], _ gaps: [Gap], _ then: @escaping ([Row]?) -> Void) -> Void

  private enum Step: Sendable {
    /// Newest first.
    case lacks([Gap])
    case rejected
  }

  private enum State {
    /// Rows wait for the thread; without any, it only looks for gaps. Can transition to: `storing`.
    case toStore([Row], of: [Gap])
    /// Can transition to: `toAsk`, `toStore`, `whole`.
    case storing(HistoryJob<Step>)
    /// Can transition to: `asking`.
    case toAsk([Gap])
    /// Can transition to: `toStore`, `toAsk`.
    case asking
    case whole
  }

  private let disk: NodeDisk
  private let fetch: Fetch
  private let logger: Logger
  private var state = State.toStore([], of: [])
  private var pace = FetchPace()

  init(_ disk: NodeDisk, logger: Logger, fetch: @escaping Fetch) {
    (self.disk, self.logger, self.fetch) = (disk, logger, fetch)
  }

  /// Whether rows may be missing that another member may yet send.
  var expectsRows: Bool { if case .whole = state { false } else { !pace.hasAskedInVain } }

  /// The history tables may have been replaced.
  func reset() {
    state = .toStore([], of: [])
    pace.reset()
  }

  /// Takes the next step if it is due.
  func tend(isNodeIdle: Bool, at now: NIODeadline, peers: () -> [PeerQueries.Peer]) {
    guard now >= pace.nextStep else { return }
    switch state {
    case .toStore(let rows, let gaps): store(rows, of: gaps)
    case .storing(let job):
      guard let (step, took) = job.outcome else { return }
      guard case .lacks(let gaps) = step else {
        logger.error("a member's rows contradict this node's; compare `rialto export \(Row.table)` of all members")
        return rest(then: .toStore([], of: []))
      }
      state = gaps.isEmpty ? .whole : .toAsk(gaps)
      pace.pause(afterWriting: took, isNodeIdle: isNodeIdle, at: now)
    // In any order, so that one member with wrong rows does not stop the fetch.
    case .toAsk(let gaps): ask(peers().shuffled(), for: gaps)
    case .asking, .whole: break
    }
  }

  private func store(_ rows: [Row], of gaps: [Gap]) {
    let job = HistoryJob<Step>(on: disk) { (store) throws(StoreError) in
      if let newest = rows.first, let oldest = rows.last {
        guard try Row.adopt(rows, store) else { return .rejected }
        let left = gaps.flatMap { $0.contains(newest.number) ? $0.gaps(around: oldest.number...newest.number) : [$0] }
        if !left.isEmpty { return .lacks(left) }
      }
      return .lacks(try Row.gaps(store))
    }
    if let job { state = .storing(job) }
  }

  private func ask(_ peers: [PeerQueries.Peer], for gaps: [Gap]) {
    state = .asking
    fetch(peers, gaps) { [self, generation = pace.generation] rows in
      guard generation == pace.generation else { return }
      guard let rows else { return rest(then: .toAsk(gaps)) }
      state = .toStore(rows, of: gaps)
    }
  }

  private func rest(then next: State) {
    state = next
    pace.rest()
  }
}

/// A row of a history table whose rows are numbered from 1.
protocol NumberedRow: Sendable {
  static var table: ExportTable { get }
  var number: UInt64 { get }

  /// Newest first; at least the newest one.
  static func gaps(_ store: Store) throws(StoreError) -> [ClosedRange<UInt64>]
  /// Asks a member for consecutive rows, newest first. It may send fewer, or begin lower.
  static func page(downFrom last: UInt64, count: Int, _ peer: RialtoClient) async throws -> [Self]
  /// - Returns: false if the rows contradict this node's.
  static func adopt(_ rows: [Self], _ store: Store) throws(StoreError) -> Bool
}

extension NumberedRow {
  /// The most pages that one step of a fetch asks for.
  static var pagesMax: Int { 16 }

  /// The newest consecutive rows that a member has in a gap.
  static func rows(in gap: ClosedRange<UInt64>, of peer: RialtoClient) async -> [Self] {
    var (rows, last) = ([Self](), gap.upperBound)
    for _ in 0..<pagesMax where gap.contains(last) {
      let page = try? await Self.page(downFrom: last, count: (gap.lowerBound...last).count, peer)
      guard let wanted = page?.prefix(while: { gap.contains($0.number) }), let oldest = wanted.last,
        rows.isEmpty || wanted.first?.number == last
      else { break }
      rows += wanted
      last = oldest.number - 1
    }
    return rows
  }
}

extension PeerQueries {
  /// Takes the rows of the first member that has any.
  func fetchAdminEntries(from peers: [Peer], in gaps: [ClosedRange<UInt64>], then: @escaping ([AdminEntry]?) -> Void) {
    ask(peers, as: AccountID(0)) { client -> [AdminEntry]? in
      for gap in gaps {
        if case let rows = await AdminEntry.rows(in: gap, of: client), !rows.isEmpty { return rows }
      }
      return nil
    } then: {
      then($0.value)
    }
  }
}

extension AdminEntry: NumberedRow {
  static var table: ExportTable { .admin }

  static func gaps(_ store: Store) throws(StoreError) -> [ClosedRange<UInt64>] {
    try store.reader.lackedAdminEntries().map { [$0] } ?? []
  }

  static func page(downFrom last: UInt64, count: Int, _ peer: RialtoClient) async throws -> [Self] {
    try await peer.adminEntries(before: last + 1, count: count).entries
  }

  static func adopt(_ rows: [Self], _ store: Store) throws(StoreError) -> Bool { try store.history.adopt(rows) }
}

extension NumberedTransfer: NumberedRow {
  static var table: ExportTable { .transfers }

  static func gaps(_ store: Store) throws(StoreError) -> [ClosedRange<UInt64>] { try store.history.findTransferGaps() }

  static func page(downFrom last: UInt64, count: Int, _ peer: RialtoClient) async throws -> [Self] {
    let query = OlderHistoryQuery.transfers(downFrom: last, count: min(count, TransferPage.countMax))
    guard case .transfers(let page) = try await MoneyAnswer(bytes: peer.record(.olderHistory(query.bytes))) else {
      return []
    }
    let newest = (page.next ?? 0) &+ UInt64(page.records.count)
    guard newest <= last, newest >= page.records.count else { return [] }
    return page.records.enumerated().map { Self(number: newest - UInt64($0), record: $1) }
  }

  static func adopt(_ rows: [Self], _ store: Store) throws(StoreError) -> Bool { try store.history.adopt(rows) }
}
