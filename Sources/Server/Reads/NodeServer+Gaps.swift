import Foundation
import OrderBook
import Primitives
import RialtoClient
import Storage

/// A client's read that waits for its answer.
struct ClientRead {
  /// Asks another member the same.
  typealias Ask = @Sendable (RialtoClient) async throws -> ClientAnswer

  let session: ClientSession
  let number: UInt64

  func answer(_ answer: ClientAnswer) { session.say(.answer(request: number, answer)) }
  func answer(_ answer: HistoryAnswer) { self.answer(answer.answer) }
  func refuse(_ code: RequestRefusalCode, _ text: String) { session.refuse(number, code, text) }
}

/// What happens to a read that memory and tables cannot answer whole. It waits for the tables, goes to another member,
/// or is refused with what is lacking. It never gets a part in place of the whole.
extension NodeServer {
  /// A read does not wait for tables that lack more: they would not get there in time.
  private static let awaitedEntriesMax: UInt64 = 1_000_000

  /// The tables for a read on the loop, without what other programs have changed in them.
  var tableStore: Store {
    restoreTables()
    return disk.store
  }

  /// Nil if the tables have the whole history.
  func tablesBeginning() throws -> HistoryBeginning? {
    if let known = tables.beginning { return known }
    let beginning = try tableStore.historyBeginning()
    tables.beginning = .some(beginning)
    return beginning
  }

  /// Nil if the tables have the whole history of the account.
  func beginning(for account: AccountID) throws -> HistoryBeginning? {
    try tablesBeginning().flatMap { present.state.isNew(account, after: $0.stamp) ? nil : $0 }
  }

  /// - Parameters:
  ///   - missing: begins the refusal if no member knows better.
  ///   - retry: reads again once the tables have come far enough; nil if the read may not wait.
  func close(
    _ gap: HistoryGap, _ request: ClientRead, missing: String? = nil, elsewhere: @escaping ClientRead.Ask,
    retry: ((ClientRead) -> Void)?
  ) {
    switch gap {
    case .behind(let entries, let fills): wait(forEntries: entries, fills: fills, request, retry)
    case .beforeSnapshot:
      let since = ((try? tablesBeginning())?.stamp ?? .zero).utcText
      let lack =
        (missing.map { "\($0). This" } ?? "this") + " node joined from a snapshot, and its history begins at \(since)"
      askOthers(request, elsewhere) { request, asked, silent in
        var text = lack
        if !asked.isEmpty { text += "; \(asked.joined(separator: ", ")) cannot tell either" }
        if !silent.isEmpty { text += "; \(silent.joined(separator: ", ")) did not answer: ask there" }
        if missing == nil { text += ". Ask for later times, or at a node whose history begins earlier" }
        request.refuse(.notFound, text)
      }
    }
  }

  private func wait(forEntries entries: UInt64, fills: UInt64, _ request: ClientRead, _ retry: ((ClientRead) -> Void)?)
  {
    wantTables()
    func refuse(_ request: ClientRead) {
      let lag = max(pendingAudit, 1).counted("entry")
      request.refuse(.busy, "order history is \(lag) behind here; retry in a few seconds, or ask another node")
    }
    // On a full disk the tables have all that they will ever have.
    guard let retry, !phase.isDiskFull, pendingAudit <= Self.awaitedEntriesMax else { return refuse(request) }
    let (id, number, cut) = (request.session.id, request.number, disk.journal.lastCut)
    onceTables {
      $0.counts.entries >= entries && $0.counts.fills >= fills && $0.filed >= cut
    } then: { [self] isThere in
      guard let session = clients.sessions[id] else { return }
      let request = ClientRead(session: session, number: number)
      if isThere { retry(request) } else { refuse(request) }
    }
  }
}

extension Stamp {
  /// `2026-11-21T22:19:07Z`, rounded up.
  var utcText: String {
    Date.ISO8601FormatStyle().format(Date(timeIntervalSince1970: Double((milliseconds + 1_000) / 1_000)))
  }
}
