import NIOCore
import RialtoClient

/// The preconditions that must hold before a read may be answered. `ReadGate` checks the fields in this order.
struct ReadNeeds: Equatable {
  /// How long a client waits for the disk.
  static let diskPatience = TimeAmount.seconds(5)

  /// A position that a stage must reach.
  struct Step: Equatable {
    let stage: ReadStage
    /// Nil for the stage's newest position at the moment when the earlier steps are done.
    var position: UInt64?

    init(_ stage: ReadStage, _ position: UInt64? = nil) { (self.stage, self.position) = (stage, position) }
  }

  /// The minimum state of the book that the query requires.
  var book: BookState
  var steps: [Step] = []
  /// For all steps together; nil for no limit.
  var patience: TimeAmount? = diskPatience
  /// The answer says what it lacks, so the read is admitted even if a step fails.
  var toleratesLag = false
  var worker: ReadWorker?
}

extension ReadNeeds {
  /// The node has every entry that is final on any node now: the read barrier of `docs/internals/protocol.md`.
  static func majority(book: BookState) -> ReadNeeds {
    ReadNeeds(book: book, steps: [Step(.confirmed)], patience: .milliseconds(Int64(FreshnessAnswer.waitMilliseconds)))
  }

  /// A node that has joined from a snapshot has fetched the times of its open orders, if a member supplies them soon.
  static var orderTimes: ReadNeeds { ReadNeeds(book: .fetching, steps: [Step(.readModelFetched)], toleratesLag: true) }

  /// The history tables contain this many final entries and fills, and record every void entry.
  static func history(entries: UInt64, fills: UInt64) -> ReadNeeds {
    ReadNeeds(
      book: .fetching, steps: [Step(.entriesInHistory, entries), Step(.fillsInHistory, fills), Step(.truncationsFiled)])
  }
}

/// How far a node's book can be trusted, from worst to best.
enum BookState: Comparable, CaseIterable {
  /// It has failed verification.
  case wrong
  /// It is right, but the node has started without a log and is fetching it.
  case fetching
  case whole
}

/// A background process of the node whose progress a read can wait for. Each case names the unit of its positions.
enum ReadStage: CaseIterable {
  /// Timestamps. The newest is not final anywhere yet, so the node can reach it only with a majority.
  case confirmed
  /// Timestamps.
  case final
  /// Final entries. They may be final while only other nodes have them on disk.
  case journalled
  /// Timestamps. After a restart, the node would still know that the transfers up to that timestamp are final.
  case transfersStored
  /// Commits of the journal.
  case filed
  /// 1 while the file knows every void entry, else 0.
  case truncationsFiled
  case entriesInHistory
  case fillsInHistory
  /// Scans of `FundsAuditor`.
  case audited
  /// Steps of `TradesHashReader`.
  case tradesHashed
  /// 0 while the read model awaits a complete one from a member, else 1.
  case readModelFetched

  static let onDisk: [ReadStage] = [.journalled, .filed, .truncationsFiled, .entriesInHistory, .fillsInHistory]

  /// The reads that may wait for it.
  var places: SharedLimit<AccountID?> {
    switch self {
    case .confirmed, .final, .transfersStored, .audited: SharedLimit(4_096, quota: 64)
    case .readModelFetched: SharedLimit(65_536, quota: 64)
    case .journalled, .filed, .truncationsFiled, .entriesInHistory, .fillsInHistory: SharedLimit(10_000, quota: 64)
    case .tradesHashed: SharedLimit(4_096, quota: 4)
    }
  }
}

/// A resource that serves only a few reads at a time. Accounts get it round robin.
enum ReadWorker: CaseIterable {
  /// The next look at the final book.
  case ledgerLook
  /// The same for price levels. Each such read rolls the tail back by itself, and lengthens the pause for all.
  case levelsLook
  /// The pause in which the book hash catches up.
  case bookHash
  /// The thread for lookups, for the rows of one order.
  case orderRows
  /// The same thread, for a list of orders or trades. Such a read holds rows from memory while it waits.
  case listRows
  /// The thread for exports, comparisons, history for peers, and the hash of all trades.
  case bulkRows
  /// Another member.
  case peer

  /// The node's turns call the reads of these. The other workers begin as soon as they have room.
  static let onLoop: [ReadWorker] = [.ledgerLook, .levelsLook, .bookHash]

  /// The limit on reads that are waiting or in progress.
  var places: SharedLimit<AccountID?> {
    switch self {
    case .ledgerLook, .levelsLook, .bookHash: SharedLimit(4_096, quota: 64)
    case .orderRows: SharedLimit(Limits.clientRequestsInFlightMax, quota: 256)
    case .listRows, .bulkRows, .peer: SharedLimit(64, quota: 4)
    }
  }

  /// How many reads of one account may be in progress.
  var runningMax: Int {
    switch self {
    case .ledgerLook, .bookHash, .peer: .max
    case .levelsLook: 16
    case .orderRows, .listRows, .bulkRows: 2
    }
  }
}
