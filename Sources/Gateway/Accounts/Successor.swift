import RialtoClient

/// An account's subscription at the next node, which waits until the old node has caught up with it.
struct Successor {
  static let entriesMax = 65_536

  let connection: Int
  /// Its entries begin after this stamp; nil until the node has told it.
  private(set) var start: Stamp?
  private(set) var entries: [AccountEntry] = []
  /// Nil if it has not subscribed to the account's money.
  private(set) var funds: FundsSubscription?
  private(set) var fundsUpdates: [FundsUpdate] = []

  init(connection: Int) { self.connection = connection }

  /// The open orders are ignored, since the session has them.
  mutating func take(_ update: AccountUpdate) throws(ClientError) {
    switch update {
    case .open(_, let isTruncated, _, let through): if !isTruncated { start = through }
    case .entries(let more): entries += more
    }
    guard entries.count <= Self.entriesMax else { throw .closed }
  }

  mutating func take(_ update: FundsUpdate) throws(ClientError) {
    if funds == nil { funds = FundsSubscription() }
    if let news = funds?.take(update) { fundsUpdates.append(news) }
    guard fundsUpdates.count <= Self.entriesMax else { throw .closed }
  }
}

/// The entries that a new subscription repeats from the old one. Both bring an account's entries in their final order.
struct EntryOverlap {
  /// The old one has brought all entries before this stamp. At this stamp, it ended with `last` or brought them all.
  private let stamp: Stamp
  private let last: Dot
  private var isOver = false

  init(stamp: Stamp, last: Dot) { (self.stamp, self.last) = (stamp, last) }

  /// Takes the new subscription's entries, in their order.
  mutating func contains(_ entry: AccountEntry) -> Bool {
    guard !isOver, entry.stamp <= stamp else { return false }
    isOver = entry.stamp == stamp && entry.entry == last && !entry.isTruncated
    return true
  }
}
