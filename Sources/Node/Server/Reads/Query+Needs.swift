import NIOCore
import RialtoClient

/// The requirements that each query declares to the read gate. A new query does not compile until it is listed here.
extension Query {
  /// How long a status waits for the hash of the trades. Clients wait ten seconds for an answer.
  private static let statusPatience = TimeAmount.seconds(8)

  /// The conditions that must hold before the node reads anything. A lookup that then misses rows waits at the gate
  /// again.
  var needs: ReadNeeds {
    switch self {
    case .money(.force): return ReadNeeds(book: .wrong)
    // Even a sole member waits: while it is idle, its final timestamp is far behind the current time.
    case .money(.totals): return .majority(book: .whole)
    case .book, .order, .openOrders, .trades, .finality, .money:
      guard case .atLeast(let stamp, let wait)? = level else { return ReadNeeds(book: .whole) }
      return ReadNeeds(book: .fetching, steps: [.init(.final, stamp.value)], patience: .milliseconds(Int64(wait)))
    case .instruments, .adminEntries, .history, .lists, .export, .readModel(.candles), .readModel(.piece),
      .backup(slice: 0), .preview:
      return ReadNeeds(book: .whole)
    case .olderHistory: return ReadNeeds(book: .fetching)
    case .status:
      return ReadNeeds(book: .wrong, steps: [.init(.tradesHashed)], patience: Self.statusPatience, toleratesLag: true)
    // These describe the node as it is, and say how far it has come.
    case .briefStatus, .peers, .findings, .progress, .freshness, .log, .readModel(.logs), .comparison, .backup:
      return ReadNeeds(book: .wrong)
    // These read no history.
    case .fault, .damage, .flip, .slowSyncs, .leave, .paidOut, .candidate, .keys, .members, .unreadable:
      return ReadNeeds(book: .wrong)
    }
  }

  /// Whether the query asks for an account's final data without saying how old that may be. A stale node refuses it.
  var needsCurrentNode: Bool {
    switch self {
    case .order(_, .final), .openOrders(_, .final), .lists, .money(.funds(_, _, .final)), .money(.transfers(_, nil, _)),
      .history(.order), .history(.orders), .history(.accountTrades), .history(.holdings):
      true
    default: false
    }
  }

  /// The item that the query names, if a majority must confirm its absence, because clients act on that "not found".
  func soughtItem(for session: ClientSession) -> SoughtItem? {
    switch self {
    case .order(_, .tentative): nil
    case .order, .history(.order): session.confirmsDenials ? nil : .order
    case .history(.accountTrades(_, let order, _)): order.isNone ? nil : .order
    case .lists(.one): session.confirmsDenials ? nil : .list
    case .money(.transfer): .transfer
    case .money(.force): nil
    case .money(.externalTransfers(let search)): search.id == nil ? nil : .transfer
    case .history(.orders), .history(.trades), .history(.holdings), .history(.checkpoints), .lists(.open), .lists(.all),
      .money(.listings), .money(.funds), .money(.conditions), .money(.transfers), .money(.audit), .money(.usage),
      .money(.totals), .money(.movements), .money(.retention), .book, .openOrders, .trades, .finality, .instruments,
      .adminEntries, .export,
      .readModel, .backup, .olderHistory, .status, .briefStatus, .peers, .findings, .progress, .freshness, .log,
      .preview, .comparison, .fault, .damage, .flip, .slowSyncs, .leave, .paidOut, .candidate, .keys, .members,
      .unreadable:
      nil
    }
  }

  /// The shared read that the query's final answer waits for. Reading the final book rolls back the tentative tail.
  func look(hasTentative: Bool) -> ReadWorker? {
    switch self {
    case .money(.audit): .ledgerLook
    case .book: hasTentative ? .levelsLook : nil
    case .money(.listings), .money(.funds), .money(.conditions), .money(.usage), .money(.totals), .money(.retention):
      hasTentative ? .ledgerLook : nil
    default: nil
    }
  }
}

enum SoughtItem: String { case order, list, transfer }
