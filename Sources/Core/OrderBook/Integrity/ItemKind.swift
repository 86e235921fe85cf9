import Primitives

/// A group of state items that `diff` searches together. The image of a large book omits the last two groups.
package enum ItemGroup: Int, Sendable, CaseIterable {
  case rules, markets, accounts, orders, clientIDs, nameLists
}

/// The kinds of `StateItem`. Nodes compare digests of the raw values, so add new cases at the end.
enum ItemKind: UInt8, Sendable {
  case rules, limits, clock, defaultTerms, noBalance, pendingOrder, orderCounts, idWindow, listCounts
  case market, buyers, sellers, turns
  case terms, usage
  case order, name, secondName
  case clientID
  case cancel, ownCancel, ownID, loss
  case incident, retention

  var group: ItemGroup {
    switch self {
    case .rules, .limits, .clock, .defaultTerms, .noBalance, .pendingOrder, .orderCounts, .idWindow, .listCounts,
      .incident, .retention:
      .rules
    case .market, .buyers, .sellers, .turns: .markets
    case .terms, .usage: .accounts
    case .order, .name, .secondName: .orders
    case .clientID: .clientIDs
    case .cancel, .ownCancel, .ownID, .loss: .nameLists
    }
  }

  /// The key of its `Mark`. Places in a list ascend, so the search ends at the oldest difference.
  func mark(of key: UInt64) -> UInt64 {
    switch group {
    case .rules, .nameLists: UInt64(rawValue) &<< 56 | key &<< 32
    case .clientIDs: key &<< 28
    case .markets, .accounts, .orders: mixed(mixed(key) &+ UInt64(rawValue))
    }
  }

  /// - Parameter key: an account, an index from 0, or the `slotKey` of an entry id.
  func name(of key: UInt64) -> String {
    let (dot, number) = (Dot(origin: OriginIndex(UInt32(key >> 48)), sequence: key & (1 << 48 - 1)), key &+ 1)
    return switch self {
    case .rules: "the rules"
    case .limits: "the limits of values"
    case .clock: "the clock"
    case .defaultTerms: "the default terms"
    case .noBalance: "the balance of accounts without money"
    case .pendingOrder: "order \(number) of those that await their list"
    case .orderCounts: "the counts of orders"
    case .idWindow: "the window of client ids"
    case .listCounts: "the counts of waiting cancels and older ids"
    case .incident: "lock or reconciliation of payouts number \(number)"
    case .retention: "the retention of transfers"
    case .market: "instrument \(dot), as matching reads it"
    case .buyers: "how buyers pay in instrument \(dot)"
    case .sellers: "how sellers pay in instrument \(dot)"
    case .turns: "the queue of triggered stops of instrument \(dot)"
    case .terms: "terms of account \(key), as matching reads them"
    case .usage: "usage of account \(key)"
    case .order: "order \(dot)"
    case .name: "client id of order \(dot)"
    case .secondName: "list id or new client id of order \(dot)"
    case .clientID: "remembered client id number \(number)"
    case .cancel: "waiting cancel number \(number)"
    case .ownCancel: "older waiting cancel number \(number)"
    case .ownID: "older client id number \(number)"
    case .loss: "lost waiting cancel number \(number)"
    }
  }
}

/// The fields of a `StateItem`. As with `ItemKind`, add new cases at the end.
///
/// Do not rename a case: nodes of different releases compare fields by these names, and `rialto diff` prints them.
enum ItemField: UInt8, Sendable {
  case id, account, order, instrument, fingerprint, second, stamp, number, records, units, flags, wrongLookup
  case sharesSince, earlierTransfers, budgetsSince, slicedSteps, stepsMax, idsMax, idsMaxSince, forgotten
  case ownRecordsMax, recordsMax, expiredAtOnce, quoteValue, windowMilliseconds, aheadMilliseconds
  case nextExpiry, nextDeadline, quietUntil, resting, waiting, queued
  case frozen, makerFee, takerFee, openOrders, openOrdersMax, unbackedOrders, payments, refusedPayments
  case cancels, ownCancels, ownIds, losses, awaitedOrders, formerDots, lostBeforeSecond, inWrongList
  case lastTradeTicks, hasRules, hasTerms, funded, valueMin, priceMask, assetNumber, balanceOwner, balanceAsset
  case bid, ask, rising, falling, trailingBuy, trailingSell, held, ticket, roundEnd, newestTicket, reachedTicket
  case levelTicks, priceTicks, stopTicks, openLots, filledLots, displayLots, visibleLots, hiddenInLevel
  case expiry, awaitedExpiry, sinceStamp, sinceOrigin, protection, sharesLock, listIgnored, cancelled, clientTime
  case extremeTicks, stopsAtExtreme, triggerIgnored
  case evidenceStamp, throughStamp, survivor, restore, reconciled
  case stalled, hasEntered, reducedLots
  case version6Since, retentionSeconds, version7Since, version8Since

  /// As in JSON: `open_lots`.
  var name: String { "\(self)".reduce(into: "") { $0 += $1.isUppercase ? "_" + $1.lowercased() : String($1) } }
}
