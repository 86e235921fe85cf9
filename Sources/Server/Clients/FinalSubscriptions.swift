import OrderBook
import Present
import Primitives
import Replica
import RialtoClient

/// Clients that follow what becomes final: the orders of an account, or all trades.
struct FinalSubscriptions {
  /// Updates that may wait for a slow connection, besides its account's open orders.
  static let updatesWaitingMax = 4_096

  struct Follower {
    let session: SessionID
    let number: UInt64
    /// Nil for all trades.
    let account: AccountID?
    /// Updates that wait for room on the connection: open orders may be many.
    var waiting: ArraySlice<AccountUpdate> = []
    var waitingMax = 0
  }

  private(set) var followers: [Follower] = []

  var isEmpty: Bool { followers.isEmpty }

  /// The follower of an account is told its open orders first.
  mutating func add(_ session: SessionID, _ number: UInt64, _ account: AccountID?, _ present: inout PresentState) {
    var follower = Follower(session: session, number: number, account: account)
    if let account {
      present.follow(account)
      let orders = present.openOrders(of: account).map {
        AccountOrder($0, present.symbol(of: $0.state.order.instrument))
      }
      follower.waiting = AccountUpdate.open(orders, present.fills, through: present.position.stamp)[...]
      follower.waitingMax = follower.waiting.count + Self.updatesWaitingMax
    }
    followers.append(follower)
  }

  func count(of session: SessionID) -> Int { followers.count { $0.session == session } }

  mutating func remove(_ session: SessionID, _ number: UInt64? = nil, _ present: inout PresentState) {
    func isMeant(_ follower: Follower) -> Bool {
      follower.session == session && (number == nil || follower.number == number)
    }
    let accounts = followers.filter(isMeant).compactMap(\.account)
    followers.removeAll(where: isMeant)
    for account in accounts where !followers.contains(where: { $0.account == account }) { present.unfollow(account) }
  }

  mutating func tell(_ changes: [PresentState.Change], symbol: (Dot) -> Symbol?) {
    guard !changes.isEmpty else { return }
    var entries: [AccountID: [AccountEntry]] = [:]
    for change in changes {
      if let entry = AccountEntry(change, symbol: symbol) { entries[change.account, default: []].append(entry) }
    }
    for place in followers.indices {
      guard let account = followers[place].account, let entries = entries[account] else { continue }
      followers[place].waiting += AccountUpdate.entries(inParts: entries)
    }
  }

  /// The next update that waits for a follower; nil also if it is no longer at that place.
  mutating func next(_ place: Int, _ session: SessionID, _ number: UInt64) -> AccountUpdate? {
    guard place < followers.count, followers[place].session == session, followers[place].number == number else {
      return nil
    }
    let update = followers[place].waiting.popFirst()
    // An empty slice would keep all that was in it.
    if followers[place].waiting.isEmpty { followers[place].waiting = [] }
    return update
  }
}

extension AccountUpdate {
  /// Open orders in as many parts as it takes, one at least.
  fileprivate static func open(_ orders: [AccountOrder], _ trades: UInt64, through stamp: Stamp) -> [AccountUpdate] {
    stride(from: 0, to: max(orders.count, 1), by: eventsMax).map { start in
      let end = min(start + eventsMax, orders.count)
      return .open(Array(orders[start..<end]), isTruncated: end < orders.count, trades: trades, through: stamp)
    }
  }

  /// Entries in as many updates as it takes: none has more than `eventsMax` entries and events in all.
  static func entries(inParts entries: [AccountEntry]) -> [AccountUpdate] {
    var updates: [AccountUpdate] = []
    var part: [AccountEntry] = []
    var room = eventsMax
    func close() {
      if !part.isEmpty { updates.append(.entries(part)) }
      part = []
      room = eventsMax
    }
    for var entry in entries {
      let size = max(entry.events.count, 1)
      if size > room { close() }
      while entry.events.count > eventsMax {
        var piece = entry
        piece.events = Array(entry.events.prefix(eventsMax))
        piece.rejection = nil
        piece.target = .none
        piece.isTruncated = true
        updates.append(.entries([piece]))
        entry.events.removeFirst(eventsMax)
      }
      part.append(entry)
      room -= max(entry.events.count, 1)
      if room == 0 { close() }
    }
    close()
    return updates
  }
}
